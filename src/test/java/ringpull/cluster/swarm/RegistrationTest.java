package ringpull.cluster.swarm;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.cluster.swarm.TestRing.MILLIS;
import static ringpull.cluster.swarm.TestRing.SECONDS;
import static ringpull.cluster.swarm.TestRing.digest;
import static ringpull.cluster.swarm.TestRing.member;
import static ringpull.cluster.swarm.TestRing.messages;
import static ringpull.cluster.swarm.TestRing.recipients;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;

/** A puller's standing with its home, told event by event. */
class RegistrationTest {
    private static final Digest BLOB = digest(1);
    private static final MemberId HOME = member(1);
    private static final MemberId NEXT = member(2);
    private static final int SEEDS = 200;

    private static TestRing ring(long seed) {
        TestRing ring = new TestRing(seed);
        ring.order(HOME, NEXT, ring.self);
        return ring;
    }

    private static List<SwarmEffect> starts(TestRing ring) {
        return ring.happens(new SwarmEvent.Start(BLOB, 1, "registry.test/image", -1, HolderSet.NONE, true));
    }

    private static PullMessage.Grant grant(PullMessage.Report report, int pullers) {
        return new PullMessage.Grant(
                BLOB,
                "",
                report.registered().nonce(),
                -1,
                List.of(),
                List.of(),
                new PullerCounts(pullers, 0, 0),
                10 * SECONDS,
                List.of(),
                List.of(),
                false,
                List.of(),
                PullMessage.OriginAdvice.NONE,
                Optional.empty());
    }

    /** Nanoseconds from the home's death until the next in rank hears of this puller. */
    private static long comesAfter(long seed, int pullers) {
        TestRing ring = ring(seed);
        List<PullMessage.Report> reports = messages(starts(ring), PullMessage.Report.class);
        ring.hears(HOME, grant(reports.getFirst(), pullers));
        ring.order(NEXT, ring.self);
        ring.happens(new SwarmEvent.Down(HOME));
        long died = ring.now();
        while (!recipients(ring.passes(20 * MILLIS), PullMessage.Report.class).equals(List.of(NEXT))) {
            assertThat(ring.now() - died).isLessThan(10 * SECONDS);
        }
        return ring.now() - died;
    }

    @ParameterizedTest
    @CsvSource({"200, 1000", "10000, 5000"})
    void allComeToANewHomeInTimeAndNotAtOnce(int pullers, long withinMillis) {
        List<Long> after = LongStream.range(0, SEEDS)
                .mapToObj(seed -> comesAfter(seed, pullers))
                .toList();

        assertThat(after).allMatch(nanos -> nanos <= withinMillis * MILLIS);
        long span = Math.max(40 * MILLIS, withinMillis * MILLIS / 25);
        for (long from = 0; from < withinMillis * MILLIS; from += span) {
            long begin = from;
            assertThat(after.stream().filter(nanos -> nanos > begin && nanos <= begin + span))
                    .as("between %d and %d ms", begin / MILLIS, (begin + span) / MILLIS)
                    .hasSizeLessThan(SEEDS * 2 / 3);
        }
    }

    @Test
    void aHomeThatDoesNotAnswerTwiceIsNamedToTheNext() {
        TestRing ring = ring(1);
        List<PullMessage.Report> reports = new ArrayList<>(messages(starts(ring), PullMessage.Report.class));
        reports.addAll(messages(ring.passes(3 * Timeouts.STANDARD.nanos(Wait.GRANT)), PullMessage.Report.class));

        assertThat(reports.getFirst().registered().silentHomes()).isEmpty();
        assertThat(reports.getLast().registered().silentHomes()).containsExactly(HOME);
        assertThat(reports.getLast().registered().nonce())
                .isGreaterThan(reports.getFirst().registered().nonce());
    }

    @Test
    void answersToNoReportAndOldAnswersAreNotHeard() {
        TestRing ring = ring(1);
        PullMessage.Report report =
                messages(starts(ring), PullMessage.Report.class).getFirst();
        PullMessage.Grant hopeless = new PullMessage.Grant(
                BLOB,
                "",
                report.registered().nonce() + 1,
                -1,
                List.of(),
                List.of(),
                new PullerCounts(1, 0, 0),
                SECONDS,
                List.of(),
                List.of(),
                true,
                List.of(),
                PullMessage.OriginAdvice.NONE,
                Optional.empty());

        assertThat(ring.hears(NEXT, hopeless)).noneMatch(effect -> effect instanceof SwarmEffect.Alone);
    }

    @Test
    void aPullerOfALargeSwarmWaitsForItsNextReportAndForANewHome() {
        for (long seed = 0; seed < SEEDS; seed++) {
            TestRing ring = ring(seed);
            ring.hears(
                    HOME, grant(messages(starts(ring), PullMessage.Report.class).getFirst(), 10_000));
            List<SwarmEffect> effects = new ArrayList<>(ring.passes(10 * SECONDS));
            ring.order(NEXT, ring.self);
            effects.addAll(ring.happens(new SwarmEvent.Down(HOME)));

            effects.addAll(ring.passes(4_200 * MILLIS));

            assertThat(recipients(effects, PullMessage.Report.class))
                    .as("seed %d", seed)
                    .contains(NEXT);
            assertThat(effects).as("seed %d", seed).noneMatch(effect -> effect instanceof SwarmEffect.Alone);
        }
    }
}
