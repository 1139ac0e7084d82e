package ringpull.bench;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;
import ringpull.cli.TestKubelet;
import ringpull.core.pki.Authority;
import ringpull.v1.kubelet.NodePublishVolumeRequest;

/**
 * A server needs a fixed time before its first read, and then loads a model that another node has. Each row has these keys:
 *
 * <ul>
 *   <li>{@code added_s}: the time until the server has read all weights, minus that fixed time
 *   <li>{@code ratio}: the same, relative to the download from the hub
 *   <li>{@code mount_s}: the part of it before the server's process starts
 *   <li>{@code disk_read_bytes}: the disk reads of the server, its node's daemon and the CSI driver
 *   <li>{@code hub_copies}: the data that the hub has sent, in copies of the model
 * </ul>
 */
final class ReadyBench {
    private static final long WARM_UP_BYTES = 64 << 20;
    private static final int ROUNDS = 3;
    private static final Duration TIME_MAX = Duration.ofMinutes(15);

    /** It copies the mapped shards through a buffer, as a loader does for a GPU. They are hashed after the clock has stopped. */
    private static final String SERVER = """
        import glob, hashlib, mmap, os, shutil, sys, time, hf_xet
        from huggingface_hub import snapshot_download
        def disk_reads():
            return int(dict(line.split(': ') for line in open('/proc/self/io'))['read_bytes'])
        model, first_read = sys.argv[1], int(sys.argv[2]) / 1e9
        time.sleep(max(0, first_read - time.monotonic()))
        start, reads = time.monotonic(), disk_reads()
        folder = model if os.path.isdir(model) else snapshot_download(model)
        paths = sorted(glob.glob(f'{folder}/*.safetensors'))
        shards = [memoryview(mmap.mmap(os.open(path, os.O_RDONLY), 0, prot=mmap.PROT_READ)) for path in paths]
        buffer = memoryview(bytearray(1 << 20))
        for shard in shards:
            for at in range(0, len(shard), len(buffer)):
                piece = shard[at:at + len(buffer)]
                buffer[:len(piece)] = piece
        print(time.monotonic() - start, disk_reads() - reads, flush=True)
        print(*(hashlib.sha256(shard).hexdigest() for shard in shards), flush=True)
        shutil.rmtree(os.environ['HOME'], ignore_errors=True)
        """;

    private enum Way {
        DIRECT("from the hub"),
        ENDPOINT("HF_ENDPOINT"),
        VOLUME("volume"),
        EARLY("early volume");

        final String label;

        Way(String label) {
            this.label = label;
        }
    }

    private record Start(double addedSeconds, double mountSeconds, long diskReadBytes, long hubBytes) {}

    private final Run run;
    private final long bytes;
    private final String rate;
    private final Duration startup;

    ReadyBench(Run run) throws IOException {
        this.run = run;
        this.bytes = run.size("--size", "3GiB");
        this.rate = run.text("--rate", "1300mbit");
        this.startup = Duration.ofSeconds(run.number("--startup", 20));
    }

    String measure() throws IOException, InterruptedException {
        BenchCertificates certificates = BenchCertificates.make(run);
        Lab lab = Lab.open(run);
        Lab.Host hubHost = lab.host();
        Lab.Host host = lab.host();
        lab.shape(host, run.mbit("--rate", rate));
        long quota = 2 * (bytes + WARM_UP_BYTES);
        try (Started started = new Started()) {
            BenchHub hub =
                    started.add(new BenchHub(run, hubHost, Optional.of(certificates.of("hub", hubHost.address()))));
            BenchNode holder = started.add(hub.startNode(lab.host(), certificates, quota, Optional.empty()));
            BenchNode node = started.add(hub.startNode(host, certificates, quota, Optional.of(holder)));
            TestKubelet kubelet = started.add(new TestKubelet(run.file("k")));
            Process driver =
                    VolumeBench.startDriver(run, node, run.file(node.name()).resolve("state"));
            started.add(driver::destroy);
            node.awaitMembers(2);
            String small = hub.publish(0, WARM_UP_BYTES);
            String model = hub.publish(1, bytes);
            holder.command("pull", "hf://" + small);
            holder.command("pull", "hf://" + model);

            Setup setup = new Setup(run, hub, host, node, kubelet, driver);
            List<Map<Way, Start>> measured = new ArrayList<>();
            Rounds rounds = run.rounds(ROUNDS, TIME_MAX);
            while (rounds.next()) {
                Map<Way, Start> round = new EnumMap<>(Way.class);
                for (Way way : Way.values()) {
                    round.put(
                            way,
                            rounds.warmUp()
                                    ? setup.start(way, small, Duration.ZERO)
                                    : setup.start(way, model, startup));
                }
                if (!rounds.warmUp()) {
                    measured.add(round);
                }
            }
            return report(measured);
        }
    }

