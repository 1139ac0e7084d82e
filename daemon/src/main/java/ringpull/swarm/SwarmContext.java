package ringpull.swarm;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.random.RandomGenerator;
import ringpull.ring.MemberId;

/** What the parts of a swarm share: who this member is, what time it is, and where effects go. */
final class SwarmContext {
    /** Reads that run, of all blobs, by the member that serves them. */
    private final Map<MemberId, Integer> reads = new HashMap<>();

    private final MemberId self;
    private final Ranking ranking;
    private final RandomGenerator random;
    private final Deque<PullMessage> toSelf = new ArrayDeque<>();
    private List<SwarmEffect> effects = new ArrayList<>();
    private long nowNanos;

    SwarmContext(MemberId self, Ranking ranking, RandomGenerator random) {
        this.self = self;
        this.ranking = ranking;
        this.random = random;
    }

    MemberId self() {
        return self;
    }

    String rack() {
        return ranking.rackOf(self);
    }

    Ranking ranking() {
        return ranking;
    }

    RandomGenerator random() {
        return random;
    }

    long nowNanos() {
        return nowNanos;
    }

    void advance(long nowNanos) {
        this.nowNanos = Math.max(this.nowNanos, nowNanos);
    }

    void emit(SwarmEffect effect) {
        effects.add(effect);
    }

    /** To a member; a message to this one is dealt with before anything else happens. */
    void send(MemberId to, PullMessage message) {
        if (to.equals(self)) {
            toSelf.add(message);
        } else {
            effects.add(new SwarmEffect.Send(to, message));
        }
    }

    Deque<PullMessage> toSelf() {
        return toSelf;
    }

    List<SwarmEffect> takeEffects() {
        List<SwarmEffect> drained = effects;
        effects = new ArrayList<>();
        return drained;
    }

    int readsFrom(MemberId member) {
        return reads.getOrDefault(member, 0);
    }

    void readBegan(MemberId from) {
        reads.merge(from, 1, Integer::sum);
    }

    void readEnded(MemberId from) {
        reads.computeIfPresent(from, (_, count) -> count == 1 ? null : count - 1);
    }
}
