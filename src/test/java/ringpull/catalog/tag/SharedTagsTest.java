package ringpull.catalog.tag;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.cluster.home.HomeAnswers;
import ringpull.cluster.home.HomeAnswers.Inline;
import ringpull.cluster.home.HomeAnswers.NoDigest;
import ringpull.cluster.home.HomeAnswers.Tag;
import ringpull.cluster.home.HomeAnswers.TagResolution;
import ringpull.cluster.home.SilentHome;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.OriginVerdict;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.origin.Origin;
import ringpull.origin.Origin.TagAnswer;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.memory.MemoryOrigin;
import ringpull.store.memory.MemoryBlobStore;
import ringpull.transport.Await;

/** A home asks the origin once for all that want to know a tag within a second. */
class SharedTagsTest {
    private static final Repository REPOSITORY = new Repository("registry.test", "team/app");
    private static final ImageName TAG = new ImageName(REPOSITORY, "v1");
    private static final Digest HOME_DIGEST = Digest.parse("sha256:" + "ab".repeat(32));

    private final MemoryBlobStore store = MemoryBlobStore.create();
    private final MemoryOrigin memory = new MemoryOrigin();
    private final AtomicInteger questions = new AtomicInteger();
    private final AtomicLong now = new AtomicLong(5);
    private final AtomicReference<Instant> clock = new AtomicReference<>(Instant.EPOCH);
    private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();

    /** Counts, and answers when it is let. */
    private final class Counted implements Origin {
        final CountDownLatch gate;

        Counted(CountDownLatch gate) {
            this.gate = gate;
        }

        @Override
        public TagAnswer resolve(Source repository, String tag) throws OriginException, InterruptedException {
            questions.incrementAndGet();
            gate.await();
            return memory.resolve(repository, tag);
        }

        @Override
        public OriginStream open(Source repository, ContentKind kind, Digest digest, long offsetBytes)
                throws OriginException {
            return memory.open(repository, kind, digest, offsetBytes);
        }

        @Override
        public OriginStream openRun(Source repository, Digest digest, ByteRange run) throws OriginException {
            return memory.openRun(repository, digest, run);
        }

        @Override
        public void close() {}
    }

    /** Members that do not say what a tag means now, but what it meant when the registry was last asked. */
    private record Memory(TagResolution says, Optional<Recalled> recalled) implements HomeAnswers {
        static Memory of(Duration age) {
            return of(NoDigest.UNKNOWN, age);
        }

        static Memory of(TagResolution says, Duration age) {
            return new Memory(
                    says,
                    Optional.of(
                            new Recalled(new Tag(HOME_DIGEST, "application/y", 7), age, "n2", OriginVerdict.FOUND)));
        }

        @Override
        public TagResolution tag(ImageName tag, Duration within) {
            return says;
        }

        @Override
        public Optional<Recalled> recall(ImageName tag) {
            return recalled;
        }

        @Override
        public Optional<Inline> manifest(Digest digest, Source repository) {
            return Optional.empty();
        }
    }

    private SharedTags tags(CountDownLatch gate, HomeAnswers homes) {
        return tags(gate, homes, true);
    }

    private Digest manifest() {
        return memory.put(REPOSITORY, ContentKind.MANIFEST, "application/x", "one".getBytes(StandardCharsets.UTF_8));
    }

    private SharedTags tags(CountDownLatch gate, HomeAnswers homes, boolean mutualTls) {
        memory.tag(REPOSITORY, "v1", manifest());
        OriginTags origin = LocalTags.of(new Counted(gate), store.tags(), Duration.ofHours(1), clock::get);
        return new SharedTags(
                origin, homes, () -> true, mutualTls, now::get, Timeouts.STRETCHED.withStandard(Wait.TAG_ORIGIN_MIN));
    }

    @AfterEach
    void stop() {
        threads.shutdownNow();
        store.close();
    }

    @Test
    void onlyTheCallerThatStartsALookupGetsTheRecordedDenial() throws Exception {
        CountDownLatch gate = new CountDownLatch(1);
        SharedTags home = tags(gate, HomeAnswers.NONE);
        home.origin().access().record(REPOSITORY, false);

        assertThat(home.answerPeer(TAG, Duration.ofMinutes(1))).isEqualTo(new HomeAnswers.Denied(""));
        assertThat(home.answerPeer(TAG, Duration.ZERO)).isEqualTo(NoDigest.ASKING);

        gate.countDown();
        assertThat(home.answerPeer(TAG, Duration.ofMinutes(1))).isInstanceOf(Tag.class);
        assertThat(questions).hasValue(1);
    }

