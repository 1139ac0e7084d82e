package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.util.concurrent.Uninterruptibles;
import com.sun.net.httpserver.Filter;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.limits.Tasks;
import ringpull.origin.OriginContract;
import ringpull.origin.hub.ModelHub;
import ringpull.transport.Await;

class RunningDownloadsTest extends HubRingFixture {
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void statusShowsTheProgressAndNamesOnlyAPublicFile(boolean isGated) throws Exception {
        LocalNode node = grow(1).getFirst();
        if (isGated) {
            hub.gate();
        }
        hub.with("large", OriginContract.random(3 * LocalRing.MIB)).cutNext();
        CountDownLatch seen = new CountDownLatch(1);
        hub.filter(Filter.beforeHandler("holds the resume", _ -> {
            if (hub.storageBytes() > 0) {
                Uninterruptibles.awaitUninterruptibly(seen);
            }
        }));
        var load = Tasks.start("loader", () -> node.send("GET", AT_COMMIT + "large", TOKEN));
        String name = isGated ? "(private)" : NAME + "@" + ModelHub.COMMIT + "/large";

        try {
            Await.until(
                    "status shows the download",
                    () -> node.ringpull("status").out().contains(name + ": 1.0 MiB of 3.0 MiB, at "));
        } finally {
            seen.countDown();
        }

        assertThat(load.get().statusCode()).isEqualTo(200);
        node.awaitIdle();
        assertThat(node.ringpull("status", "--json").json().get("downloads")).isEmpty();
    }
}
