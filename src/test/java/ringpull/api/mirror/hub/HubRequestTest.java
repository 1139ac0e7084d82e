package ringpull.api.mirror.hub;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.api.mirror.Content;
import ringpull.api.mirror.TestMirror;
import ringpull.catalog.grant.ScriptedAccess;
import ringpull.catalog.hub.Hub;
import ringpull.catalog.hub.HubFailed;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Source;
import ringpull.fetch.Delivery;
import ringpull.origin.hub.HubAnswer;
import ringpull.origin.hub.HubReply;
import ringpull.transport.Await;

/** The mirror's responses to a model hub client, which has no fallback. */
class HubRequestTest {
    private static final String FILE = "/hf/team/model/resolve/main/weights";

    private static final Digest WEIGHTS = Digest.of(new byte[] {1});
    private static final Hub.Response FOR_CLIENTS =
            new Hub.Response(new HubAnswer(401, new TreeMap<>(), Optional.empty(), new byte[0]), Optional.empty());
    private static final HubReply GRANTED = new HubReply(
            302,
            Map.of(),
            Optional.of(
                    new HubAnswer(200, new TreeMap<>(), Optional.of(new HubAnswer.HubFile(WEIGHTS, 1)), new byte[0])));

    @TempDir
    private Path directory;

    private TestMirror mirror;

    @BeforeEach
    void open() throws IOException {
        mirror = new TestMirror(directory);
    }

    @AfterEach
    void close() {
        mirror.close();
    }

    private void hubAnswers(Map<String, String> headers, Optional<HubAnswer.HubFile> file, String body) {
        HubAnswer answer = new HubAnswer(200, new TreeMap<>(headers), file, body.getBytes(UTF_8));
        mirror.hub.answers(_ -> new Hub.Response(answer, Optional.empty()));
    }

    @Test
    void internalRegistryNamesAreNotServedByTheRegistryApi() throws Exception {
        for (String path : List.of(
                "/v2/a/b/blobs/" + WEIGHTS + "?ns=hub.invalid",
                "/v2/a/b/blobs/" + WEIGHTS + "?ns=HUB.invalid",
                "/v2/url.invalid/a/blobs/" + WEIGHTS)) {
            assertThat(mirror.get(path).statusCode()).isBetween(400, 404);
        }
        assertThat(mirror.blobs.requests()).isEmpty();
    }

    @Test
    void theNextPageUsesTheClientsAddressOfTheMirror() throws Exception {
        hubAnswers(Map.of("link", "<api/models/a/b/tree/main?cursor=c>; rel=\"next\""), Optional.empty(), "[]");

        HttpResponse<byte[]> page = mirror.get("/hf/api/models/a/b/tree/main");

        assertThat(page.body()).isEqualTo("[]".getBytes(UTF_8));
        assertThat(page.headers().firstValue("link"))
                .contains("<http://127.0.0.1:" + mirror.address().getPort()
                        + "/hf/api/models/a/b/tree/main?cursor=c>; rel=\"next\"");
    }

    @Test
    void anUnreachableHubIsARetryableErrorThatNamesIt() throws Exception {
        HttpResponse<byte[]> head = mirror.head(FILE);
        HttpResponse<byte[]> get = mirror.get(FILE);

        assertThat(head.statusCode()).isEqualTo(503);
        assertThat(get.statusCode())
                .as("for bytes clients ask again after this alone")
                .isEqualTo(429);
        assertThat(get.headers().firstValue("retry-after")).isPresent();
        assertThat(get.headers().firstValue("x-error-message")).contains("Ringpull: this test has no hub");
    }

    @Test
    void anUnansweredWriteIsAPermanentError() throws Exception {
        HttpResponse<byte[]> upload = mirror.request("POST", "/hf/api/repos/create");

        assertThat(upload.statusCode()).isEqualTo(502);
        assertThat(upload.headers().firstValue("retry-after")).isEmpty();
        assertThat(upload.headers().firstValue("x-error-message").orElseThrow()).contains("[hub] endpoints");
    }

    @Test
    void aResumeOfAnotherVersionGetsTheWholeFile() throws Exception {
        Content weights = Content.random(1, 3_000);
        mirror.blobs.complete(directory, weights, "");
        hubAnswers(Map.of("etag", "\"new\""), Optional.of(new HubAnswer.HubFile(weights.digest(), 3_000)), "");

        assertThat(mirror.get(FILE, "Range", "bytes=1000-", "If-Range", "\"new\"")
                        .body())
                .hasSize(2_000);
        assertThat(mirror.get(FILE, "Range", "bytes=1000-", "If-Range", "\"old\"")
                        .body())
                .hasSize(3_000);
    }

