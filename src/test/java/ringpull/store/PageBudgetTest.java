package ringpull.store;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.Digest;
import ringpull.host.os.MemoryUse;

class PageBudgetTest {
    private static final long GIB = 1L << 30;
    private static final Digest A = Digest.of(new byte[1]);
    private static final Digest B = Digest.of(new byte[2]);

    private final Set<Digest> pinned = new HashSet<>(List.of(A, B));
    private final Set<Digest> stored = new HashSet<>();
    private Instant now = Instant.EPOCH;
    private final PageBudget budget = new PageBudget(pinned::contains, stored::contains, () -> now);

    @BeforeEach
    void spareTenGib() {
        budget.limitBy(() -> new MemoryUse.Left(20 * GIB, 10 * GIB));
    }

    @Test
    void aModelMayTakeHalfOfTheSpareMemory() {
        budget.admit(Map.of(A, 3 * GIB, B, 2 * GIB + 1));
        assertThat(budget.cached()).isEmpty();

        budget.admit(Map.of(A, 3 * GIB, B, 2 * GIB));
        assertThat(List.of(A, B)).allMatch(budget::allows);
    }

    @Test
    void modelsShareThatHalfUntilTheKernelsFiguresShowThem() {
        budget.admit(Map.of(A, 3 * GIB));
        now = now.plus(Duration.ofHours(1));
        budget.admit(Map.of(B, 3 * GIB));
        assertThat(budget.allows(B)).as("A is still being downloaded").isFalse();

        stored.add(A);
        budget.admit(Map.of(B, 3 * GIB));
        assertThat(budget.allows(B)).isTrue();
        assertThat(budget.allows(A)).as("another mount must ask again").isFalse();
        assertThat(budget.cached()).containsExactlyInAnyOrder(A, B);
    }

    @Test
    void aBlobWhosePinHasEndedIsNotKept() {
        pinned.remove(A);
        budget.admit(Map.of(A, GIB));
        assertThat(budget.cached()).isEmpty();
    }
}
