package ringpull.cluster.ring;

import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.ToLongFunction;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import ringpull.cluster.ring.Membership.Status;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;

/**
 * Tracks the ring's members and the blobs they hold. Membership follows SWIM (Das, Gupta, Motivala 2002) with the
 * Lifeguard extensions (Dadgar, Phillips, Currey 2018), and inventories are piggybacked on its messages. This is a pure
 * state machine: it takes events and returns effects, and has no thread, clock, socket or random source of its own. The
 * same random seed and the same events produce the same effects.
 *
 * <p>Only one thread at a time may call {@link #handle} and {@link #wakeAtNanos}. All other methods are thread-safe and
 * never block.
 */
public final class Ring implements Membership, Holders, Rendezvous {
    /**
     * The marker of a member that has more blobs than it announces. A member also holds it while it announces its store after a start, so
     * that neither the beginning of an inventory nor a missing one is taken for the whole.
     */
    public static final Digest UNANNOUNCED =
            Digest.of("ringpull: unannounced blobs\n".getBytes(StandardCharsets.UTF_8));

    /** Maximum number of members notified when this node leaves. */
    static final int FAREWELLS_MAX = 5;

    private static final long FAREWELL_TIMEOUT_NANOS = 1_500 * Time.MILLIS;
    private static final long TOMBSTONE_SWEEP_NANOS = 60 * Time.SECONDS;
    private static final int STALL_PENALTY = 2;

    private final Time time;
    private final Outbox outbox = new Outbox();
    private final String cluster;
    private final Peers peers;
    private final MembershipView view;
    private final RendezvousOrder rendezvous;
    private final GossipQueue news;
    private final Exchanges exchanges;
    private final Prober prober;
    private final Push push;
    private final GossipReceiver learning;
    private final Differences differences;
    private final AntiEntropy antiEntropy;
    private final Seeds seeds;
    private final OldMembers oldMembers;
    private final HolderSearch search;
    private volatile boolean isSeeking = true;
    private final DialBacks dialBacks;
    private long sweepDueAtNanos = TOMBSTONE_SWEEP_NANOS;
    private int openFarewells;
    private boolean hasJoined;
    private boolean isDrained;
    private final AtomicLong rejected = new AtomicLong();

    /**
     * @param indexBytes the memory for all inventories
     * @param storedSizes returns the size of a blob on this node, or -1. Must not block
     */
    public record Resources(long indexBytes, ToLongFunction<Digest> storedSizes) {
        /** The default heap gives 128 MiB. */
        public Resources(ToLongFunction<Digest> storedSizes) {
            this(Runtime.getRuntime().maxMemory() / 8, storedSizes);
        }
    }

    /**
     * @param cluster the ring's name; members of other rings are rejected
     * @param seeds the names to look up through {@link RingEffect.Resolve}
     * @throws IllegalArgumentException if the ring's name violates the {@link RingLimits}
     */
    public Ring(String cluster, Member self, List<String> seeds, RandomGenerator random) {
        this(
                cluster,
                self,
                seeds,
                random,
                Announce.CLUSTER,
                new MemberNumbers(),
                Timeouts.STANDARD,
                new Resources(_ -> -1));
    }

    /**
     * @param announce the members to which this node announces its inventory
     * @param numbers may be shared by rings that run on the same thread
     */
    public Ring(
            String cluster,
            Member self,
            List<String> seeds,
            RandomGenerator random,
            Announce announce,
            MemberNumbers numbers,
            Timeouts timeouts,
            Resources resources) {
        RingLimits.name(cluster, 1, RingLimits.NAME_CHARS, "ring's name");
        this.cluster = cluster;
        time = new Time(timeouts);
        peers = new Peers(self, numbers, announce, time, outbox, random);
        view = new MembershipView(peers, time);
        rendezvous = new RendezvousOrder(peers.table());
        news = new GossipQueue(peers, time);
        exchanges = new Exchanges(cluster, time, outbox, peers, news);
        peers.index().limit(resources.indexBytes);
        search = new HolderSearch(time, peers, exchanges, resources.storedSizes);
        Contacts contacts = new Contacts(random);
        prober = new Prober(time, peers, news, exchanges, contacts);
        oldMembers = new OldMembers(time);
        learning = new GossipReceiver(time, peers, news, prober, oldMembers);
        differences = new Differences(time, peers, exchanges, news::changed);
        antiEntropy = new AntiEntropy(time, peers, exchanges, differences, contacts, random);
        push = new Push(time, peers, news, exchanges, prober, contacts);
        dialBacks = new DialBacks(time, outbox, peers, exchanges);
        this.seeds = new Seeds(seeds, time, outbox, peers, exchanges, antiEntropy, dialBacks, random);
    }

