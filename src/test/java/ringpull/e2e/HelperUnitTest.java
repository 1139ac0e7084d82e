package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import ringpull.LongRun;
import ringpull.core.blob.Digest;
import ringpull.host.helper.HelperClient;
import ringpull.host.helper.HelperRequest;
import ringpull.host.helper.NvmeofEndpoint;
import ringpull.host.os.Descriptor;

/** The root helper's unit that ships, under a real systemd: its sandbox keeps it from nothing that it is there for. */
@NeedsRoot
@NeedsPrograms({"systemctl", "systemd-run", "unshare", "nsenter", "modprobe", "setpriv"})
class HelperUnitTest extends UnitFixture {
    private static final Duration WAIT = Duration.ofSeconds(60);
    private static final String SOCKET = "/run/ringpull-helper/helper.sock";
    private static final String WANTED =
            "[nvmeof]\nenabled = true\n[peer]\ndata = \"plain\"\ncert = \"/c\"\nkey = \"/k\"\nca = \"/a\"\n";
    private static final Path NVMET = Path.of("/sys/kernel/config/nvmet");

    HelperUnitTest() {
        super("ringpull-helper.service", "", WANTED);
    }

    private HelperClient connect() throws IOException {
        return HelperClient.connect(machine.file(SOCKET));
    }

    private String run(String... command) throws IOException, InterruptedException {
        SystemdMachine.Ran ran = machine.inside(List.of(command));
        assertThat(ran.code())
                .as(String.join(" ", command) + ": " + ran.output())
                .isZero();
        return ran.output();
    }

    private String doctorAs(String user) throws IOException, InterruptedException {
        return machine.inside(List.of(
                        "setpriv",
                        "--reuid=" + user,
                        "--clear-groups",
                        "--no-new-privs",
                        "/mnt/ringpull",
                        "doctor",
                        "--config",
                        "/mnt/etc/ringpull.toml"))
                .output();
    }

    @Test
    void itListensOnceItIsStartedAndToTheDaemonsUserAlone() throws Exception {
        start();

        assertThat(run("stat", "-c", "%A %U %G", SOCKET)).isEqualTo("srw------- ringpull root");
        assertThat(run("stat", "-c", "%A %U %G", "/run/ringpull-helper")).isEqualTo("drwxr-xr-x root root");
        assertThat(doctorAs("ringpull")).contains("answers at " + SOCKET);
        assertThat(doctorAs("nobody")).contains("cannot connect to " + SOCKET + ": Permission denied");
        run("chmod", "666", SOCKET);
        assertThat(doctorAs("nobody"))
                .as("who asks is what counts, not the socket's mode")
                .contains("the helper did not answer");
    }

    @Test
    void reportsMissingKernelFeatureWithoutBlamingSandbox() throws Exception {
        start();

        try (HelperClient helper = connect()) {
            HelperClient.Abilities abilities = helper.probe(WAIT);
            if (!Files.exists(NVMET)) {
                String why = "no " + NVMET + ": the kernel has no NVMe target (modprobe nvmet)";
                assertThat(abilities.targetProblem()).isEqualTo(why);
                HelperRequest.Listen listen = new HelperRequest.Listen(endpoint());
                assertThatThrownBy(() -> helper.ask(listen, WAIT)).hasMessage(why);
            }
            assertThat(abilities.hostProblem())
                    .startsWith("no /dev/nvme-fabrics: the kernel has no NVMe-oF host support");
        }
    }

    /** loop-control stands in, which cannot be read: that it was asked is what is seen. */
    @Test
    void modulesAreLoadedBeforeItAndTheirDeviceIsNotShutOut() throws Exception {
        machine.modprobe(
                "echo \"$@\" >> /run/modules; [ -e /dev/nvme-fabrics ] || mknod -m 600 /dev/nvme-fabrics c 10 237");

        start();

        try (HelperClient helper = connect()) {
            assertThat(helper.probe(WAIT).hostProblem())
                    .isEqualTo("cannot read the supported options from /dev/nvme-fabrics: java.io.IOException: Invalid"
                            + " argument");
        }
        assertThat(run("cat", "/run/modules").lines().map(line -> line.replaceFirst(".* ", "")))
                .contains("nvmet", "nvmet_tcp", "nvmet_rdma", "nvme_fabrics", "nvme_tcp", "nvme_rdma");
    }

    private static NvmeofEndpoint endpoint() {
        return new NvmeofEndpoint(NvmeofEndpoint.Fabric.TCP, InetAddress.ofLiteral("127.0.0.1"), 4420);
    }

