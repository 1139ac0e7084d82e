package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Instant;
import org.junit.jupiter.api.Test;
import ringpull.Slow;
import ringpull.cluster.ring.RingLimits;
import ringpull.demo.NodeConfig;
import ringpull.store.rocksdb.FilledStore;

@Slow
class UnannouncedBlobsTest extends LocalRingFixture {
    @Test
    void oldAndNewBlobsOfALargeStoreAreReadFromIt() throws Exception {
        KnownBlob old = ring.blob(3 << 20);
        NodeConfig config = ring.config("large");
        LocalNode before = ring.join(config);
        before.pull(old);
        before.stop();
        FilledStore.fill(config.directory().resolve("state"), RingLimits.BLOBS_PER_MEMBER, 1, Instant.now());
        LocalNode large = ring.join(config);
        LocalNode other = ring.join(ring.config("other"));
        KnownBlob added = ring.blob(3 << 20);
        large.add(added);
        other.awaitHolder("large", added.digest());
        assertThat(other.ring().holders(old.digest())).isEmpty();

        other.pull(old);

        assertThat(other.fromOrigin()).isZero();
        assertThat(large.fromOrigin()).isZero();
    }
}
