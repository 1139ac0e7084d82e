package ringpull.store.sim;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import ringpull.LongRun;

/** The goals of {@code bench/run cache-sim}, on a smaller ring. */
class CacheSimulationTest {
    private static final int NODES = 16;
    private static final long STORE_BYTES = 60_000_000_000L;

    @ParameterizedTest
    @LongRun
    @EnumSource
    void theOriginSendsLessThanWithLruAndLocalHitsStay(Workload workload) {
        Trace trace = workload.trace(NODES, STORE_BYTES, 1);
        CacheSimulation.Result lru = CacheSimulation.nodeLru(trace);

        CacheSimulation.Result result = CacheSimulation.ringpull(trace);

        assertThat(trace.catalogueBytes()).isGreaterThanOrEqualTo(2 * trace.ringBytes());
        assertThat(result.originBytes()).isLessThan(lru.originBytes());
        assertThat((double) result.localBytes()).isGreaterThanOrEqualTo(0.95 * lru.localBytes());
        if (workload != Workload.CHURN) {
            assertThat((double) result.originBytes())
                    .isLessThanOrEqualTo(1.25 * CacheSimulation.sharedLruOriginBytes(trace));
        }
    }
}
