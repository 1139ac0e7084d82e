package ringpull.cluster.home;

import com.google.protobuf.ByteString;
import io.grpc.StatusRuntimeException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.stream.Stream;
import ringpull.cluster.home.HomeAnswers.Inline;
import ringpull.cluster.home.HomeAnswers.NoDigest;
import ringpull.cluster.home.HomeAnswers.TagResolution;
import ringpull.cluster.home.HomeCalls.Call;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.Membership;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.cluster.swarm.wire.PauseCodec;
import ringpull.cluster.swarm.wire.SwarmDecoder;
import ringpull.cluster.swarm.wire.SwarmEncoder;
import ringpull.cluster.swarm.wire.SwarmMembers;
import ringpull.cluster.swarm.wire.SwarmNode;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.NameMark;
import ringpull.core.blob.Source;
import ringpull.core.limits.Hedge;
import ringpull.core.limits.ResponseWatch;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Wait;
import ringpull.origin.OriginException;
import ringpull.origin.Pauses;
import ringpull.origin.RequestKind;
import ringpull.store.TagRecords;
import ringpull.v1.SwarmBytes;
import ringpull.v1.SwarmGrpc;
import ringpull.v1.SwarmNotice;
import ringpull.v1.SwarmPauseEvent;
import ringpull.v1.SwarmPiece;
import ringpull.v1.SwarmPieceWish;
import ringpull.v1.SwarmTag;
import ringpull.v1.SwarmTagAnswer;
import ringpull.v1.SwarmWish;

/** Calls the homes of tags and blobs. Returns no answer if this node is the home, or no home responds. */
public final class HomeClient implements HomeAnswers, AutoCloseable {

    /** The limit for polls, which normally take two seconds each. It ends the calls to a home that always answers at once that it is waiting. */
    private static final int TURNS_MAX = 64;

    /** The number of members that are asked whether they reach a registry. */
    private static final int WITNESSES = 3;

    /** The number of members that a recall asks: the tag's home and the next in rank. */
    private static final int MEMBERS_RECALLING = 4;

    /** The longest delay before a broadcast, for each member of the ring. */
    private static final long BROADCAST_DELAY_MILLIS = 5;

    private static final int MEDIA_TYPE_CHARS = 256;

    private final RingNode ring;
    private final SwarmMembers members;
    private final String cluster;
    private volatile Predicate<MemberId> trusted = member -> true;
    private final HomeCalls homeCalls;
    private final Notices notices;
    private final Pauses pauses;
    private final FirstReaders firstReaders;
    private final ImageNames images = new ImageNames();
    private final LongSupplier nanoClock;

    public HomeClient(RingNode ring, SwarmNode swarm, String cluster, LongSupplier nanoClock) {
        this.ring = ring;
        this.firstReaders = new FirstReaders(ring.timeouts().nanos(Wait.FIRST_READER));
        this.members = swarm.members();
        this.cluster = cluster;
        this.homeCalls = new HomeCalls(ring, nanoClock, pause -> pauses().adopt(pause));
        this.pauses = new Pauses(
                ring.timeouts(),
                new PauseCalls(
                        homeCalls,
                        key -> homes(members.equalsOrder(key, HomeCalls.HOMES_MAX)),
                        () -> SwarmPauseEvent.newBuilder()
                                .setCluster(cluster)
                                .setSender(SwarmEncoder.bytes(ring.self().id()))),
                Thread.ofVirtual().name("pause")::start);
        this.nanoClock = nanoClock;
        this.notices = new Notices(this::send, nanoClock, Notices.RETRY_PERIOD);
    }

    @Override
    public Pauses pauses() {
        return pauses;
    }

    /** Ignores the answers of all other members from now on. */
    public void trustOnly(Predicate<MemberId> members) {
        trusted = members;
    }

    @Override
    public void noteSilent(MemberId member) {
        homeCalls.noteSilent(member);
    }

