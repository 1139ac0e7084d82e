package ringpull.jobs.scrub;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static ringpull.store.TestBlob.CHUNK;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.ClosedChannelException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.CheckedRead;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.config.Config;
import ringpull.core.limits.ClientShare;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.Journal;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Delivery;
import ringpull.fetch.Fetch;
import ringpull.fetch.Sources;
import ringpull.fetch.TestFetchers;
import ringpull.fetch.TestHolders;
import ringpull.fetch.service.Fetcher;
import ringpull.origin.memory.MemoryOrigin;
import ringpull.store.PartialBlob;
import ringpull.store.PinOwner;
import ringpull.store.TestBlob;
import ringpull.store.rocksdb.RocksBlobStore;
import ringpull.transport.Await;
import ringpull.transport.memory.MemoryTransport;

/** A disk that rots under a complete blob: found at the read, before a byte leaves, and mended. */
class ReadGuardTest {
    private static final Repository SOURCE = new Repository("registry.test", "repository");

    private final TestBlob blob = TestBlob.of(1, 40 * CHUNK + 77);
    private final MemoryOrigin origin = new MemoryOrigin();
    private final Journal journal = new Journal(InstantSource.system());
    private final SimpleMeterRegistry metrics = new SimpleMeterRegistry();
    private final AtomicLong nanos = new AtomicLong();

    @TempDir
    Path state;

    private RocksBlobStore store;
    private Fetcher fetcher;
    private ReadGuard guard;

    @BeforeEach
    void open() throws Exception {
        store = RocksBlobStore.open(state, Config.Store.UNLIMITED, () -> Instant.EPOCH.plusNanos(nanos.get()));
        fetcher = TestFetchers.of(
                store, Sources.of(new TestHolders(), new MemoryTransport(), origin), journal, new Meters(metrics));
        guard = new ReadGuard(store, new Damage(store, fetcher, journal), new Meters(metrics), nanos::get);
        origin.put(SOURCE, ContentKind.BLOB, blob.digest(), "application/x", blob.bytes());
        blob.store(store);
        nanos.addAndGet(Duration.ofMinutes(1).toNanos());
    }

    @AfterEach
    void close() {
        guard.close();
        fetcher.close();
        store.close();
    }

    private Path file() {
        return state.resolve("blobs/sha256").resolve(blob.digest().hex());
    }

    private void rot(long offset) throws IOException {
        try (RandomAccessFile file = new RandomAccessFile(file().toFile(), "rw")) {
            file.seek(offset);
            int value = file.read();
            file.seek(offset);
            file.write(value ^ 1);
        }
    }

    private long verifiedEnd(long offset, long length) throws IOException, InterruptedException {
        try (BlobFile open = store.open(blob.digest()).orElseThrow()) {
            return verifiedEnd(open, new ByteRange(offset, length));
        }
    }

    private long verifiedEnd(BlobFile file, ByteRange wanted) throws IOException, InterruptedException {
        CheckedRead read = guard.open(file, Optional.empty());
        long end = read.verifiedEnd(wanted);
        if (end == wanted.offset()) {
            read.repair();
        }
        return end;
    }

    /** Bytes that a damaged blob's check reads are counted, those of a sound one are not. */
    private double damaged() {
        return metrics.counter("ringpull.store.damaged.chunks").count();
    }

    @Test
    void aClientWaitsForItsOwnVerificationsAndUsesWhatOthersVerified() throws Exception {
        ClientShare busy = ClientShare.ALL.share(1);
        List<ClientShare.Slot> taken = Stream.generate(() -> busy.tryAcquire(ClientShare.Work.VERIFICATION))
                .takeWhile(Optional::isPresent)
                .map(Optional::orElseThrow)
                .toList();
        try (BlobFile file = store.open(blob.digest()).orElseThrow()) {
            FutureTask<Long> waiting = new FutureTask<>(() -> verifiedEnd(file, new ByteRange(0, blob.bytes().length)));
            Thread thread = Thread.startVirtualThread(() -> busy.serve(waiting));
            Await.until("it waits for its turn", () -> thread.getState() == Thread.State.WAITING);

            assertThat(verifiedEnd(file, new ByteRange(0, CHUNK))).isEqualTo(CHUNK);
            taken.forEach(ClientShare.Slot::close);

            assertThat(waiting.get()).as("it verified nothing itself").isEqualTo(CHUNK);
        }
    }

