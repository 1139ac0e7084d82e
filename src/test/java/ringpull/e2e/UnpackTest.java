package ringpull.e2e;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static ringpull.e2e.Cluster.CEILING;
import static ringpull.e2e.Cluster.IMAGE;
import static ringpull.e2e.Cluster.MIB;
import static ringpull.e2e.UnpackingNode.diffIds;
import static ringpull.e2e.UnpackingNode.layersOf;

import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.KeyPairGenerator;
import java.time.Duration;
import java.time.Instant;
import java.util.Base64;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Future;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import ringpull.BesideOthers;
import ringpull.LongRun;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.limits.Tasks;
import ringpull.core.pki.RingSecret;
import ringpull.demo.NodeConfig;
import ringpull.demo.NodeProcess;
import ringpull.demo.Programs;
import ringpull.demo.SampleImage;
import ringpull.demo.SampleImage.Compression;
import ringpull.demo.SampleImage.Layer;
import ringpull.host.os.Descriptor;
import ringpull.host.unpack.Outcome;
import ringpull.host.unpack.UnpackState;
import ringpull.host.unpack.UnpackerClient;
import ringpull.transport.Await;
import ringpull.transport.Relay;

/** Snapshots that Ringpull makes for a real containerd. The tests share one node, and each has images of its own. */
@NeedsRoot
@NeedsPrograms({"containerd", "ctr", "docker-registry"})
@BesideOthers
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class UnpackTest {
    private static final List<Layer> LAYERS = List.of(
            new Layer(MIB, Compression.GZIP), new Layer(MIB, Compression.ZSTD), new Layer(MIB, Compression.NONE));
    private static final String PATH = IMAGE.repository().path();

    /** Only in a long run: a sync of a disk that other tests write to can outlast the stall timeout. */
    private static final boolean SYNCS =
            !System.getenv().getOrDefault("RINGPULL_TEST_SCALE", "1").equals("1");

    private Path temp;
    private Cluster cluster;
    private Relay link;
    private NodeConfig config;
    private UnpackingNode node;
    private int images;

    @BeforeAll
    void start(@TempDir Path directory) throws Exception {
        temp = directory;
        cluster = Cluster.plain(temp);
        link = cluster.relay();
        openLink();
        KeyPairGenerator keys = KeyPairGenerator.getInstance("EC");
        keys.initialize(256);
        String key = Base64.getMimeEncoder()
                .encodeToString(keys.generateKeyPair().getPublic().getEncoded());
        Path file = Files.writeString(
                temp.resolve("key.pub"), "-----BEGIN PUBLIC KEY-----\n" + key + "\n-----END PUBLIC KEY-----\n");
        Path secret =
                Files.writeString(temp.resolve("secret"), RingSecret.create().text());
        Files.setPosixFilePermissions(secret, PosixFilePermissions.fromString("rw-------"));
        config = cluster.config("n1", link.url())
                .peer("address = '127.0.0.1'", "secret_file = '" + secret + "'")
                .more("[[policy]]\nimages = ['" + Cluster.REGISTRY + "/signed/*']\nkeys = ['" + file + "']\n");
        node = new UnpackingNode(cluster, temp.resolve("u1"), config);
    }

    @AfterEach
    void nothingStaysBehind() throws IOException, InterruptedException {
        openLink();
        node.awaitClean();
    }

    @AfterAll
    void stop() {
        cluster.close();
    }

    private void openLink() {
        link.hold();
        link.open();
    }

    private SampleImage push() throws IOException {
        return cluster.pushAnother(++images, LAYERS);
    }

    /** The mirror downloads smaller layers as soon as containerd asks for the config. */
    private SampleImage pushLarge() throws IOException {
        return cluster.pushAnother(++images, Collections.nCopies(LAYERS.size(), new Layer(5 * MIB, Compression.NONE)));
    }

    /** Pushes a changed manifest of an image, with its blobs, into a repository. */
    private ImageName pushChanged(SampleImage image, String path, UnaryOperator<String> change) throws IOException {
        image.blobs().forEach(blob -> cluster.registry().push(path, blob.file()));
        SampleImage.Blob manifest = image.platforms().getFirst().manifest();
        byte[] json = change.apply(Files.readString(manifest.file())).getBytes(UTF_8);
        cluster.registry().pushManifest(path, "changed", manifest.mediaType(), json);
        return ImageName.parse(Cluster.REGISTRY + "/" + path + "@" + Digest.of(json));
    }

    private void assertPullsFromSnapshots(UnpackingNode on, SampleImage image) throws Exception {
        long before = on.layers("unpacked");
        on.pull(Cluster.byDigest(image));
        assertThat(on.trace(layersOf(image).getFirst())).contains("unpacked: ");
        assertThat(on.layers("unpacked") - before).isEqualTo(layersOf(image).size());
        assertThat(on.snapshots(image)).containsOnly(true);
        assertThat(on.downloaded(image)).containsOnly(false);
    }

    private void assertContainerdUnpacked(SampleImage image) throws IOException, InterruptedException {
        assertThat(node.snapshots(image)).containsOnly(true);
        assertThat(node.downloaded(image).getLast()).isTrue();
    }

    private void remove(UnpackingNode on, SampleImage image) throws IOException, InterruptedException {
        String id = image.platforms().getFirst().config().digest().toString();
        Cluster.await(
                "the record of the image's ID",
                () -> on.ctr("images", "ls", "-q").contains(id));
        on.ctr("images", "rm", "--sync", Cluster.byDigest(image).toString(), id);
    }

    @Test
    void kubeletGetsTheFilesThatContainerdWouldUnpackAndTheyGoWithTheImage() throws Exception {
        SampleImage image = push();
        assertPullsFromSnapshots(node, image);
        assertThat(status(node.daemon)).contains("{\"unpacked\":" + node.layers("unpacked") + ",");
        node.awaitClean();
        node.collectGarbage();
        String files = node.files(image);

        remove(node, image);
        assertThat(node.snapshots(image)).containsOnly(false);

        node.containerd.direct(Cluster.REGISTRY, cluster.registry().url());
        try {
            node.pull(Cluster.byDigest(image));
        } finally {
            node.containerd.mirror(
                    Cluster.REGISTRY, node.daemon.mirror(), cluster.registry().url());
        }
        assertContainerdUnpacked(image);
        assertThat(files).contains("layer-2").isEqualTo(node.files(image));
    }

    @Test
    @NeedsPrograms("containerd2")
    void containerd2UnpacksFromANeighboursLayers() throws Exception {
        SampleImage image = cluster.pushAnother(
                ++images, List.of(new Layer(MIB, Compression.GZIP), new Layer(40 * MIB, Compression.GZIP)));
        SampleImage.Blob large = layersOf(image).getLast();

        assertPullsFromSnapshots(node, image);

        UnpackingNode second = new UnpackingNode(
                cluster,
                temp.resolve("u2"),
                cluster.config("n2").peer(config.peer()).joining(node.daemon.control()),
                Programs.find("containerd2").orElseThrow(),
                "[plugins.'io.containerd.service.v1.diff-service']\nsync_fs = " + SYNCS + "\n");
        try {
            Cluster.awaitAllEligible(List.of(node.daemon, second.daemon));
            Cluster.awaitHolder(second.daemon, node.daemon, layersOf(image));

            assertPullsFromSnapshots(second, image);

            assertThat(Cluster.fromOrigin(second.daemon)).isLessThan(MIB);
            assertThat(second.trace(large)).contains("unpacked");
            assertThat(second.files(image)).isEqualTo(node.files(image));
            second.awaitClean();
        } finally {
            second.daemon.stop();
            Cluster.awaitEligible(node.daemon, 1);
        }
    }

    @Test
    void containerdUnpacksADeclinedLayerAndThoseAboveIt() throws Exception {
        SampleImage image = push();

        node.pull(pushChanged(
                image, PATH, json -> json.replace("layer.v1.tar+zstd", "layer.nondistributable.v1.tar+zstd")));

        assertThat(node.snapshots(image)).containsOnly(true);
        assertThat(node.downloaded(image)).containsExactly(false, true, true);
        assertThat(node.trace(layersOf(image).getLast())).contains("above_declined", "is unsupported");
    }

    @Test
    void aConfigThatNamesTheDiffIdsOfAnotherImageGetsNoneOfItsLayers() throws Exception {
        SampleImage victim = push();
        Cluster.ringpull(node.daemon, "pull", IMAGE.toString());
        SampleImage own = push();
        SampleImage.Blob theirs = victim.platforms().getFirst().config();
        cluster.registry().push("other/app", theirs.file());
        String ownConfig = own.platforms().getFirst().config().digest().toString();
        ImageName forged = pushChanged(
                own,
                "other/app",
                json -> json.replace(ownConfig, theirs.digest().toString()));

        assertThatThrownBy(() -> node.pull(forged)).hasMessageContaining("wrong diff id");

        assertThat(node.layers("mismatch")).isOne();
        assertThat(node.snapshots(victim)).containsOnly(false);
    }

    @Test
    void aCompressedLayerWithThePlainTypeIsLeftForContainerdToRefuse() throws Exception {
        SampleImage image = push();
        ImageName wrong = pushChanged(image, PATH, json -> json.replace("tar+gzip", "tar"));

        assertThatThrownBy(() -> node.pull(wrong)).hasMessageContaining("failed to extract layer");

        assertThat(node.layers("malformed")).isOne();
    }

    @Test
    void aSmallImageIsLeftToContainerd() throws Exception {
        SampleImage image = cluster.pushAnother(++images, List.of(new Layer(100_000, Compression.GZIP)));

        node.pull(Cluster.byDigest(image));

        assertThat(node.layers("small")).isOne();
        assertContainerdUnpacked(image);
    }

    @Test
    void anImageThatThePolicyRefusesIsNotUnpacked() throws Exception {
        SampleImage image = push();

        node.pull(pushChanged(image, "signed/app", json -> json)); // this containerd has no verifier

        assertThat(node.layers("unsigned")).isEqualTo(LAYERS.size());
        assertThat(node.downloaded(image)).containsOnly(true);
    }

    @Test
    void aClientThatOnlyClaimsToBeContainerdCausesNoLargeDownload() throws Exception {
        SampleImage.Platform image = pushLarge().platforms().getFirst();
        try (HttpClient http = HttpClient.newHttpClient()) {
            for (String blob : List.of(
                    "manifests/" + image.manifest().digest(),
                    "blobs/" + image.config().digest())) {
                HttpRequest request = HttpRequest.newBuilder(
                                node.daemon.mirror().resolve("/v2/" + PATH + "/" + blob + "?ns=" + Cluster.REGISTRY))
                        .header("User-Agent", "containerd/2.3.7")
                        .build();
                byte[] body = http.send(request, HttpResponse.BodyHandlers.ofByteArray())
                        .body();
                assertThat(blob).endsWith(Digest.of(body).toString());
            }
        }
        assertThat(node.layers("not_pulling")).isEqualTo(LAYERS.size());
        assertThat(cluster.reads(image.layers().getFirst())).isZero();
    }

    @Test
    void theUnpackerCommitsNoWrongLayerWhateverTheDaemonSends() throws Exception {
        SampleImage image = push();
        Digest key = Digest.of(new byte[0]);
        try (UnpackerClient docker = UnpackerClient.connect(node.socket())) {
            UnpackState refused = docker.begin(keep("moby", key, CEILING), diffIds(image));
            assertThat(refused.declined().orElseThrow().outcome()).isEqualTo(Outcome.OTHER_SETUP);
        }
        try (UnpackerClient unpacker = UnpackerClient.connect(node.socket());
                Descriptor first = Descriptor.open(layersOf(image).getFirst().file());
                Descriptor device = Descriptor.open(Path.of("/dev/zero"))) {
            assertThatThrownBy(() -> unpacker.layer(0, first)).isInstanceOf(IOException.class);
            assertThatThrownBy(() -> unpacker.release("..", key)).isInstanceOf(IOException.class);
            var _ = unpacker.begin(keep("k8s.io", key, CEILING), diffIds(image));
            var _ = unpacker.start();
            assertThatThrownBy(() -> unpacker.layer(0, device)).isInstanceOf(IOException.class);
            assertThatThrownBy(() -> unpacker.layer(3, first)).isInstanceOf(IOException.class);
            unpacker.layer(1, first);
            unpacker.layer(0, first);
            assertThatThrownBy(() -> unpacker.layer(0, first)).isInstanceOf(IOException.class);

            Cluster.await("a decline", () -> unpacker.state().declined().isPresent());

            assertThat(unpacker.state().declined().orElseThrow().outcome()).isEqualTo(Outcome.MISMATCH);
            assertThat(node.snapshots(image)).containsExactly(true, false, false);
            unpacker.release("k8s.io", key);
        }
    }

    @Test
    void pullIntoContainerdLeavesAnUnpackedImage() throws Exception {
        SampleImage image = push();

        String output = Cluster.ringpull(
                node.daemon, "pull", "--into=containerd", "--address=" + node.containerd.socket(), IMAGE.toString());

        assertThat(output).contains("3 of 3 layers unpacked");
        node.awaitClean();
        node.collectGarbage();
        assertThat(node.snapshots(image)).containsOnly(true);
    }

    @Test
    void aPrefetchedImageStaysUnpackedUntilItLeavesTheList() throws Exception {
        SampleImage image = push();
        Path file = node.daemon.config().directory().resolve("ringpull.toml");
        String plain = Files.readString(file);

        Files.writeString(file, plain + "[prefetch]\nunpack = true\nimages = ['" + IMAGE + "']\n");
        Cluster.ringpull(node.daemon, "reload");
        Cluster.await("the snapshots", () -> !node.snapshots(image).contains(false) && !node.isExtracting());
        assertThat(node.ctr("leases", "ls")).contains("ringpull/key", "gc.expire");
        Cluster.await(
                "the working lease to end", () -> !node.ctr("leases", "ls").contains("ringpull/config"));
        node.collectGarbage();
        assertThat(node.snapshots(image)).containsOnly(true);

        Files.writeString(file, plain);
        Cluster.ringpull(node.daemon, "reload");
        node.awaitClean();
    }

    @Test
    void theSnapshotsOfACommandStayUntilUnpinOrRm() throws Exception {
        SampleImage image = push();
        String name = Cluster.byDigest(image).toString();

        assertThat(Cluster.ringpull(node.daemon, "pin", "--unpack", name)).contains("unpacked " + name);
        Cluster.await(
                "the working lease to end", () -> !node.ctr("leases", "ls").contains("ringpull/config"));
        node.ctr("leases", "create", "--id", "collect");
        node.ctr("leases", "delete", "--sync", "collect");
        assertThat(node.snapshots(image)).containsOnly(true);
        node.unpacker.destroyForcibly().waitFor();
        try {
            Cluster.ringpull(node.daemon, "unpin", name); // its release is repeated with that of rm
        } finally {
            node.restartUnpacker("--min-free=0");
        }

        SampleImage next = push();
        assertThat(Cluster.ringpull(
                        node.daemon, "pull", "--unpack", Cluster.byDigest(next).toString()))
                .contains("unpacked " + Cluster.byDigest(next));
        assertThat(node.snapshots(next)).containsOnly(true);
        assertThat(node.ctr("leases", "ls")).contains("ringpull/key");
        Cluster.ringpull(node.daemon, "rm", Cluster.byDigest(next).toString());
        node.awaitClean();
    }

    /** Starts a pull whose layers cannot arrive, and returns when the mirror holds it. */
    private Future<String> heldPull(SampleImage image) throws IOException, InterruptedException {
        link.holdAfter(MIB / 2);
        Future<String> pull = Tasks.start("pull", () -> node.pull(Cluster.byDigest(image)));
        Cluster.await("the extractor", () -> node.unpacker.children().findAny().isPresent() || pull.isDone());
        return pull;
    }

    @Test
    void thePullSurvivesAKilledUnpackerWhoseSuccessorCleansUpAndRespectsTheFreeSpace() throws Exception {
        SampleImage image = pushLarge();
        Future<String> pull = heldPull(image);
        List<ProcessHandle> extractors = node.unpacker.children().toList();

        node.unpacker.destroyForcibly().waitFor();
        openLink();

        Cluster.outcomeOf(pull);
        assertContainerdUnpacked(image);
        assertThat(node.isExtracting()).isTrue();
        assertThat(node.ctr("leases", "ls", "-q")).contains("ringpull");
        assertThat(status(node.daemon)).contains("does not unpack images");
        Cluster.await("the extractor to end", () -> extractors.stream().noneMatch(UnpackTest::runs));

        node.restartUnpacker("--min-free=100");
        try {
            node.awaitClean();
            SampleImage next = push();
            node.pull(Cluster.byDigest(next));
            assertThat(node.layers("no_space")).isEqualTo(LAYERS.size());
            assertContainerdUnpacked(next);
        } finally {
            node.restartUnpacker("--min-free=0");
        }
    }

    /** An orphan stays a zombie where the first process reaps none. */
    private static boolean runs(ProcessHandle process) {
        return process.isAlive() && process.info().command().isPresent();
    }

    private String status(NodeProcess daemon) throws IOException, InterruptedException {
        List<String> command = NodeProcess.command(List.of("status", "--json", "--socket=" + daemon.socket()));
        return Programs.run(temp.resolve("status.out"), CEILING, command).output();
    }

    @Test
    void thePullSurvivesAKilledDaemon() throws Exception {
        SampleImage image = pushLarge();
        Future<String> pull = heldPull(image);

        node.daemon.kill();

        try {
            Cluster.outcomeOf(pull);
            assertContainerdUnpacked(image);
        } finally {
            openLink();
            node.startDaemon(config);
        }
    }

    @Test
    @LongRun
    void thePullWaitsTenSecondsAtMostForAnUnpackerThatHangs() throws Exception {
        node.daemon.stop();
        cluster.withStandardTimeouts();
        node.startDaemon(config);
        SampleImage image = pushLarge();
        Future<String> pull = heldPull(image);

        signal("-STOP");
        try {
            openLink();
            // The rest is for the downloads, and for a busy machine.
            Await.until("the release", Duration.ofSeconds(20), () -> node.layers("stalled") > 0);
            Cluster.outcomeOf(pull);
        } finally {
            signal("-CONT");
        }
        assertContainerdUnpacked(image);
    }

    private void signal(String name) throws IOException, InterruptedException {
        assertThat(new ProcessBuilder("kill", name, Long.toString(node.unpacker.pid()))
                        .start()
                        .waitFor())
                .isZero();
    }

    @Test
    @LongRun
    void thePullSurvivesAKilledExtractor() throws Exception {
        SampleImage image = pushLarge();
        Future<String> pull = heldPull(image);

        node.unpacker.children().forEach(ProcessHandle::destroyForcibly);
        openLink();

        Cluster.outcomeOf(pull);
        assertContainerdUnpacked(image);
    }

    @Test
    @LongRun
    void aSlowDownloadIsHeldBeyondContainerdsTimeoutForHeaders() throws Exception {
        SampleImage image = cluster.pushAnother(++images, List.of(new Layer(32 * MIB, Compression.GZIP)));
        Future<String> pull = heldPull(image);
        for (int step = 0; step < 12; step++) {
            link.allow(2 * MIB);
            assertThat(Tasks.tryWithin(Duration.ofSeconds(3), pull)).isEmpty();
        }
        openLink();

        Cluster.outcomeOf(pull);
        assertThat(node.downloaded(image)).containsOnly(false);
    }

    @Test
    @LongRun
    void ctrUsesTheSnapshotsInItsOwnNamespace() throws Exception {
        SampleImage image = push();
        long before = node.layers("unpacked");

        node.containerd.pull(Cluster.byDigest(image));

        assertThat(node.layers("unpacked") - before).isEqualTo(LAYERS.size());
        assertThat(node.snapshots(image)).as("in kubelet's namespace").containsOnly(false);
    }

    @Test
    @LongRun
    void anotherSnapshotterIsLeftAloneAndReported() throws Exception {
        SampleImage image = push();
        UnpackingNode other = new UnpackingNode(
                cluster,
                temp.resolve("u3"),
                cluster.config("n3"),
                Programs.find("containerd").orElseThrow(),
                "[plugins.'io.containerd.grpc.v1.cri'.containerd]\nsnapshotter = 'native'\n");

        other.pull(Cluster.byDigest(image));

        assertThat(other.layers("other_setup")).isEqualTo(LAYERS.size());
        assertThat(other.snapshots(image)).as("of overlayfs").containsOnly(false);
        assertThat(status(other.daemon)).contains("only the overlayfs snapshotter", "{\"unpacked\":0,");
    }

    static UnpackerClient.Purpose keep(String namespace, Digest key, Duration lifetime) {
        return new UnpackerClient.Purpose.Keep(namespace, key, lifetime, Optional.empty(), Instant.now(), false);
    }
}
