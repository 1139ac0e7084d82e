package ringpull.fetch.chunked;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import ringpull.LongRun;
import ringpull.core.blob.ByteRange;
import ringpull.fetch.chunked.Plan.Step;
import ringpull.fetch.chunked.SampleLayer.File;

/** Plans for random layers and bases, carried out in memory. */
class PlanTest {
    private static final int SEEDS =
            (int) (60 * Double.parseDouble(System.getenv().getOrDefault("RINGPULL_TEST_SCALE", "1")));
    private static final long FIRST_SEED = Long.getLong("ringpull.seed", 1);
    private static final Plan.Link SLOW = new Plan.Link(0.001, 1e6);

    private static List<TableOfContents.Piece> pieces(byte[] layer) throws IOException {
        ByteRange table = TableOfContents.locate(layer, layer.length);
        return TableOfContents.pieces(
                Arrays.copyOfRange(layer, (int) table.offset(), (int) table.end()), table.offset());
    }

    private static Plan plan(byte[] layer, byte[]... bases) throws IOException {
        Plan plan = new Plan(pieces(layer), layer.length);
        for (int i = 0; i < bases.length; i++) {
            plan.offer(i, pieces(bases[i]));
        }
        return plan;
    }

    private static byte[] carryOut(List<Step> steps, byte[] layer, byte[]... bases) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        for (Step step : steps) {
            assertThat(step.range().offset()).isEqualTo(out.size());
            boolean isNew = step.base() == Plan.REGISTRY;
            out.write(isNew ? layer : bases[step.base()], isNew ? out.size() : (int) step.baseOffset(), (int)
                    step.range().length());
        }
        return out.toByteArray();
    }

    private static long requests(List<Step> steps) {
        return steps.stream().filter(step -> step.base() == Plan.REGISTRY).count();
    }

    private static File randomFile(Random random) {
        // Few seeds and sizes, so that some files are copies of others.
        return File.random(
                "f" + random.nextInt(1000), random.nextInt(20), random.nextInt(5), 1 + 3000 * random.nextInt(5));
    }

    private static List<File> changed(List<File> old, Random random) {
        List<File> files = new ArrayList<>(old);
        for (int left = random.nextInt(10); left > 0 && !files.isEmpty(); left--) {
            int at = random.nextInt(files.size());
            File file = files.get(at);
            switch (random.nextInt(5)) {
                case 0 -> files.add(at, randomFile(random));
                case 1 -> files.remove(at);
                case 2 -> files.set(at, file.at(random.nextInt(9)));
                case 3 -> Collections.swap(files, at, random.nextInt(files.size()));
                default ->
                    files.set(
                            at,
                            new File(
                                    file.name(),
                                    file.time(),
                                    Stream.concat(randomFile(random).parts().stream(), file.parts().stream())
                                            .toList()));
            }
        }
        return files;
    }

    @Test
    void randomLayersAreRebuiltExactlyFromRandomBases() throws IOException {
        int rebuilt = 0;
        for (long seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
            Random random = new Random(seed * 7919);
            List<File> files = Stream.generate(() -> randomFile(random))
                    .limit(random.nextInt(30))
                    .toList();
            byte[][] bases = Stream.generate(() -> SampleLayer.of(changed(files, random)))
                    .limit(1 + random.nextInt(3))
                    .toArray(byte[][]::new);
            byte[] layer = SampleLayer.of(changed(files, random));

            Optional<List<Step>> steps = plan(layer, bases).steps(SLOW);

            if (steps.isPresent()) {
                rebuilt++;
                assertThat(Arrays.equals(carryOut(steps.get(), layer, bases), layer))
                        .as("seed " + seed)
                        .isTrue();
            }
        }
        assertThat(rebuilt).isGreaterThan(SEEDS / 2);
    }

    @Test
    void aDamagedTableIsRejectedOrStillGivesStepsInsideBothLayers() throws IOException {
        int rejected = 0;
        for (long seed = FIRST_SEED; seed < FIRST_SEED + 5L * SEEDS; seed++) {
            Random random = new Random(seed * 7919);
            UnaryOperator<String> damage = json -> {
                int at = random.nextInt(json.length());
                String put = List.of("", "-", "9", "99999999999999", "\"", "{", "]", ",", "null")
                        .get(random.nextInt(9));
                return json.substring(0, at) + put + json.substring(at + random.nextInt(2));
            };
            byte[] layer = SampleLayer.of(files(4, 5000), 1, damage);
            byte[] base = SampleLayer.of(files(4, 5000), 1, random.nextBoolean() ? damage : UnaryOperator.identity());
            layer[layer.length - 1 - random.nextInt(400)] ^= (byte) (random.nextInt(4) == 0 ? 0x80 : 0);
            try {
                plan(layer, base)
                        .steps(SLOW)
                        .ifPresent(steps ->
                                assertThat(carryOut(steps, layer, base)).hasSameSizeAs(layer));
            } catch (IOException e) {
                rejected++;
            }
        }
        assertThat(rejected).isBetween(1, 5 * SEEDS - 1);
    }

    @Test
    @LongRun
    void aTableWithTooManyPiecesIsRejected() {
        String entries = IntStream.range(1, 130_000)
                .mapToObj(i -> "{\"digest\":\"d\",\"offset\":" + 2 * i + ",\"endOffset\":" + (2 * i + 1) + "}")
                .collect(Collectors.joining(",", "{\"entries\":[", "]}"));
        assertThatIOException()
                .isThrownBy(() -> pieces(SampleLayer.of(files(1, 300_000), 1, _ -> entries)))
                .withMessageContaining("pieces");
    }

    private static List<File> files(int count, int bytes) {
        return IntStream.range(0, count)
                .mapToObj(i -> File.random("f" + i, i, 1, bytes))
                .toList();
    }

    private static byte[] later(List<File> files) {
        return SampleLayer.of(files.stream().map(file -> file.at(1)).toList());
    }

    @Test
    void unchangedTarHeadersAreReusedToo() throws IOException {
        List<File> files = new ArrayList<>(files(100, 1000));
        byte[] base = SampleLayer.of(files);
        files.set(50, File.random("new", 999, 1, 1000));

        assertThat(requests(plan(SampleLayer.of(files), base).steps(SLOW).orElseThrow()))
                .isEqualTo(2);
    }

    @Test
    void shortRunsAreDownloadedWithTheirNeighboursIfRequestsAreExpensive() throws IOException {
        List<File> files = new ArrayList<>(files(200, 5000));
        files.add(100, File.random("large", 999, 10, 100_000));
        Plan plan = plan(later(files), SampleLayer.of(files));

        assertThat(requests(plan.steps(SLOW).orElseThrow())).isEqualTo(202);
        assertThat(requests(plan.steps(new Plan.Link(0.1, 1e6)).orElseThrow())).isEqualTo(2);
        assertThat(plan.steps(new Plan.Link(0.1, 1e8)))
                .as("even two requests take longer than the download")
                .isEmpty();
        assertThat(plan.steps(new Plan.Link(0, 2e9)))
                .as("the registry is faster than a copy")
                .isEmpty();
    }

    @Test
    void theNumberOfRequestsIsLimited() throws IOException {
        List<File> files = new ArrayList<>(files(Plan.RUNS_MAX + 1, 4500));
        files.add(File.random("large", 9999, 20, 100_000));

        assertThat(requests(
                        plan(later(files), SampleLayer.of(files)).steps(SLOW).orElseThrow()))
                .isLessThan(10);
    }

    @Test
    void aBaseFromAnotherCompressorIsNotUsed() throws IOException {
        List<File> files = new ArrayList<>(files(10, 50_000));
        byte[] text = IntStream.range(0, 9000)
                .mapToObj(i -> "line " + i * i)
                .collect(Collectors.joining())
                .getBytes(StandardCharsets.UTF_8);
        files.add(new File("text", 0, List.of(text)));

        assertThat(plan(SampleLayer.of(files), SampleLayer.of(files, 9, UnaryOperator.identity()))
                        .knownBytes())
                .isZero();
    }
}
