package ringpull.origin.http;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import com.google.common.base.Splitter;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.time.Duration;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.blob.ByteRange;
import ringpull.core.limits.NameRequest;
import ringpull.core.limits.ResponseWatch;
import ringpull.origin.OriginContract;
import ringpull.origin.OriginException;
import ringpull.origin.OriginReply;
import ringpull.origin.OriginStream;
import ringpull.transport.Await;
import ringpull.transport.ReservedPort;

class FailoverTest extends HttpFixture {
    /** A port of ours that refuses connections. */
    private URI nobody() throws IOException {
        return URI.create(
                "http://127.0.0.1:" + closing(new ReservedPort("127.0.0.1")).number());
    }

    @Test
    void retryAfterIsHonoured() throws Exception {
        AtomicInteger asked = new AtomicInteger();
        HostileServer server = plain((request, out) -> {
            if (asked.incrementAndGet() == 1) {
                HostileServer.send(out, 429, "Retry-After: 1");
            } else {
                HostileServer.send(out, 200, BYTES);
            }
        });
        try (OriginStream stream = endpoints(server.url()).open(0)) {
            assertThat(OriginContract.readAll(stream)).isEqualTo(BYTES);
        }
        assertThat(pauses).singleElement().matches(pause -> pause.toSeconds() == 1);
    }

    @Test
    void aLongRetryAfterIsNotWaitedFor() throws Exception {
        HostileServer server = plain((request, out) -> HostileServer.send(out, 429, "Retry-After: 3600"));
        Endpoints origin = endpoints(server.url());
        OriginException.Busy busy = catchThrowableOfType(OriginException.Busy.class, () -> origin.open(0));
        assertThat(busy.retryAfter().toMinutes()).isEqualTo(60);
        assertThat(pauses).isEmpty();
        assertThat(server.requests()).hasSize(1);
    }

    @ParameterizedTest
    @CsvSource({"1, 429", "100, 0"})
    void aLookupRepeatsALostConnectionDespiteAPause(int losses, int lastStatus) throws Exception {
        Failover<HttpEndpoint> origin = endpoints(nobody()).all();
        Failover.EndpointCall<HttpEndpoint, Void> limited = _ -> {
            throw OriginException.ofStatus(429, "limited", Duration.ofHours(1));
        };
        assertThatThrownBy(() -> origin.ask(KIND, limited)).isInstanceOf(OriginException.Busy.class);
        AtomicInteger sent = new AtomicInteger();
        ResponseWatch watch = new ResponseWatch(timeouts.clock(), NameRequest.HEAD, true, true);
        watch.tokenReceived();

        watch.run(() -> assertThatThrownBy(() -> origin.ask(KIND, endpoint -> {
                    if (sent.incrementAndGet() <= losses) {
                        throw new OriginException.Unreachable("connection reset");
                    }
                    return limited.at(endpoint);
                }))
                .isInstanceOfSatisfying(
                        OriginException.class, e -> assertThat(e.status()).isEqualTo(lastStatus)));

        assertThat(sent.get()).isBetween(2, 3);
    }

    /** Each error has a long Retry-After, so only the rule for lookups can repeat it. */
    @ParameterizedTest
    @CsvSource({
        "503 200, true, FOUND",
        "503 503, true, DOWN",
        "503 404, true, REFUSED",
        "503 429, true, LIMITED",
        "503 429, false, DOWN",
        "429 200, false, FOUND",
        "429 429, false, LIMITED"
    })
    void aLookupRepeatsAFirstFailureOnce(String replies, boolean hasToken, OriginReply expected) throws Exception {
        Iterator<String> statuses = Splitter.on(' ').split(replies).iterator();

        assertThat(lookUp(endpoints(nobody()).all(), statuses, hasToken)).isEqualTo(expected);
        assertThat(statuses).isExhausted();
    }

    @Test
    void aLookupInAConfirmedPauseIsSentOnce() throws Exception {
        Failover<HttpEndpoint> origin = endpoints(nobody()).all();
        var _ = lookUp(origin, List.of("503", "503").iterator(), true);

        assertThat(lookUp(origin, List.of("503").iterator(), true)).isEqualTo(OriginReply.DOWN);
        assertThat(lookUp(origin, List.of("429").iterator(), true)).isEqualTo(OriginReply.LIMITED);
    }

