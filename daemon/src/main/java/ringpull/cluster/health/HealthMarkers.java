package ringpull.cluster.health;

import java.nio.charset.StandardCharsets;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiConsumer;
import ringpull.cluster.blame.Reputation;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Digest;
import ringpull.core.limits.RateLimiter;
import ringpull.core.text.ProblemType;

/**
 * Announces this node's health as markers in its inventory. A marker has no text and no
 * subject, so it reveals no content. A healthy node announces none. Used by one thread.
 */
public final class HealthMarkers {
    /** Announced with every problem, so that a release that does not know its type still shows one. */
    static final Digest ANY_PROBLEM = marker("any");

    private static final int SLOW_MEMBERS_MAX = 8;

    private final BiConsumer<Digest, Boolean> ring;
    private final Reputation reputation;
    private final Map<Note, RateLimiter> limiters;
    private Set<Digest> announced = Set.of();

    /** @param ring announces or withdraws a marker */
    public HealthMarkers(BiConsumer<Digest, Boolean> ring, Reputation reputation, Map<Note, RateLimiter> limiters) {
        this.ring = ring;
        this.reputation = reputation;
        this.limiters = Map.copyOf(limiters);
    }

    public void announce(List<ProblemType> problems) {
        Set<Digest> wanted = new HashSet<>();
        problems.forEach(type -> wanted.addAll(List.of(of(type), ANY_PROBLEM)));
        limiters.forEach((note, limiter) -> {
            if (limiter.isBinding()) {
                wanted.add(of(note));
            }
        });
        reputation.slow().stream().limit(SLOW_MEMBERS_MAX).forEach(member -> wanted.add(slow(member)));
        announced.stream().filter(marker -> !wanted.contains(marker)).forEach(marker -> ring.accept(marker, false));
        wanted.stream().filter(marker -> !announced.contains(marker)).forEach(marker -> ring.accept(marker, true));
        announced = wanted;
    }

    public static Digest of(ProblemType type) {
        return marker("problem " + type.id());
    }

    static Digest of(Note note) {
        return marker("note " + note.id());
    }

    /** The marker of the nodes that find this member slow. */
    static Digest slow(MemberId member) {
        return marker("slow " + member.hex());
    }

    private static Digest marker(String fact) {
        return Digest.of(("ringpull: health " + fact + "\n").getBytes(StandardCharsets.UTF_8));
    }
}
