package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.e2e.Cluster.CEILING;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.demo.Containerd;
import ringpull.demo.NodeConfig;
import ringpull.demo.NodeProcess;
import ringpull.demo.Programs;
import ringpull.demo.SampleImage;
import ringpull.host.unpack.ChainIds;

/** A node with a real containerd, unpacker and daemon, each of which a test may kill. */
final class UnpackingNode {
    Containerd containerd;
    NodeProcess daemon;
    Process unpacker;

    private final Cluster cluster;
    private final Path directory;
    private final Path program;
    private final String containerdConfig;

    UnpackingNode(Cluster cluster, Path directory, NodeConfig config) throws IOException, InterruptedException {
        this(cluster, directory, config, Programs.find("containerd").orElseThrow(), "");
    }

    UnpackingNode(Cluster cluster, Path directory, NodeConfig config, Path program, String containerdConfig)
            throws IOException, InterruptedException {
        this.cluster = cluster;
        this.directory = Files.createDirectories(directory);
        this.program = program;
        this.containerdConfig = containerdConfig;
        containerd = startContainerd();
        unpacker = launchUnpacker("--min-free=0");
        daemon = startDaemon(config);
        awaitUnpacker();
    }

    /** Also starts it again after it was killed. */
    Containerd startContainerd() throws IOException, InterruptedException {
        containerd = Containerd.start(directory.resolve("c"), true, List.of(), program, containerdConfig);
        cluster.atEnd(containerd::close);
        return containerd;
    }

    Path socket() {
        return directory.resolve("u.sock");
    }

    /** Also makes it containerd's mirror. */
    NodeProcess startDaemon(NodeConfig config) throws IOException, InterruptedException {
        daemon = cluster.start(
                config.more(config.more() + "\n[unpack]\nmin_size = '1 MiB'\nsocket = '" + socket() + "'\n"));
        containerd.mirror(Cluster.REGISTRY, daemon.mirror(), cluster.registry().url());
        return daemon;
    }

    void restartUnpacker(String... options) throws IOException, InterruptedException {
        unpacker.destroyForcibly().waitFor();
        unpacker = launchUnpacker(options);
        awaitUnpacker();
    }

    private Process launchUnpacker(String... options) throws IOException {
        List<String> arguments = new ArrayList<>(List.of(
                "unpacker",
                "--user=root",
                "--socket=" + socket(),
                "--containerd=" + containerd.socket(),
                "--containerd-config=" + directory.resolve("c/config.toml")));
        arguments.addAll(List.of(options));
        Process process = new ProcessBuilder(NodeProcess.command(arguments))
                .redirectErrorStream(true)
                .redirectOutput(directory.resolve("unpacker.log").toFile())
                .start();
        cluster.atEnd(() -> process.destroyForcibly().onExit().join());
        return process;
    }

    private void awaitUnpacker() throws IOException, InterruptedException {
        Path log = directory.resolve("unpacker.log");
        Cluster.await("the unpacker", () -> Files.readString(log).contains("ready: ") || !unpacker.isAlive());
        assertThat(unpacker.isAlive()).as(Files.readString(log)).isTrue();
    }

    /** Pulls as kubelet does. */
    String pull(ImageName image) {
        try (CriClient kubelet = new CriClient(containerd.socket())) {
            return kubelet.pull(image, CEILING);
        }
    }

    String ctr(String... arguments) throws IOException, InterruptedException {
        Programs.Outcome outcome = containerd.ctr(
                CEILING,
                Stream.concat(Stream.of("-n", "k8s.io"), Stream.of(arguments)).toArray(String[]::new));
        assertThat(outcome.exit()).as(outcome.output()).isZero();
        return outcome.output();
    }

    long layers(String result) throws IOException, InterruptedException {
        return (long) daemon.metric("ringpull_unpack_layers_total", Map.of("result", result));
    }

    /** The events of a blob, which explain a failed assertion. */
    String trace(SampleImage.Blob blob) throws IOException, InterruptedException {
        return Cluster.ringpull(daemon, "trace", blob.digest().toString());
    }

    static List<SampleImage.Blob> layersOf(SampleImage image) {
        return image.platforms().getFirst().layers();
    }

    static List<Digest> diffIds(SampleImage image) throws IOException {
        List<Digest> diffIds = new ArrayList<>();
        new ObjectMapper()
                .readTree(image.platforms().getFirst().config().file().toFile())
                .at("/rootfs/diff_ids")
                .forEach(diffId -> diffIds.add(Digest.parse(diffId.asText())));
        return diffIds;
    }

    /** Whether each layer of the image has a committed snapshot. */
    List<Boolean> snapshots(SampleImage image) throws IOException, InterruptedException {
        List<String> committed = ctr("snapshots", "ls")
                .lines()
                .filter(line -> line.contains("Committed"))
                .map(line -> line.split(" ", 2)[0])
                .toList();
        return ChainIds.of(diffIds(image)).stream()
                .map(chainId -> committed.contains(chainId.toString()))
                .toList();
    }

    /** Whether containerd has downloaded each layer of the image itself. */
    List<Boolean> downloaded(SampleImage image) {
        return layersOf(image).stream()
                .map(layer -> Files.exists(
                        containerd.contentStore().resolve(layer.digest().hex())))
                .toList();
    }

    /** The sizes of the files in the root of a container of the image, by name. */
    String files(SampleImage image) throws IOException, InterruptedException {
        String view = "view-" + System.nanoTime();
        Path point = Files.createDirectories(directory.resolve("mnt"));
        ctr("snapshots", "prepare", view, ChainIds.of(diffIds(image)).getLast().toString());
        String mount = ctr("snapshots", "mounts", point.toString(), view).strip();
        Programs.Outcome listed = Programs.run(
                directory.resolve("files.out"),
                CEILING,
                List.of(
                        "unshare",
                        "-m",
                        "sh",
                        "-c",
                        mount + " && cd " + point + " && stat -c '%n %a' . && sha256sum *"));
        ctr("snapshots", "rm", view);
        assertThat(listed.exit()).as(listed.output()).isZero();
        return listed.output();
    }

    boolean isExtracting() throws IOException {
        Path staging = directory.resolve("c/root/io.containerd.snapshotter.v1.overlayfs/ringpull-staging");
        if (!Files.exists(staging)) {
            return false;
        }
        try (Stream<Path> entries = Files.list(staging)) {
            return entries.anyMatch(Files::isDirectory);
        }
    }

    /** Waits until no staging folder, extractor, lease or uncommitted snapshot is left. */
    void awaitClean() throws IOException, InterruptedException {
        Cluster.await("the staging folder to be empty", () -> !isExtracting());
        Cluster.await(
                "the extractor to end", () -> unpacker.children().findAny().isEmpty());
        Cluster.await("the leases to end", () -> !ctr("leases", "ls", "-q").contains("ringpull"));
        Cluster.await(
                "the active snapshots to go", () -> !ctr("snapshots", "ls").contains("Active"));
    }

    /** Returns when containerd has deleted all that nothing keeps. */
    void collectGarbage() throws IOException, InterruptedException {
        ctr("leases", "create", "--id", "collect");
        ctr("leases", "delete", "--sync", "collect");
    }

    void kill() throws InterruptedException {
        daemon.kill();
        unpacker.destroyForcibly().waitFor();
        containerd.kill();
    }
}
