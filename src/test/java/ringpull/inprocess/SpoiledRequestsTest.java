package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.io.MoreFiles;
import com.google.common.io.RecursiveDeleteOption;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import ringpull.LongRun;
import ringpull.Slow;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.inprocess.SpoilingFront.Fault;
import ringpull.inprocess.SpoilingFront.Row;
import ringpull.inprocess.SpoilingFront.Step;
import ringpull.transport.Await;

/**
 * No single request decides a pull. The test records the requests of one pull on two nodes, and then repeats that pull on a new ring
 * for each request and each {@link Fault}. {@code -Dringpull.rows=REGEX} selects rows of the whole table, and {@code -Dringpull.seed=N}
 * another sample.
 */
@Slow
class SpoiledRequestsTest {
    /** Only the waits that a fault runs into are short. If a busy machine reaches one, a request is merely sent again. */
    private static final Timeouts SHORT = Timeouts.STRETCHED
            .with(Wait.ORIGIN_REPEAT, Duration.ofSeconds(1))
            .with(Wait.ORIGIN_CONTENT_REPEAT, Duration.ofSeconds(2))
            .with(Wait.ORIGIN_STALL, Duration.ofSeconds(5));

    /** Most of a row's time is spent waiting for a timeout. */
    private static final int ROWS_AT_ONCE = 6;

    @TempDir
    Path temp;

    /** S3 is left out because {@link ObjectStoresTest} uses the SDK's system properties at the same time. */
    @ParameterizedTest
    @EnumSource(names = "S3", mode = EnumSource.Mode.EXCLUDE)
    void sample(SpoiledSource source) throws Exception {
        long seed = Long.getLong("ringpull.seed", 1);
        Random random = new Random(31 * seed + source.name().hashCode());
        List<Row> rows = rows(source, SHORT).stream()
                .filter(row -> row.step().number() == 1)
                .toList();
        List<Row> silences =
                rows.stream().filter(row -> row.fault() == Fault.NO_ANSWER).toList();

        List<Row> sample = Stream.of(silences, rows)
                .map(some -> some.get(random.nextInt(some.size())))
                .toList();

        assertThat(check(source, SHORT, sample))
                .as("rows whose request was sent")
                .isPositive();
    }

    @LongRun
    @ParameterizedTest
    @EnumSource
    void wholeTable(SpoiledSource source) throws Exception {
        Pattern selected = Pattern.compile(System.getProperty("ringpull.rows", ""));
        List<Row> rows = rows(source, Timeouts.STRETCHED).stream()
                .filter(row -> selected.matcher(source + " " + row).find())
                .toList();

        assertThat(check(source, Timeouts.QUICK_RING, rows))
                .as("rows whose request was sent")
                .isGreaterThanOrEqualTo(rows.size() / 2);
    }

    @Test
    void statusNamesAServerThatKeepsAPullWaiting() throws Exception {
        try (LocalRing ring = LocalRing.plain(temp)) {
            LocalNode node = ring.grow(1).getFirst();
            KnownBlob blob = ring.blob(LocalRing.MIB);
            ring.registry().valve().holdAfter(0);
            Future<KnownBlob> pull = ring.inBackground(() -> node.pullDespiteRefusals(blob));
            String problem = ring.registry().url() + " has not answered a request";

            Await.until("the problem", () -> {
                ring.clock().advance(Wait.ORIGIN_CONTENT_REPEAT);
                return node.run("status").out().contains(problem);
            });
            ring.registry().valve().open();

            LocalRing.outcomeOf(pull);
            Await.until("its end", () -> !node.run("status").out().contains(problem));
        }
    }

    private List<Row> rows(SpoiledSource source, Timeouts timeouts) throws Exception {
        try (SpoilingFront front = new SpoilingFront(Optional.empty())) {
            pull(source, timeouts, front, false);
            return front.steps().stream()
                    .sorted(Comparator.comparing(Step::kind).thenComparingInt(Step::number))
                    .flatMap(step -> Arrays.stream(Fault.values())
                            .filter(fault -> fault.appliesTo(step))
                            .map(fault -> new Row(step, fault)))
                    .toList();
        }
    }

    /** Returns the number of rows whose request was sent. Some are not, because the nodes divide their work differently each time. */
    private int check(SpoiledSource source, Timeouts timeouts, List<Row> rows) throws Exception {
        List<Callable<Boolean>> runs = new ArrayList<>();
        List<String> failures = Collections.synchronizedList(new ArrayList<>());
        for (Row row : rows) {
            runs.add(() -> {
                try (SpoilingFront front = new SpoilingFront(Optional.of(row))) {
                    pull(source, timeouts, front, row.fault() == Fault.MOVE);
                    return front.hasSpoiled();
                } catch (AssertionError e) {
                    failures.add(source + " " + row + ": " + e.getMessage());
                    return true;
                }
            });
        }
        int spoiled = 0;
        try (ExecutorService threads = Executors.newFixedThreadPool(source == SpoiledSource.S3 ? 1 : ROWS_AT_ONCE)) {
            for (Future<Boolean> run : threads.invokeAll(runs)) {
                spoiled += run.get() ? 1 : 0;
            }
        }
        assertThat(failures).isEmpty();
        return spoiled;
    }

    private void pull(SpoiledSource source, Timeouts timeouts, SpoilingFront front, boolean moves) throws Exception {
        Path folder = Files.createTempDirectory(temp, "");
        SpoiledSource.Pull pull = source.start(front, folder);
        try (LocalRing ring = LocalRing.withSecret(folder)) {
            ring.useTimeouts(timeouts);
            List<LocalNode> nodes = ring.grow(2, config -> config.more(pull.tables()));
            List<Ran> commands = ring.atOnce(
                    nodes,
                    node -> Ran.pull(
                            node.socket(),
                            pull.environment(),
                            Stream.concat(Stream.of("--to=" + target(node)), pull.arguments().stream())
                                    .toArray(String[]::new)));
            long originBytes = 0;
            for (int i = 0; i < nodes.size(); i++) {
                Ran ran = commands.get(i);
                if (moves && !source.keepsVersions() && ran.exitCode() != 0) {
                    assertThat(ran.err()).containsAnyOf("changed", "another version");
                    continue;
                }
                assertThat(ran.exitCode()).as(ran.toString()).isZero();
                assertThat(files(target(nodes.get(i)))).isIn(source.expected(false), source.expected(moves));
                nodes.get(i).awaitIdle();
                originBytes += nodes.get(i).fromOrigin();
            }
            if (!moves) {
                assertThat(originBytes).as("bytes from the origin").isLessThan(SpoiledSource.WEIGHTS_BYTES * 7L / 4);
            }
        }
        MoreFiles.deleteRecursively(folder, RecursiveDeleteOption.ALLOW_INSECURE);
    }

    private static Path target(LocalNode node) {
        return node.config().directory().resolve("to");
    }

    /** Leaves out the hidden files in which a pull keeps its records. */
    private static Map<String, Digest> files(Path folder) throws IOException {
        Map<String, Digest> files = new HashMap<>();
        for (Path file : MoreFiles.listFiles(folder)) {
            if (!Files.isHidden(file)) {
                files.put(file.getFileName().toString(), Digest.of(Files.readAllBytes(file)));
            }
        }
        return files;
    }
}