    /** Polls, to distinguish a home that is waiting for the origin from one that hangs. */
    @Override
    public TagResolution tag(ImageName tag, boolean mayChange, ResponseWatch watch) throws InterruptedException {
        return homeCalls
                .askPromptly(homes(tag), home -> {
                    TagResolution meaning = inTurns(watch, since -> {
                        SwarmTag question = mayChange
                                ? question(tag).toBuilder().setSince(since).build()
                                : question(tag);
                        return home.ask(Wait.HOME_CALL, true, on -> meaning(home, on.resolve(question)))
                                .orElse(NoDigest.UNKNOWN);
                    });
                    return meaning == NoDigest.UNKNOWN || meaning == NoDigest.PAUSED
                            ? Optional.empty()
                            : Optional.of(meaning);
                })
                .orElse(NoDigest.UNKNOWN);
    }

    interface Turn {
        TagResolution take(long since) throws InterruptedException;
    }

    static TagResolution inTurns(ResponseWatch watch, Turn turn) throws InterruptedException {
        long since = 0;
        for (int turns = 0; turns < TURNS_MAX; turns++) {
            TagResolution meaning = turn.take(since);
            if (!(meaning instanceof Asking asking)) {
                return meaning;
            }
            since = asking.since();
            asking.lastResponse().ifPresent(watch::responded);
        }
        return NoDigest.UNKNOWN;
    }

    @Override
    public Optional<String> witness(ImageName name, Reader reader) throws InterruptedException {
        SwarmTag question = question(name, reader);
        List<Hedge.Attempt<String, RuntimeException>> attempts = new ArrayList<>();
        for (Member member : keepers(name)
                .flatMap(id -> members.find(id).stream())
                .limit(WITNESSES)
                .toList()) {
            attempts.add(Hedge.Attempt.silentIf(
                    () -> true,
                    () -> ask(member, Wait.HOME_CALL, true, on -> on.witness(question))
                            .map(_ -> member.name())));
        }
        return Hedge.first(attempts, ring.timeouts());
    }

    @Override
    public void logIn(ImageName name) throws InterruptedException {
        Optional<Member> home = home(order(name));
        if (home.isPresent()) {
            var _ = ask(home.get(), Wait.HOME_CALL, false, on -> on.logIn(question(name)));
        }
    }

    private static TagResolution meaning(HomeCalls.Home home, SwarmTagAnswer answer) {
        if (answer.hasPause()) {
            home.passedOn(PauseCodec.decode(answer.getPause()));
            return NoDigest.PAUSED;
        }
        return switch (answer.getState()) {
            case TOLD -> answer(answer);
            case ASKING ->
                new Asking(
                        answer.getSince(),
                        Optional.of(VerdictCodec.age(answer.getAgeMillis())).filter(_ -> answer.getHasResponded()));

            case ABSENT -> NoDigest.ABSENT;
            case PAUSED, UNRECOGNIZED -> NoDigest.UNKNOWN;
        };
    }

    private SwarmTag question(ImageName tag) {
        return SwarmTag.newBuilder()
                .setCluster(cluster)
                .setSender(SwarmEncoder.bytes(ring.self().id()))
                .setTag(tag.wireName())
                .build();
    }

    /**
     * Asks several members at once, because the home may be new or may never have resolved the tag. If they have no record,
     * asks the members that have imported the image.
     */
    @Override
    public Optional<Recalled> recall(ImageName tag) throws InterruptedException {
        return recall(tag, question(tag));
    }

    @Override
    public Optional<Recalled> recall(ImageName name, Reader reader) throws InterruptedException {
        Optional<Digest> manifest =
                Digest.tryParse(name.reference()).filter(digest -> !digest.equals(TagRecords.NO_DIGEST));
        if (manifest.isEmpty()) {
            return recall(name, question(name, reader));
        }
        Stream<MemberId> holders = ring.find(manifest.get(), true).stream()
                .map(holder -> holder.member().id());
        return recall(
                question(name, reader),
                Stream.concat(keepers(name), some(holders)).distinct());
    }

