package ringpull.demo;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;
import ringpull.BesideOthers;
import ringpull.EndToEnd;
import ringpull.LongRun;
import ringpull.transport.Await;

@EndToEnd
@BesideOthers
class DemoTest {
    @Test
    void theResultIsOneLineOfJson() {
        DemoReport report = new DemoReport(
                List.of(
                        new DemoReport.Node("node-1", Duration.ofMillis(500), 1000, 0, true),
                        new DemoReport.Node("node-2", Duration.ofMillis(200), 0, 1000, true)),
                1000,
                1000,
                "builtin",
                Duration.ofMillis(1250),
                Optional.empty(),
                List.of());

        assertThat(report.json())
                .isEqualTo("{\"nodes\":2,\"image_bytes\":1000,\"origin_bytes\":1000,\"peer_bytes\":1000,"
                        + "\"verified\":true,\"client\":\"builtin\",\"seconds\":1.25}");
        assertThat(report.table()).hasSize(3).last().asString().contains("node-2", "0.20", "1000 B", "yes");
    }

    @Test
    void theSummaryComparesSecondsAndCopiesAndNamesTheLimit() {
        DemoReport report = new DemoReport(
                List.of(new DemoReport.Node("node-1", Duration.ofMillis(500), 1000, 0, true)),
                1000,
                1050,
                "builtin",
                Duration.ofMillis(1250),
                Optional.of(new DemoReport.Direct(Duration.ofSeconds(4), 3000, 20_000_000)),
                List.of());

        assertThat(String.join("\n", report.summary()))
                .containsPattern("without Ringpull +4.00 +3.00\nwith Ringpull +1.25 +1.05\n")
                .contains("The demo itself limits its registry to 160 Mbit/s");
        assertThat(report.json())
                .endsWith(
                        "\"seconds\":1.25,\"direct_seconds\":4.0,\"direct_origin_bytes\":3000,\"origin_limit_bytes_per_second\":20000000}");
    }

    @Test
    @LongRun
    void threeCopiesLeaveTheRegistryWithoutRingpullAndFewerWithIt(@TempDir Path temp) throws IOException {
        StringWriter output = new StringWriter();

        int exit = new CommandLine(new DemoCommand(temp))
                .setOut(new PrintWriter(output))
                .setErr(new PrintWriter(output))
                .execute("--size", "16", "--json");

        assertThat(exit).as(output.toString()).isZero();
        JsonNode result =
                new ObjectMapper().readTree(output.toString().lines().toList().getLast());
        long imageBytes = result.get("image_bytes").asLong();
        assertThat(result.get("direct_origin_bytes").asLong()).isEqualTo(3 * imageBytes);
        assertThat(result.get("origin_bytes").asLong()).isBetween(imageBytes, 2 * imageBytes);
        assertThat(result.get("verified").asBoolean()).isTrue();
        assertThat(temp).isEmptyDirectory();
    }

    /** The launcher ignores a failed rehearsal, which would only make the first pull slower. */
    @Test
    @LongRun
    void theRehearsalPullsWithTokensRedirectsAndALogin(@TempDir Path temp) throws Exception {
        try (Cleanup cleanup = new Cleanup()) {
            DemoOrigin origin =
                    DemoOrigin.sample(temp.resolve("image"), 1 << 20, Optional.of(temp.resolve("ca.pem")), cleanup);
            DemoRing ring = DemoRing.start(
                    temp, origin, new DemoClients(origin, true, _ -> {}), Optional.empty(), cleanup, _ -> {});

            new Rehearsal(temp.resolve("rehearsal"), origin, ring).run();

            assertThat(origin.counter().orElseThrow().requests())
                    .anyMatch(request ->
                            request.path().startsWith("/v2/private/alone/blobs/") && request.bytes() > 1 << 20);
            assertThat(ring.nodes().getLast().received("peer")).isGreaterThan(2 << 20);
            assertThat(ring.nodes())
                    .filteredOn(node -> node.daemon().isAlive())
                    .containsExactly(ring.nodes().getLast());
        }
    }

