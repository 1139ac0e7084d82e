package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.Slow;
import ringpull.inprocess.ChangingRegistry.Fault;
import ringpull.inprocess.ChangingRegistry.Image;
import ringpull.inprocess.ModelledClient.Kind;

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

    private void failDownloads(String reference, int status) {
        registry.rule((exchange, token) -> {
            boolean fails = !token.login().isEmpty()
                    && exchange.getRequestMethod().equals("GET")
                    && exchange.getRequestURI().getPath().matches(".*/manifests/(?:" + reference + ")");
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
