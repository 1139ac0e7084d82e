package ringpull.cluster.ring;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;

class SuspicionsTest {
    private static final long SECOND = Time.SECONDS;

    @Test
    void eachIndependentAccuserShortensTheTimeToRefute() {
        long least = Timeouts.STANDARD.nanos(Wait.SUSPICION_MIN);
        assertThat(new Suspicions(Timeouts.STANDARD).timeoutNanos(1, 12))
                .isEqualTo(least * Suspicions.UNCONFIRMED_FACTOR);
        assertThat(new Suspicions(Timeouts.STANDARD).timeoutNanos(2, 12)).isBetween(3 * least, 4 * least);
        assertThat(new Suspicions(Timeouts.STANDARD).timeoutNanos(3, 12)).isBetween(least, 3 * least);
        assertThat(new Suspicions(Timeouts.STANDARD).timeoutNanos(4, 12)).isEqualTo(least);
        assertThat(new Suspicions(Timeouts.STANDARD).timeoutNanos(9, 12)).isEqualTo(least);
    }

    @Test
    void whereNobodyElseCanConfirmTheTimeIsTheLeast() {
        assertThat(new Suspicions(Timeouts.STANDARD).timeoutNanos(1, 1))
                .isEqualTo(Timeouts.STANDARD.nanos(Wait.SUSPICION_MIN));
        assertThat(new Suspicions(Timeouts.STANDARD).timeoutNanos(1, 2))
                .isEqualTo(Suspicions.UNCONFIRMED_FACTOR * Timeouts.STANDARD.nanos(Wait.SUSPICION_MIN));
        assertThat(new Suspicions(Timeouts.STANDARD).timeoutNanos(2, 2))
                .isEqualTo(Timeouts.STANDARD.nanos(Wait.SUSPICION_MIN));
    }

    @Test
    void theTimeGrowsWithTheLogarithmOfTheRingUpToElevenSeconds() {
        assertThat(new Suspicions(Timeouts.STANDARD).timeoutNanos(4, 999)).isEqualTo(9 * SECOND);
        assertThat(new Suspicions(Timeouts.STANDARD).timeoutNanos(4, 9_999)).isEqualTo(11 * Time.SECONDS);
    }

    @Test
    void accusersCountOnceAndOnlyTheFirstFew() {
        Suspicions suspicions = new Suspicions(Timeouts.STANDARD);
        suspicions.start(7, 0);
        assertThat(suspicions.accuse(7, 1, true)).isTrue();
        assertThat(suspicions.accuse(7, 1, true)).as("again").isFalse();
        assertThat(suspicions.accuse(7, 7, true)).as("itself").isFalse();
        assertThat(suspicions.accuse(8, 1, true)).as("no suspect").isFalse();
        for (int accuser = 2; accuser <= RingLimits.ACCUSERS_PER_SUSPECT; accuser++) {
            assertThat(suspicions.accuse(7, accuser, true)).isTrue();
        }
        assertThat(suspicions.accuse(7, 99, true)).as("one too many").isFalse();
        assertThat(suspicions.accusers(7)).containsExactly(1, 2, 3, 4);
    }

    @Test
    void suspectsExpireEachAtItsTimeAndNotOnceTheyHaveRefuted() {
        Suspicions suspicions = new Suspicions(Timeouts.STANDARD);
        for (int subject = 0; subject < 20; subject++) {
            suspicions.start(subject, subject * SECOND);
            for (int accuser = 100; accuser < 104; accuser++) {
                suspicions.accuse(subject, accuser, true);
            }
        }
        suspicions.end(5);
        suspicions.end(5);
        assertThat(suspicions.expired(Timeouts.STANDARD.nanos(Wait.SUSPICION_MIN) - 1, 10))
                .isEmpty();
        assertThat(suspicions.expired(Timeouts.STANDARD.nanos(Wait.SUSPICION_MIN), 10))
                .containsExactly(0);
        suspicions.end(0);
        assertThat(suspicions.expired(Timeouts.STANDARD.nanos(Wait.SUSPICION_MIN) + 6 * SECOND, 10))
                .containsExactlyInAnyOrder(1, 2, 3, 4, 6);
        for (int subject = 0; subject < 20; subject++) {
            suspicions.end(subject);
        }
        assertThat(suspicions.wakeAtNanos()).isEqualTo(Time.NEVER);
        assertThat(suspicions.expired(Time.NEVER, 10)).isEmpty();
    }

    @Test
    void accusersThatAreNotBelievedShortenNothing() {
        Suspicions suspicions = new Suspicions(Timeouts.STANDARD);
        suspicions.start(7, 0);
        for (int accuser = 1; accuser <= 4; accuser++) {
            suspicions.accuse(7, accuser, false);
        }
        assertThat(suspicions.expired(
                        Timeouts.STANDARD.nanos(Wait.SUSPICION_MIN) * Suspicions.UNCONFIRMED_FACTOR - 1, 10))
                .isEmpty();
        assertThat(suspicions.expired(Timeouts.STANDARD.nanos(Wait.SUSPICION_MIN) * Suspicions.UNCONFIRMED_FACTOR, 10))
                .containsExactly(7);
    }

    @Test
    void whoAccusesManyOrIsRefutedIsNotBelievedForAWhile() {
        AccuserWeights trust = new AccuserWeights();
        for (int i = 0; i < 5; i++) {
            assertThat(trust.trusts(3)).isTrue();
            trust.countAccusation(3, 0);
            trust.countRefutation(3, 0);
        }
        assertThat(trust.trusts(3)).isFalse();
        assertThat(trust.trusts(4)).isTrue();
        trust.tick(9 * SECOND);
        assertThat(trust.trusts(3)).isFalse();
        trust.tick(10 * SECOND);
        assertThat(trust.trusts(3)).isTrue();
        for (long at = 20; at <= 60; at += 10) {
            trust.tick(at * SECOND);
        }
        assertThat(trust.wakeAtNanos()).isEqualTo(Time.NEVER);
    }

    @Test
    void localHealthStretchesTimesWithinBounds() {
        LocalHealth health = new LocalHealth();
        health.better();
        assertThat(health.stretch(SECOND)).isEqualTo(SECOND);
        health.worse(3);
        assertThat(health.stretch(SECOND)).isEqualTo(4 * SECOND);
        health.worse(100);
        assertThat(health.score()).isEqualTo(LocalHealth.WORST);
        health.better();
        assertThat(health.score()).isEqualTo(LocalHealth.WORST - 1);
    }
}
