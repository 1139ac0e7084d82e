package ringpull.inprocess;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.wire.ControlPort;
import ringpull.cluster.ring.wire.FixedBlobs;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.config.Config;
import ringpull.core.config.TestConfig;
import ringpull.core.limits.RateLimiter;
import ringpull.core.limits.Timeouts;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.Journal;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Delivery;
import ringpull.fetch.Fetch;
import ringpull.fetch.Sources;
import ringpull.fetch.TestFetchers;
import ringpull.fetch.service.Fetcher;
import ringpull.origin.oci.OciOrigin;
import ringpull.store.memory.MemoryBlobStore;
import ringpull.transport.Await;
import ringpull.transport.tcp.ChunkServer;
import ringpull.transport.tcp.TcpTransport;

/** A member of an earlier release, in this process: it is in the ring, and reads and serves blobs, but knows nothing of swarms. */
final class OlderMember implements AutoCloseable {
    private final MemoryBlobStore store = MemoryBlobStore.create();
    private final ChunkServer data;
    private final ControlPort control;
    private final RingNode ring;
    private final TcpTransport transport;
    private final OciOrigin origin;
    private final SimpleMeterRegistry metrics = new SimpleMeterRegistry();
    private final Fetcher fetcher;

    /** @param seed the control port of a member of a ring without certificates */
    OlderMember(String name, String seed, String registry, URI endpoint) throws IOException {
        InetSocketAddress any = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
        data = ChunkServer.bind(
                any, store::open, Optional.empty(), Config.Io.AUTO, RateLimiter.NONE, bytes -> {}, Timeouts.STRETCHED);
        control = ControlPort.bind(any, Optional.empty());
        Member self = new Member(
                new MemberId("0123456789abcdef0123456789abcdef"),
                System.currentTimeMillis(),
                name,
                List.of("127.0.0.1"),
                control.address().getPort(),
                data.address().getPort(),
                "",
                "",
                List.of("tcp"));
        ring = FixedBlobs.start(control, self, TestConfig.ring("demo", seed), Map.of(), Timeouts.STRETCHED);
        transport = new TcpTransport(Optional.empty(), Config.Io.AUTO, System::nanoTime, Timeouts.STRETCHED);
        origin = new OciOrigin(List.of(TestConfig.registry(registry, "endpoints = ['" + endpoint + "']")));
        fetcher = TestFetchers.of(
                store,
                new Sources(ring, ring.ladders(), transport, RateLimiter.NONE, origin),
                new Journal(InstantSource.system()),
                new Meters(metrics));
    }

    /** Brings a blob; its size. */
    long fetch(Repository repository, Digest digest) throws IOException, InterruptedException {
        Delivery delivery = fetcher.deliver(new BlobRequest(digest, ContentKind.BLOB, Optional.of(repository)));
        if (!(delivery instanceof Delivery.Arriving(Fetch fetch))) {
            throw new IOException(digest + " does not arrive: " + delivery);
        }
        Await.until(digest + " to be here", () -> fetch.state() != Fetch.State.RUNNING);
        if (fetch.state() != Fetch.State.VERIFIED) {
            throw new IOException(digest + ": " + fetch.state() + " " + fetch.failureDetail());
        }
        try (BlobFile file = fetch.open()) {
            return file.sizeBytes();
        }
    }

    /** All that it took, from the origin and from members. */
    double receivedBytes() {
        return metrics.find("ringpull.received.bytes").counters().stream()
                .mapToDouble(counter -> counter.count())
                .sum();
    }

    @Override
    public void close() {
        try {
            ring.leave(); // or the others would wonder for a while where it is
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        fetcher.close();
        origin.close();
        transport.close();
        ring.close();
        control.close();
        data.close();
        store.close();
    }
}
