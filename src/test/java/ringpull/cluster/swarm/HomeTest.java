package ringpull.cluster.swarm;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.cluster.swarm.TestRing.MILLIS;
import static ringpull.cluster.swarm.TestRing.SECONDS;
import static ringpull.cluster.swarm.TestRing.digest;
import static ringpull.cluster.swarm.TestRing.member;
import static ringpull.cluster.swarm.TestRing.messages;
import static ringpull.cluster.swarm.TestRing.recipients;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Digest;
import ringpull.core.blob.OriginPause;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;

/** A home, told event by event. */
class HomeTest {
    private static final int PULLERS = 60;
    private static final int DEAD = 20;
    private static final int CHUNKS = 640;
    private static final String REGISTRY = "registry.test";
    private static final String SOURCE = REGISTRY + "/team/model";
    private static final MemberId FIRST = member(1_000);
    private static final MemberId REGISTRY_HOME = member(2_000);

    private final TestRing ring = new TestRing(1);
    private final Digest digest = digest(1);

    private TestReport of(int puller) {
        return TestReport.of(digest, member(puller)).chunks(CHUNKS);
    }

    private List<SwarmEffect> hears(int puller, TestReport report) {
        return ring.hears(member(puller), report.build());
    }

    private static List<RunLease> leased(List<SwarmEffect> effects) {
        return messages(effects, PullMessage.Grant.class).stream()
                .flatMap(grant -> grant.leases().stream())
                .toList();
    }

    /** Its last report may still list a lease whose read is about to end. */
    @Test
    void allChunksOfAFinishedPullerAreLeasedAgainWhenOthersTakeItForAHolder() {
        RunLease last = new RunLease(5, RunLease.Kind.ORIGIN, 0, 8, 9, 0);
        hears(0, of(0).have(new ChunkRun(0, CHUNKS)).holds(List.of(last)));

        List<RunLease> leases = leased(hears(1, of(1).wants(PullMessage.Report.HOLDERS, 4)));

        assertThat(leases.getFirst().first()).isZero();
    }

    /** The announcement of a blob reaches some members later than others. */
    @Test
    void aPullerThatKnowsNoHolderYetIsSentToAFinishedOneAndNotToTheOrigin() {
        hears(0, of(0).have(new ChunkRun(0, CHUNKS)));
        hears(1, of(1).wants(PullMessage.Report.HOLDERS, 0));

        List<SwarmEffect> effects = hears(2, of(2).wants(SOURCE, 4));

        assertThat(leased(effects)).isEmpty();
        assertThat(messages(effects, PullMessage.Grant.class).getFirst().neighbours())
                .contains(member(0));
    }

    @ParameterizedTest
    @CsvSource({"200, 32, 500", "500, 4, 3500"})
    void overloadReducesNeighboursAndReports(long delayMillis, int neighbours, long intervalMillis) {
        for (int i = 0; i < PULLERS; i++) {
            ring.congestion.responded(i, delayMillis * SwarmLimits.MILLIS, true);
            hears(i, of(i));
        }

        PullMessage.Grant grant =
                messages(hears(PULLERS, of(PULLERS)), PullMessage.Grant.class).getFirst();

        assertThat(grant.neighbours()).hasSize(neighbours);
        assertThat(grant.reportIntervalNanos()).isEqualTo(intervalMillis * SwarmLimits.MILLIS);
    }

