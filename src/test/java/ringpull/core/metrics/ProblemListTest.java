package ringpull.core.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import ringpull.core.metrics.ProblemList.Kind;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;

/** The list of problems, and the pages and the log that show it. */
class ProblemListTest {
    private final ProblemList problems = new ProblemList();
    private final List<Problem> current = new ArrayList<>();
    private final List<String> warnings = new ArrayList<>();
    private final List<String> ends = new ArrayList<>();

    @Test
    void readinessAndTheMetricShowTheListWithoutMakingTheNodeUnready() throws Exception {
        try (MetricsPage page = MetricsPage.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))) {
            page.notReady(Optional::empty);
            page.meters()
                    .problems()
                    .watch(
                            Kind.ORIGIN,
                            () -> List.of(
                                    new Problem(ProblemType.OTHER, "one", "one: fix it"),
                                    new Problem(ProblemType.OTHER, "two", "two: fix it")));
            page.meters().problems().watch(Kind.RING, () -> {
                throw new IllegalStateException("hf://org/gated");
            });
            page.meters()
                    .problems()
                    .watch(
                            Kind.CLIENT,
                            () -> List.of(new Problem(ProblemType.CONFIG_PATH, "three: set containerd.force=true")));

            HttpResponse<String> ready = get(page, "/readyz");

            assertThat(ready.statusCode()).isEqualTo(200);
            assertThat(ready.body().lines())
                    .containsExactly(
                            "ready",
                            "problem: client (three: set containerd.force=true)",
                            "problem: ring (see ringpull status)",
                            "problem: origin (see ringpull status)",
                            "problem: origin (see ringpull status)");
            assertThat(get(page, "/metrics").body().lines())
                    .contains(
                            "ringpull_problems{kind=\"origin\"} 2.0",
                            "ringpull_problems{kind=\"client\"} 1.0",
                            "ringpull_problems{kind=\"store\"} 0.0");
        }
    }

    private static HttpResponse<String> get(MetricsPage page, String path) throws Exception {
        try (HttpClient http = HttpClient.newHttpClient()) {
            return http.send(
                    HttpRequest.newBuilder(URI.create("http:/" + page.address() + path))
                            .build(),
                    HttpResponse.BodyHandlers.ofString());
        }
    }

    @Test
    void aProblemIsOneLineWithoutCredentials() {
        problems.watch(
                Kind.ORIGIN,
                () -> List.of(
                        new Problem(ProblemType.OTHER, "url", "https://user:hunter2@host/a?sig=hunter2 said\nready")));

        assertThat(problems.all()).singleElement().asString().contains("host/a").doesNotContain("hunter2", "\n");
    }

    @Test
    void aCheckThatFailsIsAProblemAndHidesNoOther() {
        problems.watch(Kind.STORE, () -> {
            throw new IllegalStateException("closed");
        });
        problems.watch(Kind.STORE, () -> List.of(new Problem(ProblemType.OTHER, "full", "full")));

        assertThat(problems.all()).hasSize(2).contains("full").anyMatch(problem -> problem.contains("closed"));
    }

    @Test
    void manyProblemsOfOneKindHideNoOtherKind() {
        problems.watch(
                Kind.RING,
                () -> IntStream.range(0, 150)
                        .mapToObj(node -> new Problem(ProblemType.OTHER, String.valueOf(node), "node-" + node))
                        .toList());
        problems.watch(Kind.STORE, () -> List.of(new Problem(ProblemType.OTHER, "full", "full")));

        assertThat(problems.all()).hasSize(102).endsWith("full").anyMatch(problem -> problem.endsWith(": 50"));
    }

    @Test
    void theLogWarnsOnceADayAlthoughDetailsChangeOrTheProblemPauses() {
        try (ProblemLog log = log()) {
            poll(
                    log,
                    0,
                    new Problem(
                            ProblemType.OTHER, "registry", "the registry a.example is not mirrored (timeout): fix it"));
            poll(
                    log,
                    3,
                    new Problem(
                            ProblemType.OTHER, "registry", "the registry a.example is not mirrored (refused): fix it"));
            poll(log, 6);
            poll(
                    log,
                    30,
                    new Problem(
                            ProblemType.OTHER, "registry", "the registry a.example is not mirrored (timeout): fix it"));
            assertThat(warnings).hasSize(1);

            poll(
                    log,
                    86_400,
                    new Problem(
                            ProblemType.OTHER, "registry", "the registry a.example is not mirrored (timeout): fix it"));
            assertThat(warnings).hasSize(2);
            assertThat(ends).isEmpty();
        }
    }

    @Test
    void theLogTellsProblemsApartAndSaysWhenOneHasEnded() {
        try (ProblemLog log = log()) {
            poll(
                    log,
                    0,
                    new Problem(
                            ProblemType.OTHER,
                            "alone",
                            "this node: alone in the ring, because seed a does not answer"));
            poll(log, 3, new Problem(ProblemType.OTHER, "port", "this node: its data port is closed: open it"));
            poll(log, 61, new Problem(ProblemType.OTHER, "port", "this node: its data port is closed: open it"));
            assertThat(warnings).hasSize(2);
            assertThat(ends).containsExactly(warnings.getFirst());

            poll(
                    log,
                    64,
                    new Problem(
                            ProblemType.OTHER,
                            "alone",
                            "this node: alone in the ring, because seed a does not answer"));
            assertThat(warnings).hasSize(3);
        }
    }

    @Test
    void aShortOutageOfAnOriginIsNotLogged() {
        problems.watch(Kind.ORIGIN, () -> current);
        Problem problem =
                new Problem(ProblemType.OTHER, "registry", "the registry a.example is not mirrored (timeout): fix it");
        try (ProblemLog log = new ProblemLog(problems, warnings::add, ends::add)) {
            poll(log, 0, problem);
            poll(log, 3);
            poll(log, 6, problem);
            poll(log, 63, problem);
            assertThat(warnings).isEmpty();

            poll(log, 66, problem);
            assertThat(warnings).containsExactly(problem.text());
        }
    }

    @Test
    void onlyTheIdIdentifiesAProblem() {
        try (ProblemLog log = log()) {
            poll(log, 0, new Problem(ProblemType.OTHER, "expiry", "the certificate expires in 5 hours: renew it"));
            poll(log, 3, new Problem(ProblemType.OTHER, "expiry", "the certificate expires in 4 hours: renew it"));
            assertThat(warnings).hasSize(1);

            poll(log, 6, new Problem(ProblemType.CONFIG_PATH, "containerd does not use the mirror: no config_path"));
            poll(log, 9, new Problem(ProblemType.CRI_DISABLED, "containerd does not use the mirror: CRI is disabled"));
            assertThat(warnings).hasSize(3);
        }
    }

    @Test
    void aPublicProblemKeepsItsTextWhileThatChanges() {
        AtomicInteger calls = new AtomicInteger();
        problems.watch(
                Kind.STORE,
                () -> List.of(new Problem(ProblemType.STORE_SMALL, calls.incrementAndGet() + " bytes are free")));

        assertThat(problems.forAnybody().getFirst().text()).isPresent();
    }

    private ProblemLog log() {
        problems.watch(Kind.RING, () -> current);
        return new ProblemLog(problems, warnings::add, ends::add);
    }

    private void poll(ProblemLog log, long seconds, Problem... now) {
        current.clear();
        current.addAll(List.of(now));
        var _ = log.poll(Instant.EPOCH.plusSeconds(seconds));
    }
}
