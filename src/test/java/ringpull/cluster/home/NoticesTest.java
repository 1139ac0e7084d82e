package ringpull.cluster.home;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import ringpull.cluster.home.HomeAnswers.Notice;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.OriginVerdict;

class NoticesTest {
    private static final List<MemberId> RING = IntStream.rangeClosed(1, 1_000)
            .mapToObj(i -> new MemberId("%032x".formatted(i)))
            .toList();
    private static final MemberId LATE = RING.getLast();

    private record Call(MemberId member, Notice notice, long sinceNanos) {}

    private final Queue<Call> calls = new ConcurrentLinkedQueue<>();
    private final Set<MemberId> down = ConcurrentHashMap.newKeySet();
    private final AtomicLong nanos = new AtomicLong();
    private final Notices notices = new Notices(
            (member, notice, sinceNanos) -> {
                calls.add(new Call(member, notice, sinceNanos));
                return !down.contains(member);
            },
            nanos::get,
            Duration.ofDays(1));

    @AfterEach
    void close() {
        notices.close();
    }

    private static Notice notice(int tag) {
        return new Notice(
                ImageName.parse("registry.example/app:" + tag),
                OriginVerdict.FOUND,
                Optional.empty(),
                Duration.ZERO,
                new HomeAnswers.Reader("", ""),
                true);
    }

    private List<Call> retry() throws InterruptedException {
        calls.clear();
        notices.retry();
        return List.copyOf(calls);
    }

    @Test
    void onlyMembersThatMissedANoticeGetItAgain() throws InterruptedException {
        down.add(LATE);
        notices.send(notice(1), RING);
        assertThat(calls).hasSameSizeAs(RING);

        down.clear();
        nanos.set(5);
        assertThat(retry()).containsExactly(new Call(LATE, notice(1), 0));
        assertThat(retry()).isEmpty();
    }

    @Test
    void anUnreachableMemberCostsOneCallPerRoundAndABoundedBacklog() throws InterruptedException {
        down.add(LATE);
        for (int tag = 0; tag <= Notices.WAITING_MAX; tag++) {
            notices.send(notice(tag), List.of(LATE));
        }
        assertThat(retry()).hasSize(1);

        down.clear();
        assertThat(retry())
                .extracting(Call::notice)
                .hasSize(Notices.WAITING_MAX)
                .doesNotContain(notice(0));
    }

    @Test
    void aNewerNoticeReplacesTheOlderAndExpires() throws InterruptedException {
        down.add(LATE);
        notices.send(notice(1), List.of(LATE));
        nanos.set(5);
        notices.send(notice(1), List.of(LATE));
        assertThat(retry()).containsExactly(new Call(LATE, notice(1), 5));

        nanos.addAndGet(Notices.RETRIED_FOR.toNanos());
        assertThat(retry()).isEmpty();
    }

    @Test
    void routineNoticesDoNotDisplaceABroadcast() throws InterruptedException {
        down.add(LATE);
        notices.send(notice(0), List.of(LATE));
        for (int tag = 1; tag <= Notices.WAITING_MAX; tag++) {
            notices.send(
                    new Notice(
                            notice(tag).name(),
                            OriginVerdict.FOUND,
                            Optional.empty(),
                            Duration.ZERO,
                            new HomeAnswers.Reader("", ""),
                            false),
                    List.of(LATE));
        }

        down.clear();
        assertThat(retry())
                .extracting(Call::notice)
                .hasSize(Notices.WAITING_MAX)
                .contains(notice(0));
    }
}
