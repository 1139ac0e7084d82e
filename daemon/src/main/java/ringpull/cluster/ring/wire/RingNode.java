package ringpull.cluster.ring.wire;

import io.grpc.Channel;
import io.grpc.ManagedChannel;
import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.cluster.ring.Address;
import ringpull.cluster.ring.Announce;
import ringpull.cluster.ring.Holders;
import ringpull.cluster.ring.Ladders;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.MemberNumbers;
import ringpull.cluster.ring.Membership;
import ringpull.cluster.ring.Rendezvous;
import ringpull.cluster.ring.Restriction;
import ringpull.cluster.ring.Restrictions;
import ringpull.cluster.ring.Ring;
import ringpull.cluster.ring.RingEvent;
import ringpull.cluster.ring.RingLimits;
import ringpull.core.blob.Digest;
import ringpull.core.config.Config;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.core.tls.PeerTls;
import ringpull.v1.AdmitReply;

/**
 * Runs the pure {@link Ring} state machine on this node, and supplies its thread, clock, sockets and random numbers.
 * All methods are thread-safe. Those of {@link Membership}, {@link Holders} and {@link Rendezvous} never block,
 * except {@link #find}.
 */
public final class RingNode implements MemberCalls, Membership, Holders, Rendezvous, Restrictions, Closeable {
    private static final Logger LOG = LoggerFactory.getLogger(RingNode.class);

    /** Maximum interval between ticks, even if the ring has nothing to do. */
    private static final long IDLE_NANOS = TimeUnit.SECONDS.toNanos(1);

    private static final long LEAVE_SECONDS = 2;
    private static final Duration CLOSE_WAIT = Duration.ofSeconds(1);

    /** Never shut down: gRPC's last callbacks arrive after close, and each thread ends with its task. */
    private final ExecutorService workers = Executors.newVirtualThreadPerTaskExecutor();

    private final Timeouts timeouts;

    private final LongSupplier nanoClock = System::nanoTime;
    private final RingEvents events = new RingEvents();
    private final ControlPort port;
    private final Ring ring;
    private final Announcements announcements;
    private final Channels channels;
    private final Channels bulk;
    private final RingEffects effects;
    private final AdmissionCaller admissions;
    private final PeerLadders ladders;

    /** Minimum time between two ticks, so that timers that are due together cost one wake-up. */
    private final long tickNanos;

    private final Thread thread;
    private final Set<Digest> markers = ConcurrentHashMap.newKeySet();
    private final Announce announce;
    private final CountDownLatch firstContact = new CountDownLatch(1);

    /** Until then, a restarted node expects to meet its former members. */
    private volatile long rejoinsUntilNanos = nanoClock.getAsLong();

    private volatile boolean closed;
    private volatile boolean isDrained;
    private volatile boolean hasSteppedDown;

    private RingNode(ControlPort port, Member self, Config.Ring settings, LocalBlobs store, Timeouts timeouts)
            throws IOException {
        this.timeouts = timeouts;
        Map<String, SeedSource> seeds = new HashMap<>();
        for (String seed : settings.seeds()) {
            seeds.put(seed, SeedSource.parse(seed));
        }
        this.port = port;
        announce = announce(settings.announce());
        RandomGenerator random = RandomGenerator.of("L64X128MixRandom");
        ring = new Ring(
                settings.cluster(),
                self,
                settings.seeds(),
                random,
                announce,
                new MemberNumbers(),
                timeouts,
                new Ring.Resources(store::sizeBytes));
        tickNanos = timeouts.nanos(Wait.PUSH_INTERVAL) * 2 / 5;
        var _ = ring.handle(new RingEvent.Held(Ring.UNANNOUNCED, 1), nanoClock.getAsLong());
        announcements = new Announcements(store, RingLimits.BLOBS_PER_MEMBER, events::changeOwn);
        announcements.holdAll();
        AddressChoice addresses = new AddressChoice(self.addresses());
        channels = new Channels(port.tls().map(PeerTls::controlClient).orElse(null), workers, addresses, nanoClock);
        bulk = new Channels(port.tls().map(PeerTls::controlClient).orElse(null), workers, addresses, nanoClock);
        effects = new RingEffects(
                port,
                new RingCaller(channels, port.senders(), events::add, nanoClock, timeouts.congestion()),
                new Dialer(channels, port.senders(), workers, timeouts),
                seeds,
                events,
                workers);
        admissions = new AdmissionCaller(channels, new TimedOutPorts(nanoClock), timeouts);
        ladders = new PeerLadders(
                channels,
                port.senders(),
                new TimedOutPorts(nanoClock),
                new LadderSignatures(
                        settings.cluster(),
                        self.id(),
                        () -> ring.self().epoch(),
                        port.tls().map(PeerTls::keys)),
                timeouts);
        thread = Thread.ofPlatform().name("ringpull-ring").daemon().unstarted(this::run);
    }

