package ringpull.catalog.signature;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class RecentChecksTest {
    @Test
    void resultsAreSharedAndLimitedByTheirSize() {
        RecentChecks<String, Integer> checks = new RecentChecks<>(100, size -> size, _ -> Duration.ofHours(1));

        assertThat(checks.get("a", () -> 60).join()).isEqualTo(60);
        assertThat(checks.get("a", () -> 1).join()).isEqualTo(60);
        assertThat(checks.get("b", () -> 70).join()).isEqualTo(70);
        assertThat(checks.find("a", Duration.ZERO)).isEmpty();
        assertThat(checks.find("b", Duration.ZERO)).isPresent();
    }
}
