package ringpull.bench;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.ToDoubleFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * An image becomes a squashfs file for a Slurm job: with {@code enroot import}, and with Ringpull's importer for pyxis.
 *
 * <p>Each figure covers one import, from the image's tag to the finished file. The keys end in {@code _s} and {@code
 * _cpu_s}, and their ratios to the baseline in {@code _ratio} and {@code _cpu_ratio}. The warm-up round uses the small
 * image, and leaves out the baseline.
 *
 * <ul>
 *   <li>{@code baseline}: {@code enroot import} with its default options and an empty cache, from nginx on loopback,
 *       without TLS. Without enroot, a script runs the same programs: curl, sha256sum, pigz or gzip, zstd, tar and
 *       mksquashfs. The key {@code baseline} says which
 *   <li>{@code importer}: the script of {@code ringpull setup pyxis}, as an ordinary user. The daemon downloads the
 *       layers from a neighbour, with TLS
 *   <li>{@code second}: the importer again, which finds its file in the cache; three times after each import
 * </ul>
 *
 * <p>CPU time is that of the import with all its children, the registry and both daemons, until they are idle again.
 * The importer waits until its file is on disk; the baseline does not, and its writeback is not counted. {@code
 * same_tree} compares the files of the first round through squashfuse: content, links, owners, modes, and the times of
 * all entries except directories. It leaves out {@code /etc} itself and enroot's four files there.
 */
final class SquashfsBench {
    /** The scenario may take ten minutes. */
    private static final int MINUTES = 9;

    /** After each first step. One takes less than a second, so a single sample is mostly noise. */
    private static final int SECOND_STEPS = 3;

    private static final Duration IDLE_WAIT = Duration.ofMinutes(2);

    /** Prints a checksum of a file's tree. Directories may have the time of the import, and the files for enroot differ in their text. */
    private static final String CHECKSUM = """
        set -euo pipefail
        squashfuse "$1" /mnt && cd /mnt
        entries() { find . -mindepth 1 -regextype egrep ! -regex '\\./etc(/(rc|rc\\.local|environment|fstab))?' "$@" | sort -z; }
        {
          entries -type d -printf '%p %M %U %G\\0'
          entries ! -type d -printf '%p %M %U %G %n %s %Ts %l\\0'
          entries -type f -print0 | xargs -0r cat
        } | cksum
        """;

    private final Run run;
    private final Row baseline = new Row("baseline", "enroot import");
    private final Row importer = new Row("importer", "importer");

    private final Row second = new Row("second", "second step");
    private final Set<String> trees = new HashSet<>();

    private record Cost(double seconds, double cpuSeconds) {}

    private record Row(String key, String name, List<Cost> costs) {
        Row(String key, String name) {
            this(key, name, new ArrayList<>());
        }
    }

    private interface Import {
        Path run() throws IOException, InterruptedException;
    }

    SquashfsBench(Run run) {
        this.run = run;
    }

    String measure() throws IOException, InterruptedException {
        if (run.number("--rounds", 1) < 1) {
            throw new IOException("--rounds takes at least 1");
        }

        BenchCertificates certificates = BenchCertificates.make(run);
        try (Started started = new Started()) {
            Nginx registry = started.add(Nginx.start(run, certificates.of("origin")));
            List<StartImage> images = StartImage.serve(run, registry.www());
            EnrootImport enroot = new EnrootImport(run, registry, images.getLast());
            ImporterNode.Setup setup = new ImporterNode.Setup(run, certificates, registry, images);
            ImporterNode node = new ImporterNode(setup, started);

            Rounds rounds = run.rounds(Rounds.DEFAULT, Duration.ofMinutes(run.number("--minutes", MINUTES)));
            while (rounds.next()) {
                if (!rounds.warmUp()) { // the warm-up is for the JIT compilers of the daemons
                    time(baseline, rounds, registry, List.of(), () -> {
                        enroot.importImage();
                        return enroot.file();
                    });
                    enroot.reset();
                }
                StartImage image = rounds.warmUp() ? images.getFirst() : images.getLast();

                for (int step = 0; step <= SECOND_STEPS; step++) {
                    time(step == 0 ? importer : second, rounds, registry, node.pids(), () -> node.get(image));
                    node.release();
                }
                node.reset(image);
            }
            return report(enroot.name(), images.getLast(), rounds);
        }
    }