    /** A node that joins the ring can become the home of a running swarm, and report before all others. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aNewHomeRevokesWhatItLeasedBeforeItHeardOfTheSwarm(boolean knowsSize) {
        TestReport newcomer = (knowsSize ? of(0) : TestReport.of(digest, member(0))).wants(SOURCE, 4);
        List<RunLease> early = leased(hears(0, newcomer));
        assertThat(leased(hears(0, newcomer.holds(early)))).isNotEmpty();

        List<SwarmEffect> takeover = hears(
                1, of(1).wants(SOURCE, 4).have(new ChunkRun(0, CHUNKS - 1)).reregisters());

        assertThat(recipients(takeover, PullMessage.Grant.class)).contains(member(0));
        assertThat(leased(takeover)).isEmpty();
        assertThat(leased(hears(0, newcomer.nonce(2).holds(early))))
                .as("after a report that has crossed the revocation")
                .isEmpty();
    }

    @Test
    void lateReportIsIgnoredButANewRegistrationIsNot() {
        hears(0, of(0).nonce(1L << 50));

        assertThat(hears(0, of(0).nonce((1L << 50) - 1))).isEmpty();
        assertThat(recipients(hears(0, of(0).nonce(7)), PullMessage.Grant.class))
                .contains(member(0));
    }

    @Test
    void whoIsLeftIsAskedOnceForAllThatDiedTogether() {
        for (int i = 0; i < PULLERS; i++) {
            hears(i, of(i).have(new ChunkRun(i, i + 1)));
        }

        List<SwarmEffect> effects = new ArrayList<>();
        for (int i = 0; i < DEAD; i++) {
            effects.addAll(ring.happens(new SwarmEvent.Down(member(i))));
        }
        effects.addAll(ring.happens(new SwarmEvent.Tick()));

        assertThat(messages(effects, PullMessage.Grant.class)).hasSize(PULLERS - DEAD);
        assertThat(messages(effects, PullMessage.Grant.class))
                .allSatisfy(grant -> assertThat(grant.queriedRuns())
                        .as("chunks that only the dead had")
                        .containsExactly(new ChunkRun(0, DEAD)));
        assertThat(messages(ring.happens(new SwarmEvent.Tick()), PullMessage.Grant.class))
                .isEmpty();
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1, SwarmLimits.HOPS_MAX - 1, SwarmLimits.HOPS_MAX})
    void whoIsNotFirstPassesAReportOnAFewTimes(int hops) {
        ring.order(FIRST, ring.self);

        List<SwarmEffect> effects = hears(7, of(7).hops(hops));

        assertThat(recipients(effects, PullMessage.Grant.class)).isEmpty();
        if (hops < SwarmLimits.HOPS_MAX) {
            assertThat(recipients(effects, PullMessage.Report.class)).containsExactly(FIRST);
            assertThat(messages(effects, PullMessage.Report.class)
                            .getFirst()
                            .route()
                            .hops())
                    .isEqualTo(hops + 1);
        } else {
            assertThat(effects).isEmpty();
        }
    }

    @Test
    void theNextInRankTakesOverWhenItsOwnProbesHaveFailed() {
        ring.order(FIRST, ring.self, member(3), member(4), member(5));

        List<SwarmEffect> effects = hears(7, of(7).silent(FIRST));

        assertThat(recipients(effects, PullMessage.Probe.class))
                .as("asked directly and through two others")
                .containsExactly(FIRST, member(3), member(4));
        effects = ring.passes(Timeouts.STANDARD.nanos(Wait.HOME_PROBE) - 40 * MILLIS);
        assertThat(effects).isEmpty();

        assertThat(recipients(ring.passes(100 * MILLIS), PullMessage.Grant.class))
                .containsOnly(member(7));
        assertThat(recipients(hears(8, of(8)), PullMessage.Grant.class))
                .as("for a while")
                .contains(member(8));

        ring.passes(SwarmLimits.TAKEOVER_NANOS);

        assertThat(recipients(hears(9, of(9)), PullMessage.Report.class)).containsExactly(FIRST);
    }

    @Test
    void aHomeThatAnswersAnyProbeStaysTheHome() {
        ring.order(FIRST, ring.self, member(3), member(4));
        List<PullMessage.Probe> probes = messages(hears(7, of(7).silent(FIRST)), PullMessage.Probe.class);

        List<SwarmEffect> effects = ring.hears(
                member(3),
                new PullMessage.Alive(FIRST, ring.self, probes.getFirst().nonce()));

        assertThat(recipients(effects, PullMessage.Report.class)).containsExactly(FIRST);
        assertThat(recipients(ring.passes(2 * Timeouts.STANDARD.nanos(Wait.HOME_PROBE)), PullMessage.Grant.class))
                .isEmpty();
    }

    private List<RunLease> leaseToMany(int streams) {
        ring.order(RegistryHome.rendezvousKey(REGISTRY), REGISTRY_HOME);
        List<SwarmEffect> effects = new ArrayList<>();
        for (int i = 0; i < PULLERS; i++) {
            effects.addAll(hears(i, of(i).wants(SOURCE, 4)));
        }
        assertThat(leased(effects).stream().distinct())
                .as("until the registry's home answers")
                .hasSize(1);
        assertThat(recipients(ring.passes(40 * MILLIS), PullMessage.Need.class)).containsExactly(REGISTRY_HOME);

        List<SwarmEffect> then = ring.hears(REGISTRY_HOME, new PullMessage.Allow(REGISTRY, digest, streams, 0));
        return Stream.concat(leased(effects).stream(), leased(then).stream())
                .distinct()
                .toList();
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 5, SwarmLimits.STREAMS_PER_BLOB, 1_000})
    void asManyRunsAreLeasedAsTheRegistrysHomeAllowsAndNeverMoreThanSixteen(int streams) {
        List<RunLease> leases = leaseToMany(streams);

        assertThat(leases).hasSize(Math.min(streams, SwarmLimits.STREAMS_PER_BLOB));
        ChunkBits leased = new ChunkBits(CHUNKS);
        for (RunLease lease : leases) {
            assertThat(leased.setAll(new ChunkRun(lease.first(), lease.end())))
                    .as("no chunk is leased twice")
                    .isEqualTo(lease.end() - lease.first());
        }
    }

    @Test
    void theLeasesOfTheDeadAreGrantedAgain() {
        leaseToMany(1);

        List<SwarmEffect> effects = ring.happens(new SwarmEvent.Down(member(0)));
        effects = Stream.concat(effects.stream(), ring.passes(40 * MILLIS).stream())
                .toList();

        assertThat(leased(effects)).anyMatch(lease -> lease.first() == 0);
    }

    @Test
    void aLeaseThatStandsStillIsGrantedAgain() {
        RunLease lease = leaseToMany(1).getFirst();
        List<SwarmEffect> effects = new ArrayList<>();
        long stalledNanos = 0;
        for (;
                stalledNanos < Timeouts.STANDARD.nanos(Wait.LEASE_STALL) - SwarmLimits.REPORT_INTERVAL_MIN_NANOS;
                stalledNanos += SwarmLimits.REPORT_INTERVAL_MIN_NANOS) {
            RunLease progressed =
                    new RunLease(lease.id(), lease.kind(), lease.first(), lease.first(), lease.end(), stalledNanos);
            hears(0, of(0).nonce(2 + stalledNanos).wants(SOURCE, 4).holds(List.of(progressed)));
            effects.addAll(hears(1, of(1).nonce(2 + stalledNanos).wants(SOURCE, 4)));
            effects.addAll(ring.passes(SwarmLimits.REPORT_INTERVAL_MIN_NANOS));
        }
        assertThat(leased(effects)).isEmpty();

        List<RunLease> again = leased(ring.passes(SECONDS));

        assertThat(again).isNotEmpty().allMatch(other -> other.id() != lease.id() && other.first() == lease.first());
    }

    @Test
    void aPauseIsPassedOnUntilTheBlobAdvances() {
        leaseToMany(4);
        hears(0, of(0).nonce(2).wants(SOURCE, 4).busy(2 * SECONDS));

        assertThat(pauseOf(hears(99, of(99).wants(SOURCE, 4)))).contains(Duration.ofSeconds(2));
        ring.passes(2 * SECONDS);
        assertThat(pauseOf(hears(99, of(99).nonce(2).wants(SOURCE, 4)))).contains(Duration.ZERO);
        assertThat(pauseOf(hears(99, of(99).nonce(3).wants(SOURCE, 4).have(new ChunkRun(0, 1)))))
                .isEmpty();
    }

    private static Optional<Duration> pauseOf(List<SwarmEffect> effects) {
        return messages(effects, PullMessage.Grant.class).getLast().pause().map(OriginPause::remaining);
    }

    /** Puller 0 has all of the blob and is silent; puller 1 comes later and wants it. */
    private List<SwarmEffect> oneComesLate() {
        hears(0, of(0).have(new ChunkRun(0, CHUNKS)));
        assertThat(ring.passes(SECONDS)).as("while nobody waits").isEmpty();
        return waits(1);
    }