    /** @param nowNanos the current time on a monotonic clock */
    public List<RingEffect> handle(RingEvent event, long nowNanos) {
        if (time.advance(nowNanos)) {
            peers.health().worse(STALL_PENALTY);
        }
        switch (event) {
            case RingEvent.Tick() -> tick();
            case RingEvent.Asked(long exchange, GossipMessage message) -> asked(exchange, message);
            case RingEvent.Answered(long call, GossipMessage message) -> answered(call, message);
            case RingEvent.Failed(long call, String reason) -> exchanges.failed(call, RingLimits.sanitized(reason));
            case RingEvent.Resolved resolved -> seeds.resolved(resolved);
            case RingEvent.Dialled dialled -> dialBacks.dialled(dialled);
            case RingEvent.CheckPorts() -> dialBacks.checkNow();
            case RingEvent.Held(Digest digest, long sizeBytes) -> learning.changeOwnInventory(digest, sizeBytes);
            case RingEvent.Dropped(Digest digest) -> learning.changeOwnInventory(digest, Change.REMOVED);
            case RingEvent.Drained(boolean drained) -> {
                isDrained = drained;
                announceEligibility();
            }
            case RingEvent.SeedsChanged(List<String> names) -> seeds.replace(names);
            case RingEvent.Search(Digest digest) ->
                search.search(digest, () -> outbox.add(new RingEffect.Searched(digest)));
            case RingEvent.Remembered(List<Address> members) -> seeds.remember(members);
            case RingEvent.Leave() -> leave();
        }
        push.schedule();
        time.sleepUntil(dueAtNanos());
        return outbox.drain();
    }

    /**
     * Returns when the next {@link RingEvent.Tick} is due, on the clock passed to {@link #handle}. An earlier tick does
     * nothing, unless another event occurs first.
     */
    public long wakeAtNanos() {
        return time.driverWakeAtNanos();
    }

    @Override
    public Member self() {
        return peers.self().member();
    }

    @Override
    public List<MemberState> members() {
        return view.all();
    }

    @Override
    public List<Holder> holders(Digest digest) {
        return search.holders(digest);
    }

    @Override
    public List<Holder> confirmed(Digest digest) {
        return peers.index().confirmed(digest);
    }

    /** Whether a {@link RingEvent.Search} may find further holders. */
    public boolean needsSearch() {
        return search.isNeeded();
    }

    @Override
    public int markerCount(MemberId member) {
        return peers.index().markerCount(member);
    }

    /** Present while a node of an unsupported release tries to take part. */
    public Optional<Problem> oldMember() {
        return oldMembers.problem();
    }

    /** Whether announcements are dropped for lack of memory. */
    public boolean isIndexFull() {
        return peers.index().isFull();
    }

    @Override
    public int distance(Member member) {
        return peers.index().distance(member);
    }

    @Override
    public void disown(MemberId member, Digest digest) {
        peers.index().disown(member, digest);
        search.disown(member, digest);
    }

    @Override
    public List<Member> order(Digest digest, int limit) {
        return rendezvous.order(digest, limit);
    }

    @Override
    public List<Member> orderOfEquals(Digest digest, int limit) {
        return rendezvous.orderOfEquals(digest, limit);
    }

    @Override
    public List<Member> orderInRack(Digest digest, String zone, String rack, int limit) {
        return rendezvous.orderInRack(digest, zone, rack, limit);
    }

    @Override
    public List<Member> orderInZone(Digest digest, String zone, int limit) {
        return rendezvous.orderInZone(digest, zone, limit);
    }

    /** Returns the number of messages rejected because they were invalid or came from another ring. */
    public long rejected() {
        return rejected.get();
    }

    /** Whether this node is alone, and still expects to find other members through a seed. Thread-safe. */
    public boolean isSeeking() {
        return isSeeking;
    }

    private boolean hasLeft() {
        return peers.self().status() == Status.LEFT;
    }

    private long dueAtNanos() {
        long dueAtNanos = exchanges.wakeAtNanos();
        if (!hasLeft()) {
            dueAtNanos = Math.min(dueAtNanos, Math.min(prober.wakeAtNanos(), antiEntropy.wakeAtNanos()));
            dueAtNanos = Math.min(dueAtNanos, Math.min(seeds.wakeAtNanos(), dialBacks.wakeAtNanos()));
            dueAtNanos = Math.min(dueAtNanos, Math.min(peers.known().wakeAtNanos(), push.wakeAtNanos()));
            dueAtNanos =
                    Math.min(dueAtNanos, hasJoined ? sweepDueAtNanos : Math.min(sweepDueAtNanos, eligibleDueAtNanos()));
        }
        return dueAtNanos;
    }

    private void tick() {
        exchanges.tick();
        if (hasLeft()) {
            return;
        }
        peers.known().declareDead().forEach(peer -> news.changed(peer, false));
        prober.tick();
        antiEntropy.tick();
        seeds.tick();
        dialBacks.tick();
        oldMembers.tick();
        peers.known().sweep();
        push.tick();
        becomeEligible();
        if (time.nowNanos() >= sweepDueAtNanos) {
            sweepDueAtNanos = time.nowNanos() + TOMBSTONE_SWEEP_NANOS;
            peers.known().forgetOldTombstones();
        }
        Problem problem = Stream.of(
                        new Problem(ProblemType.IDENTITY_CONFLICT, peers.own().conflict()),
                        new Problem(ProblemType.PORT_UNREACHABLE, dialBacks.problem()),
                        new Problem(ProblemType.SEED_UNREACHABLE, seeds.problem()))
                .filter(found -> !found.text().isEmpty())
                .findFirst()
                .orElse(KnownMembers.NO_PROBLEM);
        peers.known().problem(peers.selfOrdinal(), problem);
        isSeeking = seeds.isSeeking();
    }

