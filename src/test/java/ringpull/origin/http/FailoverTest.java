package ringpull.origin.http;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import com.google.common.util.concurrent.Uninterruptibles;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.time.Duration;
import java.util.Collections;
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
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.limits.Tasks;
import ringpull.origin.OriginContract;
import ringpull.origin.OriginException;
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
    void aSiteIsDownIfItRefusesButNotIfAProbeFailsSlowly() throws Exception {
        CountDownLatch otherAnswered = new CountDownLatch(1);
        AtomicInteger asked = new AtomicInteger();
        HostileServer server = plain((request, out) -> {
            if (asked.incrementAndGet() == 1) {
                Uninterruptibles.awaitUninterruptibly(otherAnswered);
                out.close();
            } else {
                HostileServer.send(out, 200);
            }
        });
        Endpoints slow = endpoints(server.url());

        Future<Boolean> isDown = Tasks.start("probe", () -> slow.all().isDown());
        Await.until("the probe", () -> asked.get() == 1);
        now = now.plusSeconds(4);
        assertThat(slow.ask()).isEqualTo(200);
        otherAnswered.countDown();

        assertThat(isDown.get()).isFalse();
        assertThat(endpoints(nobody()).all().isDown()).isTrue();
    }

    @Test
    void retryAfterIsHonoured() throws Exception {
        AtomicInteger asked = new AtomicInteger();
        HostileServer server = plain((request, out) -> {
            if (asked.incrementAndGet() == 1) {
                HostileServer.send(out, 429, "Retry-After: 3");
            } else {
                HostileServer.send(out, 200, BYTES);
            }
        });
        try (OriginStream stream = endpoints(server.url()).open(0)) {
            assertThat(OriginContract.readAll(stream)).isEqualTo(BYTES);
        }
        assertThat(pauses).containsExactly(Duration.ofSeconds(3));
    }

    @Test
    void aLongRetryAfterIsNotWaitedFor() throws Exception {
        HostileServer server = plain((request, out) -> HostileServer.send(out, 429, "Retry-After: 3600"));
        Endpoints origin = endpoints(server.url());
        OriginException.Busy busy = catchThrowableOfType(OriginException.Busy.class, () -> origin.open(0));
        assertThat(busy.retryAfter()).isEqualTo(Duration.ofHours(1));
        assertThat(pauses).isEmpty();
        assertThat(server.requests()).hasSize(1);
    }

    @Test
    void retriesAreBoundedAndThenItIsBusy() throws Exception {
        HostileServer server = plain((request, out) -> HostileServer.send(out, 429, "Retry-After: 1"));
        Endpoints origin = endpoints(server.url());
        assertThatThrownBy(() -> origin.open(0))
                .isInstanceOf(OriginException.Busy.class)
                .hasMessageContaining("429");
        assertThat(server.requests()).hasSize(3);
    }

    @Test
    void waitsDoNotAddUpBeyondTheWindow() throws Exception {
        HostileServer server = plain((request, out) -> {
            now = now.plusSeconds(6); // the request itself took long
            HostileServer.send(out, 503, "Retry-After: 5");
        });
        Endpoints origin = endpoints(server.url());
        assertThatThrownBy(() -> origin.open(0)).isInstanceOf(OriginException.Unreachable.class);
        assertThat(server.requests()).hasSize(1);
    }

    @Test
    void serverErrorsAreTriedAgainWithGrowingPauses() throws Exception {
        HostileServer server = plain((request, out) -> HostileServer.send(out, 500));
        Endpoints origin = endpoints(server.url());
        assertThatThrownBy(() -> origin.open(0))
                .isInstanceOf(OriginException.Unreachable.class)
                .hasMessageContaining("500");
        assertThat(server.requests()).hasSize(3);
        assertThat(pauses).hasSize(2);
        assertThat(pauses.get(0)).isBetween(Duration.ofMillis(200), Duration.ofMillis(400));
        assertThat(pauses.get(1)).isBetween(Duration.ofMillis(800), Duration.ofMillis(1600));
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
                now = now.plusSeconds(12); // and no answer at all
            }
        });
        Endpoints origin = endpoints(server.url());
        assertThatThrownBy(() -> origin.open(0)).isInstanceOf(OriginException.Unreachable.class);
        assertThat(server.requests()).as("a blob may be long in coming").hasSize(1);
        for (int i = 0; i < 3; i++) {
            assertThatThrownBy(() -> origin.ask()).isInstanceOf(OriginException.Unreachable.class);
        }
        assertThatThrownBy(() -> origin.open(0)).isInstanceOf(OriginException.Unreachable.class);
        assertThat(server.requests()).filteredOn("method", "GET").hasSize(2);

        well.set(true);
        now = now.plusSeconds(30);
        assertThat(origin.ask()).isEqualTo(200);
        origin.open(0).close();
        assertThat(server.requests()).filteredOn("method", "GET").hasSize(4);
    }

    @Test
    void aSiteThatIsBackIsUsedLongBeforeItsPauseEnds() throws Exception {
        AtomicBoolean well = new AtomicBoolean();
        HostileServer server = plain((request, out) -> {
            if (well.get()) {
                HostileServer.send(out, 200);
            } else if (request.method().equals("GET")) {
                now = now.plusSeconds(12); // and no answer at all
            }
        });
        Endpoints origin = endpoints(server.url());
        assertThatThrownBy(origin::ask).isInstanceOf(OriginException.Unreachable.class);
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
                .once(_ -> false, endpoint -> endpoint.send("GET", "tag", Map.of(), HttpEndpoint.Purpose.ANSWER))) {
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
