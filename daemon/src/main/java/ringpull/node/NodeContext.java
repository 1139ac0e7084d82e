package ringpull.node;

import java.nio.file.Path;
import java.time.InstantSource;
import ringpull.cluster.blame.Reputation;
import ringpull.core.config.Config;
import ringpull.core.limits.Timeouts;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.Journal;
import ringpull.store.rocksdb.RocksBlobStore;

/**
 * The components that all of a daemon's wiring uses.
 *
 * @param parts closes the components when the daemon stops
 */
record NodeContext(
        LiveConfig live,
        RocksBlobStore store,
        Reputation reputation,
        Journal journal,
        Meters meters,
        InstantSource clock,
        Closer parts,
        Timeouts timeouts) {
    /** The configuration at startup. */
    Config config() {
        return live.started();
    }

    /** A file or directory in {@code [node] state}. */
    Path state(String name) {
        return config().node().state().resolve(name);
    }
}
