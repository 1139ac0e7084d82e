package ringpull.host.setup;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.BesideOthers;
import ringpull.EndToEnd;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Repository;
import ringpull.core.config.Policy;
import ringpull.demo.LocalServer;
import ringpull.demo.Programs;
import ringpull.host.setup.ImageVerifier.WhenDown;
import ringpull.transport.Await;

/** Runs the script that a Pod installs. Unless a test starts a server, the daemon is down. */
@EndToEnd
@BesideOthers
class PodVerifierTest {
    /** No server can listen on this port. */
    static final URI CLOSED = URI.create("http://127.0.0.1:0");

    private static final String DIGEST = "sha256:" + "1".repeat(64);
    private static final String OTHER_DIGEST = "sha256:" + "2".repeat(64);
    private static final String OWN = "registry.test/team/ringpull";
    private static final String APP = "registry.test/team/app:1";

    @TempDir
    Path root;

    private Path script;
    private Path volume;
    private URI mirror = CLOSED;
    private Map<String, String> environment = Map.of();
    private volatile Optional<Instant> lastRequest = Optional.empty();
    private List<Policy> policies = List.of(policy("*", "registry.k8s.io/*"));

    static Policy policy(String images, String except) {
        return new Policy(
                List.of(images.split(" ")),
                List.of(),
                Stream.of(except.split(" ")).filter(word -> !word.isEmpty()).toList(),
                Policy.Mode.ENFORCE,
                List.of(),
                Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                List.of(),
                Optional.empty());
    }

    @BeforeEach
    void createNode() throws IOException {
        script = root.resolve("opt/containerd/image-verifier/bin/ringpull");
        volume = Files.createDirectories(
                root.resolve("the kubelet's/pods/uid/volumes/kubernetes.io~empty-dir/ringpull-verifier"));
        Files.copy(
                Path.of("/bin/bash"),
                Files.createDirectories(root.resolve("host/bin")).resolve("bash"));
    }

    private PodVerifier start(Optional<WhenDown> whenDown, String ownTag) {
        return PodVerifier.start(
                root,
                new PodVerifier.Options(
                        whenDown,
                        root.resolve("the kubelet's"),
                        Optional.of(ImageName.parse(OWN + ":" + ownTag)),
                        List.of(ImageName.parse("cni.test/agent"), ImageName.parse("pause@" + DIGEST))),
                mirror,
                policies,
                environment,
                () -> lastRequest);
    }

    /** Runs a Pod until it has installed the script, and stops it. */
    private void install(WhenDown whenDown) throws Exception {
        try (PodVerifier _ = start(Optional.of(whenDown), "1")) {
            Await.until("the script", () -> Files.exists(sideFile("seen")));
        }
        assertThat(script).isExecutable();
    }

    private static void awaitProblem(PodVerifier verifier, String text) throws InterruptedException {
        Await.until(
                () -> text + " in " + verifier.problems(),
                () -> verifier.problems().toString().contains(text));
    }

    private Path sideFile(String suffix) {
        return root.resolve("opt/containerd/image-verifier/ringpull-" + suffix);
    }

    private Programs.Outcome pull(String name, String digest) throws IOException, InterruptedException {
        return Programs.run(
                root.resolve("out"),
                Duration.ofSeconds(30),
                List.of("/bin/bash", script.toString(), "-name", name, "-digest", digest));
    }

    private boolean passes(String name) throws IOException, InterruptedException {
        return pull(name, DIGEST).exit() == 0;
    }

    private void lastSeenSecondsEarlier(long seconds) throws IOException {
        String[] seen = Files.readString(sideFile("seen")).strip().split(" ", 2);
        Files.writeString(sideFile("seen"), seen[0] + " " + (Long.parseLong(seen[1]) - seconds) + "\n");
    }

    @Test
    void refuseHoldsWhileTheDaemonIsDownExceptForUncoveredAndExemptImages() throws Exception {
        install(WhenDown.REFUSE);

        Programs.Outcome refused = pull(APP, DIGEST);
        assertThat(refused.exit()).isOne();
        assertThat(refused.output()).contains("until Ringpull runs on this node again", "delete " + script);
        assertThat(passes("registry.k8s.io/pause:3.10")).isTrue();
        assertThat(passes(OWN + ":2")).isTrue();
        assertThat(passes(OWN + "/inner:2")).isFalse();
        assertThat(passes(OWN + "2:2")).isFalse();
        assertThat(passes("cni.test/agent@" + DIGEST)).isTrue();
        assertThat(passes("docker.io/library/pause:1")).isTrue();
        assertThat(pull("docker.io/library/pause:1", OTHER_DIGEST).exit()).isOne();
        assertThat(pull("docker.io/library/pause@" + DIGEST, OTHER_DIGEST).exit())
                .isOne();
        assertThat(passes(OWN + ":other")).isTrue();

        try (PodVerifier updated = start(Optional.of(WhenDown.REFUSE), "2")) {
            // The Pod's own image is no problem, but another one of its repository is.
            awaitProblem(updated, "3 pulls, such as " + OWN + ":other");
        }
    }

