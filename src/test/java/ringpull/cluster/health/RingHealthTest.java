package ringpull.cluster.health;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Instant;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;
import ringpull.cluster.blame.Blame;
import ringpull.cluster.blame.Fault;
import ringpull.cluster.blame.Reputation;
import ringpull.core.blob.Digest;
import ringpull.core.text.ProblemType;

class RingHealthTest {
    private static final Digest BLOB = Digest.of(new byte[1]);

    private final LargeRing ring = new LargeRing();

    private List<Finding> findings(int number) {
        return ring.health().of(ring.members().get(number - 1));
    }

    @Test
    void aProblemEndsWithItsMarker() {
        HealthMarkers markers = ring.markers(5, ring.reputation);
        markers.announce(List.of(ProblemType.PAUSED, ProblemType.STORE_SMALL));
        markers.announce(List.of(ProblemType.STORE_SMALL));
        assertThat(findings(5)).map(Finding::id).containsExactly("store-small");

        markers.announce(List.of());
        assertThat(findings(5)).isEmpty();
    }

    @Test
    void aProblemOfALaterReleaseIsStillAProblem() {
        ring.hold(5, HealthMarkers.ANY_PROBLEM);

        assertThat(findings(5)).containsExactly(Finding.of(ProblemType.OTHER, ""));
    }

    @Test
    void onlySlownessIsAnnouncedAndItExpires() {
        AtomicReference<Instant> now = new AtomicReference<>(Instant.EPOCH);
        Reputation reader = Reputation.inMemory(now::get);
        var _ = reader.report(new Fault.Slow(ring.member(7).id(), BLOB));
        var _ = reader.report(new Fault.FalseLadder(ring.member(8).id(), BLOB));
        HealthMarkers markers = ring.markers(2, reader);
        markers.announce(List.of());
        assertThat(findings(7)).containsExactly(Finding.of(Note.SLOW, "found slow by node-0002"));
        assertThat(findings(8)).isEmpty();

        reader.noteSlow(ring.member(9).id());
        markers.announce(List.of());
        assertThat(findings(9)).containsExactly(Finding.of(Note.SLOW, "found slow by node-0002"));
        assertThat(reader.standings())
                .noneMatch(standing -> standing.member().equals(ring.member(9).id()));

        now.set(Instant.EPOCH.plus(Blame.LOWERED_FOR));
        markers.announce(List.of());
        assertThat(findings(7)).isEmpty();
    }
}
