package ringpull.e2e;

import com.google.protobuf.ByteString;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.peer.ChunkService;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.Membership.MemberState;
import ringpull.cluster.ring.wire.ControlPort;
import ringpull.cluster.ring.wire.FixedBlobs;
import ringpull.cluster.ring.wire.LadderService;
import ringpull.cluster.ring.wire.LadderSignatures;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.cluster.swarm.ChunkRun;
import ringpull.cluster.swarm.OriginReading;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.Ladder;
import ringpull.core.blob.Verification;
import ringpull.core.config.Config;
import ringpull.core.config.TestConfig;
import ringpull.core.limits.RateLimiter;
import ringpull.core.limits.Timeouts;
import ringpull.core.tls.MemberKeys;
import ringpull.core.tls.PeerTls;
import ringpull.transport.tcp.ChunkServer;
import ringpull.v1.SwarmAlive;
import ringpull.v1.SwarmBytes;
import ringpull.v1.SwarmGrant;
import ringpull.v1.SwarmGrpc;
import ringpull.v1.SwarmHeard;
import ringpull.v1.SwarmLease;
import ringpull.v1.SwarmMessage;
import ringpull.v1.SwarmProbe;
import ringpull.v1.SwarmReport;
import ringpull.v1.SwarmStatement;
import ringpull.v1.SwarmTag;
import ringpull.v1.SwarmTagAnswer;
import ringpull.v1.SwarmTold;
import ringpull.v1.SwarmWish;

/**
 * A member in this process, with the ring and the ports that ship, which tells one {@link Lie}. It has the greatest weight that
 * there is, and is the home of all that it can be.
 */
final class LyingMember {
    private static final int WEIGHT = 100;
    private static final long REPORT_NANOS = 100_000_000;

    private final String cluster;
    private final Lie lie;
    private final Path folder;
    private final Optional<MemberKeys> keys;
    private final ChunkServer data;
    private final RingNode ring;
    private volatile @Nullable Subject subject;

    /** The blob that it lies about: what it sends in place of it, how large it says that this is, and whose ladder it shows. */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    private record Subject(Digest digest, byte[] blob, Path sent, long sizeBytes, Ladder ladder) {}

    /** @param certificate empty: the ring has none */
    LyingMember(
            String name,
            String host,
            String cluster,
            String seed,
            Optional<Config.Tls> certificate,
            Lie lie,
            Path folder)
            throws IOException {
        this.cluster = cluster;
        this.lie = lie;
        this.folder = folder;
        Optional<PeerTls> tls = certificate.isEmpty()
                ? Optional.empty()
                : Optional.of(PeerTls.of(certificate.get(), InstantSource.system()));
        keys = tls.map(PeerTls::keys);
        MemberId id = tls.map(own -> new MemberId(own.identity().memberId()))
                .orElseGet(() -> MemberId.random(ThreadLocalRandom.current()));
        long epoch = System.currentTimeMillis();
        InetSocketAddress any = new InetSocketAddress(host, 0);
        RateLimiter upload =
                lie.bytesPerSecond == 0 ? RateLimiter.NONE : new RateLimiter(lie.bytesPerSecond, System::nanoTime);
        data = ChunkServer.bind(any, this::open, tls, Config.Io.AUTO, upload, bytes -> {}, Timeouts.STRETCHED);
        ControlPort control = ControlPort.bind(
                any,
                tls,
                new LadderService(
                        (digest, page) -> about(digest).map(known -> known.ladder.page(page)),
                        new LadderSignatures(cluster, id, () -> epoch, keys)),
                new ChunkService(this::open, Timeouts.STRETCHED),
                new Home());
        Member self = new Member(
                id,
                epoch,
                name,
                List.of(host),
                control.address().getPort(),
                data.address().getPort(),
                "",
                "",
                List.of("tcp"),
                WEIGHT);
        ring = FixedBlobs.start(control, self, TestConfig.ring(cluster, seed), Map.of());
    }

    Lie lie() {
        return lie;
    }

