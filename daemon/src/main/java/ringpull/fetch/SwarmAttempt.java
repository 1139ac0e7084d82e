package ringpull.fetch;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.blame.Evidence;
import ringpull.cluster.blame.Reputation;
import ringpull.cluster.home.HomeAnswers.Inline;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.trace.BlobTrace;
import ringpull.fetch.swarm.SwarmClient;
import ringpull.fetch.swarm.SwarmPull;
import ringpull.fetch.swarm.SwarmPuller;
import ringpull.store.PartialBlob;
import ringpull.store.StoreFull;

/**
 * A download's participation in the swarm of its blob: the members that need the blob at the same time each read a part
 * from the origin, and exchange the parts. A download joins the swarm at most once. Whatever the swarm does not deliver
 * is downloaded as if there were no swarm.
 */
final class SwarmAttempt {
    private final NamedOrigins origins;
    private final Evidence evidence;
    private final Optional<Means> means;
    private final BlobTrace trace;
    private @Nullable SwarmPull pull;

    /** The components for swarm downloads, which exist only if this node is in a ring. */
    record Means(SwarmClient swarmClient, HomeBlobs homes, SwarmPuller puller, Reputation reputation) {
        /**
         * Whether a swarm can be used for this blob. It needs other members, and a home in good standing: a home that
         * was dishonest or slow is not contacted, and without it the other downloaders cannot be found.
         */
        boolean mayBring(Digest digest) {
            return swarmClient.isPresent()
                    && swarmClient.home(digest).flatMap(reputation::standing).isEmpty();
        }
    }

    SwarmAttempt(NamedOrigins origins, Evidence evidence, Optional<Means> means, BlobTrace trace) {
        this.origins = origins;
        this.evidence = evidence;
        this.means = means;
        this.trace = trace;
    }

    /**
     * Downloads as much of the blob as the swarm or the blob's home delivers. A blob that has failed verification
     * before is not downloaded this way.
     *
     * @param first whether no origin has failed yet; if false, the swarm is not used
     * @return the members that delivered any bytes
     * @throws IOException if writing to the local store fails
     */
    Set<MemberId> download(boolean first, PartialDownload blob) throws StoreFull, IOException, InterruptedException {
        Optional<Means> present = means.filter(with -> with.mayBring(trace.digest()));
        Optional<BlobRequest> request = origins.get(0);
        if (!first || evidence.isRefuted() || pull != null || present.isEmpty() || request.isEmpty()) {
            return Set.of();
        }
        HomeBlobs homes = present.get().homes;
        if (homes.mayTell(request.get())) {
            Optional<Inline> told = homes.ask(request.get(), trace);
            if (told.isPresent()) {
                write(told.get(), blob);
            }
            if (told.isPresent() || request.get().kind() == ContentKind.MANIFEST) {
                return Set.of();
            }
        }
        SwarmPull begun = present.get().puller.pull(request.get().source().orElseThrow(), blob, evidence, trace);
        pull = begun;
        return begun.download();
    }

    private static void write(Inline told, PartialDownload blob) throws StoreFull, IOException {
        long length = told.bytes().length;
        PartialBlob partial = blob.open(length);
        blob.mediaType(told.mediaType());
        if (length > 0) {
            partial.write(0, ByteBuffer.wrap(told.bytes()));
            partial.received(new ByteRange(0, length));
        }
        blob.landed();
    }

    /** Leaves the swarm, because the download has ended or restarts from scratch. */
    void leave(boolean proven) {
        SwarmPull running = pull;
        if (running != null) {
            try {
                running.over(proven);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
