package ringpull.catalog.image;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Pools;
import ringpull.core.manifest.ContentPart;

class PullWindowTest {
    private final PullWindow window = new PullWindow();

    /** Each download ends only when this many have begun. Returns the most that ran at once. */
    private int peak(int awaited, long sizeBytes) throws InterruptedException {
        List<ContentPart> parts = IntStream.range(0, 3 * awaited)
                .mapToObj(i -> ContentPart.file(Digest.of(new byte[i]), sizeBytes))
                .toList();
        CountDownLatch begun = new CountDownLatch(awaited);
        AtomicInteger running = new AtomicInteger();
        AtomicInteger peak = new AtomicInteger();
        List<PartProgress> ends = window.run(parts, part -> {
            peak.accumulateAndGet(running.incrementAndGet(), Math::max);
            begun.countDown();
            begun.await();
            running.decrementAndGet();
            return PartProgress.of(part, sizeBytes, PartProgress.State.DONE, "");
        });
        assertThat(ends).map(PartProgress::part).isEqualTo(parts);
        return peak.get();
    }

    @Test
    void sixtyFourSmallFilesRunAtOnceInEveryPull() throws Exception {
        for (int pull = 0; pull < 10; pull++) {
            assertThat(peak(64, 16 << 10)).isGreaterThanOrEqualTo(64);
        }
    }

    @Test
    void onlyAFewLargeFilesRunAtOnce() throws Exception {
        int few = Math.max(Pools.FILES_AT_ONCE, Pools.workers() / 2);
        assertThat(peak(few, 1L << 40)).isEqualTo(few);
    }
}
