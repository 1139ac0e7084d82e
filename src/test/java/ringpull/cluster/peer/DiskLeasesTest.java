package ringpull.cluster.peer;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.time.InstantSource;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.Digest;
import ringpull.core.tls.PeerTls;
import ringpull.transport.Await;
import ringpull.transport.nvmeof.DiskLease;
import ringpull.transport.session.Session;

/** What members say and do when another wants to read their blobs as disks. */
class DiskLeasesTest extends DiskLeasesFixture {
    @Test
    void aHolderWithBothWaysSaysWhetherItIsShortOfCpu() throws Exception {
        serve();
        DiskLeases leases = join("tcp-plain", "rdma", "nvmeof");

        assertThat(leases.isShortOfCpu(HOLDER)).isFalse();
        isShortOfCpu = true;
        assertThat(leases.isShortOfCpu(HOLDER)).isTrue();
    }

    @Test
    void oneWithoutRdmaIsNotAsked() throws Exception {
        isShortOfCpu = true;
        DiskLeases leases = join("tcp-plain", "nvmeof");

        assertThat(leases.isShortOfCpu(HOLDER)).isFalse();
    }

    @Test
    void oneThatShowsNothingRefuses() throws Exception {
        isShortOfCpu = true;
        DiskLeases leases = join("tcp-plain", "rdma", "nvmeof");

        assertThatThrownBy(() -> leases.isShortOfCpu(HOLDER))
                .isInstanceOf(IOException.class)
                .hasMessageContaining("shows no blobs over NVMe-oF");
    }

    @Test
    void aBlobIsLeasedToTheMemberThatHasTheSessionUntilItIsReleased() throws Exception {
        serve();
        DiskLeases leases = join("tcp-plain", "nvmeof");
        byte[] blob = blobs.add(100_000, 1);
        Session session = sessions.make(
                PeerTls.of(reader, InstantSource.system()).identity().memberId());
        Session another = sessions.make("another");

        DiskLease lease = leases.lease(HOLDER, session, Digest.of(blob)).orElseThrow();

        assertThat(lease.sizeBytes()).isEqualTo(blob.length);
        assertThat(lease.endpoint().port()).isEqualTo(4420);
        assertThat(leases.lease(HOLDER, session, Digest.of(blob))).contains(lease);
        assertThat(leases.lease(HOLDER, session, Digest.ofBytes(new byte[32]))).isEmpty();
        assertThatThrownBy(() -> leases.lease(HOLDER, another, Digest.of(blob)))
                .hasMessageContaining("belongs to another node");

        leases.release(HOLDER, session, lease.namespace());
        Await.until("it is shown no longer", () -> {
            try {
                return !leases.lease(HOLDER, session, Digest.of(blob))
                        .orElseThrow()
                        .namespace()
                        .equals(lease.namespace());
            } catch (IOException | InterruptedException e) {
                throw new AssertionError(e);
            }
        });
    }
}
