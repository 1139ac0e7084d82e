package ringpull.catalog.tag;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.OptionalLong;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import ringpull.cluster.home.HomeAnswers;
import ringpull.cluster.home.HomeAnswers.Asking;
import ringpull.cluster.home.HomeAnswers.NoDigest;
import ringpull.cluster.home.HomeAnswers.Reader;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Source;
import ringpull.core.limits.NameRequest;
import ringpull.core.limits.Wait;
import ringpull.origin.OriginException;
import ringpull.transport.Await;

/** A home shares its requests, but only with callers that have asked before they began. */
class SharedTagsTest extends LookupFixture {
    private static final ImageName PATH = new ImageName(new Source.Hub("api/models/org/model"), "now");
    private static final OptionalLong NOW = OptionalLong.of(0);

    private final SharedTags tags = node(true).shared;

    private record Loader(boolean hasRecord) implements SharedTags.Caller {
        @Override
        public boolean mayChange() {
            return true;
        }

        @Override
        public Wait silenceLimit() {
            return Wait.HUB_SILENCE;
        }
    }

    @Test
    void aCallerThatArrivesDuringALookupGetsTheNextOneWithoutWaitingForTheFirst() throws Exception {
        CountDownLatch first = hold(OLD);
        Future<Tags.TagOutcome> early = threads.submit(() -> tags.resolve(PATH, new Loader(false)));
        Await.until("the first request", () -> requests.get() == 1);
        origin = () -> NEW;
        later(Duration.ofSeconds(1));

        assertThat(digest(tags.resolve(PATH, new Loader(false)))).contains(NEW);

        first.countDown();
        assertThat(digest(early.get())).contains(OLD);
        assertThat(tags.records().own(PATH).orElseThrow().tag().digest())
                .as("the answer to the later request")
                .isEqualTo(NEW);
    }

    @Test
    void callersThatArriveDuringALookupShareTheNextOne() {
        var _ = hold(OLD);
        AtomicLong nanos = new AtomicLong();
        try (Lookups lookups = new Lookups(scripted, tags.records(), nanos::incrementAndGet, clock.timeouts())) {
            Lookups.Lookup running = lookups.next(PATH, NameRequest.HEAD);
            nanos.addAndGet(1_000);
            Lookups.Lookup next = lookups.next(PATH, NameRequest.HEAD);

            assertThat(next).isNotSameAs(running).isSameAs(lookups.next(PATH, NameRequest.HEAD));
            nanos.addAndGet(TimeUnit.MILLISECONDS.toNanos(100));
            assertThat(lookups.next(PATH, NameRequest.HEAD))
                    .as("the next one has begun")
                    .isNotSameAs(next);
        }
    }

    @Test
    void aPollJoinsTheLookupThatItsCallerHasStarted() throws Exception {
        CountDownLatch gate = hold(OLD);
        try (SharedTags home = impatient()) {
            Asking asking = (Asking) home.lookUp(PATH, NOW);
            assertThat(home.lookUp(PATH, OptionalLong.of(asking.since()))).isEqualTo(asking);
            gate.countDown();

            Await.until(
                    "the answer", () -> home.lookUp(PATH, OptionalLong.of(asking.since())) instanceof HomeAnswers.Tag);
        }
        assertThat(requests).hasValue(1);
    }

    @Test
    void aCallerWithoutATimeSharesAnyRunningLookup() throws Exception {
        var _ = hold(OLD);
        try (SharedTags home = impatient()) {
            assertThat(home.lookUp(TAG, OptionalLong.empty())).isInstanceOf(Asking.class);
            assertThat(home.lookUp(TAG, OptionalLong.empty())).isInstanceOf(Asking.class);
            Await.until("the request", () -> requests.get() > 0);
        }
        assertThat(requests).hasValue(1);
    }

    private SharedTags impatient() {
        return new SharedTags(
                scripted,
                tags.records(),
                System::nanoTime,
                clock.timeouts().with(Wait.HOME_ANSWER, Duration.ofMillis(1)));
    }

    @Test
    void aHomeGivesOnlyTheOriginsCurrentAnswer() throws Exception {
        assertThat(tags.lookUp(TAG, NOW)).isInstanceOf(HomeAnswers.Tag.class);
        failWith(new OriginException.Unreachable("down"));
        assertThat(tags.lookUp(TAG, NOW)).isEqualTo(NoDigest.UNKNOWN);
        failWith(new OriginException.NotFound("404"));
        assertThat(tags.lookUp(TAG, NOW)).isEqualTo(NoDigest.ABSENT);
    }

    @Test
    void theHomesAnswerNeedsNoRequestOfThisNode() throws Exception {
        members.home = () -> new HomeAnswers.Tag(NEW, "", -1);

        assertThat(digest(tags.resolve(PATH, new Loader(true)))).contains(NEW);
        assertThat(requests).hasValue(0);
    }

    @Test
    void aHomesRateLimitDoesNotStopThisNode() throws Exception {
        members.home = () -> NoDigest.PAUSED;

        assertThat(digest(tags.resolve(PATH, new Loader(true)))).contains(OLD);
    }

    @Test
    void silenceIsAnOutageOnlyForACallerWithARecord() throws Exception {
        CountDownLatch gate = hold(NEW);
        Future<Tags.TagOutcome> without = threads.submit(() -> tags.resolve(PATH, new Loader(false)));
        Future<Tags.TagOutcome> with = threads.submit(() -> tags.resolve(PATH, new Loader(true)));

        clock.advanceUntil("the outage", with::isDone);
        gate.countDown();

        assertThat(with.get().isOutage()).isTrue();
        assertThat(digest(without.get())).contains(NEW);
    }

    @Test
    void aWitnessNeedsTheSameEndpointsAndAnAnswer() throws Exception {
        assertThat(tags.reachesRegistry(TAG, new Reader("", "own"))).isTrue();
        assertThat(tags.reachesRegistry(TAG, new Reader("", "other"))).isFalse();
        failWith(new OriginException.Denied("401"));
        assertThat(tags.reachesRegistry(TAG, new Reader("", "own"))).isTrue();
        failWith(new OriginException.Unreachable("down"));
        assertThat(tags.reachesRegistry(TAG, new Reader("", "own"))).isFalse();
    }

    @Test
    void shutdownDuringALookupIsNeitherAnInternalErrorNorAnOutage() throws Exception {
        var _ = hold(OLD);
        Future<Tags.TagOutcome> answer = threads.submit(() -> tags.resolve(PATH, new Loader(true)));
        Await.until("the origin is asked", () -> requests.get() == 1);

        tags.close();

        assertThat(answer.get()).asString().contains("the daemon is stopping");
        assertThat(answer.get().isOutage()).isFalse();
    }
}
