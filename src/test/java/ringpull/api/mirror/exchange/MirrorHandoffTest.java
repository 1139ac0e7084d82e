package ringpull.api.mirror.exchange;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.api.mirror.Content;
import ringpull.api.mirror.RawClient;
import ringpull.api.mirror.ScriptedFetch;
import ringpull.api.mirror.ScriptedStream;
import ringpull.api.mirror.TestMirror;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Reason;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Delivery;
import ringpull.transport.Await;

/** Responses for a blob that is still being downloaded, including stalled and failed downloads. */
class MirrorHandoffTest {
    private static final Duration SHORT = Duration.ofMillis(300);
    private static final Duration LONG = TestMirror.LONG;
    private static final int CLIENT_TIMEOUT_MILLIS = 20_000;

    private final Content layer = Content.random(1, 3_000_000);
    private final String path = "/v2/team/image/blobs/" + layer.digest() + "?ns=reg.test";

    @TempDir
    Path directory;

    private ScriptedFetch arriving(TestMirror mirror) throws IOException {
        ScriptedFetch fetch = new ScriptedFetch(directory, layer);
        mirror.blobs.arriving(fetch);
        return fetch;
    }

    private static void untilWaits(ScriptedFetch fetch) throws InterruptedException {
        Await.until("an answer waits for the fetch", () -> fetch.listeners() > 0);
    }

