package ringpull.fetch.source;

import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import ringpull.cluster.blame.PendingEvidence;
import ringpull.cluster.blame.Reputation;
import ringpull.cluster.blame.Suspects;
import ringpull.cluster.home.HomeAnswers;
import ringpull.cluster.ring.Holders;
import ringpull.cluster.ring.Holders.Holder;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.Restriction;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.OriginReason;
import ringpull.core.blob.Source;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.manifest.ManifestJson;
import ringpull.core.trace.OriginCause;
import ringpull.fetch.BlobRequest;

/** Selects the holders from which one blob is requested. Thread-safe. */
public final class HolderChoice {
    private final BlobRequest request;
    private final Holders ring;
    private final Suspects suspects;
    private final Reputation reputation;
    private final ManifestSizes named;
    private final Timeouts timeouts;
    private volatile boolean hasSearchTimedOut;

    public HolderChoice(
            BlobRequest request, Holders ring, PendingEvidence cases, ManifestSizes named, Timeouts timeouts) {
        this.timeouts = timeouts;
        this.request = request;
        this.ring = ring;
        this.suspects = cases.suspects();
        this.reputation = cases.reputation();
        this.named = named;
    }

    /** All members that announce the blob. A provisional name has no holders, because nothing would verify their bytes. */
    public List<Holder> announced() {
        return request.digest().isProvisional() ? List.of() : ring.holders(request.digest());
    }

    /** Asks other members for holders, if this node knows none and may have missed some. Blocks. */
    public HolderChoice search() {
        if (!request.digest().isProvisional()) {
            long startNanos = System.nanoTime(); // the ring waits in real time
            var _ = ring.find(
                    request.digest(), request.source().flatMap(Source::known).isPresent());
            hasSearchTimedOut = System.nanoTime() - startNanos >= timeouts.nanos(Wait.HOLDER_SEARCH);
        }
        return this;
    }

    /** Why no holder is tried before the origin. If one is, only the swarm can tell why it was not enough. */
    public OriginCause whyNone() {
        if (announced().isEmpty()) {
            return hasSearchTimedOut ? new OriginCause(OriginReason.SEARCH_TIMEOUT) : OriginCause.NO_HOLDER;
        }
        if (!inGoodStanding().isEmpty()) {
            return OriginCause.NO_HOLDER;
        }
        List<Holder> paused = withSpared();
        return paused.isEmpty() ? avoided() : cause(OriginReason.PAUSED_HOLDER, paused);
    }

    /** The cause if the holders are not trusted for this blob. */
    public OriginCause avoided() {
        List<Holder> all = announced();
        return all.isEmpty() ? OriginCause.NO_HOLDER : cause(OriginReason.AVOIDED_HOLDER, all);
    }

    private static OriginCause cause(OriginReason reason, List<Holder> holders) {
        return new OriginCause(
                reason, holders.stream().map(holder -> holder.member().name()).toList());
    }

    private Stream<Holder> asked() {
        return announced().stream()
                .filter(holder -> !isSuspect(holder))
                .filter(holder -> !reputation.isQuarantined(holder.member().id()))
                .filter(holder -> request.digest().canHave(holder.sizeBytes()) && holder.sizeBytes() <= bytesMax())
                .sorted(Comparator.comparingInt(holder -> ring.distance(holder.member())));
    }

    /**
     * The order in which to try the holders, nearest first. Suspects, quarantined members and holders that announce an
     * impossible size are excluded.
     */
    public SourceOrder order() {
        List<Holder> asked = asked().toList();
        List<Holder> first = preferred(asked);
        Set<Holder> chosen = new HashSet<>(first);
        return new SourceOrder(
                first, asked.stream().filter(holder -> !chosen.contains(holder)).toList(), named.of(request.digest()));
    }

    /** The holders in good standing, nearest first, except those that are spared for their {@link Restriction}. */
    public List<Holder> inGoodStanding() {
        return preferred(asked().toList());
    }

    /** The holders that {@link #inGoodStanding} omits only to spare them. */
    public List<Holder> sparedForParts() {
        Set<Holder> preferred = new HashSet<>(inGoodStanding());
        return withSpared().stream()
                .filter(holder -> !preferred.contains(holder))
                .toList();
    }

    /** As {@link #inGoodStanding}, including those that are spared. */
    public List<Holder> withSpared() {
        return asked().filter(this::standsWell).toList();
    }

    private boolean standsWell(Holder holder) {
        return reputation.standing(holder.member().id()).isEmpty();
    }

    private List<Holder> preferred(List<Holder> nearestFirst) {
        Set<MemberId> paused = ring.with(Restriction.PAUSED);
        Set<MemberId> pressed = ring.with(Restriction.PRESSURE);
        List<Holder> well = nearestFirst.stream().filter(this::standsWell).toList();
        List<Holder> active = well.stream()
                .filter(holder -> !paused.contains(holder.member().id()))
                .toList();
        boolean hasOrigin = request.source().flatMap(Source::known).isPresent();
        // A small blob would cost its home more than its holder.
        if (active.isEmpty()
                && (!hasOrigin || well.stream().allMatch(holder -> holder.sizeBytes() <= HomeAnswers.SMALL_BYTES))) {
            return well;
        }
        if (active.stream().noneMatch(holder -> pressed.contains(holder.member().id()))) {
            return active;
        }
        // If the idle holder is gone, the origin is asked before the spared one. So a holder that may be gone spares no
        // other.
        Set<MemberId> unreliable = new HashSet<>(ring.suspected());
        unreliable.addAll(ring.with(Restriction.CORDONED));
        int nearestIdle = active.stream()
                .filter(holder -> !pressed.contains(holder.member().id()))
                .filter(holder -> !unreliable.contains(holder.member().id()))
                .mapToInt(holder -> ring.distance(holder.member()))
                .findFirst()
                .orElse(Integer.MAX_VALUE);
        return active.stream()
                .filter(holder ->
                        !pressed.contains(holder.member().id()) || ring.distance(holder.member()) < nearestIdle)
                .toList();
    }

    private long bytesMax() {
        return switch (request.kind()) {
            case MANIFEST -> ManifestJson.BYTES_MAX;
            case BLOB -> Chunk.BLOB_BYTES_MAX;
        };
    }

    /** Whether this holder is suspected of having sent wrong bytes or announced a wrong size for this blob. */
    public boolean isSuspect(Holder holder) {
        return suspects.contains(request.digest(), holder.member().id());
    }
}
