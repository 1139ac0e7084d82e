package ringpull.origin.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.net.InetAddress;
import java.net.URI;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import ringpull.core.limits.Wait;
import ringpull.origin.OriginContract;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.transport.Await;

class ProxyTest extends HttpFixture {
    private static final String AUTHORIZATION = "Proxy-Authorization: Basic cHVsbGVyOnMzY3JldA==";
    private static final HttpUrl REGISTRY = HttpUrl.parse("https://registry.test");

    @Test
    void aBlobComesThroughATunnelWithTheProxysPassword() throws Exception {
        HostileServer server = tls(PUBLIC, (request, out) -> HostileServer.send(out, 200, BYTES));
        TunnelProxy proxy = closing(TunnelProxy.to(server));
        proxies = Proxies.always(proxy.url());
        // Only the proxy knows the name.
        try (OriginStream stream =
                endpoints(URI.create("https://registry.test")).open(0)) {
            assertThat(OriginContract.readAll(stream)).isEqualTo(BYTES);
            assertThat(stream.authentic()).isTrue();
        }
        assertThat(proxy.heads().getFirst())
                .startsWith("CONNECT registry.test:443 ")
                .contains(AUTHORIZATION);
        assertThat(server.requests().getFirst().headers()).doesNotContainKey("proxy-authorization");
    }

    @Test
    void whatAProxyAnswersItselfIsNotTheSitesAnswer() throws Exception {
        HostileServer other = tls(PUBLIC, (request, out) -> HostileServer.send(out, 200, BYTES));
        String answer = "HTTP/1.1 307 Elsewhere\r\nContent-Length: 0\r\nLocation: " + other.url() + "/x";
        proxies = Proxies.always(closing(new TunnelProxy(other, answer)).url());
        Endpoints origin = endpoints(URI.create("https://registry.test"));
        assertThatThrownBy(() -> origin.open(0))
                .isInstanceOf(OriginException.Unreachable.class)
                .hasMessageContaining("proxy answered 307");
        assertThat(other.requests()).isEmpty();
    }

    /** What only a client names may go to a proxy, unless this host knows that it leads inside. */
    private Egress guarded(HttpEnvironment.NameLookup names) throws Exception {
        HttpEnvironment usual = httpEnvironment();
        HttpEnvironment mine = new HttpEnvironment(
                usual.clock(),
                usual.pause(),
                names,
                usual.publicAddress(),
                usual.authorities(),
                usual.proxies(),
                usual.timeouts());
        return new Egress(Reach.PUBLIC, Proxies.always(HttpUrl.parse("http://proxy.test:3128")), "[[table]]", mine);
    }

    @Test
    void aNameThatOnlyTheProxyKnowsIsNotLookedUpForEachRequest() throws Exception {
        AtomicInteger lookUps = new AtomicInteger();
        Egress egress = guarded(host -> {
            lookUps.incrementAndGet();
            throw new UnknownHostException(host);
        });
        for (int i = 0; i < 3; i++) {
            egress.check(REGISTRY);
        }
        Await.until("one look-up", () -> lookUps.get() == 1);

        now = now.plus(Duration.ofMinutes(10));
        egress.check(REGISTRY);
        Await.until("another look-up", () -> lookUps.get() == 2);
    }

    @Test
    void aNameInsideIsRefusedBehindAProxyAsSoonAsItIsKnown() throws Exception {
        timeouts = timeouts.withStandard(Wait.DNS_BEHIND_PROXY);
        CompletableFuture<List<InetAddress>> answer = new CompletableFuture<>();
        Egress before = guarded(host -> answer.join());
        before.check(REGISTRY); // does not wait for ever

        answer.complete(List.of(InetAddress.ofLiteral("127.0.0.1")));
        Await.until("what was found late counts", () -> isRefused(before));
        Egress after = guarded(host -> answer.join());
        Await.until("what is found in time counts", () -> isRefused(after));
    }

    private static boolean isRefused(Egress egress) throws OriginException, InterruptedException {
        try {
            egress.check(REGISTRY);
            return false;
        } catch (OriginException.Forbidden e) {
            return true;
        }
    }
}
