package ringpull.cluster.swarm;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.cluster.swarm.TestRing.MILLIS;
import static ringpull.cluster.swarm.TestRing.digest;

import java.util.List;
import org.junit.jupiter.api.Test;

class EventBatchTest {
    private final EventBatch batch = new EventBatch();

    private static SwarmEvent received(long read, int first, int end) {
        return new SwarmEvent.ChunksReceived(digest(1), read, new ChunkRun(first, end), true);
    }

    @Test
    void consecutiveChunksOfEachReadBecomeOneEvent() {
        for (int chunk = 0; chunk < 4; chunk++) {
            batch.add(received(1, chunk, chunk + 1), 0);
            batch.add(received(2, chunk + 4, chunk + 5), 0);
        }

        assertThat(batch.take(0)).containsExactly(received(1, 0, 4), received(2, 4, 8));
    }

    @Test
    void chunksAreNotJoinedAcrossAGapAnotherEventACheckOrABlob() {
        List<SwarmEvent> events = List.of(
                received(1, 0, 1),
                received(1, 2, 3),
                new SwarmEvent.Tick(),
                received(1, 3, 4),
                new SwarmEvent.ChunksReceived(digest(1), 1, 4, false),
                new SwarmEvent.ChunksReceived(digest(2), 1, 5, false));

        events.forEach(event -> batch.add(event, 0));

        assertThat(batch.take(0)).isEqualTo(events);
    }

    @Test
    void progressWithinAChunkWaitsForTheNextTick() {
        SwarmEvent progress = new SwarmEvent.Progressed(digest(1), 1);
        batch.add(progress, 0);

        assertThat(batch.isDue()).isFalse();
        assertThat(batch.take(0)).containsExactly(progress);
    }

    @Test
    void chunksOfASlowReadAreDueAtOnceAndThoseOfAFastReadWhenItEnds() {
        batch.add(received(1, 0, 1), 0);
        assertThat(batch.isDue()).isTrue();
        batch.take(0);
        batch.add(received(1, 1, 2), 10 * MILLIS);
        assertThat(batch.isDue()).isTrue();
        batch.take(10 * MILLIS);

        batch.add(received(1, 2, 3), 11 * MILLIS);
        assertThat(batch.isDue()).isFalse();
        batch.add(new SwarmEvent.Ended(digest(1), 1, SwarmEvent.Outcome.DONE, 0), 11 * MILLIS);
        assertThat(batch.isDue()).isTrue();
    }
}
