package ringpull.fetch.unstored;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.InstantSource;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.core.config.TestConfig;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Blobs;
import ringpull.fetch.Delivery;
import ringpull.fetch.FetchFailed;
import ringpull.fetch.FetchFixture;
import ringpull.fetch.TestHolders;
import ringpull.fetch.origin.OriginRange;
import ringpull.fetch.origin.SizeDiffers;
import ringpull.fetch.service.Fetcher;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.store.memory.MemoryBlobStore;

/** What a fetcher with a full store passes on. */
class UnstoredBlobsTest extends FetchFixture {
    private static final int CUT_BYTES = Chunk.SIZE_BYTES + 5;

    private final MemoryBlobStore full = MemoryBlobStore.create(TestConfig.quota(1000), InstantSource.system());
    private final Fetcher tight = fetcher(full);

    @BeforeEach
    void fillStore() throws Exception {
        toClose.add(tight);
        toClose.add(full);
        assertThat(finished(tight.deliver(request())).failureReason()).isEqualTo(Reason.STORE_FULL);
    }

    private OriginStream passed() throws InterruptedException {
        return ((Delivery.PassThrough) tight.deliver(request())).stream();
    }

    @Test
    void aCutStreamIsResumedAtTheSameByte() throws Exception {
        origin.breakOffAfter(CUT_BYTES);

        try (OriginStream stream = passed()) {
            assertThat(stream.fill(ByteBuffer.allocate(BYTES)).array()).isEqualTo(content);
        }

        assertThat(origin.bytesRead()).isEqualTo(BYTES);
        assertThat(count("ringpull.received.bytes", "origin")).isEqualTo(BYTES);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void noByteOfAResponseWithoutTlsOrWithAnotherSizeIsPassedOn(boolean hasTls) throws Exception {
        origin.breakOffAfter(CUT_BYTES);
        ByteBuffer received = ByteBuffer.allocate(BYTES);

        try (OriginStream stream = passed()) {
            origin.authentic(hasTls);
            origin.put(REPOSITORY, ContentKind.BLOB, digest, "", bytes(hasTls ? BYTES + 1 : BYTES, 2));
            assertThatThrownBy(() -> stream.fill(received))
                    .isInstanceOf(hasTls ? SizeDiffers.class : OriginRange.NoTls.class);
        }

        assertThat(received.position()).isEqualTo(CUT_BYTES);
    }

    @Test
    void anOriginThatSendsAlmostNothingIsGivenUp() throws Exception {
        origin.breakOffAfter(100);
        int before = origin.opens();

        try (OriginStream stream = passed()) {
            assertThatThrownBy(() -> stream.fill(ByteBuffer.allocate(BYTES)))
                    .hasCauseInstanceOf(OriginException.Unreachable.class);
        }

        assertThat(origin.opens() - before).isEqualTo(4);
    }

    @Test
    void aClosedStreamIsNotResumed() throws Exception {
        origin.breakOffAfter(CUT_BYTES);
        OriginStream stream = passed();
        stream.fill(ByteBuffer.allocate(CUT_BYTES));
        int before = origin.opens();

        stream.close();

        assertThatThrownBy(() -> stream.read(ByteBuffer.allocate(1))).isInstanceOf(IOException.class);
        assertThat(origin.opens()).isEqualTo(before);
    }

    @ParameterizedTest
    @EnumSource(names = {"UNVERIFIED", "VERIFIED", "EVERY_RANGE", "KEEP_ALIVE"})
    void everyKindOfReadResumes(Blobs.Need need) throws Exception {
        origin.breakOffAfter(CUT_BYTES);
        ByteBuffer received = ByteBuffer.allocate(3 * Chunk.SIZE_BYTES);
        ByteRange range = new ByteRange(7, received.capacity());

        assertThat(tight.read(request(), BYTES, range, need, (bytes, _, _) -> received.put(bytes)))
                .isTrue();

        assertThat(received.flip()).isEqualTo(ByteBuffer.wrap(content, 7, received.capacity()));
    }

    @Test
    void keepAliveBytesNeedTlsAndEndBeforeTheLastChunk() throws Exception {
        long last = Chunk.lastOffset(BYTES);
        ByteBuffer received = ByteBuffer.allocate(100);
        Blobs.Sink sink = (bytes, _, _) -> received.put(bytes);

        assertThat(tight.read(request(), BYTES, new ByteRange(last, 10), Blobs.Need.KEEP_ALIVE, sink))
                .isFalse();
        assertThat(tight.read(request(), BYTES, new ByteRange(last - 3, 10), Blobs.Need.KEEP_ALIVE, sink))
                .isTrue();
        origin.authentic(false);
        assertThatThrownBy(() -> tight.read(request(), BYTES, new ByteRange(0, 10), Blobs.Need.KEEP_ALIVE, sink))
                .isInstanceOf(FetchFailed.class);

        assertThat(received.position()).isEqualTo(3);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aManifestComesFromAHolderThatHasTheRightBytes(boolean isRight) throws Exception {
        byte[] manifest = bytes(2000, 3);
        Digest name = origin.put(REPOSITORY, ContentKind.MANIFEST, "", manifest);
        BlobRequest request = new BlobRequest(name, ContentKind.MANIFEST, Optional.of(REPOSITORY));
        assertThat(finished(tight.deliver(request)).failureReason()).isEqualTo(Reason.STORE_FULL);
        transport.serve(TestHolders.address(1), serving(isRight ? manifest : bytes(2000, 4)));
        ring.announce(name, TestHolders.member(1), manifest.length);
        int before = origin.opens();

        Delivery delivery = tight.deliver(request);

        if (isRight) {
            assertThat(delivery).isEqualTo(new Delivery.Manifest(ByteBuffer.wrap(manifest)));
        }
        assertThat(origin.opens() - before).isEqualTo(isRight ? 0 : 1);
        delivery.release();
    }
}
