package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.Headers;
import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.core.blob.Digest;
import ringpull.demo.LocalServer;
import ringpull.origin.hub.ModelHub;

/** The ring cannot share a file that the hub names only by its Xet hash. Clients get it from the hub. */
class UnsharedFilesTest extends HubRingFixture {
    private static final String LARGE = "weights/model.safetensors";
    private static final String XET = ModelHub.xetHash(WEIGHTS);
    private static final String BUCKET_FILE = "/buckets/team/runs/resolve/step-1%2Fweights";
    private static final String TOKEN_ROUTE = "https://hub.example/api/buckets/team/runs/xet-read-token";

    /** The large files lose their SHA-256, and have this ETag. */
    private void withoutSha256(String etag) {
        hub.rule(exchange -> {
            String path = exchange.getRequestURI().getPath();
            if (path.contains("/tree/")) {
                String list = "[{\"type\":\"file\",\"path\":\"weights\",\"size\":%d,\"xetHash\":\"%s\"}]"
                        .formatted(WEIGHTS.length, XET);
                LocalServer.send(exchange, 200, list.getBytes(UTF_8));
            } else if (path.endsWith("/weights")) {
                Headers headers = exchange.getResponseHeaders();
                headers.set("X-Repo-Commit", ModelHub.COMMIT);
                headers.set("X-Linked-Etag", '"' + etag + '"');
                headers.set("X-Linked-Size", "" + WEIGHTS.length);
                headers.set("X-Xet-Hash", XET);
                headers.set("X-File-Mode", "493");
                headers.set(
                        "Link", "<https://storage.example>; rel=\"other\", <" + TOKEN_ROUTE + ">; rel=\"xet-auth\"");
                headers.set("Location", hub.storageUrl(LARGE));
                exchange.sendResponseHeaders(302, -1);
            }
            return exchange.getResponseCode() > 0;
        });
    }

    private static double bypasses(LocalNode node) throws IOException, InterruptedException {
        return node.metric("ringpull_mirror_bypassed_total", Map.of("reason", "xet"));
    }

    @ParameterizedTest
    @CsvSource({"true, false", "false, false", "true, true"})
    void aLoaderIsSentToTheHubAndAPullIsRefused(boolean isXetTheEtag, boolean hasToken, @TempDir Path folder)
            throws Exception {
        withoutSha256(isXetTheEtag ? XET : ModelHub.gitName(CONFIG));
        if (hasToken) {
            hub.gate();
        }
        LocalNode node = grow(1).getFirst();

        HttpResponse<byte[]> head = node.send("HEAD", FILES + "main/weights", hasToken ? TOKEN : new String[0]);

        assertThat(head.statusCode()).isEqualTo(302);
        assertThat(header(head, "x-xet-hash")).isEqualTo(XET);
        assertThat(header(head, "x-xet-refresh-route")).isEqualTo(TOKEN_ROUTE);
        assertThat(header(head, "location")).isEqualTo(hub.storageUrl(LARGE));
        assertThat(bypasses(node)).isOne();
        if (!hasToken) {
            HttpResponse<byte[]> withoutXet = node.send("HEAD", FILES + "main/weights", "User-Agent", "hf_hub/2.9.0");
            assertThat(header(withoutXet, "x-xet-hash"))
                    .as("it would ignore the Location")
                    .isEmpty();
            for (String[] command : new String[][] {{"pull", NAME}, {"pull", NAME, "--to", folder + "/model"}}) {
                var ran = node.run(command);
                assertThat(ran.exitCode()).isNotZero();
                assertThat(ran.out() + ran.err()).containsIgnoringWhitespaces("no SHA-256");
            }
        }
        assertThat(hub.storageBytes()).isZero();
    }

