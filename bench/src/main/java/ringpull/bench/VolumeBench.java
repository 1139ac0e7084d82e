package ringpull.bench;

import io.grpc.Status;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import ringpull.cli.TestKubelet;
import ringpull.demo.NodeConfig;
import ringpull.demo.NodeProcess;
import ringpull.v1.kubelet.NodePublishVolumeRequest;

/**
 * A second Pod on a node gets a model: as a volume from the CSI driver, and with huggingface_hub through the daemon.
 *
 * <p>A volume's time is that of the {@code NodePublishVolume} call, from a gRPC client in place of kubelet. It includes
 * asking the hub, and reading no file.
 */
final class VolumeBench {
    private static final long MIB = 1 << 20;
    private static final Duration TIME_MAX = Duration.ofSeconds(120);

    private final Run run;
    private final long bytes;
    private final NodeConfig config;
    private final Path state;

    private record Pod(double seconds, long newBytes) {}

    VolumeBench(Run run) throws IOException {
        this.run = run;
        this.bytes = run.size("--size", "2GiB");
        this.config = NodeConfig.first(run.file("node"), "node", List.of()).quota(2 * bytes / MIB + 64 + " MiB");
        this.state = config.directory().resolve("state");
    }

    String measure() throws IOException, InterruptedException {
        Lab.Host host = Lab.open(run).host();
        try (BenchHub hub = new BenchHub(run, host, Optional.empty());
                BenchNode node = BenchNode.start(
                        run, config.more("[hub]\nendpoints = [\"" + hub.url() + "\"]\n"), host.enter());
                TestKubelet kubelet = new TestKubelet(run.file("k"))) {
            String model = hub.publish(0, bytes);
            Process driver = startDriver(run, node, state);
            try {
                Pod first = publish(kubelet, "first", model);
                HubLoader loader = new HubLoader(host, node.mirror() + "/hf", true);
                List<Pod> volumes = new ArrayList<>();
                List<Pod> loads = new ArrayList<>();
                // The warm-up round mounts the driver's second volume, so its time is reported too.
                double unwarmedSeconds = 0;
                Rounds rounds = run.rounds(Rounds.DEFAULT, TIME_MAX);
                while (rounds.next()) {
                    Pod volume = publish(kubelet, "second", model);
                    kubelet.unpublish("second");
                    HubLoader.Result load = HubLoader.load(
                                    run, List.of(loader), model, Path.of("/etc/ssl/certs/ca-certificates.crt"))
                            .getFirst();
                    if (rounds.warmUp()) {
                        unwarmedSeconds = Math.max(unwarmedSeconds, volume.seconds);
                    } else {
                        volumes.add(volume);
                        loads.add(new Pod(load.seconds(), load.diskBytes()));
                    }
                }
                kubelet.unpublish("first");
                return report(first, unwarmedSeconds, volumes, loads, Measure.mib(driver.pid(), "VmHWM"));
            } finally {
                driver.destroy();
            }
        }
    }

    /** Its kubelet's directory is {@code k}. */
    static Process startDriver(Run run, BenchNode node, Path state) throws IOException {
        Process driver = new ProcessBuilder(NodeProcess.command(List.of(
                        "csi",
                        "--node=node",
                        "--socket=" + node.socket(),
                        "--state=" + state,
                        "--requests-dir=" + run.file("requests"),
                        "--kubelet-dir=" + run.file("k"))))
                .redirectError(ProcessBuilder.Redirect.appendTo(run.log().toFile()))
                .start();
        if (driver.inputReader().readLine() == null) {
            throw new IOException("the CSI driver did not start: " + Files.readString(run.log()));
        }
        return driver;
    }

    /** Measures from kubelet's first call until one succeeds. The files' sizes are checked here, and their contents in the tests. */
    private Pod publish(TestKubelet kubelet, String pod, String model) throws IOException {
        long before = diskBytes();
        long start = System.nanoTime();
        publish(kubelet, kubelet.volume(pod, "hf://" + model), TIME_MAX);
        double seconds = Measure.secondsSince(start);
        try (Stream<Path> files = Files.list(kubelet.target(pod))) {
            if (files.mapToLong(file -> file.toFile().length()).sum() < bytes) {
                throw new IOException("the volume is incomplete");
            }
        }
        return new Pod(seconds, diskBytes() - before);
    }

    /** Repeats kubelet's call until it succeeds. */
    static void publish(TestKubelet kubelet, NodePublishVolumeRequest.Builder volume, Duration timeout)
            throws IOException {
        long start = System.nanoTime();
        Status status = kubelet.publish(volume);
        // The progress of a download has this code too.
        while (status.getCode() == Status.Code.FAILED_PRECONDITION && System.nanoTime() - start < timeout.toNanos()) {
            status = kubelet.publish(volume);
        }
        if (!status.isOk()) {
            throw new IOException("the volume was not mounted: " + status);
        }
    }

    /** Returns the disk use of the store, the mounts, their pins and kubelet's directory. du counts hard-linked files once. */
    private long diskBytes() throws IOException {
        Process du = new ProcessBuilder(
                        "du",
                        "-csB1",
                        "--exclude=" + state.resolve("index"),
                        state.toString(),
                        run.file("k").toString())
                .redirectError(ProcessBuilder.Redirect.DISCARD)
                .start();
        return Long.parseLong(du.inputReader().lines().toList().getLast().split("\t", 2)[0]);
    }

    private String report(Pod first, double unwarmedSeconds, List<Pod> volumes, List<Pod> loads, double driverMib) {
        double second = Measure.median(volumes, Pod::seconds);
        double endpoint = Measure.median(loads, Pod::seconds);
        long secondBytes = (long) Measure.median(volumes, Pod::newBytes);
        long endpointBytes = (long) Measure.median(loads, Pod::newBytes);
        boolean isNoisy = Measure.spread(loads.stream().map(Pod::seconds).toList()) > 0.2;
        String row = "%-36s %8.3f s %18d";
        Bench.print(
                "%d MiB in four shards, medians of %d rounds%s",
                bytes / MIB, volumes.size(), isNoisy ? " (noisy)" : "");
        Bench.print("%-36s %10s %18s", "", "time", "new bytes on disk");
        Bench.print(row, "first Pod, volume from the hub", first.seconds, first.newBytes);
        Bench.print(row, "second Pod, volume", second, secondBytes);
        Bench.print(row, "second Pod, HF_ENDPOINT", endpoint, endpointBytes);
        Bench.print(
                "The second volume of a new driver took %.3f s. The driver's peak memory was %.0f MiB.",
                unwarmedSeconds, driverMib);
        return Bench.format(
                "{\"bytes\":%d,\"first_s\":%.3f,\"second_s\":%.3f,\"second_unwarmed_s\":%.3f,\"second_new_bytes\":%d,"
                    + "\"endpoint_s\":%.3f,\"endpoint_new_bytes\":%d,\"driver_rss_mib\":%.0f,\"rounds\":%d,\"noisy\":%b}",
                bytes,
                first.seconds,
                second,
                unwarmedSeconds,
                secondBytes,
                endpoint,
                endpointBytes,
                driverMib,
                volumes.size(),
                isNoisy);
    }
}
