package ringpull.fetch.download;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.store.TestBlob.CHUNK;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.net.InetSocketAddress;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.cluster.ring.Ladders;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Ladder;
import ringpull.core.blob.LadderVerification;
import ringpull.core.config.Config;
import ringpull.core.limits.RateLimiter;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.Journal;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Delivery;
import ringpull.fetch.Fetch;
import ringpull.fetch.FetchFixture;
import ringpull.fetch.Sources;
import ringpull.fetch.TestFetchers;
import ringpull.fetch.TestHolders;
import ringpull.fetch.service.Fetcher;
import ringpull.origin.memory.MemoryOrigin;
import ringpull.store.PartialBlob;
import ringpull.store.TestBlob;
import ringpull.store.rocksdb.RocksBlobStore;
import ringpull.transport.Await;
import ringpull.transport.ReadSink;
import ringpull.transport.TransferException;
import ringpull.transport.Transport;
import ringpull.transport.memory.MemoryTransport;

/** Chunks that were verified before a restart, in any order, are not hashed again. */
class SavedVerificationTest {
    private final TestBlob blob = TestBlob.of(1, 40 * CHUNK + 77);
    private final Ladder ladder = blob.verification().ladder();
    private final MemoryTransport transport = new MemoryTransport();
    private final TestHolders ring = new TestHolders();
    private final Journal journal = new Journal(InstantSource.system());
    private final SimpleMeterRegistry metrics = new SimpleMeterRegistry();

    @TempDir
    Path directory;

    private RocksBlobStore open() throws IOException {
        return RocksBlobStore.open(directory.resolve("state"), Config.Store.UNLIMITED, InstantSource.system());
    }

    private Fetcher fetcher(RocksBlobStore store, Transport by, Optional<Ladder> offered) {
        Ladders ladders = (member, digest, sizeBytes) -> offered.map(ladder -> new Ladders.Offer(ladder, List.of()));
        return TestFetchers.of(
                store,
                new Sources(ring, ladders, by, RateLimiter.NONE, new MemoryOrigin()),
                journal,
                new Meters(metrics));
    }

    private Delivery ask(Fetcher of) throws InterruptedException {
        return of.deliver(new BlobRequest(blob.digest(), ContentKind.BLOB, Optional.empty()));
    }

    private void holder() throws IOException {
        Path file = Files.write(directory.resolve("holder"), blob.bytes());
        transport.serve(
                TestHolders.address(1),
                digest -> Optional.of(new BlobFile(digest, blob.size(), FileChannel.open(file))));
        ring.announce(blob.digest(), TestHolders.member(1), blob.size());
    }

    /** All but the first run arrives; then the life ends. */
    private void firstLife() throws Exception {
        holder();
        CountDownLatch never = new CountDownLatch(1);
        Transport gated = new Transport() {
            @Override
            public String name() {
                return transport.name();
            }

            @Override
            public void read(InetSocketAddress holder, Digest digest, ByteRange range, ReadSink sink)
                    throws TransferException, InterruptedException {
                if (range.offset() == 0) {
                    never.await();
                }
                transport.read(holder, digest, range, sink);
            }

            @Override
            public void close() {}
        };
        try (RocksBlobStore store = open();
                Fetcher fetcher = fetcher(store, gated, Optional.of(ladder))) {
            Fetch fetch = ((Delivery.Arriving) ask(fetcher)).fetch();
            Await.until("all but the first run", () -> fetch.receivedBytes() == blob.size() - 8L * Chunk.SIZE_BYTES);
        }
    }

    @Test
    void theIndexKnowsEachChunkThatWasChecked() throws Exception {
        firstLife();
        try (RocksBlobStore store = open();
                PartialBlob partial = store.receive(blob.digest(), blob.size())) {
            BitSet held =
                    partial.savedVerification().orElseThrow().verification().matched();
            BitSet present = new BitSet();
            present.set(8, 41);
            assertThat(held).isEqualTo(present);
            assertThat(partial.savedVerification().get().verification().ladder())
                    .isEqualTo(ladder);
            assertThat(partial.savedVerification().get().own()).isFalse();
        }
    }

    /**
     * A chunk that was checked and then altered behind the daemon's back passes: the only way to see from outside that no byte
     * of it was hashed again.
     */
    @Test
    void noByteOfThemIsHashedAgainWithTheHolderOrWithoutItsLadder() throws Exception {
        for (boolean holderHasLadder : new boolean[] {true, false}) {
            firstLife();
            Path partial =
                    directory.resolve("state/partial").resolve(blob.digest().hex());
            try (RandomAccessFile file = new RandomAccessFile(partial.toFile(), "rw")) {
                for (long chunk = 8; chunk < 41; chunk++) {
                    file.seek(chunk * CHUNK);
                    file.write(blob.bytes()[(int) chunk * CHUNK] ^ 1);
                }
            }
            try (RocksBlobStore store = open();
                    Fetcher fetcher =
                            fetcher(store, transport, holderHasLadder ? Optional.of(ladder) : Optional.empty())) {
                assertThat(FetchFixture.finished(ask(fetcher)).state()).isEqualTo(Fetch.State.VERIFIED);
                store.remove(blob.digest());
            }
        }
    }

    /** Whoever claimed a ladder that is not the blob's costs this node only time. */
    @Test
    void aFalseLadderThatWasKeptIsFoundOut() throws Exception {
        holder();
        for (Optional<Ladder> offered : List.of(Optional.<Ladder>empty(), Optional.of(ladder))) {
            leaveAFalseLadder();
            try (RocksBlobStore store = open();
                    Fetcher fetcher = fetcher(store, transport, offered)) {
                assertThat(FetchFixture.finished(ask(fetcher)).state()).isEqualTo(Fetch.State.VERIFIED);
                assertThat(store.ladder(blob.digest())).contains(ladder);
                store.remove(blob.digest());
            }
        }
    }

    private void leaveAFalseLadder() throws Exception {
        try (RocksBlobStore store = open()) {
            TestBlob other = TestBlob.of(2, blob.size());
            PartialBlob partial = store.receive(blob.digest(), blob.size());
            for (int chunk = 8; chunk < 20; chunk++) {
                other.deliver(partial, chunk);
            }
            partial.keep(new PartialBlob.SavedVerification(
                    new LadderVerification(blob.digest(), other.verification().ladder()), false));
            try (BlobFile file = partial.open()) {
                BitSet some = new BitSet();
                some.set(8, 20);
                assertThat(partial.savedVerification()
                                .orElseThrow()
                                .verification()
                                .check(file, some)
                                .isEmpty())
                        .isTrue();
            }
            partial.close();
        }
    }
}
