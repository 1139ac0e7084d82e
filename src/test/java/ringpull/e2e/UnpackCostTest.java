package ringpull.e2e;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;
import static ringpull.e2e.Cluster.CEILING;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.BesideOthers;
import ringpull.LongRun;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.tar.TestTar;
import ringpull.demo.Containerd;
import ringpull.demo.NodeConfig;
import ringpull.demo.Programs;
import ringpull.e2e.GatedRegistry.Layer;
import ringpull.host.containerd.Snapshotter;
import ringpull.host.os.Descriptor;
import ringpull.host.os.TestMount;
import ringpull.host.unpack.Outcome;
import ringpull.host.unpack.UnpackState;
import ringpull.host.unpack.UnpackerClient;

/** The unpacker downloads and writes nothing twice. The tests share one node, whose small disk has the store and the snapshots. */
@NeedsRoot
@NeedsPrograms({"containerd2", "ctr", "docker-registry"})
@BesideOthers
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class UnpackCostTest {
    private static final int MIB = 1 << 20;
    private static final int DISK_MIB = 400;

    private final Random random = new Random(1);
    private Path disk;
    private TestMount mount;
    private Cluster cluster;
    private GatedRegistry registry;
    private NodeConfig config;
    private UnpackingNode node;

    @BeforeAll
    void start(@TempDir Path directory) throws Exception {
        disk = directory;
        mount = TestMount.tmpfs(disk, "size=" + DISK_MIB + "m");
        cluster = Cluster.plain(disk);
        registry = new GatedRegistry();
        config = cluster.config("n1", registry.url()).quota("10 MiB");
        node = new UnpackingNode(
                cluster, disk.resolve("u"), config, Programs.find("containerd2").orElseThrow(), "");
        node.restartUnpacker("--min-free=25");
        node.containerd.mirror(Cluster.REGISTRY, node.daemon.mirror(), registry.url());
    }

    @AfterEach
    void nothingStaysBehind() throws Exception {
        registry.release();
        Files.deleteIfExists(disk.resolve("filler"));
        Cluster.await("the staging folder to be empty", () -> !node.isExtracting());
    }

    @AfterAll
    void stop() throws IOException {
        registry.close();
        cluster.close();
        mount.close();
    }

    private TestTar noise(int bytes) {
        byte[] content = new byte[bytes];
        random.nextBytes(content);
        return new TestTar().file("noise", new String(content, ISO_8859_1));
    }

    private Layer layer(int bytes) throws IOException {
        return registry.layer(noise(bytes));
    }

    private Future<String> startPull(Layer... layers) throws IOException {
        ImageName image = registry.image("team/app", layers);
        return Tasks.start("pull", () -> node.pull(image));
    }

    private String trace(Layer layer) {
        return Ran.against(node.daemon.socket(), "trace", layer.digest().toString())
                .out();
    }

    private String problems() {
        return Ran.against(node.daemon.socket(), "status", "--json")
                .json()
                .path("problems")
                .toString();
    }

    private void reload(String settings) throws IOException {
        Files.writeString(config.directory().resolve("ringpull.toml"), settings);
        Ran ran = Ran.against(node.daemon.socket(), "reload");
        assertThat(ran.exitCode()).as(ran.toString()).isZero();
    }

    private Stream<Boolean> leftToContainerd(Layer... layers) {
        return Stream.of(layers)
                .map(layer -> Files.exists(
                        node.containerd.contentStore().resolve(layer.digest().hex())));
    }

    /** Waits for the unpacker or containerd. A read of the registry proves neither, because the mirror starts small layers early. */
    private void awaitExtraction() throws IOException, InterruptedException {
        Cluster.await(
                "an extraction",
                () -> node.isExtracting() || node.ctr("snapshots", "ls").contains("extract-"));
    }

    /** Fills the disk until the unpacker may use only this much. */
    private void leaveSpare(int mib) throws IOException {
        leaveFree(DISK_MIB / 4 + mib);
    }

    private void leaveFree(int mib) throws IOException {
        Files.deleteIfExists(disk.resolve("filler"));
        long excessMib = Files.getFileStore(disk).getUsableSpace() / MIB - mib;
        try (OutputStream filler = Files.newOutputStream(disk.resolve("filler"))) {
            for (long i = 0; i < excessMib; i++) {
                filler.write(new byte[MIB]);
            }
        }
    }

    /** The first pull is left to containerd if its base is small. */
    @ParameterizedTest
    @ValueSource(ints = {MIB, 1_000})
    void aPullWaitsForTheOneThatUnpacksItsBase(int baseBytes) throws Exception {
        Layer base = registry.layer(noise(baseBytes).device("dev/null"));
        Layer top = layer(MIB);
        long before = node.layers("unpacked");
        registry.hold(base);
        Future<String> first = startPull(base);
        awaitExtraction();
        Future<String> second = startPull(base, top);
        Cluster.await("the second pull", () -> trace(top).contains("waits for another pull"));

        registry.release();

        Cluster.outcomeOf(first);
        Cluster.outcomeOf(second);
        assertThat(leftToContainerd(base, top)).containsExactly(baseBytes < MIB, false);
        assertThat(node.layers("unpacked") - before).isEqualTo(baseBytes < MIB ? 1 : 2);
    }

    @Test
    void aSmallPullEndsWhileMorePullsAreHeldThanContainerdHasDownloadSlots() throws Exception {
        Layer base = layer(MIB);
        Layer[] tops = {layer(MIB), layer(MIB), layer(MIB)};
        registry.hold(base);
        List<Future<String>> held = new ArrayList<>(List.of(startPull(base)));
        awaitExtraction();
        for (Layer top : tops) {
            held.add(startPull(base, top));
        }
        for (Layer top : tops) {
            Cluster.await("a later pull", () -> trace(top).contains("waits for another pull"));
        }

        Cluster.outcomeOf(startPull(layer(1_000)));

        assertThat(held).noneMatch(Future::isDone);
        registry.release();
        for (Future<String> pull : held) {
            Cluster.outcomeOf(pull);
        }
        assertThat(leftToContainerd(base)).containsOnly(false);
    }

    @Test
    void anImageThatIsLargerThanTheStoreIsDownloadedOnce() throws Exception {
        Layer[] layers = {layer(4 * MIB), layer(4 * MIB), layer(4 * MIB), layer(4 * MIB), layer(11 * MIB), layer(MIB)};

        Cluster.outcomeOf(startPull(layers));

        assertThat(leftToContainerd(layers)).containsExactly(false, false, false, false, true, true);
        assertThat(Stream.of(layers).limit(4).map(registry::reads)).containsOnly(1);
    }

    @Test
    void anImageThatIsUnlikelyToFitIsDeclinedBeforeItsDownload() throws Exception {
        Layer[] layers = {layer(MIB), layer(6 * MIB)};
        long before = node.layers("no_space");
        leaveSpare(10);
        registry.hold(layers[0]);

        Future<String> pull = startPull(layers);

        Cluster.await("the decline", () -> node.layers("no_space") == before + 2);
        registry.release();
        Cluster.outcomeOf(pull);
        assertThat(problems()).contains("beyond the unpacker's --min-free: free space on containerd's disk");
    }

    @Test
    void aLayerThatTurnsOutTooLargeIsNotBegunAndThoseBelowItAreKept() throws Exception {
        Layer[] layers = {layer(MIB), registry.layer(noise(5 * MIB).file("zeros", "\0".repeat(60 * MIB)))};
        leaveSpare(40);

        Cluster.outcomeOf(startPull(layers));

        assertThat(leftToContainerd(layers)).as(trace(layers[0])).containsExactly(false, true);
        assertThat(trace(layers[1])).contains("no_space: about ");
    }

    @Test
    void withoutAConfiguredReserveOnlyTheStoreLimitsAPullOnANearlyFullDisk() throws Exception {
        Layer[] layers = {layer(MIB), layer(6 * MIB), layer(11 * MIB)};
        String settings = node.daemon.config().toml();
        node.restartUnpacker();
        try {
            leaveFree(DISK_MIB / 8);

            Cluster.outcomeOf(startPull(layers));

            assertThat(leftToContainerd(layers)).containsExactly(false, false, true);
            assertThat(problems()).contains("was left to containerd", "raise [store] quota");

            // By default, the store may take at most a quarter of the free space and its own blobs. That is less than
            // its quota.
            reload(settings.replaceFirst("min_free = .*\n", ""));
            leaveFree(24);
            Layer beyondMinFree = layer(9 * MIB);

            Cluster.outcomeOf(startPull(beyondMinFree));

            assertThat(leftToContainerd(beyondMinFree)).as(trace(beyondMinFree)).containsOnly(true);
            assertThat(problems())
                    .containsPattern(
                            "was left to containerd: .* free disk space or lower \\[store] min_free, which keeps")
                    .doesNotContain("raise [store] quota");
        } finally {
            reload(settings);
            node.restartUnpacker("--min-free=25");
        }
    }

    @Test
    void aRuntimeWithAnotherSnapshotterIsFoundWithoutContainerdsFiles() throws Exception {
        String more = """
            [plugins.'io.containerd.grpc.v1.cri'.containerd.runtimes]
            runc = {runtime_type = 'io.containerd.runc.v2'}
            vm = {runtime_type = 'io.containerd.runc.v2', snapshotter = 'native'}
            """;
        try (Containerd other = Containerd.start(
                        disk.resolve("vm"),
                        true,
                        List.of(),
                        Programs.find("containerd2").orElseThrow(),
                        more);
                Snapshotter snapshotter = Snapshotter.open(other.socket())) {
            Cluster.await("CRI", () -> {
                Throwable failure = catchThrowable(snapshotter::root);
                return failure == null || failure instanceof Snapshotter.Unsupported;
            });

            assertThatThrownBy(snapshotter::root).hasMessageContaining("the runtime vm uses native");
        }
    }

    /** A containerd that is terminated writes the bytes that it has received, and one that is killed does not. */
    @ParameterizedTest
    @ValueSource(strings = {"", "{"})
    void aPullThatIsRepeatedLongAfterContainerdsEndIsUnpacked(String received) throws Exception {
        Layer layer = layer(MIB);
        ImageName image = registry.image("team/app", layer);
        registry.hold(layer);
        interruptPull(image, received);
        registry.release();

        node.pull(image);

        assertThat(leftToContainerd(layer)).as(trace(layer)).containsOnly(false);
    }

    /** containerd sees no progress in a held pull that resumes its config, and may have a short timeout for that. */
    @Test
    void aRepeatedPullThatEndsWhileItIsHeldIsNotHeldAgain() throws Exception {
        Layer layer = layer(MIB);
        ImageName image = registry.image("team/app", layer);
        registry.hold(layer);
        interruptPull(image, "{");
        interruptPull(image, "{");
        registry.release();

        node.pull(image);

        assertThat(leftToContainerd(layer)).as(trace(layer)).containsOnly(true);
    }

    /** Kills containerd during a held pull, and starts it again with an old ingest that has these bytes of the config. */
    private void interruptPull(ImageName image, String received) throws Exception {
        Future<String> pull = Tasks.start("pull", () -> node.pull(image));
        Cluster.await("the hold", node::isExtracting);
        node.containerd.kill();
        Cluster.await("the pull to fail", () -> pull.isDone() && !node.isExtracting());
        try (Stream<Path> ingests = Files.list(node.containerd.contentStore().resolve("../../ingest"))) {
            Path ingest = ingests.findAny().orElseThrow();
            Files.writeString(ingest.resolve("startedat"), "2020-01-01T00:00:00Z");
            Files.writeString(ingest.resolve("data"), received);
        }
        node.startContainerd();
        try (CriClient kubelet = new CriClient(node.containerd.socket())) {
            Cluster.await("CRI", () -> catchThrowable(() -> kubelet.idOf(image.toString())) == null);
        }
    }

    @Test
    void aLayerIsWrittenIntoTheContentStoreOnlyIfItsManifestKeepsItAndTheDiskHasSpace() throws Exception {
        Layer[] layers = {layer(4 * MIB), layer(MIB)};
        ImageName image = registry.image("team/app", layers);
        node.pull(image);
        node.ctr("content", "label", image.reference(), "containerd.io/gc.ref.content.l.1=");

        assertThat(write("other", image, layers[0], layers[0])).contains(Outcome.NOT_PULLING);
        assertThat(write("k8s.io", image, layers[1], layers[1])).contains(Outcome.NOT_PULLING);
        assertThatThrownBy(() -> write("k8s.io", image, layers[0], layers[1])).hasMessageContaining("rejected");
        leaveSpare(2);
        assertThat(write("k8s.io", image, layers[0], layers[0])).contains(Outcome.NO_SPACE);
        assertThat(leftToContainerd(layers)).containsOnly(false);
        Files.delete(disk.resolve("filler"));

        Path settings = disk.resolve("u/c/config.toml");
        String plain = Files.readString(settings);
        Files.writeString(settings, plain + "\n[plugins.cri.containerd.runtimes.added]\nsnapshotter = 'native'\n");
        try {
            assertThat(write("k8s.io", image, layers[0], layers[0])).isEmpty();
        } finally {
            Files.writeString(settings, plain);
        }

        node.collectGarbage();
        assertThat(leftToContainerd(layers)).containsExactly(true, false);
        assertThat(node.ctr("content", "ls", "digest==" + layers[0].digest()))
                .contains("containerd.io/distribution.source." + Cluster.REGISTRY + "=team/app");
    }

    private Optional<Outcome> write(String namespace, ImageName image, Layer layer, Layer content)
            throws IOException, InterruptedException {
        Path file = Files.write(disk.resolve("layer"), registry.bytes(content));
        try (UnpackerClient unpacker = UnpackerClient.connect(node.socket());
                Descriptor blob = Descriptor.open(file)) {
            return unpacker.writeContent(namespace, Digest.parse(image.reference()), layer.digest(), blob)
                    .map(UnpackState.Decline::outcome);
        }
    }

    @Test
    void aHeldPullContinuesWithANewToken() throws Exception {
        Layer[] layers = {layer(MIB), layer(MIB)};
        ImageName image = registry.image("private/app", layers);
        registry.hold(layers[0]);
        try (CriClient kubelet = new CriClient(node.containerd.socket())) {
            Future<String> pull = Tasks.start("pull", () -> kubelet.pull(image, "user", "secret", CEILING));
            Cluster.await("the download", () -> registry.reads(layers[0]) > 0 || pull.isDone());

            registry.expireTokens();
            registry.release();

            Cluster.outcomeOf(pull);
        }
        assertThat(leftToContainerd(layers)).containsOnly(false);
        assertThat(Files.readString(node.daemon.log())).contains("will resume with a new one");
    }

    /** The lowest priority gives about the share of a Pod that requests 10m. */
    @Test
    @LongRun
    void anUnpackerThatIsStarvedByBusyJobsLeavesThePullToContainerd() throws Exception {
        Cluster.outcomeOf(startPull(layer(MIB)));
        Layer layer = layer(MIB);
        List<Process> jobs = new ArrayList<>();
        try {
            String renice = "renice -n 19 -p $(ls /proc/" + node.unpacker.pid() + "/task)";
            var _ = Programs.run(disk.resolve("renice.out"), CEILING, List.of("sh", "-c", renice));
            for (int core = 0; core < Runtime.getRuntime().availableProcessors(); core++) {
                jobs.add(new ProcessBuilder("timeout", "120", "sha256sum", "/dev/zero").start());
            }

            Cluster.outcomeOf(startPull(layer));
        } finally {
            jobs.forEach(Process::destroy);
            node.restartUnpacker("--min-free=25");
        }
        assertThat(leftToContainerd(layer)).containsOnly(true);
        assertThat(trace(layer)).contains("starved: ");
        assertThat(problems()).contains("% of a core");
    }

    @Test
    @LongRun
    void aSilentRegistryIsNoStallAndAStoppedExtractorIsOne() throws Exception {
        node.daemon.stop();
        cluster.withStandardTimeouts();
        node.containerd.mirror(Cluster.REGISTRY, node.startDaemon(config).mirror(), registry.url());
        Layer slow = layer(MIB);
        registry.hold(slow);
        Future<String> pull = startPull(slow);
        Cluster.await("the download", () -> registry.reads(slow) > 0);
        assertThat(Tasks.tryWithin(Timeouts.STANDARD.of(Wait.UNPACK_HELD_STALL).plusSeconds(3), pull))
                .isEmpty();
        assertThat(node.layers("stalled")).isZero();

        long extractor = node.unpacker.children().findAny().orElseThrow().pid();
        assertThat(new ProcessBuilder("kill", "-STOP", Long.toString(extractor))
                        .start()
                        .waitFor())
                .isZero();
        registry.release();

        Cluster.outcomeOf(pull);
        assertThat(node.layers("stalled")).isOne();
    }
}
