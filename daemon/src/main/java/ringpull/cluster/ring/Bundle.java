package ringpull.cluster.ring;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** Collects the gossip for one message, within that message's size limits. */
final class Bundle {
    private final List<Rumor> rumors = new ArrayList<>();
    private final List<Claim> claims = new ArrayList<>();
    private final List<Delta> deltas = new ArrayList<>();
    private long[] deaths = {};
    private int deathCount;
    private final int bytesMax;
    private int changeCount;
    private int bytesLeft;
    private boolean truncated;

    Bundle(long bytesMax) {
        this.bytesMax = (int) Math.max(0, bytesMax);
        bytesLeft = this.bytesMax;
    }

    static Bundle empty() {
        return new Bundle(0);
    }

    List<Rumor> rumors() {
        return rumors;
    }

    List<Claim> claims() {
        return claims;
    }

    Hashes deaths() {
        return Hashes.of(deaths, deathCount);
    }

    List<Delta> deltas() {
        return deltas;
    }

    boolean isEmpty() {
        return rumors.isEmpty() && claims.isEmpty() && deathCount == 0 && deltas.isEmpty();
    }

    /** Whether anything was left out because it did not fit. */
    boolean truncated() {
        return truncated;
    }

    int usedBytes() {
        return bytesMax - bytesLeft;
    }

    boolean add(Rumor rumor) {
        return fits(rumor.encodedBytesMax(), rumors.size(), RingLimits.RUMORS_PER_MESSAGE) && rumors.add(rumor);
    }

    boolean add(Claim claim) {
        return fits(claim.encodedBytesMax(), claims.size(), RingLimits.CLAIMS_PER_MESSAGE) && claims.add(claim);
    }

    /** Adds a {@link HashTrees#deathHash}. Returns false if it does not fit. */
    boolean addDeath(long death) {
        if (!fits(Long.BYTES, deathCount, RingLimits.CLAIMS_PER_MESSAGE)) {
            return false;
        }
        if (deathCount == deaths.length) {
            deaths = Arrays.copyOf(deaths, 2 * deathCount + 16);
        }
        deaths[deathCount++] = death;
        return true;
    }

    /** Prepends a claim about the recipient itself, regardless of the size limit. */
    void addFirst(Claim claim) {
        claims.addFirst(claim);
    }

    void addFirst(Rumor rumor) {
        rumors.addFirst(rumor);
    }

    private boolean fits(int encodedBytes, int count, int max) {
        if (encodedBytes > bytesLeft || count >= max) {
            truncated = true;
            return false;
        }
        bytesLeft -= encodedBytes;
        return true;
    }

    /** Adds as many changes after version {@code from} as fit. The inventory must still have them in its log. */
    boolean add(Rumor owner, Inventory inventory, long from) {
        int room = Math.min(
                RingLimits.CHANGES_PER_MESSAGE - changeCount,
                (bytesLeft - Delta.FIXED_BYTES_MAX) / Change.ENCODED_BYTES_MAX);
        if (room <= 0 || deltas.size() >= RingLimits.DELTAS_PER_MESSAGE) {
            truncated = true;
            return false;
        }
        Delta delta = inventory.since(owner, from, room);
        truncated |= delta.to() < inventory.version();
        return add(delta);
    }

    /** Adds a delta even if it exceeds the byte limit. The limits on the number of changes and deltas still apply. */
    boolean add(Delta delta) {
        if (changeCount + delta.changes().size() > RingLimits.CHANGES_PER_MESSAGE
                || deltas.size() >= RingLimits.DELTAS_PER_MESSAGE) {
            truncated = true;
            return false;
        }
        changeCount += delta.changes().size();
        bytesLeft -= delta.encodedBytesMax();
        return deltas.add(delta);
    }

    int bytesLeft() {
        return bytesLeft;
    }
}
