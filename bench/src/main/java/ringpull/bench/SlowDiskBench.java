package ringpull.bench;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.ToDoubleFunction;
import java.util.stream.IntStream;
import ringpull.bench.StartNode.Way;

/** The pull of {@link StartBench}, with containerd and the daemon's store on one {@link SlowDisk}. */
final class SlowDiskBench {
    private static final int ROUNDS = 3;
    private static final int MINUTES = 8;
    private static final List<Way> WAYS =
            List.of(Way.CONTAINERD, Way.MIRROR, Way.SHARING, Way.INSTALLED, Way.CONTAINERD_SYNC, Way.INSTALLED_SYNC);

    private final Run run;
    private final List<Way> ways;

    /** The first is the baseline. */
    private final List<Row> rows = new ArrayList<>();

    private record Pull(double seconds, double flushedSeconds, double writtenMib, double readMib) {}

    private record Row(Way way, StartNode node, List<Pull> pulls) {
        List<Double> all(ToDoubleFunction<Pull> figure) {
            return pulls.stream().map(figure::applyAsDouble).toList();
        }
    }

    SlowDiskBench(Run run) throws IOException {
        this.run = run;
        this.ways = Way.chosen(run, WAYS);
        if (run.number("--rounds", ROUNDS) < 1) {
            throw new IOException("--rounds takes at least 1");
        }
    }

    String measure() throws IOException, InterruptedException {
        String version = run.measured(List.of("containerd", "--version")).split(" +", -1)[2];
        long rate = run.size("--disk-rate", "32MiB");
        long dirty = run.size("--dirty", "1GiB");
        Rounds rounds = run.rounds(ROUNDS, Duration.ofMinutes(run.number("--minutes", MINUTES)));
        BenchCertificates certificates = BenchCertificates.make(run);
        try (Started started = new Started()) {
            Nginx registry = started.add(Nginx.start(run, certificates.of("origin")));
            List<StartImage> images = StartImage.serve(run, registry.www());
            StartImage image = images.getLast();
            SlowDisk disk = new SlowDisk(run, 10 * image.bytes() + (4L << 30), rate, dirty, started);
            int cores = Runtime.getRuntime().availableProcessors();
            StartNode.Setup setup = new StartNode.Setup(run, certificates, registry, images, cores, disk.point);
            for (Way way : ways) {
                rows.add(new Row(way, new StartNode(setup, way, "w" + way.ordinal(), started), new ArrayList<>()));
            }
            while (rounds.next()) {
                if (rounds.warmUp()) {
                    warmUp(images.getFirst());
                } else {
                    round(disk, image, rounds.measured());
                }
            }
            String later = laterMib(disk, image);
            Bench.print(
                    "containerd %s, %d MB, a disk with %d MiB/s and up to %d MiB of dirty pages, medians of %d rounds",
                    version, image.bytes() / 1_000_000, rate >> 20, dirty >> 20, rounds.measured());
            System.out.println("way              seconds  ratio spread  flushed  ratio spread  MiB written  read");
            List<String> json = rows.stream().map(this::report).toList();
            if (ways.contains(Way.INSTALLED)) {
                Bench.print("not included: %s MiB that are written about a minute after an unpacked pull", later);
            }
            return Bench.format(
                    "{\"rows\":[%s],\"later_mib\":%s,\"containerd\":\"%s\",\"bytes\":%d,\"disk_mib_per_s\":%d,"
                            + "\"dirty_mib\":%d,\"rounds\":%d,\"noisy\":%b}",
                    String.join(",", json),
                    later,
                    version,
                    image.bytes(),
                    rate >> 20,
                    dirty >> 20,
                    rounds.measured(),
                    rounds.cutShort() || Measure.spread(rows.getFirst().all(Pull::seconds)) > Measure.NOISE);
        }
    }

    /** The warm-up is for the JIT compiler, and so leaves out the ways without Ringpull. */
    private void warmUp(StartImage image) throws IOException, InterruptedException {
        for (Row row : rows) {
            if (row.way.hasDaemons()) {
                row.node.pull(image);
                row.node.reset(image);
            }
        }
    }

    private void round(SlowDisk disk, StartImage image, int number) throws IOException, InterruptedException {
        for (Row row : rows) {
            Pull pull = pull(disk, row.node, image);
            row.node.reset(image);
            row.pulls.add(pull);
            Bench.print(
                    "round %d  %-16s %6.2f s, flushed after %6.2f s, %5.0f MiB written",
                    number, row.way, pull.seconds, pull.flushedSeconds, pull.writtenMib);
        }
    }

    private Pull pull(SlowDisk disk, StartNode node, StartImage image) throws IOException, InterruptedException {
        node.awaitIdle();
        disk.flush();
        run.seconds("sync", "-f", run.directory().toString());
        double written = disk.writtenMib();
        double read = disk.readMib();
        double seconds = node.pull(image);
        double flushed = seconds + disk.flush();
        node.checkUnpacked(image);
        node.checkShared(image);
        return new Pull(seconds, flushed, disk.writtenMib() - written, disk.readMib() - read);
    }

    /** Returns what follows an unpacked pull, as JSON. The wait is too long for each round, so it has a pull of its own. */
    private String laterMib(SlowDisk disk, StartImage image) throws IOException, InterruptedException {
        if (!ways.contains(Way.INSTALLED)) {
            return "null";
        }
        StartNode node = rows.get(ways.indexOf(Way.INSTALLED)).node;
        var _ = pull(disk, node, image);
        double before = disk.writtenMib();
        node.awaitShared(image);
        disk.flush();
        return Bench.format("%.0f", disk.writtenMib() - before);
    }

    private String report(Row row) {
        Time pull = time(row, Pull::seconds);
        Time flushed = time(row, Pull::flushedSeconds);
        double written = Measure.median(row.pulls, Pull::writtenMib);
        double read = Measure.median(row.pulls, Pull::readMib);
        Bench.print("%-16s%s %s %12.0f %5.0f", row.way, pull.columns(), flushed.columns(), written, read);
        return Bench.format(
                "{\"way\":\"%s\",%s,%s,\"written_mib\":%.0f,\"read_mib\":%.0f}",
                row.way, pull.json("seconds"), flushed.json("flushed_s"), written, read);
    }

    private Time time(Row row, ToDoubleFunction<Pull> figure) {
        List<Double> own = row.all(figure);
        List<Double> baseline = rows.getFirst().all(figure);
        double[] ratios = IntStream.range(0, own.size())
                .mapToDouble(round -> own.get(round) / baseline.get(round))
                .toArray();
        return new Time(Measure.median(own), Measure.median(ratios), Measure.spread(own));
    }

    private record Time(double seconds, double ratio, double spread) {
        String columns() {
            return Bench.format("%8.2f %6.2f %5.0f%%", seconds, ratio, 100 * spread);
        }

        String json(String key) {
            return Bench.format("\"@\":%.3f,\"@_ratio\":%.3f,\"@_spread\":%.3f", seconds, ratio, spread)
                    .replace("@", key);
        }
    }
}
