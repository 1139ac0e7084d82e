package ringpull.fetch;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.blame.Evidence;
import ringpull.cluster.home.HomeAnswers.Inline;
import ringpull.cluster.ring.Holders.Holder;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Source;
import ringpull.core.trace.BlobTrace;
import ringpull.fetch.swarm.SwarmEngine;
import ringpull.fetch.swarm.SwarmPull;
import ringpull.store.PartialBlob;
import ringpull.store.StoreFull;

/**
 * Runs the download engine for one blob. The first attempt takes part in the blob's swarm, in which the members that need
 * the blob at the same time each read a part from the holders or the origin, and exchange the parts. Later attempts read
 * from their holders alone.
 */
final class SwarmAttempt {
    /** Size up to which a blob is read from its holders without a swarm, whose messages would cost more than the data. */
    private static final long SMALL_BYTES = 256 << 10;

    /** Holders that asked to be spared are used once the other sources have delivered no chunk for this long. */
    private static final long SPARED_NANOS = TimeUnit.SECONDS.toNanos(2);

    private final SwarmEngine engine;
    private final HomeBlobs homes;
    private final HolderChoice choice;
    private final NamedOrigins origins;
    private final PartialDownload blob;
    private final Evidence evidence;
    private final BlobTrace trace;
    private @Nullable SwarmPull shared;
    private long presentBytes;
    private long progressNanos;

    SwarmAttempt(
            SwarmEngine engine,
            HomeBlobs homes,
            HolderChoice choice,
            NamedOrigins origins,
            PartialDownload blob,
            Evidence evidence,
            BlobTrace trace) {
        this.engine = engine;
        this.homes = homes;
        this.choice = choice;
        this.origins = origins;
        this.blob = blob;
        this.evidence = evidence;
        this.trace = trace;
    }

    /**
     * Downloads as much of the blob as the holders, the swarm or the blob's home deliver.
     *
     * @param holders nearest first; the file is open with their size
     * @param mayShare false if the attempt is limited to these holders, or an origin has failed
     * @return the members that delivered any bytes
     * @throws IOException if writing to the local store fails
     */
    Set<MemberId> download(List<Holder> holders, boolean mayShare) throws StoreFull, IOException, InterruptedException {
        boolean isShared = mayShare && shared == null && !evidence.isRefuted() && hasSwarm();
        boolean isLarge = !holders.isEmpty() && holders.getFirst().sizeBytes() > SMALL_BYTES && !blob.isManifest();
        if (isShared && isLarge) {
            return share(holders);
        }
        Set<MemberId> used = new HashSet<>();
        if (!holders.isEmpty()) {
            used.addAll(pull(holders, false).download());
        }
        if (isShared && !blob.isWhole() && !askHome() && repository().isPresent()) {
            used.addAll(share(List.of()));
        }
        return used;
    }

    /**
     * Whether there are other members, and a home in good standing. A home that was dishonest or slow is not contacted,
     * and without it the other pullers cannot be found.
     */
    private boolean hasSwarm() {
        return engine.client().isPresent()
                && engine.client()
                        .home(trace.digest())
                        .flatMap(engine.reputation()::standing)
                        .isEmpty();
    }

    private Set<MemberId> share(List<Holder> holders) throws IOException, InterruptedException {
        SwarmPull pull = pull(holders, true);
        shared = pull;
        return pull.download();
    }

    private SwarmPull pull(List<Holder> holders, boolean isShared) {
        progressNanos = engine.nanoTime().getAsLong();
        SwarmPull.Plan plan = new SwarmPull.Plan(holders, this::currentHolders, this::repository, isShared);
        return new SwarmPull(engine, plan, blob, evidence, trace);
    }

    /** Called regularly by the download thread. */
    private List<Holder> currentHolders() {
        long nowNanos = engine.nanoTime().getAsLong();
        long bytes = blob.partial().map(PartialBlob::presentBytes).orElse(0L);
        if (bytes != presentBytes) {
            presentBytes = bytes;
            progressNanos = nowNanos;
        }
        return nowNanos - progressNanos < SPARED_NANOS ? choice.inGoodStanding() : choice.withSpared();
    }

    /** The origin from which the swarm reads ranges. Manifests have none. */
    private Optional<Source> repository() {
        return origins.get(0)
                .filter(request -> request.kind() == ContentKind.BLOB)
                .flatMap(BlobRequest::source)
                .flatMap(Source::known);
    }

    /** Requests a manifest or a small blob from its home. Returns whether it arrived. */
    private boolean askHome() throws StoreFull, IOException, InterruptedException {
        BlobRequest request = origins.get(0).filter(homes::mayTell).orElse(null);
        Inline told = request == null ? null : homes.ask(request, trace).orElse(null);
        if (told == null) {
            return false;
        }
        long length = told.bytes().length;
        PartialBlob partial = blob.open(length);
        blob.mediaType(told.mediaType());
        if (length > 0) {
            partial.write(0, ByteBuffer.wrap(told.bytes()));
            partial.received(new ByteRange(0, length));
        }
        blob.landed();
        return true;
    }

    /** Leaves the swarm, because the download has ended or restarts from scratch. */
    void leave(boolean proven) {
        SwarmPull running = shared;
        if (running != null) {
            try {
                running.over(proven);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