    private void time(Row row, Rounds rounds, Nginx registry, List<Long> daemons, Import action)
            throws IOException, InterruptedException {
        run.seconds("sync", "-f", run.directory().toString());
        double before = cpuSecondsOnceIdle(registry, daemons);
        long start = System.nanoTime();
        Path file = action.run();
        Cost cost = new Cost(Measure.secondsSince(start), cpuSecondsOnceIdle(registry, daemons) - before);
        String round = rounds.warmUp() ? "warm-up" : "round " + rounds.measured();
        Bench.print("%-8s %-15s %7.2f s, %7.2f CPU s", round, row.name, cost.seconds, cost.cpuSeconds);
        if (!rounds.warmUp()) {
            row.costs.add(cost);
        }
        if (rounds.measured() == 1 && !row.equals(second)) {
            trees.add(run.measured(
                    List.of("unshare", "--mount", "--pid", "--fork", "bash", "-c", CHECKSUM, "tree", file.toString())));
        }
    }

    /** Returns the CPU time of all programs that have ended, of the registry, and of these daemons. */
    private static double cpuSecondsOnceIdle(Nginx registry, List<Long> daemons)
            throws IOException, InterruptedException {
        double earlier = -1;
        for (long start = System.nanoTime(); Measure.secondsSince(start) < IDLE_WAIT.toSeconds(); Thread.sleep(100)) {
            double seconds = Measure.cpuSecondsOfChildren() + registry.cpuSeconds();
            for (long pid : daemons) {
                seconds += Measure.cpuSeconds(pid);
            }
            if (seconds - earlier < 0.015) {
                return seconds;
            }
            earlier = seconds;
        }
        throw new IOException("the daemons do not become idle");
    }

    /** Returns the median of each sample's ratio to the baseline of its round. */
    private double ratio(Row row, ToDoubleFunction<Cost> figure) {
        int perRound = row.costs.size() / baseline.costs.size();
        return Measure.median(IntStream.range(0, row.costs.size())
                .mapToDouble(i ->
                        figure.applyAsDouble(row.costs.get(i)) / figure.applyAsDouble(baseline.costs.get(i / perRound)))
                .toArray());
    }

    private String report(String baselineName, StartImage image, Rounds rounds) {
        int cores = Runtime.getRuntime().availableProcessors();
        Bench.print(
                "%s, %d cores, %d MB in %d layers, medians of %d rounds after a warm-up",
                baselineName, cores, image.bytes() / 1_000_000, image.layers().size(), rounds.measured());
        System.out.println("way              seconds  ratio    CPU s  ratio");
        String figures = Stream.of(baseline, importer, second)
                .filter(row -> !row.costs.isEmpty())
                .map(this::report)
                .collect(Collectors.joining(","));
        System.out.println("same tree: " + (trees.size() == 1 ? "yes" : "NO"));
        double spread =
                Measure.spread(baseline.costs.stream().map(Cost::seconds).toList());
        return Bench.format(
                "{%s,\"same_tree\":%b,\"baseline\":\"%s\",\"bytes\":%d,\"rounds\":%d,\"noisy\":%b}",
                figures,
                trees.size() == 1,
                baselineName,
                image.bytes(),
                rounds.measured(),
                rounds.cutShort() || spread > Measure.NOISE);
    }

    private String report(Row row) {
        Object[] values = {
            Measure.median(row.costs, Cost::seconds),
            ratio(row, Cost::seconds),
            Measure.median(row.costs, Cost::cpuSeconds),
            ratio(row, Cost::cpuSeconds)
        };
        System.out.println(Bench.format("%-15s", row.name) + Bench.format(" %8.2f %6.2f %8.2f %6.2f", values));
        return Bench.format("\"@_s\":%.3f,\"@_ratio\":%.3f,\"@_cpu_s\":%.3f,\"@_cpu_ratio\":%.3f", values)
                .replace("@", row.key);
    }
}
