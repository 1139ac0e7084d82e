package ringpull.bench;

import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import ringpull.api.client.ControlClient;
import ringpull.core.blob.Digest;
import ringpull.demo.Containerd;
import ringpull.demo.NodeConfig;
import ringpull.v1.TraceReply;

/** The processes of one way to pull in {@link StartBench}: containerd, and perhaps a daemon, its warm neighbour and an unpacker. */
final class StartNode {
    static final String UNPACKER = "unpacker";

    private static final Duration WAIT = Duration.ofMinutes(2);
    private static final Duration PULL_MAX = Duration.ofMinutes(30);

    /** Prints a checksum of the content and all metadata of a mounted image. The root's own times are those of the view. */
    private static final String CHECKSUM = """
        { stat -c '%a %u %g' . && find . -mindepth 1 -maxdepth 1 -print0 | sort -z |
          tar --sort=name --numeric-owner --xattrs --xattrs-include='*' \\
            --pax-option=exthdr.name=x,delete=atime,delete=ctime --null -T - -cf -; } | cksum
        """;

    enum Way {
        CONTAINERD,
        TUNED,
        MIRROR,
        UNPACK_FIRST,
        ROLLED_OUT;

        boolean hasDaemons() {
            return this == MIRROR || unpacks();
        }

        boolean unpacks() {
            return this == UNPACK_FIRST || this == ROLLED_OUT;
        }

        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT).replace('_', '-');
        }
    }

    /** @param cores how many processors Ringpull's JVMs report */
    record Setup(Run run, BenchCertificates certificates, Nginx registry, List<StartImage> images, long cores) {}

    private final Setup setup;
    private final Run run;
    private final Way way;
    private final Path directory;
    private final Map<String, Long> pids = new LinkedHashMap<>();
    private final Containerd containerd;
    private final CriContainerd runtime;
    private BenchNode neighbour;
    private BenchNode daemon;

    /** @param name is unique in the run, and short, because it is part of the sockets' paths */
    StartNode(Setup setup, Way way, String name, Started started) throws IOException, InterruptedException {
        this.setup = setup;
        this.run = setup.run;
        this.way = way;
        this.directory = run.file(name);
        started.add(() -> run.seconds("rm", "-rf", directory.toString()));
        runtime = new CriContainerd(run, directory.resolve("c"), List.of(), way == Way.TUNED, started);
        containerd = runtime.containerd;
        pids.put("registry", setup.registry.pid());
        pids.put("containerd", containerd.pid());
        containerd.direct(BenchNode.REGISTRY, setup.registry.url(false));
        if (way.unpacks()) {
            startUnpacker(started);
        }
        if (way.hasDaemons()) {
            startDaemons(name, started);
        }
    }

    private void startUnpacker(Started started) throws IOException, InterruptedException {
        String options = System.getenv().getOrDefault("RINGPULL_JAVA_OPTS", "");
        Process unpacker = run.start(
                "env",
                "RINGPULL_JAVA_OPTS=-XX:ActiveProcessorCount=" + setup.cores + " " + options,
                "./ringpull",
                "unpacker",
                "--user=root",
                "--min-free=0",
                "--socket=" + directory.resolve("u.sock"),
                "--containerd=" + containerd.socket(),
                "--containerd-config=" + directory.resolve("c/config.toml"));
        started.add(() -> unpacker.destroyForcibly().waitFor());
        run.await(
                "the unpacker", () -> Files.readString(run.log()).contains("unpacker=" + directory.resolve("u.sock")));
        pids.put(UNPACKER, unpacker.pid());
    }

    private void startDaemons(String name, Started started) throws IOException, InterruptedException {
        neighbour = started.add(BenchNode.start(run, config(name + "n", false), List.of(), setup.cores));
        for (StartImage image : setup.images) {
            neighbour.command("pull", image.name().toString());
        }
        NodeConfig config = config(name + "d", way.unpacks()).joining(neighbour.control());
        daemon = started.add(BenchNode.start(run, config, List.of(), setup.cores));
        daemon.awaitMembers(2);
        for (String blob : neighbour.storedBlobs()) {
            daemon.awaitHolders(blob, 1);
        }
        pullThrough(daemon);
        pids.put("neighbour", neighbour.pid());
        pids.put("daemon", daemon.pid());
    }

    private NodeConfig config(String name, boolean unpacks) throws IOException {
        NodeConfig.Certificates own = setup.certificates.of(name);
        NodeConfig.Registry registry = NodeConfig.Registry.open(BenchNode.REGISTRY, setup.registry.url(false));
        return NodeConfig.first(directory.resolve(name), name, List.of(registry))
                .quota(4 * (setup.images.stream().mapToLong(StartImage::bytes).sum() >> 20) + 64 + " MiB")
                .certificates(own.cert(), own.key(), own.ca())
                .more("[unpack]\nmin_size = '1 MiB'\nsocket = '" + directory.resolve(unpacks ? "u.sock" : "off") + "'");
    }

    /** The registry's address is unreachable, so that containerd cannot bypass the daemon. */
    private void pullThrough(BenchNode mirror) throws IOException {
        containerd.mirror(BenchNode.REGISTRY, mirror.mirror(), URI.create("http://127.0.0.1:" + Run.freePort()));
    }

    /** Returns the processes by their names. Their children are not included. */
    Map<String, Long> pids() {
        return pids;
    }

    /** Rolls the image out from the neighbour, and returns the seconds of the command. Fails if it leaves no snapshot. */
    double rollOut(StartImage image) throws IOException, InterruptedException {
        double seconds = run.seconds(
                "./ringpull",
                "pull",
                "--socket=" + neighbour.socket(),
                "--on",
                daemon.name(),
                "--unpack",
                image.name().toString());
        runtime.ctr("snapshots", "info", image.snapshot().toString());
        return seconds;
    }

    /** Pulls as kubelet does, and returns the seconds until the image can run. */
    double pull(StartImage image) throws IOException {
        long start = System.nanoTime();
        try {
            runtime.kubelet.pull(image.name(), PULL_MAX);
        } catch (StatusRuntimeException e) {
            throw new IOException("the pull of the way " + way + " failed: " + e.getMessage(), e);
        }
        return Measure.secondsSince(start);
    }

    /** Waits for the work that follows a pull, and until all children have ended, so that their CPU time is counted. */
    void awaitIdle(Iterable<Long> processes) throws IOException, InterruptedException {
        for (long pid : processes) {
            run.await("process " + pid + " to be idle", () -> {
                double before = Measure.cpuSeconds(pid);
                Thread.sleep(100);
                return Measure.cpuSeconds(pid) - before < 0.015
                        && ProcessHandle.of(pid)
                                .orElseThrow()
                                .children()
                                .findAny()
                                .isEmpty();
            });
        }
    }

    /** A pull also succeeds if the unpacker declines, but it is then not the one to be measured. */
    void checkUnpacked(StartImage image) throws IOException {
        if (!way.unpacks() || way == Way.ROLLED_OUT) {
            return;
        }
        try (ControlClient client = ControlClient.open(daemon.socket())) {

            for (Digest layer : image.layers()) {
                String last = client.trace(layer.toString(), "").getEntriesList().stream()
                        .filter(entry -> entry.getEvent().equals("unpack"))
                        .map(TraceReply.Entry::getDetail)
                        .reduce("no event", (_, later) -> later);
                if (!last.startsWith("unpacked")) {
                    throw new IOException("the way " + way + " did not unpack " + layer + ": " + last);
                }
            }
        }
    }

    /** Returns a checksum of the files that a container of the image sees. */
    String tree(StartImage image) throws IOException, InterruptedException {
        Path point = Files.createDirectories(directory.resolve("mnt"));
        String mount = runtime.ctr(
                        "snapshots",
                        "view",
                        "--target",
                        point.toString(),
                        "tree",
                        image.snapshot().toString())
                .strip();
        String script = "set -eo pipefail\n" + mount + "\ncd " + point + "\n" + CHECKSUM;
        String checksum = run.measured(List.of("unshare", "--mount", "bash", "-c", script));
        containerd.ctr(WAIT, "-n", "k8s.io", "snapshots", "rm", "tree"); // it may have been garbage-collected
        return checksum;
    }

    /** Removes the image from containerd, and from the daemon. */
    void reset(StartImage image) throws IOException, InterruptedException {
        runtime.empty();
        if (way.hasDaemons()) {
            daemon.remove(Digest.parse(image.name().reference()).hex());
            for (String blob : daemon.storedBlobs()) {
                daemon.remove(blob);
            }
        }
    }
}