    private OriginReply lookUp(Failover<HttpEndpoint> origin, Iterator<String> statuses, boolean hasToken)
            throws InterruptedException {
        ResponseWatch watch = new ResponseWatch(timeouts.clock(), NameRequest.HEAD, true, true);
        if (hasToken) {
            watch.tokenReceived();
        }
        try {
            return watch.call(() -> origin.ask(KIND, _ -> switch (statuses.next()) {
                case "200" -> OriginReply.FOUND;
                case "404" -> throw new OriginException.NotFound("404");
                case String status ->
                    throw OriginException.ofStatus(Integer.parseInt(status), status, Duration.ofHours(1));
            }));
        } catch (OriginException e) {
            return e.reply();
        }
    }

    @ParameterizedTest
    @CsvSource({"429, 3", "503, 3", "500, 4"})
    void aBriefFaultIsWaitedOutWithGrowingPauses(int status, int requests) throws Exception {
        HostileServer server = plain((request, out) -> HostileServer.send(out, status));
        Endpoints origin = endpoints(server.url());

        assertThatThrownBy(() -> origin.open(0))
                .isInstanceOf(status == 429 ? OriginException.Busy.class : OriginException.Unreachable.class)
                .hasMessageContaining("answered " + status);

        assertThat(server.requests()).hasSize(requests);
        assertThat(pauses).hasSize(2).isSorted();
    }

    @ParameterizedTest
    @CsvSource({
        "You have reached your pull rate limit, true",
        "no more for abcdefghijklmnop, false",
        "no more for short, false"
    })
    void aFailureHasTheOriginsMessageUnlessThatQuotesTheToken(String message, boolean isShown) throws Exception {
        byte[] body =
                ("{\"errors\":[{\"code\":\"TOOMANYREQUESTS\",\"message\":\"" + message + "\"}]}").getBytes(US_ASCII);
        Endpoints origin =
                endpoints(plain((_, out) -> HostileServer.send(out, 429, body)).url());
        String token = message.endsWith("short") ? "short" : "abcdefghijklmnopqrstuvwxyz";

        assertThatThrownBy(() -> origin.openRun(new ByteRange(0, 1), Map.of("Authorization", "Bearer " + token)))
                .matches(e -> String.valueOf(e.getMessage()).contains(message) == isShown);
    }

    @Test
    void theNextEndpointAnswersAtOnceWhenOneFails() throws Exception {
        HostileServer good = plain((request, out) -> HostileServer.send(out, 200, BYTES));
        HostileServer failing = plain((request, out) -> HostileServer.send(out, 502));
        HostileServer without = plain((request, out) -> HostileServer.send(out, 404));
        HostileServer busy = plain((request, out) -> HostileServer.send(out, 429, "Retry-After: 9"));
        Endpoints origin = endpoints(nobody(), failing.url(), without.url(), busy.url(), good.url());
        try (OriginStream stream = origin.open(0)) {
            assertThat(OriginContract.readAll(stream)).isEqualTo(BYTES);
            assertThat(stream.endpoint()).isEqualTo(good.url().toString());
        }
        assertThat(failing.requests()).hasSize(1);
        assertThat(without.requests()).hasSize(1);
        assertThat(pauses).isEmpty();
    }

