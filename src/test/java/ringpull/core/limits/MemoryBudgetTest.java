package ringpull.core.limits;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;

class MemoryBudgetTest {
    private final MemoryBudget budget = new MemoryBudget(100);

    @Test
    void aShareCannotTakeTheRestOfTheBudget() {
        MemoryBudget pods = budget.share(0.6);
        assertThat(pods.share(1).tryReserve(60)).isPresent();

        assertThat(pods.share(1).tryReserve(1)).isEmpty();
        assertThat(budget.tryReserve(40)).isPresent();
        assertThat(budget.tryReserve(1)).isEmpty();
    }

    @Test
    void closingAShareReleasesItsReservationsOnce() {
        MemoryBudget request = budget.share(1);
        MemoryBudget.Reservation reservation = request.tryReserve(70).orElseThrow();

        request.close();
        assertThat(budget.usedBytes()).isZero();
        reservation.close();
        assertThat(budget.usedBytes()).isZero();
        assertThat(request.tryReserve(1)).isEmpty();
    }

    @Test
    void aWaitingReservationIsGrantedWhenMemoryIsReleased() throws Exception {
        MemoryBudget.Reservation first = budget.tryReserve(100).orElseThrow();
        FutureTask<MemoryBudget.Reservation> second = new FutureTask<>(() -> budget.reserve(50, Duration.ofMinutes(1)));
        Thread thread = Thread.startVirtualThread(second);
        while (thread.getState() != Thread.State.TIMED_WAITING) {
            Thread.onSpinWait();
        }

        first.shrinkTo(50);

        second.get().close();
        assertThat(budget.usedBytes()).isEqualTo(50);
    }

    @Test
    void aReservationThatTimedOutIsNotGrantedLater() {
        MemoryBudget.Reservation all = budget.tryReserve(100).orElseThrow();
        assertThatThrownBy(() -> budget.reserve(1, Duration.ZERO)).isInstanceOf(MemoryBudget.Exhausted.class);

        all.close();

        assertThat(budget.usedBytes()).isZero();
    }
}