    private record Setup(Run run, BenchHub hub, Lab.Host host, BenchNode node, TestKubelet kubelet, Process driver) {
        /** Starts one server, and then removes the model from its node. */
        Start start(Way way, String model, Duration startup) throws IOException, InterruptedException {
            for (String shard : hub.shards(model)) {
                node.awaitHolders(shard, 1);
            }
            run.seconds("sync", "-f", run.directory().toString());
            hub.takeTraffic();
            String pod = UUID.randomUUID().toString();
            boolean isMounted = way == Way.VOLUME || way == Way.EARLY;
            long readBefore = diskReadBytes();
            double mountSeconds = isMounted ? mount(way, pod, model) : 0;
            // Without a volume, nothing happens before the first read, so the run does not wait for it.
            Process server = startServer(way, pod, model, isMounted ? System.nanoTime() + startup.toNanos() : 0);
            try {
                String[] load = HubLoader.line(run, server).split(" ", 2);
                long readBytes = diskReadBytes() - readBefore + Long.parseLong(load[1]);
                if (!HubLoader.line(run, server).equals(String.join(" ", hub.shards(model)))) {
                    throw new IOException("the server has loaded wrong weights: " + way.label);
                }
                server.waitFor();
                if (isMounted) {
                    kubelet.unpublish(pod);
                }
                node.empty("hf://" + model);
                return new Start(
                        mountSeconds + Double.parseDouble(load[0]),
                        mountSeconds,
                        readBytes,
                        hub.takeTraffic().storageBytes());
            } finally {
                server.destroyForcibly();
            }
        }

        private double mount(Way way, String pod, String model) throws IOException {
            NodePublishVolumeRequest.Builder volume = kubelet.volume(pod, "hf://" + model);
            if (way == Way.EARLY) {
                volume.putVolumeContext("early", "true").putVolumeContext("layout", "hub-cache");
            }
            long start = System.nanoTime();
            VolumeBench.publish(kubelet, volume, TIME_MAX);
            return Measure.secondsSince(start);
        }

        private Process startServer(Way way, String pod, String model, long firstReadNanos) throws IOException {
            String endpoint = switch (way) {
                case DIRECT -> hub.url();
                case ENDPOINT, VOLUME -> node.mirror().toString();
                case EARLY -> node.mirror() + "/_mount/" + pod;
            };
            Path volume = kubelet.target(pod);
            return new HubLoader(host, endpoint, true)
                    .start(
                            run,
                            run.file(Authority.CERTIFICATE_FILE),
                            Optional.of(volume).filter(_ -> way == Way.EARLY),
                            SERVER,
                            way == Way.VOLUME ? volume.toString() : model,
                            Long.toString(firstReadNanos));
        }

        private long diskReadBytes() throws IOException {
            return Measure.diskReadBytes(node.pid()) + Measure.diskReadBytes(driver.pid());
        }
    }

    private String report(List<Map<Way, Start>> rounds) {
        boolean isNoisy = Measure.spread(rounds.stream()
                        .map(round -> of(round, Way.DIRECT).addedSeconds)
                        .toList())
                > Measure.NOISE;
        Bench.print(
                "%d MiB in four shards, a link of %s, %d s before the first read; medians of %d rounds after a"
                        + " warm-up%s",
                bytes >> 20, rate, startup.toSeconds(), rounds.size(), isNoisy ? " (noisy)" : "");
        Bench.print(
                "%-14s %9s %7s %13s %12s %20s",
                "", "added", "ratio", "for the mount", "disk reads", "copies from the hub");
        List<String> rows = new ArrayList<>();
        for (Way way : Way.values()) {
            List<Start> starts = rounds.stream().map(round -> of(round, way)).toList();
            double added = Measure.median(starts, Start::addedSeconds);
            double ratio =
                    Measure.median(rounds, round -> of(round, way).addedSeconds / of(round, Way.DIRECT).addedSeconds);
            double mount = Measure.median(starts, Start::mountSeconds);
            long read = (long) Measure.median(starts, Start::diskReadBytes);
            double copies = Measure.median(starts, Start::hubBytes) / bytes;
            Bench.print(
                    "%-14s %7.2f s %7.2f %11.2f s %8d MiB %20.2f", way.label, added, ratio, mount, read >> 20, copies);
            rows.add(Bench.format(
                    "{\"way\":\"%s\",\"added_s\":%.3f,\"ratio\":%.3f,\"mount_s\":%.3f,\"disk_read_bytes\":%d,\"hub_copies\":%.3f}",
                    way.name().toLowerCase(Locale.ROOT), added, ratio, mount, read, copies));
        }
        return Bench.format(
                "{\"bytes\":%d,\"rate\":\"%s\",\"startup_s\":%d,\"rounds\":%d,\"noisy\":%b,\"rows\":[%s]}",
                bytes, rate, startup.toSeconds(), rounds.size(), isNoisy, String.join(",", rows));
    }

    private static Start of(Map<Way, Start> round, Way way) {
        return Objects.requireNonNull(round.get(way));
    }
}
