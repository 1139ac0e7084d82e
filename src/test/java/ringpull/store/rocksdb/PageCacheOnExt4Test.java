package ringpull.store.rocksdb;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.store.TestBlob.CHUNK;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.host.os.CachedPages;
import ringpull.host.os.TestMount;
import ringpull.store.ChunkBuffers;
import ringpull.store.PartialBlob;
import ringpull.store.StoreFull;
import ringpull.store.TestBlob;

/** Downloads that bypass the page cache, on a file system that is known to have direct I/O. */
class PageCacheOnExt4Test extends MountedStore {
    private static final int CHUNKS = 48;

    private static final int STREAMS = 12;

    private final TestBlob blob = TestBlob.of(1, CHUNKS * CHUNK + 77);
    private final ChunkBuffers buffers = new ChunkBuffers(STREAMS);

    @Override
    TestMount mount(Path at) throws IOException, InterruptedException {
        return TestMount.ext4(at, directory.resolve("image"), 128);
    }

    private void deliver(PartialBlob partial, int chunk) throws IOException {
        ByteRange range = Chunk.range(chunk, blob.size());
        ChunkBuffers.Buffer buffer = Objects.requireNonNull(buffers.take());
        ByteBuffer bytes = buffer.bytes().slice(0, (int) range.length());
        partial.write(range.offset(), bytes.put(0, blob.bytes(), (int) range.offset(), bytes.limit()));
        buffers.give(buffer);
        partial.received(range);
    }

    private void assertReads(BlobFile file, ByteRange range) throws IOException {
        ByteBuffer read = ByteBuffer.allocate((int) range.length());
        while (read.hasRemaining()) {
            assertThat(file.channel().read(read, range.offset() + read.position()))
                    .isPositive();
        }
        assertThat(read.flip().mismatch(ByteBuffer.wrap(blob.bytes(), (int) range.offset(), read.limit())))
                .as("the first wrong byte of %s", range)
                .isEqualTo(-1);
    }

    @Test
    void thePageCacheGrowsOnlyWithoutTheHint() throws IOException, StoreFull {
        try (RocksBlobStore store = open();
                PartialBlob partial = store.receive(blob.digest(), blob.size());
                BlobFile file = partial.open()) {
            partial.bypassPageCache(true);
            for (int chunk = 0; chunk < CHUNKS - 8; chunk++) {
                deliver(partial, chunk);
            }
            assertThat(CachedPages.bytes(file.channel())).isZero();

            partial.bypassPageCache(false);
            for (int chunk = CHUNKS - 8; chunk <= CHUNKS; chunk++) {
                deliver(partial, chunk);
            }
            assertThat(CachedPages.bytes(file.channel())).isEqualTo(8L * CHUNK);

            partial.complete(blob.verification(), "", "");
            assertReads(file, new ByteRange(0, blob.size()));
        }
    }

    /** Each read also reads ahead into chunks that are being written, and so caches their old content. */
    @Test
    void readersSeeEveryReceivedChunkWhileBothKindsOfWritesMix() throws Exception {
        try (RocksBlobStore store = open();
                PartialBlob partial = store.receive(blob.digest(), blob.size());
                BlobFile file = partial.open();
                ExecutorService threads = Executors.newFixedThreadPool(STREAMS)) {
            AtomicInteger next = new AtomicInteger();
            List<Callable<Boolean>> streams = new ArrayList<>();
            for (int stream = 0; stream < STREAMS; stream++) {
                streams.add(() -> {
                    for (int chunk = next.getAndIncrement(); chunk <= CHUNKS; chunk = next.getAndIncrement()) {
                        ByteRange range = Chunk.range(chunk, blob.size());
                        partial.bypassPageCache(chunk % 5 != 0);
                        partial.write(range.offset(), ByteBuffer.allocate((int) range.length() / 2)); // abandoned
                        partial.bypassPageCache(chunk % 3 != 0);
                        deliver(partial, chunk);
                        assertReads(file, range);
                    }
                    return true;
                });
            }
            for (Future<Boolean> stream : threads.invokeAll(streams)) {
                stream.get();
            }
            assertReads(file, new ByteRange(0, blob.size()));
        }
    }

    @Test
    void chunksSurviveARestartAlsoIfTheirPiecesCameOutOfOrder() throws IOException, StoreFull {
        try (RocksBlobStore store = open();
                PartialBlob partial = store.receive(blob.digest(), blob.size())) {
            partial.bypassPageCache(true);
            deliver(partial, 0);
            blob.write(partial, CHUNK + 1000, CHUNK - 1000);
            blob.write(partial, CHUNK, 1000);
            partial.received(Chunk.range(1, blob.size()));
            blob.write(partial, 2L * CHUNK, 1000);
        }
        try (RocksBlobStore store = open();
                PartialBlob partial = store.receive(blob.digest(), blob.size());
                BlobFile file = partial.open()) {
            assertThat(partial.presentBytes()).isEqualTo(2L * CHUNK);
            assertReads(file, new ByteRange(0, 2L * CHUNK));
        }
    }
}