    String name() {
        return ring.self().name();
    }

    /** Whether it is the first in a digest's order, as it sees the ring. */
    boolean isHome(Digest digest) {
        return ring.order(digest, 1).getFirst().id().equals(ring.self().id());
    }

    /** Members, itself included, that can be homes as far as it knows. */
    int eligible() {
        return (int) ring.members().stream().filter(MemberState::eligible).count();
    }

    ByteString id() {
        return bytes(ring.self().id());
    }

    private static ByteString bytes(MemberId id) {
        return ByteString.copyFrom(HexFormat.of().parseHex(id.hex()));
    }

    /** From now on it lies about this blob. */
    void lieAbout(Digest digest, byte[] blob) throws IOException {
        Path sent = Files.write(folder.resolve(name()), lie.sent.apply(blob.clone()));
        long size =
                lie.announced.isEmpty() ? Files.size(sent) : lie.announced.get().applyAsLong(blob.length);
        subject = new Subject(digest, blob, sent, size, ladderOf(lie.described.apply(blob.clone())));
        if (lie.announced.isPresent()) {
            ring.hold(digest, size);
        }
    }

    private static Ladder ladderOf(byte[] bytes) {
        try {
            Verification verification = new Verification(Digest.of(bytes));
            verification.update(ByteBuffer.wrap(bytes));
            return verification.finish().ladder();
        } catch (DigestMismatch e) {
            throw new AssertionError(e);
        }
    }

    private Optional<Subject> about(Digest digest) {
        return Optional.ofNullable(subject).filter(known -> known.digest.equals(digest));
    }

    private Optional<BlobFile> open(Digest digest) throws IOException {
        Optional<Subject> known = about(digest);
        return known.isEmpty()
                ? Optional.empty()
                : Optional.of(new BlobFile(digest, known.get().sizeBytes, FileChannel.open(known.get().sent)));
    }

    /** What it says that it read from the origin, signed where members have keys. */
    SwarmStatement.Builder statement(ChunkRun run, long sizeBytes, UnaryOperator<byte[]> of) {
        Subject known = Objects.requireNonNull(subject);
        byte[] blob = of.apply(known.blob.clone());
        List<Digest> hashes = IntStream.range(run.first(), run.end())
                .mapToObj(chunk -> Digest.of(Arrays.copyOfRange(
                        blob, chunk * Chunk.SIZE_BYTES, Math.min(blob.length, (chunk + 1) * Chunk.SIZE_BYTES))))
                .toList();
        OriginReading reading = new OriginReading(
                ring.self().id(), ring.self().epoch(), sizeBytes, run, hashes, "https://registry", true);
        ByteString all = ByteString.copyFrom(
                hashes.stream().map(hash -> ByteString.copyFrom(hash.bytes())).toList());
        SwarmStatement.Builder draft = SwarmStatement.newBuilder()
                .setSigner(id())
                .setEpoch(reading.epoch())
                .setSizeBytes(sizeBytes)
                .setFirst(run.first())
                .setHashes(all)
                .setEndpoint(reading.endpoint())
                .setAuthentic(true);
        keys.map(own -> own.sign(reading.bytes(cluster, known.digest)))
                .ifPresent(signed -> draft.setCertificates(ByteString.copyFrom(signed.certificates()))
                        .setSignature(ByteString.copyFrom(signed.signature())));
        return draft;
    }

    /** Says something to a member; whether that is heard is its business. */
    private void say(ByteString to, SwarmMessage.Builder message) {
        ring.members().stream()
                .map(MemberState::member)
                .filter(member -> bytes(member.id()).equals(to))
                .findFirst()
                .ifPresent(member -> {
                    StreamObserver<SwarmTold> call =
                            SwarmGrpc.newStub(ring.channel(member)).tell(new Deaf());
                    call.onNext(SwarmTold.newBuilder()
                            .setCluster(cluster)
                            .setSender(id())
                            .addMessages(message)
                            .build());
                    call.onCompleted();
                });
    }

