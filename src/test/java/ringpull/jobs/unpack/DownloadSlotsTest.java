package ringpull.jobs.unpack;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class DownloadSlotsTest {
    private long nanos;
    private final DownloadSlots slots = new DownloadSlots(() -> nanos);

    @Test
    void aSingleHeldPullIsNeverCut() {
        assertThat(slots.tryHold()).isTrue();
        slots.requested();

        assertThat(slots.areScarce()).isFalse();
        assertThat(slots.areAwaited()).isFalse();
    }

    @Test
    void severalHeldPullsHurryOnlyAfterAnotherRequest() {
        assertThat(slots.tryHold()).isTrue();
        assertThat(slots.tryHold()).isTrue();
        assertThat(slots.areScarce()).isTrue();
        assertThat(slots.areAwaited()).isFalse();

        slots.requested();
        assertThat(slots.areAwaited()).isTrue();

        nanos += Duration.ofSeconds(2).toNanos();
        assertThat(slots.areAwaited()).isFalse();
    }

    @Test
    void aRefusedHoldIsNotCounted() {
        assertThat(Stream.generate(slots::tryHold).limit(20).filter(held -> held))
                .hasSize(16);

        slots.release();

        assertThat(slots.tryHold()).isTrue();
    }
}