    private static boolean expectsDenial(SharedTags tags, String tag) throws InterruptedException {
        AtomicBoolean isExpected = new AtomicBoolean();
        var _ = tags.resolve(new ImageName(REPOSITORY, tag), () -> isExpected.set(true));
        return isExpected.get();
    }

    @Test
    void aHomesDenialCountsOnlyForTheSameCredentialsAndDecidesNothing() throws Exception {
        CountDownLatch open = new CountDownLatch(0);
        SharedTags other = tags(open, new Memory(new HomeAnswers.Denied("abcd"), Optional.empty()));
        SharedTags same = tags(open, new Memory(new HomeAnswers.Denied(""), Optional.empty()));

        assertThat(expectsDenial(other, "absent")).isFalse();
        assertThat(expectsDenial(same, "absent")).isTrue();
        assertThat(same.resolve(TAG)).isInstanceOf(Tags.TagOutcome.Resolved.class);
        assertThat(expectsDenial(same, "v1")).as("this node has been allowed").isFalse();
    }

    @Test
    void aNodesOwnDenialNoLongerCountsOnceAHomeWithCredentialsHasResolvedATag() throws Exception {
        Tag resolved = new Tag(HOME_DIGEST, "", -1, "abcd");
        SharedTags tags = tags(new CountDownLatch(0), new Memory(resolved, Optional.empty()));
        tags.origin().access().record(REPOSITORY, false);

        assertThat(expectsDenial(tags, "v1")).isTrue();
        assertThat(expectsDenial(tags, "v2")).isFalse();
    }

    @Test
    void allWhoAskWhileTheOriginIsAskedShareItsAnswer() throws Exception {
        CountDownLatch gate = new CountDownLatch(1);
        SharedTags tags = tags(gate, HomeAnswers.NONE);
        CountDownLatch asking = new CountDownLatch(20);
        List<Future<Tags.TagOutcome>> answers = new ArrayList<>();
        for (int i = 0; i < 20; i++) {
            answers.add(threads.submit(() -> {
                asking.countDown();
                return tags.resolve(TAG);
            }));
        }
        asking.await();
        gate.countDown();

        for (Future<Tags.TagOutcome> answer : answers) {
            assertThat(answer.get(60, TimeUnit.SECONDS)).isInstanceOf(Tags.TagOutcome.Resolved.class);
        }
        assertThat(questions).hasValue(1);
    }

    @Test
    void anAnswerIsSharedForASecondAndNoLonger() throws Exception {
        SharedTags tags = tags(new CountDownLatch(0), HomeAnswers.NONE);
        tags.resolve(TAG);
        now.addAndGet(TimeUnit.SECONDS.toNanos(1));
        tags.resolve(TAG);

        assertThat(questions).hasValue(1);

        now.addAndGet(1);
        tags.resolve(TAG);

        assertThat(questions).hasValue(2);
    }

    @Test
    void thatThereIsNoSuchTagIsSharedForASecondToo() throws Exception {
        SharedTags tags = tags(new CountDownLatch(0), HomeAnswers.NONE);
        ImageName missing = new ImageName(REPOSITORY, "soon");

        assertThat(tags.answerPeer(missing, Duration.ofMinutes(1))).isEqualTo(HomeAnswers.NoDigest.ABSENT);
        assertThat(tags.answerPeer(missing, Duration.ofMinutes(1))).isEqualTo(HomeAnswers.NoDigest.ABSENT);
        assertThat(questions).hasValue(1);

        memory.tag(REPOSITORY, "soon", manifest());
        now.addAndGet(TimeUnit.SECONDS.toNanos(1) + 1);

        assertThat(tags.answerPeer(missing, Duration.ofMinutes(1)))
                .as("a tag that was pushed meanwhile")
                .isInstanceOf(HomeAnswers.Tag.class);
        assertThat(questions).hasValue(2);
    }

