package ringpull.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.v1.StatusReply;

class StatusInPodTest {
    private static final List<String> PROBLEMS = List.of(
            "the proxy at [::1]:3128 is down; remove the variable with systemctl edit ringpull",
            "there is no /run/ringpull-helper/helper.sock: start ringpull-helper.service, then restart this daemon",
            "containerd has wrong bytes: run \"ringpull repair containerd\" as root. See audit.log",
            "the disk is full: set [node] state to another directory, or lower [store] min_free",
            "harbor.corp is not mirrored: add a [[registry]] for it");

    @TempDir
    Path directory;

    @Test
    void aPodIsRecognizedByTheKubeletsVariable() {
        assertThat(PodAdvice.isPod(Map.of("KUBERNETES_SERVICE_HOST", "10.96.0.1")))
                .isTrue();
        assertThat(PodAdvice.isPod(Map.of())).isFalse();
    }

    @Test
    void aPodGetsEveryCauseWithAdviceForKubernetes() throws IOException {
        Ran ran = status(true, "--json=false");

        assertThat(ran.exitCode()).isEqualTo(3);
        assertThat(ran.out())
                .doesNotContain("systemctl", ".service", "setup containerd", "ringpull join")
                .contains(
                        "kubectl get pods",
                        "is down; change the chart's values (env for variables) and run helm upgrade\n",
                        "helper.sock: set the chart's value containerd.shareImages",
                        "wrong bytes: this Pod cannot repair containerd",
                        "there as root. See audit.log",
                        "min_free (in the chart's values: state, config.store; apply changes with helm upgrade)",
                        "for it (in the chart's values: config.registry;");
    }

    @Test
    void jsonHasTheSameAdvice() throws IOException {
        assertThat(status(true, "--json").out()).contains("helm upgrade").doesNotContain("systemctl");
    }

    @Test
    void aHostGetsTheDaemonsOwnAdvice() throws IOException {
        assertThat(status(false, "--json=false").out())
                .contains(PROBLEMS)
                .contains("ringpull join")
                .doesNotContain("kubectl", "helm");
    }

    private Ran status(boolean pod, String format) throws IOException {
        Path socket = directory.resolve("control.sock");
        StatusReply reply = StatusReply.newBuilder()
                .setMembersAlive(1)
                .addAllProblems(PROBLEMS)
                .build();
        try (var _ = new ScriptedControl(socket, List.of(reply))) {
            return Ran.command(new StatusCommand(false, pod), "--socket=" + socket, format);
        }
    }
}
