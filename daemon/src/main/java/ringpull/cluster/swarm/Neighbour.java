package ringpull.cluster.swarm;

import java.util.ArrayList;
import java.util.List;
import ringpull.cluster.ring.MemberId;

/** A member that exchanges chunks of one blob with this one. */
final class Neighbour {
    final MemberId id;
    final ChunkBits has;

    /** Whether it is in another rack. If so, only chunks under a cross-rack lease are read from it. */
    final boolean crossRack;

    final boolean crossZone;
    final String rack;

    /** Whether it was much slower than the others. It is then asked only for chunks that they lack. */
    boolean isSlow;

    /** Whether a read from it has failed. */
    boolean hasFailed;

    /** The index after the last chunk that it has announced. */
    int end;

    /** Number of chunks requested from it and not yet received. */
    int chunksInFlight;

    /** Whether it had no chunk that this node needs at the last check. */
    boolean isUninteresting;

    /** Whether this node has sent it a hello with its held chunks. */
    boolean hasOurHello;

    boolean hasSentHello;

    /** Time of the last message or data received from it. */
    long activeAtNanos;

    /** The fingerprint of the ladder that it relies on, or 0. */
    long ladder;

    /** New chunks of this node that it already has. They are announced with the next one that it lacks. */
    final List<ChunkRun> unannounced = new ArrayList<>();

    long announcedAtNanos;
    long pausedUntilNanos;

    /** Number of busy responses since its last successful read. */
    int busyAnswers;

    Neighbour(MemberId id, ChunkBits has, String ownRack, String rack, long nowNanos) {
        this.id = id;
        this.has = has;
        this.rack = rack;
        this.crossRack = !ownRack.isEmpty() && !rack.equals(ownRack);
        this.crossZone = crossRack && !Ranking.areInOneZone(ownRack, rack);
        this.activeAtNanos = nowNanos;
    }
}
