package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpExchange;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.Test;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.origin.OriginContract;
import ringpull.origin.hub.ModelHub;
import ringpull.transport.Await;

/** The requests that a ring sends to the hub, and what happens at the hub's rate limit. */
class HubLimitsTest extends HubRingFixture {
    private static final int LIMIT_SECONDS = 200;

    private void limitAnonymousRequests() {
        hub.rule(exchange -> isAnonymous(exchange) && limit(exchange));
    }

    private static boolean isAnonymous(HttpExchange exchange) {
        return !exchange.getRequestHeaders().containsKey("Authorization");
    }

    /** Answers with 429, and returns true, as a rule that has answered. */
    private static boolean limit(HttpExchange exchange) throws IOException {
        exchange.getResponseHeaders().set("RateLimit", "\"resolvers\";r=0;t=" + LIMIT_SECONDS);
        exchange.sendResponseHeaders(429, -1);
        return true;
    }

    @Test
    void fourNodesSendAtMostTenRequestsMoreThanOneLoader() throws Exception {
        for (int i = 1; i <= 6; i++) {
            hub.with("shard-" + i, OriginContract.random(4 * LocalRing.MIB + i));
        }

        ring.atOnce(grow(4), node -> {
            snapshot(node);
            return true;
        });

        // A loader asks for the revision and the list, sends a HEAD for each file, and a GET for the small one.
        assertThat(hub.requests()).hasSizeLessThanOrEqualTo(2 + hub.files().size() + 1 + 10);
    }

    @Test
    void aCrowdSendsTheHubAtMostHalfOfItsDirectRequests() throws Exception {
        hub.redirectSmallFiles();
        for (int i = 1; i <= 8; i++) {
            hub.with("small-" + i, OriginContract.random(1_000 + i));
        }
        List<LocalNode> nodes = grow(4);

        ring.atOnce(nodes, node -> {
            snapshot(node);
            return true;
        });

        // Directly, a loader asks for the revision and the list, sends a HEAD for each file, and a GET for each small
        // one.
        int direct = 2 + hub.files().size() + 9;
        assertThat(hub.requests()).hasSizeLessThanOrEqualTo(nodes.size() * direct / 2);
        assertThat(hub.count("GET /api/models/" + ModelHub.MODEL + "/revision/main"))
                .isLessThanOrEqualTo(nodes.size());
        assertThat(hub.count("GET /api/resolve-cache/")).isEqualTo(9);
        assertThat(hub.count("HEAD /api/resolve-cache/")).isZero();
    }

    @Test
    void aSignedUrlIsRenewedOnceWhenItExpires() throws Exception {
        LocalNode node = grow(1).getFirst();
        byte[] large = OriginContract.random(20 * LocalRing.MIB);
        hub.with("large", large);
        node.send("HEAD", AT_COMMIT + "large");
        hub.expireUrls();

        assertThat(Digest.of(node.send("GET", AT_COMMIT + "large").body())).isEqualTo(Digest.of(large));
        assertThat(hub.requests()).hasSize(2);
    }

    @Test
    void tokenBypassesPauseAndOtherClientsGetItsDuration() throws Exception {
        LocalNode node = grow(1).getFirst();
        limitAnonymousRequests();

        snapshot(node, TOKEN);

        for (String method : List.of("HEAD", "GET")) {
            HttpResponse<byte[]> anonymous = node.send(method, AT_COMMIT + "weights/model.safetensors");
            assertThat(anonymous.statusCode()).isEqualTo(429);
            assertThat(header(anonymous, "ratelimit")).matches("\"resolvers\";r=0;t=(1[0-9][0-9]|200)");
        }
    }

    @Test
    void aLimitBetweenHeadAndGetDoesNotStopATokenEither() throws Exception {
        LocalNode node = grow(1).getFirst();
        String weights = AT_COMMIT + "weights/model.safetensors";
        node.send("HEAD", weights);
        hub.expireUrls();
        limitAnonymousRequests();

        assertThat(header(node.send("GET", weights), "ratelimit")).contains("r=0");
        assertThat(Digest.of(node.send("GET", weights, TOKEN).body())).isEqualTo(Digest.of(WEIGHTS));
    }

    @Test
    void duringAPauseATokenSeesTheBranchMove() throws Exception {
        LocalNode node = grow(1).getFirst();
        node.send("GET", API + "/revision/main");
        hub.commit("f".repeat(40), "config.json", CONFIG);
        limitAnonymousRequests();

        assertThat(text(node.send("GET", API + "/revision/main"))).contains(ModelHub.COMMIT);
        assertThat(text(node.send("GET", API + "/revision/main", TOKEN))).contains("f".repeat(40));
    }

