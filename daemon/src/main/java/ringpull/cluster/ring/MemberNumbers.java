package ringpull.cluster.ring;

import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Assigns small numbers to members, so that per-member state fits in arrays. Each daemon has its own instance; rings
 * simulated in one process may share one to save memory. A number is reused once no ring references it. Thread-safe.
 */
public final class MemberNumbers {
    static final int NONE = -1;

    private final Map<MemberId, Integer> ordinals = new ConcurrentHashMap<>();
    private volatile long[] fingerprints = new long[64];
    private @Nullable MemberId[] ids = new MemberId[64];
    private int[] uses = new int[64];
    private int[] free = new int[16];
    private int freed;
    private int next;

    /** Returns the member's number, or {@link #NONE} if it has none. */
    int find(MemberId id) {
        return ordinals.getOrDefault(id, NONE);
    }

    /** Returns the member's number and increments its reference count. Each call needs a matching {@link #release}. */
    synchronized int acquire(MemberId id) {
        int known = find(id);
        if (known != NONE) {
            uses[known]++;
            return known;
        }
        int ordinal = freed > 0 ? free[--freed] : next++;
        if (ordinal == fingerprints.length) {
            int size = ordinal + ordinal / 2;
            ids = Arrays.copyOf(ids, size);
            uses = Arrays.copyOf(uses, size);
            fingerprints = Arrays.copyOf(fingerprints, size);
        }
        ids[ordinal] = id;
        uses[ordinal] = 1;
        fingerprints[ordinal] = Fingerprint.of(id);
        ordinals.put(id, ordinal);
        return ordinal;
    }

    synchronized void release(int ordinal) {
        MemberId id = ids[ordinal];
        if (--uses[ordinal] == 0 && id != null) {
            ordinals.remove(id);
            ids[ordinal] = null;
            if (freed == free.length) {
                free = Arrays.copyOf(free, 2 * freed);
            }
            free[freed++] = ordinal;
        }
    }

    /** Returns the fingerprint of the member's id. */
    long fingerprint(int ordinal) {
        return fingerprints[ordinal];
    }
}
