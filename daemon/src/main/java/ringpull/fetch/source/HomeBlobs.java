package ringpull.fetch.source;

import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.concurrent.Executor;
import ringpull.cluster.home.HomeAnswers.ImagePart;
import ringpull.cluster.home.HomeAnswers.Inline;
import ringpull.cluster.home.SmallBlobs;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.Source;
import ringpull.core.blob.Verification;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.BlobTrace;
import ringpull.core.trace.OriginCause;
import ringpull.core.trace.Transfer;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.swarm.SwarmClient;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.RequestKind;

/**
 * Requests manifests and small blobs from a home, which returns each in a single message. The first choice is the home of the image's
 * name, so that only one member has to connect to the registry and log in. Thread-safe.
 */
public final class HomeBlobs {
    private final SwarmClient swarmClient;
    private final SmallBlobs own;
    private final ManifestSizes known;
    private final Origin origin;
    private final Executor threads;

    /**
     * @param own reads the small blobs for which this node is the home
     * @param known identifies small blobs by the sizes in manifests
     */
    public HomeBlobs(SwarmClient swarmClient, SmallBlobs own, ManifestSizes known, Origin origin, Executor threads) {
        this.swarmClient = swarmClient;
        this.own = own;
        this.known = known;
        this.origin = origin;
        this.threads = threads;
    }

    /** Whether the blob is a manifest or is known to be small, so that its home can return it in one message. */
    public boolean mayServe(BlobRequest request) {
        return request.kind() == ContentKind.MANIFEST || known.isSmall(request.digest());
    }

    /**
     * Returns the blob's bytes, or empty if its home does not provide them. They are already verified, so no source has
     * to be blamed for them later.
     *
     * @param request must name a repository
     * @throws OriginException if the home has met a pause that applies to this node too
     */
    public Optional<Inline> ask(BlobRequest request, BlobTrace trace) throws OriginException, InterruptedException {
        Optional<Inline> blob = askHomes(request, trace);
        if (blob.isEmpty()) {
            requireUnpaused(request);
        }
        return blob;
    }

    private void requireUnpaused(BlobRequest request) throws OriginException {
        Optional<OriginException> pause = swarmClient
                .homes()
                .pauses()
                .current(RequestKind.content(request.source().orElseThrow(), request.kind(), request.digest()));
        if (pause.isPresent()) {
            throw pause.get();
        }
    }

    private Optional<Inline> askHomes(BlobRequest request, BlobTrace trace) throws InterruptedException {
        Digest digest = request.digest();
        Source source = request.source().orElseThrow();
        return switch (swarmClient.homes().imagePart(digest, request.kind(), source)) {
            case ImagePart.Sent(Inline blob, boolean isFirst) -> {
                if (isFirst) {
                    logInMeanwhile(source, request.kind(), digest);
                }
                yield received(digest, blob, trace);
            }
            case ImagePart.NotSent.OWN -> {
                Optional<Inline> read = readAsHome(digest, request.kind(), source, trace);
                yield read.isPresent() || swarmClient.isHome(digest)
                        ? read
                        : askHomeOfDigest(digest, request.kind(), source, trace);
            }
            case ImagePart.NotSent.DECLINED -> askHomeOfDigest(digest, request.kind(), source, trace);
            case ImagePart.NotSent.TIMED_OUT -> Optional.empty();
        };
    }

    /** The image is new to the ring, so this node will read its layers from the registry. The rest of a crowd may never do that. */
    private void logInMeanwhile(Source source, ContentKind kind, Digest digest) {
        threads.execute(() -> {
            try {
                origin.logInAhead(source, kind, digest);
            } catch (OriginException e) {
                // The request for a layer tries again, and reports the cause.
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        });
    }

    private Optional<Inline> askHomeOfDigest(Digest digest, ContentKind kind, Source source, BlobTrace trace)
            throws InterruptedException {
        if (kind == ContentKind.BLOB && swarmClient.isHome(digest)) {
            return readAsHome(digest, kind, source, trace);
        }
        Optional<Inline> fromHome = kind == ContentKind.MANIFEST
                ? swarmClient.homes().manifest(digest, source)
                : swarmClient.homes().small(digest, source);
        return fromHome.flatMap(blob -> received(digest, blob, trace));
    }

    private Optional<Inline> readAsHome(Digest digest, ContentKind kind, Source source, BlobTrace trace)
            throws InterruptedException {
        Optional<Inline> read = own.read(digest, kind, source);
        Transfer.Route route = new Transfer.Route(source.wireHost(), Optional.of(OriginCause.NO_HOLDER));
        read.ifPresent(blob -> trace.sources().show(route, blob.bytes().length));
        return read;
    }

    private static Optional<Inline> received(Digest digest, Inline blob, BlobTrace trace) {
        int bytes = blob.bytes().length;
        trace.received(Meters.Source.PEER, "home", bytes);
        trace.meters().carried("inline", "", bytes);
        trace.note("peer", "home", bytes, "sent by its home");
        return isVerified(digest, blob.bytes(), trace) ? Optional.of(blob) : Optional.empty();
    }

    private static boolean isVerified(Digest digest, byte[] bytes, BlobTrace trace) {
        try {
            Verification.of(digest, ByteBuffer.wrap(bytes));
            return true;
        } catch (DigestMismatch e) {
            trace.fallback("home", "it sent wrong data");
            return false;
        }
    }
}
