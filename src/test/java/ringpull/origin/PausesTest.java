package ringpull.origin;

import static java.time.Duration.ofMillis;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.OriginPause;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.limits.TestClock;
import ringpull.core.limits.Timeouts;
import ringpull.core.text.Problem;

/** Two nodes that share the home of their pauses. */
class PausesTest {
    private static final Repository APP = new Repository("registry.test", "team/app");
    private static final Digest LAYER = Digest.of(new byte[1]);
    private static final Digest OTHER_LAYER = Digest.of(new byte[2]);
    private static final RequestKind BLOB = RequestKind.content(APP, ContentKind.BLOB, LAYER);
    private static final RequestKind OTHER_BLOB = RequestKind.content(APP, ContentKind.BLOB, OTHER_LAYER);

    private final AtomicLong nanos = new AtomicLong();
    private final Timeouts timeouts = TestClock.showing(nanos);
    private final PauseBook home = new PauseBook(timeouts);
    private final List<String> sharedKeys = new ArrayList<>();
    private final Pauses one = node();
    private final Pauses other = node();
    private int requests;

    private Pauses node() {
        Pauses node = new Pauses(
                timeouts,
                (event, pause) -> {
                    sharedKeys.add(pause.key());
                    return Optional.of(home.decide(event, pause));
                },
                Runnable::run);
        node.markListed(LAYER);
        node.markListed(OTHER_LAYER);
        return node;
    }

    /** Passes a shared pause on to both nodes, as a home does. */
    private OriginException fail(Pauses node, RequestKind kind, int status, Duration retryAfter) {
        OriginException failure = catchThrowableOfType(
                OriginException.class,
                () -> node.attempt(kind, () -> {
                    requests++;
                    throw OriginException.ofStatus(status, "the origin answered " + status, retryAfter);
                }));
        failure.sharedPause().ifPresent(pause -> List.of(one, other).forEach(each -> each.adopt(pause)));
        return failure;
    }

    private static boolean isSent(Pauses node, RequestKind kind) throws InterruptedException {
        try {
            return node.attempt(kind, () -> true);
        } catch (OriginException e) {
            return false;
        }
    }

    private void failFor(Duration time, RequestKind kind, int status, Duration retryAfter) {
        for (long end = nanos.get() + time.toNanos();
                nanos.get() < end;
                nanos.addAndGet(ofMillis(50).toNanos())) {
            var _ = fail(one, kind, status, retryAfter);
            var _ = fail(other, kind, status, retryAfter);
        }
    }

    @Test
    void aLastingFaultGetsAFewProbesFromAllNodesTogether() {
        failFor(ofMinutes(1), BLOB, 503, Duration.ZERO);
        assertThat(requests).isEqualTo(11);

        failFor(ofMinutes(1), OTHER_BLOB, 503, Duration.ZERO);
        assertThat(requests).isEqualTo(17);
    }

    @Test
    void oneSuccessEndsThePauseForAll() throws Exception {
        failFor(ofSeconds(30), BLOB, 503, Duration.ZERO);
        nanos.addAndGet(ofSeconds(10).toNanos());

        Pauses.Turn probe = one.begin(BLOB);
        assertThat(isSent(other, BLOB)).as("during the probe").isFalse();
        one.succeeded(probe);
        nanos.addAndGet(ofMillis(250).toNanos());

        assertThat(isSent(other, BLOB)).isTrue();
        assertThat(other.problems()).isEmpty();
        assertThat(fail(other, BLOB, 503, Duration.ZERO).retryAfter()).isLessThan(ofSeconds(1));
    }

    @Test
    void aProbeThatNeverEndsIsReplaced() throws Exception {
        var _ = fail(one, BLOB, 503, Duration.ZERO);
        nanos.addAndGet(ofSeconds(1).toNanos());
        var _ = one.begin(BLOB);
        nanos.addAndGet(ofSeconds(1).toNanos());

        assertThat(isSent(other, BLOB)).isTrue();
    }

    @Test
    void retryAfterIsObeyedDespiteTheSuccessOfAnEarlierRequest() throws Exception {
        Pauses.Turn earlier = other.begin(OTHER_BLOB);
        var _ = fail(one, BLOB, 429, ofSeconds(30));
        other.succeeded(earlier);

        nanos.addAndGet(ofSeconds(29).toNanos());
        assertThat(isSent(other, BLOB)).isFalse();
        nanos.addAndGet(ofSeconds(1).toNanos());
        assertThat(isSent(other, BLOB)).isTrue();
    }

    @Test
    void aLongPauseHasAProbeEachMinute() {
        failFor(ofSeconds(270), BLOB, 429, Duration.ofHours(6));

        assertThat(requests).isEqualTo(5);
        assertThat(one.count(true)).isOne();
        assertThat(one.problems())
                .singleElement()
                .extracting(Problem::text)
                .asString()
                .contains("the origin answered 429");
    }

