package ringpull.e2e;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.e2e.Cluster.MIB;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Future;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.BesideOthers;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Tasks;
import ringpull.core.pki.RingSecret;
import ringpull.demo.NodeConfig;
import ringpull.demo.SampleImage;
import ringpull.demo.SampleImage.Compression;
import ringpull.demo.SampleImage.Layer;
import ringpull.host.os.FaultyDisk;
import ringpull.host.os.TestMount;
import ringpull.transport.Await;

/** What becomes of images that were unpacked in advance. The tests share one node, on whose disk 1 % is 2 MiB. */
@NeedsRoot
@NeedsPrograms({"containerd", "ctr", "docker-registry"})
@BesideOthers
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class KeptUnpackedTest {
    private static final int DISK_MIB = 200;
    private static final int MIN_FREE_MIB = 32;

    private final List<SampleImage> pushed = new ArrayList<>();
    private Path temp;
    private Path disk;
    private TestMount mount;
    private Cluster cluster;
    private NodeConfig config;
    private UnpackingNode node;
    private int images;

    @BeforeAll
    void start(@TempDir Path directory) throws Exception {
        temp = directory;
        disk = Files.createDirectories(temp.resolve("u/c/root"));
        mount = TestMount.tmpfs(disk, "size=" + DISK_MIB + "m");
        cluster = Cluster.plain(temp);
        Path secret =
                Files.writeString(temp.resolve("secret"), RingSecret.create().text());
        Files.setPosixFilePermissions(secret, PosixFilePermissions.fromString("rw-------"));
        config = cluster.config("n1").peer("address = '127.0.0.1'", "secret_file = '" + secret + "'");
        node = new UnpackingNode(cluster, temp.resolve("u"), config);
        node.restartUnpacker();
    }

    @AfterEach
    void removeAll() throws Exception {
        Files.deleteIfExists(disk.resolve("filler"));
        pushed.forEach(image -> run("rm", "--force", name(image)));
        pushed.clear();
        node.awaitClean();
        removeImages();
    }

    @AfterAll
    void stop() throws IOException {
        cluster.close();
        mount.close();
    }

    private SampleImage push(int mib) throws IOException {
        pushed.add(cluster.pushAnother(++images, List.of(new Layer((long) mib * MIB, Compression.NONE))));
        return pushed.getLast();
    }

    private static String name(SampleImage image) {
        return Cluster.byDigest(image).toString();
    }

    private Ran run(String... arguments) {
        return Ran.against(node.daemon.socket(), arguments);
    }

    private String succeed(String... arguments) {
        Ran ran = run(arguments);
        assertThat(ran.exitCode()).as(ran.toString()).isZero();
        return ran.out();
    }

    private SampleImage unpack(String command, int mib) throws IOException {
        SampleImage image = push(mib);
        succeed(command, "--unpack", name(image));
        return image;
    }

    private void leaveFree(int mib) throws IOException {
        try (FileChannel filler =
                FileChannel.open(disk.resolve("filler"), StandardOpenOption.CREATE, StandardOpenOption.APPEND)) {
            long excessBytes = Files.getFileStore(disk).getUsableSpace() - (long) mib * MIB;
            filler.truncate(filler.size() + excessBytes);
            for (; excessBytes > 0; excessBytes -= MIB) {
                filler.write(ByteBuffer.allocate((int) Math.min(MIB, excessBytes)));
            }
        }
    }

    /** Does now what the daemon does twice a minute. */
    private void probe() {
        succeed("pull", "--everywhere", "--unpack", "--dry-run", name(pushed.getFirst()));
    }

    private void awaitProbing(String what, Await.Condition<Exception> condition) throws Exception {
        Cluster.await(what, () -> {
            probe();
            return condition.holds();
        });
    }

    private void removeImages() throws Exception {
        for (String image : node.ctr("images", "ls", "-q").lines().toList()) {
            node.ctr("images", "rm", image);
        }
        node.collectGarbage();
    }

    /** Whether each image of this test has its snapshot. */
    private List<Boolean> unpacked() throws Exception {
        node.collectGarbage();
        List<Boolean> all = new ArrayList<>();
        for (SampleImage image : pushed) {
            all.addAll(node.snapshots(image));
        }
        return all;
    }

    private String status() {
        return run("status", "--json").out();
    }

    private void awaitWorkingLeases() throws Exception {
        Cluster.await(
                "the working leases to end", () -> !node.ctr("leases", "ls").contains("ringpull/config"));
    }

    @Test
    void aPinnedImageGoesLastAndReturnsOnlyWithAmpleSpaceAlsoAfterARestart() throws Exception {
        SampleImage image = unpack("pin", 4);
        succeed("pin", name(image));
        assertThat(succeed("ls", name(image))).contains("pinned, unpacked");
        unpack("pull", 4);
        awaitWorkingLeases();

        leaveFree(MIN_FREE_MIB - 2);
        probe();
        assertThat(unpacked()).containsExactly(true, false);

        leaveFree(MIN_FREE_MIB - 2);
        awaitProbing("the problem", () -> status().contains(name(image) + " is not unpacked"));
        assertThat(succeed("ls", "--everywhere", name(image))).contains("not unpacked on 1 of 1");

        node.daemon.kill();
        node.collectGarbage();
        leaveFree(DISK_MIB / 5); // where kubelet's collection ends. The image would fit
        node.startDaemon(config);
        Cluster.await("a refused attempt", () -> status().contains("no_space"));
        assertThat(unpacked()).containsExactly(false, false);

        leaveFree(DISK_MIB / 4);
        awaitProbing("the snapshots", () -> succeed("ls", name(image)).contains("pinned, unpacked"));
        assertThat(unpacked()).containsExactly(true, false);
        assertThat(status()).doesNotContain("is not unpacked");
    }

    @Test
    void theOldestUnusedPullGivesWayToARolloutAndToAPodButNotInVain() throws Exception {
        unpack("pin", 8);
        SampleImage used = unpack("pull", 8);
        node.pull(Cluster.byDigest(used));
        SampleImage oldest = unpack("pull", 8);
        unpack("pull", 8);
        awaitWorkingLeases();
        leaveFree(MIN_FREE_MIB + 4);

        assertThat(run("pull", "--unpack", name(push(24))).err()).contains("no_space", "imageGCHighThresholdPercent");
        assertThat(unpacked()).containsExactly(true, true, true, true, false);

        succeed("pull", "--everywhere", "--unpack", name(push(8)));
        assertThat(unpacked()).containsExactly(true, true, false, true, false, true);
        assertThat(succeed("ls", name(used))).contains("unpacked");
        assertThat(succeed("ls", name(oldest))).doesNotContain("unpacked");

        node.pull(Cluster.byDigest(push(8)));
        assertThat(unpacked()).containsExactly(true, true, false, false, false, true, true);
        assertThat(node.downloaded(pushed.getLast())).containsOnly(false);
    }

    @ParameterizedTest
    @ValueSource(strings = {"--json", "--everywhere"})
    void aListDoesNotDisplaceItsOwnImages(String option) throws Exception {
        Path list = Files.write(temp.resolve("list"), List.of(name(push(8)), name(push(8))));
        leaveFree(MIN_FREE_MIB + 12);

        Ran ran = run("pull", option, "--unpack", "-f", list.toString());

        assertThat(ran.exitCode()).as(ran.toString()).isOne();
        assertThat(ran.toString()).contains("no_space").doesNotContain("kubelet");
        assertThat(unpacked()).containsExactlyInAnyOrder(true, false);
    }

    @Test
    void aPinnedImageStaysWhileKubeletCanRemoveUnusedImages() throws Exception {
        unpack("pin", 4);
        node.pull(Cluster.byDigest(unpack("pull", 16)));
        awaitWorkingLeases();

        leaveFree(MIN_FREE_MIB - 2);
        probe();
        removeImages();

        assertThat(unpacked()).containsExactly(true, false);
    }

    @Test
    void aRestartedDaemonAdoptsTheLeaseOfAnEarlierReleaseAndReleasesOnlyItsOwn() throws Exception {
        SampleImage unpinned = unpack("pin", 2);
        SampleImage earlier = push(2);
        succeed("pin", name(earlier));
        String key = "pin " + name(earlier) + " " + name(earlier).replaceFirst(".*@", "");
        Digest other = Digest.of(new byte[1]);
        node.unpacker.destroyForcibly().waitFor();
        node.ctr("leases", "create", "--id", "earlier", "ringpull/key=" + Digest.of(key.getBytes(UTF_8)));
        node.ctr("leases", "create", "--id", "foreign", "ringpull/key=" + other, "ringpull/renewer=" + other);
        succeed("unpin", name(unpinned));
        node.daemon.kill();

        node.restartUnpacker();
        node.startDaemon(config);

        Cluster.await("the snapshots", () -> unpacked().equals(List.of(false, true)));
        assertThat(node.ctr("leases", "ls", "-q")).contains("foreign").doesNotContain("earlier");
        node.ctr("leases", "delete", "foreign");
    }

    @Test
    void aCommandWaitsForAnUnpackerThatRestarts() throws Exception {
        String name = name(push(2));
        long before = node.layers("unavailable");
        node.unpacker.destroyForcibly().waitFor();
        Future<String> pull = Tasks.start("pull", () -> succeed("pull", "--unpack", name));
        Cluster.await("the first attempt", () -> node.layers("unavailable") > before);

        node.restartUnpacker();

        Cluster.outcomeOf(pull);
        assertThat(unpacked()).containsExactly(true);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void theFilesSurviveAPowerCutAfterTheCommand(boolean hasPodPulled) throws Exception {
        SampleImage image = push(2);
        Path directory = temp.resolve("p" + images);
        try (FaultyDisk faulty = new FaultyDisk(directory.resolve("c/root"))) {
            UnpackingNode before = new UnpackingNode(cluster, directory, cluster.config("before" + images));
            if (hasPodPulled) {
                before.pull(Cluster.byDigest(image));
            }
            Cluster.ringpull(before.daemon, "pin", "--unpack", name(image));
            faulty.losePower();
            before.kill();
            faulty.powerOn();

            UnpackingNode after = new UnpackingNode(cluster, directory, cluster.config("after" + images));
            after.collectGarbage();
            node.pull(Cluster.byDigest(image));
            assertThat(after.files(image)).isEqualTo(node.files(image));
            after.kill();
        }
    }

    @Test
    void anImageThatIsListedUnderATagIsKeptWhicheverWayItIsNamed() throws Exception {
        SampleImage image = push(1);
        String tagged = name(image).replace("@", ":deployed@");
        for (String typed : List.of(tagged, name(image))) {
            succeed("pin", "--unpack", typed);
            assertThat(succeed("ls", tagged)).contains(":deployed", "pinned, unpacked");
            succeed("unpin", typed);
            node.awaitClean();
        }
    }
}
