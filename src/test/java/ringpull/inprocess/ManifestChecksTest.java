package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpExchange;
import java.io.IOException;
import java.net.URI;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.Slow;
import ringpull.cli.Ran;
import ringpull.core.tls.TestCertificates;
import ringpull.demo.LocalServer;
import ringpull.inprocess.ChangingRegistry.Fault;
import ringpull.inprocess.ChangingRegistry.Image;
import ringpull.inprocess.ModelledClient.Kind;
import ringpull.transport.ReservedPort;

/** The registry decides about each manifest of a pull, with the request that the client would send. */
@Slow
class ManifestChecksTest extends ChangingRegistryFixture {
    private static final Image IMAGE = Image.of(1, true);
    private static final Image OTHER = Image.of(2, false);
    private static final String PLATFORM = IMAGE.manifests().getLast().digest().toString();

    private LocalNode start() throws IOException, InterruptedException {
        registry.push(APP, "v1", IMAGE);
        return ring.join(ring.config("n1").more(SquashfsFixture.USERS + registry.table()));
    }

    private void assertAllPull(LocalNode node, boolean hasLogin, boolean succeed)
            throws IOException, InterruptedException {
        Map<String, Boolean> results = new LinkedHashMap<>();
        results.put("user", userCommand(node, hasLogin, APP + ":v1").exitCode() == 0);
        results.put("command", command(node, hasLogin, APP + ":v1").exitCode() == 0);
        for (Kind kind : Kind.values()) {
            results.put(
                    kind.name(), through(node, kind, hasLogin).pull(APP, "v1").isPresent());
        }
        node.awaitIdle();
        assertThat(results).doesNotContainValue(!succeed);
    }

    private void countDownloads() {
        registry.rule((exchange, _) -> {
            exchange.getResponseHeaders().set("RateLimit-Limit", "100;w=21600");
            return false;
        });
    }

    private static boolean isDownload(HttpExchange exchange, String reference) {
        return exchange.getRequestMethod().equals("GET")
                && exchange.getRequestURI().getPath().matches(".*/manifests/(?:" + reference + ")");
    }

    private void failDownloads(String reference, int status) {
        registry.rule((exchange, token) -> {
            boolean fails = !token.login().isEmpty() && isDownload(exchange, reference);
            if (fails) {
                registry.refuse(exchange, status, "DENIED", "no downloads");
            }
            return fails;
        });
    }

    @ParameterizedTest
    @CsvSource({"false, false", "true, false", "false, true"})
    void aBlockedManifestOfAnIndexIsRefusedAlsoInALaterOutage(boolean countsDownloads, boolean isPrivate)
            throws Exception {
        LocalNode node = start();
        if (countsDownloads) {
            countDownloads();
        }
        if (isPrivate) {
            registry.privateRepositories.add(APP);
        }
        assertAllPull(node, isPrivate, true);

        registry.blocked.add(APP + "@" + PLATFORM);
        assertAllPull(node, isPrivate, false);

        registry.fail(Fault.NO_CONNECTION);
        assertAllPull(node, isPrivate, false);

        registry.fail(Fault.NONE);
        registry.blocked.clear();
        assertAllPull(node, isPrivate, true);
    }

    @ParameterizedTest
    @CsvSource({"true, 403, false", "true, 412, true", "false, 403, false", "false, 404, false", "false, 451, true"})
    void aRefusalOfOnlyTheDownloadFailsThePull(boolean isOfRoot, int status, boolean isPrivate) throws Exception {
        LocalNode node = start();
        if (isPrivate) {
            registry.privateRepositories.add(APP);
        }
        assertAllPull(node, isPrivate, true);

        failDownloads(isOfRoot ? "v1|" + IMAGE.root() : PLATFORM, status);

        assertAllPull(node, isPrivate, false);
    }

    @ParameterizedTest
    @ValueSource(ints = {400, 429, 503})
    void afterAnyOtherFailureOfTheDownloadTheHeadDecides(int status) throws Exception {
        LocalNode node = start();
        assertAllPull(node, false, true);
        registry.push(APP, "v2", OTHER);
        assertThat(command(node, false, APP + ":v2").exitCode()).isZero();
        failDownloads(".*", status);

        assertAllPull(node, false, true);

        registry.push(APP, "v1", OTHER);
        assertThat(command(node, false, APP + ":v1").out()).as("the moved tag").contains(OTHER.root());
    }

    private List<String> requestsOfPull(LocalNode node, Kind kind) throws IOException, InterruptedException {
        int before = registry.answers().size();
        ModelledClient client = through(node, kind, false);
        assertThat(client.pull(APP, "v1")).contains(IMAGE.root());
        assertThat(client.refusals).isEmpty();
        return registry.answers().stream()
                .skip(before)
                .map(answer -> answer.method() + " "
                        + answer.reference().replace(IMAGE.root(), "index").replace(PLATFORM, "platform"))
                .toList();
    }

