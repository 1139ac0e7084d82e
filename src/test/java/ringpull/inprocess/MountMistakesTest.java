package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.Status.Code;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import ringpull.BesideOthers;
import ringpull.LongRun;
import ringpull.api.control.MountPinsService;
import ringpull.api.control.TestDaemon;
import ringpull.api.early.EarlyMounts;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.core.config.TestConfig;
import ringpull.core.limits.Timeouts;
import ringpull.e2e.NeedsRoot;
import ringpull.host.os.TestMount;
import ringpull.origin.OriginContract;
import ringpull.store.rocksdb.RocksBlobStore;
import ringpull.transport.Await;

/** What commands and volumes report after a user's mistake, or without a daemon. */
@NeedsRoot
@BesideOthers
class MountMistakesTest extends CsiFixture {
    private static final byte[] SLOW = OriginContract.random(LocalRing.MIB + 7);

    private Ran mount(Path socket, String source, String folder) {
        return Ran.mount(socket, Map.of("HOME", temp.toString()), source, folder);
    }

    private static void assertFails(Ran ran, int exitCode, String... fragments) {
        assertThat(ran.exitCode()).as(ran.toString()).isEqualTo(exitCode);
        assertThat(ran.err()).contains(fragments);
    }

    @Test
    void aSocketInAClosedFolderNeedsSudo() throws Exception {
        Path closed = Files.createDirectory(temp.resolve("closed"));
        Files.setAttribute(closed, "unix:mode", 0700);
        Files.setAttribute(closed, "unix:uid", 60_001);

        // access(2) ignores the capability, which only lets the child read its class path.
        Process child = new ProcessBuilder(
                        "setpriv",
                        "--reuid=60002",
                        "--inh-caps=+dac_override",
                        "--ambient-caps=+dac_override",
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-cp",
                        System.getProperty("java.class.path"),
                        "ringpull.cli.CommandLineAppTest$Child",
                        "status",
                        "--socket=" + closed.resolve("c.sock"))
                .redirectErrorStream(true)
                .start();

        assertThat(new String(child.getInputStream().readAllBytes(), UTF_8)).contains("permission denied", "sudo");
        assertThat(child.waitFor()).isEqualTo(1);
    }

    @Test
    void aSourceAndAFolderAreNotInterchangeable() {
        Path socket = temp.resolve("none.sock");

        assertFails(mount(socket, "folder", NAME), 2, "must be a folder");
        assertFails(Ran.against(socket, "unmount", NAME), 2, "takes the folder");
    }

    @Test
    void aWrongNameOfAModelIsExplained() throws Exception {
        LocalNode node = ring.join(withHub(
                ring.config("n1"),
                "[[registry]]\nname = 'docker.io'\nendpoints = ['"
                        + ring.registry().url() + "']"));
        drive(node);
        String hint = "write hf://team/none";

        assertThat(node.run("pin", "team/none").err()).contains(hint);
        assertThat(node.run("pin", "team/none:v1").err()).isNotEmpty().doesNotContain("hf://");
        assertThat(mount(node.socket(), "team/none", temp + "/m").err()).contains(hint);
        assertThat(publish(Code.NOT_FOUND, kubelet.volume("a", "team/none"))).contains(hint);
        assertThat(publish(Code.PERMISSION_DENIED, kubelet.volume("a", "hf://team/modle")))
                .contains("check the name")
                .containsOnlyOnce("hf://team/modle");
        assertThat(publish(Code.NOT_FOUND, kubelet.volume("a", NAME + "/tokenizer.model")))
                .doesNotContain("HF_TOKEN");
    }

    @Test
    void whatCannotBeMountedIsRefusedBeforeItsDownload() throws Exception {
        byte[] kitfile = "{\"datasets\": [{\"path\": \"d\", \"remotePath\": \"s3://b/d\"}]}".getBytes(UTF_8);
        Stream.of(SLOW, kitfile, "{}".getBytes(UTF_8)).forEach(ring.registry()::add);
        ring.registry().tag("image", manifest(layer(SLOW, "", false)));
        ring.registry().tag("outside", manifest(layer(SLOW, "../w", false)));
        ring.registry().tag("kit", """
            {"schemaVersion": 2, "mediaType": "%s", "layers": [%s],
             "config": {"mediaType": "application/vnd.kitops.modelkit.config.v1+json", "digest": "%s", "size": %d}}\
            """.formatted(
                        BlobRegistry.MANIFEST_TYPE, layer(SLOW, "w", false), Digest.of(kitfile), kitfile.length)
                .getBytes(UTF_8));
        LocalNode node = grow(1).getFirst();
        drive(node);

        for (Map.Entry<String, String> cause : Map.of("image", "for containers", "outside", "..", "kit", "dataset")
                .entrySet()) {
            String name = LocalRing.REGISTRY + "/models/small:" + cause.getKey();
            assertThat(publish(Code.FAILED_PRECONDITION, kubelet.volume("a", name)))
                    .contains(cause.getValue())
                    .containsOnlyOnce(name);
            assertFails(mount(node.socket(), name, temp + "/m"), 1, cause.getValue());
        }

        assertThat(ring.registry().requests(Digest.of(SLOW))).isEmpty();
    }

    @Test
    void aFullStateDiskIsNamed() throws Exception {
        Path state = Files.createDirectory(temp.resolve("state"));
        EarlyMounts early = new EarlyMounts(state.resolve("early-mounts"), Timeouts.STRETCHED);
        try (TestMount _ = TestMount.tmpfs(state, "size=128m");
                TestDaemon daemon = new TestDaemon(
                        temp,
                        RocksBlobStore.open(state, TestConfig.quota(4 << 20), InstantSource.system()),
                        started -> List.of(new MountPinsService(started.store, started.names, early, _ -> {})))) {
            Digest digest = daemon.hold(SLOW);
            assertThat(succeeds("cp", "/dev/zero", "--copy-contents", state + "/filler"))
                    .isFalse();

            assertFails(
                    mount(daemon.socket, digest.toString(), temp + "/m"),
                    1,
                    "disk of " + state + " is full",
                    "free disk space");
        }
    }

    @Test
    @LongRun
    void aDaemonThatHasStoppedIsReported() throws Exception {
        Stream.of(SLOW, "{}".getBytes(UTF_8)).forEach(ring.registry()::add);
        ring.registry().tag("v1", manifest(layer(SLOW, "w", false)));
        LocalNode node = grow(1).getFirst();
        assertThat(mount(node.socket(), NAME, temp + "/m").exitCode()).isZero();
        ring.registry().valve().holdAfter(100_000);
        Future<Ran> running =
                ring.inBackground(() -> mount(node.socket(), LocalRing.REGISTRY + "/models/small:v1", temp + "/slow"));
        Await.until(
                "the download", () -> !ring.registry().requests(Digest.of(SLOW)).isEmpty());

        node.stop();

        assertThat(LocalRing.outcomeOf(running).err()).containsPattern("the daemon (has stopped|is stopping)");
        assertFails(node.run("unmount", temp + "/m"), 4, "is unmounted", "until the next mount or unmount");
        assertThat(temp.resolve("m")).isEmptyDirectory();
    }
}
