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
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.OriginPause;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.limits.TestClock;
import ringpull.core.limits.Timeouts;
import ringpull.core.text.Problem;

/** Three nodes that share the home of their pauses. */
class PausesTest {
    private static final Repository APP = new Repository("registry.test", "team/app");
    private static final Digest LAYER = Digest.of(new byte[1]);
    private static final Digest OTHER_LAYER = Digest.of(new byte[2]);
    private static final RequestKind BLOB = RequestKind.content(APP, ContentKind.BLOB, LAYER);
    private static final RequestKind OTHER_BLOB = RequestKind.content(APP, ContentKind.BLOB, OTHER_LAYER);
    private static final Digest THIRD_LAYER = Digest.of(new byte[4]);
    private static final RequestKind THIRD_BLOB = RequestKind.content(APP, ContentKind.BLOB, THIRD_LAYER);
    private static final String SERVER = "https://files.test:443";
    private static final Duration LONG = ofMinutes(10);

    private final AtomicLong nanos = new AtomicLong();
    private final Timeouts timeouts = TestClock.showing(nanos);
    private final PauseBook home = new PauseBook(timeouts);
    private final List<OriginPause> reported = new ArrayList<>();
    private final Pauses one = node("one");
    private final Pauses other = node("other");
    private final Pauses third = node("third");
    private int requests;

    private Pauses node(String name) {
        Pauses node = new Pauses(
                timeouts,
                report -> {
                    reported.add(report.pause());
                    return Optional.of(home.decide(name, report));
                },
                Runnable::run);
        List.of(LAYER, OTHER_LAYER, THIRD_LAYER).forEach(node::markListed);
        return node;
    }

    /** Passes the pause on to all nodes, as a home does. */
    private OriginException fail(Pauses node, RequestKind kind, int status, Duration retryAfter) {
        OriginException failure = catchThrowableOfType(
                OriginException.class,
                () -> node.attempt(kind, () -> {
                    requests++;
                    throw OriginException.ofStatus(status, "the origin answered " + status, retryAfter);
                }));
        node.forMember(kind).ifPresent(pause -> List.of(one, other, third).forEach(each -> each.adopt(pause)));
        return failure;
    }

