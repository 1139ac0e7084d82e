package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.BesideOthers;
import ringpull.EndToEnd;
import ringpull.api.client.ControlClient;
import ringpull.core.pki.RingSecret;
import ringpull.demo.NodeConfig;
import ringpull.demo.NodeProcess;

/** Real daemons whose ring is held together by a secret. */
@BesideOthers
@EndToEnd
class SecretRingTest {
    private static final Duration CEILING = Duration.ofSeconds(60);

    private final RingSecret secret = RingSecret.create();

    @TempDir
    Path directory;

    private Path write(String name, RingSecret... secrets) throws IOException {
        StringBuilder text = new StringBuilder();
        for (RingSecret each : secrets) {
            text.append(each.text()).append('\n');
        }
        Path file = Files.writeString(directory.resolve(name), text);
        return Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
    }

    private NodeConfig node(String name, Path secrets) {
        return NodeConfig.first(directory.resolve(name), name, List.of()).peer("secret_file = \"" + secrets + "\"");
    }

    @Test
    void secretFormsRingAndWrongSecretIsDistinguishedFromDeadSeed() throws IOException, InterruptedException {
        Path shared = write("secret", secret);
        try (NodeProcess first = Cluster.launch(node("a", shared));
                NodeProcess second = Cluster.launch(node("b", shared).joining(first.control()));
                NodeProcess stranger = Cluster.launch(
                        node("c", write("other", RingSecret.create())).joining(first.control()));
                ControlClient asked = ControlClient.open(stranger.socket())) {
            Cluster.awaitAllEligible(List.of(first, second));
            stranger.await(
                    "it says that the secret is another",
                    CEILING,
                    () -> asked.status().getProblemsList().stream()
                            .anyMatch(problem -> problem.contains("seed " + first.control() + " has another secret")));
            assertThat(asked.members().getMembers(0).getProblem()).contains("has another secret");
            assertThat(Files.readString(stranger.log()))
                    .contains("it was derived from another secret than the one in this node's");

            first.kill();
            stranger.await(
                    "it says that the seed is gone",
                    CEILING,
                    () -> asked.status().getProblemsList().stream()
                            .anyMatch(problem -> problem.contains("seed " + first.control() + " does not answer")));
        }
    }

    @Test
    void theSecretChangesWithoutAPause() throws IOException, InterruptedException {
        RingSecret next = RingSecret.create();
        Path shared = write("secret", secret);
        try (NodeProcess first = Cluster.launch(node("a", shared));
                NodeProcess second = Cluster.launch(node("b", shared).joining(first.control()))) {
            Cluster.awaitAllEligible(List.of(first, second));
            int taken = 0;
            for (RingSecret[] step : new RingSecret[][] {{secret, next}, {next, secret}, {next}}) {
                write("secret", step);
                taken++;
                awaitTaken(first, taken);
                awaitTaken(second, taken);
            }
            try (NodeProcess third =
                    Cluster.launch(node("c", write("next", next)).joining(second.control()))) {
                Cluster.awaitAllEligible(List.of(first, second, third));
                for (NodeProcess node : List.of(first, second)) {
                    assertThat(Files.readString(node.log()))
                            .as(node.name() + " never lost the other")
                            .contains("is ALIVE")
                            .doesNotContain("refused the certificate", "is DEAD");
                }
            }
        }
    }

    private static void awaitTaken(NodeProcess node, int times) throws IOException, InterruptedException {
        node.await(
                node.name() + " takes the change " + times,
                CEILING,
                () -> Files.readString(node.log()).split("reloaded the certificates", -1).length > times);
    }
}
