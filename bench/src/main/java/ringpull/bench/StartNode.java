package ringpull.bench;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import ringpull.core.blob.Digest;
import ringpull.demo.Containerd;
import ringpull.demo.NodeConfig;

/** The processes of one way to pull in {@link StartBench} and {@link SlowDiskBench}: containerd, and perhaps a daemon, its warm neighbour and root services. */
final class StartNode {
    static final String UNPACKER = "unpacker";

    private static final Duration WAIT = Duration.ofMinutes(2);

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
        ROLLED_OUT,
        SHARING,
        INSTALLED,
        CONTAINERD_SYNC,
        INSTALLED_SYNC;

        /** Returns the first way, which is the baseline, and those that {@code --ways} names. */
        static List<Way> chosen(Run run, List<Way> all) throws IOException {
            List<String> names =
                    run.choice("--ways", all.stream().map(Way::toString).toList());
            return all.stream()
                    .filter(way -> way == all.getFirst() || names.contains(way.toString()))
                    .toList();
        }

        boolean hasDaemons() {
            return this == MIRROR || unpacks() || shares();
        }

        boolean unpacks() {
            return this == UNPACK_FIRST || this == ROLLED_OUT || this == INSTALLED || this == INSTALLED_SYNC;
        }

        boolean shares() {
            return this == SHARING || this == INSTALLED || this == INSTALLED_SYNC;
        }

        CriContainerd.Setting setting() {
            return switch (this) {
                case TUNED -> CriContainerd.Setting.IGZIP;
                case CONTAINERD_SYNC -> CriContainerd.Setting.SYNC;
                default -> CriContainerd.Setting.DEFAULTS;
            };
        }

        List<String> unpackerOptions() {
            return switch (this) {
                case INSTALLED -> List.of();
                case INSTALLED_SYNC -> List.of("--sync");
                default -> List.of("--min-free=0");
            };
        }

        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT).replace('_', '-');
        }
    }

    /**
     * @param cores how many processors Ringpull's JVMs report
     * @param disk the folder for the files of containerd and its daemon, but not of the neighbour
     */
    record Setup(
            Run run, BenchCertificates certificates, Nginx registry, List<StartImage> images, long cores, Path disk) {}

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
        this.directory = setup.disk.resolve(name);
        started.add(() -> run.seconds("rm", "-rf", directory.toString()));
        runtime = new CriContainerd(run, directory.resolve("c"), List.of(), way.setting(), started);
        containerd = runtime.containerd;
        pids.put("registry", setup.registry.pid());
        pids.put("containerd", containerd.pid());
        containerd.direct(BenchNode.REGISTRY, setup.registry.url(false));
        RootServices services =
                new RootServices(run, runtime, List.of("-XX:ActiveProcessorCount=" + setup.cores), started);
        if (way.unpacks()) {
            pids.put(UNPACKER, services.startUnpacker(way.unpackerOptions()));
        }
        if (way.shares()) {
            pids.put("helper", services.startHelper());
        }
        if (way.hasDaemons()) {
            // The machine's pressure would delay the background work for which the run waits.
            String limits = way.shares() ? "[limits]\nback_off = false\n" : "";
            startDaemons(name, limits + services.tables() + "min_size = '1 MiB'", started);
        }
    }

    private void startDaemons(String name, String tables, Started started) throws IOException, InterruptedException {
        Path other = run.file(name + "n");
        started.add(() -> run.seconds("rm", "-rf", other.toString()));
        NodeConfig off = config(other).more("[unpack]\nsocket = '" + other.resolve("off") + "'");
        neighbour = started.add(BenchNode.start(run, off, List.of(), setup.cores));
        for (StartImage image : setup.images) {
            neighbour.command("pull", image.name().toString());
        }
        NodeConfig config = config(directory.resolve(name + "d")).more(tables).joining(neighbour.control());
        daemon = started.add(BenchNode.start(run, config, List.of(), setup.cores));
        daemon.awaitMembers(2);
        for (String blob : neighbour.storedBlobs()) {
            daemon.awaitHolders(blob, 1);
        }
        pullThrough(daemon);
        pids.put("neighbour", neighbour.pid());
        pids.put("daemon", daemon.pid());
    }

    private NodeConfig config(Path folder) throws IOException {
        String name = folder.getFileName().toString();
        NodeConfig.Certificates own = setup.certificates.of(name);
        NodeConfig.Registry registry = NodeConfig.Registry.open(BenchNode.REGISTRY, setup.registry.url(false));
        return NodeConfig.first(folder, name, List.of(registry))
                .quota(4 * (setup.images.stream().mapToLong(StartImage::bytes).sum() >> 20) + 64 + " MiB")
                .certificates(own.cert(), own.key(), own.ca());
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
        return runtime.pull(image.name());
    }

    void awaitIdle() throws IOException, InterruptedException {
        run.awaitIdle(pids.values());
    }

    void checkUnpacked(StartImage image) throws IOException {
        if (!way.unpacks() || way == Way.ROLLED_OUT) {
            return;
        }
        for (Digest layer : image.layers()) {
            daemon.checkUnpacked(layer);
        }
    }

    /** Without the unpacker, containerd has the layers when the pull returns, and a sharing daemon must adopt them. */
    void checkShared(StartImage image) throws IOException, InterruptedException {
        if (way == Way.SHARING) {
            awaitShared(image);
        }
    }

    void awaitShared(StartImage image) throws IOException, InterruptedException {
        for (Digest layer : image.layers()) {
            daemon.awaitLinked(layer.hex());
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
            daemon.empty(image.name().reference());
        }
    }
}