    @Test
    void whatTheOriginCouldNotSayIsAskedAnew() throws Exception {
        SharedTags tags = tags(new CountDownLatch(0), HomeAnswers.NONE);
        memory.reachable(false);

        assertThat(tags.answerPeer(TAG, Duration.ofMinutes(1))).isEqualTo(HomeAnswers.NoDigest.UNKNOWN);
        memory.reachable(true);

        assertThat(tags.answerPeer(TAG, Duration.ofMinutes(1))).isInstanceOf(HomeAnswers.Tag.class);
        assertThat(questions).hasValue(2);
    }

    @Test
    void whatItsHomeSaysIsNotAskedOfTheOrigin() throws Exception {
        SharedTags tags = tags(new CountDownLatch(0), new SilentHome() {
            @Override
            public TagResolution tag(ImageName tag, Duration within) {
                return new Tag(HOME_DIGEST, "application/y", 7);
            }

            @Override
            public Optional<Recalled> recall(ImageName tag) {
                throw new AssertionError("asked though the home knows");
            }
        });

        assertThat(tags.resolve(TAG))
                .isInstanceOfSatisfying(
                        Tags.TagOutcome.Resolved.class,
                        resolved -> assertThat(resolved.digest()).isEqualTo(HOME_DIGEST));
        assertThat(questions).hasValue(0);
    }

    @Test
    void usesAnotherMembersRecordWithItsAgeWhileOriginIsUnreachable() throws Exception {
        SharedTags tags = tags(new CountDownLatch(0), Memory.of(Duration.ofMinutes(50)));
        memory.reachable(false);

        assertThat(tags.resolve(TAG)).isInstanceOfSatisfying(Tags.TagOutcome.Resolved.class, resolved -> {
            assertThat(resolved.digest()).isEqualTo(HOME_DIGEST);
            assertThat(resolved.earlier()).hasValueSatisfying(earlier -> {
                assertThat(earlier.age()).isEqualTo(Duration.ofMinutes(50));
                assertThat(earlier.member()).isEqualTo("n2");
            });
        });
        assertThat(tags.recall(TAG)).as("hearsay is not passed on").isEmpty();
    }

    @Test
    void whatIsTooOldIsNotUsed() throws Exception {
        SharedTags tags = tags(new CountDownLatch(0), Memory.of(Duration.ofMinutes(61)));
        memory.reachable(false);

        assertThat(tags.resolve(TAG)).isInstanceOfSatisfying(Tags.TagOutcome.Unresolved.class, unresolved -> {
            assertThat(unresolved.reason()).isEqualTo(Reason.UNREACHABLE);
            assertThat(unresolved.detail()).contains("61 min ago is too old");
        });
    }

    @ParameterizedTest
    @CsvSource({"10, true", "30, false"})
    void theLaterOfTheOwnRecordAndAnothersCounts(int minutes, boolean others) throws Exception {
        SharedTags tags = tags(new CountDownLatch(0), Memory.of(Duration.ofMinutes(minutes)));
        tags.resolve(TAG);
        clock.set(Instant.EPOCH.plus(Duration.ofMinutes(20)));
        now.addAndGet(TimeUnit.MINUTES.toNanos(20));
        memory.reachable(false);

        assertThat(tags.resolve(TAG))
                .isInstanceOfSatisfying(
                        Tags.TagOutcome.Resolved.class,
                        resolved -> assertThat(resolved.digest().equals(HOME_DIGEST))
                                .isEqualTo(others));
        assertThat(tags.recall(TAG))
                .hasValueSatisfying(own -> assertThat(own.age()).isEqualTo(Duration.ofMinutes(20)));
    }

    @Test
    void ringWithoutCertificatesNeitherTrustsNorAnswersPeers() throws Exception {
        SharedTags tags = tags(new CountDownLatch(0), Memory.of(Duration.ZERO), false);
        assertThat(tags.resolve(TAG)).isInstanceOf(Tags.TagOutcome.Resolved.class);
        assertThat(tags.recall(TAG)).isEmpty();
        ImageName other = new ImageName(REPOSITORY, "v2");
        memory.reachable(false);

        assertThat(tags.resolve(other)).isInstanceOf(Tags.TagOutcome.Unresolved.class);
    }

    @Test
    void anOriginThatAnswersIsNotContradicted() throws Exception {
        SharedTags tags = tags(new CountDownLatch(0), Memory.of(Duration.ZERO));
        ImageName gone = new ImageName(REPOSITORY, "gone");

        assertThat(tags.resolve(gone))
                .isInstanceOfSatisfying(
                        Tags.TagOutcome.Unresolved.class,
                        unresolved -> assertThat(unresolved.reason()).isEqualTo(Reason.NOT_FOUND));
    }

