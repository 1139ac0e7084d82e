package ringpull.ring.wire;

import io.grpc.Channel;
import io.grpc.ManagedChannel;
import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.random.RandomGenerator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.blob.Digest;
import ringpull.config.Config;
import ringpull.ring.Address;
import ringpull.ring.Announce;
import ringpull.ring.Holders;
import ringpull.ring.Ladders;
import ringpull.ring.Member;
import ringpull.ring.MemberId;
import ringpull.ring.MemberNumbers;
import ringpull.ring.Membership;
import ringpull.ring.Rendezvous;
import ringpull.ring.Ring;
import ringpull.ring.RingEvent;
import ringpull.tls.PeerTls;
import ringpull.v1.AdmitReply;

/**
 * This node's part in the ring: gives the pure {@link Ring} its one thread, its time, its sockets and its random numbers.
 * All methods are for any thread; those of {@link Membership}, {@link Holders} and {@link Rendezvous} never
 * block.
 */
public final class RingNode implements Membership, Holders, Rendezvous, Closeable {
    private static final Logger LOG = LoggerFactory.getLogger(RingNode.class);
    private static final long TICK_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /** The ring is looked after at least so often, even if it has nothing to do. */
    private static final long IDLE_NANOS = TimeUnit.SECONDS.toNanos(1);

    private static final long LEAVE_SECONDS = 2;
    private static final Duration CLOSE_WAIT = Duration.ofSeconds(1);

    /** Not shut down: gRPC's last callbacks come after the end, and its threads end with their tasks. */
    private final ExecutorService workers = Executors.newVirtualThreadPerTaskExecutor();

    private final LongSupplier nanoClock = System::nanoTime;
    private final RingEvents events = new RingEvents();
    private final ControlPort port;
    private final Ring ring;
    private final Channels channels;
    private final RingEffects effects;
    private final AdmissionCaller admissions;
    private final PeerLadders ladders;
    private final Thread thread;
    private volatile boolean closed;

    private RingNode(ControlPort port, Member self, Config.Ring settings, Map<Digest, Long> inventory)
            throws IOException {
        Map<String, SeedSource> seeds = new HashMap<>();
        for (String seed : settings.seeds()) {
            seeds.put(seed, SeedSource.parse(seed));
        }
        this.port = port;
        RandomGenerator random = RandomGenerator.of("L64X128MixRandom");
        ring = new Ring(
                settings.cluster(), self, settings.seeds(), random, announce(settings.announce()), new MemberNumbers());
        inventory.forEach(this::hold);
        channels = new Channels(port.tls().map(PeerTls::controlClient).orElse(null), workers);
        effects = new RingEffects(
                port,
                new Caller(channels, port.senders(), events::add, nanoClock),
                new Dialer(channels, port.senders(), workers),
                seeds,
                events,
                workers);
        admissions = new AdmissionCaller(channels, new SilentPorts(nanoClock));
        ladders = new PeerLadders(
                channels,
                port.senders(),
                new SilentPorts(nanoClock),
                new LadderSignatures(
                        settings.cluster(),
                        self.id(),
                        () -> ring.self().epoch(),
                        port.tls().map(PeerTls::keys)));
        thread = Thread.ofPlatform().name("ringpull-ring").daemon().unstarted(this::run);
    }

    /**
     * Joins the ring, in the background: a node whose seeds do not answer is one of one member, and asks on.
     *
     * @param port stays the caller's to close if this fails; afterwards {@link #close} closes it
     * @param self as the other members shall see it, with the ports' real numbers
     * @param inventory digests and sizes in bytes of the blobs that are complete and proven here
     * @throws IllegalArgumentException with a sentence, if a seed or the member's description is not valid
     * @throws IOException if the certificates cannot be read
     */
    public static RingNode start(ControlPort port, Member self, Config.Ring settings, Map<Digest, Long> inventory)
            throws IOException {
        RingNode node = new RingNode(port, self, settings, inventory);
        port.tls().ifPresent(tls -> tls.onChange(node.channels::renew));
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

    /** Announces a blob that is complete and proven here. */
    public void hold(Digest digest, long sizeBytes) {
        events.changeOwn(digest, new RingEvent.Held(digest, sizeBytes));
    }

    /** Announces that a blob is no longer here. */
    public void drop(Digest digest) {
        events.changeOwn(digest, new RingEvent.Dropped(digest));
    }

    /**
     * Tells some members that this one goes, so that none has to find out; two seconds at most. From then on it refuses
     * all questions.
     */
    public void leave() throws InterruptedException {
        events.add(new RingEvent.Leave());
        if (!effects.awaitLeft(LEAVE_SECONDS)) {
            LOG.info("left the ring without being sure that anybody heard");
        }
    }

    @Override
    public Member self() {
        return ring.self();
    }

    @Override
    public List<MemberState> members() {
        return ring.members();
    }

    /** Shuffled, so that not every node asks the same ones first. */
    @Override
    public List<Holder> holders(Digest digest) {
        List<Holder> holders = new ArrayList<>(ring.holders(digest));
        Collections.shuffle(holders);
        return holders;
    }

    @Override
    public boolean mayOfferPrivateBlobs() {
        return members().stream().anyMatch(state -> !state.member().transports().contains(PRIVATE_TRANSPORT));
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

    /** Calls back, on the ring's thread, with members that died or left; returns quickly. */
    public void onDeath(Consumer<MemberId> listener) {
        effects.onDeath(listener);
    }

    /** The connection to a member's control port, shared by all that speak on it. */
    public Channel channel(Member member) {
        return channels.to(new Address(member.addresses().getFirst(), member.controlPort()));
    }

    /** A call on that connection failed: the next one dials anew. */
    public void discard(Member member, Channel channel) {
        if (channel instanceof ManagedChannel managed) {
            channels.discard(new Address(member.addresses().getFirst(), member.controlPort()), managed);
        }
    }

    /**
     * Asks a member for a session on its plain-text data port; blocks two seconds at most.
     *
     * @throws IOException with a sentence, if it does not answer or refuses
     */
    public AdmitReply askForSession(Member member) throws IOException, InterruptedException {
        return admissions.ask(member);
    }

    /** Members' ladders, over the connections that the ring keeps anyway. */
    public Ladders ladders() {
        return ladders;
    }

    /** Questions and answers that this node sent. */
    public long messagesSent() {
        return effects.messagesSent();
    }

    /** Messages that were refused because they made no sense or were of another ring. */
    public long messagesRejected() {
        return ring.rejected() + port.rejected();
    }

    /** Stops without a word to the others, as a crash would; closes the control port. */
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
    }

    private void run() {
        long tickedAtNanos = nanoClock.getAsLong() - TICK_NANOS;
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
                dueAtNanos = tickedAtNanos + Math.clamp(ring.wakeAtNanos() - tickedAtNanos, TICK_NANOS, IDLE_NANOS);
            } catch (InterruptedException e) {
                return; // closed
            }
        }
    }

    private void handle(RingEvent event) {
        try {
            ring.handle(event, nanoClock.getAsLong()).forEach(effects::perform);
        } catch (RuntimeException e) {
            LOG.error(
                    "the ring failed on {}; it goes on without that",
                    event.getClass().getSimpleName(),
                    e);
        }
    }
}