    @ParameterizedTest
    @CsvSource({
        "CONTAINERD, false, HEAD v1; GET index; GET platform",
        "PODMAN, false, GET v1; GET platform",
        "CONTAINERD, true, HEAD v1; HEAD platform",
        "PODMAN, true, HEAD v1; HEAD platform"
    })
    void aCachedPullSendsItsOwnRequestsAndNoDownloadThatCounts(Kind kind, boolean countsDownloads, String expected)
            throws Exception {
        LocalNode node = start();
        if (countsDownloads) {
            countDownloads();
        }
        assertThat(command(node, false, APP + ":v1").exitCode()).isZero();

        assertThat(String.join("; ", requestsOfPull(node, kind))).isEqualTo(expected);
    }

    @Test
    void aWebPageInPlaceOfTheDownloadFailsThePull() throws Exception {
        LocalNode node = start();
        for (String reference : List.of(PLATFORM, "v1|" + IMAGE.root())) {
            registry.rule((_, _) -> false);
            assertAllPull(node, false, true);
            registry.rule((exchange, _) -> {
                boolean fails = isDownload(exchange, reference);
                if (fails) {
                    exchange.getResponseHeaders().set("Content-Type", "text/html");
                    LocalServer.send(exchange, 403, "<html>blocked</html>");
                }
                return fails;
            });

            assertThat(userCommand(node, false, APP + ":v1").exitCode())
                    .as(reference)
                    .isNotZero();
            assertThat(command(node, false, APP + ":v1").exitCode())
                    .as(reference)
                    .isNotZero();
        }
    }

    @Test
    void aGatewayPassesTheDownloadOn() throws Exception {
        registry.push(APP, "v1", IMAGE);
        TestCertificates certificates = new TestCertificates(temp, "ca");
        registry.present(certificates.issue("registry", "IP:127.0.0.1"));
        var _ = ring.join(ring.config("gate").more(registry.table("ca = '" + certificates.ca() + "'")));
        try (ReservedPort closed = new ReservedPort("127.0.0.1")) {
            String table =
                    GatewayFixture.table(ChangingRegistry.NAME, URI.create("https://127.0.0.1:" + closed.number()));
            LocalNode node = ring.join(ring.config("n1").more(SquashfsFixture.USERS + table));
            ring.awaitSettled();
            for (boolean isBlocked : List.of(false, true)) {
                failDownloads(isBlocked ? PLATFORM : "none", 403);
                ModelledClient containerd = through(node, Kind.CONTAINERD, false);
                assertThat(containerd
                                .send(node.mirror(), "HEAD", APP, "manifests/v1")
                                .status())
                        .isEqualTo(200);
                assertThat(containerd
                                .send(node.mirror(), "GET", APP, "manifests/" + IMAGE.root())
                                .status())
                        .isEqualTo(200);

                assertThat(containerd
                                        .send(node.mirror(), "GET", APP, "manifests/" + PLATFORM)
                                        .status()
                                != 200)
                        .isEqualTo(isBlocked);
                for (Ran ran : List.of(command(node, false, APP + ":v1"), userCommand(node, false, APP + ":v1"))) {
                    assertThat(ran.exitCode() != 0).as("%s", ran).isEqualTo(isBlocked);
                }
            }
        }
    }

    @Test
    void aHeadDoesNotEndTheRefusalOfADownload() throws Exception {
        LocalNode node = start();
        assertThat(pull(node, APP, "v1")).isPresent();
        failDownloads(IMAGE.root(), 412);
        assertThat(pull(node, APP, "v1")).isEmpty();
        assertThat(resolve(node.mirror(), node, false))
                .as("a node whose containerd has the image")
                .isEqualTo(200);

        registry.fail(Fault.NO_CONNECTION);

        assertThat(pull(node, APP, "v1")).isEmpty();
    }

    @Test
    void aBlockedPushDoesNotWithdrawTheImageThatItsTagNamedBefore() throws Exception {
        LocalNode node = start();
        assertThat(pull(node, APP, "v1")).isPresent();
        registry.blocked.add(APP + "@" + registry.push(APP, "v1", OTHER).root());
        assertThat(pull(node, APP, "v1")).isEmpty();

        registry.fail(Fault.NO_CONNECTION);

        assertThat(pull(node, APP, IMAGE.root())).isPresent();
        assertThat(pull(node, APP, "v1")).isEmpty();
    }

