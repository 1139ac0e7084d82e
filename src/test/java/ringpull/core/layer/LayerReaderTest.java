package ringpull.core.layer;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.github.luben.zstd.Zstd;
import com.github.luben.zstd.ZstdOutputStream;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.zip.GZIPInputStream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.core.blob.Digest;
import ringpull.core.tar.TarReader;
import ringpull.core.tar.TestTar;
import ringpull.fuzz.Fuzz;
import ringpull.transport.Await;

class LayerReaderTest {
    private static final byte[] TAR = TestLayers.text(new Random(1), 1_500_001).getBytes(ISO_8859_1);
    private static final Digest DIFF_ID = Digest.of(TAR);

    private LayerReader reader;

    @BeforeEach
    void start() throws IOException {
        reader = new LayerReader(2);
    }

    @AfterEach
    void noLaneIsLost() throws InterruptedException {
        Await.until("all lanes are idle", () -> reader.idle.remainingCapacity() == 0);
        reader.close();
    }

    static Input input(byte[] file) {
        return (buffer, offset) -> {
            int length = Math.clamp(file.length - offset, 0, buffer.remaining());
            buffer.put(file, (int) Math.min(offset, file.length), length);
            return length;
        };
    }

    private LayerStream open(byte[] blob, Digest diffId) throws IOException {
        return reader.open(input(blob), diffId, true);
    }

    /** Reads the start, and has the rest copied. */
    static byte[] read(LayerStream stream, int length) throws IOException {
        try (stream) {
            byte[] tar = new byte[length];
            int start = stream.readNBytes(tar, 0, Math.min(length, 512));
            stream.copy(length - start, (bytes, offset) -> bytes.get(tar, (int) offset, bytes.remaining()));
            stream.verify();
            return tar;
        }
    }

    private static void assertDeclined(Declined.Kind kind, ThrowingCallable call) {
        assertThatThrownBy(call)
                .isInstanceOfSatisfying(
                        Declined.class, e -> assertThat(e.kind()).isEqualTo(kind));
    }

    @ParameterizedTest
    @CsvSource({"0, 2000000", "1, 2000000", "9, 2000000", "6, 333333", "6, 999"})
    void bothLibrariesGiveTheSameTar(int level, int memberBytes) throws IOException {
        byte[] blob = TestLayers.gzip(TAR, level, memberBytes);
        assertThat(read(open(blob, DIFF_ID), TAR.length)).isEqualTo(TAR);
        try (LayerReader zlib = new LayerReader(2, 0, Optional.empty())) {
            assertThat(read(zlib.open(input(blob), DIFF_ID, true), TAR.length)).isEqualTo(TAR);
            assertDeclined(
                    Declined.Kind.MALFORMED, () -> read(zlib.open(input(Arrays.copyOf(blob, 500)), DIFF_ID, true), 1));
        }
    }

    @Test
    void aFoldersStreamAcceptsPaddingButNoCut() throws IOException {
        byte[] blob = TestLayers.gzip(TAR, 6, 333_333);

        assertThat(new GzipStream(new ByteArrayInputStream(Arrays.copyOf(blob, blob.length + 1))).readAllBytes())
                .isEqualTo(TAR);
        assertDeclined(
                Declined.Kind.MALFORMED,
                () -> new GzipStream(new ByteArrayInputStream(blob, 0, blob.length - 20)).readAllBytes());
    }

    /** ISA-L reads beyond the end of a member, also into the next buffer. */
    @Test
    void membersMayEndAnywhereInTheInputBuffer() throws IOException {
        for (int shift = 0; shift < 40; shift++) {
            byte[] blob = TestLayers.gzip(TAR, 0, (128 << 10) - 50 + shift);

            assertThat(read(open(blob, DIFF_ID), TAR.length)).isEqualTo(TAR);
        }
    }

    @Test
    void moreLayersThanLanesThatAreLongerThanALaneAllEnd() throws Exception {
        byte[] tar = new byte[21 << 20];
        Digest diffId = Digest.of(tar);
        byte[] blob = TestLayers.gzip(tar, 1, 1 << 20);
        Callable<byte[]> layer = () -> read(open(blob, diffId), 1);
        try (ExecutorService threads = Executors.newCachedThreadPool()) {
            for (Future<byte[]> done : threads.invokeAll(Collections.nCopies(6, layer))) {
                assertThat(done.get()).hasSize(1);
            }
        }
    }

