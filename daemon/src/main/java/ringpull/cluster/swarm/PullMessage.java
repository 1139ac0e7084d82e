package ringpull.cluster.swarm;

import java.util.List;
import java.util.Optional;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.blob.OriginPause;
import ringpull.core.blob.Source;

/** Messages between the members of a swarm. All are one-way and may be lost; important ones are resent. */
public sealed interface PullMessage {
    /** A puller's full state, sent to its home. It serves as registration, progress report and request for leases. */
    record Report(
            Digest digest,
            Route route,
            Registered registered,
            Progress progress,
            Leases leases,
            Upstream upstream,
            Neighbours neighbours)
            implements PullMessage {
        /** The source of a puller that reads from holders. */
        public static final String HOLDERS = Source.RING_ONLY.wireName();

        /**
         * @param scope the rack whose home is addressed; empty for the blob's home
         * @param puller the original sender, even if the report is forwarded; {@code rack} is its rack
         * @param hops number of times the report has been forwarded
         */
        public record Route(String scope, MemberId puller, String rack, int hops) {}

        /**
         * @param nonce increases with every report
         * @param isReregistering whether the puller has been registered with a home before
         * @param silentHomes members ranked above the receiver that did not respond
         */
        public record Registered(long nonce, boolean isReregistering, List<MemberId> silentHomes) {}

        /**
         * @param sizeBytes size of the blob, or -1 if unknown
         * @param heldChunks number of chunks that the puller can serve
         * @param have up to {@link SwarmLimits#RUNS_PER_REPORT} runs of the chunks that it has; accurate, but possibly
         * incomplete. It serves those that it could not check only after it has verified the whole blob
         */
        public record Progress(long sizeBytes, int heldChunks, List<ChunkRun> have) {}

        /**
         * @param ended IDs of leases that the puller has finished or returned
         * @param limit maximum number of leases that it accepts
         */
        public record Leases(List<RunLease> active, List<Long> ended, int limit, StreamDemand demand) {}

        /**
         * @param source {@code registry/repository}, {@link #HOLDERS} while the puller has holders to read from, or empty if it has neither
         * @param trouble the origin's latest error, if any
         * @param pause the origin's pause, if that is why the puller has returned a lease
         */
        public record Upstream(String source, Trouble trouble, Optional<OriginPause> pause) {}

        /**
         * @param count number of members that the puller exchanges chunks with
         * @param contacts members that others may exchange chunks with: the puller itself, or some members of its rack
         */
        public record Neighbours(int count, List<MemberId> contacts) {}

        boolean usesHolders() {
            return upstream.source.equals(HOLDERS);
        }

        /** Returns whether the puller has every chunk. */
        boolean isFinished() {
            return progress.sizeBytes >= 0 && progress.heldChunks == Chunk.count(progress.sizeBytes);
        }

        Report onward() {
            Route further = new Route(route.scope, route.puller, route.rack, route.hops + 1);
            return new Report(digest, further, registered, progress, leases, upstream, neighbours);
        }
    }

    /** A home's instruction on the use of the origin. */
    enum OriginAdvice {
        NONE,
        /** Compare the holders with the origin, for the whole swarm. */
        PROBE,
        /** Another puller has found the origin much faster. */
        USE,
        /** Other pullers are receiving their leases, however slowly, or other blobs have all of the registry's streams. */
        WAIT;

        boolean allowsProbe() {
            return this == PROBE || this == USE;
        }
    }

    /** The reason why a source does not deliver a blob. */
    enum Trouble {
        NONE,
        /** The origin is rate limiting or has a transient failure. */
        BUSY,
        /** The origin permanently refuses this blob to this member. */
        REFUSED,
        /** The puller has measured that the origin is much faster than the holders. */
        SLOW_HOLDERS
    }

    /**
     * A home's full response to a puller's latest report.
     *
     * @param leases all of the puller's current leases, old and new
     * @param neighbours members to add to the mesh; empty if the puller has enough
     * @param reportIntervalNanos time until the next report, unless an event triggers one earlier
     * @param queriedRuns runs for which the home needs to know exactly which pullers have them
     * @param inOtherRacks the runs that other racks have; set only for a rack's home
     * @param isRefusedByOrigin whether the origin has refused every puller that could download from it
     * @param leasedToOtherRacks the runs that other racks are still reading, one for each lease; set only for a rack's home
     * @param pause the latest one that a puller has reported, until the blob advances again
     */
    record Grant(
            Digest digest,
            String scope,
            long nonce,
            long sizeBytes,
            List<RunLease> leases,
            List<MemberId> neighbours,
            PullerCounts pullers,
            long reportIntervalNanos,
            List<ChunkRun> queriedRuns,
            List<ChunkRun> inOtherRacks,
            boolean isRefusedByOrigin,
            List<ChunkRun> leasedToOtherRacks,
            OriginAdvice advice,
            Optional<OriginPause> pause)
            implements PullMessage {}

    /**
     * Opens an exchange between neighbours and lists the chunks that the sender can serve.
     *
     * @param reply whether the sender wants a hello in return
     * @param ladder the fingerprint of a holder's ladder that is the only evidence for some of these chunks, or 0. Only
     * pullers that trust the same ladder read from the sender, and they do not blame it if that ladder is false
     */
    record Hello(Digest digest, boolean reply, List<ChunkRun> have, List<Statement> statements, long ladder)
            implements PullMessage {}

    /** Announces additional chunks that the sender can serve. The fields are as in {@link Hello}. */
    record Have(Digest digest, List<ChunkRun> runs, List<Statement> statements, long ladder) implements PullMessage {}

    /**
     * Ends or rejects a neighbour relationship, or deregisters a puller from its home.
     *
     * @param gone true if the sender is not in the swarm; false if its mesh is merely full
     */
    record Bye(Digest digest, boolean gone) implements PullMessage {}

    /** Checks whether {@code target} responds. Sent to the target itself, or to another member that forwards it. */
    record Probe(MemberId target, MemberId asker, long nonce) implements PullMessage {}

    /** The response of {@code target} to a probe. */
    record Alive(MemberId target, MemberId asker, long nonce) implements PullMessage {}

    /**
     * A request for origin streams, from a blob's home to the registry's home.
     *
     * @param registry host and port as written in image references
     * @param streams number of streams wanted; 0 releases the share
     * @param addedStreams further streams, for pullers that have measured a gain from them
     */
    record Need(String registry, Digest digest, int streams, int addedStreams, int hops, MemberId home)
            implements PullMessage {
        /** Returns a copy to forward to the member that this node considers the registry's home. */
        Need onward() {
            return new Need(registry, digest, streams, addedStreams, hops + 1, home);
        }
    }

    /** The response to {@link Need}. It is sent again whenever the allowance changes. */
    record Allow(String registry, Digest digest, int streams, int addedStreams) implements PullMessage {}
}
