package ringpull.fetch.download;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.blame.Evidence;
import ringpull.cluster.home.HomeAnswers;
import ringpull.cluster.home.HomeAnswers.Inline;
import ringpull.cluster.ring.Holders.Holder;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.OriginReason;
import ringpull.core.blob.Source;
import ringpull.core.limits.Hedge;
import ringpull.core.limits.StreamLimit;
import ringpull.core.limits.Wait;
import ringpull.core.trace.BlobTrace;
import ringpull.core.trace.OriginCause;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.source.HolderChoice;
import ringpull.fetch.source.HomeBlobs;
import ringpull.fetch.source.NamedOrigins;
import ringpull.fetch.swarm.PullPlan;
import ringpull.fetch.swarm.SwarmEngine;
import ringpull.fetch.swarm.SwarmPull;
import ringpull.origin.OriginException;
import ringpull.store.PartialBlob;
import ringpull.store.StoreFull;

/**
 * Runs the download engine for one blob. The first attempt takes part in the blob's swarm, in which the members that need
 * the blob at the same time each read a part from the holders or the origin, and exchange the parts. Later attempts read
 * from their holders alone. A node without other members starts with one stream from the origin, and goes on in a swarm if
 * members appear or the download is long.
 */
final class SwarmAttempt {
    /** Size up to which a blob is read from its holders without a swarm, whose messages would cost more than the data. */
    private static final long SMALL_BYTES = 256 << 10;

    /** How long each poll waits for the source that is asked beside silent holders. */
    private static final Duration FALLBACK_POLL = Duration.ofMillis(400);

    private final SwarmEngine engine;
    private final HomeBlobs homes;
    private final HolderChoice choice;
    private final NamedOrigins origins;
    private final OriginReads originReads;
    private final PartialDownload blob;
    private final Evidence evidence;
    private final BlobTrace trace;
    private @Nullable SwarmPull shared;
    private boolean wereHoldersLeft;
    private long presentBytes;
    private long progressNanos;

    SwarmAttempt(
            SwarmEngine engine,
            HomeBlobs homes,
            HolderChoice choice,
            NamedOrigins origins,
            OriginReads originReads,
            PartialDownload blob,
            Evidence evidence,
            BlobTrace trace) {
        this.engine = engine;
        this.homes = homes;
        this.choice = choice;
        this.origins = origins;
        this.originReads = originReads;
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
        if (mayShare && !hasSwarm() && !engine.client().isAlone()) {
            trace.originBecause(new OriginCause(OriginReason.NO_SWARM));
        }
        wereHoldersLeft = false;
        originReads.handOverTo(mayShare && !evidence.isRefuted() ? new LateSwarm() : OriginPull.Successor.NONE);
        if (isShared && isLarge) {
            return share(holders);
        }
        Set<MemberId> used = new HashSet<>();
        AtomicReference<@Nullable OriginException> paused = new AtomicReference<>();
        try (Hedge<Inline, RuntimeException> home = new Hedge<>(RuntimeException.class, _ -> {}, engine.timeouts())) {
            origins.get(0)
                    .filter(request -> isShared && (homes.mayServe(request) || isAnnouncedAsSmall(holders)))
                    .ifPresent(request -> home.add(() -> {
                        try {
                            return homes.ask(request, trace);
                        } catch (OriginException e) {
                            paused.set(e);
                            return Optional.empty();
                        }
                    }));
            if (!holders.isEmpty()) {
                PullPlan.Fallback fallback = areSilent -> areSilent && mayShare && takesOver(home, isShared);
                used.addAll(pull(holders, false, fallback).download());
            }
            Optional<Inline> fromHome = blob.isWhole() ? Optional.empty() : home.take();
            if (fromHome.isPresent()) {
                write(fromHome.get());
            }
        }
        OriginException pause = paused.get();
        if (pause != null && !blob.isWhole()) {
            originReads.failed(pause); // the home is asked again after it, so that only one node reads the blob
        } else if (isShared && !blob.isWhole() && repository().isPresent()) {
            used.addAll(share(List.of()));
        }
        return used;
    }

