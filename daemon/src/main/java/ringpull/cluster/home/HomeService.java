package ringpull.cluster.home;

import com.google.protobuf.ByteString;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.time.Duration;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.Semaphore;
import java.util.function.LongSupplier;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.wire.ControlPort;
import ringpull.cluster.rpc.CallFailures;
import ringpull.cluster.swarm.StatementFilter;
import ringpull.cluster.swarm.wire.PauseCodec;
import ringpull.cluster.swarm.wire.SwarmDecoder;
import ringpull.cluster.swarm.wire.SwarmEncoder;
import ringpull.cluster.swarm.wire.SwarmNode;
import ringpull.cluster.swarm.wire.SwarmService;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.OriginPause;
import ringpull.core.blob.Source;
import ringpull.core.limits.Caches;
import ringpull.origin.Pauses;
import ringpull.origin.RequestKind;
import ringpull.v1.SwarmBytes;
import ringpull.v1.SwarmGrpc;
import ringpull.v1.SwarmHeard;
import ringpull.v1.SwarmNotice;
import ringpull.v1.SwarmNoticed;
import ringpull.v1.SwarmPauseDecision;
import ringpull.v1.SwarmPauseEvent;
import ringpull.v1.SwarmPiece;
import ringpull.v1.SwarmPieceWish;
import ringpull.v1.SwarmPing;
import ringpull.v1.SwarmReader;
import ringpull.v1.SwarmTag;
import ringpull.v1.SwarmTagAnswer;
import ringpull.v1.SwarmTold;
import ringpull.v1.SwarmWish;

/** Answers the requests to this node as a home. They share one gRPC service with the swarm's messages, which it passes on. */
public final class HomeService extends SwarmGrpc.SwarmImplBase {
    private static final int MANIFESTS_MAX = 8_192;

    /** The limit for concurrent requests. */
    private static final int QUESTIONS_MAX = 1_024;

    private static final int TAG_CHARS = Source.WIRE_CHARS_MAX + 256;

    /** The limit for ranges that are being sent to members, in KiB. */
    private static final int PIECES_KIB_MAX = 32 << 10;

    private final String cluster;

    private final Semaphore openQuestions = new Semaphore(QUESTIONS_MAX);
    private final Semaphore pieces = new Semaphore(PIECES_KIB_MAX);
    private final SmallBlobBudget smallBlobs = new SmallBlobBudget();

    /** The manifests that this node has recently resolved tags to. Members may request them here. */
    private final Set<Digest> meanings = Caches.set(MANIFESTS_MAX);

    /** The repositories for which a member has recently been told that it is the first to ask. */
    private final Set<Source> withFirstPuller = Caches.set(MANIFESTS_MAX, Duration.ofMinutes(1), System::nanoTime);

    private final SwarmNode node;
    private final StatementFilter filter;
    private final SwarmService messages;
    private final HomeClient homes;
    private final LongSupplier nanoClock;
    private final HomeNames names;
    private final HomeContent blobs;

    /** @param filter decides which members and statements are trusted */
    public HomeService(
            String cluster,
            SwarmNode node,
            HomeClient homes,
            StatementFilter filter,
            HomeNames names,
            HomeContent blobs,
            LongSupplier nanoClock) {
        this.cluster = cluster;
        this.node = node;
        this.filter = filter;
        this.messages = new SwarmService(cluster, node, filter);
        this.homes = homes;
        this.nanoClock = nanoClock;
        this.names = names;
        this.blobs = blobs;
    }

    @Override
    public StreamObserver<SwarmTold> tell(StreamObserver<SwarmHeard> sender) {
        return messages.tell(sender);
    }

    @Override
    public void resolve(SwarmTag question, StreamObserver<SwarmTagAnswer> responses) {
        answer(question.getCluster(), question.getSender(), responses, () -> switch (names.lookUp(
                tag(question), question.hasSince() ? OptionalLong.of(question.getSince()) : OptionalLong.empty())) {
            case HomeAnswers.Tag found -> {
                meanings.add(found.digest());
                yield Optional.of(answer(found).build());
            }
            case HomeAnswers.Asking(long since, Optional<Duration> lastResponse) ->
                Optional.of(SwarmTagAnswer.newBuilder()
                        .setState(SwarmTagAnswer.State.ASKING)
                        .setSince(since)
                        .setHasResponded(lastResponse.isPresent())
                        .setAgeMillis(lastResponse.orElse(Duration.ZERO).toMillis())
                        .build());
            case HomeAnswers.NoDigest.UNKNOWN, HomeAnswers.NoDigest.PAUSED -> paused(tag(question));
            case HomeAnswers.NoDigest.ABSENT ->
                Optional.of(SwarmTagAnswer.newBuilder()
                        .setState(SwarmTagAnswer.State.ABSENT)
                        .build());
        });
    }

