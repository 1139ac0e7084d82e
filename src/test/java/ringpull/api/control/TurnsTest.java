package ringpull.api.control;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.junit.jupiter.api.Test;
import ringpull.transport.Await;

class TurnsTest {
    private final Turns turns = new Turns(2);
    private final Queue<String> reported = new ConcurrentLinkedQueue<>();
    private final Queue<Integer> begun = new ConcurrentLinkedQueue<>();

    @Test
    void whoComesLaterBeginsLaterAndHearsHowManyGoFirst() throws InterruptedException {
        List<Thread> callers = new ArrayList<>();
        for (int i = 0; i < 5; i++) {
            int caller = i;
            callers.add(Thread.ofVirtual().start(() -> await(caller)));
            int begin = Math.min(2, i + 1);
            int wait = i + 1 - begin;
            Await.until("it begins or is told to wait", () -> begun.size() == begin && reported.size() == wait);
        }
        assertThat(reported).containsExactly("2:0", "3:1", "4:2");

        callers.get(3).interrupt();
        callers.get(3).join();
        Await.until("the last moves up", () -> reported.contains("4:1"));
        assertThat(turns.await(0, _ -> {}, () -> false))
                .as("an owner passes the queue")
                .isTrue();
        turns.end(0);
        assertThat(begun).hasSize(2);
        turns.end(0);
        Await.until("the next begins", () -> begun.size() == 3);
        turns.end(1);
        Await.until("the last begins", () -> begun.size() == 4);

        assertThat(begun).endsWith(2, 4);
        assertThat(reported).doesNotHaveDuplicates();
    }

    private void await(int caller) {
        try {
            var _ = turns.await(caller, ahead -> reported.add(caller + ":" + ahead), () -> true);
            begun.add(caller);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt(); // it is not wanted any more
        }
    }
}
