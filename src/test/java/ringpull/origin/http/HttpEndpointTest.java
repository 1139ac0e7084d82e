package ringpull.origin.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.util.concurrent.Uninterruptibles;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;
import ringpull.cluster.swarm.SwarmLimits;
import ringpull.core.blob.ByteRange;
import ringpull.core.limits.NameRequest;
import ringpull.core.limits.ResponseWatch;
import ringpull.core.limits.Wait;
import ringpull.origin.OriginContract;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;

/** What an origin needs that is no registry: a token of its own, and storage elsewhere. */
class HttpEndpointTest extends HttpFixture {
    @Test
    void aPartComesFromStorageThatNeverSeesTheToken() throws Exception {
        HostileServer storage = tls(
                PUBLIC,
                (request, out) -> HostileServer.send(
                        out, 206, Arrays.copyOfRange(BYTES, 10, 30), "Content-Range: bytes 10-29/" + BYTES.length));
        names.put("storage.test", PUBLIC);
        HostileServer failing = plain((request, out) -> HostileServer.send(out, 502));
        HostileServer hub = plain((request, out) ->
                HostileServer.send(out, 302, "Location: " + storage.url("storage.test") + "/signed?n=1"));

        try (OriginStream stream = endpoints(failing.url(), hub.url().resolve("/models/"))
                .openRun(new ByteRange(10, 20), Map.of("authorization", "Bearer hub-token"))) {
            assertThat(stream.sizeBytes()).isEqualTo(BYTES.length);
            assertThat(OriginContract.readAll(stream)).isEqualTo(Arrays.copyOfRange(BYTES, 10, 30));
        }

        assertThat(failing.requests()).hasSize(1);
        assertThat(hub.requests().getFirst().target()).isEqualTo("/models/blob");
        assertThat(hub.requests().getFirst().header("authorization")).contains("Bearer hub-token");
        assertThat(storage.requests().getFirst().target()).isEqualTo("/signed?n=1");
        assertThat(storage.requests().getFirst().header("range")).contains("bytes=10-29");
        assertThat(storage.requests().getFirst().header("authorization")).isEmpty();
    }

    @Test
    void aTagIsAskedForBesideAllTheStreamsThatARegistryGets() throws Exception {
        HostileServer server = plain((request, out) -> HostileServer.send(out, 200, BYTES));
        Endpoints origin = endpoints(server.url());
        for (int i = 0; i < SwarmLimits.STREAMS_PER_REGISTRY; i++) {
            closing(origin.open(0));
        }

        assertThat(origin.ask()).isEqualTo(200);
    }

    /** A host with the address 127.0.0.3 among these, which lets nobody in, and never says so. */
    private Endpoints withASilentAddress(String addresses, Duration connect, Duration answer) throws Exception {
        HostileServer server = plain((request, out) -> HostileServer.send(out, 200, BYTES));
        ServerSocket full = closing(new ServerSocket(server.port(), 1, InetAddress.ofLiteral("127.0.0.3")));
        for (int i = 0; i < 2; i++) {
            closing(new Socket(full.getInetAddress(), full.getLocalPort())); // what its queue holds
        }
        names.put("registry.test", addresses);
        timeouts = timeouts.with(Wait.ORIGIN_CONNECT, connect).with(Wait.ORIGIN_ANSWER, answer);
        return endpoints(server.url("registry.test"));
    }

    @Test
    void aHostsNextAddressIsTriedBeforeTheAnswerIsOverdue() throws Exception {
        Endpoints origin = withASilentAddress("127.0.0.3 127.0.0.1", Duration.ofSeconds(9), Duration.ofSeconds(8));

        assertThat(origin.ask()).isEqualTo(200);
    }

    @Test
    void anAnswerThatIsOverdueWhileAHostsAddressesAreTriedIsAFailureLikeOthers() throws Exception {
        Endpoints origin = withASilentAddress("127.0.0.3 127.0.0.1", Duration.ofMinutes(1), Duration.ofMillis(200));

        assertThatThrownBy(origin::ask)
                .isInstanceOf(OriginException.Unreachable.class)
                .hasMessageContaining("did not answer in time");
    }

    @Test
    void aHostThatLetsNobodyInIsLeftAloneForAWhile() throws Exception {
        clock = InstantSource.system();
        Endpoints origin = withASilentAddress("127.0.0.3", Duration.ofSeconds(3), Duration.ofSeconds(9));

        assertThatThrownBy(origin::ask).isInstanceOf(OriginException.Unreachable.class);
        assertThatThrownBy(origin::ask)
                .isInstanceOf(OriginException.Unreachable.class)
                .hasMessageContaining("a moment ago");
        assertThatThrownBy(() -> lookUpTag(origin)).hasMessageContaining("a moment ago");
    }

    @Test
    void aTagIsLookedUpAtAHostThatWasSilentButAcceptsConnections() throws Exception {
        CountDownLatch ended = new CountDownLatch(1);
        CountDownLatch isBack = new CountDownLatch(1);
        HostileServer server = plain((request, out) -> {
            now = now.plusSeconds(3);
            if (request.method().equals("HEAD") || isBack.getCount() > 0) { // no probe ends the silence
                Uninterruptibles.awaitUninterruptibly(ended);
            }
            HostileServer.send(out, 200, BYTES);
        });
        var _ = closing(ended::countDown);
        timeouts = timeouts.with(Wait.ORIGIN_ANSWER, Duration.ofSeconds(2));
        Endpoints origin = endpoints(server.url());
        assertThatThrownBy(origin::ask).hasMessageContaining("a moment ago");

        isBack.countDown();

        assertThat(lookUpTag(origin)).isEqualTo(200);
    }

    private int lookUpTag(Endpoints origin) throws OriginException, InterruptedException {
        return new ResponseWatch(timeouts.clock(), NameRequest.HEAD, true, false).call(origin::ask);
    }
}
