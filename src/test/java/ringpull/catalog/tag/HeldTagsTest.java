package ringpull.catalog.tag;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.Digest;
import ringpull.origin.OriginException;

/** The tag of an image that containerd has resolves in an outage, although nobody pulls it. */
class HeldTagsTest extends LookupFixture {
    private final LocalTags tags = node(true);
    private final RecordedTags records = tags.shared.records();
    private final HeldTags held = new HeldTags(scripted, records, _ -> 10);

    private void share() {
        ServedManifests.record(records.access().verdicts().records(), REPOSITORY, OLD);
    }

    private void renewAfter(int hours) throws InterruptedException {
        later(Duration.ofHours(hours));
        held.renew(Map.of(TAG, OLD));
    }

    private Optional<Digest> inOutage() throws InterruptedException {
        failWith(new OriginException.Unreachable("no route"));
        return digest(tags.resolve(TAG));
    }

    @Test
    void theRecordIsMadeAtOnceAndRenewedTwiceADay() throws Exception {
        share();
        renewAfter(0);
        renewAfter(11);
        assertThat(requests).hasValue(1);

        renewAfter(4);

        assertThat(requests).hasValue(2);
        assertThat(inOutage()).contains(OLD);
    }

    @Test
    void anotherMembersRecordSavesTheRequest() throws Exception {
        share();
        members.remember(OLD, Duration.ofHours(1));

        renewAfter(0);

        assertThat(requests).hasValue(0);
    }

    @Test
    void aMovedTagIsNotRecordedAndItsHoldersShareTheRequests() throws Exception {
        share();
        origin = () -> NEW;
        renewAfter(0);
        renewAfter(100);

        assertThat(requests).hasValue(1);
        assertThat(inOutage()).isEmpty();
    }

    @Test
    void aRefusalIsRecorded() throws Exception {
        share();
        renewAfter(0);
        failWith(new OriginException.NotFound("404"));
        renewAfter(15);

        assertThat(records.own(TAG).orElseThrow().verdict().isRefusal()).isTrue();
    }

    @Test
    void anImageThatTheRegistryHasNotServedToThisNodeIsNeverAskedAbout() throws Exception {
        renewAfter(0);

        assertThat(requests).hasValue(0);
    }

    @Test
    void aBlockedTagDoesNotWithdrawTheHeldImageThatTheRegistryStillServes() throws Exception {
        share();
        renewAfter(0);
        origin = () -> {
            origin = () -> OLD;
            throw new OriginException.Denied("412", OriginException.Extent.REFERENCE);
        };

        renewAfter(15);

        assertThat(records.own(TAG).orElseThrow().verdict().isRefusal()).isTrue();
        assertThat(records.isRefused(REPOSITORY, OLD)).isFalse();
    }
}
