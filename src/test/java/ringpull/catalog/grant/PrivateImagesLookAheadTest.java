package ringpull.catalog.grant;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Repository;
import ringpull.fetch.Delivery;
import ringpull.fetch.PlainBlobs;
import ringpull.transport.Await;

class PrivateImagesLookAheadTest {
    private static Grant manifest(int token) {
        return new Grant(
                new Repository("registry.test", "team/app"),
                ContentKind.MANIFEST,
                Digest.of(new byte[1]),
                "a/manifest",
                1,
                "Bearer " + token);
    }

    @Test
    void oneLookupRunsPerManifestAndCredentialAndFewInAll() throws Exception {
        CountDownLatch downloaded = new CountDownLatch(1);
        PrivateImages images = new ScriptedAccess().images(PlainBlobs.of(_ -> {
            downloaded.await();
            return new Delivery.Nowhere(Reason.NOT_HELD, "");
        }));

        images.lookAhead(manifest(0));
        images.lookAhead(manifest(0));
        assertThat(images.lookups()).isOne();
        for (int token = 1; token < 20; token++) {
            images.lookAhead(manifest(token));
        }
        assertThat(images.lookups()).isEqualTo(PrivateImages.LOOKUPS_MAX);

        downloaded.countDown();
        Await.until("the lookups to end", () -> images.lookups() == 0);
    }
}
