package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.util.concurrent.Uninterruptibles;
import com.sun.net.httpserver.Filter;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.Slow;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.TestClock;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.origin.hub.ModelHub;
import ringpull.transport.Await;

/** A short failure of the hub fails no load, and a lasting one delays none. */
@Slow
class HubRecoveryTest extends HubRingFixture {
    private static final String[] LOADER = {"User-Agent", "hf_hub/0.36.2"};

    @ParameterizedTest
    @ValueSource(ints = {429, 503})
    void aPullOutlastsARefusedListing(int status) throws Exception {
        LocalNode node = grow(1).getFirst();
        hub.refuse(status, 3, 1);
        node.ringpull("pull", NAME);
        assertThat(node.storedFile(Digest.of(WEIGHTS))).hasBinaryContent(WEIGHTS);
    }

    @Test
    void aLoaderOutlastsTheTimeoutForAnAnswer() throws Exception {
        ring.useTimeouts(Timeouts.STRETCHED
                .with(Wait.REGISTRY_SILENCE, Duration.ofSeconds(1))
                .withStandard(Wait.ORIGIN_FAULT_HUB));
        LocalNode node = grow(1).getFirst();
        CountDownLatch twoRequests = new CountDownLatch(2);
        hub.rule(_ -> {
            twoRequests.countDown();
            boolean _ = Uninterruptibles.awaitUninterruptibly(twoRequests, Duration.ofSeconds(3));
            return false;
        });
        assertThat(text(node.send("GET", API + "/revision/main", LOADER))).contains(ModelHub.COMMIT);
        assertThat(twoRequests.getCount()).as("the first request stays open").isOne();
    }

    @Test
    void aLastingOutageIsNotWaitedFor() throws Exception {
        TestClock clock = new TestClock(Timeouts.STRETCHED.withStandard(Wait.ORIGIN_FAULT_HUB));
        ring.useTimeouts(clock.timeouts());
        LocalNode node = grow(1).getFirst();
        hub.refuse(503, Integer.MAX_VALUE, 1);
        var first = Tasks.start("loader", () -> node.send("GET", API + "/revision/main", LOADER));
        // The outage counts from the end of the first lookup, which has time for two requests.
        Await.until("a second lookup", () -> hub.count("GET /api") > 2);
        clock.advance(Wait.ORIGIN_FAULT_HUB);
        assertThat(first.get().statusCode()).isEqualTo(429);
        hub.requests().clear();
        assertThat(node.send("GET", API + "/revision/main", LOADER).statusCode())
                .isEqualTo(429);
        assertThat(hub.count("GET /api")).isLessThanOrEqualTo(1);
    }

    @ParameterizedTest
    @ValueSource(ints = {429, 503})
    void aDownloadOutlastsRefusalsInMidFile(int status) throws Exception {
        LocalNode node = grow(1).getFirst();
        AtomicInteger requests = new AtomicInteger();
        hub.filter(Filter.beforeHandler("refuses three resumes", exchange -> {
            if (exchange.getRequestURI().getPath().startsWith("/" + ModelHub.COMMIT + "/weights")) {
                int earlier = requests.getAndIncrement();
                hub.throttleStorage(earlier >= 1 && earlier <= 3 ? status : 0);
            }
        }));
        hub.cutNext();
        assertThat(Digest.of(node.send("GET", AT_COMMIT + "weights/model.safetensors")
                        .body()))
                .isEqualTo(Digest.of(WEIGHTS));
        assertThat(requests).hasValue(5);
    }

    @ParameterizedTest
    @ValueSource(strings = {"hf_hub/0.36.2", "other"})
    void aClientOutlastsACacheThatDownloadsTheFileBeforeItAnswers(String agent) throws Exception {
        ring.useTimeouts(Timeouts.STRETCHED.with(Wait.HUB_SILENCE, Duration.ofSeconds(3)));
        LocalNode node = grow(1).getFirst();
        CountDownLatch twoRequests = new CountDownLatch(2);
        hub.rule(exchange -> {
            if (exchange.getRequestURI().getPath().endsWith(".safetensors")) {
                twoRequests.countDown();
                boolean _ = Uninterruptibles.awaitUninterruptibly(twoRequests, Duration.ofSeconds(5));
            }
            return false;
        });

        assertThat(node.send("HEAD", AT_COMMIT + "weights/model.safetensors", "User-Agent", agent)
                        .statusCode())
                .isEqualTo(200);
    }
}
