package ringpull.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static ringpull.store.TestBlob.CHUNK;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.ClosedChannelException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.e2e.NeedsRoot;
import ringpull.host.os.TestMount;

/** What reaches the file, and when. {@code PageCacheOnExt4Test} checks that it bypasses the page cache. */
class DirectWritesTest {
    private static final int CHUNKS = ChunkBuffers.BUFFERS_MAX + 2;
    private static final int SIZE = CHUNKS * CHUNK + 5;
    private static final TestBlob BLOB = TestBlob.of(1, SIZE);

    private final ChunkBuffers buffers = new ChunkBuffers();
    private final ChunkSet present = new ChunkSet(SIZE, new BitSet());
    private Path path;
    private SharedFile file;
    private DirectWrites writes;

    @BeforeEach
    void open(@TempDir Path directory) throws IOException {
        path = directory.resolve("partial");
        try (RandomAccessFile created = new RandomAccessFile(path.toFile(), "rw")) {
            created.setLength(SIZE);
        }
        file = new SharedFile(path);
        writes = new DirectWrites(file, SIZE, present, buffers);
    }

    @AfterEach
    void close() throws IOException {
        writes.close();
        file.close();
    }

    private void write(int offset, int length) throws IOException {
        writes.write(offset, ByteBuffer.wrap(BLOB.bytes(), offset, length), true);
    }

    private byte[] stored(int offset, int length) throws IOException {
        try (RandomAccessFile in = new RandomAccessFile(path.toFile(), "r")) {
            byte[] bytes = new byte[length];
            in.seek(offset);
            in.readFully(bytes);
            return bytes;
        }
    }

    private boolean isStored(int offset, int length) throws IOException {
        return Arrays.equals(stored(offset, length), 0, length, BLOB.bytes(), offset, offset + length);
    }

    @Test
    void aChunkIsInTheFileAfterItsLastPiece() throws IOException {
        write(CHUNK, 1000);
        assertThat(isStored(CHUNK, 1000)).isFalse();
        write(CHUNK + 1000, CHUNK - 1000);
        assertThat(isStored(CHUNK, CHUNK)).isTrue();
    }

    @Test
    void piecesInAnyOrderHaveTheSameResultAsInAFile() throws IOException {
        Random random = new Random(2);
        byte[] expected = new byte[CHUNK];
        int next = 0;
        for (int step = 0; step < 400; step++) {
            int at = switch (random.nextInt(10)) {
                case 0, 1 -> 0;
                case 2 -> random.nextInt(CHUNK);
                default -> next;
            };
            int length = Math.min(1 + random.nextInt(CHUNK / 2), CHUNK - at);
            ByteBuffer piece = ByteBuffer.wrap(BLOB.bytes(), random.nextInt(SIZE - CHUNK), length);
            piece.duplicate().get(expected, at, length);
            writes.write(at, piece, random.nextInt(4) > 0);
            assertThat(piece.hasRemaining()).isFalse();
            next = (at + length) % CHUNK;
            if (random.nextInt(6) == 0) {
                writes.flush(new ByteRange(0, CHUNK));
                assertThat(Arrays.mismatch(stored(0, CHUNK), expected))
                        .as("step %d", step)
                        .isEqualTo(-1);
            }
        }
    }

    @Test
    void bufferedBytesOfALateWriterDoNotChangeAPresentChunk() throws IOException {
        write(0, CHUNK);
        writes.write(0, ByteBuffer.allocate(1000), true);
        present.add(Chunk.range(0, SIZE));

        writes.flush(new ByteRange(0, SIZE));

        assertThat(isStored(0, CHUNK)).isTrue();
    }

    @Test
    void withoutAFreeBufferPiecesAreWrittenAtOnce() throws IOException {
        for (int chunk = 0; chunk < CHUNKS; chunk++) {
            write(chunk * CHUNK, 100);
            assertThat(isStored(chunk * CHUNK, 100)).isEqualTo(chunk >= ChunkBuffers.BUFFERS_MAX);
        }
        assertThat(buffers.allocated()).isEqualTo(ChunkBuffers.BUFFERS_MAX);
        for (int chunk = 0; chunk < CHUNKS; chunk++) {
            write(chunk * CHUNK + 100, CHUNK - 100);
        }
        assertThat(isStored(0, CHUNKS * CHUNK)).isTrue();
    }

    @Test
    void buffersAreReusedAndFreedAtTheEnd() throws IOException {
        write(0, CHUNK);
        write(CHUNK, CHUNK);
        write(2 * CHUNK, 100);
        assertThat(buffers.allocated()).isOne();

        close();

        assertThatExceptionOfType(ClosedChannelException.class).isThrownBy(() -> write(3 * CHUNK, 100));
        assertThat(buffers.allocated()).isZero();
    }

    @Test
    void theShortLastChunkAndSmallBlobsTakeNoBuffer() throws IOException {
        write(CHUNKS * CHUNK, 5);
        new DirectWrites(file, DirectWrites.BLOB_BYTES_MIN - 1, present, buffers)
                .write(0, ByteBuffer.wrap(BLOB.bytes(), 0, 100), true);

        assertThat(isStored(CHUNKS * CHUNK, 5)).isTrue();
        assertThat(isStored(0, 100)).isTrue();
        assertThat(buffers.allocated()).isZero();
    }

    @Test
    void anInterruptedWriterLosesNoEarlierPieceAndDoesNotDisturbTheOthers() throws IOException {
        write(0, 1000);
        Thread.currentThread().interrupt();
        try {
            assertThatExceptionOfType(ClosedByInterruptException.class).isThrownBy(() -> write(1000, CHUNK - 1000));
        } finally {
            boolean _ = Thread.interrupted();
        }

        write(CHUNK, CHUNK);
        write(1000, CHUNK - 1000);

        assertThat(isStored(0, 2 * CHUNK)).isTrue();
    }

    @Test
    void aRefusedDirectWriteGoesThroughThePageCacheAndSoDoLaterChunks() throws IOException {
        file.writeDirectly(1, ByteBuffer.wrap(BLOB.bytes(), 1, CHUNK));
        write(2 * CHUNK, 100);

        assertThat(isStored(1, CHUNK)).isTrue();
        assertThat(isStored(2 * CHUNK, 100)).isTrue();
    }

    @Test
    @NeedsRoot
    void aFileSystemWithoutDirectIoGetsBufferedWrites(@TempDir Path directory)
            throws IOException, InterruptedException {
        close();
        Path mounted = Files.createDirectory(directory.resolve("mounted"));
        try (TestMount _ = TestMount.ramfs(mounted)) {
            open(mounted);
            try {
                write(0, 1000);
                write(1000, CHUNK - 1000);
                assertThat(file.mayWriteDirectly()).isFalse();
                assertThat(isStored(0, CHUNK)).isTrue();
            } finally {
                close();
            }
        }
    }
}