    @Test
    void anOriginThatIsSilentIsNotWaitedForLongerWhereItsHomeWasSlow() throws Exception {
        HomeAnswers slow = new SilentHome() {
            @Override
            public TagResolution tag(ImageName tag, Duration within) {
                now.addAndGet(within.toNanos());
                return NoDigest.UNKNOWN;
            }

            @Override
            public Optional<Recalled> recall(ImageName tag) {
                return Memory.of(Duration.ZERO).recalled();
            }
        };
        SharedTags tags = tags(new CountDownLatch(1), slow);

        assertThat(tags.resolve(TAG))
                .isInstanceOfSatisfying(
                        Tags.TagOutcome.Resolved.class,
                        resolved -> assertThat(resolved.earlier())
                                .hasValueSatisfying(
                                        earlier -> assertThat(earlier.why()).contains("within 2 s")));
    }

    @Test
    void aHomeThatStillWaitsForTheOriginIsNotPassedBy() throws Exception {
        SharedTags tags = tags(new CountDownLatch(0), Memory.of(HomeAnswers.NoDigest.ASKING, Duration.ofMinutes(3)));

        assertThat(tags.resolve(TAG))
                .isInstanceOfSatisfying(
                        Tags.TagOutcome.Resolved.class,
                        resolved -> assertThat(resolved.earlier())
                                .hasValueSatisfying(
                                        earlier -> assertThat(earlier.member()).isEqualTo("n2")));
        assertThat(questions).hasValue(0);
    }

    @Test
    void thatThereIsNoSuchTagIsNotAskedForByTheOthers() throws Exception {
        SharedTags tags = tags(new CountDownLatch(0), Memory.of(HomeAnswers.NoDigest.ABSENT, Duration.ZERO));

        assertThat(tags.resolve(TAG))
                .isInstanceOfSatisfying(
                        Tags.TagOutcome.Unresolved.class,
                        unresolved -> assertThat(unresolved.reason()).isEqualTo(Reason.NOT_FOUND));
        assertThat(questions).hasValue(0);
    }

    @Test
    void rateLimitedHomeUsesRecordAndNoOtherNodeAsksOrigin() throws Exception {
        SharedTags tags = tags(new CountDownLatch(0), Memory.of(new HomeAnswers.Busy(Duration.ZERO), Duration.ZERO));

        assertThat(tags.resolve(TAG))
                .isInstanceOfSatisfying(
                        Tags.TagOutcome.Resolved.class,
                        resolved -> assertThat(resolved.earlier())
                                .hasValueSatisfying(
                                        earlier -> assertThat(earlier.member()).isEqualTo("n2")));
        assertThat(questions).hasValue(0);
    }

    @Test
    void callerThatMustRetryDoesNotCancelTheLookup() throws Exception {
        CountDownLatch gate = new CountDownLatch(1);
        SharedTags tags = tags(gate, HomeAnswers.NONE);

        assertThat(tags.answerPeer(TAG, Duration.ofMillis(1))).isEqualTo(HomeAnswers.NoDigest.ASKING);
        Future<HomeAnswers.TagResolution> second = threads.submit(() -> tags.answerPeer(TAG, Duration.ofMinutes(1)));
        Await.until("the second to wait", () -> tags.waiting() == 1);
        gate.countDown();

        assertThat(second.get(60, TimeUnit.SECONDS)).isInstanceOf(HomeAnswers.Tag.class);
        assertThat(tags.answerPeer(TAG, Duration.ofMinutes(1))).isInstanceOf(HomeAnswers.Tag.class);
        assertThat(questions).hasValue(1);
    }

    @Test
    void shutdownDuringALookupIsNoInternalError() throws Exception {
        OriginTags origin =
                LocalTags.of(new Counted(new CountDownLatch(1)), store.tags(), Duration.ofHours(1), clock::get);
        Future<Tags.TagOutcome> answer = threads.submit(() -> origin.resolve(TAG));
        Await.until("the origin is asked", () -> questions.get() == 1);

        origin.close();

        assertThat(answer.get())
                .isInstanceOf(Tags.TagOutcome.Unresolved.class)
                .asString()
                .contains("the daemon is stopping");
    }
}