    @Test
    void plainAndZstdLayersAreOneStream() throws IOException {
        for (byte[] blob : List.of(TAR, Zstd.compress(TAR))) {
            assertThat(read(open(blob, DIFF_ID), TAR.length)).isEqualTo(TAR);

            assertDeclined(Declined.Kind.MISMATCH, () -> read(open(blob, Digest.of(new byte[1])), 1));
        }
    }

    @Test
    void aLargeZstdWindowIsDeclined() throws IOException {
        ByteArrayOutputStream blob = new ByteArrayOutputStream();
        try (ZstdOutputStream out = new ZstdOutputStream(blob).setWindowLog(26)) {
            out.write(TAR);
        }
        assertDeclined(Declined.Kind.LIMIT, () -> read(open(blob.toByteArray(), DIFF_ID), 1));
    }

    @Test
    void damagedGzipIsDeclinedAlthoughTheTarMatches() throws IOException {
        byte[] blob = TestLayers.gzip(TAR);
        byte[] wrongChecksum = blob.clone();
        wrongChecksum[blob.length - 5] ^= 1;
        for (byte[] damaged : List.of(wrongChecksum, Arrays.copyOf(blob, blob.length - 1))) {
            assertDeclined(Declined.Kind.MALFORMED, () -> read(open(damaged, DIFF_ID), 1));
        }
        assertDeclined(Declined.Kind.UNSUPPORTED, () -> read(open(Arrays.copyOf(blob, blob.length + 4), DIFF_ID), 1));
    }

    @Test
    void aFailedSinkEndsTheStream() throws IOException {
        try (LayerStream stream = open(TAR, DIFF_ID)) {
            assertDeclined(Declined.Kind.NO_SPACE, () -> {
                stream.copy(TAR.length, (_, _) -> {
                    throw new Declined(Declined.Kind.NO_SPACE, "full");
                });
                stream.verify();
            });
        }
    }

    /** A bug would show as the kind FAILED, because no file is involved. */
    private static void declining(ThrowingCallable call) throws Throwable {
        try {
            call.call();
        } catch (Declined e) {
            assertThat(e.kind()).as("%s", e).isNotEqualTo(Declined.Kind.FAILED);
        }
    }

    @Test
    void fuzzedLayersAreDeclinedOrEqualWhatTheJdkInflates() throws IOException {
        byte[] tar = Arrays.copyOf(TAR, 3_000);
        byte[] named = TestLayers.gzip(tar);
        named = ByteBuffer.allocate(named.length + 8)
                .put(named, 0, 10)
                .put("\2\0xyn\0c\0".getBytes(ISO_8859_1))
                .put(named, 10, named.length - 10)
                .put(3, (byte) (4 | 8 | 16))
                .array();
        assertThat(read(open(named, Digest.of(tar)), tar.length)).isEqualTo(tar);
        new Fuzz("gzip and zstd")
                .with(named)
                .with(TestLayers.gzip(tar, 0, 1_000))
                .with(TestLayers.gzip(tar, 9, 1_000))
                .with(Zstd.compress(tar))
                .bytes(blob -> declining(() -> {
                    assertThat(read(open(blob, Digest.of(tar)), tar.length)).isEqualTo(tar);
                    if (blob[0] == 0x1f) {
                        assertThat(new GZIPInputStream(new ByteArrayInputStream(blob)).readAllBytes())
                                .isEqualTo(tar);
                    }
                }));
    }

    /** The checksums are corrected, or nearly all inputs would fail at the first one. */
    @Test
    void fuzzedHeadersGiveEntriesOrAnIOException() {
        new Fuzz("strict tar", IOException.class)
                .with(new TestTar()
                        .pax(Map.of("mtime", "1.5", "size", "3", "SCHILY.xattr.user.a", "b"))
                        .file("a", "abc")
                        .longName("b".repeat(200))
                        .hardLink("b", "a")
                        .bytes())
                .bytes(tar -> {
                    for (int at = 0; at + 512 <= tar.length; at += 512) {
                        if (tar[at + 257] == 'u') {
                            Arrays.fill(tar, at + 148, at + 156, (byte) ' ');
                            int sum =
                                    new String(tar, at, 512, ISO_8859_1).chars().sum();
                            System.arraycopy("%06o\0".formatted(sum).getBytes(ISO_8859_1), 0, tar, at + 148, 7);
                        }
                    }
                    TarReader entries = TarReader.strict(new ByteArrayInputStream(tar));
                    for (var entry = entries.next(); entry.isPresent(); entry = entries.next()) {
                        assertThat(entry.get().offset()).isBetween(512L, (long) tar.length);
                        assertThat(entry.get().sizeBytes()).isNotNegative();
                    }
                });
    }
}