    /** Pauses the group of these requests for all nodes. */
    private void widen(RequestKind first, RequestKind second, int status, Duration retryAfter) {
        var _ = fail(one, first, status, retryAfter);
        var _ = fail(other, second, status, retryAfter);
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

    @ParameterizedTest
    @ValueSource(ints = {429, 503})
    void oneFailurePausesOneItemOnOneNode(int status) throws Exception {
        assertThat(fail(one, BLOB, status, LONG).sharedPause()).isEmpty();

        assertThat(isSent(one, BLOB)).isFalse();
        assertThat(one.current(BLOB).orElseThrow().status()).isEqualTo(status);
        assertThat(isSent(one, OTHER_BLOB)).isTrue();
        assertThat(other.current(BLOB)).isEmpty();
        assertThat(isSent(other, BLOB)).isTrue();
        assertThat(isSent(one, BLOB)).as("after another node's success").isFalse();
    }

    @Test
    void aSecondNodeWidensThePauseToAllNodes() throws Exception {
        widen(BLOB, BLOB, 503, LONG);

        assertThat(isSent(third, BLOB)).isFalse();
        assertThat(isSent(third, OTHER_BLOB)).isTrue();
        assertThat(isSent(one, OTHER_BLOB)).isTrue();
    }

    @Test
    void aSecondItemWidensThePauseToTheGroup() throws Exception {
        var _ = fail(one, BLOB, 429, LONG);
        var _ = fail(one, OTHER_BLOB, 429, LONG);

        assertThat(isSent(one, THIRD_BLOB)).isFalse();
        assertThat(isSent(other, THIRD_BLOB)).isTrue();

        var _ = fail(other, THIRD_BLOB, 429, LONG);

        assertThat(isSent(third, BLOB)).isFalse();
    }

    @Test
    void aSuccessBetweenTwoFailuresKeepsThePauseNarrow() throws Exception {
        var _ = fail(one, BLOB, 503, LONG);
        assertThat(isSent(one, THIRD_BLOB)).isTrue();
        var _ = fail(one, OTHER_BLOB, 503, LONG);

        assertThat(isSent(one, THIRD_BLOB)).isTrue();
    }

    @Test
    void aServerErrorDoesNotWidenAnotherNodesRateLimit() throws Exception {
        var _ = fail(one, BLOB, 429, LONG);
        var _ = fail(one, OTHER_BLOB, 429, LONG);
        var _ = fail(other, THIRD_BLOB, 503, Duration.ZERO);

        assertThat(isSent(other, BLOB)).isTrue();
        assertThat(isSent(third, BLOB)).isTrue();
    }

    @Test
    void aBriefFaultBesideABrokenItemPausesTheGroupBriefly() throws Exception {
        var _ = fail(one, BLOB, 503, LONG);
        var _ = fail(one, OTHER_BLOB, 503, Duration.ZERO);
        nanos.addAndGet(ofSeconds(1).toNanos());

        assertThat(isSent(one, THIRD_BLOB)).isTrue();
        assertThat(isSent(one, BLOB)).isFalse();
    }

    @Test
    void brokenItemsDoNotTakeTheProbeOfTheirGroup() throws Exception {
        widen(BLOB, OTHER_BLOB, 503, LONG);
        failFor(ofSeconds(90), BLOB, 503, LONG);

        assertThat(isSent(one, THIRD_BLOB)).isTrue();
        assertThat(isSent(one, BLOB)).isFalse();
    }

    @Test
    void aLastingFaultGetsAFewProbesFromAllNodesTogether() {
        failFor(ofMinutes(1), BLOB, 503, Duration.ZERO);
        assertThat(requests).as("two first requests and ten probes").isEqualTo(12);

        for (int i = 0; i < 600; i++) {
            failFor(ofMillis(50), BLOB, 503, Duration.ZERO);
            failFor(ofMillis(50), OTHER_BLOB, 503, Duration.ZERO);
        }
        assertThat(requests).as("a first request and six probes more").isLessThanOrEqualTo(19);
    }

    @Test
    void aRefusedRequestThatIsRepeatedAtOnceCostsNoMessage() throws Exception {
        var _ = fail(one, BLOB, 503, LONG);
        reported.clear();

        assertThat(isSent(one, BLOB)).isFalse();
        assertThat(reported).isEmpty();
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
        widen(BLOB, BLOB, 503, Duration.ZERO);
        nanos.addAndGet(ofSeconds(1).toNanos());
        var _ = one.begin(BLOB);
        assertThat(isSent(other, BLOB)).isFalse();
        nanos.addAndGet(ofSeconds(1).toNanos());

        assertThat(isSent(other, BLOB)).isTrue();
    }

    @Test
    void retryAfterIsObeyedDespiteTheSuccessOfAnEarlierRequest() throws Exception {
        Pauses.Turn earlier = other.begin(BLOB);
        widen(BLOB, BLOB, 429, ofSeconds(30));
        other.succeeded(earlier);

        nanos.addAndGet(ofSeconds(29).toNanos());
        assertThat(isSent(other, BLOB)).isFalse();
        nanos.addAndGet(ofSeconds(1).toNanos());
        assertThat(isSent(other, BLOB)).isTrue();
    }

    @Test
    void aLongPauseHasAProbeEachMinute() {
        failFor(ofSeconds(270), BLOB, 429, Duration.ofHours(6));

        assertThat(requests).isEqualTo(6);
        assertThat(one.count(true)).isOne();
        assertThat(one.problems())
                .singleElement()
                .extracting(Problem::text)
                .asString()
                .contains("the origin answered 429");
    }

    @Test
    void theHubsLimitHasNoProbeButEndsAfterFiveMinutes() throws Exception {
        RequestKind file = RequestKind.ofHub("a/b/resolve/main/c");
        widen(file, RequestKind.ofHub("a/b/resolve/main/d"), 429, Duration.ofHours(6));
        failFor(ofSeconds(295), file, 429, Duration.ofHours(6));

        assertThat(requests).isEqualTo(2);
        assertThat(isSent(other, RequestKind.ofHub("d/e/resolve/main/f"))).isFalse();
        assertThat(isSent(other, RequestKind.ofHub("api/models/a/b"))).isTrue();
        nanos.addAndGet(ofSeconds(11).toNanos());
        assertThat(isSent(other, RequestKind.ofHub("d/e/resolve/main/f"))).isTrue();
    }

    @Test
    void aPauseCoversOneKindOfRequestInOneRepository() throws Exception {
        widen(
                RequestKind.content(APP, ContentKind.MANIFEST, LAYER),
                RequestKind.content(APP, ContentKind.MANIFEST, OTHER_LAYER),
                429,
                LONG);

        assertThat(isSent(one, RequestKind.content(APP, ContentKind.MANIFEST, THIRD_LAYER)))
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
        widen(unlisted, RequestKind.content(APP, ContentKind.BLOB, Digest.of(new byte[5])), 429, LONG);
        widen(RequestKind.lookup(APP, "typo"), RequestKind.lookup(APP, "another"), 502, LONG);

        assertThat(isSent(one, unlisted)).isFalse();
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
        assertThat(reported).isEmpty();
    }

    @Test
    void aNodeWithAnotherLoginIsNotPaused() throws Exception {
        other.identifyRoutesWith(_ -> "a login");
        var _ = fail(one, BLOB, 429, LONG);
        var _ = fail(third, OTHER_BLOB, 429, LONG);

        assertThat(isSent(one, THIRD_BLOB)).isFalse();
        assertThat(isSent(other, BLOB)).isTrue();
    }

    @Test
    void aFailedConnectionPausesNothing() throws Exception {
        assertThatThrownBy(() -> one.attempt(BLOB, () -> {
                    throw new OriginException.Unreachable("connection refused");
                }))
                .matches(e -> e instanceof OriginException failure && failure.isUnanswered());

        assertThat(isSent(one, BLOB)).isTrue();
        assertThat(reported).isEmpty();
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
        assertThat(reported).isEmpty();
    }

    @Test
    void aPauseThatItsHomeDoesNotKnowStopsNothing() throws Exception {
        one.adopt(new OriginPause(BLOB.key(), true, 429, "a member's claim", Duration.ofDays(1)));

        assertThat(isSent(one, BLOB)).isTrue();
        assertThat(one.current(BLOB)).isEmpty();
    }

    @Test
    void membersAndOtherUsersLearnOnlyTheServerOfAUrl() {
        RequestKind link = RequestKind.ofWeb(SERVER, "/secret", "token");

        assertThat(fail(one, link, 503, LONG)).hasMessage("the origin answered 503");
        assertThat(fail(one, link, 503, LONG)).hasMessage(SERVER + " answered 503");
        assertThat(reported)
                .isNotEmpty()
                .allSatisfy(pause -> assertThat(
                                List.of(pause.key().item(), pause.key().credential(), pause.message()))
                        .noneMatch(text -> text.matches(".*(secret|token|origin).*")));
    }

    @Test
    void theDownloadOfAUrlHasThePauseOfItsRequests() {
        RequestKind link = RequestKind.ofWeb(SERVER, "/file", "");
        Source name = new Source.Url("abc");
        third.identify(name, link);
        widen(link, link, 503, LONG);

        assertThat(third.current(RequestKind.content(name, ContentKind.BLOB, LAYER)))
                .isPresent();
    }

    @Test
    void aPauseThatMembersPassBackAndForthIsStillProbed() throws Exception {
        widen(BLOB, BLOB, 429, ofMinutes(60));
        OriginPause pause = other.forMember(BLOB).orElseThrow();
        for (int seconds = 1; seconds <= 61; seconds++) {
            nanos.addAndGet(ofSeconds(1).toNanos());
            one.adopt(pause.lasting(
                    pause.remaining().minus(ofMillis(999L * seconds)).toNanos()));
        }

        assertThat(isSent(one, BLOB)).isTrue();
    }
}
