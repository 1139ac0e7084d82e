package ringpull.e2e.comparison;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.base.Throwables;
import com.google.common.io.MoreFiles;
import com.google.common.io.RecursiveDeleteOption;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.BesideOthers;
import ringpull.LongRun;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Tasks;
import ringpull.demo.Programs;
import ringpull.e2e.Cluster;
import ringpull.e2e.NeedsPrograms;
import ringpull.e2e.NeedsRoot;
import ringpull.e2e.Python;
import ringpull.e2e.comparison.Disturbance.Moment;
import ringpull.origin.OriginContract;
import ringpull.origin.hub.ModelHub;
import ringpull.transport.Await;

/**
 * A load that succeeds directly must succeed through a ring, with the same files. The system properties {@code ringpull.rows} and
 * {@code ringpull.clients} are regular expressions that select a part of the table.
 */
@NeedsRoot
@NeedsPrograms({
    Python.PROGRAM,
    Python.OLD_PROGRAM,
    "huggingface-cli-0.36",
    "huggingface-cli-1.10",
    "llama-completion",
    "containerd",
    "curl"
})
@BesideOthers
class ComparisonTest {
    private static final List<Row> SAMPLE = List.of(
            new Row(Disturbance.LONG_PAUSE, Moment.MID_FILE),
            new Row(Disturbance.HOLDER_DIES, Moment.MID_FILE),
            new Row(Disturbance.RESTART, Moment.MID_FILE));

    /** The cells that may fail through a ring. */
    private static final List<Excepted> EXCEPTIONS = List.of(new Excepted(
            new Row(Disturbance.CRASH, Moment.MID_FILE),
            EnumSet.complementOf(EnumSet.of(Client.XET, Client.CONTAINERD, Client.PULL_TO)),
            "most loaders do not resume a response that is cut, and the others retry for only seconds"));

    @TempDir
    Path temp;

    private record Row(Disturbance disturbance, Moment moment) {
        @Override
        public String toString() {
            return disturbance + "/" + moment;
        }
    }

    private record Excepted(Row row, Set<Client> clients, String reason) {}

    /** Rust's client takes over a minute to build, so only the whole table has it. */
    @Test
    void sample() throws Exception {
        compare(SAMPLE.stream(), Stream.of(Client.values()).filter(client -> client != Client.RUST), 1);
    }

    @Test
    @LongRun
    @NeedsPrograms("hf-hub-load")
    void wholeTable() throws Exception {
        compare(
                Stream.of(Disturbance.values())
                        .flatMap(disturbance -> Stream.of(Moment.values()).map(moment -> new Row(disturbance, moment))),
                Stream.of(Client.values()),
                2);
    }

    @ParameterizedTest
    @EnumSource
    void workload(Workload workload) throws Exception {
        Workload.Result direct = workload.run(temp.resolve("direct"), true);
        Workload.Result ring = workload.run(temp.resolve("ring"), false);

        System.out.println(workload + ": directly " + direct + ", through the ring " + ring);
        assertThat(ring.hash()).isEqualTo(direct.hash());
        assertThat(ring.bytesAtProgress()).isLessThan((workload.mebibytes() << 20) * 3 / 4);
        assertThat(ring.bytes()).isLessThan((long) (direct.bytes() * (workload == Workload.PARQUET ? 1.6 : 1.2)));
    }

