package ringpull.api.mirror.registry;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import ringpull.api.mirror.exchange.Exchange;
import ringpull.api.mirror.exchange.Refusal;
import ringpull.api.mirror.registry.ApiRequest.Target;
import ringpull.catalog.image.ManifestReader;
import ringpull.catalog.image.PullFailed;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Source;
import ringpull.core.limits.Caches;
import ringpull.core.manifest.ContentPart;
import ringpull.core.manifest.MalformedManifest;
import ringpull.core.manifest.ManifestJson;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Blobs;

/**
 * The pulls of podman, CRI-O, skopeo and buildah. They choose between the mirror and the registry at their first manifest, and fail at any
 * later error. So this node declines that manifest if it probably cannot finish the pull, and keeps them waiting afterwards. Thread-safe.
 */
public final class PodmanPulls {
    /** A platform's manifest and the signatures are requested right after the first manifest. */
    private static final Duration FURTHER_MANIFESTS = Duration.ofSeconds(30);

    private static final int REPOSITORIES_MAX = 1_024;
    private static final int PLATFORMS_MAX = 32;

    private final Set<Source> begun;
    private final BooleanSupplier isStopping;

    public PodmanPulls(InstantSource clock, BooleanSupplier isStopping) {
        this.begun = Caches.set(REPOSITORIES_MAX, FURTHER_MANIFESTS, clock);
        this.isStopping = isStopping;
    }

    /** Whether the client has already chosen this mirror. */
    boolean continuesPull(Target target) {
        return switch (target) {
            case Target.ByDigest(BlobRequest blob) ->
                blob.kind() == ContentKind.BLOB
                        || blob.source().filter(begun::contains).isPresent();
            case Target.ByTag(ImageName tag) -> tag.reference().startsWith("sha256-") && begun.contains(tag.source());
            case Target.Ping _, Target.OfList _ -> false;
        };
    }

    /** Records that a client is about to receive its first manifest. */
    void begin(Source repository) {
        begun.add(repository);
    }

    /** The client gets an error instead, and turns to the registry. */
    void cancel(Source repository) {
        begun.remove(repository);
    }

    void checkNotStopping() throws Refusal {
        if (isStopping.getAsBoolean()) {
            throw Refusal.ofRepository(
                    Reason.STOPPED, "the daemon is stopping, and this client could not resume elsewhere");
        }
    }

    /**
     * Declines an image that the ring cannot deliver while the registry does not answer this node.
     *
     * @param outage what has failed
     */
    static void checkComplete(Exchange exchange, Digest root, String outage) throws Refusal, InterruptedException {
        // After a timeout the client gets the manifest, because the registry is probably down for it too.
        if (!exchange.inTime("mirror-complete", Refusal.class, () -> isComplete(exchange, root, true))
                .orElse(true)) {
            throw Refusal.failed(Reason.UNREACHABLE, "the ring lacks a part of this image, and " + outage);
        }
    }

    /** The request does not name the client's platform, so any complete one counts. */
    private static boolean isComplete(Exchange exchange, Digest manifest, boolean isRoot) throws InterruptedException {
        Blobs blobs = exchange.context().blobs();
        ManifestJson.Parsed parsed;
        try {
            byte[] json = new ManifestReader(blobs, exchange.context().timeouts()).bytes(manifest, Source.RING_ONLY);
            parsed = ManifestJson.parse(manifest, ByteBuffer.wrap(json), "");
        } catch (PullFailed | MalformedManifest e) {
            return isRoot; // the response for the manifest itself has the cause
        }
        return switch (parsed) {
            case ManifestJson.Parsed.Manifest(ContentPart config, var layers) ->
                areHeld(Stream.concat(Stream.of(config), layers.stream()), blobs);
            case ManifestJson.Parsed.Artifact(var parts) -> areHeld(parts.stream(), blobs);
            case ManifestJson.Parsed.Index(var children) -> {
                for (ManifestJson.Child child : children.subList(0, Math.min(children.size(), PLATFORMS_MAX))) {
                    if (!isRoot || isComplete(exchange, child.digest(), false)) {
                        yield true;
                    }
                }
                yield children.isEmpty();
            }
        };
    }

    private static boolean areHeld(Stream<ContentPart> parts, Blobs blobs) {
        return parts.allMatch(part -> part.foreign() || part.sizeBytes() == 0 || blobs.isHeld(part.digest()));
    }
}