    @Test
    void reportsSingleUnverifiedNode() {
        DemoReport report = new DemoReport(
                List.of(new DemoReport.Node("node-1", Duration.ZERO, 0, 0, false)),
                0,
                0,
                "builtin",
                Duration.ZERO,
                Optional.empty(),
                List.of("node-1 has wrong content"));

        assertThat(report.json()).contains("\"verified\":false");
        assertThat(report.table()).last().asString().contains("NO");
    }

    @Test
    void whatWasStartedLastIsStoppedFirstAndOnce() {
        List<String> stopped = new ArrayList<>();
        Cleanup cleanup = new Cleanup();
        cleanup.add(() -> stopped.add("registry"));
        cleanup.add(() -> stopped.add("daemon"));

        cleanup.close();
        cleanup.close();

        assertThat(stopped).containsExactly("daemon", "registry");
    }

    @Test
    void whatStartsTooLateIsStoppedAtOnce() {
        List<String> stopped = new ArrayList<>();
        Cleanup cleanup = new Cleanup();
        cleanup.close();

        assertThatThrownBy(() -> cleanup.add(() -> stopped.add("late"))).isInstanceOf(IllegalStateException.class);
        assertThat(stopped).containsExactly("late");
    }

    @Test
    void aFailureAmongManyIsThrownAfterAllHaveEnded() {
        List<String> ended = new ArrayList<>();
        List<Callable<String>> tasks = List.of(
                () -> {
                    throw new IOException("the first failed");
                },
                () -> {
                    ended.add("the second");
                    return "fine";
                });

        assertThatThrownBy(() -> DemoRing.atOnce(tasks))
                .isInstanceOf(IOException.class)
                .hasMessage("the first failed");
        assertThat(ended).containsExactly("the second");
    }

    @Test
    void wrongOptionsAreWrongUsage() {
        assertThat(run("--size", "0")).isEqualTo(2);
        assertThat(run("--image", "no such:::reference")).isEqualTo(2);
        assertThat(run("--unknown")).isEqualTo(2);
    }

    @Test
    void aFailureIsExitCode1WithTheReason() {
        StringWriter errors = new StringWriter();

        int exit = new CommandLine(new DemoCommand(Path.of("/nonexistent")))
                .setErr(new PrintWriter(errors))
                .execute("--json");

        assertThat(exit).isEqualTo(1);
        assertThat(errors.toString()).startsWith("ringpull demo: cannot create a directory in /nonexistent");
    }

    @Test
    @LongRun
    void serveLeavesTheRingRunningUntilASignal(@TempDir Path temp) throws Exception {
        Path log = temp.resolve("log");
        ProcessBuilder command = new ProcessBuilder(NodeProcess.command(List.of("demo", "--serve", "--size", "1")))
                .redirectErrorStream(true)
                .redirectOutput(log.toFile());
        command.environment().put("TMPDIR", temp.toString());
        Process demo = command.start();
        List<ProcessHandle> daemons;
        try (HttpClient http = HttpClient.newHttpClient()) {
            Await.until(
                    "the demo to serve",
                    Duration.ofMinutes(3),
                    () -> !demo.isAlive() || Files.readString(log).contains("Ctrl-C"));
            Matcher address = Pattern.compile("status page of node-3: (\\S+)").matcher(Files.readString(log));
            assertThat(address.find()).as(Files.readString(log)).isTrue();
            assertThat(http.send(
                                    HttpRequest.newBuilder(URI.create(address.group(1)))
                                            .build(),
                                    HttpResponse.BodyHandlers.ofString())
                            .body())
                    .contains("node-3 (this node)", "node-1, node-2, node-3");
            daemons = demo.children().toList();
        } finally {
            demo.destroy();
            assertThat(demo.waitFor(Duration.ofMinutes(1))).isTrue();
        }
        assertThat(daemons).hasSizeGreaterThanOrEqualTo(3).noneMatch(ProcessHandle::isAlive);
        assertThat(temp).isDirectoryNotContaining("glob:**/ringpull-demo-*");
    }

    private static int run(String... arguments) {
        StringWriter output = new StringWriter();
        return new CommandLine(new DemoCommand())
                .setOut(new PrintWriter(output))
                .setErr(new PrintWriter(output))
                .execute(arguments);
    }
}
