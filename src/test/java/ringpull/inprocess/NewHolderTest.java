package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static ringpull.inprocess.NamesTest.assertEnds;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;
import ringpull.cli.Ran;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;

/** A pull by digest that is faster than the holder's announcement. */
class NewHolderTest extends LocalRingFixture {
    private static final Timeouts ENDLESS = Timeouts.STRETCHED.with(Wait.NEW_HOLDER, Duration.ofHours(1));

    private final KnownBlob blob = KnownBlob.random(1, 1_000);

    private Future<Ran> pull(LocalNode node) {
        return ring.inBackground(() -> node.run("pull", blob.digest().toString()));
    }

    @Test
    void thePullWaitsForTheAnnouncement() throws Exception {
        ring.useTimeouts(ENDLESS);
        List<LocalNode> nodes = ring.grow(2);
        Future<Ran> pull = pull(nodes.getLast());
        assertThatThrownBy(() -> pull.get(1, TimeUnit.SECONDS)).isInstanceOf(TimeoutException.class);

        nodes.getFirst().add(blob);

        assertEnds(LocalRing.outcomeOf(pull), 0, "");
    }

    @Test
    void theWaitEnds() throws Exception {
        assertEnds(LocalRing.outcomeOf(pull(ring.grow(2).getLast())), 5, "no member of the ring has");
    }

    @Test
    void aLoneNodeDoesNotWait() throws Exception {
        ring.useTimeouts(ENDLESS);

        assertEnds(LocalRing.outcomeOf(pull(ring.grow(1).getFirst())), 5, "no member of the ring has");
    }
}
