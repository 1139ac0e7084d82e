package ringpull.cluster.swarm.wire;

import com.google.protobuf.ByteString;
import io.grpc.Channel;
import java.io.Closeable;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import java.util.random.RandomGenerator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.RingLimits;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.cluster.swarm.PullMessage;
import ringpull.cluster.swarm.Swarm;
import ringpull.cluster.swarm.SwarmEffect;
import ringpull.cluster.swarm.SwarmEvent;
import ringpull.core.blob.Digest;
import ringpull.v1.SwarmMessage;
import ringpull.v1.SwarmTold;

/**
 * Drives the pure {@link Swarm} state machine by providing its thread, clock, messaging and random numbers. Effects
 * other than sending messages are passed to a {@link Work}. Thread-safe.
 */
public final class SwarmNode implements Closeable {
    /** Announced by a member that has a zone but no rack, and pulls together with its zone. */
    public static final String ZONE_TRANSPORT = "swarm-zone";

    /** Capacity of the event queue of the swarm thread. */
    private static final int EVENTS_MAX = 65_536;

    private static final long IDLE_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    /** Time after the start in which the members of a new ring become eligible. */
    private static final long FORMING_NANOS = TimeUnit.SECONDS.toNanos(10);

    private static final Digest ANY_DIGEST = Digest.ofBytes(new byte[Digest.SIZE_BYTES]);
    private static final Duration CLOSE_WAIT = Duration.ofSeconds(1);
    private static final Logger LOG = LoggerFactory.getLogger(SwarmNode.class);

    private final RingNode ring;
    private final String cluster;
    private final SwarmMembers members;
    private final Swarm swarm;
    private final Work work;

    private final Map<MemberId, MemberStream> streams = new ConcurrentHashMap<>();

    /**
     * Streams to flush after the current events, so that their messages to one member share an envelope. Accessed only by
     * the swarm thread.
     */
    private final SequencedSet<MemberStream> unflushed = new LinkedHashSet<>();

    private final Network network = new Network();
    private final ByteString sender;
    private final AtomicLong messagesSent = new AtomicLong();
    private final LongSupplier nanoClock;
    private final long startNanos;
    private final EventQueue events;
    private final Thread thread;
    private volatile boolean closed;

    /** Performs the swarm's effects on blob data. */
    @FunctionalInterface
    public interface Work {
        /** Called on the swarm thread. Must not block, and reports the result through {@link SwarmNode#happened}. */
        void perform(SwarmEffect.Work effect);
    }

    private SwarmNode(RingNode ring, String cluster, Work work) {
        this.ring = ring;
        this.cluster = cluster;
        this.work = work;
        nanoClock = ring.timeouts().clock();
        startNanos = nanoClock.getAsLong();
        events = new EventQueue(EVENTS_MAX, nanoClock);
        sender = SwarmEncoder.bytes(ring.self().id());
        members = new SwarmMembers(ring, ring, System::nanoTime);
        swarm = new Swarm(ring.self().id(), members, RandomGenerator.of("L64X128MixRandom"), ring.timeouts());
        thread = Thread.ofPlatform().name("ringpull-swarm").daemon().unstarted(this::run);
    }

    /** Starts the swarm thread. Incoming messages are received separately, by a {@link SwarmService}. */
    public static SwarmNode start(RingNode ring, String cluster, Work work) {
        SwarmNode node = new SwarmNode(ring, cluster, work);
        ring.onDeath(member -> node.offer(new SwarmEvent.Down(member)));
        node.thread.start();
        return node;
    }

    /** Queues a local event. Blocks while the queue is full. */
    public void happened(SwarmEvent event) throws InterruptedException {
        events.put(event);
    }

    /** Queues an event without blocking. Returns false if the queue is full. */
    boolean offer(SwarmEvent event) {
        return events.offer(event);
    }

    /** Reports that a blob was removed from the store, so that other pullers stop relying on this node for it. */
    public void dropped(Digest digest) {
        offer(new SwarmEvent.Dropped(digest));
    }

    /** Reports that a member was quarantined and must no longer be read from. */
    public void quarantined(MemberId member) {
        offer(new SwarmEvent.Quarantined(member));
    }

    /** Returns whether any other member supports swarms, and is eligible as a home. */
    public boolean hasPeers() {
        return members.order(ANY_DIGEST, "", 2).stream()
                .anyMatch(member -> !member.equals(ring.self().id()));
    }

