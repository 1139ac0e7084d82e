package ringpull.cluster.swarm;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Stream;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Congestion;
import ringpull.core.limits.Timeouts;

/** A member and its swarm, told event by event; who is whose home is what the test says. */
final class TestRing implements Ranking {
    final Congestion congestion = new Congestion(() -> 0);

    static final long MILLIS = SwarmLimits.MILLIS;
    static final long SECONDS = SwarmLimits.SECONDS;
    private static final long TICK = 20 * MILLIS;

    final MemberId self;
    private final Swarm swarm;
    private final Map<Digest, List<MemberId>> orders = new HashMap<>();
    private final Map<MemberId, String> racks = new HashMap<>();
    private List<MemberId> order;
    private long now = 5 * SECONDS;

    /** This member is the home of everything. */
    TestRing(long seed) {
        Random random = new Random(seed);
        self = MemberId.random(random);
        order = List.of(self);
        swarm = new Swarm(self, this, random, Timeouts.STANDARD.with(congestion));
    }

    static Digest digest(int number) {
        return Digest.parse(String.format("sha256:%064x", number));
    }

    static MemberId member(int number) {
        return new MemberId(String.format("%08x", number).repeat(4));
    }

    void order(MemberId... first) {
        order = List.of(first);
    }

    void order(Digest of, MemberId... first) {
        orders.put(of, List.of(first));
    }

    /** Members have no rack until this says one. */
    void rack(String rack, MemberId... members) {
        List.of(members).forEach(member -> racks.put(member, rack));
    }

    @Override
    public List<MemberId> order(Digest of, String rack, int limit) {
        return orders.getOrDefault(of, order).stream()
                .filter(member -> rack.isEmpty() || rack.equals(rackOf(member)))
                .limit(limit)
                .toList();
    }

    @Override
    public String rackOf(MemberId member) {
        return racks.getOrDefault(member, "");
    }

    long now() {
        return now;
    }

    List<SwarmEffect> happens(SwarmEvent event) {
        return swarm.handle(event, now);
    }

    List<SwarmEffect> hears(MemberId from, PullMessage message) {
        return happens(new SwarmEvent.Received(from, message));
    }

    /** Time passes, tick by tick. */
    List<SwarmEffect> passes(long nanos) {
        List<SwarmEffect> effects = new ArrayList<>();
        for (long end = now + nanos; now < end; ) {
            now = Math.min(end, now + TICK);
            effects.addAll(happens(new SwarmEvent.Tick()));
        }
        return effects;
    }

    /** The messages of one kind among effects, whoever they go to. */
    static <T extends PullMessage> List<T> messages(List<SwarmEffect> effects, Class<T> kind) {
        return effects.stream()
                .flatMap(effect -> effect instanceof SwarmEffect.Send(MemberId _, PullMessage message)
                        ? Stream.of(message)
                        : Stream.of())
                .filter(kind::isInstance)
                .map(kind::cast)
                .toList();
    }

    /** To whom messages of one kind go. */
    static List<MemberId> recipients(List<SwarmEffect> effects, Class<? extends PullMessage> kind) {
        return effects.stream()
                .flatMap(effect ->
                        effect instanceof SwarmEffect.Send(MemberId to, PullMessage message) && kind.isInstance(message)
                                ? Stream.of(to)
                                : Stream.of())
                .toList();
    }
}