    @Test
    void theHubsLimitHasNoProbeButEndsAfterFiveMinutes() throws Exception {
        failFor(ofSeconds(295), RequestKind.ofHub("a/b/resolve/main/c"), 429, Duration.ofHours(6));

        assertThat(requests).isOne();
        assertThat(isSent(other, RequestKind.ofHub("d/e/resolve/main/f"))).isFalse();
        assertThat(isSent(other, RequestKind.ofHub("api/models/a/b"))).isTrue();
        nanos.addAndGet(ofSeconds(11).toNanos());
        assertThat(isSent(other, RequestKind.ofHub("d/e/resolve/main/f"))).isTrue();
    }

    @Test
    void aPauseCoversOneKindOfRequestInOneRepository() throws Exception {
        var _ = fail(one, RequestKind.content(APP, ContentKind.MANIFEST, LAYER), 429, ofSeconds(60));

        assertThat(isSent(one, RequestKind.content(APP, ContentKind.MANIFEST, OTHER_LAYER)))
                .isFalse();
        assertThat(isSent(one, BLOB)).isTrue();
        assertThat(isSent(one, RequestKind.lookup(APP, "v1"))).isTrue();
        assertThat(isSent(
                        one,
                        RequestKind.content(new Repository("registry.test", "team/b"), ContentKind.MANIFEST, LAYER)))
                .isTrue();
    }

    @Test
    void aNameThatAClientHasMadeUpPausesOnlyItself() throws Exception {
        RequestKind unlisted = RequestKind.content(APP, ContentKind.BLOB, Digest.of(new byte[3]));
        var _ = fail(one, unlisted, 429, ofSeconds(60));
        var _ = fail(one, RequestKind.lookup(APP, "typo"), 502, ofSeconds(60));

        assertThat(isSent(other, unlisted)).isFalse();
        assertThat(isSent(other, BLOB)).isTrue();
        assertThat(isSent(other, RequestKind.lookup(APP, "v1"))).isTrue();
    }

    @Test
    void aClientsTokenPausesOnlyItselfAndStaysOnItsNode() throws Exception {
        RequestKind withToken = BLOB.with(Optional.of("Bearer a"));

        assertThat(fail(one, withToken, 429, ofSeconds(60)).sharedPause()).isEmpty();

        assertThat(isSent(one, withToken)).isFalse();
        assertThat(isSent(one, BLOB.with(Optional.of("Bearer b")))).isTrue();
        assertThat(isSent(one, BLOB)).isTrue();
        assertThat(sharedKeys).isEmpty();
    }

    @Test
    void aNodeWithAnotherLoginIsNotPaused() throws Exception {
        other.identifyRoutesWith(_ -> "a login");
        var _ = fail(one, BLOB, 429, ofSeconds(60));

        assertThat(isSent(other, BLOB)).isTrue();
    }

    @Test
    void aFailedConnectionPausesNothing() throws Exception {
        assertThatThrownBy(() -> one.attempt(BLOB, () -> {
                    throw new OriginException.Unreachable("connection refused");
                }))
                .matches(e -> e instanceof OriginException failure && failure.isUnanswered());

        assertThat(isSent(one, BLOB)).isTrue();
        assertThat(sharedKeys).isEmpty();
    }

    @Test
    void aSingle500IsRepeatedWithoutAPause() throws Exception {
        assertThat(one.<Integer>attempt(BLOB, () -> {
                    if (++requests == 1) {
                        throw OriginException.ofStatus(500, "", Duration.ZERO);
                    }
                    return requests;
                }))
                .isEqualTo(2);
        assertThat(sharedKeys).isEmpty();
    }

    @Test
    void aPauseThatItsHomeDoesNotKnowEndsWithinSeconds() throws Exception {
        one.adoptLimit(BLOB, "a member's claim", Duration.ofDays(1));
        assertThat(isSent(one, BLOB)).isFalse();

        nanos.addAndGet(ofSeconds(10).toNanos());

        assertThat(isSent(one, BLOB)).isTrue();
    }

    @Test
    void membersDoNotLearnAUrl() {
        OriginException failure = fail(one, RequestKind.ofWeb(new Source.Url("abc")), 503, Duration.ZERO);

        assertThat(failure).hasMessage("the origin answered 503");
        assertThat(failure.sharedPause().orElseThrow().message()).isEqualTo("the server answered 503");
        assertThat(fail(one, RequestKind.ofWeb(new Source.Url("abc")), 503, Duration.ZERO))
                .as("another user's request")
                .hasMessage("the server answered 503");
    }

    @Test
    void aPauseThatMembersPassBackAndForthIsStillProbed() throws Exception {
        OriginPause pause = fail(one, BLOB, 429, ofMinutes(60)).sharedPause().orElseThrow();
        for (int seconds = 1; seconds <= 61; seconds++) {
            nanos.addAndGet(ofSeconds(1).toNanos());
            one.adopt(pause.lasting(
                    pause.remaining().minus(ofMillis(999L * seconds)).toNanos()));
        }

        assertThat(one.current(BLOB)).isEmpty();
        assertThat(isSent(one, BLOB)).isTrue();
    }
}
