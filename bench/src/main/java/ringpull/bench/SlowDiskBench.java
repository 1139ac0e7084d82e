package ringpull.bench;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.ToDoubleFunction;
import java.util.stream.IntStream;
import ringpull.bench.StartNode.Way;

/**
 * The pull of {@link StartBench}, with containerd and the daemon's store on one {@link SlowDisk}.
 *
 * <ul>
 *   <li>{@code containerd}: containerd alone, with its defaults. This is the baseline
 *   <li>{@code mirror}: a daemon as its mirror
 *   <li>{@code sharing}: that daemon, and the root helper, with which it shares containerd's images
 *   <li>{@code installed}: the guide's installation: the daemon, sharing and the unpacker. {@code [unpack] min_size} is
 *       1 MiB, because the default image is small, and {@code [limits] back_off} is off
 *   <li>{@code containerd-sync}: containerd alone, with {@code image_pull_with_sync_fs}
 *   <li>{@code installed-sync}: the guide's installation, with the unpacker's {@code --sync}
 * </ul>
 *
 * <p>The time of a pull depends on when the kernel begins to write dirty pages. By default, that follows the disk's
 * recent writes and the dirty pages of all other disks. So each pull starts without dirty pages, and the disk has a
 * fixed limit of its own, {@code --dirty}. The kernel begins to write at about half of that limit, or when pages reach
 * the age of {@code vm.dirty_expire_centisecs}. The default image stays below both, as on a node with much memory, so a
 * pull waits only for what it syncs. {@code --dirty 32MiB} shows an image that is much larger than the limit. The store
 * syncs a new blob after 30 to 60 seconds, which is also longer than these pulls. With sharing, its copy is usually
 * replaced before that, and then is never written.
 *
 * <ul>
 *   <li>{@code seconds}: the time of the CRI's {@code PullImage}, after which the container can start
 *   <li>{@code flushed_s}: that time, and a {@code sync} of the disk right after it. Only then would the files survive
 *       a power cut
 *   <li>{@code …_ratio}, {@code …_spread}: the ratio to the baseline, and the largest deviation of a round from the
 *       median, relative to the median
 *   <li>{@code written_mib}, {@code read_mib}: what the device has written and read by then, including the journal
 *   <li>{@code later_mib}: what {@code installed} writes about a minute later: the layers, into containerd's content
 *       store. No other figure includes this. It is measured once, in a further pull
 * </ul>
 *
 * <p>The run fails if a layer is declined or not shared. It is marked noisy if the baseline's {@code seconds} varies by
 * more than 20%, or if the time limit ends it early.
 */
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
