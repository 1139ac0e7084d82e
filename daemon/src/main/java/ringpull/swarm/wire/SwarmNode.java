package ringpull.swarm.wire;

import com.google.protobuf.ByteString;
import io.grpc.Channel;
import java.io.Closeable;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedSet;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.blob.Digest;
import ringpull.blob.ImageName;
import ringpull.ring.Member;
import ringpull.ring.MemberId;
import ringpull.ring.wire.RingNode;
import ringpull.swarm.HomeAnswers;
import ringpull.swarm.PullMessage;
import ringpull.swarm.Swarm;
import ringpull.swarm.SwarmEffect;
import ringpull.swarm.SwarmEvent;
import ringpull.v1.SwarmMessage;
import ringpull.v1.SwarmTold;

/**
 * This node's part in swarms: gives the pure {@link Swarm} its one thread, its time, its messages and its random numbers.
 * What a swarm wants done with bytes goes to a {@link Work}. Methods are for any thread.
 */
public final class SwarmNode implements Closeable {
    /** What members that take part in swarms announce among their transports. */
    public static final String TRANSPORT = "swarm";

    /** Events that wait for the swarm's thread. */
    private static final int EVENTS_MAX = 65_536;

    private static final long TICK_NANOS = TimeUnit.MILLISECONDS.toNanos(20);
    private static final long IDLE_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    /** Members to which a call stays open between two messages; less than connections are kept. */
    private static final int STREAMS_OPEN_MAX = 48;

    private static final Digest ANY_DIGEST = Digest.ofBytes(new byte[Digest.SIZE_BYTES]);
    private static final Duration CLOSE_WAIT = Duration.ofSeconds(1);
    private static final Logger LOG = LoggerFactory.getLogger(SwarmNode.class);

    private final RingNode ring;
    private final String cluster;
    private final SwarmMembers members;
    private final HomeClient homes;
    private final Swarm swarm;
    private final Work work;
    private final BlockingQueue<SwarmEvent> events = new ArrayBlockingQueue<>(EVENTS_MAX);
    private final Map<MemberId, MemberStream> streams = new ConcurrentHashMap<>();

    /** What one event has for a member goes in one envelope. For the swarm's thread. */
    private final SequencedSet<MemberStream> unflushed = new LinkedHashSet<>();

    private final Network network = new Network();
    private final ByteString sender;
    private final AtomicLong messagesSent = new AtomicLong();
    private final LongSupplier nanoClock = System::nanoTime;
    private final Thread thread;
    private volatile Predicate<MemberId> believed = member -> true;
    private volatile boolean closed;

    /** Does with bytes what a swarm wants done. */
    @FunctionalInterface
    public interface Work {
        /** Called on the swarm's thread: returns at once, and tells of the outcome by {@link SwarmNode#happened}. */
        void perform(SwarmEffect effect);
    }

    private SwarmNode(RingNode ring, String cluster, Work work) {
        this.ring = ring;
        this.cluster = cluster;
        this.work = work;
        sender = SwarmEncoder.bytes(ring.self().id());
        members = new SwarmMembers(ring, ring, nanoClock);
        homes = new HomeClient(ring, members, cluster, member -> believed.test(member), nanoClock);
        swarm = new Swarm(ring.self().id(), members, RandomGenerator.of("L64X128MixRandom"));
        thread = Thread.ofPlatform().name("ringpull-swarm").daemon().unstarted(this::run);
    }

    /** Takes part from now on; a {@link SwarmService} takes what the others send. */
    public static SwarmNode start(RingNode ring, String cluster, Work work) {
        SwarmNode node = new SwarmNode(ring, cluster, work);
        ring.onDeath(member -> node.offer(new SwarmEvent.Down(member)));
        node.thread.start();
        return node;
    }

    /** Something happened here; waits if the swarm is far behind. */
    public void happened(SwarmEvent event) throws InterruptedException {
        events.put(event);
    }

    /** Something came from outside; false if the swarm is too far behind to take more. */
    boolean offer(SwarmEvent event) {
        return events.offer(event);
    }

