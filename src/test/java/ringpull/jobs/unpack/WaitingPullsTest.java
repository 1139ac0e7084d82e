package ringpull.jobs.unpack;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import ringpull.core.limits.Tasks;
import ringpull.transport.Await;

class WaitingPullsTest {
    private final WaitingPulls pulls = new WaitingPulls();

    private ClientToken begin() {
        ClientToken token = new ClientToken(Optional.of("first"), true);
        pulls.began(token);
        return token;
    }

    @Test
    void waitingPullsLeaveOneOfThreeSlotsFree() {
        List<ClientToken> three = List.of(begin(), begin(), begin());
        assertThat(three).map(pulls::mayWait).containsExactly(true, true, false);

        pulls.ended(three.getFirst());

        assertThat(pulls.mayWait(three.getLast())).isTrue();
    }

    @Test
    void noPullWaitsWhileAnotherNeedsANewToken() throws Exception {
        ClientToken expired = begin();
        ClientToken other = begin();
        var renewal = Tasks.start("renewal", () -> expired.awaitOtherThan(expired.current()));
        Await.until("the token to be awaited", expired::isAwaited);
        assertThat(pulls.mayWait(other)).isFalse();

        expired.replace(Optional.of("second"));

        assertThat(renewal.get()).isTrue();
        assertThat(pulls.mayWait(other)).isTrue();
    }
}