    private Optional<SwarmTagAnswer> paused(ImageName tag) {
        return homes.pauses()
                .forMember(RequestKind.lookup(tag.source(), tag.reference()))
                .map(pause -> SwarmTagAnswer.newBuilder()
                        .setState(SwarmTagAnswer.State.PAUSED)
                        .setPause(PauseCodec.encode(pause))
                        .build());
    }

    @Override
    public void decidePause(SwarmPauseEvent question, StreamObserver<SwarmPauseDecision> responses) {
        answer(
                question.getCluster(),
                question.getSender(),
                responses,
                () -> filter.accepts(SwarmDecoder.member(question.getSender()))
                        ? Optional.of(PauseCalls.answer(homes.pauses(), question))
                        : Optional.empty());
    }

    @Override
    public void recall(SwarmTag question, StreamObserver<SwarmTagAnswer> responses) {
        answer(
                question.getCluster(),
                question.getSender(),
                responses,
                () -> names.recall(
                                tag(question),
                                question.hasCredential() ? Optional.of(reader(question)) : Optional.empty())
                        .map(found -> answer(found.tag())
                                .setVerdict(VerdictCodec.encode(found.verdict()))
                                .setAgeMillis(found.age().toMillis())
                                .build()));
    }

    @Override
    public void announce(SwarmNotice notice, StreamObserver<SwarmNoticed> sender) {
        SwarmTag name = notice.getName();
        answer(name.getCluster(), name.getSender(), sender, () -> {
            if (filter.accepts(SwarmDecoder.member(name.getSender()))) {
                names.receive(new HomeAnswers.Notice(
                        tag(name),
                        VerdictCodec.decode(notice.getVerdict()),
                        Optional.of(notice.getDigest())
                                .filter(bytes -> !bytes.isEmpty())
                                .map(SwarmDecoder::digest),
                        VerdictCodec.age(notice.getAgeMillis()),
                        reader(name),
                        notice.getBroadcast()));
            }
            return Optional.of(SwarmNoticed.getDefaultInstance());
        });
    }

    @Override
    public void witness(SwarmTag question, StreamObserver<SwarmNoticed> responses) {
        answer(
                question.getCluster(),
                question.getSender(),
                responses,
                () -> names.reachesRegistry(tag(question), reader(question))
                        ? Optional.of(SwarmNoticed.getDefaultInstance())
                        : Optional.empty());
    }

    @Override
    public void logIn(SwarmTag question, StreamObserver<SwarmNoticed> responses) {
        answer(question.getCluster(), question.getSender(), responses, () -> {
            names.logIn(tag(question));
            return Optional.of(SwarmNoticed.getDefaultInstance());
        });
    }

    private static HomeAnswers.Reader reader(SwarmTag question) {
        return new HomeAnswers.Reader(
                VerdictCodec.credential(question.getCredential()), VerdictCodec.credential(question.getEndpoints()));
    }

    @Override
    public void firstReader(SwarmTag question, StreamObserver<SwarmReader> responses) {
        answer(question.getCluster(), question.getSender(), responses, () -> {
            MemberId reader = homes.firstReaderHere(tag(question), SwarmDecoder.member(question.getSender()));
            return Optional.of(SwarmReader.newBuilder()
                    .setMember(SwarmEncoder.bytes(reader))
                    .build());
        });
    }

    private static ImageName tag(SwarmTag question) {
        return ImageName.ofWire(SwarmDecoder.text(question.getTag(), TAG_CHARS));
    }

    private static SwarmTagAnswer.Builder answer(HomeAnswers.Tag tag) {
        return SwarmTagAnswer.newBuilder()
                .setDigest(SwarmEncoder.bytes(tag.digest()))
                .setMediaType(tag.mediaType())
                .setSizeBytes(tag.sizeBytes());
    }