    /**
     * Joins the ring in the background. If no seed responds, the node forms a ring of one and keeps retrying.
     *
     * @param port closed by {@link #close}; if this method fails, the caller must close it
     * @param self this member as peers should see it, with the actual port numbers
     * @throws IllegalArgumentException if a seed or the member's description is invalid, with a message for the user
     * @throws IOException if the certificates cannot be read
     */
    public static RingNode start(
            ControlPort port, Member self, Config.Ring settings, LocalBlobs store, Timeouts timeouts)
            throws IOException {
        RingNode node = new RingNode(port, self, settings, store, timeouts);
        port.tls()
                .ifPresent(tls -> tls.onChange(() -> {
                    node.channels.renew();
                    node.bulk.renew();
                }));
        node.thread.start();
        port.serve((exchange, message) -> node.events.offer(new RingEvent.Asked(exchange, message)));
        return node;
    }

    private static Announce announce(Config.Announce setting) {
        return switch (setting) {
            case CLUSTER -> Announce.CLUSTER;
            case ZONE -> Announce.ZONE;
        };
    }

    /** Announces that this node has a complete, verified blob. */
    public void hold(Digest digest, long sizeBytes) {
        announcements.hold(digest, sizeBytes);
    }

    /** Announces the stored blobs again, after a drain. */
    public void holdAll() {
        announcements.holdAll();
    }

    /** Announces that this node no longer has a blob. */
    public void drop(Digest digest) {
        announcements.drop(digest, !isDrained);
    }

    /** Also tries to join through these members, which this node knew before its restart. */
    public void rejoinThrough(List<Address> members) {
        rejoinsUntilNanos = nanoClock.getAsLong() + 2 * timeouts.nanos(Wait.ELIGIBLE_AFTER);
        events.add(new RingEvent.Remembered(members));
    }

    /** The reasons why this node does not know some members or holders. */
    public List<Problem> problems() {
        List<Problem> problems = new ArrayList<>();
        ring.oldMember().ifPresent(problems::add);
        if (ring.isIndexFull()) {
            problems.add(new Problem(
                    ProblemType.HOLDER_INDEX_FULL,
                    "the ring announces more blobs than this node's memory can index, so it asks other nodes before"
                            + " downloads, and ls counts too few holders: raise the heap"
                            + " (docs/reference/sizing.md#memory), or set [ring] announce = \"zone\""));
        }
        return problems;
    }

    /**
     * Notifies some members that this node is leaving, so that they need not detect it as a failure. Blocks for two
     * seconds at most. Afterwards the node rejects all ring requests.
     */
    public void leave() throws InterruptedException {
        events.add(new RingEvent.Leave());
        if (!effects.awaitLeft(LEAVE_SECONDS)) {
            LOG.info("left the ring, but no other node confirmed it");
        }
    }

    /** While a node is drained, no member chooses it as a home. */
    public void setDrained(boolean drained) {
        isDrained = drained;
        events.add(new RingEvent.Drained(drained));
    }

