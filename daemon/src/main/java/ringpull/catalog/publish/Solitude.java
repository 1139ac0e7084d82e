package ringpull.catalog.publish;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import ringpull.cluster.ring.Membership;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.cluster.ring.wire.Roster;
import ringpull.core.files.WholeFile;
import ringpull.core.limits.FoldedLog;

/** Tells a ring of one node from a node that has not found the other members, or has lost them. Thread-safe. */
public final class Solitude {
    private static final FoldedLog log = FoldedLog.of(Solitude.class);

    /** A node that is its own seed calls nobody. The other members call their seeds at least this often. */
    private static final Duration FOUND_WITHIN = Duration.ofSeconds(90);

    private final RingNode ring;
    private final Roster roster;
    private final Path hadPeers;
    private final long startNanos = System.nanoTime();

    /** @param hadPeers a file that exists if the ring had other members when this node last used a name */
    public Solitude(RingNode ring, Roster roster, Path hadPeers) {
        this.roster = roster;
        this.ring = ring;
        this.hadPeers = hadPeers;
    }

    /** Whether this node can decide alone what a name resolves to. */
    boolean isWholeRing() {
        boolean isAlone = ring.members().stream()
                .allMatch(state -> state.status() == Membership.Status.LEFT
                        || roster.isGone(state)
                        || state.member().id().equals(ring.self().id()));
        if (!isAlone || ring.isSeeking()) {
            return false;
        }
        boolean isStarting = System.nanoTime() - startNanos < FOUND_WITHIN.toNanos();
        if (isStarting && ring.members().size() == 1 && Files.exists(hadPeers)) {
            return false;
        }
        record(false);
        return true;
    }

    /** Records whether other members know names. */
    synchronized void record(boolean hasPeers) {
        try {
            if (hasPeers && Files.notExists(hadPeers)) {
                WholeFile.write(hadPeers, "", _ -> {});
            } else if (!hasPeers) {
                Files.deleteIfExists(hadPeers);
            }
        } catch (IOException e) {
            log.warn("cannot update {}: {}", hadPeers, e.toString());
        }
    }
}