    @ParameterizedTest
    @CsvSource({
        "*, registry.k8s.io/* hf://team/* *.corp.test/tools/*",
        "registry.test/team/* Other.Test.:5000/app, registry.test/team/open*",
        "*/app, registry.test:5000/app",
        "*.test/app registry.*/team/a.p, ''",
        "docker.io/debian docker.io/library/app, ''",
        "docker.io/*, docker.io/debian docker.io/library/app",
        "registry-1.docker.io/team/* [::ffff:a00:1]/app, [::1]/app"
    })
    void theScriptCoversWhatTheDaemonCovers(String images, String except) throws Exception {
        policies = List.of(policy(images, except), policy("second.test/app", ""));
        install(WhenDown.REFUSE);
        List<String> plain = List.of(
                "registry.k8s.io/pause",
                "registry.k8s.io:5000/pause",
                "registry.k8s.io.evil.test/pause",
                "evil.test/registry.k8s.io/pause",
                "evil.test/a.corp.test/tools/x",
                "a.corp.test/tools/x",
                "registry.test/team/app",
                "registry.test/team/open",
                "registry.test:443/team/open",
                "registry.test:5000/team/open",
                "registry.test:5000/app",
                "other.test/app",
                "other.test:5000/app",
                "second.test/app",
                "10.0.0.1/app",
                "docker.io/library/debian",
                "docker.io/library/app",
                "docker.io/team/app");
        for (String name : plain) {
            Repository repository = ImageName.parse(name).repository();
            boolean covered =
                    policies.stream().anyMatch(policy -> policy.coversImage(repository.registry(), repository.path()));
            assertThat(passes(name + ":1")).as(name).isEqualTo(!covered);
        }
        for (String unusual :
                List.of("Registry.test", "registry.test.", "registry.test:0443", "index.docker.io", "[::1]")) {
            assertThat(passes(unusual + "/team/app:1")).as(unusual).isFalse();
        }
    }

    @Test
    void theScriptStaysUntilTheNodeHasHadNoPodForTwoMinutes() throws Exception {
        install(WhenDown.REFUSE);
        lastSeenSecondsEarlier(3_600);
        assertThat(passes(APP)).as("the Pod cannot start").isFalse();

        Files.delete(volume);
        assertThat(passes(APP)).as("between two Pods").isFalse();

        Files.writeString(sideFile("seen"), "another-boot -3600\n");
        assertThat(passes(APP)).as("after a reboot").isFalse();

        lastSeenSecondsEarlier(120);
        assertThat(passes(APP)).isTrue();
        assertThat(script.getParent()).isEmptyDirectory();
        assertThat(sideFile("seen")).doesNotExist();
    }

    /** Installs the script for Services at these local ports, and removes the Pod for more than two minutes. */
    private void losePod(int servicePort, int apiPort) throws Exception {
        environment = Map.of(
                PodVerifier.SERVICE,
                "127.0.0.1/" + servicePort,
                "KUBERNETES_SERVICE_HOST",
                "127.0.0.1",
                "KUBERNETES_SERVICE_PORT",
                String.valueOf(apiPort));
        Files.deleteIfExists(sideFile("seen"));
        install(WhenDown.REFUSE);
        Files.deleteIfExists(volume);
        lastSeenSecondsEarlier(120);
    }

    @Test
    void aMissingPodIsAnUninstallationOnlyIfTheServiceIsGone() throws Exception {
        InetAddress local = InetAddress.ofLiteral("127.0.0.1");
        // Linux ignores connections to a full backlog, like those to the address of a deleted Service.
        try (ServerSocket open = new ServerSocket(0, 50, local);
                ServerSocket silent = new ServerSocket(0, 1, local);
                Socket _ = new Socket(local, silent.getLocalPort());
                Socket _ = new Socket(local, silent.getLocalPort())) {
            losePod(open.getLocalPort(), open.getLocalPort());
            assertThat(passes(APP)).as("a proxy accepts every connection").isFalse();

            losePod(CLOSED.getPort(), open.getLocalPort());
            assertThat(passes(APP)).as("the node refuses the connection").isFalse();

            losePod(silent.getLocalPort(), silent.getLocalPort());
            assertThat(passes(APP)).as("the network is down").isFalse();

            losePod(silent.getLocalPort(), open.getLocalPort());
            assertThat(passes(APP)).isTrue();
            assertThat(script).doesNotExist();
        }
    }