    /** Makes the members choose other homes, because this node is about to leave. Unlike a drain, that is no problem to report. */
    public void stepDown() {
        hasSteppedDown = true;
        events.add(new RingEvent.Drained(true));
    }

    public boolean hasSteppedDown() {
        return hasSteppedDown;
    }

    /** Announces or withdraws a marker: an entry of the inventory that stands for a fact about this node. */
    public synchronized void mark(Digest marker, boolean isOn) {
        if (isOn && markers.add(marker)) {
            hold(marker, 1);
        } else if (!isOn && markers.remove(marker)) {
            drop(marker);
        }
    }

    @Override
    public void set(Restriction restriction, boolean isOn) {
        mark(restriction.marker(), isOn);
    }

    @Override
    public boolean has(Restriction restriction) {
        return markers.contains(restriction.marker());
    }

    @Override
    public Set<MemberId> with(Restriction restriction) {
        return announcing(restriction.marker());
    }

    @Override
    public Set<MemberId> announcing(Digest marker) {
        Set<MemberId> members = new HashSet<>();
        ring.holders(marker).forEach(holder -> members.add(holder.member().id()));
        if (markers.contains(marker)) {
            members.add(self().id());
        }
        return members;
    }

    @Override
    public int markerCount(MemberId member) {
        return ring.markerCount(member);
    }

    @Override
    public boolean receivesInventoryOf(Member member) {
        return announce == Announce.CLUSTER || member.zone().equals(self().zone());
    }

    /**
     * Returns an action that replaces the seeds. Known members stay.
     *
     * @throws IllegalArgumentException if a seed is invalid, with a message for the user
     */
    public Runnable prepareSeeds(List<String> seeds) {
        seeds.forEach(SeedSource::parse);
        return () -> events.add(new RingEvent.SeedsChanged(seeds));
    }

    /** The timeouts for all calls to members. */
    public Timeouts timeouts() {
        return timeouts;
    }

    /** See {@link Ring#isSeeking}. */
    public boolean isSeeking() {
        return ring.isSeeking();
    }

    public boolean isDrained() {
        return isDrained;
    }

    @Override
    public Member self() {
        return ring.self();
    }

    @Override
    public List<MemberState> members() {
        return ring.members();
    }

    @Override
    public Set<MemberId> suspected() {
        return members().stream()
                .filter(state -> state.status() == Status.SUSPECT)
                .map(state -> state.member().id())
                .collect(Collectors.toSet());
    }

    /** Returns the holders in random order, so that nodes do not all ask the same ones first. */
    @Override
    public List<Holder> holders(Digest digest) {
        List<Holder> holders = new ArrayList<>(ring.holders(digest));
        Collections.shuffle(holders);
        return holders;
    }