    /** Asks the home, the next members in rank and the first few of these members at once. */
    public Optional<Recalled> recallAlsoFrom(ImageName name, List<Member> others) throws InterruptedException {
        return recall(
                question(name),
                Stream.concat(keepers(name), some(others.stream().map(Member::id)))
                        .distinct());
    }

    private Stream<MemberId> keepers(ImageName name) {
        return some(members.equalsOrder(rendezvousKey(name), MEMBERS_RECALLING + 1).stream());
    }

    private Stream<MemberId> some(Stream<MemberId> ids) {
        return ids.filter(id -> !id.equals(ring.self().id()) && trusted.test(id))
                .limit(MEMBERS_RECALLING);
    }

    private SwarmTag question(ImageName name, Reader reader) {
        return question(name).toBuilder()
                .setCredential(reader.credential())
                .setEndpoints(reader.endpoints())
                .build();
    }

    private Optional<Recalled> recall(ImageName tag, SwarmTag question) throws InterruptedException {
        Optional<Recalled> response = recall(question, keepers(tag));
        return response.isPresent()
                ? response
                : recall(
                        question,
                        some(ring.find(NameMark.digest(tag), true).stream()
                                .map(holder -> holder.member().id())));
    }

    private Optional<Recalled> recall(SwarmTag question, Stream<MemberId> from) throws InterruptedException {
        List<Member> asked = from.flatMap(id -> members.find(id).stream()).toList();
        List<Future<Optional<Recalled>>> answers = Tasks.inParallel(
                "recall",
                asked.size(),
                asked,
                member -> () -> ask(member, Wait.HOME_RECALL, true, on -> recalled(member, on.recall(question))));
        return Tasks.results(answers, e -> new IllegalStateException("resolving " + question.getTag(), e)).stream()
                .flatMap(Optional::stream)
                .min(Comparator.comparing(Recalled::age));
    }

    private static Recalled recalled(Member by, SwarmTagAnswer answer) {
        return new Recalled(
                answer(answer),
                VerdictCodec.age(answer.getAgeMillis()),
                by.name(),
                VerdictCodec.decode(answer.getVerdict()));
    }

    @Override
    public Duration broadcastDelay() {
        int size = ring.members().size();
        return Duration.ofMillis(
                size > Notices.AT_ONCE ? ThreadLocalRandom.current().nextLong(size * BROADCAST_DELAY_MILLIS) : 0);
    }

    @Override
    public void announce(Notice notice) throws InterruptedException {
        // A member that counts as dead may only be cut off, and gets the broadcast when it returns.
        Stream<MemberId> receivers = notice.broadcast()
                ? ring.members().stream()
                        .filter(state -> state.status() != Membership.Status.LEFT)
                        .map(state -> state.member().id())
                : members.equalsOrder(rendezvousKey(notice.name()), MEMBERS_RECALLING + 1).stream();
        notices.send(
                notice, receivers.filter(id -> !id.equals(ring.self().id())).toList());
    }

    private boolean send(MemberId id, Notice notice, long sinceNanos) throws InterruptedException {
        Optional<Member> member = members.find(id);
        Call<Boolean> call = on -> Notices.announce(on, encode(notice, sinceNanos));
        return member.isPresent()
                && ask(member.get(), Wait.HOME_CALL, false, call).isPresent();
    }

    /** Stops repeating notices. */
    @Override
    public void close() {
        notices.close();
    }

    /** The age includes the time that the notice has waited here. */
    private SwarmNotice encode(Notice notice, long sinceNanos) {
        return SwarmNotice.newBuilder()
                .setName(question(notice.name(), notice.reader()))
                .setDigest(notice.digest().map(SwarmEncoder::bytes).orElse(ByteString.EMPTY))
                .setVerdict(VerdictCodec.encode(notice.verdict()))
                .setAgeMillis(notice.age()
                        .plusNanos(nanoClock.getAsLong() - sinceNanos)
                        .toMillis())
                .setBroadcast(notice.broadcast())
                .build();
    }

    /**
     * Ignores the media type and the size until the manifest has arrived, because a client would act on a wrong size at once.
     */
    private static Tag answer(SwarmTagAnswer answer) {
        return new Tag(SwarmDecoder.digest(answer.getDigest()), "", -1);
    }

