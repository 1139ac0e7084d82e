package ringpull.store.rocksdb;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.blob.PrivateNames;
import ringpull.core.config.Config;
import ringpull.core.files.WholeFile;
import ringpull.store.FileBlobStore;
import ringpull.store.Migration;
import ringpull.store.NodeKey;

/**
 * The durable store of a daemon: files under its state directory, with their index in RocksDB.
 *
 * <p>A damaged index is moved to {@code index.damaged} and replaced by an empty one. The files of complete blobs stay and are
 * verified against their digests, as is the file of a single damaged record.
 */
public final class RocksBlobStore extends FileBlobStore {
    private static final Logger log = LoggerFactory.getLogger(RocksBlobStore.class);

    private final RocksIndex index;

    private RocksBlobStore(
            Path stateDirectory,
            RocksIndex index,
            Supplier<Config.Store> limits,
            PrivateNames names,
            InstantSource clock)
            throws IOException {
        super(stateDirectory, index, limits, names, clock);
        this.index = index;
    }

    /** Runs a step that needs the open store, unless it is done. The tag records that it writes are on disk afterwards. */
    public void migrate(Migration migration, Migration.Work work) throws IOException {
        migration.runOnce(index, () -> {
            work.run();
            syncTags();
        });
    }

    /**
     * Opens the store, creating it where there is none.
     *
     * @param limits the current limits; must not block
     * @throws IOException with what to do, if another daemon uses the directory, the index is of another version, or
     *     the disk fails
     */
    public static RocksBlobStore open(
            Path stateDirectory, Supplier<Config.Store> limits, PrivateNames names, InstantSource clock)
            throws IOException {
        return open(stateDirectory, limits, names, clock, RECORD_PERIOD);
    }

    /** As above, for a node whose ring has no secret. */
    public static RocksBlobStore open(Path stateDirectory, Config.Store limits, InstantSource clock)
            throws IOException {
        return open(stateDirectory, limits, clock, RECORD_PERIOD);
    }

    /** As above; new bytes are synced and recorded once per period. */
    public static RocksBlobStore open(
            Path stateDirectory, Config.Store limits, InstantSource clock, Duration recordPeriod) throws IOException {
        return open(stateDirectory, () -> limits, NodeKey.names(stateDirectory), clock, recordPeriod);
    }

    private static RocksBlobStore open(
            Path stateDirectory,
            Supplier<Config.Store> limits,
            PrivateNames names,
            InstantSource clock,
            Duration recordPeriod)
            throws IOException {
        WholeFile.createDirectories(stateDirectory);
        RocksIndex index = openIndex(new Database(stateDirectory.resolve("index")));
        boolean opened = false;
        try {
            RocksBlobStore store = new RocksBlobStore(stateDirectory, index, limits, names, clock);
            store.start(recordPeriod);
            opened = true;
            return store;
        } finally {
            if (!opened) {
                index.close();
            }
        }
    }

    private static RocksIndex openIndex(Database database) throws IOException {
        try {
            return RocksIndex.open(database);
        } catch (Database.Damaged e) {
            log.error("{}", e.getMessage());
            log.error(
                    "the index was moved to {}; stored blobs are verified against their digests and kept; partial"
                            + " downloads, and tags that no pin needs, are lost",
                    database.setAside());
        }
        try {
            return RocksIndex.open(database);
        } catch (Database.Damaged e) {
            throw new IOException(e.getMessage(), e);
        }
    }
}
