package ringpull.bench;

import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import ringpull.bench.FarRegistry.Image;
import ringpull.bench.Timeline.Pull;
import ringpull.demo.NodeConfig;

/** A host of {@link Everyday} with containerd and a daemon, and the pulls of its clients. */
final class EverydayNode {
    private static final Duration PULL_MAX = Duration.ofMinutes(5);

    /** The parts that all nodes share. {@code caFile} has the CA of the origin's certificate. */
    record Setup(Run run, Lab lab, FarServer origin, Path caFile, Path secret) {}

    /** Whether a client uses the origin or the node's daemon. */
    enum Way {
        DIRECT,
        RINGPULL
    }

    final Lab.Host host;
    final BenchNode daemon;

    private final Setup setup;
    private final boolean isInstalled;
    private final CriContainerd runtime;

    /**
     * Starts the daemon last, and returns as soon as it is ready.
     *
     * @param isInstalled whether it also has the unpacker, and shares containerd's images
     */
    EverydayNode(Setup setup, Optional<EverydayNode> seed, boolean isInstalled, Started started)
            throws IOException, InterruptedException {
        this.setup = setup;
        this.isInstalled = isInstalled;
        host = setup.lab.host();
        Path directory = setup.run.file(host.name());
        List<String> enter = List.of(host.command("env", "SSL_CERT_FILE=" + setup.caFile));
        runtime = new CriContainerd(setup.run, directory.resolve("c"), enter, CriContainerd.Setting.DEFAULTS, started);
        RootServices services = new RootServices(setup.run, runtime, List.of(), started);
        if (isInstalled) {
            services.startUnpacker(List.of());
            services.startHelper();
        }
        NodeConfig config = NodeConfig.first(
                        directory, host.name(), List.of(NodeConfig.Registry.open(FarRegistry.NAME, FarRegistry.URL)))
                .joining(seed.stream().map(node -> node.daemon.control()).toArray(String[]::new))
                .peer("address = '" + host.address() + "'", "secret_file = '" + setup.secret + "'")
                .quota("8 GiB")
                .more(services.tables() + "[limits]\nback_off = false\n[hub]\nendpoints = ['" + FarHub.URL + "']");
        daemon = started.add(BenchNode.start(setup.run, config, enter));
    }

    /** Measures a pull that starts without connections to the origin, and then removes the image from containerd. */
    Pull measure(Image image, Way way) throws IOException, InterruptedException {
        configure(way);
        Timeline timeline = setup.origin.reset();
        long start = System.nanoTime();
        pull(image);
        Pull pull = timeline.pull(start, Measure.secondsSince(start));
        runtime.empty();
        return pull;
    }

    /** Measures the load of a model that starts without connections to the origin. */
    Pull measure(String model, Way way) throws IOException, InterruptedException {
        HubLoader loader =
                new HubLoader(host, way == Way.DIRECT ? FarHub.URL.toString() : daemon.mirror() + "/hf", true);
        Timeline timeline = setup.origin.reset();
        HubLoader.Result result =
                HubLoader.load(setup.run, List.of(loader), model, setup.caFile).getFirst();
        return timeline.pull(result.startNanos(), result.seconds());
    }

    /** Pulls through the daemon without a measurement. Several nodes may do so at once. */
    void warmUp(List<Image> images) throws IOException, InterruptedException {
        configure(Way.RINGPULL);
        for (Image image : images) {
            pull(image);
        }
        if (isInstalled) {
            daemon.awaitLinked(images.getFirst().layers().getFirst().hex());
        }
        runtime.empty();
    }

    /** Gets an image into the daemon's store. Only containerd has the login for a private one. */
    void hold(Image image) throws IOException, InterruptedException {
        if (image.isPrivate()) {
            warmUp(List.of(image));
        } else {
            daemon.command("pull", image.name().toString());
        }
    }

    private void configure(Way way) throws IOException {
        if (way == Way.DIRECT) {
            runtime.containerd.direct(FarRegistry.NAME, FarRegistry.URL);
        } else {
            runtime.containerd.mirror(FarRegistry.NAME, daemon.mirror(), FarRegistry.URL);
        }
    }

    private void pull(Image image) throws IOException {
        try {
            if (image.isPrivate()) {
                runtime.kubelet.pull(image.name(), FarRegistry.USER, FarRegistry.PASSWORD, PULL_MAX);
            } else {
                runtime.kubelet.pull(image.name(), PULL_MAX);
            }
        } catch (StatusRuntimeException e) {
            throw new IOException(
                    "the pull on " + host.name() + " failed: " + e.getMessage() + "\n" + daemon.lastLogLines(), e);
        }
    }
}
