package ringpull.core.layer;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.zip.GZIPInputStream;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.BesideOthers;
import ringpull.core.blob.Digest;
import ringpull.e2e.NeedsPrograms;

/** Inflating in parallel gives what zlib gives. The parts are small, so that a few megabytes have many of them. */
@NeedsPrograms("igzip")
@BesideOthers
class GuessesTest {
    private static final int GUESSERS = 4;
    private static final byte[] TAR =
            TestLayers.records(new Random(1), 12 << 20).getBytes(ISO_8859_1);

    private LayerReader reader;

    @BeforeEach
    void start() throws IOException {
        reader = new LayerReader(GUESSERS + 1, 2 << 20, Isal.LIBRARY);
    }

    @AfterEach
    void noGuesserIsLost() {
        assertThat(reader.idleGuessers).hasSize(GUESSERS);
        reader.close();
    }

    /** Returns the share that was guessed. */
    private double assertInflates(byte[] blob, byte[] tar) throws IOException {
        LayerStream stream = reader.open(LayerReaderTest.input(blob), Digest.of(tar), true);
        assertThat(Arrays.mismatch(LayerReaderTest.read(stream, tar.length), tar))
                .isEqualTo(-1);
        return (double) stream.guessedBytes() / tar.length;
    }

    /** skopeo compresses with pgzip. */
    @ParameterizedTest
    @NeedsPrograms({"igzip", "pigz", "skopeo"})
    @ValueSource(
            strings = {
                "gzip -1 <tar",
                "pigz <tar",
                "pigz -i <tar",
                "igzip -1 <tar",
                "igzip -3 <tar",
                "skopeo --insecure-policy copy -q --dest-compress tarball:tar dir:out && cat out/$(ls -S out | head -1)"
            })
    void theStreamsOfRealCompressorsAreGuessed(String command, @TempDir Path folder) throws Exception {
        Files.write(folder.resolve("tar"), TAR);
        Process compressor = new ProcessBuilder("sh", "-c", command)
                .directory(folder.toFile())
                .start();

        assertThat(assertInflates(compressor.getInputStream().readAllBytes(), TAR))
                .isGreaterThan(0.3);
    }

    @Test
    void seededMixturesOfBlocksAndMembersAreInflatedRightly() throws IOException {
        double guessed = 0;
        for (int seed = 0; seed < 12; seed++) {
            Random random = new Random(seed);
            ByteArrayOutputStream blob = new ByteArrayOutputStream();
            for (int members = 1 + seed % 3; members > 0; members--) {
                addMember(random, blob);
            }
            guessed += assertInflates(
                    blob.toByteArray(),
                    new GZIPInputStream(new ByteArrayInputStream(blob.toByteArray()), 1 << 16).readAllBytes());
        }
        assertThat(guessed).isGreaterThan(1);
    }

    private static void addMember(Random random, OutputStream blob) throws IOException {
        try (GZIPOutputStream member = new GZIPOutputStream(blob, 1 << 16, true) {
            {
                def.setLevel(1);
            }
        }) {
            for (int i = 0; i < 8; i++) {
                int from = random.nextInt(TAR.length / 2);
                byte[] bytes = Arrays.copyOfRange(TAR, from, from + random.nextInt(1 << 20));
                switch (random.nextInt(6)) {
                    case 0 -> member.write(new byte[4 * bytes.length]); // overflows a guesser's buffer
                    case 1 -> member.write(TestLayers.gzip(bytes)); // stored blocks with the headers of another stream
                    case 2 -> {
                        for (int at = 0; at < bytes.length / 8; at += 8) { // fixed blocks
                            member.write(bytes, at, 8);
                            member.flush();
                        }
                    }
                    default -> member.write(bytes);
                }
            }
        }
    }

    @Test
    void cutOrDamagedInputIsDeclined() throws IOException {
        byte[] blob = TestLayers.gzip(TAR);
        Random random = new Random(1);
        for (int i = 0; i < 8; i++) {
            int at = random.nextInt(blob.length / 2, blob.length);
            byte[] damaged = Arrays.copyOf(blob, i % 2 == 0 ? at : blob.length);
            damaged[at - 1] ^= 16;
            try (LayerStream stream = reader.open(LayerReaderTest.input(damaged), Digest.of(TAR), true)) {
                assertThatThrownBy(stream::verify)
                        .isInstanceOfSatisfying(
                                Declined.class,
                                e -> assertThat(stream.mayBeMisguessed(e)).isTrue());
            }
        }
    }

    @Test
    void aStreamThatIsClosedEarlyReturnsItsGuessers() throws IOException {
        try (LayerStream stream = reader.open(LayerReaderTest.input(TestLayers.gzip(TAR)), Digest.of(TAR), true)) {
            assertThat(stream.read()).isEqualTo(TAR[0]);
        }
    }

    @Test
    void aReaderThatMayNotGuessReadsInOrder() throws IOException {
        Input blob = LayerReaderTest.input(TestLayers.gzip(TAR));
        List<Long> offsets = new CopyOnWriteArrayList<>();
        Input watched = (buffer, offset) -> {
            offsets.add(offset);
            return blob.read(buffer, offset);
        };

        LayerReaderTest.read(reader.open(watched, Digest.of(TAR), false), 1);

        assertThat(offsets).isSorted();
    }
}