    /**
     * Returns whether a download can be shared. That needs a home, and another member, which need not be eligible. Soon after this node's
     * start, a home is expected even if there is none yet, so that a ring that starts together downloads one copy.
     */
    public boolean canShare() {
        boolean isForming = nanoClock.getAsLong() - startNanos < FORMING_NANOS;
        return hasPeers() || ((isForming || home(ANY_DIGEST).isPresent()) && members.hasOthers());
    }

    public SwarmMembers members() {
        return members;
    }

    /** Returns the first member in a digest's rendezvous order, or empty if no member is eligible. */
    public Optional<MemberId> home(Digest digest) {
        return members.order(digest, "", 1).stream().findFirst();
    }

    /** Returns whether this node ranks first in its own view, and may therefore download on behalf of others. */
    public boolean isHome(Digest digest) {
        return home(digest).filter(ring.self().id()::equals).isPresent();
    }

    /** Returns whether this node is one of the first members in a digest's rendezvous order. */
    public boolean isAmongFirst(Digest digest, int count) {
        return members.order(digest, "", count).contains(ring.self().id());
    }

    public Optional<Member> member(MemberId id) {
        return members.find(id);
    }

    /** Returns the number of messages sent to other members. */
    public long messagesSent() {
        return messagesSent.get();
    }

    private void run() {
        long dueAtNanos = nanoClock.getAsLong();
        long sweptAtNanos = dueAtNanos;
        while (!closed) {
            try {
                boolean hasTimers = swarm.busy() || !streams.isEmpty();
                events.take(hasTimers ? dueAtNanos - nanoClock.getAsLong() : Long.MAX_VALUE)
                        .forEach(this::handle);
                if (nanoClock.getAsLong() - dueAtNanos >= 0) {
                    boolean busy = swarm.busy();
                    if (busy) {
                        handle(new SwarmEvent.Tick());
                    }
                    dueAtNanos = nanoClock.getAsLong() + (swarm.isUrgent() ? swarm.tickNanos() : IDLE_NANOS);
                    if (nanoClock.getAsLong() - sweptAtNanos > IDLE_NANOS) {
                        sweptAtNanos = nanoClock.getAsLong();
                        long now = sweptAtNanos;
                        streams.values().removeIf(stream -> stream.endIfUnused(now));
                    }
                } else if (swarm.isUrgent()) {
                    dueAtNanos = Math.min(dueAtNanos, nanoClock.getAsLong() + swarm.tickNanos());
                }
                while (!unflushed.isEmpty()) {
                    flush(unflushed.removeFirst());
                }
            } catch (InterruptedException e) {
                return; // interrupted by close()
            }
        }
    }

    private void handle(SwarmEvent event) {
        try {
            swarm.handle(event, nanoClock.getAsLong()).forEach(this::perform);
        } catch (RuntimeException e) {
            LOG.error(
                    "internal error while the swarm handled {}; skipping the event",
                    event.getClass().getSimpleName(),
                    e);
        }
    }

    private static void flush(MemberStream stream) {
        try {
            stream.flush();
        } catch (RuntimeException e) {
            LOG.error("internal error while the swarm sent messages; skipping them", e);
        }
    }

    private void perform(SwarmEffect effect) {
        if (effect instanceof SwarmEffect.Send(MemberId to, PullMessage message)) {
            messagesSent.incrementAndGet();
            MemberStream stream =
                    streams.computeIfAbsent(to, id -> new MemberStream(id, network, nanoClock, ring.timeouts()));
            stream.add(SwarmEncoder.encode(message), nanoClock.getAsLong());
            unflushed.add(stream);
        } else {
            work.perform((SwarmEffect.Work) effect);
        }
    }

    private final class Network implements MemberStream.Network {
        @Override
        public Optional<Member> find(MemberId member) {
            return members.find(member);
        }

        @Override
        public Channel channel(Member member) {
            return ring.retainedChannel(member);
        }

        @Override
        public SwarmTold envelope(List<SwarmMessage> messages) {
            return SwarmTold.newBuilder()
                    .setCluster(cluster)
                    .setSender(sender)
                    .addAllMessages(messages)
                    .build();
        }

        @Override
        public boolean mayStayOpen() {
            return streams.size() <= RingLimits.RETAINED_CONNECTIONS;
        }

        @Override
        public void failed(Member member, Channel channel) {
            ring.discard(channel);
        }

        @Override
        public void undelivered(MemberId member) {
            offer(new SwarmEvent.Undelivered(member));
        }
    }

    @Override
    public void close() {
        closed = true;
        thread.interrupt();
        try {
            thread.join(CLOSE_WAIT);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
