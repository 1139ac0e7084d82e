package ringpull.catalog.tag;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.catalog.tag.Tags.TagOutcome;
import ringpull.cluster.home.HomeAnswers;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.OriginVerdict;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Repository;
import ringpull.core.limits.NameRequest;
import ringpull.core.limits.ResponseWatch;
import ringpull.core.limits.Wait;
import ringpull.origin.NextStep.Login;
import ringpull.origin.OriginException;
import ringpull.origin.SignatureTags;
import ringpull.transport.Await;

/** The registry's answer decides, and a record takes its place only in an outage. */
class RegistryTagsTest extends LookupFixture {
    private static final ImageName BY_DIGEST = new ImageName(REPOSITORY, OLD.toString());

    private final LocalTags tags = node(true);

    @Test
    void everyLookupAsksTheRegistryWhateverTheRingHas() throws Exception {
        members.home = () -> new HomeAnswers.Tag(OLD, "", -1);
        members.remember(OLD, Duration.ZERO);
        assertThat(digest(tags.resolve(TAG))).contains(OLD);
        origin = () -> NEW;
        assertThat(digest(tags.resolve(TAG))).contains(NEW);
        failWith(new OriginException.NotFound("404"));

        assertThat(digest(tags.resolve(TAG))).isEmpty();
        assertThat(digest(tags.resolve(BY_DIGEST))).isEmpty();
        assertThat(requests).hasValue(4);
    }

    @ParameterizedTest
    @CsvSource({"10, true", "30, false"})
    void inAnOutageTheLaterOfTheOwnRecordAndAnothersCounts(int minutes, boolean others) throws Exception {
        var _ = tags.resolve(TAG);
        later(Duration.ofMinutes(20));
        members.remember(NEW, Duration.ofMinutes(minutes));
        failWith(new OriginException.Unreachable("no route"));

        assertThat(digest(tags.resolve(TAG))).contains(others ? NEW : OLD);
    }

    @Test
    void aTagsRecordExpiresAndItsDigestsDoesNot() throws Exception {
        var _ = tags.resolve(TAG);
        later(Duration.ofMinutes(61));
        failWith(new OriginException.Unreachable("no route"));

        assertThat(tags.resolve(TAG)).asString().contains("61 min ago is too old");
        assertThat(digest(tags.resolve(BY_DIGEST))).contains(OLD);
        assertThat(digest(tags.resolve(new ImageName(new Repository("registry.test", "other"), OLD.toString()))))
                .isEmpty();
    }

    @Test
    void aRingWithoutCertificatesExchangesNoTagsDigest() throws Exception {
        LocalTags plain = node(false);
        members.remember(OLD, Duration.ZERO);
        failWith(new OriginException.Unreachable("no route"));

        assertThat(digest(plain.resolve(TAG))).isEmpty();
        assertThat(digest(plain.resolve(BY_DIGEST))).contains(OLD);
    }

    @Test
    void thereIsNoOutageIfAMemberReachesTheRegistry() throws Exception {
        var _ = tags.resolve(TAG);
        failWith(new OriginException.Unreachable("no route"));
        members.witness = Optional.of("n2");

        assertThat(tags.resolve(TAG))
                .isInstanceOf(TagOutcome.Unresolved.class)
                .asString()
                .contains("no route", "n2", "gateway");
    }

    @Test
    void aFaultThatAClientMayNotMeetIsNoOutage() throws Exception {
        var _ = tags.resolve(TAG);
        for (OriginException fault : List.of(
                new OriginException.Unreachable("untrusted CA").asOutage(false),
                new OriginException.Denied("a proxy's page", OriginException.Extent.NONE),
                new OriginException.Busy("no memory", Duration.ZERO),
                new OriginException.Malformed("402"))) {
            failWith(fault);
            assertThat(digest(tags.resolve(TAG))).as(fault.getMessage()).isEmpty();
        }
    }

    @Test
    void aRateLimitIsAnOutageOnlyForACallerWithoutALogin() throws Exception {
        var _ = tags.resolve(TAG);
        failWith(OriginException.ofStatus(429, "429", Duration.ZERO));

        assertThat(digest(tags.resolve(TAG))).contains(OLD);
        assertThat(digest(tags.resolve(TAG, new Tags.Asker(Wait.ORIGIN_FAULT, NameRequest.HEAD, Login.AT_CLIENT))))
                .isEmpty();
    }

    @Test
    void aPauseAloneDoesNotMakeARecordStandIn() throws Exception {
        var _ = tags.resolve(TAG);
        origin = () -> {
            if (!ResponseWatch.current().orElseThrow().claimUnpausedAttempt()) {
                throw OriginException.ofStatus(503, "paused", Duration.ofMinutes(1));
            }
            return NEW;
        };

        assertThat(digest(tags.resolve(TAG))).contains(NEW);
    }

