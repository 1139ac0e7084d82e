package ringpull.cluster.home;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import ringpull.cluster.home.HomeAnswers.Meaning;
import ringpull.cluster.home.HomeAnswers.Unsaid;

class HomeClientTest {
    @Test
    void aHomeThatWaitsIsAskedAgain() throws InterruptedException {
        Iterator<Meaning> says =
                List.<Meaning>of(Unsaid.ASKING, Unsaid.ASKING, Unsaid.ABSENT).iterator();

        assertThat(HomeClient.inTurns(Duration.ofHours(1), System::nanoTime, says::next))
                .isEqualTo(Unsaid.ABSENT);
    }

    @Test
    void afterTheTimeItStillWaits() throws InterruptedException {
        assertThat(HomeClient.inTurns(Duration.ZERO, System::nanoTime, () -> Unsaid.ASKING))
                .isEqualTo(Unsaid.ASKING);
    }

    /** Or it would keep its askers busy with questions for as long as they wait. */
    @Test
    void aHomeThatSaysAtOnceThatItWaitsIsLeft() throws InterruptedException {
        AtomicInteger asked = new AtomicInteger();
        Iterator<Meaning> says =
                Stream.<Meaning>generate(() -> Unsaid.ASKING).limit(100).iterator();

        Meaning meaning = HomeClient.inTurns(Duration.ofHours(1), System::nanoTime, () -> {
            asked.incrementAndGet();
            return says.next();
        });

        assertThat(meaning).isEqualTo(Unsaid.UNKNOWN);
        assertThat(asked).hasValueLessThan(10);
    }
}