    /** Puller 1 reports so many times, in half a second each, that it has nothing. */
    private List<SwarmEffect> waits(int reports) {
        List<SwarmEffect> effects = new ArrayList<>();
        for (int i = 0; i < reports; i++) {
            effects.addAll(hears(1, of(1).nonce(ring.now()).wants(SOURCE, 4)));
            effects.addAll(ring.passes(SwarmLimits.REPORT_INTERVAL_MIN_NANOS));
        }
        return effects;
    }

    @Test
    void whatOnlyASilentPullerHadIsLeasedWithinFourSeconds() {
        assertThat(recipients(oneComesLate(), PullMessage.Grant.class)).containsOnlyOnce(member(0));

        assertThat(leased(waits(7))).isNotEmpty();
    }

    @Test
    void whatOnlyAnUnreachablePullerHadIsLeasedWithinTwoSeconds() {
        oneComesLate();

        ring.happens(new SwarmEvent.Undelivered(member(0)));

        assertThat(leased(waits(3))).isNotEmpty();
    }

    @Test
    void whatALivingPullerHasIsNotLeased() {
        oneComesLate();

        for (int i = 0; i < 10; i++) {
            hears(0, of(0).nonce(ring.now()).have(new ChunkRun(0, CHUNKS)));
            assertThat(leased(waits(4))).isEmpty();
        }
    }
}
