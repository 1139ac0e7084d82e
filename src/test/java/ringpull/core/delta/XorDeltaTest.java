package ringpull.core.delta;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.github.luben.zstd.Zstd;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.blob.BlobFile;
import ringpull.core.manifest.ContentPart;

class XorDeltaTest {
    private static final int MIB = 1 << 20;
    private static final int SCALE = Integer.parseInt(System.getenv().getOrDefault("RINGPULL_TEST_SCALE", "1"));
    private static final long SEED = Long.getLong("ringpull.seed", 1);

    @TempDir
    Path temp;

    private final Random random = new Random(SEED);

    private BlobFile file(String name, byte[] bytes) throws IOException {
        return new BlobFile(
                ContentPart.UNKNOWN_DIGEST, bytes.length, FileChannel.open(Files.write(temp.resolve(name), bytes)));
    }

    private Optional<byte[]> delta(byte[] base, byte[] target) throws IOException {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        try (BlobFile from = file("base", base);
                BlobFile to = file("file", target)) {
            OptionalLong sizeBytes = XorDelta.write(new BaseFiles(List.of(from)), to, Channels.newChannel(out)::write);
            sizeBytes.ifPresent(size -> assertThat(size).isEqualTo(out.size()).isLessThanOrEqualTo(target.length / 2));
            return sizeBytes.isPresent() ? Optional.of(out.toByteArray()) : Optional.empty();
        }
    }

    private byte[] apply(byte[] base, byte[] delta, int sizeBytes) throws IOException {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        try (BlobFile from = file("base", base);
                BlobFile changes = file("delta", delta)) {
            XorDelta.apply(new BaseFiles(List.of(from)), changes, sizeBytes, Channels.newChannel(out)::write);
        } finally {
            assertThat(out.size()).isLessThanOrEqualTo(sizeBytes);
        }
        return out.toByteArray();
    }

    @Test
    void randomFilesAreRebuiltFromRandomBases() throws IOException {
        int rounds = 80 * SCALE;
        int rebuilt = 0;
        for (long seed = SEED; seed < SEED + rounds; seed++) {
            Random dice = new Random(seed * 7_919);
            Map<String, byte[]> before = new LinkedHashMap<>();
            for (int i = dice.nextInt(12); i > 0; i--) {
                before.put("t" + i, Checkpoints.random(dice, size(dice)));
            }
            byte[] base = Checkpoints.safetensors("", before);
            byte[] target = Checkpoints.safetensors("x".repeat(dice.nextInt(50)), changed(dice, before));
            if (dice.nextInt(3) == 0) {
                base = Checkpoints.random(dice, size(dice));
                target = changed(dice, base);
            }
            Optional<byte[]> delta = delta(base, target);
            if (delta.isPresent()) {
                rebuilt++;
                assertThat(Arrays.mismatch(apply(base, delta.get(), target.length), target))
                        .as("seed " + seed)
                        .isEqualTo(-1);
            }
        }
        assertThat(rebuilt).isGreaterThan(rounds / 2);
    }

    private static int size(Random dice) {
        return switch (dice.nextInt(10)) {
            case 0 -> dice.nextInt(9);
            case 1 -> MIB - 1 + dice.nextInt(3);
            case 2 -> dice.nextInt(3 * MIB);
            default -> dice.nextInt(50_000);
        };
    }

    private static byte[] changed(Random dice, byte[] before) {
        return switch (dice.nextInt(10)) {
            case 0 -> Checkpoints.random(dice, before.length);
            case 1 -> Arrays.copyOf(before, size(dice));
            case 2, 3 -> before;
            default -> Checkpoints.step(dice, before);
        };
    }

    private static Map<String, byte[]> changed(Random dice, Map<String, byte[]> before) {
        List<String> names = new ArrayList<>(before.keySet());
        if (dice.nextBoolean()) {
            Collections.shuffle(names, dice);
        }
        Map<String, byte[]> after = new LinkedHashMap<>();
        for (String name : names) {
            if (dice.nextInt(10) > 0) {
                after.put(
                        dice.nextInt(10) > 0 ? name : "new-" + name,
                        changed(dice, Objects.requireNonNull(before.get(name))));
            }
        }
        return after;
    }

