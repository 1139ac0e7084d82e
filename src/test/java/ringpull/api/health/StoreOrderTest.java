package ringpull.api.health;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;
import ringpull.v1.StoreUse;

class StoreOrderTest {
    private static StoreUse store(long used, long pinned, long allowed) {
        return StoreUse.newBuilder()
                .setUsedBytes(used)
                .setPinnedBytes(pinned)
                .setAllowedBytes(allowed)
                .build();
    }

    @Test
    void pinsDecideAmongTheStoresThatCachesHaveFilled() {
        List<StoreUse> stores = List.of(
                store(0, 0, 0), store(92, 80, 100), store(99, 5, 100), store(60, 0, 100), store(500, 500, 1_000));

        assertThat(stores.reversed().stream().sorted(RingStatusService.FULLEST_FIRST))
                .containsExactlyElementsOf(stores);
    }
}
