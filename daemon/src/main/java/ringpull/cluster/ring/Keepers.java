package ringpull.cluster.ring;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import ringpull.core.blob.Digest;

/**
 * Finds a blob's <em>keeper</em>: the first of its holders in rendezvous order, on which the others may rely when they evict. Members
 * that are suspected, drained, cordoned or paused do not count, nor do those of a release that evicts shared blobs first.
 *
 * <p>An instance serves one choice of victims, on one thread. It reads the list of members once.
 */
public final class Keepers {
    /** Bounds the time of one choice. This node is the keeper of all blobs that are looked up afterwards. */
    static final int HOLDERS_READ_MAX = 100_000;

    private final Holders holders;
    private final long self;
    private final Map<MemberId, Long> counted = new HashMap<>();
    private int holdersRead;

    /** @param holders the number of other holders that count */
    public record Rank(int holders, boolean isKeeper) {}

    public Keepers(Membership membership, Holders holders) {
        this.holders = holders;
        MemberId own = membership.self().id();
        self = Fingerprint.of(own);
        Set<MemberId> paused = holders.with(Restriction.PAUSED);
        Set<MemberId> cordoned = holders.with(Restriction.CORDONED);
        for (Membership.MemberState state : membership.members()) {
            MemberId id = state.member().id();
            if (state.status() == Membership.Status.ALIVE
                    && state.eligible()
                    && !id.equals(own)
                    && !paused.contains(id)
                    && !cordoned.contains(id)) {
                counted.put(id, Fingerprint.of(id));
            }
        }
    }

    /** The number of other members that count. */
    public int members() {
        return counted.size();
    }

    public Rank rank(Digest digest) {
        List<Holders.Holder> all = holdersRead < HOLDERS_READ_MAX ? holders.confirmed(digest) : List.of();
        holdersRead += all.size();
        long blob = Fingerprint.of(digest);
        long ownScore = score(blob, self);
        int count = 0;
        boolean isKeeper = true;
        for (Holders.Holder holder : all) {
            Long member = counted.get(holder.member().id());
            if (member != null) {
                count++;
                isKeeper &= score(blob, member) <= ownScore;
            }
        }
        return new Rank(count, isKeeper);
    }

    /** Orders members for a blob, the highest first. Both arguments are well-mixed fingerprints. */
    public static long score(long blob, long member) {
        return Fingerprint.mix(blob ^ member) >>> 1;
    }
}
