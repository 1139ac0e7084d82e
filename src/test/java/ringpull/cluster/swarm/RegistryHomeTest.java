package ringpull.cluster.swarm;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.cluster.swarm.TestRing.SECONDS;
import static ringpull.cluster.swarm.TestRing.digest;
import static ringpull.cluster.swarm.TestRing.member;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Digest;

/** A registry's home, told event by event: so many streams for the whole ring, and one pause. */
class RegistryHomeTest {
    private static final String REGISTRY = "registry.test:5000";

    private final TestRing ring = new TestRing(2);
    private final Map<Digest, PullMessage.Allow> allowed = new HashMap<>();

    private List<SwarmEffect> needs(int blob, int streams, int hops) {
        MemberId home = member(blob);
        List<SwarmEffect> effects =
                ring.hears(home, new PullMessage.Need(REGISTRY, digest(blob), streams, 0, hops, home));
        learn(effects);
        return effects;
    }

    private void learn(List<SwarmEffect> effects) {
        for (SwarmEffect effect : effects) {
            if (effect instanceof SwarmEffect.Send(MemberId to, PullMessage.Allow allow)) {
                assertThat(digest(Integer.parseInt(to.hex().substring(0, 8), 16)))
                        .isEqualTo(allow.digest());
                allowed.put(allow.digest(), allow);
            }
        }
    }

    private PullMessage.Allow allowed(int blob) {
        return Objects.requireNonNull(allowed.get(digest(blob)));
    }

    private int all() {
        return allowed.values().stream().mapToInt(PullMessage.Allow::streams).sum();
    }

    @ParameterizedTest
    @CsvSource({"1, 16", "2, 32", "4, 64", "5, 64", "63, 64", "64, 64", "65, 65", "512, 512", "600, 512"})
    void theBlobsOfARegistryShareSixtyFourStreamsOrGetOneEach(int blobs, int streams) {
        for (int blob = 0; blob < blobs; blob++) {
            needs(blob, 1_000, 0);
            assertThat(all()).as("never more, not even for a moment").isLessThanOrEqualTo(streams);
        }

        assertThat(all()).isEqualTo(streams);
        if (blobs <= streams) {
            assertThat(allowed.values()).allMatch(allow -> allow.streams() > 0);
        }
    }

    @ParameterizedTest
    @CsvSource({"1, 256", "2, 480", "4, 512", "64, 512", "128, 512", "600, 512"})
    void addedStreamsAreLimitedPerBlobAndPerRegistry(int blobs, int streams) {
        for (int blob = 0; blob < blobs; blob++) {
            learn(ring.hears(member(blob), new PullMessage.Need(REGISTRY, digest(blob), 16, 1_000, 0, member(blob))));
        }

        assertThat(all()
                        + allowed.values().stream()
                                .mapToInt(PullMessage.Allow::addedStreams)
                                .sum())
                .isEqualTo(streams);
    }

    @Test
    void whatABlobNeedsNoMoreGoesToTheOthers() {
        for (int blob = 0; blob < 8; blob++) {
            needs(blob, 16, 0);
        }
        assertThat(allowed(7).streams()).isEqualTo(8);

        for (int blob = 0; blob < 4; blob++) {
            needs(blob, 0, 0);
        }

        assertThat(allowed(7).streams()).isEqualTo(16);
    }

    @Test
    void aBlobsHomeThatIsSilentLosesItsShare() {
        for (int blob = 0; blob < 8; blob++) {
            needs(blob, 16, 0);
        }
        learn(ring.passes(4 * SECONDS));
        for (int blob = 4; blob < 8; blob++) {
            needs(blob, 16, 0);
        }
        assertThat(allowed(7).streams()).isEqualTo(8);

        learn(ring.passes(2 * SECONDS));

        assertThat(allowed(7).streams()).isEqualTo(16);
    }

    @Test
    void whoIsNotTheRegistrysHomePassesItOnAFewTimes() {
        ring.order(RegistryHome.rendezvousKey(REGISTRY), member(77), ring.self);

        assertThat(TestRing.recipients(needs(1, 16, 0), PullMessage.Need.class)).containsExactly(member(77));
        assertThat(needs(1, 16, SwarmLimits.HOPS_MAX)).isEmpty();
        assertThat(allowed).isEmpty();
    }
}