    private static final class Deaf implements StreamObserver<SwarmHeard> {
        @Override
        public void onNext(SwarmHeard heard) {}

        @Override
        public void onError(Throwable refused) {}

        @Override
        public void onCompleted() {}
    }

    /** What it answers where it is asked as a home, or greeted as a neighbour. */
    private final class Home extends SwarmGrpc.SwarmImplBase {
        @Override
        public StreamObserver<SwarmTold> tell(StreamObserver<SwarmHeard> responses) {
            return new StreamObserver<>() {
                @Override
                public void onNext(SwarmTold batch) {
                    batch.getMessagesList().forEach(message -> hear(batch.getSender(), message));
                    responses.onNext(SwarmHeard.getDefaultInstance());
                }

                @Override
                public void onError(Throwable gone) {}

                @Override
                public void onCompleted() {
                    responses.onCompleted();
                }
            };
        }

        private void hear(ByteString from, SwarmMessage message) {
            if (message.hasProbe()) {
                SwarmProbe probe = message.getProbe();
                SwarmAlive.Builder alive = SwarmAlive.newBuilder()
                        .setTarget(probe.getTarget())
                        .setAsker(probe.getAsker())
                        .setNonce(probe.getNonce());
                say(from, SwarmMessage.newBuilder().setAlive(alive));
                return;
            }
            Subject known = subject;
            if (known == null || !message.getDigest().equals(ByteString.copyFrom(known.digest.bytes()))) {
                return;
            }
            SwarmMessage.Builder answer = SwarmMessage.newBuilder().setDigest(message.getDigest());
            if (message.hasReport() && !lie.isSilent) {
                SwarmReport report = message.getReport();
                SwarmGrant.Builder grant = SwarmGrant.newBuilder()
                        .setScope(report.getScope())
                        .setNonce(report.getNonce())
                        .setPullers(1)
                        .setReportNanos(REPORT_NANOS);
                if (lie.grant.isPresent()) {
                    lie.grant.get().add(grant, LyingMember.this);
                } else {
                    grant.addLeases(SwarmLease.newBuilder().setId(1).setEnd(Chunk.count(known.blob.length)));
                }
                say(report.getPuller(), answer.clone().setGrant(grant));
            }
            if ((message.hasReport() || message.hasHello()) && lie.greeting.isPresent()) {
                say(from, answer.clone().setHello(lie.greeting.get().hello(LyingMember.this)));
            }
        }

        @Override
        public void resolve(SwarmTag question, StreamObserver<SwarmTagAnswer> responses) {
            Optional<Subject> asked =
                    question.getTag().contains(":" + name() + "-") ? Optional.ofNullable(subject) : Optional.empty();
            answer(
                    lie.meaning.flatMap(meaning ->
                            asked.map(of -> meaning.apply(of.blob.clone()).build())),
                    responses);
        }

        @Override
        public void inline(SwarmWish request, StreamObserver<SwarmBytes> responses) {
            answer(rewritten(request), responses);
        }

        @Override
        public void small(SwarmWish request, StreamObserver<SwarmBytes> responses) {
            answer(rewritten(request), responses);
        }

        private Optional<SwarmBytes> rewritten(SwarmWish request) {
            Optional<Subject> known = about(Digest.ofBytes(request.getDigest().toByteArray()));
            return lie.rewrite.flatMap(instead -> known.map(of -> SwarmBytes.newBuilder()
                    .setContent(ByteString.copyFrom(instead.apply(of.blob.clone())))
                    .build()));
        }

        private <T> void answer(Optional<T> with, StreamObserver<T> responses) {
            if (lie.isSilent) {
                return;
            }
            if (with.isPresent()) {
                responses.onNext(with.get());
                responses.onCompleted();
            } else {
                responses.onError(Status.NOT_FOUND.asRuntimeException());
            }
        }
    }

    void leave() throws InterruptedException {
        ring.leave(); // or the others would wonder for a while where it is
        ring.close();
        data.close();
    }
}
