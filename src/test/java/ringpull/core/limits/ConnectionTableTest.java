package ringpull.core.limits;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import ringpull.core.limits.ConnectionTable.State;

class ConnectionTableTest {
    private long nanos;
    private final ConnectionTable table = new ConnectionTable(4, () -> nanos);
    private final List<String> closed = new ArrayList<>();

    /** The name's first letter is the client. */
    private boolean admit(String name, State state) {
        nanos++;
        var entry = table.admit(name.charAt(0), () -> closed.add(name));
        entry.ifPresent(place -> place.enter(state));
        return entry.isPresent();
    }

    private void fill(State state, String... names) {
        for (String name : names) {
            assertThat(admit(name, state)).isTrue();
        }
    }

    @Test
    void clientsConvergeOnEqualParts() {
        fill(State.WORKING, "a1", "a2", "a3", "a4", "b1", "b2");

        assertThat(admit("b3", State.WORKING)).isFalse();
        assertThat(admit("a5", State.WORKING)).isFalse();
        assertThat(closed).containsExactly("a4", "a3");
    }

    @Test
    void aClientWithManyConnectionsCannotReplaceTheIdleOneOfAnother() {
        fill(State.IDLE, "b1");
        fill(State.WORKING, "a1", "a2", "a3");
        nanos += ConnectionTable.UNUSED_AFTER.toNanos();

        assertThat(admit("a4", State.IDLE)).isFalse();
    }

    @Test
    void aConnectionThatIsNotReadIsReplacedOnlyAfterAPause() {
        fill(State.SENDING, "a1", "a2", "a3", "a4");
        assertThat(admit("a5", State.IDLE)).isFalse();

        nanos += ConnectionTable.UNUSED_AFTER.toNanos();

        assertThat(admit("a5", State.IDLE)).isTrue();
        assertThat(closed).containsExactly("a1");
    }

    @Test
    void theClientWithTheMostConnectionsLosesOneBeforeAnIdleSmallClient() {
        fill(State.WORKING, "a1", "a2", "a3");
        fill(State.IDLE, "b1");
        nanos += ConnectionTable.UNUSED_AFTER.toNanos();

        fill(State.IDLE, "c1");

        assertThat(closed).containsExactly("a3");
    }

    @Test
    void amongEqualClientsAnUnusedConnectionIsReplacedBeforeARunningDownload() {
        fill(State.WORKING, "a1", "a2", "b2");
        fill(State.SENDING, "b1");
        nanos += ConnectionTable.UNUSED_AFTER.toNanos();

        fill(State.IDLE, "c1");

        assertThat(closed).containsExactly("b1");
    }
}
