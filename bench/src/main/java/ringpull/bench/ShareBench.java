package ringpull.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.IntStream;
import ringpull.core.pki.RingSecret;
import ringpull.demo.NodeConfig;

/** {@code pull --to} of a folder on a shared file system, on all nodes at once and on one. The baseline is {@code cp}. */
final class ShareBench {
    private static final Duration TIME_MAX = Duration.ofSeconds(280);

    /** The warm-up has files of at most this size. */
    private static final long WARM_UP_FILE_BYTES = 10 << 20;

    private final Run run;
    private final Path exported;
    private final Path mounted;
    private final List<BenchNode> ring = new ArrayList<>();
    private int seeds;

    /** @param copies of the folder that the server has sent */
    private record Result(double seconds, double copies) {}

    private record Round(Result first, Result second, Result alone, Result cp, Result aloneCp) {}

    private record Folder(String name, long bytes) {}

    private interface Copy {
        List<String> command(BenchNode node, Path from, Path to);
    }

    ShareBench(Run run) {
        this.run = run;
        this.exported = run.file("exported");
        this.mounted = run.file("mounted");
    }

    String measure() throws IOException, InterruptedException {
        long fileBytes = run.size("--size", "128MiB") / run.number("--files", 4);
        List<Round> measured = new ArrayList<>();
        try (Started started = new Started()) {
            FileServer.start(run, exported, mounted, mbit(), "ro");
            startRing(Lab.open(run), started);
            Rounds rounds = run.rounds(Rounds.DEFAULT, TIME_MAX);
            while (rounds.next()) {
                if (rounds.warmUp()) {
                    var _ = time(ring, write(Math.min(fileBytes, WARM_UP_FILE_BYTES)), ShareBench::pull);
                } else {
                    measured.add(round(fileBytes));
                }
            }
        }
        return Bench.format(
                "{\"nodes\":%d,\"rounds\":%d,\"seconds\":%.2f,\"cp_s\":%.2f,\"ratio\":%.2f,\"server_copies\":%.3f,"
                        + "\"cp_copies\":%.2f,\"second_job_s\":%.2f,\"second_job_copies\":%.3f,\"alone_s\":%.2f,"
                        + "\"alone_cp_s\":%.2f,\"alone_ratio\":%.2f}",
                ring.size(),
                measured.size(),
                Measure.median(measured, round -> round.first.seconds),
                Measure.median(measured, round -> round.cp.seconds),
                Measure.median(measured, round -> round.first.seconds / round.cp.seconds),
                Measure.median(measured, round -> round.first.copies),
                Measure.median(measured, round -> round.cp.copies),
                Measure.median(measured, round -> round.second.seconds),
                Measure.median(measured, round -> round.second.copies),
                Measure.median(measured, round -> round.alone.seconds),
                Measure.median(measured, round -> round.aloneCp.seconds),
                Measure.median(measured, round -> round.alone.seconds / round.aloneCp.seconds));
    }

    private Round round(long fileBytes) throws IOException, InterruptedException {
        Folder forAll = write(fileBytes);
        Folder forOne = write(fileBytes);
        List<BenchNode> one = ring.subList(0, 1);
        Round round = new Round(
                time(ring, forAll, ShareBench::pull),
                time(ring, forAll, ShareBench::pull),
                time(one, forOne, ShareBench::pull),
                time(ring, forAll, (_, from, to) -> cp(from, to)),
                time(one, forOne, (_, from, to) -> cp(from, to)));
        Bench.print(
                "all nodes %.2f s with %.2f copies, cp %.2f s; one node %.2f s, cp %.2f s",
                round.first.seconds, round.first.copies, round.cp.seconds, round.alone.seconds, round.aloneCp.seconds);
        return round;
    }

    private long mbit() throws IOException {
        return run.mbit("--rate", "50mbit");
    }

    private void startRing(Lab lab, Started started) throws IOException, InterruptedException {
        RingSecret.create().write(run.file("secret"));
        while (ring.size() < run.number("--nodes", 6)) {
            Lab.Host host = lab.host();
            lab.shape(host, mbit());
            NodeConfig config = NodeConfig.first(run.file(host.name()), host.name(), List.of())
                    .quota("8 GiB")
                    .peer("address = '" + host.address() + "'", "secret_file = '" + run.file("secret") + "'")
                    .more("[limits]\nback_off = false\n[[share]]\npath = '" + mounted.toRealPath() + "'");
            ring.add(started.add(BenchNode.start(
                    run,
                    ring.isEmpty() ? config : config.joining(ring.getFirst().control()),
                    host.enter())));
        }
        for (BenchNode node : ring) {
            node.awaitMembers(ring.size());
        }
    }

    private Folder write(long fileBytes) throws IOException {
        Path folder = Files.createDirectory(exported.resolve("model-" + seeds));
        long files = run.number("--files", 4);
        for (int file = 0; file < files; file++) {
            var _ = RandomBlob.fill(folder.resolve("shard-" + file), ++seeds, fileBytes);
        }
        return new Folder(String.valueOf(folder.getFileName()), files * fileBytes);
    }

    private static List<String> pull(BenchNode node, Path from, Path to) {
        return List.of(
                "./ringpull", "pull", "--socket", node.socket().toString(), "--to", to.toString(), "file://" + from);
    }

    /** A pull syncs its files too. */
    private static List<String> cp(Path from, Path to) {
        return List.of("sh", "-c", "cp -r \"$0\" \"$1\" && sync \"$1\"/*", from.toString(), to.toString());
    }

    private Result time(List<BenchNode> nodes, Folder folder, Copy copy) throws IOException, InterruptedException {
        List<Path> targets = IntStream.range(0, nodes.size())
                .mapToObj(i -> run.file("copy-" + i))
                .toList();
        List<Callable<Double>> commands = new ArrayList<>();
        for (int i = 0; i < nodes.size(); i++) {
            List<String> command = copy.command(nodes.get(i), mounted.resolve(folder.name), targets.get(i));
            commands.add(() -> run.seconds(command.toArray(String[]::new)));
        }
        long sentBefore = FileServer.bytes(run);
        long start = System.nanoTime();
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            var _ = ColdStart.all(threads, commands);
        }
        Result result =
                new Result(Measure.secondsSince(start), (double) (FileServer.bytes(run) - sentBefore) / folder.bytes);
        for (Path target : targets) {
            run.seconds("diff", "-rq", "-x", ".*", exported.resolve(folder.name).toString(), target.toString());
            run.seconds("rm", "-r", target.toString());
        }
        return result;
    }
}