    @Override
    public void inline(SwarmWish request, StreamObserver<SwarmBytes> responses) {
        answer(request, responses, () -> find(request, blobs::manifest).map(HomeService::bytes));
    }

    @Override
    public void small(SwarmWish request, StreamObserver<SwarmBytes> responses) {
        answer(
                request,
                responses,
                () -> withinBudget(
                                request,
                                () -> find(request, (digest, source) -> blobs.small(digest, ContentKind.BLOB, source)))
                        .map(HomeService::bytes));
    }

    @Override
    public void substitute(SwarmWish request, StreamObserver<SwarmBytes> responses) {
        Answer<HomeAnswers.Inline> read =
                () -> isHomeOrSubstitute(SwarmDecoder.digest(request.getDigest())) ? read(request) : Optional.empty();
        answer(request, responses, () -> withinBudget(request, read).map(HomeService::bytes));
    }

    /**
     * Answers for any digest, because this node cannot tell which name has led the caller to it. A crowd asks for many small blobs at
     * once, so these get only half of the threads and a budget, and the rest is left to their own homes. Manifests need no budget: a
     * registry counts each download, and a member asks for one at a time.
     */
    @Override
    public void imagePart(SwarmWish request, StreamObserver<SwarmBytes> responses) {
        if (!request.getManifest() && openQuestions.availablePermits() < QUESTIONS_MAX / 2) {
            refuse(responses, Status.RESOURCE_EXHAUSTED, "too many requests");
            return;
        }
        answer(request, responses, () -> {
            Optional<HomeAnswers.Inline> found =
                    request.getManifest() ? read(request) : withinBudget(request, () -> read(request));
            return found.map(blob -> bytes(blob).toBuilder()
                    .setFirst(withFirstPuller.add(source(request)))
                    .build());
        });
    }

    private Optional<HomeAnswers.Inline> read(SwarmWish request) throws InterruptedException {
        return blobs.small(SwarmDecoder.digest(request.getDigest()), kind(request), source(request));
    }

    private boolean isHomeOrSubstitute(Digest digest) {
        return node.isAmongFirst(digest, HomeCalls.HOMES_MAX);
    }

    @Override
    public void ping(SwarmPing ping, StreamObserver<SwarmPing> responses) {
        responses.onNext(SwarmPing.getDefaultInstance());
        responses.onCompleted();
    }

    private Optional<HomeAnswers.Inline> withinBudget(SwarmWish request, Answer<HomeAnswers.Inline> read)
            throws InterruptedException {
        if (!request.getManifest()) {
            homes.pauses()
                    .markListed(SwarmDecoder.digest(request.getDigest())); // the caller has its size from a manifest
        }
        MemberId from = SwarmDecoder.member(request.getSender());
        Optional<HomeAnswers.Inline> found =
                smallBlobs.isLeft(from, nanoClock.getAsLong()) ? read.get() : Optional.empty();
        // Many may have asked in between.
        int length = found.map(blob -> blob.bytes().length).orElse(0);
        if (!smallBlobs.take(from, length, nanoClock.getAsLong())) {
            throw exhausted("too many requests for small blobs");
        }
        return found;
    }

    /** The response stays in memory until the caller has read it or has disconnected. */
    @Override
    public void piece(SwarmPieceWish request, StreamObserver<SwarmPiece> responses) {
        int length = request.getLength();
        long offset = request.getOffset();
        if (length < 1 || length > HomeAnswers.PIECE_BYTES || offset < 0 || offset > Chunk.BLOB_BYTES_MAX - length) {
            refuse(responses, Status.INVALID_ARGUMENT, "no such piece");
            return;
        }
        int room = Math.ceilDiv(length, 1 << 10);
        if (!pieces.tryAcquire(room)) {
            refuse(responses, Status.RESOURCE_EXHAUSTED, "too many range requests");
            return;
        }
        ServerCallStreamObserver<SwarmPiece> call = (ServerCallStreamObserver<SwarmPiece>) responses;
        call.setOnCloseHandler(() -> pieces.release(room));
        call.setOnCancelHandler(() -> pieces.release(room));
        SwarmWish blob = request.getBlob();
        answer(blob, responses, () -> {
            Digest digest = SwarmDecoder.digest(blob.getDigest());
            return isHomeOrSubstitute(digest)
                    ? blobs.piece(digest, source(blob), new ByteRange(offset, length))
                            .map(HomeService::piece)
                    : Optional.empty();
        });
    }

