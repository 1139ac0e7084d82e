package ringpull.store;

import java.io.IOException;
import java.util.function.BooleanSupplier;

/**
 * The steps that bring a store to the current format, in their order. All run before the node serves, and each may assume those before
 * it. The index has a bit for each finished step, so add new ones at the end, and never remove one.
 *
 * <p>A damaged index loses those bits, and releases up to 0.8.0 delete them as an unknown record. So all steps run again whenever an old
 * format may be back, and each must be safe to repeat.
 */
public enum Migration {
    // Migrations runs these on the index, while the store opens.
    LOST_WRITES,
    PRIVATE_BLOBS,
    STORED_MANIFESTS,
    MARKER_BLOBS,
    RESTART_POINTS,

    // These need the catalog's code, so the daemon runs them on the open store.
    REPOSITORY_ACCESS,
    NAMES;

    /** Changes the store. The changes must be on disk, or recoverable, when it returns. */
    public interface Work {
        void run() throws IOException;
    }

    /** Runs this step, unless the index says that it is done. */
    public void runOnce(Index index, Work work) throws IOException {
        runOnce(index, work, () -> true);
    }

    /** @param isComplete is asked afterwards. If not, the step is still due */
    void runOnce(Index index, Work work, BooleanSupplier isComplete) throws IOException {
        @SuppressWarnings("EnumOrdinal")
        int bit = 1 << ordinal();
        int done = index.migrations();
        if ((done & bit) == 0) {
            work.run();
            if (isComplete.getAsBoolean()) {
                index.migrated(done | bit);
            }
        }
    }
}
