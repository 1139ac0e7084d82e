package ringpull.store;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Ladder;

/**
 * The ladders of complete blobs that the index does not know yet, as their bytes may still be in memory only. For any thread.
 *
 * <p>containerd writes the bytes of a pull to the same disk at the same moment, and has it for itself meanwhile. If its file then
 * takes the place of ours, ours is never written.
 */
final class UnrecordedBlobs {
    private final Map<Digest, Arrived> blobs = new ConcurrentHashMap<>();
    private Set<Digest> seen = Set.of();

    /** One file of a blob: another one may follow under the same digest. */
    static final class Arrived {
        private final Ladder ladder;

        private Arrived(Ladder ladder) {
            this.ladder = ladder;
        }

        Ladder ladder() {
            return ladder;
        }
    }

    void add(Digest digest, Ladder ladder) {
        blobs.put(digest, new Arrived(ladder));
    }

    boolean has(Digest digest) {
        return blobs.containsKey(digest);
    }

    @Nullable
    Arrived find(Digest digest) {
        return blobs.get(digest);
    }

    /** True if it was there. */
    boolean remove(Digest digest) {
        return blobs.remove(digest) != null;
    }

    List<Digest> list() {
        return List.copyOf(blobs.keySet());
    }

    /** Those that were here at the last call, too. */
    synchronized List<Digest> due() {
        List<Digest> due = new ArrayList<>(seen);
        due.retainAll(blobs.keySet());
        seen = Set.copyOf(blobs.keySet());
        return due;
    }
}
