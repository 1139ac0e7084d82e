package ringpull.fetch.range;

import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import ringpull.cluster.ring.Ladders;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Ladder;

/**
 * The ladders that holders sent for a blob, and which chunks they can verify. The last chunk is verified by the digest
 * itself. Any other chunk is trusted if members on two hosts signed the same rungs for it or, when clients verify what
 * they read, if all signed ladders agree on it. Immutable.
 *
 * @param asked all members that were asked, whether or not they answered
 * @param checked whether clients verify what they read
 */
record OfferedLadders(long sizeBytes, Set<MemberId> asked, List<Claim> claims, boolean checked) {
    static final OfferedLadders NONE = new OfferedLadders(0, Set.of(), List.of(), false);

    /** One member's ladder. */
    record Claim(Member by, Ladders.Offer offer) {
        Ladder ladder() {
            return offer.ladder();
        }
    }

    OfferedLadders {
        asked = Set.copyOf(asked);
        claims = List.copyOf(claims);
    }

    /**
     * The claims of the members from which this chunk can be read and verified; empty if there are none. They all agree
     * on the chunk's rungs, unless it is the last chunk.
     */
    List<Claim> of(int chunk) {
        if (chunk == Chunk.count(sizeBytes) - 1) {
            return claims;
        }
        long signed = claims.stream().filter(claim -> claim.offer().isSigned()).count();
        return claims.stream()
                .map(claim -> alike(claim, chunk))
                .filter(alike -> areOnTwoHosts(alike) || (checked && signed > 0 && alike.size() == signed))
                .findFirst()
                .orElse(List.of());
    }

    private static boolean areOnTwoHosts(List<Claim> claims) {
        return claims.stream()
                .anyMatch(claim -> !claim.by().sharesHost(claims.getFirst().by()));
    }

    boolean canVerify(int chunk) {
        return !of(chunk).isEmpty();
    }

    boolean canVerify(ByteRange range) {
        int first = (int) (range.offset() / Chunk.SIZE_BYTES);
        return IntStream.range(first, Chunk.count(range.end())).allMatch(this::canVerify);
    }

    /**
     * All signed claims that have the same rungs for this chunk as the given claim, including that claim if it is
     * signed.
     */
    private List<Claim> alike(Claim claim, int chunk) {
        return claims.stream()
                .filter(other -> other.offer().isSigned() && other.ladder().hasLinkOf(claim.ladder(), chunk))
                .toList();
    }

    /** Returns a copy without the claim of a member that sent wrong bytes or failed to send a chunk. */
    OfferedLadders without(Member liar) {
        return new OfferedLadders(
                sizeBytes,
                asked,
                claims.stream()
                        .filter(claim -> !claim.by().id().equals(liar.id()))
                        .toList(),
                checked);
    }
}
