package ringpull.bench;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import ringpull.demo.NodeConfig;
import ringpull.host.os.FileReads;

/**
 * {@code pull --to} on one node without a rate limit, as eight shards and as one file. The baseline is {@code cp} and {@code sync}.
 *
 * <p>The share is a local folder whose files are in the page cache, which stands for a link that is faster than the
 * node. The share, the store and the copy are on one disk, which is synced before each measurement. The command runs as
 * root. Each copy is written into pages that were freed just before, because new pages cost a virtual machine more.
 *
 * <ul>
 *   <li>{@code store_over_cp}: the time of a pull whose files the store has just downloaded, less that of a pull of
 *       four bytes, divided by the time of {@code cp} and {@code sync}
 *   <li>{@code busiest_thread_share}: the largest share of the bytes that one thread writes, in a further pull with the
 *       pools for 192 cores. Bytes that the samples miss count for that thread
 *   <li>{@code share_cpu_ratio}: the CPU time of the daemon and the command for the first pull, divided by that of
 *       {@code cp}, {@code sync} and {@code openssl dgst -sha256}
 *   <li>{@code again_read_bytes}: the size of the originals, blobs and copies for which inotify reports a read during a
 *       repeated pull
 * </ul>
 */
final class StageBench {
    private static final Duration TIME_MAX = Duration.ofSeconds(500);
    private static final long WARM_UP_BYTES = 256 << 20;
    private static final long SAMPLE_MILLIS = 10;
    private static final int SHARDS = 8;

    private final Run run;
    private final Path share;
    private final Path copy;
    private int seeds;

    /** @param cpuSeconds of the daemon and the program */
    private record Cost(double seconds, double cpuSeconds, double daemonSeconds) {}

    private record Round(
            Cost start, Cost cp, Cost hash, Cost fromShare, Cost fromStore, double busiest, long againBytes) {}

    StageBench(Run run) throws IOException {
        this.run = run;
        share = Files.createDirectory(run.file("share")).toRealPath();
        copy = run.file("copy");
    }

    String measure() throws IOException, InterruptedException {
        long bytes = run.size("--size", "4GiB");
        NodeConfig config = NodeConfig.first(run.file("node"), "node", List.of())
                .quota((2 * (bytes >> 20) + 64) + " MiB")
                .more("[limits]\nback_off = false\n[[share]]\npath = '" + share + "'");
        Files.writeString(share.resolve("tiny"), "tiny");
        List<Round> shards = new ArrayList<>();
        List<Round> one = new ArrayList<>();
        try (BenchNode node = BenchNode.start(run, config, List.of())) {
            Rounds rounds = run.rounds(3, TIME_MAX);
            while (rounds.next()) {
                if (rounds.warmUp()) {
                    var _ = round(node, SHARDS, Math.min(bytes, WARM_UP_BYTES));
                } else {
                    shards.add(round(node, SHARDS, bytes));
                    one.add(round(node, 1, bytes));
                }
            }
        }
        return Bench.format("{\"rounds\":%d,\"rows\":[%s,%s]}", one.size(), row("shards", shards), row("one", one));
    }

    private static String row(String shape, List<Round> rounds) {
        return Bench.format(
                "{\"shape\":\"%s\",\"store_s\":%.2f,\"cp_s\":%.2f,\"store_over_cp\":%.2f,\"busiest_thread_share\":%.3f,"
                        + "\"share_s\":%.2f,\"share_cpu_s\":%.2f,\"floor_cpu_s\":%.2f,\"share_cpu_ratio\":%.2f,"
                        + "\"again_read_bytes\":%d}",
                shape,
                Measure.median(rounds, round -> round.fromStore.seconds - round.start.seconds),
                Measure.median(rounds, round -> round.cp.seconds),
                Measure.median(rounds, round -> (round.fromStore.seconds - round.start.seconds) / round.cp.seconds),
                Measure.median(rounds, Round::busiest),
                Measure.median(rounds, round -> round.fromShare.seconds),
                Measure.median(rounds, round -> round.fromShare.cpuSeconds),
                Measure.median(rounds, round -> round.cp.cpuSeconds + round.hash.cpuSeconds),
                Measure.median(
                        rounds, round -> round.fromShare.cpuSeconds / (round.cp.cpuSeconds + round.hash.cpuSeconds)),
                rounds.stream().mapToLong(Round::againBytes).max().orElseThrow());
    }