    @Test
    void aNewBlobIsNotHashedAgainUntilItChanges() throws Exception {
        store.remove(blob.digest());
        blob.store(store);
        assertThat(verifiedEnd(0, blob.size())).as("more than one run").isEqualTo(blob.size());

        rot(3L * CHUNK);
        assertThat(verifiedEnd(0, blob.size())).isEqualTo(3L * CHUNK);
    }

    @Test
    void aFileThatWasHashedToLearnItsDigestIsNotHashedAgain() throws Exception {
        try (PinOwner owner = store.pinOwner()) {
            var bytes = Channels.newChannel(new ByteArrayInputStream(new byte[CHUNK]));
            Digest added = store.add(CHUNK, owner, bytes::read).digest();

            assertThat(store.isJustVerified(added, store.version(added).orElseThrow()))
                    .isTrue();
        }
    }

    @Test
    void aResumedBlobIsHashedAtItsFirstRead() throws Exception {
        store.remove(blob.digest());
        try (PartialBlob partial = store.receive(blob.digest(), blob.size())) {
            partial.write(0, ByteBuffer.allocate(CHUNK));
            partial.received(new ByteRange(0, CHUNK));
        }
        blob.store(store);

        assertThat(verifiedEnd(0, blob.size())).isZero();
    }

    @Test
    void intactBlobIsCheckedInRunsAndThenAllAtOnce() throws Exception {
        long first = verifiedEnd(5, blob.size() - 5);
        assertThat(first).isEqualTo((long) ReadGuard.WINDOW_CHUNKS * CHUNK);
        long end = first;
        while (end < blob.size()) {
            long next = verifiedEnd(end, blob.size() - end);
            assertThat(next).isGreaterThan(end);
            end = next;
        }
        assertThat(verifiedEnd(0, blob.size())).as("remembered").isEqualTo(blob.size());
        assertThat(verifiedEnd(3L * CHUNK + 1, 10)).isEqualTo(3L * CHUNK + 11);
    }

    @Test
    void rangeIsValidUpToDamagedChunkAndBlobIsRepairedFromThere() throws Exception {
        rot(7L * CHUNK + 7);
        rot(blob.size() - 1);

        assertThat(verifiedEnd(0, blob.size())).isEqualTo(7L * CHUNK);
        assertThat(store.find(blob.digest())).as("still complete").isPresent();
        origin.holdFrom(8L * CHUNK);
        assertThat(verifiedEnd(7L * CHUNK, blob.size() - 7L * CHUNK)).isEqualTo(7L * CHUNK);

        assertThat(store.find(blob.digest())).isEmpty();
        assertThat(damaged()).isEqualTo(2);
        Delivery delivery = fetcher.deliver(new BlobRequest(blob.digest(), ContentKind.BLOB, Optional.empty()));
        Fetch fetch = ((Delivery.Arriving) delivery).fetch();
        Await.until(
                "what was checked just now, and is here, may leave",
                () -> fetch.releasedEnd(9L * CHUNK) == 40L * CHUNK);
        assertThat(fetch.releasedEnd(40L * CHUNK)).as("the damaged last chunk").isEqualTo(40L * CHUNK);
        origin.holdFrom(Long.MAX_VALUE);
        Await.until("it is complete again", () -> fetch.state() == Fetch.State.VERIFIED);
        assertThat(origin.bytesRead()).as("of two chunks").isLessThan(4L * CHUNK);
        assertThat(verifiedEnd(7L * CHUNK, 5)).isEqualTo(7L * CHUNK + 5);
        try (BlobFile mended = store.open(blob.digest()).orElseThrow()) {
            ByteBuffer last = ByteBuffer.allocate(77);
            mended.channel().read(last, 40L * CHUNK);
            assertThat(last.array()).isEqualTo(Arrays.copyOfRange(blob.bytes(), 40 * CHUNK, blob.size()));
        }
    }