    private static SwarmPiece piece(HomeAnswers.Piece found) {
        return SwarmPiece.newBuilder()
                .setContent(ByteString.copyFrom(found.bytes()))
                .setSizeBytes(found.sizeBytes())
                .build();
    }

    private interface Read {
        Optional<HomeAnswers.Inline> of(Digest digest, Source source) throws InterruptedException;
    }

    /** Answers only if this node is the home or has resolved a tag to the digest, so that the blob is downloaded once. */
    private Optional<HomeAnswers.Inline> find(SwarmWish request, Read read) throws InterruptedException {
        Digest digest = SwarmDecoder.digest(request.getDigest());
        if (!node.isHome(digest) && !meanings.contains(digest)) {
            return Optional.empty();
        }
        return read.of(digest, source(request));
    }

    private static SwarmBytes bytes(HomeAnswers.Inline found) {
        return SwarmBytes.newBuilder()
                .setContent(ByteString.copyFrom(found.bytes()))
                .setMediaType(found.mediaType())
                .build();
    }

    private static Source source(SwarmWish request) {
        String text = SwarmDecoder.text(request.getRepository(), Source.WIRE_CHARS_MAX);
        return Source.ofWire(text).orElseThrow(() -> new IllegalArgumentException("not a source: " + text));
    }

    private static StatusRuntimeException exhausted(String why) {
        return Status.RESOURCE_EXHAUSTED.withDescription(why).asRuntimeException();
    }

    private interface Answer<T> {
        Optional<T> get() throws InterruptedException;
    }

    /** If the origin is paused, the caller learns that, so that it does not ask the origin itself. */
    private <T> void answer(SwarmWish request, StreamObserver<T> responses, Answer<T> answer) {
        answer(request.getCluster(), request.getSender(), responses, () -> {
            Pauses pauses = homes.pauses();
            if (request.hasPause() && filter.accepts(SwarmDecoder.member(request.getSender()))) {
                pauses.adopt(PauseCodec.decode(request.getPause()));
            }
            Optional<T> found = answer.get();
            Optional<OriginPause> pause = found.isPresent()
                    ? Optional.empty()
                    : pauses.forMember(RequestKind.content(
                            source(request), kind(request), SwarmDecoder.digest(request.getDigest())));
            if (pause.isPresent()) {
                throw PauseCalls.failure(pause.get());
            }
            return found;
        });
    }

    private static ContentKind kind(SwarmWish request) {
        return request.getManifest() ? ContentKind.MANIFEST : ContentKind.BLOB;
    }

    /** Answers on a new thread, because the origin may be slow. The number of such threads is limited. */
    private <T> void answer(String ofCluster, ByteString sender, StreamObserver<T> responses, Answer<T> answer) {
        try {
            MemberId from = SwarmDecoder.member(sender);
            // A new member's first pull may arrive before the gossip about it. Its certificate is as good.
            boolean isMember =
                    node.member(from).isPresent() || ControlPort.caller().isPresent();
            if (!ofCluster.equals(cluster) || !ControlPort.speaksAs(from) || !isMember) {
                refuse(responses, Status.FAILED_PRECONDITION, "this member does not know the sender");
                return;
            }
        } catch (IllegalArgumentException e) {
            responses.onError(CallFailures.PEER.of(e));
            return;
        }
        if (!openQuestions.tryAcquire()) {
            refuse(responses, Status.RESOURCE_EXHAUSTED, "too many requests");
            return;
        }
        var _ = Thread.ofVirtual().name("answer").start(() -> {
            try {
                CallFailures.PEER.answer(
                        responses,
                        () -> answer.get()
                                .orElseThrow(Status.NOT_FOUND.withDescription("ask the origin")::asRuntimeException));
            } finally {
                openQuestions.release();
            }
        });
    }

    private static void refuse(StreamObserver<?> responses, Status status, String reason) {
        responses.onError(status.withDescription(reason).asRuntimeException());
    }
}
