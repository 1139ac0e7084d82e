package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpExchange;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;
import ringpull.Slow;

/** Routes to the origin that fall silent. Each gateway has its own copy of the registry, which a test can hold. */
@Slow
class SilentGatewaysTest extends GatewayFixture {
    private KnownBlob atBoth(BlobRegistry other) {
        return other.add(ring.blob(200_000));
    }

    @Test
    void anotherRouteIsUsedWhenTheOneInUseFallsSilent() throws Exception {
        try (BlobRegistry other = new BlobRegistry(ring.registry().certificate())) {
            List<LocalNode> nodes = start(inner("a"), ring.config("one"), ring.config("two", other.url()));
            LocalNode inner = nodes.getFirst();
            inner.ringpull("pause"); // it then downloads without a swarm or a home
            inner.pull(atBoth(other));

            boolean usesOne = relayed(nodes.get(1)) > 0;
            LocalNode cutOff = nodes.get(usesOne ? 1 : 2);
            BlobRegistry silent = usesOne ? ring.registry() : other;
            BlobRegistry healthy = usesOne ? other : ring.registry();
            cutOff.ringpull("pause");
            cutOff.pull(atBoth(other));
            KnownBlob first = atBoth(other);
            KnownBlob own = atBoth(other);
            KnownBlob second = atBoth(other);

            silent.valve().holdAnswers();
            Future<KnownBlob> ownPull = ring.inBackground(() -> cutOff.pull(own));
            ring.whileTimePasses(() -> List.of(inner.pull(first), LocalRing.outcomeOf(ownPull)));
            inner.pull(second);

            for (KnownBlob blob : List.of(first, own, second)) {
                assertThat(healthy.requests(blob.digest())).hasSize(1);
            }
            assertThat(silent.requests(second.digest())).isEmpty();
        }
    }

    @Test
    void aGatewayThatWaitsForAReachableRegistryIsNotReplaced() throws Exception {
        Valve blobs = new Valve();
        try (BlobRegistry slow = new BlobRegistry(ring.registry().certificate()) {
            @Override
            protected void answer(HttpExchange exchange) throws IOException {
                if (exchange.getRequestURI().getPath().contains("/blobs/")) {
                    blobs.awaitAnswering();
                }
                super.answer(exchange);
            }
        }) {
            LocalNode inner = start(inner("a"), ring.config("one", slow.url()), ring.config("two", slow.url()))
                    .getFirst();
            inner.ringpull("pause");
            inner.pull(atBoth(slow));
            KnownBlob blob = atBoth(slow);
            int probes = slow.requests("").size();

            blobs.holdAnswers();
            Future<KnownBlob> pull = ring.inBackground(() -> inner.pull(blob));
            ring.clock()
                    .advanceUntil(
                            "two checks of the route", () -> slow.requests("").size() >= probes + 2);
            blobs.open();

            LocalRing.outcomeOf(pull);
            assertThat(slow.requests(blob.digest())).hasSize(1);
        }
    }
}