    @Test
    void aFileOfABucketKeepsWhatXetNeeds() throws Exception {
        withoutSha256(XET);
        LocalNode node = grow(1).getFirst();

        HttpResponse<byte[]> head = node.send("HEAD", BUCKET_FILE, TOKEN);

        assertThat(header(head, "x-xet-hash")).isEqualTo(XET);
        assertThat(header(head, "x-xet-refresh-route")).isEqualTo(TOKEN_ROUTE);
        assertThat(header(head, "x-linked-size")).isEqualTo("" + WEIGHTS.length);
        assertThat(header(head, "x-file-mode")).isEqualTo("493");
        assertThat(bypasses(node)).isOne();
    }

    private static String pathsInfo(LocalNode node, boolean expands, boolean hasToken) throws Exception {
        HttpRequest.Builder request = HttpRequest.newBuilder(node.mirror().resolve(API + "/paths-info/main"))
                .header("Content-Type", "application/x-www-form-urlencoded")
                .POST(HttpRequest.BodyPublishers.ofString("paths=" + LARGE + "&expand=" + expands));
        try (HttpClient http =
                HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build()) {
            String body = http.send(
                            (hasToken ? request.headers(TOKEN) : request).build(), HttpResponse.BodyHandlers.ofString())
                    .body();
            assertThat(body).contains(Digest.of(WEIGHTS).hex());
            return body;
        }
    }

    @Test
    void onlyAClientThatMayCopyGetsXetHashes() throws Exception {
        LocalNode node = grow(1).getFirst();

        assertThat(pathsInfo(node, false, true)).contains(XET);
        assertThat(pathsInfo(node, false, false)).as("the shared answer").doesNotContain(XET);
        assertThat(pathsInfo(node, true, true)).as("HfFileSystem").doesNotContain(XET);
        assertThat(text(node.send("GET", TREE, TOKEN))).contains(LARGE).doesNotContain(XET);
        hub.stop();
        assertThat(pathsInfo(node, false, true)).as("in an outage").doesNotContain(XET);
    }

    @Test
    void aTokenForTheHubsStorageCountsAsABypass() throws Exception {
        LocalNode node = grow(1).getFirst();

        assertThat(node.send("GET", API + "/xet-read-token/main").statusCode()).isEqualTo(200);

        assertThat(bypasses(node)).isOne();
    }

    @Test
    void aNodeThatSendsOnlyVerifiedBytesIsNotBypassed() throws Exception {
        withoutSha256(XET);
        LocalNode node = ring.join(ring.config("n1")
                .more("[handoff]\nmode = 'verified'\nheader_wait = '30 s'\n[hub]\nendpoints = ['" + hub.url() + "']"));

        for (String path : new String[] {FILES + "main/weights", BUCKET_FILE, API + "/xet-read-token/main"}) {
            HttpResponse<byte[]> refused = node.send("GET", path, TOKEN);
            assertThat(refused.statusCode()).as(path).isEqualTo(403);
            assertThat(header(refused, "x-error-message")).contains("[handoff] mode");
        }
        assertThat(pathsInfo(node, false, true)).doesNotContain(XET);
        assertThat(bypasses(node)).isZero();
    }

    @Test
    void aFileThatNeverMatchesItsDigestIsNotDownloadedAgainAndAgain() throws Exception {
        hub.corrupt(1000, Integer.MAX_VALUE);
        LocalNode node = grow(1).getFirst();
        String[] loader = {"User-Agent", "hf_hub/0.36.2"};

        for (int attempt = 0; attempt < 10; attempt++) {
            assertThat(node.send("GET", AT_COMMIT + LARGE, loader).statusCode()).isEqualTo(429);
        }

        assertThat(node.run("pull", NAME).toString()).containsIgnoringWhitespaces("did not match its SHA-256");
        assertThat(hub.storageBytes()).isLessThan(6L * WEIGHTS.length);
        hub.corrupt(0, 0);
        ring.clock().advance(Duration.ofMinutes(5));
        assertThat(Digest.of(node.send("GET", AT_COMMIT + LARGE, loader).body()))
                .isEqualTo(Digest.of(WEIGHTS));
    }
}
