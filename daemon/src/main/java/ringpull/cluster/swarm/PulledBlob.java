package ringpull.cluster.swarm;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.blob.OriginPause;

/** A home's state for one blob: its size, its pullers and their leases. */
final class PulledBlob {
    private static final double BEHIND_SHARE = 0.6;
    private static final double LAGGING_SHARE = 0.2;
    private static final int BEHIND_CHUNKS = 2;
    private static final int AHEAD_CHUNKS = 256;

    private final Digest digest;
    private final String scope;
    private final Map<MemberId, PullerRecord> byId = new LinkedHashMap<>();
    private final List<PullerRecord> pullers = new ArrayList<>();
    private long sizeBytes = -1;
    private @Nullable LeaseBook book;
    private @Nullable OriginPause pause;
    private long pausedUntilNanos;

    /** Whether the reader of the lease that discovers the size is still waiting for the origin, or receiving. */
    boolean isFirstLeaseAlive;

    /** The number of pullers that have finished, and of the others that read from holders and from the origin. */
    private int finished;

    private int withHolders;
    private int withOrigin;
    private int withSlowHolders;

    /** The chunks that those others hold, in total. */
    private long heldChunks;

    /** @param scope the rack that this home coordinates; empty for the blob's home */
    PulledBlob(Digest digest, String scope) {
        this.digest = digest;
        this.scope = scope;
    }

    Digest digest() {
        return digest;
    }

    String scope() {
        return scope;
    }

    /** Returns the blob's size, or -1 if unknown. */
    long sizeBytes() {
        return sizeBytes;
    }

    /** Returns the lease book, or null until the size is known. */
    @Nullable
    LeaseBook book() {
        return book;
    }

    /** Records the blob's size and creates the lease book. */
    LeaseBook sizeKnown(long bytes, long nowNanos) {
        sizeBytes = bytes;
        LeaseBook opened = new LeaseBook(Chunk.count(bytes), nowNanos);
        book = opened;
        return opened;
    }

    void paused(OriginPause reported, long nowNanos) {
        long untilNanos = nowNanos + reported.remaining().toNanos();
        if (pause == null || untilNanos - pausedUntilNanos >= 0) {
            pause = reported;
            pausedUntilNanos = untilNanos;
        }
    }

    /** Records that a puller has received chunks. */
    void advanced(long nowNanos) {
        if (nowNanos - pausedUntilNanos >= 0) {
            pause = null;
        }
    }

    /** Returns the origin's latest pause. It outlasts its time, so that the next reader asks for its turn before it probes the origin. */
    Optional<OriginPause> pause(long nowNanos) {
        return Optional.ofNullable(pause).map(latest -> latest.lasting(pausedUntilNanos - nowNanos));
    }

    /** Returns the pullers in order of registration. */
    List<PullerRecord> pullers() {
        return pullers;
    }

    @Nullable
    PullerRecord puller(MemberId id) {
        return byId.get(id);
    }

    void add(PullerRecord puller) {
        byId.put(puller.id, puller);
        pullers.add(puller);
        count(puller.report, 1);
    }

    void remove(PullerRecord puller) {
        byId.remove(puller.id);
        pullers.remove(puller);
        count(puller.report, -1);
    }

    /** Replaces a puller's report. */
    void update(PullerRecord puller, PullMessage.Report report) {
        count(puller.report, -1);
        puller.report = report;
        puller.isRetired &= report.isFinished();
        count(report, 1);
    }

    private void count(PullMessage.Report report, int change) {
        if (report.isFinished()) {
            finished += change;
        } else if (!report.upstream().source().isEmpty()) {
            withHolders += report.usesHolders() ? change : 0;
            withOrigin += report.usesHolders() ? 0 : change;
            withSlowHolders += report.upstream().trouble() == PullMessage.Trouble.SLOW_HOLDERS ? change : 0;
            heldChunks += (long) change * report.progress().heldChunks();
        }
    }

    /**
     * Returns whether a puller has clearly fewer chunks than the average. Its link is slow, or busy with catching up, so
     * the others would have to wait for whatever it is leased.
     */
    boolean isBehind(PullerRecord puller) {
        return hasLessThan(BEHIND_SHARE, puller);
    }

    /**
     * Returns whether a puller has many more chunks than any other. It sends more slowly than it reads, so the others would have to wait
     * for whatever it is leased, too. That does not follow if they have only begun, or cannot take its leases.
     */
    boolean isAhead(PullerRecord puller) {
        int held = puller.report.progress().heldChunks();
        return !puller.isRack()
                && pullers.stream()
                        .allMatch(other ->
                                other == puller || other.report.progress().heldChunks() + AHEAD_CHUNKS < held)
                && pullers.stream()
                        .anyMatch(other -> other != puller
                                && other.readsOrigin()
                                && other.report.progress().heldChunks() > BEHIND_SHARE * held);
    }

    /** Returns whether a puller is so far behind that its chunks are sooner read again than passed on. Its report must be fresh. */
    boolean isLagging(PullerRecord puller) {
        return hasLessThan(LAGGING_SHARE, puller);
    }

    private boolean hasLessThan(double shareOfMean, PullerRecord puller) {
        double mean = (double) heldChunks / Math.max(1, withHolders + withOrigin);
        return !puller.isRack() && puller.report.progress().heldChunks() + BEHIND_CHUNKS < shareOfMean * mean;
    }

    /** Returns whether a puller has found the origin much faster than the holders. */
    boolean hasSlowHolders() {
        return withSlowHolders > 0;
    }

    int finished() {
        return finished;
    }

    /** Returns whether all leases are read from holders. */
    boolean usesHolders() {
        return withHolders > 0 && withOrigin == 0;
    }

    /** Returns the source from which leases are read, as in a report. */
    String source() {
        if (usesHolders()) {
            return PullMessage.Report.HOLDERS;
        }
        for (PullerRecord puller : pullers) {
            if (!puller.report.upstream().source().isEmpty() && !puller.report.usesHolders()) {
                return puller.report.upstream().source();
            }
        }
        return "";
    }

    /** Returns whether chunks still have to be downloaded from the origin. */
    boolean wantsStreams() {
        return !pullers.isEmpty() && !usesHolders() && (book == null || !book.complete());
    }
}
