package ringpull.store;

import java.io.IOException;
import ringpull.core.blob.PrivateNames;

/** Runs the {@link Migration}s that change the index and the files, before the store has read them. */
final class Migrations {
    private final Index index;
    private final Removals removals;
    private Index.Contents contents;

    interface Step {
        /** Returns the contents of the store after the step. */
        Index.Contents run(Index.Contents before) throws IOException;

        /** False if the next start must run it again. */
        default boolean isComplete() {
            return true;
        }
    }

    private Migrations(Index index, Removals removals, Index.Contents contents) {
        this.index = index;
        this.removals = removals;
        this.contents = contents;
    }

    /** Returns the contents of the store, after {@link Recovery} and the steps that were due. */
    static Index.Contents open(StoreLayout layout, Index index, Removals removals, PrivateNames names)
            throws IOException {
        PrivateMigration privateBlobs = new PrivateMigration(layout, index, removals, names);
        privateBlobs.resume();
        Migrations store = new Migrations(index, removals, new Recovery(layout, index, removals).run());
        store.run(Migration.LOST_WRITES, new LostWrites(layout, removals));
        store.run(Migration.PRIVATE_BLOBS, privateBlobs);
        store.contents = privateBlobs.convertFound(store.contents);
        removals.sync();
        store.run(Migration.STORED_MANIFESTS, new StoredManifests(index));
        store.run(Migration.MARKER_BLOBS, new MarkerBlobs(index));
        store.run(Migration.RESTART_POINTS, new PointRecords(index));
        return store.contents;
    }

    private void run(Migration migration, Step step) throws IOException {
        migration.runOnce(
                index,
                () -> {
                    contents = step.run(contents);
                    removals.sync();
                },
                step::isComplete);
    }
}
