package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.junit.jupiter.api.Test;
import ringpull.LongRun;
import ringpull.api.mirror.RawClient;
import ringpull.cli.Ran;
import ringpull.core.limits.Timeouts;
import ringpull.core.pki.RingSecret;
import ringpull.demo.NodeConfig;
import ringpull.demo.NodeProcess;
import ringpull.store.TestBlob;

/** The unit that ships, under a real systemd. */
@NeedsRoot
@NeedsPrograms({"systemctl", "unshare", "nsenter"})
class SystemdTest extends UnitFixture {

    /** How each life ended: what systemd says of the unit itself is gone as soon as the next one begins. */
    private static final String SETTINGS =
            "ExecStopPost=+/bin/sh -c 'echo $$SERVICE_RESULT $$EXIT_STATUS >> /run/ends'\n";

    private static final String CONFIGURATION = """
        [node]
        stop_grace = "1 s"
        [peer]
        control_port = 0
        data_port = 0
        [mirror]
        port = 0
        [metrics]
        port = 0
        """;

    SystemdTest() {
        super("ringpull.service", SETTINGS, CONFIGURATION);
    }

    /** Where the mirror listens, as the daemon told systemd. */
    private String mirror() throws IOException, InterruptedException {
        String output = machine.property("StatusText");
        assertThat(output).startsWith("serving at 127.0.0.1:");
        return output.replace("serving at ", "");
    }

    private int statusOf(String path) throws IOException, InterruptedException {
        try (HttpClient http = HttpClient.newHttpClient()) {
            URI url = URI.create("http://" + mirror() + path);
            return http.send(HttpRequest.newBuilder(url).build(), HttpResponse.BodyHandlers.discarding())
                    .statusCode();
        }
    }

    /** Adds a line to the unit's section Service. */
    private void set(String line) throws IOException, InterruptedException {
        machine.inside(List.of("sh", "-c", "echo " + line + " >> /run/units/ringpull.service.d/test.conf"));
        machine.systemctl("daemon-reload");
    }

    private void awaitEnd(String how) throws Exception {
        machine.await(
                "an end by " + how,
                () -> machine.inside(List.of("grep", "-qx", how, "/run/ends")).code() == 0);
    }

    private void awaitRestart() throws Exception {
        machine.await(
                "it was started again", () -> !machine.property("NRestarts").equals("0"));
        machine.await("it is ready again", () -> machine.property("ActiveState").equals("active"));
    }

    @Test
    void itIsStartedOnceItServesAndStopsInItsGraceWhileAPullHangs() throws Exception {
        try (ServerSocket silent = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
            silent.setSoTimeout(60_000);
            machine.configure(CONFIGURATION + """
                [[registry]]
                name = "silent.test"
                endpoints = ["http://127.0.0.1:%d"]
                """.formatted(silent.getLocalPort()));
            start();
            assertThat(machine.property("ActiveState")).isEqualTo("active");
            assertThat(statusOf("/v2/")).isEqualTo(200);
            String pid = machine.property("MainPID");
            assertThat(machine.systemctl("reload", "ringpull.service").code()).isZero();
            machine.configure("[mirror]\nprot = 1\n");
            assertThat(machine.systemctl("reload", "ringpull.service").code()).isNotZero();
            assertThat(machine.property("MainPID")).isEqualTo(pid);

            URI mirror = URI.create("http://" + mirror());
            try (Socket pull = new Socket(mirror.getHost(), mirror.getPort())) {
                String get =
                        "GET /v2/a/b/blobs/sha256:" + "0".repeat(64) + "?ns=silent.test HTTP/1.1\r\nHost: m\r\n\r\n";
                pull.getOutputStream().write(get.getBytes(StandardCharsets.US_ASCII));
                try (Socket _ = silent.accept()) {
                    assertThat(machine.systemctl("stop", "ringpull.service").code())
                            .isZero();

                    assertThat(pull.getInputStream().read()).as("FIN").isEqualTo(-1);
                }
            }

            assertThat(machine.property("ActiveState")).isEqualTo("inactive");
            assertThat(machine.property("Result")).as("not killed").isEqualTo("success");
            assertThat(machine.property("NRestarts")).isEqualTo("0");
        }
    }

    private static String withPort(int port) {
        return CONFIGURATION.replace("[mirror]\nport = 0", "[mirror]\nport = " + port);
    }

    private static InetSocketAddress freeAddress() throws IOException {
        try (ServerSocket free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            return new InetSocketAddress(free.getInetAddress(), free.getLocalPort());
        }
    }

    private void awaitRefusal(InetSocketAddress address) throws Exception {
        machine.await("the port refuses", () -> {
            try (RawClient _ = new RawClient(address)) {
                return false;
            } catch (SocketException e) {
                return true;
            }
        });
    }