    @Test
    @LongRun
    void stoppedItLeavesNothingAndKilledItIsThereAgain() throws Exception {
        start();
        try (HelperClient asked = connect()) {
            asked.probe(WAIT);

            machine.kill("KILL");

            machine.await(
                    "it was started again", () -> machine.property("NRestarts").equals("1"));
            machine.await(
                    "it is ready again", () -> machine.property("ActiveState").equals("active"));
            assertThatThrownBy(() -> asked.probe(WAIT)).isInstanceOf(IOException.class);
        }
        assertThat(machine.systemctl("restart", "ringpull-helper.service").code())
                .isZero();
        try (HelperClient again = connect()) {
            again.probe(WAIT);

            assertThat(machine.systemctl("stop", "ringpull-helper.service").code())
                    .isZero();
        }

        assertThat(machine.property("ActiveState")).isEqualTo("inactive");
        assertThat(machine.property("Result")).isEqualTo("success");
        assertThat(machine.property("ExecStopPost")).as("the sweep").contains("status=0/0");
        assertThat(machine.file("/run/ringpull-helper")).doesNotExist();
    }

    @Test
    @NeedsPrograms({"containerd", "ctr"})
    void wrongBytesAreTakenBackFromContainerd() throws Exception {
        containerd();
        start();
        byte[] blob = new byte[3 << 20];
        new Random(7).nextBytes(blob);
        Digest digest = Digest.of(blob);
        Path stored = Files.write(directory.resolve("blob"), blob);
        blob[1_000_000] ^= 1;
        Files.write(directory.resolve("etc/wrong"), blob);
        String ingest = "ctr content ingest --expected-size " + blob.length + " --expected-digest " + digest + " layer-"
                + digest + " < /mnt/etc/wrong";
        assertThat(machine.inside(List.of("bash", "-c", ingest)).output()).contains("unexpected commit digest");
        assertThat(run("ctr", "content", "active")).contains("layer-" + digest);

        try (HelperClient helper = connect();
                Descriptor open = Descriptor.open(stored)) {
            assertThat(helper.ask(new HelperRequest.Abort(digest), open, WAIT)).isOne();
        }

        assertThat(run("ctr", "content", "active")).doesNotContain("layer-");
    }

    /** The daemon's user may not enter containerd's root directory. */
    @Test
    @NeedsPrograms({"containerd", "ctr"})
    void theDaemonsServiceSharesWhatContainerdHoldsOnADiskOfItsOwn() throws Exception {
        run("mkdir", "/var/lib/containerd");
        run("mount", "-t", "tmpfs", "-o", "mode=700", "disk", "/var/lib/containerd");
        containerd();
        start();
        Digest digest = ingest(new byte[100_000]);
        machine.configure("""
            peer.control_port = 0
            peer.data_port = 0
            mirror.port = 0
            metrics.port = 0
            containerd.namespaces = ["default"]
            containerd.share = "all"
            """);

        assertThat(machine.systemctl("start", "ringpull.service").code())
                .as(machine.log())
                .isZero();

        String name = "/var/lib/ringpull/blobs/sha256/" + digest.hex();
        machine.await(
                "the blob to be the daemon's, too",
                () -> machine.inside(List.of("sha256sum", name)).output().startsWith(digest.hex()));
        run("ctr", "content", "rm", digest.toString());
        machine.await(
                "it to go with containerd's",
                () -> machine.inside(List.of("readlink", name)).code() != 0);
    }

    /** One that containerd is to keep. */
    private Digest ingest(byte[] blob) throws IOException, InterruptedException {
        Digest digest = Digest.of(blob);
        Files.write(directory.resolve("etc/blob"), blob);
        // A new containerd collects garbage, and may delete the blob before it has its label.
        run("bash", "-ec", """
            for attempt in 1 2 3 4 5; do
              ctr content ingest --expected-digest %1$s a < /mnt/etc/blob
              ctr content label %1$s containerd.io/gc.root=1 && exit
            done
            exit 1
            """.formatted(digest));
        return digest;
    }

    private void containerd() throws Exception {
        Files.writeString(
                directory.resolve("etc/containerd.toml"),
                "version = 2\ndisabled_plugins = [\"io.containerd.grpc.v1.cri\", \"io.containerd.cri.v1.images\","
                        + " \"io.containerd.cri.v1.runtime\"]\n",
                StandardCharsets.UTF_8);
        run("systemd-run", "--unit=containerd", "containerd", "--config", "/mnt/etc/containerd.toml");
        machine.await(
                "containerd answers",
                () -> machine.inside(List.of("ctr", "version")).code() == 0);
    }
}
