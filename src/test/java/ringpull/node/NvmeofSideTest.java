package ringpull.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import ringpull.cluster.peer.DiskLeases;
import ringpull.cluster.peer.DiskLeasesFixture;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.config.ConfigFile;
import ringpull.core.limits.Timeouts;
import ringpull.core.metrics.Meters;
import ringpull.core.text.Problem;
import ringpull.transport.Await;
import ringpull.transport.FallbackTransport;
import ringpull.transport.ReadSink;
import ringpull.transport.Transport;

/** How the daemon reads from members with RDMA, with disks and with both, and what it says when it cannot. */
class NvmeofSideTest extends DiskLeasesFixture {
    /** The least that is read from a disk; docs/reference/nvme-over-fabrics.md names it. */
    private static final long LARGE = 8 << 20;

    /** Another transport that always fits, and is only named. */
    private static final FallbackTransport.Preferred RDMA = new FallbackTransport.Preferred(
            new Transport() {
                @Override
                public String name() {
                    return "rdma";
                }

                @Override
                public void read(InetSocketAddress holder, Digest blob, ByteRange range, ReadSink sink) {
                    throw new UnsupportedOperationException();
                }

                @Override
                public void close() {}
            },
            (holder, blob, range) -> true);

    /** A daemon's, as its configuration wants it. */
    private NvmeofSide side() throws Exception {
        Path file = Files.writeString(directory.resolve("ringpull.toml"), """
            [node]
            state = "%1$s/state"
            [peer]
            data = "plain"
            cert = "/c"
            key = "/k"
            ca = "/a"
            [helper]
            socket = "%1$s/h"
            [nvmeof]
            enabled = true
            """.formatted(directory));
        Closer parts = new Closer();
        open.add(parts);
        NvmeofSide side = NvmeofSide.start(
                ConfigFile.load(file),
                InetAddress.ofLiteral("127.0.0.1"),
                blobs,
                sessions,
                Optional.empty(),
                new Meters(new SimpleMeterRegistry()),
                parts,
                Timeouts.STRETCHED);
        shows(side.exports());
        return side;
    }

    private List<FallbackTransport.Preferred> preferred(
            NvmeofSide side, DiskLeases leases, Optional<FallbackTransport.Preferred> rdma) {
        List<FallbackTransport.Preferred> preferred = side.preferred(leases, rdma, Timeouts.STRETCHED);
        preferred.forEach(each -> open.add(each.transport()));
        return preferred;
    }

    /** By what the reader tries to read so much from the holder, in order. */
    private static List<String> tried(List<FallbackTransport.Preferred> preferred, long bytes) {
        return preferred.stream()
                .filter(each -> each.fit().fits(HOLDER, ANY, new ByteRange(0, bytes)))
                .map(each -> each.transport().name())
                .toList();
    }

    @Test
    void rdmaComesFirstAndDisksAfterIt() throws Exception {
        helper();
        NvmeofSide side = side();
        assertThat(side.problems()).isEmpty();
        assertThat(side.exports()).isPresent();
        DiskLeases leases = join("tcp-plain", "rdma", "nvmeof");
        List<FallbackTransport.Preferred> both = preferred(side, leases, Optional.of(RDMA));

        assertThat(tried(both, LARGE)).containsExactly("rdma", "nvmeof");
        assertThat(tried(both, LARGE - 1)).containsExactly("rdma");
        assertThat(tried(preferred(side, leases, Optional.empty()), LARGE)).containsExactly("nvmeof");
        assertThat(leases.isShortOfCpu(HOLDER)).isFalse();
        assertThat(tried(both, LARGE)).as("when the holder has said so").containsExactly("rdma", "nvmeof");
    }

    @Test
    void fromAHolderThatIsShortOfCpuDisksComeFirst() throws Exception {
        isShortOfCpu = true;
        helper();
        NvmeofSide side = side();
        DiskLeases leases = join("tcp-plain", "rdma", "nvmeof");
        List<FallbackTransport.Preferred> both = preferred(side, leases, Optional.of(RDMA));

        Await.until("the holder's answer", () -> tried(both, LARGE).equals(List.of("nvmeof", "rdma", "nvmeof")));

        assertThat(tried(both, LARGE - 1)).as("what is not worth a disk").containsExactly("rdma");
        assertThat(tried(preferred(side, leases, Optional.empty()), LARGE)).containsExactly("nvmeof");
    }

    @Test
    void aKernelThatCannotReadLeavesItToRdmaAndOneThatCannotShowAnnouncesNothing() throws Exception {
        helper().able("no target", "no host");
        NvmeofSide side = side();

        assertThat(side.problems())
                .map(Problem::text)
                .containsExactly(
                        "blobs are not read over NVMe over Fabrics: no host",
                        "blobs are not exported over NVMe over Fabrics: no target");
        assertThat(side.exports()).isEmpty();
        assertThat(preferred(side, join("tcp-plain", "nvmeof"), Optional.of(RDMA)))
                .containsExactly(RDMA);
    }

    @Test
    void withoutAHelperNothingIsAnnouncedAndTheStatusSaysWhatToStart() throws Exception {
        NvmeofSide side = side();

        assertThat(side.problems())
                .singleElement()
                .asString()
                .startsWith("no NVMe over Fabrics: cannot connect to " + directory)
                .contains("start ringpull-helper.service");
        assertThat(side.exports()).isEmpty();
    }
}
