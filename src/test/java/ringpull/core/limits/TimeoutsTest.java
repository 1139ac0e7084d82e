package ringpull.core.limits;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TimeoutsTest {
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        SILENCE                    | PEER_STALL            | another source is asked before the read fails
        SILENCE                    | READ_STALL            | another source is asked before the read is cancelled
        SILENCE                    | HOME_CALL             | a substitute is asked before the call fails
        SILENCE                    | ORIGIN_EARLY          | the next endpoint is asked before the request fails
        READ_HEDGE_INITIAL         | READ_STALL            | a read is hedged before it is cancelled
        READ_STALL                 | LEASE_STALL           | a puller retries before it loses its lease
        GRANT HOME_PROBE           | HOME_SEARCH           | the next home takes over before pullers leave
        LEASEHOLDER_SILENCE        | SWARM_STALL           | a lease is granted again before pullers leave
        CROSS_RACK_STALL           | SWARM_STALL           | a lease is granted again before pullers leave
        DIAL_BACK                  | DIAL_BACK_RESULT      | the member responds before the check fails
        DIAL_BACK_RESULT           | PORT_CHECK            | the check ends before the command fails
        HOME_ANSWER                | HOME_CALL             | a busy home responds before the call fails
        HOME_PIECE                 | RANGE_BEGIN           | the origin can still be asked
        HOME_RECALL REGISTRY_SILENCE | CLIENT_HEADERS      | a record is found before the client leaves
        WITNESS                    | HOME_CALL             | a witness answers in time
        HUB_BODY                   | HUB                   | a slow body is not an outage
        REREAD_TURN                | REREAD                | the holder responds before the call fails
        DISK_COPY                  | DISK_LEASE            | the holder responds before the call fails
        ORIGIN_REPEAT              | HUB_SILENCE           | a lost request is repeated before a record is used
        ORIGIN_ANSWER              | ORIGIN_OVERDUE        | a request that fails by itself is not reported as waiting
        ORIGIN_CONTENT_REPEAT      | ORIGIN_OVERDUE        | one lost request is not reported
        ORIGIN_STALL               | GATEWAY_STALL         | the gateway reports the cause first
        ORIGIN_ANSWER              | GATEWAY_ANSWER        | the gateway reports the cause first
        ORIGIN_CONTENT             | GATEWAY_CONTENT       | the gateway reports the cause first
        ORIGIN_CONTENT             | FETCH_STALL           | a command waits for a cache that loads the layer
        REBUILD_ELSEWHERE_MAX      | FETCH_STALL           | a command waits for a rebuild
        """)
    void waitsExpireInTheRequiredOrder(String earlier, Wait later, String reason) {
        for (Timeouts timeouts : List.of(Timeouts.STANDARD, Timeouts.QUICK_RING, Timeouts.STRETCHED)) {
            Duration poll = Duration.ofMillis(500);
            Duration sum = poll;
            for (String name : earlier.split(" ", -1)) {
                sum = sum.plus(timeouts.of(Wait.valueOf(name)));
            }
            assertThat(sum).as(reason).isLessThan(timeouts.of(later));
        }
    }

    @Test
    void aChangeAffectsOneWaitOfTheCopy() {
        Timeouts changed = Timeouts.STRETCHED.withStandard(Wait.SILENCE);

        assertThat(changed.of(Wait.SILENCE)).hasSeconds(2);
        assertThat(changed.of(Wait.PEER_STALL)).hasSeconds(30);
        assertThat(Timeouts.STRETCHED.of(Wait.SILENCE)).hasSeconds(20);
    }

    @Test
    void skippedTimeCountsAsRunningOnEveryHeartbeat() {
        AtomicLong nanos = new AtomicLong(5);
        RunningTime.Stopwatch watch =
                TestClock.showing(nanos).clock().beatingOn(_ -> {}).start();

        nanos.addAndGet(Duration.ofMinutes(1).toNanos());

        assertThat(watch.elapsed()).hasMinutes(1);
        assertThat(watch.wasDelayed()).isFalse();
    }
}