    /** hf_transfer requests its ranges only when a first GET has its headers, which at a node is after the whole download. */
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aPushDuringALoad(boolean isDirect) throws Exception {
        byte[] weights = OriginContract.random(Client.HF_TRANSFER.sizeBytes);
        String commit = "f".repeat(40);
        try (Trial trial = new Trial(temp);
                HttpClient http = HttpClient.newBuilder()
                        .version(HttpClient.Version.HTTP_1_1)
                        .build()) {
            OriginFaults origin = new OriginFaults();
            URI endpoint = serveSlowly(trial, weights, origin, isDirect);
            Future<Programs.Outcome> load =
                    start(trial, "huggingface-cli-0.36", endpoint, 1, "HF_HUB_ENABLE_HF_TRANSFER=1");
            Await.until(
                    "the middle of the file",
                    Cluster.CEILING,
                    () -> origin.effects().contains(OriginFaults.Effect.SLOWED));

            trial.hub.push(commit, "weights", new byte[weights.length]);
            HttpRequest head = HttpRequest.newBuilder(endpoint.resolve("/" + ModelHub.MODEL + "/resolve/main/weights"))
                    .HEAD()
                    .build();
            Await.until(
                    "the branch has moved",
                    () -> http.send(head, HttpResponse.BodyHandlers.discarding())
                            .headers()
                            .allValues("x-repo-commit")
                            .contains(commit));
            origin.fullSpeed();

            assertThat(Python.result(load.get())).isEqualTo(Digest.of(weights).hex());
        }
    }

    /** The fault cuts all twelve responses: the hub's connections close, or the daemon is killed and starts again. */
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void twelveLoadersOnOneHost(boolean isDirect) throws Exception {
        byte[] weights = OriginContract.random(24 << 20);
        try (Trial trial = new Trial(temp)) {
            OriginFaults origin = new OriginFaults();
            URI endpoint = serveSlowly(trial, weights, origin, isDirect);
            Path paused = Files.createFile(temp.resolve("paused"));
            Future<Programs.Outcome> loads = start(trial, Python.PROGRAM, endpoint, 12);
            Await.until("all loaders have bytes", Cluster.CEILING, () -> {
                try (Stream<Path> files = Files.walk(temp.resolve("home"))) {
                    return files.filter(file -> file.toString().endsWith(".incomplete")
                                            && file.toFile().length() > 0)
                                    .count()
                            == 12;
                }
            });

            if (isDirect) {
                origin.cut();
            } else {
                Cluster.signal(trial.own(), "KILL");
                Await.until("the daemon exits", () -> !trial.own().isAlive());
                trial.launch(trial.own().config(), List.of());
            }
            origin.fullSpeed();
            Files.delete(paused);

            assertThat(Python.result(loads.get())).isEqualTo(Digest.of(weights).hex());
        }
    }

    /** Returns the loaders' endpoint. The hub slows down after two thirds of the file. */
    private static URI serveSlowly(Trial trial, byte[] weights, OriginFaults origin, boolean isDirect)
            throws IOException, InterruptedException {
        trial.hub.with("weights", weights).filter(origin);
        origin.slowFromOffset(weights.length * 2L / 3);
        if (isDirect) {
            return trial.hub.url();
        }
        trial.startRing();
        return trial.own().mirror();
    }

    /** Loads the weights into several caches at once, and prints their hashes without repeats. A resume waits while "paused" exists. */
    private Future<Programs.Outcome> start(
            Trial trial, String installation, URI endpoint, int loaders, String... variables) throws IOException {
        Path home = Files.createDirectory(temp.resolve("home"));
        String program = """
            import concurrent.futures, hashlib, huggingface_hub.file_download as module, os, time
            get = module.http_get
            def get_unless_paused(*arguments, **named):
                while named.get('resume_size') and os.path.exists('%s/paused'):
                    time.sleep(0.05)
                get(*arguments, **named)
            module.http_get = get_unless_paused
            def load(number):
                path = hf_hub_download('%s', 'weights', cache_dir=f'%s/{number}')
                return hashlib.sha256(open(path, 'rb').read()).hexdigest()
            print(*set(concurrent.futures.ThreadPoolExecutor(12).map(load, range(%d))))
            """.formatted(temp, ModelHub.MODEL, home, loaders);
        String[] all = Stream.concat(Stream.of(variables), Stream.of("HF_HUB_DISABLE_XET=1"))
                .toArray(String[]::new);
        Future<Programs.Outcome> run =
                Tasks.start("loaders", () -> Python.run(installation, home, endpoint, program, all));
        trial.atEnd(() -> run.cancel(true));
        return run;
    }

