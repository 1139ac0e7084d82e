package ringpull.fetch.swarm;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.util.concurrent.MoreExecutors;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.limits.RateLimiter;
import ringpull.core.limits.TestClock;
import ringpull.core.limits.Wait;
import ringpull.origin.memory.MemoryOrigin;

/** Members against an origin that answers at once, or not at all. */
class SlowMembersTest {
    private static final Source REPOSITORY = new Repository("registry.test", "team/app");
    private static final long SECOND = TimeUnit.SECONDS.toNanos(1);

    private final AtomicLong now = new AtomicLong();
    private final MemoryOrigin origin = new MemoryOrigin();
    private final Digest digest = origin.put(REPOSITORY, ContentKind.BLOB, "", new byte[3 << 20]);

    /** Runs the probe before its timeout begins, which is in real time. */
    private final ExecutorService threads = MoreExecutors.newDirectExecutorService();

    private Optional<Source> named = Optional.of(REPOSITORY);
    private final SlowMembers slow = new SlowMembers(
            digest,
            () -> named,
            origin,
            RateLimiter.NONE,
            threads,
            TestClock.showing(now).with(Wait.SLOW_ORIGIN_PROBE, Duration.ofSeconds(20)),
            SlowMembers.OwnReads.NONE);

    @AfterEach
    void end() {
        threads.close();
    }

    private boolean areFoundAfter(long seconds, long bytes) throws InterruptedException {
        now.addAndGet(seconds * SECOND);
        return slow.areFound(() -> bytes, 1, bytes);
    }

    @Test
    void thoseWhoBringNearlyNothingAreFoundInTimeForAClientThatWaits() throws InterruptedException {
        assertThat(areFoundAfter(3, 0)).isFalse();
        assertThat(origin.opens()).isZero();
        assertThat(areFoundAfter(1, 100_000)).as("they seem slow").isFalse();
        assertThat(areFoundAfter(2, 200_000)).isTrue();
        assertThat(slow.areToBlame()).isTrue();
    }

    @Test
    void blobsThatShareALinkAreNotSlow() throws InterruptedException {
        for (int i = 1; i < 5; i++) {
            now.addAndGet(5 * SECOND);
            long bytes = i * (1L << 20);
            assertThat(slow.areFound(() -> bytes, 6, 0)).isFalse();
        }
        assertThat(origin.opens()).isZero();
    }

    @Test
    void aBlobWaitsForItsTurnForALimitedTimeWhileOthersArrive() throws InterruptedException {
        int seconds = 0;
        while (seconds < 60 && !slow.areFound(() -> 0, 6, seconds * (5L << 20))) {
            assertThat(origin.opens()).isEqualTo(seconds < 20 ? 0 : 1);
            now.addAndGet(SECOND);
            seconds++;
        }
        assertThat(seconds).isEqualTo(22);
    }

    /** On a node whose CPUs are busy, everything is slow at first. */
    @Test
    void thoseWhoAreSlowAtFirstAloneAreNotFound() throws InterruptedException {
        assertThat(areFoundAfter(4, 100_000)).isFalse();
        assertThat(areFoundAfter(2, 5L << 20)).isFalse();
        assertThat(areFoundAfter(2, 5L << 20)).as("not yet time").isFalse();
    }

    @Test
    void theOriginIsLeftAloneWhileTheyAreQuickEnough() throws InterruptedException {
        for (int i = 1; i < 20; i++) {
            assertThat(areFoundAfter(5, i * (5L << 20))).isFalse();
        }
        assertThat(origin.opens()).isZero();
        assertThat(areFoundAfter(5, 19 * (5L << 20) + 100)).isFalse();
        assertThat(areFoundAfter(2, 19 * (5L << 20) + 200))
                .as("they have become slow")
                .isTrue();
        assertThat(slow.areToBlame()).as("they may have many readers by now").isFalse();
    }

    @Test
    void whereTheOriginDoesNotAnswerEitherItIsSeldomAsked() throws InterruptedException {
        origin.reachable(false);
        for (int i = 0; i < 31; i++) {
            assertThat(areFoundAfter(1, 0)).isFalse();
        }
        origin.reachable(true);
        assertThat(areFoundAfter(1, 0))
                .as("looks after 4, 8, 16 and 32 seconds")
                .isFalse();
        assertThat(areFoundAfter(2, 0)).isTrue();
    }

    @Test
    void failedOriginResponseCostsOneLookup() throws InterruptedException {
        origin.reachable(false);
        assertThat(areFoundAfter(4, 0)).isFalse();
        origin.reachable(true);

        assertThat(areFoundAfter(4, 0)).isFalse();
        assertThat(areFoundAfter(2, 0)).isTrue();
    }

    /** Its home may give it work and take that back at once, for ever. */
    @Test
    void whatThisNodeReadsItselfShowsHowQuickTheOriginIs() throws InterruptedException {
        AtomicLong read = new AtomicLong();
        SlowMembers swarm = new SlowMembers(
                digest,
                () -> named,
                origin,
                RateLimiter.NONE,
                threads,
                TestClock.showing(now).with(Wait.SLOW_ORIGIN_PROBE, Duration.ofSeconds(20)),
                new SlowMembers.OwnReads() {
                    @Override
                    public boolean areRunning() {
                        return true;
                    }

                    @Override
                    public long bytes() {
                        return read.get();
                    }
                });
        now.addAndGet(5 * SECOND);
        read.set(1 << 20);
        assertThat(swarm.areFound(() -> 0, 1, 0))
                .as("the origin is slow, and its first chunk is half here")
                .isFalse();
        now.addAndGet(10 * SECOND);
        read.set(30 << 20);
        assertThat(swarm.areFound(() -> 1 << 20, 1, 1 << 20))
                .as("nothing comes of what it reads")
                .isFalse();
        now.addAndGet(2 * SECOND);
        read.set(40 << 20);
        assertThat(swarm.areFound(() -> 1 << 20, 1, 1 << 20))
                .as("and still nothing")
                .isTrue();
        assertThat(origin.opens()).isZero();
    }

    @Test
    void whereNoOriginIsNamedThereIsNothingToCompareWith() throws InterruptedException {
        named = Optional.empty();
        assertThat(areFoundAfter(60, 0)).isFalse();
    }

    @Test
    void membersThatRecoverDuringTheProbeAreNotFound() throws InterruptedException {
        assertThat(areFoundAfter(4, 0)).isFalse();
        now.addAndGet(2 * SECOND);

        assertThat(slow.areFound(() -> origin.opens() < 2 ? 0 : 20L << 20, 1, 0))
                .isFalse();
        assertThat(origin.opens()).isEqualTo(2);
    }
}