    @Override
    public List<Holder> find(Digest digest, boolean hasOrigin) {
        try {
            if (!hasOrigin) {
                // A command that has waited for this daemon may ask before any member has answered.
                var _ = firstContact.await(rejoinsUntilNanos - nanoClock.getAsLong(), TimeUnit.NANOSECONDS);
            }
            if (ring.holders(digest).isEmpty() && ring.needsSearch() && !closed) {
                effects.search(digest, timeouts.of(hasOrigin ? Wait.HOLDER_SEARCH : Wait.HOLDER_SEARCH_WITHOUT_ORIGIN));
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        return holders(digest);
    }

    @Override
    public List<Holder> confirmed(Digest digest) {
        return ring.confirmed(digest);
    }

    @Override
    public int distance(Member member) {
        return ring.distance(member);
    }

    @Override
    public void disown(MemberId member, Digest digest) {
        ring.disown(member, digest);
    }

    @Override
    public List<Member> order(Digest digest, int limit) {
        return ring.order(digest, limit);
    }

    @Override
    public List<Member> orderOfEquals(Digest digest, int limit) {
        return ring.orderOfEquals(digest, limit);
    }

    @Override
    public List<Member> orderInRack(Digest digest, String zone, String rack, int limit) {
        return ring.orderInRack(digest, zone, rack, limit);
    }

    @Override
    public List<Member> orderInZone(Digest digest, String zone, int limit) {
        return ring.orderInZone(digest, zone, limit);
    }

    /** Registers a listener for members that die or leave. It runs on the ring thread and must return quickly. */
    public void onDeath(Consumer<MemberId> listener) {
        effects.onDeath(listener);
    }

    /** Returns the connection to a member's control port, which all services share. */
    public Channel channel(Member member) {
        return channels.to(address(member));
    }

    @Override
    public void withChannel(Member member, Consumer<Channel> calls) {
        channels.with(address(member), calls);
    }

    /** Like {@link #channel}, for a long-lived call. Calls to other members do not evict the connection while it is in use. */
    public Channel retainedChannel(Member member) {
        return channels.retain(address(member));
    }

    /** Returns a second connection to the control port, for long streams that would delay the ring's messages. */
    public Channel bulkChannel(Member member) {
        return bulk.to(address(member));
    }

    /** Returns the address at which this node reaches a member's control port. Its data port is on the same host. */
    public Address address(Member member) {
        return channels.addresses().control(member);
    }

    @Override
    public Optional<String> checkPorts() throws InterruptedException {
        return effects.checkPorts(timeouts.of(Wait.PORT_CHECK).toSeconds());
    }

    /** Drops a connection after a failed call, so that the next call reconnects. */
    public void discard(Channel channel) {
        if (channel instanceof ManagedChannel managed) {
            channels.discard(managed);
            bulk.discard(managed);
        }
    }

    /**
     * Requests a session on a member's plain-text data port. Blocks for two seconds at most.
     *
     * @throws IOException if the member does not respond or refuses, with a message for the user
     */
    public AdmitReply askForSession(Member member) throws IOException, InterruptedException {
        return admissions.ask(member);
    }

    /** Returns a client for members' ladders that reuses the ring's connections. */
    public Ladders ladders() {
        return ladders;
    }

    /** Returns the number of requests and responses that this node has sent. */
    public long messagesSent() {
        return effects.messagesSent();
    }

    /** Returns the number of messages rejected as invalid, from another ring, or with a false sender. */
    public long messagesRejected() {
        return ring.rejected() + port.rejected();
    }

    /** Stops without notifying other members, as a crash would, and closes the control port. */
    @Override
    public void close() {
        closed = true;
        events.close();
        thread.interrupt();
        try {
            thread.join(CLOSE_WAIT);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        port.close();
        channels.close();
        bulk.close();
    }

    private void run() {
        long tickedAtNanos = nanoClock.getAsLong() - tickNanos;
        long dueAtNanos = tickedAtNanos;
        while (!closed) {
            try {
                RingEvent event = events.poll(Math.max(0, dueAtNanos - nanoClock.getAsLong()));
                if (event != null && !(event instanceof RingEvent.Tick)) {
                    handle(event);
                }
                if (event instanceof RingEvent.Tick || nanoClock.getAsLong() - dueAtNanos >= 0) {
                    tickedAtNanos = nanoClock.getAsLong();
                    events.takeOwnChanges().forEach(this::handle);
                    handle(new RingEvent.Tick());
                }
                dueAtNanos = tickedAtNanos + Math.clamp(ring.wakeAtNanos() - tickedAtNanos, tickNanos, IDLE_NANOS);
            } catch (InterruptedException e) {
                return; // shutting down
            }
        }
    }

    private void handle(RingEvent event) {
        try {
            ring.handle(event, nanoClock.getAsLong()).forEach(effects::perform);
            if (firstContact.getCount() > 0 && ring.members().size() > 1) {
                firstContact.countDown();
            }
        } catch (RuntimeException e) {
            LOG.error(
                    "internal error while the ring handled {}; skipping the event",
                    event.getClass().getSimpleName(),
                    e);
        }
    }
}