    @Test
    void aBlockedPublicImageIsNotCalledPrivate() throws Exception {
        LocalNode node = start();
        assertThat(pull(node, APP, "v1")).isPresent();
        registry.rule((exchange, _) -> {
            registry.refuse(exchange, 412, "DENIED", "blocked");
            return true;
        });

        ModelledClient.Response refusal =
                through(node, Kind.CONTAINERD, false).send(node.mirror(), "GET", APP, "manifests/" + PLATFORM);

        assertThat(refusal.body()).contains("answered 412").doesNotContain("private");
    }

    @Test
    void aBlockedPrivateManifestIsNoExpiredToken() throws Exception {
        LocalNode node = start();
        registry.privateRepositories.add(APP);
        registry.blocked.add(APP + "@" + PLATFORM);
        ModelledClient containerd = through(node, Kind.CONTAINERD, true);

        assertThat(containerd.pull(APP, "v1")).isEmpty();

        assertThat(containerd.refusals).map(ModelledClient.Response::status).containsExactly(401, 403);
    }

    /** All that containerd sends for an image that it has. */
    private int resolve(URI server, LocalNode node, boolean hasLogin) throws IOException, InterruptedException {
        return through(node, Kind.CONTAINERD, hasLogin)
                .send(server, "HEAD", APP, "manifests/v1")
                .status();
    }

    /** Counts all requests, also those for challenges and tokens. */
    private int requestsOf(Callable<?> pull) throws Exception {
        AtomicInteger requests = new AtomicInteger();
        registry.rule((_, _) -> requests.incrementAndGet() < 0);
        assertThat(pull.call()).isIn(200, Optional.of(IMAGE.root()));
        return requests.get();
    }

    @Test
    void aCachedPublicPullSendsNoMoreRequestsThanADirectOne() throws Exception {
        LocalNode node = start();
        assertThat(pull(node, APP, "v1")).isPresent();

        for (Kind kind : Kind.values()) {
            assertThat(requestsOf(() -> through(node, kind, false).pull(APP, "v1")))
                    .as("%s", kind)
                    .isLessThan(requestsOf(() -> directly("n1", kind, false).pull(APP, "v1")));
        }
        assertThat(requestsOf(() -> resolve(node.mirror(), node, false)))
                .as("if containerd has the image")
                .isLessThanOrEqualTo(requestsOf(() -> resolve(registry.url(), node, false)));
    }

    @Test
    void aPrivateImageThatContainerdHasCostsTheNodesAttemptOnceAMinute() throws Exception {
        LocalNode node = start();
        registry.privateRepositories.add(APP);

        assertThat(requestsOf(() -> resolve(node.mirror(), node, true)))
                .as("the node's challenge, token and refusal, and the client's token and answer")
                .isEqualTo(5);
        assertThat(requestsOf(() -> resolve(node.mirror(), node, true))).isEqualTo(2);
    }

    @Test
    void aFirstPrivatePullDownloadsEachManifestOnce() throws Exception {
        LocalNode node = start();
        registry.privateRepositories.add(APP);

        assertThat(through(node, Kind.CONTAINERD, true).pull(APP, "v1")).contains(IMAGE.root());

        assertThat(registry.answers())
                .filteredOn(answer -> answer.method().equals("GET") && answer.status() < 300)
                .map(answer -> answer.reference())
                .containsOnlyOnce(IMAGE.root(), PLATFORM);
    }

    /** As public.ecr.aws does. */
    @ParameterizedTest
    @ValueSource(ints = {401, 403})
    void aUserPullsFromARegistryThatRefusesHeadsOfBlobs(int status) throws Exception {
        LocalNode node = start();
        AtomicInteger heads = new AtomicInteger();
        registry.rule((exchange, _) -> {
            boolean fails = exchange.getRequestMethod().equals("HEAD")
                    && exchange.getRequestURI().getPath().contains("/blobs/");
            if (fails) {
                heads.incrementAndGet();
                registry.refuse(exchange, status, "DENIED", "no");
            }
            return fails;
        });

        assertThat(userCommand(node, false, APP + ":v1").exitCode()).isZero();

        heads.set(0);
        registry.push(APP, "v2", OTHER);
        assertThat(userCommand(node, false, APP + ":v2").exitCode()).isZero();
        assertThat(heads).hasValue(0);
    }

    @Test
    void aRefusedTokenIsRequestedOnce() throws Exception {
        LocalNode node = start();
        AtomicInteger requests = new AtomicInteger();
        registry.rule((exchange, _) -> {
            requests.incrementAndGet();
            boolean isToken = exchange.getRequestURI().getPath().equals("/token");
            if (isToken) {
                registry.refuse(exchange, 403, "DENIED", "log in");
            }
            return isToken;
        });

        assertThat(node.send("HEAD", "/v2/" + APP + "/manifests/v1?ns=" + ChangingRegistry.NAME)
                        .statusCode())
                .isEqualTo(401);

        assertThat(requests).as("the challenge and the token").hasValue(2);
    }
}
