package ringpull.fetch.unstored;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Source;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Blobs;
import ringpull.fetch.Delivery;
import ringpull.fetch.FetchFailed;
import ringpull.fetch.FetchFixture;
import ringpull.fetch.PlainBlobs;
import ringpull.fetch.TestHolders;
import ringpull.fetch.range.BlobPart;

/** Ranges of a hub's file that no member has. */
class RangeRelayTest extends FetchFixture {
    private static final Source FILE = new Source.Hub("datasets/team/data/resolve/main/train.parquet");
    private static final int LENGTH = 6 << 20;

    private final byte[] shard = bytes(20 << 20, 2);
    private final BlobRequest request =
            new BlobRequest(origin.put(FILE, ContentKind.BLOB, "", shard), ContentKind.BLOB, Optional.of(FILE));

    private boolean relays(int offset, boolean fits) throws Exception {
        ByteBuffer received = ByteBuffer.allocate(LENGTH);
        Blobs.Need need = fits ? Blobs.Need.RANGE : Blobs.Need.EVERY_RANGE;
        boolean isWhole;
        try {
            isWhole = fetcher.read(
                    request, shard.length, new ByteRange(offset, LENGTH), need, (bytes, _, _) -> received.put(bytes));
        } catch (FetchFailed e) {
            isWhole = false;
        }
        assertThat(received.flip()).isEqualTo(ByteBuffer.wrap(shard, offset, isWhole ? LENGTH : 0));
        return isWhole;
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void halfOfAFileThatFitsIsRelayed(boolean fits) throws Exception {
        assertThat(relays(4, fits)).isTrue();
        assertThat(origin.bytesRead()).isEqualTo(LENGTH);

        assertThat(relays(4 + LENGTH, fits)).isEqualTo(!fits);
    }

    @Test
    void aCutResponseIsResumed() throws Exception {
        origin.breakOffAfter(4 << 20);

        assertThat(relays(4, true)).isTrue();
        assertThat(origin.opens()).isEqualTo(2);
    }

    @Test
    void nothingIsRelayedWithoutTls() throws Exception {
        origin.authentic(false);

        assertThat(relays(4, false)).isFalse();
    }

    @Test
    void aFileThatAMemberHasIsNotRelayed() throws Exception {
        ring.announce(request.digest(), TestHolders.member(1), shard.length);

        assertThat(relays(4, true)).isFalse();
    }

    @Test
    void aFileThatHadWrongBytesIsNotRelayed() throws Exception {
        fetcher.wrongBytesLeft(request.digest(), "a test");

        assertThat(relays(4, true)).isFalse();
    }

    @Test
    void aSmallRangeDoesNotWaitForARunningDownload() throws Exception {
        assertThat(relays(4, false)).isTrue();
        assertThat(relays(4, false)).isTrue();
        origin.holdFrom(LENGTH);
        Delivery download = fetcher.deliver(request);
        origin.awaitReader();

        Delivery header = fetcher.deliver(request.only(new BlobPart.Bytes(0, 999)));

        origin.holdFrom(Long.MAX_VALUE);
        assertThat(PlainBlobs.part(header, shard.length)).isEqualTo(Arrays.copyOf(shard, 1000));
        finished(download);
    }
}
