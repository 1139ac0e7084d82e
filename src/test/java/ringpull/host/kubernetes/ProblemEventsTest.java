package ringpull.host.kubernetes;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.core.metrics.ProblemList;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;

class ProblemEventsTest {
    private static final Problem PREFETCH =
            new Problem(ProblemType.PREFETCH_MISSING, "hf://org/gated", "hf://org/gated failed");
    private static final Problem BYPASS =
            new Problem(ProblemType.CONTAINERD_NOT_SET_UP, "containerd is not set up: set it up");

    @TempDir
    Path temp;

    private final List<Problem> current = new ArrayList<>();
    private final ProblemList problems = new ProblemList();
    private TestApiServer server;

    @BeforeEach
    void start() throws IOException {
        server = new TestApiServer(temp);
        problems.watch(ProblemList.Kind.CLIENT, () -> current);
    }

    @AfterEach
    void stop() {
        server.close();
    }

    private ProblemEvents events(int nodesWithProblem) throws IOException {
        Map<String, String> environment = new HashMap<>(server.environment(""));
        environment.put(ProblemEvents.VARIABLE, "gpu-7");
        return new ProblemEvents(environment, problems::forAnybody, _ -> nodesWithProblem);
    }

    private static void poll(ProblemEvents events, int fromSecond, int toSecond) throws InterruptedException {
        for (int second = fromSecond; second <= toSecond; second += 10) {
            events.poll(Instant.EPOCH.plusSeconds(second));
        }
    }

    @Test
    void aLastingProblemBecomesAnEventWithoutNamesOfContent() throws Exception {
        try (ProblemEvents events = events(1)) {
            current.addAll(List.of(PREFETCH, BYPASS));
            poll(events, 0, 50);
            assertThat(server.events()).isEmpty();

            poll(events, 60, 27 * 60);
            assertThat(server.events())
                    .map(event -> event.path("reason").asText())
                    .containsExactlyInAnyOrder("ContainerdNotSetUp", "PrefetchMissing");
            assertThat(server.events())
                    .map(JsonNode::toString)
                    .allMatch(event -> event.contains("\"name\":\"gpu-7\"") && !event.contains("gated"))
                    .anyMatch(event -> event.contains(BYPASS.text()));

            current.remove(BYPASS);
            poll(events, 27 * 60, 27 * 60);
            poll(events, 59 * 60, 59 * 60);
            assertThat(server.events()).hasSize(3);
            assertThat(server.requests("list") + server.requests("watch")).isZero();
        }
    }

    @Test
    void aProblemThatComesAndGoesGetsOneEvent() throws Exception {
        try (ProblemEvents events = events(1)) {
            for (int start = 0; start < 25 * 60; start += 120) {
                current.add(BYPASS);
                poll(events, start, start + 100);
                current.clear();
                poll(events, start + 110, start + 110);
            }
            assertThat(server.events()).hasSize(1);
        }
    }

    @Test
    void nodesThatShareAProblemSpreadTheirEvents() throws Exception {
        current.add(BYPASS);
        for (int node = 0; node < 100; node++) {
            try (ProblemEvents events = events(5_000)) {
                poll(events, 0, 80);
            }
        }
        assertThat(server.events()).as("2 in 100 are due by then").hasSizeLessThan(25);

        int before = server.events().size();
        try (ProblemEvents events = events(5_000)) {
            poll(events, 0, 1_070);
        }
        assertThat(server.events()).hasSize(before + 1);
    }

    @Test
    void aRefusalIsAProblemAndIsRetriedLater() throws Exception {
        try (ProblemEvents events = events(1)) {
            current.add(BYPASS);
            server.refuseOnce("POST", 403);
            poll(events, 0, 600);
            assertThat(server.events()).isEmpty();
            assertThat(events.problems()).singleElement().asString().contains("403");

            poll(events, 610, 1_300);
            assertThat(server.events()).hasSize(1);
            assertThat(events.problems()).isEmpty();
        }
    }
}
