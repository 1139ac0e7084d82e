package ringpull.store;

import java.io.IOException;
import java.util.List;
import ringpull.core.blob.PrivateNames;

/**
 * Brings a store to the current format when it opens, before anything is served or announced. The index counts the steps that are
 * done. A damaged index loses that number, and releases up to 0.8.0 delete it as an unknown record, so all steps run again whenever
 * an old format may be back. A step must therefore be safe to repeat.
 */
final class Migrations {
    interface Step {
        /** Returns the contents of the store after the step. */
        Index.Contents run(Index.Contents before) throws IOException;
    }

    private Migrations() {}

    /** Returns the contents of the store, after {@link Recovery} and the steps that were due. */
    static Index.Contents open(StoreLayout layout, Index index, Removals removals, PrivateNames names)
            throws IOException {
        PrivateMigration privateBlobs = new PrivateMigration(layout, index, removals, names);
        // Each step may assume those before it. Add new ones at the end, and never remove one.
        List<Step> steps = List.of(new LostWrites(layout, removals), privateBlobs, new StoredManifests(index));

        privateBlobs.resume();
        Index.Contents contents = new Recovery(layout, index, removals).run();
        for (int done = index.migrations(); done < steps.size(); done++) {
            contents = steps.get(done).run(contents);
            removals.sync();
            index.migrated(done + 1);
        }
        return contents;
    }
}