    /** Returns when to check next whether this node can become eligible. */
    private long eligibleDueAtNanos() {
        return Math.max(time.timeouts().nanos(Wait.ELIGIBLE_AFTER), time.nowNanos() + time.joiningIntervalNanos());
    }

    /** Makes this node eligible once it knows the whole ring, or if it has found no other members. */
    private void becomeEligible() {
        long afterNanos = time.timeouts().nanos(Wait.ELIGIBLE_AFTER);
        if (hasJoined || time.nowNanos() < afterNanos || antiEntropy.lacksMany()) {
            return;
        }
        if (peers.table().liveCount() == 0 || antiEntropy.fullSyncAtNanos() >= afterNanos * 4 / 5) {
            antiEntropy.joined();
            hasJoined = true;
            announceEligibility();
        }
    }

    private void announceEligibility() {
        if (!hasLeft() && peers.self().eligible() != (hasJoined && !isDrained)) {
            peers.own().setEligible(hasJoined && !isDrained);
            news.changed(peers.selfOrdinal(), false);
        }
    }

    private void asked(long exchange, GossipMessage message) {
        if (!message.cluster().equals(cluster)) {
            rejected.incrementAndGet();
            exchanges.refuse(exchange, OTHER_RING);
            return;
        }
        if (oldMembers.refuses(message.sender())) {
            exchanges.refuse(exchange, OldMembers.REFUSAL);
            return;
        }
        if (hasLeft()) {
            exchanges.refuse(exchange, "this member has left the ring");
            return;
        }
        learning.learnFrom(message);
        Rumor sender = message.sender();
        switch (message.body()) {
            case MessageBody.Ping() -> exchanges.answer(exchange, sender, new MessageBody.Ack());
            case MessageBody.Probe(MemberId target) -> prober.probeForOther(exchange, sender, target);
            case MessageBody.Compare compare -> differences.compare(exchange, sender, compare);
            case MessageBody.Compares compares -> differences.list(exchange, sender, compares);
            case MessageBody.Repair question -> differences.repair(exchange, message, question);
            case MessageBody.Find question -> search.answer(exchange, sender, question);
            case MessageBody.Found f -> notAQuestion(exchange);
            case MessageBody.Check() -> dialBacks.dial(exchange, sender);
            case MessageBody.Ack a -> notAQuestion(exchange);
            case MessageBody.Probed p -> notAQuestion(exchange);
            case MessageBody.Compared c -> notAQuestion(exchange);
            case MessageBody.Listed l -> notAQuestion(exchange);
            case MessageBody.Repaired r -> notAQuestion(exchange);
            case MessageBody.Busy b -> notAQuestion(exchange);
            case MessageBody.Checked c -> notAQuestion(exchange);
            case MessageBody.Unknown u -> exchanges.refuse(exchange, "this release does not support that request");
        }
    }

    private static final String OTHER_RING =
            "that daemon belongs to another ring; [ring] cluster must be the same on both, or the seed is wrong";

    private void notAQuestion(long exchange) {
        rejected.incrementAndGet();
        exchanges.refuse(exchange, "the message is not a request");
    }

    private void answered(long call, GossipMessage message) {
        Exchanges.Reply reply = exchanges.takeReply(call);
        if (reply == null) {
            return;
        }
        if (!message.cluster().equals(cluster)) {
            rejected.incrementAndGet();
            reply.failed("answers, but " + OTHER_RING);
            return;
        }
        if (oldMembers.refuses(message.sender())) {
            reply.failed("answers, but " + OldMembers.REFUSAL);
            return;
        }
        if (!hasLeft()) {
            learning.learnFrom(message);
        }
        reply.answered(message);
    }

    private void leave() {
        if (hasLeft()) {
            return;
        }
        peers.own().leave();
        List<Integer> recipients = peers.randomMembers().pick(FAREWELLS_MAX, peer -> true);
        openFarewells = recipients.size();
        Exchanges.Reply reply = new Exchanges.Reply() {
            @Override
            public void answered(GossipMessage message) {
                farewellEnded();
            }

            @Override
            public void failed(String reason) {
                farewellEnded();
            }
        };
        recipients.forEach(peer -> exchanges.ask(peer, new MessageBody.Ping(), FAREWELL_TIMEOUT_NANOS, reply));
        if (recipients.isEmpty()) {
            outbox.add(new RingEffect.Left());
        }
    }

    private void farewellEnded() {
        openFarewells--;
        if (openFarewells == 0) {
            outbox.add(new RingEffect.Left());
        }
    }
}