    @Test
    void endpointsAreAskedInTheirOrder() throws Exception {
        HostileServer cache = plain((request, out) -> HostileServer.send(out, 200, BYTES));
        HostileServer registry = plain((request, out) -> HostileServer.send(out, 200, BYTES));
        endpoints(cache.url(), registry.url()).open(0).close();
        assertThat(cache.requests()).hasSize(1);
        assertThat(registry.requests()).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(ints = {400, 401, 403, 404, 410, 418, 500})
    void whateverTheFirstEndpointRefusesTheNextIsAsked(int status) throws Exception {
        HostileServer refusing = plain((request, out) -> HostileServer.send(out, status));
        HostileServer next = plain((request, out) -> HostileServer.send(out, 200, BYTES));
        try (OriginStream stream = endpoints(refusing.url(), next.url()).open(0)) {
            assertThat(OriginContract.readAll(stream)).isEqualTo(BYTES);
        }
        assertThat(refusing.requests()).hasSize(1);
    }

    @Test
    void aSiteThatKeptSomebodyWaitingIsLeftAloneForAWhile() throws Exception {
        AtomicBoolean well = new AtomicBoolean();
        HostileServer server = plain((request, out) -> {
            if (well.get() && request.method().equals("GET")) {
                HostileServer.send(out, 200, BYTES);
            } else if (request.method().equals("GET")) {
                pass(Duration.ofSeconds(12)); // and no answer at all
            }
        });
        Endpoints origin = endpoints(server.url());
        assertThatThrownBy(() -> origin.open(0)).isInstanceOf(OriginException.Unreachable.class);
        assertThat(server.requests())
                .as("a blob may be long in coming, so it is repeated once")
                .hasSize(2);
        for (int i = 0; i < 3; i++) {
            assertThatThrownBy(() -> origin.ask()).isInstanceOf(OriginException.Unreachable.class);
        }
        assertThatThrownBy(() -> origin.open(0)).isInstanceOf(OriginException.Unreachable.class);
        assertThat(server.requests()).filteredOn("method", "GET").hasSize(3);

        well.set(true);
        now = now.plusSeconds(30);
        assertThat(origin.ask()).isEqualTo(200);
        origin.open(0).close();
        assertThat(server.requests()).filteredOn("method", "GET").hasSize(5);
    }

    @Test
    void aSiteThatIsBackIsUsedLongBeforeItsPauseEnds() throws Exception {
        AtomicBoolean well = new AtomicBoolean();
        HostileServer server = plain((request, out) -> {
            if (well.get()) {
                HostileServer.send(out, 200);
            } else if (request.method().equals("GET")) {
                pass(Duration.ofSeconds(12)); // and no answer at all
            }
        });
        Endpoints origin = endpoints(server.url());
        for (int i = 0; i < 100; i++) {
            assertThat(answers(origin)).isFalse();
        }
        Await.until("the probe", Duration.ofSeconds(20), () -> server.requests().size() >= 2);
        assertThat(server.requests()).extracting(HostileServer.Request::method).containsExactly("GET", "HEAD");

        well.set(true);
        now = now.plusSeconds(1);

        Await.until(
                "the site is used again, although no time has passed", Duration.ofSeconds(20), () -> answers(origin));
    }

    /** Sends one request, without the retries that advance the clock. */
    private static boolean answers(Endpoints origin) throws InterruptedException {
        try (EndpointAnswer _ = origin.all()
                .once(
                        KIND,
                        _ -> false,
                        endpoint -> endpoint.send("GET", "tag", Map.of(), HttpEndpoint.Purpose.ANSWER))) {
            return true;
        } catch (OriginException e) {
            return false;
        }
    }

    /** A host that has restarted resets each old connection only when a request arrives on it. */
    @Test
    void connectionsFromBeforeAnOutageCostOneAttemptTogether() throws Exception {
        int connections = 8;
        CountDownLatch all = new CountDownLatch(connections);
        ServerSocket listener = closing(new ServerSocket(0, 50, InetAddress.getLoopbackAddress()));
        ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
        closing(threads::shutdownNow);
        var _ = threads.submit(() -> {
            while (true) {
                Socket socket = listener.accept();
                var _ = threads.submit(() -> answerOnceThenReset(socket, all));
            }
        });
        Endpoints origin = endpoints(URI.create("http://127.0.0.1:" + listener.getLocalPort()));
        for (Future<Integer> status :
                threads.invokeAll(Collections.<Callable<Integer>>nCopies(connections, origin::ask))) {
            assertThat(status.get()).isEqualTo(204);
        }

        assertThat(origin.ask()).isEqualTo(204);

        assertThat(pauses).hasSize(1);
    }

    private static int answerOnceThenReset(Socket socket, CountDownLatch all) throws IOException, InterruptedException {
        try (socket) {
            BufferedReader in = new BufferedReader(new InputStreamReader(socket.getInputStream(), US_ASCII));
            var _ = in.lines().takeWhile(line -> !line.isEmpty()).toList();
            all.countDown();
            all.await();
            socket.getOutputStream().write("HTTP/1.1 204 No Content\r\n\r\n".getBytes(US_ASCII));
            socket.setSoLinger(true, 0);
            return in.read();
        }
    }

    @Test
    void theLastEndpointHasTheLastWordButBusyIsNotHidden() throws Exception {
        HostileServer without = plain((request, out) -> HostileServer.send(out, 404));
        HostileServer busy = plain((request, out) -> HostileServer.send(out, 429, "Retry-After: 60"));
        Endpoints notFound = endpoints(nobody(), without.url());
        assertThatThrownBy(() -> notFound.open(0)).isInstanceOf(OriginException.NotFound.class);
        Endpoints unreachable = endpoints(without.url(), nobody());
        assertThatThrownBy(() -> unreachable.open(0)).isInstanceOf(OriginException.Unreachable.class);
        Endpoints limited = endpoints(busy.url(), nobody());
        assertThatThrownBy(() -> limited.open(0)).isInstanceOf(OriginException.Busy.class);
    }
}