    @Test
    void duringAPauseACommandsTokenSeesTheBranchMove() throws Exception {
        LocalNode node = grow(1).getFirst();
        node.ringpull("pull", NAME);
        hub.commit("f".repeat(40), "config.json", CONFIG);
        hub.rule(exchange ->
                isAnonymous(exchange) && exchange.getRequestURI().getPath().contains("/revision/") && limit(exchange));

        assertThat(commitWithToken(node)).isEqualTo("f".repeat(40));
    }

    @Test
    void theTokenIsAlsoTriedIfThePauseEndsWhileTheFilesAreLookedUp() throws Exception {
        hub.with("tokenizer.json", OriginContract.random(1_000));
        LocalNode node = grow(1).getFirst();
        node.ringpull("pull", "--include", "config.json", NAME);
        hub.push("f".repeat(40), "config.json", CONFIG);
        hub.rule(exchange -> {
            String path = exchange.getRequestURI().getPath();
            if (isAnonymous(exchange) && path.endsWith("tokenizer.json")) {
                ring.clock().advance(Duration.ofSeconds(LIMIT_SECONDS + 10));
            }
            return isAnonymous(exchange) && path.contains("/revision/") && limit(exchange);
        });

        assertThat(commitWithToken(node)).isEqualTo("f".repeat(40));
    }

    @Test
    void aCommandWhoseTokenIsLimitedTooGetsTheLastCommit() throws Exception {
        LocalNode node = grow(1).getFirst();
        node.ringpull("pull", NAME);
        hub.commit("f".repeat(40), "config.json", CONFIG);
        hub.rule(exchange -> exchange.getRequestURI().getPath().contains("/revision/") && limit(exchange));

        assertThat(commitWithToken(node)).isEqualTo(ModelHub.COMMIT);
    }

    private static String commitWithToken(LocalNode node) {
        Ran ran = Ran.pull(
                node.socket(), Map.of("HF_TOKEN", ModelHub.TOKEN.substring("Bearer ".length())), "--json", NAME);
        assertThat(ran.exitCode()).as(ran.toString()).isZero();
        return ran.json().path("root").asText();
    }

    @Test
    void onlyATokenGetsTheHashesOfAGatedModel() throws Exception {
        LocalNode node = grow(1).getFirst();
        hub.gateFiles();
        String digest = Digest.of(WEIGHTS).hex();

        assertThat(text(node.send("GET", TREE))).contains("****").doesNotContain(digest);
        assertThat(text(node.send("GET", TREE, TOKEN))).contains(digest);
        assertThat(text(node.send("GET", TREE))).doesNotContain(digest);
    }

    @Test
    void aSlowFileInGitLoadsAtTheFirstTryAndIsThenShared() throws Exception {
        ring.useTimeouts(Timeouts.STRETCHED.withStandard(Wait.HUB_BODY));
        LocalNode node = grow(1).getFirst();
        Semaphore slow = new Semaphore(0);
        hub.rule(exchange -> {
            if (exchange.getRequestMethod().equals("GET") && hub.count("GET") == 1) {
                slow.acquireUninterruptibly();
            }
            return false;
        });

        HttpResponse<byte[]> head = node.send("HEAD", AT_COMMIT + "config.json");
        slow.release();

        assertThat(header(head, "etag")).contains(ModelHub.gitName(CONFIG));
        assertThat(node.send("GET", AT_COMMIT + "config.json").body()).isEqualTo(CONFIG);
        assertThat(hub.count("GET")).isEqualTo(1);
    }

    @Test
    void aLoaderDoesNotWaitForeverForASilentStorage() throws Exception {
        LocalNode node = grow(1).getFirst();
        String file = AT_COMMIT + "weights/model.safetensors";
        node.send("HEAD", file);
        hub.silenceStorage();

        Future<HttpResponse<byte[]>> load = ring.inBackground(() -> node.send("GET", file));
        Await.until("the load ends", () -> {
            boolean hasEnded = Tasks.tryWithin(Duration.ofSeconds(1), load).isPresent();
            ring.clock().advance(Wait.LOADER_STALL);
            return hasEnded;
        });

        assertThat(header(load.get(), "X-Error-Message")).contains("no source has sent data");
    }
}
