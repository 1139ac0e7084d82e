package ringpull.jobs.prefetch;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.jobs.prefetch.Prefetched.State;
import ringpull.transport.Await;

@Timeout(60)
class NodeLabelsTest {
    private static final Instant START = Instant.parse("2026-01-02T03:04:05.678Z");

    @TempDir
    private Path directory;

    private final AtomicReference<List<Prefetched>> content = new AtomicReference<>(List.of());
    private final AtomicReference<Instant> now = new AtomicReference<>(START);

    private NodeLabels start(Path where) {
        return NodeLabels.start(Optional.of(where), content::get, now::get, Duration.ofMillis(10));
    }

    private void awaitText(String end) throws IOException, InterruptedException {
        Path file = directory.resolve("ringpull");
        Await.until(
                "the file ends with " + end,
                () -> Files.exists(file) && Files.readString(file).endsWith(end));
    }

    private static Prefetched item(String name, State state) {
        return new Prefetched(name, state, 0, "");
    }

    @Test
    void onlyWhatIsHereHasALabelWhileTheDaemonRuns() throws Exception {
        content.set(List.of(item("r.example/a:1", State.HERE), item("hf://team/Model", State.HERE)));
        NodeLabels labels = start(directory);
        awaitText("# +expiry-time=2026-01-02T03:14:05Z\nringpull.hf_team_Model=true\nringpull.r.example_a_1=true\n");

        content.set(List.of(item("r.example/a:1", State.MISSING), item("hf://team/Model", State.HERE)));
        awaitText("# +expiry-time=2026-01-02T03:14:05Z\nringpull.hf_team_Model=true\n");

        now.set(START.plus(Duration.ofMinutes(5)));
        awaitText("# +expiry-time=2026-01-02T03:19:05Z\nringpull.hf_team_Model=true\n");

        labels.close();
        assertThat(directory).isEmptyDirectory();
    }

    @Test
    void namesThatShareALabelMustAllBeHere() throws Exception {
        content.set(List.of(item("r.example/a_b", State.HERE), item("r.example/a/b", State.FAILED)));
        try (NodeLabels _ = start(directory)) {
            awaitText("05Z\n");
        }
    }

    @Test
    void aDirectoryThatIsNotThereIsAProblem() throws Exception {
        try (NodeLabels labels = start(directory.resolve("none"))) {
            Await.until("it is a problem", () -> !labels.problems().isEmpty());
            assertThat(labels.problems().getFirst().text())
                    .startsWith("[prefetch] labels: " + directory + "/none does not exist");
        }
    }

    @ParameterizedTest
    @CsvSource(textBlock = """
        nvcr.io/nvidia/pytorch:25.06-py3,          ringpull.nvcr.io_nvidia_pytorch_25.06-py3
        hf://datasets/team/Data@main/a b-,         ringpull.hf_datasets_team_Data_main_a_b
        registry.example:5000/a/very/long/name/of/a/team/and/its/server:2.1, ringpull.ple_5000_a_very_long_name_of_a_team_and_its_server_2.1
        """)
    void labelsAreSuchAsKubernetesAllows(String name, String label) {
        assertThat(NodeLabels.label(name)).isEqualTo(label).matches("[A-Za-z0-9][A-Za-z0-9._-]{0,61}[A-Za-z0-9]");
    }
}
