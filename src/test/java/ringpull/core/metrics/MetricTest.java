package ringpull.core.metrics;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.BesideOthers;
import ringpull.EndToEnd;
import ringpull.GeneratedPage;
import ringpull.api.client.ControlClient;
import ringpull.core.config.Config;
import ringpull.core.tls.TestCertificates;
import ringpull.demo.NodeConfig;
import ringpull.demo.NodeProcess;
import ringpull.v1.StatusReply;

/** What a daemon exports, the table in the code, and the one in docs/reference/metrics.md are the same. */
@BesideOthers
class MetricTest {
    private static final Path ROOT = Path.of(System.getProperty("ringpull.root", "."));

    /** Exported only where the hardware or the kernel has what it takes. */
    private static final Predicate<Metric> OF_SOME_HOSTS =
            metric -> metric.id().startsWith("ringpull.rdma.") || metric.id().startsWith("ringpull.nvmeof.");

    private static final Pattern CALL = Pattern.compile("\\.(gauge|counter)\\(\\s*\"(ringpull\\.[^\"]*)\"");

    @Test
    void theListOfMetricsIsCurrent() throws IOException {
        GeneratedPage.check("docs/reference/metrics.md", """
            # Metrics

            %s
            [Alerts](status-and-alerts.md#alerts) describes how to collect them.

            | metric | type | unit | labels | meaning |
            |---|---|---|---|---|
            %s
            """.formatted(
                        GeneratedPage.NOTICE,
                        Arrays.stream(Metric.values()).map(MetricTest::row).collect(Collectors.joining("\n"))));
    }

    private static String row(Metric metric) {
        String labels = metric.labels().stream().map(label -> "`" + label + "`").collect(Collectors.joining(", "));
        return "| `" + metric.exported() + "` | " + metric.kind().type() + " | " + metric.unit() + " | "
                + (labels.isEmpty() ? "–" : labels) + " | " + metric.meaning() + " |";
    }

    @Test
    @EndToEnd
    void aDaemonThatHasDoneNothingExportsEveryMetricAndNoOther(@TempDir Path directory)
            throws IOException, InterruptedException {
        Config.Tls files = new TestCertificates(directory, "ring").member("demo", "a", Instant.now());
        NodeConfig config = NodeConfig.first(directory.resolve("a"), "a", List.of())
                .certificates(files.cert(), files.key(), files.ca());
        List<String> exported;
        try (NodeProcess daemon = NodeProcess.start(config)) {
            exported =
                    page(daemon).lines().filter(line -> line.startsWith("# ")).toList();
        }

        assertThat(exported)
                .containsExactlyInAnyOrderElementsOf(Arrays.stream(Metric.values())
                        .filter(OF_SOME_HOSTS.negate())
                        .flatMap(MetricTest::comments)
                        .toList());
    }

    /** A histogram has another metric beside it, the most of the last minutes. */
    private static Stream<String> comments(Metric metric) {
        Stream<String> own = Stream.of(
                "# HELP " + metric.exported() + " " + metric.meaning(),
                "# TYPE " + metric.exported() + " " + metric.kind().type());
        Stream<String> most = Stream.of(
                "# HELP " + metric.exported() + "_max " + metric.meaning(),
                "# TYPE " + metric.exported() + "_max gauge");
        return metric.kind() == Metric.Kind.HISTOGRAM ? Stream.concat(own, most) : own;
    }

    private static String page(NodeProcess daemon) throws IOException, InterruptedException {
        try (ControlClient asked = ControlClient.open(daemon.socket());
                HttpClient http = HttpClient.newHttpClient()) {
            String address = asked.status().getPortsList().stream()
                    .filter(port -> port.getName().equals("metrics"))
                    .map(StatusReply.Port::getAddress)
                    .findAny()
                    .orElseThrow();
            HttpRequest request = HttpRequest.newBuilder(URI.create("http://" + address + "/metrics"))
                    .build();
            return http.send(request, HttpResponse.BodyHandlers.ofString()).body();
        }
    }

    @Test
    void aClientThatSendsHalfARequestKeepsNobodyWaiting() throws IOException, InterruptedException {
        try (MetricsPage page = MetricsPage.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
                Socket slow =
                        new Socket(page.address().getAddress(), page.address().getPort());
                HttpClient http = HttpClient.newHttpClient()) {
            slow.getOutputStream().write("GET /metrics HTTP/1.1\r\nHost:".getBytes(StandardCharsets.US_ASCII));
            URI address = URI.create("http:/" + page.address() + "/metrics");
            HttpRequest request = HttpRequest.newBuilder(address)
                    .timeout(Duration.ofSeconds(60))
                    .build();

            assertThat(http.send(request, HttpResponse.BodyHandlers.ofString()).statusCode())
                    .isEqualTo(200);
        }
    }

    @Test
    void whetherTheNodeCanServeIsAPageOfItsOwn() throws IOException, InterruptedException {
        try (MetricsPage page = MetricsPage.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
                HttpClient http = HttpClient.newHttpClient()) {
            HttpRequest request = HttpRequest.newBuilder(URI.create("http:/" + page.address() + "/readyz"))
                    .build();
            HttpResponse<String> early = http.send(request, HttpResponse.BodyHandlers.ofString());
            page.notReady(Optional::empty);

            assertThat(early.statusCode()).isEqualTo(503);
            assertThat(early.body()).isEqualTo("the daemon is starting\n");
            assertThat(http.send(request, HttpResponse.BodyHandlers.ofString()).statusCode())
                    .isEqualTo(200);
        }
    }

    /** A name that the table lacks would keep a daemon from starting, and maybe only one with the hardware for it. */
    @Test
    void whatIsRegisteredByNameIsInTheTable() throws IOException {
        List<Metric> registered = new ArrayList<>();
        try (Stream<Path> files = Files.walk(ROOT.resolve("daemon/src/main/java"))) {
            for (Path file : files.filter(f -> f.toString().endsWith(".java")).toList()) {
                for (MatchResult call :
                        CALL.matcher(Files.readString(file)).results().toList()) {
                    Metric.Kind kind = Metric.Kind.valueOf(call.group(1).toUpperCase(Locale.ROOT));
                    registered.add(Metric.named(call.group(2), kind));
                }
            }
        }

        assertThat(registered)
                .doesNotHaveDuplicates()
                .containsAll(
                        Arrays.stream(Metric.values()).filter(OF_SOME_HOSTS).toList());
    }

    @Test
    void aNameOrAKindThatTheTableDoesNotKnowIsRefused() {
        Meters meters = new Meters(new SimpleMeterRegistry());

        assertThatThrownBy(() -> meters.gauge("ringpull.members.lively", this, test -> 1))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("ringpull.members.lively");
        assertThatThrownBy(() -> meters.counter("ringpull.members.live", this, test -> 1))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("no counter");
    }
}