    @Test
    void theManualListsTheExceptions() throws IOException {
        String page =
                Files.readString(Path.of(System.getProperty("ringpull.root", "."), "docs/reference/what-is-tested.md"));
        assertThat(EXCEPTIONS).allMatch(exception -> page.contains(exception.reason()));
    }

    private static <T> List<T> selected(Stream<T> all, String property) {
        Pattern pattern = Pattern.compile(System.getProperty(property, ""));
        List<T> selected =
                all.filter(one -> pattern.matcher(one.toString()).find()).toList();
        assertThat(selected).as(property).isNotEmpty();
        return selected;
    }

    private void compare(Stream<Row> allRows, Stream<Client> allClients, int rowsAtOnce) throws Exception {
        List<Client> clients = selected(allClients, "ringpull.clients");
        // A client that is broken would fail in both runs, and so pass every row.
        try (Trial trial = new Trial(Files.createDirectory(temp.resolve("undisturbed")))) {
            trial.add(clients, true);
            trial.startLoads();
            for (Load load : trial.loads) {
                assertThat(load.verifiedOutcome().exit())
                        .as("%s: %s", load.client, load.outcome())
                        .isZero();
            }
        }
        try (ExecutorService threads = Executors.newFixedThreadPool(rowsAtOnce)) {
            List<Future<List<String>>> rows = selected(allRows, "ringpull.rows").stream()
                    .map(row -> threads.submit(() -> failures(row, clients)))
                    .toList();
            List<String> failures = Tasks.results(rows, Tasks::asIOException).stream()
                    .flatMap(List::stream)
                    .toList();
            assertThat(String.join("\n\n", failures)).isEmpty();
        }
    }

    private List<String> failures(Row row, List<Client> clients) throws IOException {
        Path folder = Files.createTempDirectory(temp, "");
        List<String> failures = new ArrayList<>();
        try (Trial trial = new Trial(folder)) {
            if (row.disturbance.affectsDirectRun(row.moment)) {
                trial.add(clients, true);
            }
            trial.add(clients, false);
            row.disturbance.run(trial, row.moment);
            trial.finishLoads();
            Set<Client> failedDirectly = EnumSet.noneOf(Client.class);
            Set<Client> failedInRing = EnumSet.noneOf(Client.class);
            for (Load load : trial.loads) {
                Programs.Outcome outcome = load.verifiedOutcome();
                if (outcome.exit() == 0) {
                    assertProtocol(row, load, outcome.output());
                } else {
                    (load.isDirect ? failedDirectly : failedInRing).add(load.client);
                    if (!failedDirectly.contains(load.client) && !isExcepted(row, load.client)) {
                        failures.add(row + ": " + load.client + " fails only through the ring:\n"
                                + tail(outcome.output(), 5));
                    }
                }
            }
            System.out.println(row + ": failed directly " + failedDirectly + ", through the ring " + failedInRing);
            if (!failures.isEmpty()) {
                failures.add(row + ": the daemon's log ends with\n"
                        + tail(Files.readString(trial.own().log()), 12));
            }
        } catch (Exception | AssertionError e) {
            failures.add(row + ": " + Throwables.getStackTraceAsString(e));
            System.out.println(failures.getLast()); // the table may take another half hour
            return failures;
        }
        MoreFiles.deleteRecursively(folder, RecursiveDeleteOption.ALLOW_INSECURE); // all rows together write 10 GB
        return failures;
    }

    private static void assertProtocol(Row row, Load load, String output) {
        if (load.client == Client.HF_TRANSFER) {
            assertThat(output).contains("used: hf_transfer");
        } else if (load.client == Client.XET && row.disturbance != Disturbance.FULL_STORE) {
            assertThat(output.contains("used: hf_xet"))
                    .as(load.model.name + " has used Xet")
                    .isEqualTo(!load.isDirect);
        }
    }

    private static boolean isExcepted(Row row, Client client) {
        return EXCEPTIONS.stream()
                .anyMatch(exception -> exception.row.equals(row) && exception.clients.contains(client));
    }

    private static String tail(String text, int lines) {
        return text.lines().skip(Math.max(0, text.lines().count() - lines)).collect(Collectors.joining("\n"));
    }
}
