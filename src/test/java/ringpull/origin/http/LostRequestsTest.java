package ringpull.origin.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.util.concurrent.Uninterruptibles;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.TestClock;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.text.Problem;
import ringpull.origin.OriginContract;
import ringpull.origin.OriginStream;
import ringpull.transport.Await;

/** A request that seems lost is sent again, and a cache that is merely slow keeps its first request. */
class LostRequestsTest extends HttpFixture {
    private final AtomicInteger asked = new AtomicInteger();
    private TestClock time = new TestClock(Timeouts.STRETCHED);
    private CountDownLatch loaded = new CountDownLatch(1);

    @BeforeEach
    void reset() {
        asked.set(0);
        time = new TestClock(Timeouts.STRETCHED);
        timeouts = time.timeouts();
        loaded = new CountDownLatch(1);
        closing(loaded::countDown);
    }

    /** The first request gets this beginning of a response, and the rest when {@link #loaded} opens. */
    private Endpoints origin(String beginning, HostileServer.Handler later) throws IOException {
        CountDownLatch latch = loaded;
        return endpoints(plain((request, out) -> {
                    if (asked.incrementAndGet() > 1) {
                        later.answer(request, out);
                        return;
                    }
                    out.write(beginning.getBytes(UTF_8));
                    out.flush();
                    Uninterruptibles.awaitUninterruptibly(latch);
                    HostileServer.send(out, 200, BYTES);
                })
                .url());
    }

    private static Future<byte[]> download(Endpoints origin) {
        return Tasks.start("download", () -> {
            try (OriginStream stream = origin.open(0)) {
                return OriginContract.readAll(stream);
            }
        });
    }

    private void advanceUntil(Wait step, Await.Condition<RuntimeException> condition) throws InterruptedException {
        Await.until("the first request", () -> asked.get() > 0);
        Await.until("the repetition", () -> {
            time.advance(step);
            return condition.holds();
        });
    }

    @Test
    void aRepetitionReplacesALostRequest() throws Exception {
        Future<byte[]> download = download(origin("", (_, out) -> HostileServer.send(out, 200, BYTES)));

        advanceUntil(Wait.ORIGIN_CONTENT_REPEAT, download::isDone);

        assertThat(download.get()).isEqualTo(BYTES);
    }

    @ParameterizedTest
    @ValueSource(ints = {403, 409, 429, 503})
    void aCacheThatRefusesRepetitionsKeepsItsFirstRequest(int status) throws Exception {
        Future<byte[]> download = download(origin("", (_, out) -> HostileServer.send(out, status)));

        advanceUntil(Wait.ORIGIN_CONTENT_REPEAT, () -> asked.get() > WaitingRequests.REPEATS_MAX);
        loaded.countDown();

        assertThat(download.get()).isEqualTo(BYTES);
        assertThat(pauses).as("retries").isEmpty();
    }

    @Test
    void aBodyThatNeverBeginsFailsWhenARepetitionGetsOne() throws Exception {
        timeouts = timeouts.with(Wait.ORIGIN_REPEAT, Duration.ofSeconds(1)); // sets the poll interval
        Future<byte[]> download = download(origin(
                "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n", (_, out) -> HostileServer.send(out, 200, BYTES)));

        advanceUntil(Wait.ORIGIN_CONTENT_REPEAT, download::isDone);

        assertThatThrownBy(download::get).hasCauseInstanceOf(IOException.class);
    }

    private static HttpRequestSpec request(String url, Optional<HttpBody> body, Wait wait) {
        return new HttpRequestSpec("GET", HttpUrl.parse(url), Map.of(), body, Timeouts.STANDARD.of(wait));
    }

    @Test
    void aLoginIsRepeatedAndAClientsWriteIsNot() {
        Optional<HttpBody> body = Optional.of(HttpBody.form("a=b"));

        assertThat(request("http://a.test/", body, Wait.ORIGIN_ANSWER).isRepeatable(Timeouts.STANDARD))
                .isTrue();
        assertThat(request("http://a.test/", body, Wait.ORIGIN_CONTENT).isRepeatable(Timeouts.STANDARD))
                .isFalse();
    }

    @Test
    void aSlowSiteGetsOneRepetitionPerIntervalAndIsReported() {
        AtomicLong nanos = new AtomicLong();
        Timeouts standard = TestClock.showing(nanos);
        WaitingRequests requests = new WaitingRequests(standard);
        HttpRequestSpec blob = request("http://a.test/?signature=secret", Optional.empty(), Wait.ORIGIN_CONTENT);
        try (var first = requests.begin(blob);
                var second = requests.begin(blob);
                var third = requests.begin(blob);
                var moving = requests.begin(request("http://b.test/", Optional.empty(), Wait.ORIGIN_CONTENT))) {
            nanos.set(standard.nanos(Wait.ORIGIN_CONTENT_REPEAT) - 1);
            assertThat(first.claimRepeat(0)).isFalse();
            nanos.incrementAndGet();
            assertThat(first.claimRepeat(0)).isTrue();
            assertThat(second.claimRepeat(0)).isFalse();
            assertThat(moving.claimRepeat(1)).isFalse();

            nanos.addAndGet(standard.nanos(Wait.ORIGIN_REPEAT));
            assertThat(first.claimRepeat(0)).isFalse();
            assertThat(second.claimRepeat(0)).isTrue();
            assertThat(second.overtaken()).isTrue();
            assertThat(third.claimRepeat(0)).as("after a repetition has helped").isTrue();
            assertThat(requests.problems()).isEmpty();

            nanos.set(standard.nanos(Wait.ORIGIN_OVERDUE));
            assertThat(requests.problems()).extracting(Problem::id).containsExactly("origin-stalled:http://a.test:80");
        }
        assertThat(requests.problems()).isEmpty();
    }
}