    @Test
    void aRunIsAsLongAsWhatWasVerifiedBeforeIt() throws Exception {
        assertThat(verifiedEnd(0, blob.size())).isEqualTo(16L * CHUNK);
        assertThat(verifiedEnd(16L * CHUNK, 4L * CHUNK)).isEqualTo(20L * CHUNK);
        assertThat(verifiedEnd(20L * CHUNK, blob.size() - 20L * CHUNK)).isEqualTo(40L * CHUNK);
    }

    @ParameterizedTest
    @ValueSource(ints = {15, 31})
    void concurrentReadersAllStopAtADamagedChunk(int damaged) throws Exception {
        long intactBytes = (long) damaged * CHUNK;
        rot(intactBytes + 3);
        Callable<Long> reader = () -> {
            long end = 0;
            while (end < intactBytes) {
                long next = verifiedEnd(end, blob.size() - end);
                assertThat(next).isGreaterThan(end);
                end = next;
            }
            return end;
        };
        try (ExecutorService readers = Executors.newVirtualThreadPerTaskExecutor()) {
            for (Future<Long> end : readers.invokeAll(Collections.nCopies(6, reader))) {
                assertThat(end.get()).isEqualTo(intactBytes);
            }
        }
    }

    @Test
    void aReaderWhoseFileIsClosedLeavesItsChunksToOthers() throws Exception {
        BlobFile closed = store.open(blob.digest()).orElseThrow();
        closed.close();
        assertThatThrownBy(() -> verifiedEnd(closed, new ByteRange(0, blob.size())))
                .isInstanceOf(ClosedChannelException.class);
        assertThat(verifiedEnd(0, CHUNK)).isEqualTo(CHUNK);
        assertThat(verifiedEnd(9L * CHUNK, CHUNK)).isEqualTo(10L * CHUNK);
    }

    @Test
    void aWriteToTheFileEndsWhatWasRemembered() throws Exception {
        assertThat(verifiedEnd(0, CHUNK)).isEqualTo(CHUNK);
        FileTime modified = Files.getLastModifiedTime(file());
        awaitLaterThanTheFile();
        rot(100);
        Files.setLastModifiedTime(file(), modified);

        assertThat(verifiedEnd(0, CHUNK)).isZero();
        assertThat(damaged()).isEqualTo(1);
    }

    /** File timestamps have a granularity of some milliseconds. */
    private void awaitLaterThanTheFile() throws IOException, InterruptedException {
        Path probe = state.resolve("probe");
        Await.until("the file system's clock to go on", () -> {
            Files.writeString(probe, "x");
            return changed(probe).compareTo(changed(file())) > 0;
        });
    }

    private static FileTime changed(Path path) throws IOException {
        return (FileTime) Files.getAttribute(path, "unix:ctime");
    }

    @Test
    void aBlobOfOneChunkThatIsDamagedIsFetchedAnew() throws Exception {
        TestBlob small = TestBlob.of(2, 1000);
        origin.put(SOURCE, ContentKind.BLOB, small.digest(), "application/x", small.bytes());
        small.store(store);
        try (RandomAccessFile file = new RandomAccessFile(
                state.resolve("blobs/sha256").resolve(small.digest().hex()).toFile(), "rw")) {
            file.write(small.bytes()[0] ^ 1);
        }
        try (BlobFile open = store.open(small.digest()).orElseThrow()) {
            assertThat(verifiedEnd(open, new ByteRange(0, 1000))).isZero();
        }
        Await.until("it is here again", () -> store.find(small.digest()).isPresent());
    }
}
