package ringpull.fetch;

import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.cluster.blame.PendingEvidence;
import ringpull.cluster.blame.Reputation;
import ringpull.cluster.blame.Suspects;
import ringpull.cluster.ring.Holders;
import ringpull.cluster.ring.Holders.Holder;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.PrivateTail;
import ringpull.core.manifest.ManifestJson;

/** Selects the holders from which one blob is requested. Thread-safe. */
final class HolderChoice {
    private final BlobRequest request;
    private final Holders ring;
    private final Suspects suspects;
    private final Reputation reputation;
    private final ManifestSizes named;

    HolderChoice(BlobRequest request, Holders ring, PendingEvidence cases, ManifestSizes named) {
        this.request = request;
        this.ring = ring;
        this.suspects = cases.suspects();
        this.reputation = cases.reputation();
        this.named = named;
    }

    /** All members that announce the blob. */
    List<Holder> announced() {
        return ring.holders(request.digest());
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
    SourceOrder order() {
        Map<Boolean, List<Holder>> standWell = asked().collect(Collectors.partitioningBy(
                holder -> reputation.standing(holder.member().id()).isEmpty()));
        return new SourceOrder(
                standWell.getOrDefault(true, List.of()),
                standWell.getOrDefault(false, List.of()),
                named.of(request.digest()));
    }

    /** The holders in good standing, nearest first. */
    List<Holder> inGoodStanding() {
        return asked().filter(
                        holder -> reputation.standing(holder.member().id()).isEmpty())
                .toList();
    }

    private long bytesMax() {
        return switch (request.kind()) {
            case MANIFEST -> ManifestJson.BYTES_MAX;
            case BLOB -> Chunk.BLOB_BYTES_MAX;
        };
    }

    /**
     * The holders in good standing, nearest first. Excludes those whose blob may end in a {@link PrivateTail},
     * because reading a part does not reveal how the blob ends.
     */
    List<Holder> trustedForParts() {
        return inGoodStanding().stream()
                .filter(holder -> !mayOfferPrivateBlob(holder))
                .toList();
    }

    private boolean mayOfferPrivateBlob(Holder holder) {
        return PrivateTail.isPossible(holder.sizeBytes())
                && !holder.member().transports().contains(Holders.PRIVATE_TRANSPORT)
                && ring.mayOfferPrivateBlobs();
    }

    /** Whether this holder is suspected of having sent wrong bytes or announced a wrong size for this blob. */
    boolean isSuspect(Holder holder) {
        return suspects.contains(request.digest(), holder.member().id());
    }
}
