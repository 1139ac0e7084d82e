package ringpull.cluster.peer;

import com.google.protobuf.ByteString;
import io.grpc.Channel;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HexFormat;
import java.util.Optional;
import java.util.UUID;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Wait;
import ringpull.host.helper.NvmeofEndpoint;
import ringpull.transport.ChunkSource;
import ringpull.transport.nvmeof.BusyHolders;
import ringpull.transport.nvmeof.DiskLease;
import ringpull.transport.nvmeof.DiskLeasing;
import ringpull.transport.session.Session;
import ringpull.v1.NvmeofGrpc;
import ringpull.v1.NvmeofLease;
import ringpull.v1.NvmeofLeaseRequest;
import ringpull.v1.NvmeofLoadRequest;
import ringpull.v1.NvmeofReleaseRequest;

/** Requests leases on blobs as NVMe-oF disks from other members, over their control ports. */
public final class DiskLeases implements DiskLeasing, BusyHolders.Asking {
    static final int UUID_BYTES = 16;

    private final RingNode ring;
    private final PeerSessions sessions;

    public DiskLeases(RingNode ring, PeerSessions sessions) {
        this.ring = ring;
        this.sessions = sessions;
    }

    @Override
    public boolean offers(InetSocketAddress holder) {
        return sessions.member(holder).filter(PeerTransports::showsDisks).isPresent();
    }

    @Override
    public boolean isShortOfCpu(InetSocketAddress holder) throws IOException {
        Optional<Member> member = sessions.member(holder).filter(PeerTransports::servesRdma);
        if (member.isEmpty()) {
            return false;
        }
        try {
            return NvmeofGrpc.newBlockingStub(ring.channel(member.get()))
                    .withDeadlineAfter(ring.timeouts().of(Wait.DISK_LEASE))
                    .load(NvmeofLoadRequest.getDefaultInstance())
                    .getCpuShort();
        } catch (StatusRuntimeException e) {
            throw new IOException(member.get().name() + ": " + e.getStatus(), e);
        }
    }

    @Override
    public Session admit(InetSocketAddress holder) throws IOException, InterruptedException {
        return sessions.ask(holder);
    }

    @Override
    public Optional<DiskLease> lease(InetSocketAddress holder, Session session, Digest digest)
            throws IOException, InterruptedException {
        Member member = sessions.member(holder).orElseThrow(() -> new IOException(holder + " has left the ring"));
        Channel channel = ring.channel(member);
        NvmeofLease answer;
        try {
            answer = NvmeofGrpc.newBlockingStub(channel)
                    .withDeadlineAfter(ring.timeouts().of(Wait.DISK_LEASE))
                    .lease(NvmeofLeaseRequest.newBuilder()
                            .setDigest(ByteString.copyFrom(digest.bytes()))
                            .setSession(ByteString.copyFrom(HexFormat.of().parseHex(session.id())))
                            .build());
        } catch (StatusRuntimeException e) {
            if (Thread.interrupted()) {
                throw new InterruptedException("while " + member.name() + " was asked for a lease");
            }
            return noLease(member, channel, e);
        }
        return Optional.of(read(answer, member));
    }

    private Optional<DiskLease> noLease(Member member, Channel channel, StatusRuntimeException e) throws IOException {
        String why = member.name() + ": " + e.getStatus().getDescription();
        return switch (e.getStatus().getCode()) {
            case NOT_FOUND -> Optional.empty();
            case RESOURCE_EXHAUSTED -> throw new ChunkSource.Busy(why);
            case DEADLINE_EXCEEDED -> {
                ring.discard(channel);
                throw new IOException(why, e);
            }
            default -> throw new IOException(why, e);
        };
    }

    private static DiskLease read(NvmeofLease answer, Member member) throws IOException {
        try {
            if (answer.getNamespace().size() != UUID_BYTES) {
                throw new IllegalArgumentException(
                        "a name of " + answer.getNamespace().size() + " bytes");
            }
            ByteBuffer name = answer.getNamespace().asReadOnlyByteBuffer();
            NvmeofEndpoint endpoint = new NvmeofEndpoint(
                    NvmeofEndpoint.Fabric.of(answer.getFabric()),
                    InetAddress.ofLiteral(member.addresses().getFirst()),
                    answer.getPort());
            return new DiskLease(
                    endpoint,
                    new UUID(name.getLong(), name.getLong()),
                    answer.getOffset(),
                    answer.getSizeBytes(),
                    Duration.ofMillis(answer.getLifetimeMillis()));
        } catch (IllegalArgumentException | ArithmeticException e) {
            throw new IOException(member.name() + " gave a lease that makes no sense: " + e.getMessage(), e);
        }
    }

    @Override
    public void release(InetSocketAddress holder, Session session, UUID namespace) {
        Optional<Member> member = sessions.member(holder);
        if (member.isEmpty()) {
            return;
        }
        var _ = NvmeofGrpc.newFutureStub(ring.channel(member.get()))
                .withDeadlineAfter(ring.timeouts().of(Wait.DISK_LEASE))
                .release(NvmeofReleaseRequest.newBuilder()
                        .setSession(ByteString.copyFrom(HexFormat.of().parseHex(session.id())))
                        .setNamespace(bytes(namespace))
                        .build());
    }

    static ByteString bytes(UUID name) {
        return ByteString.copyFrom(ByteBuffer.allocate(UUID_BYTES)
                .putLong(name.getMostSignificantBits())
                .putLong(name.getLeastSignificantBits())
                .flip());
    }
}