    @Test
    void aBlockedTagTakesItsManifestAlongAndTheReverse() throws Exception {
        ImageName other = new ImageName(REPOSITORY, "v2");
        var _ = tags.resolve(TAG);
        var _ = tags.resolve(other);
        later(Duration.ofSeconds(1));
        failWith(new OriginException.Denied("412", OriginException.Extent.REFERENCE));
        var _ = tags.resolve(TAG);
        failWith(new OriginException.Unreachable("no route"));

        for (ImageName name : List.of(TAG, BY_DIGEST, other)) {
            assertThat(digest(tags.resolve(name))).as("%s", name).isEmpty();
        }
    }

    @Test
    void anAbsentSignatureStaysAbsentInAnOutage() throws Exception {
        ImageName signature = new ImageName(REPOSITORY, SignatureTags.layers(OLD));
        failWith(new OriginException.Unreachable("no route"));
        assertThat(((TagOutcome.Unresolved) tags.resolve(signature)).reason()).isEqualTo(Reason.UNREACHABLE);
        failWith(new OriginException.NotFound("404"));
        var _ = tags.resolve(signature);
        failWith(new OriginException.Unreachable("no route"));

        assertThat(((TagOutcome.Unresolved) tags.resolve(signature)).reason()).isEqualTo(Reason.NOT_FOUND);
    }

    @Test
    void aSlowRegistryIsWaitedForAsLongAsItResponds() throws Exception {
        var _ = tags.resolve(TAG);
        origin = () -> {
            for (int step = 0; step < 8; step++) {
                clock.advance(clock.timeouts().of(Wait.REGISTRY_SILENCE).dividedBy(4));
                ResponseWatch.current().orElseThrow().responded(Duration.ZERO);
            }
            return NEW;
        };

        assertThat(digest(tags.resolve(TAG))).contains(NEW);
    }

    @Test
    void afterSilenceOnlyADigestGetsItsRecordAtOnce() throws Exception {
        var _ = tags.resolve(TAG);
        CountDownLatch gate = hold(NEW);
        Future<TagOutcome> first = threads.submit(() -> tags.resolve(TAG));
        Await.until("the request", () -> requests.get() == 2);
        clock.advance(Wait.REGISTRY_SILENCE);
        assertThat(digest(first.get())).contains(OLD);

        Future<TagOutcome> byTag = threads.submit(() -> tags.resolve(TAG));
        Future<TagOutcome> byDigest = threads.submit(() -> tags.resolve(BY_DIGEST));
        Await.until("their own requests", () -> requests.get() == 4);
        clock.advance(Wait.KNOWN_SILENCE);
        assertThat(byDigest.get()).asString().contains("still silent");
        assertThatThrownBy(() -> byTag.get(300, TimeUnit.MILLISECONDS)).isInstanceOf(TimeoutException.class);

        gate.countDown();
        assertThat(digest(byTag.get())).contains(NEW);
    }

    @Test
    void aHomeKeepsTheAnswersOfOtherEndpointsApart() throws Exception {
        RecordedTags home = tags.shared.records();
        HomeAnswers.Reader cached = new HomeAnswers.Reader("", "cache");
        var _ = tags.resolve(TAG);
        Await.until(
                "the notice",
                () -> members.notices.stream()
                        .anyMatch(notice ->
                                notice.name().equals(TAG) && notice.digest().equals(Optional.of(OLD))));
        later(Duration.ofSeconds(1));

        home.receive(new HomeAnswers.Notice(TAG, OriginVerdict.FOUND, Optional.of(NEW), Duration.ZERO, cached, false));

        assertThat(home.forMember(TAG, cached).orElseThrow().tag().digest()).isEqualTo(NEW);
        assertThat(home.forMember(TAG, new HomeAnswers.Reader("", "own"))
                        .orElseThrow()
                        .tag()
                        .digest())
                .isEqualTo(OLD);
    }

    @Test
    void aRecordedDenialIsExpectedAgainButDecidesNothing() throws Exception {
        failWith(new OriginException.Denied("401"));
        var _ = tags.resolve(TAG);
        origin = () -> OLD;
        AtomicInteger expected = new AtomicInteger();
        Tags.Asker asker =
                new Tags.Asker(Wait.ORIGIN_FAULT, NameRequest.HEAD, Login.AT_CLIENT, expected::incrementAndGet);

        assertThat(digest(tags.resolve(TAG, asker))).contains(OLD);
        int before = expected.get();
        var _ = tags.resolve(TAG, asker);

        assertThat(before).isPositive().isEqualTo(expected.get());
    }
}
