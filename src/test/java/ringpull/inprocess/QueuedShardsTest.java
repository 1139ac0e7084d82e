package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.util.concurrent.Uninterruptibles;
import com.sun.net.httpserver.Filter;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.BesideOthers;
import ringpull.api.mirror.RawClient;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Tasks;
import ringpull.transport.Await;

@BesideOthers
class QueuedShardsTest extends HubRingFixture {
    private static String shard(int number) {
        return "model-0000" + number + "-of-00003.safetensors";
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void neitherAStalledShardNorAClientThatHangsUpHoldsUpTheNext(boolean isGated) throws Exception {
        LocalNode node = grow(1).getFirst();
        if (isGated) {
            hub.gate();
        }
        List<KnownBlob> shards = IntStream.range(0, 3)
                .mapToObj(i -> KnownBlob.random(i, 8 * LocalRing.MIB))
                .toList();
        IntStream.range(0, 3).forEach(i -> hub.with(shard(i + 1), shards.get(i).bytes()));
        CountDownLatch stalled = new CountDownLatch(1);
        CountDownLatch released = new CountDownLatch(1);
        hub.filter(Filter.beforeHandler("stalls the first shard", exchange -> {
            if (exchange.getRequestMethod().equals("GET")
                    && exchange.getRequestURI().getPath().endsWith(shard(1))) {
                stalled.countDown();
                Uninterruptibles.awaitUninterruptibly(released);
            }
        }));

        var first = Tasks.start("loader", () -> node.send("GET", AT_COMMIT + shard(1), TOKEN));
        try {
            Await.until("the first download", () -> stalled.getCount() == 0);
            try (RawClient leaving = new RawClient(
                    new InetSocketAddress(node.mirror().getHost(), node.mirror().getPort()))) {
                leaving.get(AT_COMMIT + shard(2), String.join(": ", TOKEN));
            }
            assertThat(Digest.of(node.send("GET", AT_COMMIT + shard(3), TOKEN).body()))
                    .isEqualTo(shards.getLast().digest());
        } finally {
            released.countDown();
        }

        assertThat(Digest.of(first.get().body())).isEqualTo(shards.getFirst().digest());
    }
}