    @Test
    void connectionsWaitAfterACrashButNotAfterAFailedStartOrAStop() throws Exception {
        // This daemon has no AOT cache. Beside other tests, its start can take longer than the 25 s for which it holds
        // a port.
        set("Environment=JAVA_TOOL_OPTIONS=-D" + Timeouts.PROPERTY + "=stretched");
        InetSocketAddress address = freeAddress();
        machine.configure(withPort(address.getPort()));
        start();

        machine.kill("KILL");
        awaitEnd("signal KILL");
        try (RawClient waiting = new RawClient(address, (int) SystemdMachine.CEILING.toMillis(), 0)) {
            assertThat(waiting.get("/v2/").readHead().status()).isEqualTo(200);
        }
        awaitRestart();

        machine.configure("[mirror]\nprot = 1\n");
        assertThat(machine.systemctl("restart", "ringpull.service").code()).isNotZero();
        awaitRefusal(address);
        machine.await(
                "commands do not wait",
                () -> machine.inside(List.of("stat", "-c", "%Y", "/run/ringpull/restarting"))
                        .output()
                        .strip()
                        .equals("0"));

        machine.configure(withPort(address.getPort()));
        machine.await("it is ready again", () -> machine.property("ActiveState").equals("active"));
        assertThat(machine.property("NFileDescriptorStore")).isEqualTo("1");
        machine.systemctl("stop", "ringpull.service");
        awaitRefusal(address);
    }

    @Test
    @LongRun
    void aSandboxThatCannotBeSetUpClosesThePort() throws Exception {
        InetSocketAddress address = freeAddress();
        machine.configure(withPort(address.getPort()));
        start();
        set("ReadWritePaths=/missing");
        assertThat(machine.property("NFileDescriptorStore")).isEqualTo("1");

        assertThat(machine.systemctl("restart", "ringpull.service").code()).isNotZero();
        awaitRefusal(address);
    }

    @Test
    @LongRun
    void aHeldPortFollowsTheConfiguration() throws Exception {
        InetSocketAddress address = freeAddress();
        String configuration = withPort(address.getPort());
        machine.configure(configuration.replace("[mirror]", "[mirror]\naddress = '127.0.0.2'"));
        start();

        machine.configure(configuration);
        assertThat(machine.systemctl("restart", "ringpull.service").code()).isZero();
        assertThat(statusOf("/v2/")).isEqualTo(200);
        awaitRefusal(new InetSocketAddress(InetAddress.ofLiteral("127.0.0.2"), address.getPort()));

        machine.configure(CONFIGURATION);
        assertThat(machine.systemctl("restart", "ringpull.service").code()).isZero();
        awaitRefusal(address);
        assertThat(machine.property("NFileDescriptorStore")).isEqualTo("0");
    }

    /** The unit's filter ends a process that makes a system call outside of its list. */
    @Test
    @LongRun
    void theSandboxAllowsLargeTransfersWithTls() throws Exception {
        String secret = RingSecret.create().text();
        Path ownSecret = Files.writeString(directory.resolve("secret"), secret);
        Path unitSecret = Files.writeString(directory.resolve("etc/secret"), secret);
        for (Path file : List.of(ownSecret, unitSecret)) {
            Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
        }
        assertThat(machine.inside(List.of("chown", "ringpull", "/mnt/etc/secret"))
                        .code())
                .isZero();
        TestBlob received = TestBlob.of(1, 20 * Cluster.MIB);
        Path file = Files.write(directory.resolve("blob"), received.bytes());
        NodeConfig config = NodeConfig.first(directory.resolve("peer"), "peer", List.of())
                .peer("address = '127.0.0.1'", "secret_file = '" + ownSecret + "'");
        try (NodeProcess peer = Cluster.launch(config)) {
            assertThat(Ran.against(peer.socket(), "add", file.toString()).exitCode())
                    .isZero();
            machine.configure(CONFIGURATION
                            .replace("[node]", "[node]\nname = 'unit'")
                            .replace("[peer]", "[peer]\naddress = '127.0.0.1'\nsecret_file = '/mnt/etc/secret'")
                    + "[ring]\ncluster = 'demo'\nseeds = ['" + peer.control() + "']\n[store]\nmin_free = '0 %'\n");
            start();
            String digest = received.digest().toString();
            machine.await("it has received the blob", () -> statusOf("/v2/a/blobs/" + digest) == 200);
            Cluster.awaitHolder(peer, "unit", received.digest());

            Ran removed = Ran.against(peer.socket(), "rm", file.toString());
            assertThat(removed.exitCode()).as(removed.err()).isZero();
            assertThat(Ran.against(peer.socket(), "pull", digest).exitCode())
                    .as(machine.log())
                    .isZero();
            assertThat(Cluster.fromPeers(peer)).isEqualTo(received.size());
        }
        assertThat(machine.property("NRestarts")).isEqualTo("0");
    }

    @Test
    @LongRun
    void aDaemonThatHangsIsKilledByTheWatchdogAndStartedAgain() throws Exception {
        set("WatchdogSec=10");
        start();
        String first = machine.property("MainPID");

        machine.kill("STOP");

        awaitEnd("watchdog .*");
        awaitRestart();
        assertThat(machine.property("MainPID")).isNotEqualTo(first);
        assertThat(statusOf("/v2/")).isEqualTo(200);
    }

    @Test
    @LongRun
    void aDaemonThatIsKilledIsStartedAgain() throws Exception {
        start();

        machine.kill("KILL");

        awaitRestart();
        assertThat(statusOf("/v2/")).isEqualTo(200);
    }

    @Test
    @LongRun
    void aMistakeInTheConfigurationFailsTheStartAndItsCorrectionHealsIt() throws Exception {
        machine.configure("[mirror]\nprot = 1\n");

        assertThat(machine.systemctl("start", "ringpull.service").code()).isNotZero();
        awaitEnd("exit-code 1");

        machine.configure(CONFIGURATION);
        awaitRestart();
        assertThat(statusOf("/v2/")).isEqualTo(200);
    }
}
