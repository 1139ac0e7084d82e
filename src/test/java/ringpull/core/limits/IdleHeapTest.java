package ringpull.core.limits;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class IdleHeapTest {
    @Test
    void aHeapThatHasGrownIsCollectedOnceWhenTheWorkIsDone() {
        AtomicBoolean busy = new AtomicBoolean();
        AtomicLong bytes = new AtomicLong(32 << 20);
        AtomicInteger collections = new AtomicInteger();
        try (IdleHeap heap = new IdleHeap(busy::get, bytes::get, collections::incrementAndGet)) {
            awaitIdleCheck(heap);
            busy.set(true);
            bytes.set(90 << 20);
            awaitIdleCheck(heap);
            assertThat(collections).hasValue(0);

            busy.set(false);
            awaitIdleCheck(heap);
            awaitIdleCheck(heap);
            assertThat(collections).hasValue(1);
        }
    }

    @Test
    void aLargeHeapIsCollectedDuringTheWorkAndAgainOnlyIfItGrows() {
        AtomicLong bytes = new AtomicLong(32 << 20);
        AtomicInteger collections = new AtomicInteger();
        try (IdleHeap heap = new IdleHeap(() -> true, bytes::get, collections::incrementAndGet)) {
            for (int mib : new int[] {200, 300, 310, 400}) {
                bytes.set((long) mib << 20);
                heap.poll();
            }
            assertThat(collections).hasValue(2);
        }
    }

    private static void awaitIdleCheck(IdleHeap heap) {
        for (int i = 0; i < IdleHeap.POLLS_PER_IDLE_CHECK; i++) {
            heap.poll();
        }
    }
}