    private Round round(BenchNode node, int files, long bytes) throws IOException, InterruptedException {
        Path model = Files.createDirectory(share.resolve("model-" + seeds));
        for (int file = 0; file < files; file++) {
            var _ = RandomBlob.fill(model.resolve("shard-" + file), ++seeds, bytes / files);
        }
        Cost hash = cost(node, "sh", "-c", "openssl dgst -sha256 \"$0\"/*", model.toString());
        Cost start = cost(node, pull(node, share.resolve("tiny")));
        // A virtual machine pays for the first use of a page. The other copies get the pages of the one before.
        run.seconds(
                "sh",
                "-c",
                "rm -r \"$0\" && dd if=/dev/zero of=\"$0\" bs=1M count=$1 && rm \"$0\"",
                copy.toString(),
                Long.toString(2 * (bytes >> 20)));
        Cost fromShare = cost(node, pull(node, model));
        long againBytes = readAgain(node, model);
        Cost fromStore = cost(node, pull(node, model));
        run.seconds("diff", "-rq", "-x", ".*", model.toString(), copy.toString());
        Cost cp = cost(node, "sh", "-c", "cp -r \"$0\" \"$1\" && sync \"$1\"/*", model.toString(), copy.toString());
        double busiest = (double) busiestThreadBytes(pull(node, model)) / bytes;
        node.command("rm", "file://" + model);
        run.seconds("rm", "-r", model.toString(), copy.toString());
        Bench.print(
                "%d files: cp %.2f s, from the store %.2f s, from the share %.2f s, start %.2f s; CPU from the share"
                        + " %.2f s (daemon %.2f s, start %.2f s), cp %.2f s, SHA-256 %.2f s;"
                        + " busiest thread %.2f; read again %d bytes",
                files,
                cp.seconds,
                fromStore.seconds,
                fromShare.seconds,
                start.seconds,
                fromShare.cpuSeconds,
                fromShare.daemonSeconds,
                start.cpuSeconds,
                cp.cpuSeconds,
                hash.cpuSeconds,
                busiest,
                againBytes);
        return new Round(start, cp, hash, fromShare, fromStore, busiest, againBytes);
    }

    private String[] pull(BenchNode node, Path from) {
        return new String[] {
            "./ringpull", "pull", "--socket", node.socket().toString(), "--to", copy.toString(), "file://" + from
        };
    }

    /** Runs a program that makes a new copy, when earlier writes have reached the disk. */
    private Cost cost(BenchNode node, String... command) throws IOException, InterruptedException {
        run.seconds("sync", "-f", share.toString());
        run.seconds("rm", "-rf", copy.toString());
        double daemonBefore = node.cpuSeconds();
        double programsBefore = Measure.cpuSecondsOfChildren();
        double seconds = run.seconds(command);
        double daemonSeconds = node.cpuSeconds() - daemonBefore;
        return new Cost(seconds, daemonSeconds + Measure.cpuSecondsOfChildren() - programsBefore, daemonSeconds);
    }

    /** Repeats a pull, and returns the size of the originals, blobs and copies from which any process has read. */
    private long readAgain(BenchNode node, Path model) throws IOException, InterruptedException {
        List<Path> files = new ArrayList<>();
        for (Path folder : List.of(model, copy, node.stored(""))) {
            try (Stream<Path> all = Files.list(folder)) {
                all.filter(Files::isRegularFile).forEach(files::add);
            }
        }
        try (FileReads reads = new FileReads(files)) {
            run.seconds(pull(node, model));
            return reads.files().stream()
                    .mapToLong(file -> file.toFile().length())
                    .sum();
        }
    }

    /** Runs a command with the pools for 192 cores. Bytes that the samples miss count for the busiest thread. */
    private long busiestThreadBytes(String... pull) throws IOException, InterruptedException {
        run.seconds("rm", "-r", copy.toString());
        Process command = run.start(
                Stream.concat(Stream.of("env", "RINGPULL_JAVA_OPTS=-XX:ActiveProcessorCount=192"), Stream.of(pull))
                        .toArray(String[]::new));
        Path process = Path.of("/proc/" + command.pid());
        Map<Path, Long> written = new HashMap<>();
        long totalBytes = 0;
        while (!command.waitFor(SAMPLE_MILLIS, TimeUnit.MILLISECONDS)) {
            try (Stream<Path> threads = Files.list(process.resolve("task"))) {
                totalBytes = Measure.writtenBytes(process);
                for (Path thread : threads.toList()) {
                    written.put(thread, Measure.writtenBytes(thread));
                }
            } catch (IOException | UncheckedIOException e) {
                // A thread has ended.
            }
        }
        if (command.exitValue() != 0) {
            throw new IOException("the pull failed: " + Files.readString(run.log()));
        }
        return Collections.max(written.values())
                + Math.max(
                        0,
                        totalBytes
                                - written.values().stream()
                                        .mapToLong(Long::longValue)
                                        .sum());
    }
}
