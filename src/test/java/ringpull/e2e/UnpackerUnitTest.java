package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import org.junit.jupiter.api.Test;
import ringpull.LongRun;
import ringpull.core.blob.Digest;
import ringpull.core.tar.TestTar;
import ringpull.host.os.Descriptor;
import ringpull.host.unpack.UnpackState;
import ringpull.host.unpack.UnpackerClient;

/** The unpacker's unit under a real systemd, switched on and off by {@code setup containerd}. */
@NeedsRoot
@NeedsPrograms({"systemctl", "systemd-run", "unshare", "nsenter", "containerd", "ctr"})
@LongRun
class UnpackerUnitTest extends UnitFixture {
    UnpackerUnitTest() {
        super("ringpull-unpacker.service", "", "");
    }

    private String run(String command) throws IOException, InterruptedException {
        SystemdMachine.Ran ran = machine.inside(List.of("bash", "-c", command));
        assertThat(ran.code()).as(command + ": " + ran.output() + machine.log()).isZero();
        return ran.output();
    }

    @Test
    void setupStartsAnUnpackerThatWorksInItsSandboxAndUndoStopsIt() throws Exception {
        run("mount -t tmpfs none /etc/systemd/system; mount -t tmpfs none /etc/containerd");
        run("echo -e 'version = 2\\n"
                + "disabled_plugins = [\"io.containerd.internal.v1.opt\"]' > /etc/containerd/config.toml");
        run("systemd-run --unit=containerd containerd");
        machine.await(
                "containerd answers",
                () -> machine.inside(List.of("ctr", "version")).code() == 0);

        String setup = "/mnt/ringpull setup containerd --unpack --mirror http://127.0.0.1:9";
        assertThat(run(setup + " --config-path"))
                .contains("ringpull-unpacker.service")
                .doesNotContain("not unpacked");
        assertThat(run("stat -c '%A %U' " + UnpackerClient.SOCKET)).isEqualTo("srw------- ringpull");

        byte[] tar = new TestTar()
                .device("dev/null")
                .device("dev/console")
                .set(329, "0000005")
                .set(337, "0000001")
                .device("dev/tty0")
                .set(329, "0000004")
                .set(337, "0000000")
                .device("dev/ptmx")
                .set(329, "0000005")
                .set(337, "0000002")
                .bytes();
        try (UnpackerClient unpacker = UnpackerClient.connect(machine.file(UnpackerClient.SOCKET.toString()));
                Descriptor layer = Descriptor.open(Files.write(directory.resolve("layer"), tar))) {
            var keep = UnpackTest.keep("k8s.io", Digest.of(new byte[0]), Cluster.CEILING);
            assertThat(unpacker.begin(keep, List.of(Digest.of(tar))).declined()).isEmpty();
            assertThat(unpacker.start().declined()).isEmpty();
            unpacker.layer(0, layer);
            machine.await("the layer's outcome", () -> {
                UnpackState state = unpacker.state();
                assertThat(state.declined()).isEmpty();
                return state.snapshots() == 1;
            });
        }

        assertThat(run(setup + " --undo")).contains("removed: ");
        assertThat(machine.property("ActiveState")).isEqualTo("inactive");
        assertThat(Files.exists(machine.file(UnpackerClient.SOCKET.toString()))).isFalse();
        assertThat(run("ctr -n k8s.io snapshots ls; cat /etc/containerd/certs.d/_default/hosts.toml"))
                .contains("Committed", "127.0.0.1:9");
    }
}