    private static boolean isAnnouncedAsSmall(List<Holder> holders) {
        return !holders.isEmpty() && holders.getFirst().sizeBytes() <= HomeAnswers.SMALL_BYTES;
    }

    /** Asks the sources that follow the silent holders: the home, and then the swarm or the origin. */
    private boolean takesOver(Hedge<Inline, RuntimeException> home, boolean isShared) throws InterruptedException {
        wereHoldersLeft = home.await(FALLBACK_POLL)
                && (home.hasAnswer() || (isShared && repository().isPresent()) || originReads.openAhead(FALLBACK_POLL));
        return wereHoldersLeft;
    }

    /** Whether the last attempt left its holders for another source because they were silent, before they had failed. */
    boolean wereHoldersLeft() {
        return wereHoldersLeft;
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
        SwarmPull pull = pull(holders, true, PullPlan.Fallback.NONE);
        Set<MemberId> used = share(pull);
        if (!blob.isWhole()) {
            pull.originFailure().ifPresent(originReads::failed);
        }
        return used;
    }

    private Set<MemberId> share(SwarmPull pull) throws IOException, InterruptedException {
        shared = pull;
        return pull.download();
    }

    /** The swarm of a download that began without one: with members that have come since, or with this node as the only puller and the home. */
    private final class LateSwarm implements OriginPull.Successor {
        @Override
        public boolean isReady(boolean needsMoreStreams) {
            return shared == null
                    && repository().isPresent()
                    && (hasSwarm()
                            || (needsMoreStreams
                                    && engine.client().isAlone()
                                    && engine.client().isHome(trace.digest())));
        }

        @Override
        public void takeOver(long sizeBytes, StreamLimit.Share streams) throws IOException, InterruptedException {
            PullPlan plan = new PullPlan(
                    List.of(),
                    choice::inGoodStanding,
                    SwarmAttempt.this::repository,
                    true,
                    PullPlan.Fallback.NONE,
                    Optional.of(new PullPlan.Handover(sizeBytes, streams, engine.client()::isPresent)));
            if (!share(new SwarmPull(engine, plan, blob, evidence, trace)).isEmpty()) {
                blob.goOnWithOthers(); // members have joined meanwhile, so the origin is not the only source
            }
        }
    }

    private SwarmPull pull(List<Holder> holders, boolean isShared, PullPlan.Fallback fallback) {
        progressNanos = engine.timeouts().clock().getAsLong();
        PullPlan plan = new PullPlan(holders, this::currentHolders, this::repository, isShared, fallback);
        return new SwarmPull(engine, plan, blob, evidence, trace);
    }

    /** Includes holders that asked to be spared once the other sources are silent. Polled by the download thread. */
    private List<Holder> currentHolders() {
        long nowNanos = engine.timeouts().clock().getAsLong();
        long bytes = blob.partial().map(PartialBlob::presentBytes).orElse(0L);
        if (bytes != presentBytes) {
            presentBytes = bytes;
            progressNanos = nowNanos;
        }
        return nowNanos - progressNanos < engine.timeouts().nanos(Wait.SILENCE)
                ? choice.inGoodStanding()
                : choice.withSpared();
    }

    /** The origin from which the swarm reads ranges. Manifests have none. */
    private Optional<Source> repository() {
        return origins.get(0)
                .filter(request -> request.kind() == ContentKind.BLOB)
                .flatMap(BlobRequest::source)
                .flatMap(Source::known);
    }

    /** Writes a manifest or a small blob that its home has sent. */
    private void write(Inline fromHome) throws StoreFull, IOException {
        long length = fromHome.bytes().length;
        PartialBlob partial = blob.open(length);
        blob.mediaType(fromHome.mediaType());
        if (length > 0) {
            partial.write(0, ByteBuffer.wrap(fromHome.bytes()));
            partial.received(new ByteRange(0, length));
        }
        blob.received();
    }

    /** Lets the next attempt take part in the swarm again. */
    void startOver() {
        shared = null;
    }

    /** Leaves the swarm, because the download has ended or restarts from scratch. */
    void leave(boolean verified) {
        SwarmPull running = shared;
        if (running != null) {
            try {
                running.over(verified);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