    @Override
    public Optional<Inline> manifest(Digest digest, Source source) throws InterruptedException {
        return whole(digest, ContentKind.MANIFEST, source);
    }

    private Optional<Inline> whole(Digest digest, ContentKind kind, Source source) throws InterruptedException {
        boolean isManifest = kind == ContentKind.MANIFEST;
        return homeCalls.askInOrder(homes(digest), home -> {
            SwarmWish request = request(digest, kind, source);
            return home.ask(
                    Wait.HOME_READ,
                    false,
                    on -> bytes(
                            home.isSubstitute()
                                    ? on.substitute(request)
                                    : isManifest ? on.inline(request) : on.small(request)));
        });
    }

    @Override
    public void noteRoot(ImageName tag, Digest root) {
        images.noteRoot(tag, root);
    }

    @Override
    public void noteParts(Source source, Digest manifest, List<Digest> parts) {
        images.noteParts(source, manifest, parts);
    }

    @Override
    public ImagePart imagePart(Digest digest, ContentKind kind, Source source) throws InterruptedException {
        List<MemberId> order = images.of(source, digest).map(this::order).orElse(List.of());
        if (home(order).isEmpty()) {
            return order.indexOf(ring.self().id()) == 0 ? ImagePart.NotSent.OWN : ImagePart.NotSent.DECLINED;
        }
        AtomicBoolean isPaused = new AtomicBoolean();
        return homeCalls
                .askInOrder(
                        homes(order),
                        home -> home.ask(
                                Wait.HOME_READ, false, on -> imagePart(on, request(digest, kind, source), isPaused)))
                .orElse(isPaused.get() ? ImagePart.NotSent.DECLINED : ImagePart.NotSent.TIMED_OUT);
    }

    /** A busy home is not asked again, because the digests' homes divide the load among all members. */
    private static ImagePart imagePart(SwarmGrpc.SwarmBlockingStub home, SwarmWish request, AtomicBoolean isPaused) {
        try {
            SwarmBytes sent = home.imagePart(request);
            return new ImagePart.Sent(bytes(sent), sent.getFirst());
        } catch (StatusRuntimeException e) {
            if (PauseCalls.in(e).isPresent()) {
                isPaused.set(true);
                throw e;
            }
            return switch (e.getStatus().getCode()) {
                case NOT_FOUND, RESOURCE_EXHAUSTED -> ImagePart.NotSent.DECLINED;
                default -> throw e;
            };
        }
    }

    @Override
    public Optional<Inline> meaning(ImageName tag, Digest digest) throws InterruptedException {
        SwarmWish request = request(digest, tag.source());
        List<Member> others = homes(tag).stream().takeWhile(this::isOther).toList();
        return homeCalls.askPromptly(others, home -> home.ask(Wait.HOME_CALL, false, on -> bytes(on.inline(request))));
    }

    @Override
    public Optional<Inline> small(Digest digest, Source source) throws InterruptedException {
        return whole(digest, ContentKind.BLOB, source);
    }

    @Override
    public Optional<Piece> piece(Digest digest, Source source, ByteRange piece) throws InterruptedException {
        SwarmPieceWish request = SwarmPieceWish.newBuilder()
                .setBlob(request(digest, source))
                .setOffset(piece.offset())
                .setLength((int) piece.length())
                .build();
        Call<Piece> read = home -> {
            SwarmPiece fromHome = home.piece(request);
            return new Piece(fromHome.getContent().toByteArray(), fromHome.getSizeBytes());
        };
        return homeCalls.askPromptly(homes(digest), home -> home.ask(Wait.HOME_PIECE, false, read));
    }

    /** @param other the name of the member that builds; empty if it is this node */
    public record Builder(Optional<String> other) {}

