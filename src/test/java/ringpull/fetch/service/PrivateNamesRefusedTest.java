package ringpull.fetch.service;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import ringpull.cluster.home.SmallBlobs;
import ringpull.cluster.peer.PrivateReads;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.PrivateNames;
import ringpull.core.blob.Source;
import ringpull.core.metrics.Meters;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Delivery;
import ringpull.fetch.FetchFixture;
import ringpull.fetch.TestHolders;
import ringpull.transport.ChunkSource;

/** No request gets a private blob by an internal name, of either format. */
class PrivateNamesRefusedTest extends FetchFixture {
    private static final byte[] KEY = new byte[PrivateNames.KEY_BYTES];

    private final Digest name = new PrivateNames(KEY).name(REPOSITORY.registry(), digest);
    private final Digest fromOutside = Digest.ofBytes(name.bytes());

    private static BlobRequest anonymous(Digest asked) {
        return new BlobRequest(asked, ContentKind.BLOB, Optional.empty());
    }

    @Test
    void aNameFromOutsideOpensNothing() throws Exception {
        store(store, name, content);

        assertThat(fetcher.deliver(anonymous(fromOutside))).isInstanceOf(Delivery.Nowhere.class);
        assertThat(fetcher.deliver(anonymous(digest))).isInstanceOf(Delivery.Nowhere.class);
        assertThat(fetcher.piece(
                        fromOutside, Source.ofWire("registry.test.private.invalid", "private"), new ByteRange(0, 1)))
                .isEmpty();
    }

    @Test
    void aHomeSendsNoSmallPrivateBlob() throws Exception {
        byte[] config = bytes(100, 2);
        Digest small = new PrivateNames(KEY).name(REPOSITORY.registry(), Digest.of(config));
        store(store, small, config);

        assertThat(new SmallBlobs(store, origin, journal, new Meters(metrics))
                        .read(Digest.ofBytes(small.bytes()), REPOSITORY))
                .isEmpty();
    }

    /** An older home would download it with the credentials of another client. */
    @Test
    void aClientCannotNameThePrivateSource() throws Exception {
        BlobRequest request = new BlobRequest(
                digest, ContentKind.BLOB, Optional.of(Source.ofWire("registry.test.private.invalid", "private")));

        assertThat(fetcher.deliver(request)).isInstanceOf(Delivery.Nowhere.class);
    }

    @Test
    void aHolderServesTheReadNameAndNotTheAnnouncedOne() throws Exception {
        store(store, name, content);
        ChunkSource holder = PrivateReads.holder(store::open);
        transport.serve(TestHolders.address(1), holder);
        ByteRange range = new ByteRange(0, 100);
        ByteBuffer read = ByteBuffer.allocate(100);

        PrivateReads.reader(transport).read(TestHolders.address(1), name, range, (_, bytes) -> read.put(bytes));

        assertThat(content).startsWith(read.array());
        assertThat(holder.open(fromOutside)).isEmpty();
        assertThat(holder.serve(fromOutside, range, TestHolders.address(2)).get())
                .isEmpty();
    }
}
