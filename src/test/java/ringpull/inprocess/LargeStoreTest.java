package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.InstantSource;
import org.junit.jupiter.api.Test;
import ringpull.LongRun;
import ringpull.api.control.TestImages;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Verification;
import ringpull.core.config.Config;
import ringpull.demo.NodeConfig;
import ringpull.store.BlobStore;
import ringpull.store.PartialBlob;
import ringpull.store.TagRecords;
import ringpull.store.rocksdb.RocksBlobStore;
import ringpull.transport.Await;

/** A store of 50,000 blobs in 5,000 images, without names. */
@LongRun
class LargeStoreTest extends LocalRingFixture {
    private static final int IMAGES = 5_000;
    private static final int LAYERS = 8;

    @Test
    void everyImageGetsItsName() throws Exception {
        NodeConfig config = ring.config("large");
        try (RocksBlobStore store = RocksBlobStore.open(
                config.directory().resolve("state"), Config.Store.UNLIMITED, InstantSource.system())) {
            for (int image = 0; image < IMAGES; image++) {
                byte[][] layers = new byte[LAYERS][];
                for (int layer = 0; layer < LAYERS; layer++) {
                    layers[layer] = put(store, ("layer " + image + " " + layer).getBytes(StandardCharsets.UTF_8));
                }
                byte[] manifest = put(
                        store,
                        TestImages.manifest(put(store, ("config " + image).getBytes(StandardCharsets.UTF_8)), layers));
                store.tags()
                        .record(
                                ImageName.parse(NamesTest.APP + ":v" + image),
                                new TagRecords.TagRecord(Digest.of(manifest), "", manifest.length, Instant.now()));
            }
            Await.until("all blobs are recorded", store::recordAll);
        }
        LocalNode node = ring.join(config);
        assertThat(NamesTest.names(node)).hasSize(IMAGES);
    }

    private static byte[] put(BlobStore store, byte[] bytes) throws Exception {
        try (PartialBlob partial = store.receive(Digest.of(bytes), bytes.length)) {
            partial.write(0, ByteBuffer.wrap(bytes));
            partial.received(new ByteRange(0, bytes.length));
            partial.complete(Verification.of(Digest.of(bytes), ByteBuffer.wrap(bytes)), "", "");
        }
        return bytes;
    }
}