    @Test
    void theProbesShortenTheWaitForTheDaemon() throws Exception {
        InetAddress local = InetAddress.ofLiteral("127.0.0.1");
        // The API server's backlog has room for the first probe only.
        try (ServerSocket api = new ServerSocket(0, 1, local);
                Socket _ = new Socket(local, api.getLocalPort());
                ServerSocket silent = new ServerSocket(0, 1, local);
                Socket _ = new Socket(local, silent.getLocalPort());
                Socket _ = new Socket(local, silent.getLocalPort())) {
            mirror = URI.create("http://127.0.0.1:" + silent.getLocalPort());
            losePod(silent.getLocalPort(), api.getLocalPort());
            long start = System.nanoTime();

            assertThat(pull(APP, DIGEST).output()).contains("until Ringpull runs on this node again");

            // It takes 9 seconds. The full wait after the probes would take 15.
            assertThat(Duration.ofNanos(System.nanoTime() - start)).isLessThan(Duration.ofSeconds(12));
        }
    }

    @Test
    void anUnknownServiceIsAProblem() throws Exception {
        environment = Map.of(PodVerifier.SERVICE, "$(RINGPULL_VERIFIER_SERVICE_HOST)/7746");
        try (PodVerifier verifier = start(Optional.of(WhenDown.REFUSE), "1")) {
            awaitProblem(verifier, "delete the Pod");
        }
    }

    @Test
    void aWrongKubeletDirectoryIsAProblem() throws Exception {
        LocalServer daemon = LocalServer.start("/verify", exchange -> exchange.sendResponseHeaders(403, -1));
        mirror = daemon.url();
        Files.delete(volume);
        try (daemon;
                PodVerifier verifier = start(Optional.of(WhenDown.ALLOW), "1")) {
            Await.until(
                    "the problem",
                    () -> Files.exists(sideFile("seen"))
                            && !passes(APP)
                            && verifier.problems().toString().contains("csi.kubeletDir"));
        }
    }

    @Test
    void theListIsBoundedAndKeepsCounting() throws Exception {
        install(WhenDown.ALLOW);
        UncheckedPulls list = new UncheckedPulls(sideFile("unchecked"));
        int named = 0;
        while (Files.notExists(list.file()) || Files.size(list.file()) < 256 << 10) {
            list.add(Instant.EPOCH, ImageName.parse(APP), Digest.parse(DIGEST));
            named++;
        }
        long size = Files.size(list.file());
        list.add(Instant.EPOCH, ImageName.parse(APP), Digest.parse(DIGEST));
        assertThat(passes(APP)).isTrue();
        assertThat(list.file()).hasSize(size + 2);
        assertThat(list.problems(policies, "")).singleElement().asString().contains("(" + (named + 2) + " pulls");

        Files.writeString(list.file(), "\n".repeat(1 << 20));
        list.add(Instant.EPOCH, ImageName.parse(APP), Digest.parse(DIGEST));
        assertThat(passes(APP)).isTrue();
        assertThat(list.file()).hasSize(1 << 20);
        assertThat(list.problems(policies, "")).singleElement().asString().contains("at least 1048576 pulls");
    }

    @Test
    void aDeletedScriptIsWrittenAgainAndASettingThatSkipsItIsAProblem() throws Exception {
        try (PodVerifier verifier = start(Optional.of(WhenDown.ALLOW), "1")) {
            Await.until("the script", () -> Files.deleteIfExists(script));
            Await.until("the script again", () -> verifier.problems().isEmpty() && Files.exists(script));

            Files.writeString(
                    Files.createDirectories(root.resolve("etc/containerd")).resolve("config.toml"),
                    "version = 3\n[plugins.'io.containerd.cri.v1.images']\ndiscard_unpacked_layers = true\n");
            awaitProblem(verifier, "sets discard_unpacked_layers");
            assertThat(PodVerifier.obstacles(root)).isEqualTo(verifier.problems());

            lastRequest = Optional.of(Instant.now());
            assertThat(verifier.problems())
                    .as("containerd may not have read the setting yet")
                    .hasSize(1);
        }

        lastRequest = Optional.empty();
        try (PodVerifier next = start(Optional.of(WhenDown.ALLOW), "1")) {
            awaitProblem(next, "sets discard_unpacked_layers");
            lastRequest = Optional.of(Instant.now());
            assertThat(next.problems()).as("containerd has run the verifier").isEmpty();
        }
    }

    @Test
    void aNodeWithoutBashGetsNoScript() throws Exception {
        Files.delete(root.resolve("host/bin/bash"));
        try (PodVerifier verifier = start(Optional.of(WhenDown.REFUSE), "1")) {
            awaitProblem(verifier, "needs /bin/bash");
        }
        assertThat(script).doesNotExist();
    }

    @Test
    void anEnforcingTableWithoutTheVerifierIsAProblem() throws Exception {
        try (PodVerifier verifier = start(Optional.empty(), "1")) {
            awaitProblem(verifier, "verifier.enabled=true");
        }
        policies = List.of();
        try (PodVerifier verifier = start(Optional.empty(), "1")) {
            assertThat(verifier.problems()).isEmpty();
        }
        assertThat(script).doesNotExist();
    }
}
