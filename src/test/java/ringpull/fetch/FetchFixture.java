package ringpull.fetch;

import static org.assertj.core.api.Assertions.assertThat;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.io.TempDir;
import ringpull.cluster.ring.Member;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.Ladder;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Verification;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.Journal;
import ringpull.fetch.service.Fetcher;
import ringpull.origin.Origin;
import ringpull.origin.memory.MemoryOrigin;
import ringpull.store.BlobStore;
import ringpull.store.PartialBlob;
import ringpull.store.StoreFull;
import ringpull.store.memory.MemoryBlobStore;
import ringpull.transport.ChunkSource;
import ringpull.transport.memory.MemoryTransport;

/** A fetcher over the in-memory adapters that ship, and a blob that its origin has. */
public abstract class FetchFixture {
    public static final Repository REPOSITORY = new Repository("registry.test", "team/model");
    public static final int BYTES = 5 * Chunk.SIZE_BYTES + 17;

    protected final byte[] content = bytes(BYTES, 1);
    protected final MemoryOrigin origin = new MemoryOrigin();
    protected final Digest digest = origin.put(REPOSITORY, ContentKind.BLOB, "application/x-layer", content);
    protected final MemoryBlobStore store = MemoryBlobStore.create();
    protected final MemoryTransport transport = new MemoryTransport();
    protected final TestHolders ring = new TestHolders();
    protected final Journal journal = new Journal(InstantSource.system());
    protected final SimpleMeterRegistry metrics = new SimpleMeterRegistry();
    protected final List<AutoCloseable> toClose = new ArrayList<>();
    protected final Fetcher fetcher = fetcher(store);

    @TempDir
    protected Path directory;

    @AfterEach
    void close() throws Exception {
        fetcher.close();
        for (AutoCloseable part : toClose) {
            part.close();
        }
        store.close();
    }

    protected final Fetcher fetcher(BlobStore into) {
        return fetcher(into, origin);
    }

    protected final Fetcher fetcher(BlobStore into, Origin from) {
        return TestFetchers.of(into, Sources.of(ring, transport, from), journal, new Meters(metrics));
    }

    protected BlobRequest request() {
        return new BlobRequest(digest, ContentKind.BLOB, Optional.of(REPOSITORY));
    }

    protected BlobRequest bare() {
        return new BlobRequest(digest, ContentKind.BLOB, Optional.empty());
    }

    public static Fetch finished(Delivery delivery) throws InterruptedException {
        assertThat(delivery).isInstanceOf(Delivery.Arriving.class);
        Fetch fetch = ((Delivery.Arriving) delivery).fetch();
        CountDownLatch ended = new CountDownLatch(1);
        Runnable observe = () -> {
            if (fetch.state() != Fetch.State.RUNNING) {
                ended.countDown();
            }
        };
        try (Fetch.Subscription _ = fetch.onChange(observe)) {
            observe.run();
            assertThat(ended.await(60, TimeUnit.SECONDS)).as("the fetch ends").isTrue();
        }
        return fetch;
    }

    protected byte[] stored() throws IOException {
        return stored(digest);
    }

    protected byte[] stored(Digest blob) throws IOException {
        try (BlobFile file = store.open(blob).orElseThrow()) {
            ByteBuffer all = ByteBuffer.allocate((int) file.sizeBytes());
            while (all.hasRemaining()) {
                assertThat(file.channel().read(all, all.position())).isPositive();
            }
            return all.array();
        }
    }

    protected double count(String meter, String source) {
        return metrics.get(meter).tag("source", source).counter().count();
    }

    protected void neighbour(int number, byte[] blob) throws IOException, StoreFull, DigestMismatch {
        neighbour(TestHolders.member(number), TestHolders.address(number), blob);
    }

    protected void neighbour(Member member, InetSocketAddress address, byte[] blob)
            throws IOException, StoreFull, DigestMismatch {
        MemoryBlobStore theirs = MemoryBlobStore.create();
        toClose.add(theirs);
        store(theirs, digest, blob);
        transport.serve(address, theirs::open);
        ring.announce(digest, member, blob.length);
    }

    public static void store(BlobStore into, Digest digest, byte[] blob) throws IOException, StoreFull, DigestMismatch {
        PartialBlob partial = into.receive(digest, blob.length);
        partial.write(0, ByteBuffer.wrap(blob));
        partial.received(new ByteRange(0, blob.length));
        partial.complete(Verification.of(digest, ByteBuffer.wrap(blob)), "", "");
    }

    /** Serves zeros, as many as it announces. */
    protected void liar(int number, long sizeBytes) throws IOException {
        Path zeros = Files.createTempFile(directory, "liar", "");
        try (FileChannel channel = FileChannel.open(zeros, StandardOpenOption.WRITE)) {
            channel.write(ByteBuffer.allocate(1), Math.min(sizeBytes, 4L * BYTES) - 1);
        }
        transport.serve(
                TestHolders.address(number),
                wanted -> Optional.of(new BlobFile(wanted, Files.size(zeros), FileChannel.open(zeros))));
        ring.announce(digest, TestHolders.member(number), sizeBytes);
    }

    /** Says of any blob that it is these bytes. */
    protected ChunkSource serving(byte[] bytes) throws IOException {
        Path file = Files.write(Files.createTempFile(directory, "holder", ""), bytes);
        return wanted -> Optional.of(new BlobFile(wanted, bytes.length, FileChannel.open(file)));
    }

    public static Ladder ladderOf(byte[] bytes) throws DigestMismatch {
        Verification verification = new Verification(Digest.of(bytes));
        verification.update(ByteBuffer.wrap(bytes));
        return verification.finish().ladder();
    }

    public static byte[] bytes(int length, long seed) {
        byte[] bytes = new byte[length];
        new SplittableRandom(seed).nextBytes(bytes);
        return bytes;
    }
}