    private static void assertReleased(ScriptedFetch fetch) throws InterruptedException {
        Await.until("nobody waits any more", () -> fetch.listeners() == 0);
        Await.until("files are closed", fetch::allFilesClosed);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void bytesAreSentAsTheyAreReleased(boolean epoll) throws Exception {
        try (TestMirror mirror = new TestMirror(directory, LONG, LONG, epoll);
                RawClient client = mirror.connect()) {
            ScriptedFetch fetch = arriving(mirror);
            client.get(path);
            untilWaits(fetch);

            fetch.sizeKnown("a/layer").release(1_000_000);

            RawClient.Head head = client.readHead();
            assertThat(head.status()).isEqualTo(200);
            assertThat(head.header("content-length")).isEqualTo("3000000");
            assertThat(head.header("content-type")).isEqualTo("a/layer");
            assertThat(client.read(1_000_000)).isEqualTo(layer.slice(0, 1_000_000));
            fetch.release(2_000_000);
            assertThat(client.read(1_000_000)).isEqualTo(layer.slice(1_000_000, 2_000_000));
            fetch.verify();
            assertThat(client.read(1_000_000)).isEqualTo(layer.slice(2_000_000, 3_000_000));
            assertReleased(fetch);
            client.get("/v2/");
            assertThat(client.readHead().status())
                    .as("the connection is still in use")
                    .isEqualTo(200);
        }
    }

    @Test
    void row11NoByteIsSentBeforeItIsReleased() throws Exception {
        try (TestMirror mirror = new TestMirror(directory, SHORT, LONG);
                RawClient client = mirror.connect()) {
            ScriptedFetch fetch = arriving(mirror).sizeKnown("a/layer");
            client.get(path);
            assertThat(client.readHead().status()).isEqualTo(200);
            fetch.fail(Reason.UNPROVEN, "the bytes were not the blob");

            assertThat(client.readRest().bytes()).isEmpty();
        }
    }

    @Test
    void aRangeWaitsForItsOwnBytes() throws Exception {
        try (TestMirror mirror = new TestMirror(directory, LONG, LONG);
                RawClient client = mirror.connect()) {
            ScriptedFetch fetch = arriving(mirror).sizeKnown("a/layer").release(1_000_000);
            client.get(path, "Range: bytes=2000000-2000009");
            untilWaits(fetch);
            fetch.release(1_500_000).release(2_500_000);

            RawClient.Head head = client.readHead();

            assertThat(head.status()).isEqualTo(206);
            assertThat(head.header("content-range")).isEqualTo("bytes 2000000-2000009/3000000");
            assertThat(client.read(10)).isEqualTo(layer.slice(2_000_000, 2_000_010));
            assertReleased(fetch);
        }
    }

    @Test
    void row5PastTheEndIs416AsSoonAsTheSizeIsKnown() throws Exception {
        try (TestMirror mirror = new TestMirror(directory, LONG, LONG)) {
            arriving(mirror).sizeKnown("a/layer");

            assertThat(mirror.get(path, "Range", "bytes=3000000-").statusCode()).isEqualTo(416);
        }
    }

    @Test
    void anUnconfirmedSizeCausesNeitherAnEmptyResponseNorA416() throws Exception {
        Content empty = Content.of(new byte[0]);
        String emptyPath = "/v2/team/image/blobs/" + empty.digest();
        try (TestMirror mirror = new TestMirror(directory, SHORT, LONG)) {
            arriving(mirror).sizeIsUnconfirmed().sizeKnown("a/layer");
            mirror.blobs.arriving(
                    new ScriptedFetch(directory, empty).sizeIsUnconfirmed().sizeKnown("a/layer"));

            assertThat(mirror.get(path, "Range", "bytes=3000000-").statusCode()).isEqualTo(424);
            assertThat(mirror.get(emptyPath).statusCode()).isEqualTo(424);
            assertThat(mirror.head(emptyPath).statusCode()).isEqualTo(424);
        }
    }

    @Test
    void anEmptyBlobIsAnsweredWhenItIsVerified() throws Exception {
        Content empty = Content.of(new byte[0]);
        try (TestMirror mirror = new TestMirror(directory, LONG, LONG)) {
            ScriptedFetch fetch =
                    new ScriptedFetch(directory, empty).sizeIsUnconfirmed().sizeKnown("a/layer");
            mirror.blobs.arriving(fetch.verify());

            HttpResponse<byte[]> answer = mirror.get("/v2/team/image/blobs/" + empty.digest());

            assertThat(answer.statusCode()).isEqualTo(200);
            assertThat(answer.body()).isEmpty();
        }
    }

    @Test
    void headIsAnsweredWhenTheSizeIsKnown() throws Exception {
        try (TestMirror mirror = new TestMirror(directory, LONG, LONG)) {
            ScriptedFetch fetch = arriving(mirror).sizeKnown("a/layer");

            HttpResponse<byte[]> head = mirror.head(path);

            assertThat(head.statusCode()).isEqualTo(200);
            assertThat(head.headers().firstValue("Content-Length")).contains("3000000");
            assertReleased(fetch);
        }
    }

    @Test
    void aManifestOfUnknownTypeWaitsForItsBytes() throws Exception {
        Content index = Content.manifest(",\"manifests\":[]");
        try (TestMirror mirror = new TestMirror(directory, LONG, LONG);
                RawClient client = mirror.connect()) {
            ScriptedFetch fetch = new ScriptedFetch(directory, index).sizeKnown("");
            mirror.blobs.arriving(fetch);
            client.request("HEAD", "/v2/team/image/manifests/" + index.digest());
            untilWaits(fetch);
            fetch.verify();

            assertThat(client.readHead().header("content-type")).isEqualTo(Content.OCI_INDEX);
            assertReleased(fetch);
        }
    }

    @Test
    void row9And10AFetchThatFailsBeforeAByteIsAnErrorWithItsReason() throws Exception {
        try (TestMirror mirror = new TestMirror(directory, LONG, LONG);
                RawClient client = mirror.connect()) {
            ScriptedFetch fetch = arriving(mirror);
            client.get(path);
            untilWaits(fetch);
            fetch.sizeKnown("a/layer").fail(Reason.UNREACHABLE, "neither peers nor origin");

            RawClient.Head head = client.readHead();

            assertThat(head.status()).isEqualTo(424);
            assertThat(new String(client.read(Integer.parseInt(head.header("content-length"))), StandardCharsets.UTF_8))
                    .contains("UNAVAILABLE")
                    .contains("unreachable");
            assertThat(mirror.answers(424, "unreachable")).isEqualTo(1);
        }
    }

    @Test
    void row9HeadersOrAnErrorInTimeWhenNothingIsKnown() throws Exception {
        try (TestMirror mirror = new TestMirror(directory, SHORT, LONG)) {
            ScriptedFetch fetch = arriving(mirror);

            HttpResponse<byte[]> get = mirror.get(path);

            assertThat(get.statusCode()).isEqualTo(424);
            assertThat(TestMirror.text(get)).contains("stalled");
            assertReleased(fetch);
        }
    }

    @Test
    void overloadExtendsTheHeaderTimeout() throws Exception {
        try (TestMirror mirror = new TestMirror(directory, SHORT, LONG)) {
            arriving(mirror);
            overload(mirror);
            long startNanos = System.nanoTime();

            assertThat(mirror.get(path).statusCode()).isEqualTo(424);

            assertThat(Duration.ofNanos(System.nanoTime() - startNanos)).isGreaterThan(SHORT.multipliedBy(10));
        }
    }

    @Test
    void overloadedMirrorUsesTheManifestsSizeAndAbortsIfItIsFalse() throws Exception {
        assertThat(bodyWithListedSize(layer.bytes().length)).isEqualTo(layer.bytes());
        assertThatIOException().isThrownBy(() -> bodyWithListedSize(layer.bytes().length - 1));
    }

    private byte[] bodyWithListedSize(long sizeBytes) throws Exception {
        try (TestMirror mirror = new TestMirror(directory, SHORT, LONG);
                HttpClient http = HttpClient.newBuilder()
                        .version(HttpClient.Version.HTTP_1_1)
                        .build()) {
            ScriptedFetch fetch = arriving(mirror).listedWith(sizeBytes);
            overload(mirror);
            URI uri = URI.create("http://127.0.0.1:" + mirror.address().getPort() + path);
            try (InputStream body = http.send(
                            HttpRequest.newBuilder(uri).build(), HttpResponse.BodyHandlers.ofInputStream())
                    .body()) {
                fetch.sizeKnown("").verify();
                return body.readAllBytes();
            }
        }
    }

    private static void overload(TestMirror mirror) {
        List.of("a", "b", "c")
                .forEach(member -> mirror.congestion.responded(
                        member, Duration.ofSeconds(1).toNanos(), true));
    }

    @Test
    void row9HeadersOrAnErrorInTimeEvenIfALookupBlocks() throws Exception {
        CountDownLatch never = new CountDownLatch(1);
        CountDownLatch interrupted = new CountDownLatch(2);
        try (TestMirror mirror = new TestMirror(directory, SHORT, LONG)) {
            mirror.blobs.put(layer.digest(), request -> {
                block(never, interrupted);
                return new Delivery.Nowhere(Reason.STALLED, "");
            });
            mirror.tags.put("reg.test/team/image:v1", () -> {
                block(never, interrupted);
                throw new IllegalStateException("not reached");
            });

            assertThat(mirror.get(path).statusCode()).isEqualTo(424);
            assertThat(mirror.get("/v2/team/image/manifests/v1?ns=reg.test").statusCode())
                    .isEqualTo(424);
            interrupted.await();
        }
    }

    private static void block(CountDownLatch never, CountDownLatch interrupted) throws InterruptedException {
        try {
            never.await();
        } catch (InterruptedException e) {
            interrupted.countDown();
            throw e;
        }
    }

    @Test
    void aDeliveryAfterTheTimeoutIsClosed() throws Exception {
        CountDownLatch late = new CountDownLatch(1);
        try (TestMirror mirror = new TestMirror(directory, SHORT, LONG)) {
            mirror.blobs.complete(directory, layer, "a/layer");
            Delivery.Complete complete = (Delivery.Complete)
                    mirror.blobs.deliver(new BlobRequest(layer.digest(), ContentKind.BLOB, Optional.empty()));
            mirror.blobs.put(layer.digest(), request -> {
                awaitUninterruptibly(late);
                return complete;
            });

            assertThat(mirror.get(path).statusCode()).isEqualTo(424);
            late.countDown();

            Await.until("the file is closed", mirror.blobs::allFilesClosed);
        }
    }

    private static void awaitUninterruptibly(CountDownLatch latch) {
        boolean waiting = true;
        while (waiting) {
            try {
                latch.await();
                waiting = false;
            } catch (InterruptedException e) {
                waiting = true; // a source that ignores interrupts
            }
        }
    }

    @Test
    void anInternalErrorIs424AndTheConnectionStaysOpen() throws Exception {
        try (TestMirror mirror = new TestMirror(directory)) {
            mirror.blobs.put(layer.digest(), request -> {
                throw new IllegalStateException("a test's defect");
            });

            assertThat(mirror.get(path).statusCode()).isEqualTo(424);
            assertThat(mirror.get("/v2/").statusCode()).isEqualTo(200);
        }
    }

    @Test
    void aClientWithAHeaderTimeoutGetsHeadersThenBytes() throws Exception {
        try (TestMirror mirror = new TestMirror(directory, SHORT, LONG)) {
            ScriptedFetch fetch = arriving(mirror).sizeKnown("a/layer");
            try (RawClient client = new RawClient(mirror.address(), CLIENT_TIMEOUT_MILLIS, 0)) {
                client.get(path);

                assertThat(client.readHead().status()).isEqualTo(200);
                fetch.verify();
                assertThat(client.read(3_000_000)).isEqualTo(layer.bytes());
            }
        }
    }

    @Test
    void row15AClientWithAProgressTimeoutResumesUpstreamWhileTheFetchContinues() throws Exception {
        try (TestMirror mirror = new TestMirror(directory, SHORT, SHORT)) {
            ScriptedFetch fetch = arriving(mirror).sizeKnown("a/layer").release(1_000_000);
            ResumingClient client = new ResumingClient(mirror.address(), path, layer, CLIENT_TIMEOUT_MILLIS);

            assertThat(client.pull()).isEqualTo(layer.bytes());

            assertThat(client.statuses()).containsExactly(200, 424);
            assertThat(mirror.answers(200, "stalled")).isEqualTo(1);
            assertThat(mirror.answers(424, "stalled")).isEqualTo(1);
            assertReleased(fetch);
            fetch.verify();
            assertThat(mirror.get(path).body()).as("served once it is there").isEqualTo(layer.bytes());
        }
    }

    @Test
    void row15AClientThatGotNoByteAlsoResumesUpstream() throws Exception {
        try (TestMirror mirror = new TestMirror(directory, SHORT, SHORT)) {
            arriving(mirror).sizeKnown("a/layer");
            ResumingClient client = new ResumingClient(mirror.address(), path, layer, CLIENT_TIMEOUT_MILLIS);

            assertThat(client.pull()).isEqualTo(layer.bytes());
            assertThat(client.statuses()).containsExactly(200, 424);
        }
    }

    @Test
    void aResumeIsServedIfTheFetchHasMadeProgress() throws Exception {
        try (TestMirror mirror = new TestMirror(directory, SHORT, SHORT);
                RawClient client = mirror.connect()) {
            ScriptedFetch fetch = arriving(mirror).sizeKnown("a/layer").release(1_000_000);
            client.get(path);
            client.readHead();
            assertThat(client.readRest().bytes()).hasSize(1_000_000);
            fetch.release(2_000_000);

            try (RawClient resume = mirror.connect()) {
                resume.get(path, "Range: bytes=1000000-");
                assertThat(resume.readHead().status()).isEqualTo(206);
                assertThat(resume.read(1_000_000)).isEqualTo(layer.slice(1_000_000, 2_000_000));
            }
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void row13And14AFailureInMidBodyIsFinAndTheResumeAnError(boolean epoll) throws Exception {
        try (TestMirror mirror = new TestMirror(directory, LONG, LONG, epoll);
                RawClient client = mirror.connect()) {
            ScriptedFetch fetch = arriving(mirror).sizeKnown("a/layer").release(1_000_000);
            client.get(path);
            client.readHead();
            client.read(500_000);
            client.send("GET /v2/ HTTP/1.1\r\nHost: m\r\n\r\n"); // unread input must not turn FIN into RST

            fetch.fail(Reason.UNREACHABLE, "all sources are gone");

            RawClient.Rest rest = client.readRest();
            assertThat(rest.reset()).isFalse();
            assertThat(rest.bytes()).isEqualTo(layer.slice(500_000, 1_000_000));
            mirror.blobs.arriving(new ScriptedFetch(directory, layer)); // a new try in the background
            assertThat(mirror.get(path, "Range", "bytes=1000000-").statusCode()).isEqualTo(424);
            assertThat(mirror.answers(200, "unreachable")).isEqualTo(1);
            assertReleased(fetch);
        }
    }

    @Test
    void row17ManyReadersShareOneFetch() throws Exception {
        int readers = 8;
        try (TestMirror mirror = new TestMirror(directory, LONG, LONG);
                ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            ScriptedFetch fetch = arriving(mirror);
            List<Future<byte[]>> bodies = new ArrayList<>();
            for (int i = 0; i < readers; i++) {
                bodies.add(threads.submit(() -> mirror.get(path).body()));
            }
            Await.until("all wait", () -> fetch.listeners() == readers);
            fetch.sizeKnown("a/layer");
            for (int end = 500_000; end < 3_000_000; end += 500_000) {
                fetch.release(end);
            }
            fetch.verify();

            for (Future<byte[]> body : bodies) {
                assertThat(body.get()).isEqualTo(layer.bytes());
            }
            assertReleased(fetch);
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void row18ADisconnectReleasesAllResources(boolean epoll) throws Exception {
        try (TestMirror mirror = new TestMirror(directory, LONG, LONG, epoll)) {
            ScriptedFetch fetch = arriving(mirror).sizeKnown("a/layer").release(1_000_000);
            try (RawClient client = mirror.connect()) {
                client.get(path);
                client.readHead();
                client.read(1_000_000);
                untilWaits(fetch);
            }

            assertReleased(fetch);
            mirror.awaitIdle();
            assertThat(mirror.answers(200, "hung_up")).isEqualTo(1);
            fetch.verify();
            assertThat(mirror.get(path).body()).isEqualTo(layer.bytes());
        }
    }

    @Test
    void aFullStoreIsBypassed() throws Exception {
        try (TestMirror mirror = new TestMirror(directory, LONG, LONG);
                RawClient client = mirror.connect()) {
            ScriptedFetch fetch = arriving(mirror);
            client.get(path);
            untilWaits(fetch);
            mirror.blobs.put(
                    layer.digest(), request -> new Delivery.PassThrough(new ScriptedStream(layer.bytes(), "a/layer")));
            fetch.fail(Reason.STORE_FULL, "the store is full");

            assertThat(client.readHead().status()).isEqualTo(200);
            assertThat(client.read(3_000_000)).isEqualTo(layer.bytes());
        }
    }
}
