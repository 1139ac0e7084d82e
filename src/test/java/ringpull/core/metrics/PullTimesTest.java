package ringpull.core.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class PullTimesTest {
    private static final Optional<String> IMAGE = Optional.of("registry.example/team/image");

    private final List<Double> seconds = new ArrayList<>();
    private final List<Runnable> later = new ArrayList<>();
    private long nowSeconds = 100;
    private final PullTimes pulls = new PullTimes(seconds::add, later::add, () -> nowSeconds * 1_000_000_000);

    /** Of what was to be done after a while. */
    private void passQuietTime() {
        List<Runnable> due = List.copyOf(later);
        later.clear();
        due.forEach(Runnable::run);
    }

    private PullTimes.Request begin(Optional<String> repository, long bytes) {
        return pulls.begin(repository, () -> bytes);
    }

    @Test
    void aPullLastsFromItsFirstRequestToItsLastByte() {
        begin(IMAGE, 500).close();
        nowSeconds = 105;
        PullTimes.Request large = begin(IMAGE, 1 << 20);
        PullTimes.Request small = begin(IMAGE, 10);
        small.close();
        passQuietTime();
        assertThat(seconds).isEmpty();

        nowSeconds = 142;
        large.close();
        nowSeconds = 160;
        passQuietTime();
        assertThat(seconds).containsExactly(42.0);

        begin(IMAGE, 1).close();
        passQuietTime();
        assertThat(seconds).containsExactly(42.0, 0.0);
    }

    @Test
    void whatBroughtNothingAndWhatIsNoImageDoesNotCount() {
        begin(IMAGE, 0).close();
        begin(Optional.empty(), 5).close();
        passQuietTime();

        assertThat(seconds).isEmpty();
    }
}