    @Test
    void aStoreThatIsTemporarilyFullIsARetryableError() throws Exception {
        hubAnswers(Map.of(), Optional.of(new HubAnswer.HubFile(WEIGHTS, TestMirror.STORE_LIMIT_BYTES)), "");
        mirror.blobs.put(WEIGHTS, _ -> new Delivery.Nowhere(Reason.STORE_FULL, "no space"));

        HttpResponse<byte[]> answer = mirror.get(FILE);

        assertThat(answer.statusCode()).isEqualTo(429);
        assertThat(answer.headers().firstValue("retry-after")).isPresent();
    }

    @Test
    void aFileThatDoesNotFitIntoTheStoreIsAPermanentError() throws Exception {
        hubAnswers(Map.of(), Optional.of(new HubAnswer.HubFile(WEIGHTS, TestMirror.STORE_LIMIT_BYTES + 1)), "");
        mirror.blobs.put(WEIGHTS, _ -> new Delivery.Nowhere(Reason.STORE_FULL, "no space"));

        HttpResponse<byte[]> answer = mirror.get(FILE);

        assertThat(answer.statusCode()).isEqualTo(413);
        assertThat(answer.headers().firstValue("x-error-message").orElseThrow()).contains("[store] quota");
    }

    @Test
    void aTokenIsNotForwardedForPublicContent() throws Exception {
        hubAnswers(Map.of(), Optional.empty(), "{}");

        // The scripted hub fails if it is asked for one client.
        assertThat(mirror.get("/hf/api/models/a/b", "Authorization", "Bearer secret")
                        .statusCode())
                .isEqualTo(200);
    }

    @Test
    void aClientWhoseAccessWasRevokedGetsTheHubsOwnResponse() throws Exception {
        Iterator<HubReply> replies = List.of(
                        GRANTED, new HubReply(403, Map.of("x-error-code", "GatedRepo"), Optional.empty()))
                .iterator();
        mirror.hub.answers(_ -> FOR_CLIENTS);
        mirror.hub.answersClients((_, _) -> replies.next());
        Digest name = ScriptedAccess.NAMES.name(Source.Hub.HOST, WEIGHTS);
        mirror.blobs.put(name, _ -> new Delivery.Nowhere(Reason.DENIED, "403"));

        HttpResponse<byte[]> answer = mirror.get(FILE, "Authorization", "Bearer ours");

        assertThat(answer.statusCode()).isEqualTo(403);
        assertThat(answer.headers().firstValue("x-error-code")).contains("GatedRepo");
    }

    @Test
    void aGrantStaysValidWhileTheHubDoesNotRespond() throws Exception {
        mirror.close();
        mirror = new TestMirror(directory, Duration.ofSeconds(1), TestMirror.LONG);
        CountDownLatch never = new CountDownLatch(1);
        mirror.hub.answers(_ -> FOR_CLIENTS);
        mirror.hub.answersClients((_, _) -> GRANTED);
        Await.until(
                "the grant",
                () -> mirror.head(FILE, "Authorization", "Bearer ours").statusCode() == 200);
        mirror.hub.answersClients((_, _) -> {
            never.await();
            throw new IllegalStateException("unreachable");
        });
        mirror.now.updateAndGet(now -> now.plusSeconds(60));

        HttpResponse<byte[]> answer = mirror.head(FILE, "Authorization", "Bearer ours");

        assertThat(answer.statusCode()).isEqualTo(200);
        assertThat(answer.headers().firstValue("age")).contains("60");
    }

    @Test
    void aRateLimitOfTheHubIsReportedAsBusy() throws Exception {
        mirror.hub.answers(_ -> {
            throw new HubFailed(Reason.BUSY, "later");
        });

        assertThat(mirror.get("/hf/api/models/a/b").statusCode()).isEqualTo(429);
    }

    @Test
    void aGrantIsUsedIfTheHoldersRefuseThePublicCopy() throws Exception {
        Content weights = Content.random(1, 1);
        mirror.hub.answers(_ -> FOR_CLIENTS);
        mirror.hub.answersClients((_, _) -> GRANTED);
        mirror.blobs.announced.add(WEIGHTS);
        mirror.blobs.complete(directory, ScriptedAccess.NAMES.name(Source.Hub.HOST, WEIGHTS), weights, "");

        assertThat(mirror.get(FILE, "Authorization", "Bearer ours").body()).isEqualTo(weights.bytes());
    }
}