    /** Offers to build the content of a name for the ring. Empty if neither the home nor a substitute gives a usable answer. */
    public Optional<Builder> chooseBuilder(ImageName name) throws InterruptedException {
        MemberId self = ring.self().id();
        List<MemberId> order = members.equalsOrder(rendezvousKey(name), HomeCalls.HOMES_MAX);
        Call<MemberId> offer =
                on -> SwarmDecoder.member(on.firstReader(question(name)).getMember());
        Optional<MemberId> reader = order.isEmpty() || order.getFirst().equals(self)
                ? Optional.of(firstReaderHere(name, self))
                : homeCalls.askInOrder(homes(order), home -> home.ask(Wait.HOME_CALL, true, offer));
        return reader.equals(Optional.of(self))
                ? Optional.of(new Builder(Optional.empty()))
                : reader.filter(trusted).map(this::otherBuilder);
    }

    /** The home may name a member that has just died. It chooses the next one when that member has been silent for long enough. */
    private Builder otherBuilder(MemberId id) {
        return new Builder(Optional.of(members.find(id).map(Member::name).orElse(id.toString())));
    }

    /** Chooses the first reader, as the name's home. */
    MemberId firstReaderHere(ImageName name, MemberId asker) {
        return firstReaders.ask(name, asker, ring.timeouts().clock().getAsLong());
    }

    /** Passes on a pause that this node knows, so that the next home does not start over. */
    private SwarmWish request(Digest digest, ContentKind kind, Source source) {
        SwarmWish.Builder request = request(digest, source).toBuilder().setManifest(kind == ContentKind.MANIFEST);
        pauses.current(RequestKind.content(source, kind, digest))
                .flatMap(OriginException::sharedPause)
                .ifPresent(pause -> request.setPause(PauseCodec.encode(pause)));
        return request.build();
    }

    private SwarmWish request(Digest digest, Source source) {
        return SwarmWish.newBuilder()
                .setCluster(cluster)
                .setSender(SwarmEncoder.bytes(ring.self().id()))
                .setDigest(SwarmEncoder.bytes(digest))
                .setRepository(source.wireName())
                .build();
    }

    private static Inline bytes(SwarmBytes bytes) {
        return new Inline(bytes.getContent().toByteArray(), SwarmDecoder.text(bytes.getMediaType(), MEDIA_TYPE_CHARS));
    }

    /** The key for a tag's rendezvous order. */
    public static Digest rendezvousKey(ImageName tag) {
        return Digest.of(("tag " + tag.wireName()).getBytes(StandardCharsets.UTF_8));
    }

    /** The first member of the order; empty if it is this node or there is none. */
    private Optional<Member> home(List<MemberId> order) {
        return order.stream()
                .findFirst()
                .filter(id -> !id.equals(ring.self().id()) && trusted.test(id))
                .flatMap(members::find);
    }

    private List<Member> homes(Digest digest) {
        return homes(members.order(digest, "", HomeCalls.HOMES_MAX));
    }

    /** The first members in the rendezvous order of a tag, or of a manifest that is named by its digest. */
    private List<MemberId> order(ImageName image) {
        return Digest.tryParse(image.reference())
                .map(root -> members.order(root, "", HomeCalls.HOMES_MAX))
                .orElseGet(() -> members.equalsOrder(rendezvousKey(image), HomeCalls.HOMES_MAX));
    }

    private List<Member> homes(ImageName tag) {
        return homes(members.equalsOrder(rendezvousKey(tag), HomeCalls.HOMES_MAX));
    }

    /**
     * The home and its substitutes; empty if the home is this node or is not trusted. As a substitute, this node calls itself,
     * and so shares one request to the origin with the other members.
     */
    private List<Member> homes(List<MemberId> order) {
        return home(order).isEmpty()
                ? List.of()
                : order.stream()
                        .filter(trusted)
                        .flatMap(id -> members.find(id).stream())
                        .toList();
    }

    private boolean isOther(Member member) {
        return !member.id().equals(ring.self().id());
    }

    private <T> Optional<T> ask(Member member, Wait wait, boolean prompt, Call<T> call) throws InterruptedException {
        return homeCalls.ask(member, wait, prompt, call);
    }
}