    @Test
    void aLongerHeaderAndAnotherOrderOfTensorsSpoilNothing() throws IOException {
        Map<String, byte[]> before = new LinkedHashMap<>();
        LinkedHashMap<String, byte[]> after = new LinkedHashMap<>();
        for (String name : List.of("a", "b", "c")) {
            byte[] tensor = Checkpoints.random(random, MIB + 3);
            before.put(name, tensor);
            after.putFirst(name, Checkpoints.step(random, tensor));
        }
        byte[] target = Checkpoints.safetensors("step 1000", after);

        assertThat(delta(Checkpoints.safetensors("", before), target).orElseThrow().length)
                .isLessThan(target.length / 25);
    }

    @Test
    void aBlockMustNotSpanTwoFilesOfTheBase() throws IOException {
        byte[] base = Checkpoints.random(random, 10_000);
        byte[] delta = delta(base, base).orElseThrow();

        try (BaseFiles halves = new BaseFiles(List.of(
                        file("first", Arrays.copyOf(base, 5_000)),
                        file("second", Arrays.copyOfRange(base, 5_000, 10_000))));
                BlobFile changes = file("delta", delta)) {
            assertThatThrownBy(() -> XorDelta.apply(halves, changes, base.length, _ -> {}))
                    .isInstanceOf(IOException.class)
                    .hasMessageContaining("spans two files");
        }
    }

    @Test
    void unrelatedFilesCostOnlyASample() throws IOException {
        try (BlobFile base = file("base", Checkpoints.random(random, 4 * MIB));
                BlobFile target = file("file", Checkpoints.random(random, 4 * MIB))) {
            assertThat(XorDelta.write(new BaseFiles(List.of(base)), target, _ -> {
                        throw new AssertionError("the delta was begun");
                    }))
                    .isEmpty();
        }
    }

    @ParameterizedTest
    @CsvSource({"46, true", "54, false"})
    void aDeltaMustSaveHalf(int percentNew, boolean isUsed) throws IOException {
        byte[] base = Checkpoints.random(random, 4 * MIB);
        byte[] target = base.clone();
        System.arraycopy(Checkpoints.random(random, base.length), 0, target, 0, base.length / 100 * percentNew);

        assertThat(delta(base, target).isPresent()).isEqualTo(isUsed);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "{'a':{'data_offsets':[0,9000]},'b':{'data_offsets':[10,9500]}}",
                "{'a':{'data_offsets':[-5,10]},'b':{'data_offsets':[5,9223372036854775807]}}",
                "{'a':{'data_offsets':[0,99999999999999999999999]}}",
                "{'a':{'data_offsets':[[0],{},7]},'b':[1],'c':{'data_offsets':[]}}",
                "{'a':{'data_offsets':[0,",
            })
    void aMalformedHeaderStillGivesTheRightBytes(String header) throws IOException {
        byte[] base = Checkpoints.withHeader(header.replace('\'', '"'), List.of(Checkpoints.random(random, 10_000)));
        byte[] target = base.clone();
        target[base.length - 2_000]++;

        assertThat(apply(base, delta(base, target).orElseThrow(), target.length))
                .isEqualTo(target);
    }

    @Test
    void aDamagedDeltaIsRefusedOrGivesAFileOfTheRightSize() throws IOException {
        byte[] base = Checkpoints.safetensors("", Map.of("a", Checkpoints.random(random, 3_000)));
        byte[] target = Checkpoints.safetensors(
                "more", Map.of("a", Arrays.copyOfRange(base, base.length - 3_000, base.length + 9)));
        byte[] delta = delta(base, target).orElseThrow();
        int refused = 0;
        for (int at = 0; at < delta.length; at++) {
            byte[] cut = Arrays.copyOf(delta, at);
            assertThatIOException().isThrownBy(() -> apply(base, cut, target.length));
            byte[] damaged = delta.clone();
            damaged[at] ^= (byte) (1 + random.nextInt(255));
            try {
                assertThat(apply(base, damaged, target.length)).hasSameSizeAs(target);
            } catch (IOException e) {
                refused++;
            }
        }
        assertThat(refused).isGreaterThan(delta.length / 4);
    }

    @Test
    void aBlockThatUnpacksToMoreThanItsLengthIsRefused() {
        byte[] packed = Zstd.compress(new byte[8 * MIB]);
        ByteBuffer delta = ByteBuffer.allocate(32 + packed.length)
                .putLong(0x5250_4445_4c54_4131L)
                .putLong(0)
                .putLong(-1)
                .putInt(MIB)
                .putInt(packed.length)
                .put(packed);

        assertThatIOException()
                .isThrownBy(() -> apply(new byte[0], delta.array(), 8 * MIB))
                .withMessageContaining("too small");
    }
}