    /** A blob has left the store: whoever still pulls it must not count on this node. */
    public void dropped(Digest digest) {
        offer(new SwarmEvent.Dropped(digest));
    }

    /** A member is not to be read from any more. */
    public void quarantined(MemberId member) {
        offer(new SwarmEvent.Quarantined(member));
    }

    /** From now on only what these members say as homes is believed. */
    public void believeOnly(Predicate<MemberId> members) {
        believed = members;
    }

    /** Whether other members could take part in a swarm. */
    public boolean hasCompany() {
        return members.order(ANY_DIGEST, "", 2).stream()
                .anyMatch(member -> !member.equals(ring.self().id()));
    }

    /** The way to the homes of tags and manifests. */
    public HomeAnswers homes() {
        return homes;
    }

    /** The first in a digest's order; empty if nobody can be. */
    public Optional<MemberId> home(Digest digest) {
        return members.order(digest, "", 1).stream().findFirst();
    }

    /** Whether this node ranks itself first, so that it may fetch for others. */
    public boolean isHome(Digest digest) {
        return homes.isHome(digest);
    }

    MemberId firstReader(ImageName name, MemberId asker) {
        return homes.firstReaderHere(name, asker);
    }

    public Optional<Member> member(MemberId id) {
        return members.find(id);
    }

    /** Messages sent to other members. */
    public long messagesSent() {
        return messagesSent.get();
    }

    private void run() {
        long dueAtNanos = nanoClock.getAsLong();
        long sweptAtNanos = dueAtNanos;
        while (!closed) {
            try {
                SwarmEvent event = swarm.busy() || !streams.isEmpty()
                        ? events.poll(Math.max(0, dueAtNanos - nanoClock.getAsLong()), TimeUnit.NANOSECONDS)
                        : events.take();
                if (event != null) {
                    handle(event);
                }
                if (nanoClock.getAsLong() - dueAtNanos >= 0) {
                    boolean busy = swarm.busy();
                    dueAtNanos = nanoClock.getAsLong() + (swarm.isUrgent() ? TICK_NANOS : IDLE_NANOS);
                    if (busy) {
                        handle(new SwarmEvent.Tick());
                    }
                    if (nanoClock.getAsLong() - sweptAtNanos > IDLE_NANOS) {
                        sweptAtNanos = nanoClock.getAsLong();
                        long now = sweptAtNanos;
                        streams.values().removeIf(stream -> stream.endIfUnused(now));
                    }
                } else if (dueAtNanos - nanoClock.getAsLong() > TICK_NANOS && swarm.isUrgent()) {
                    dueAtNanos = Math.min(dueAtNanos, nanoClock.getAsLong() + TICK_NANOS);
                }
            } catch (InterruptedException e) {
                return; // closed
            }
        }
    }

    private void handle(SwarmEvent event) {
        try {
            swarm.handle(event, nanoClock.getAsLong()).forEach(this::perform);
            while (!unflushed.isEmpty()) {
                unflushed.removeFirst().flush();
            }
        } catch (RuntimeException e) {
            LOG.error(
                    "the swarm failed on {}; it goes on without that",
                    event.getClass().getSimpleName(),
                    e);
        }
    }

    private void perform(SwarmEffect effect) {
        if (effect instanceof SwarmEffect.Send(MemberId to, PullMessage message)) {
            messagesSent.incrementAndGet();
            MemberStream stream = streams.computeIfAbsent(to, id -> new MemberStream(id, network, nanoClock));
            stream.add(SwarmEncoder.encode(message), nanoClock.getAsLong());
            unflushed.add(stream);
        } else {
            work.perform(effect);
        }
    }

    private final class Network implements MemberStream.Network {
        @Override
        public Optional<Member> find(MemberId member) {
            return members.find(member);
        }

        @Override
        public Channel channel(Member member) {
            return ring.channel(member);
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
            return streams.size() <= STREAMS_OPEN_MAX;
        }

        @Override
        public void failed(Member member, Channel channel) {
            ring.discard(member, channel);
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
