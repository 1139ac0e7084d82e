package ringpull.cli.inspect;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.cli.Ran;
import ringpull.cli.ScriptedControl;
import ringpull.core.text.Remedy;
import ringpull.v1.StatusReply;

class StatusInPodTest {
    private static final List<String> PROBLEMS = List.of(
            "containerd has no config_path: set it, and run systemctl restart containerd",
            "the disk is full: set [node] state to another directory, or lower [store] min_free",
            "harbor.corp is not mirrored: add a [[registry]] for it");

    @TempDir
    Path directory;

    @Test
    void everyRemedyHasATextForPods() {
        for (Remedy remedy : Remedy.values()) {
            assertThat(remedy.text(Map.of("KUBERNETES_SERVICE_HOST", "10.96.0.1")))
                    .isNotEqualTo(remedy.text(Map.of()))
                    .doesNotContain("systemctl", ".service");
        }
    }

    @Test
    void aPodGetsEveryCauseWithAdviceForKubernetes() throws IOException {
        Ran ran = status(true, Map.of());

        assertThat(ran.exitCode()).isEqualTo(3);
        assertThat(ran.out())
                .doesNotContain("setup containerd", "ringpull join")
                .contains(PROBLEMS)
                .contains("kubectl get pods", "config.TABLE.KEY", "helm upgrade", "not confirmed");
    }

    @Test
    void aHostGetsTheDaemonsOwnAdvice() throws IOException {
        assertThat(status(false, Map.of()).out())
                .contains(PROBLEMS)
                .contains("ringpull join")
                .doesNotContain("kubectl", "helm");
    }

    @Test
    void aMirrorThatIsSwitchedOffNeedsNoConfirmation() throws IOException {
        assertThat(status(true, Map.of("RINGPULL_BYPASS", "true")).out())
                .contains("containerd's mirror  switched off")
                .doesNotContain("not confirmed");
    }

    private Ran status(boolean pod, Map<String, String> environment) throws IOException {
        Path socket = directory.resolve("control.sock");
        StatusReply reply = StatusReply.newBuilder()
                .setMembersAlive(1)
                .addAllProblems(PROBLEMS)
                .build();
        try (var _ = new ScriptedControl(socket, List.of(reply))) {
            return Ran.command(new StatusCommand(false, pod, environment), "--socket=" + socket);
        }
    }
}
