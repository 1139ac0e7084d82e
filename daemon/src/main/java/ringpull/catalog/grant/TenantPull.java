package ringpull.catalog.grant;

import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import ringpull.catalog.image.Image;
import ringpull.catalog.image.ImageFailed;
import ringpull.catalog.image.Images;
import ringpull.catalog.image.PartProgress;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Source;
import ringpull.core.limits.Tasks;
import ringpull.core.manifest.ImagePart;
import ringpull.core.manifest.Platform;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Delivery;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.TenantAccess;

/**
 * Pulls an artifact for one tenant: a Pod or an ordinary user. The registry must grant the manifests and each blob to it, also if they are stored already:
 * the node may have used credentials of its own, and a manifest can name any digest. What a trusted registry grants anonymously is public.
 * The rest is private to its registry, which must therefore deliver it: a tenant's own could confirm any digest. Once {@link #manifests} has returned, several threads may request layers.
 */
public final class TenantPull implements AutoCloseable {
    private static final int QUESTIONS_AT_ONCE = 8;

    /** An older token may have expired, so a download starts or continues with a new one. */
    private static final Duration TOKEN_LIFETIME_MIN = Duration.ofSeconds(50);

    private static final int LOGINS_MAX = 100;

    private final Services services;
    private final ImageName name;
    private final String dockerConfig;
    private final List<GrantedBlob> opened = new ArrayList<>();
    private final boolean isUser;
    private volatile String authorization = "";
    private volatile long loggedInNanos;
    private boolean usesSecret;
    private boolean isPrivate;

    /** @param blobs those that clients get without a grant */
    public record Services(TenantAccess registries, PrivateImages privateImages, PublicBlobs blobs, Images images) {}

    /** @param dockerConfig the tenant's pull secret; may be empty */
    public TenantPull(Services services, ImageName name, String dockerConfig, boolean isUser) {
        this.isUser = isUser;
        this.services = services;
        this.name = name;
        this.dockerConfig = dockerConfig;
        this.isPrivate = !services.blobs.isTrusted(name.source().wireHost());
    }

    /** Like {@link Images#pullManifests}. */
    public Images.Pulled manifests(Optional<Platform> platform, Consumer<PartProgress> progress)
            throws OriginException, ImageFailed, InterruptedException {
        Digest root;
        try {
            root = logIn();
        } catch (OriginException.Denied | OriginException.NotFound | OriginException.Busy e) {
            if (dockerConfig.isEmpty()) {
                throw e;
            }
            usesSecret = true;
            isPrivate = true;
            root = logIn();
        }
        return services.images.pullManifestsFrom(this::deliver, name, root, platform, progress);
    }

    /** Adds advice for the user, or for the Pod's author. */
    public ImageFailed explain(OriginException failure) {
        String credential = isUser
                ? "your login from docker login or podman login (for a Slurm job, from enroot's .credentials)"
                : "the pull secret in the volume's nodePublishSecretRef";
        String remedy = isUser
                ? "log in with docker login or podman login. Credential helpers are not run, so name a file with the"
                        + " login in REGISTRY_AUTH_FILE if you use one. A Slurm job uses enroot's .credentials"
                : "name a pull secret in the volume's nodePublishSecretRef";
        String advice = dockerConfig.isEmpty()
                ? ". If the artifact is private, " + remedy
                : ". Check the name, and " + credential;
        boolean isRefusal = failure instanceof OriginException.Denied || failure instanceof OriginException.NotFound;
        return new ImageFailed(failure.reason(), failure.getMessage() + (isRefusal ? advice : ""));
    }

    /** The header that the registry has accepted, if the artifact is private. */
    public Optional<String> authorization() {
        return Optional.of(authorization).filter(_ -> usesSecret);
    }

    /** Returns the digest that the name resolves to. */
    private Digest logIn() throws OriginException, InterruptedException {
        loggedInNanos = System.nanoTime();
        authorization = services.registries.logIn(name.repository(), name.reference(), usesSecret ? dockerConfig : "");
        return grant(ContentKind.MANIFEST, name.reference()).digest();
    }

    private Grant grant(ContentKind kind, String reference) throws OriginException, InterruptedException {
        Origin.TagAnswer found = services.registries.confirm(name.repository(), kind, reference, authorization);
        return AccessGrants.checked(name.repository(), kind, reference, found, authorization);
    }

    private Delivery deliver(BlobRequest request) throws InterruptedException {
        try {
            Grant grant = grant(request.kind(), request.digest().toString());
            if (!isPrivate) {
                return services.blobs.deliver(request);
            }
            opened.add(services.privateImages.open(grant));
            return opened.getLast().deliver(request);
        } catch (OriginException e) {
            return new Delivery.Nowhere(e.reason(), String.valueOf(e.getMessage()));
        }
    }

    /** The image's parts under their names in the store. */
    public List<ImagePart> stored(Image image) {
        return image.parts().stream()
                .filter(part -> !part.foreign())
                .map(this::stored)
                .toList();
    }

    private ImagePart stored(ImagePart part) {
        if (!isPrivate) {
            return part;
        }
        Grant unverified = new Grant(name.source(), ContentKind.BLOB, part.digest(), "", part.sizeBytes(), "");
        return new ImagePart(
                services.privateImages.name(unverified),
                part.sizeBytes(),
                part.mediaType(),
                part.role(),
                part.platform(),
                false);
    }

    /** Like {@link Images#pullLayers}. Downloads nothing unless all are granted. */
    public Images.Pulled layers(Images.Pulled manifests, Consumer<PartProgress> progress)
            throws OriginException, InterruptedException {
        List<ImagePart> layers = manifests.image().parts().stream()
                .filter(part -> !part.foreign()
                        && (part.role() == ImagePart.Role.CONFIG || part.role() == ImagePart.Role.LAYER))
                .toList();
        for (int logins = 1; ; logins++) {
            if (isTokenOld()) {
                var _ = logIn();
            }
            List<PartProgress> ended = services.images.pull(granted(layers), progress);
            if (!(isPrivate && isTokenOld())
                    || logins == LOGINS_MAX
                    || ended.stream().noneMatch(end -> end.state() == PartProgress.State.FAILED)) {
                return new Images.Pulled(manifests.image(), ended);
            }
        }
    }

    /** Requests one blob that will not be stored. Returns its name in the store, and its source. */
    public Map.Entry<ImagePart, Source> grant(ImagePart layer) throws OriginException, InterruptedException {
        if (isTokenOld()) {
            var _ = logIn();
        }
        return granted(List.of(layer)).entrySet().iterator().next();
    }

    private boolean isTokenOld() {
        return System.nanoTime() - loggedInNanos > TOKEN_LIFETIME_MIN.toNanos();
    }

    private Map<ImagePart, Source> granted(List<ImagePart> layers) throws OriginException, InterruptedException {
        List<Grant> grants = Tasks.results(
                Tasks.inParallel(
                        "tenant",
                        QUESTIONS_AT_ONCE,
                        layers,
                        part -> () -> grant(ContentKind.BLOB, part.digest().toString())),
                e -> switch (e) {
                    case OriginException refusal -> refusal;
                    default -> throw new IllegalStateException("internal error during a pull", e);
                });
        Map<ImagePart, Source> sources = new LinkedHashMap<>();
        for (int i = 0; i < layers.size(); i++) {
            sources.put(stored(layers.get(i)), isPrivate ? grants.get(i) : name.source());
        }
        return sources;
    }

    @Override
    public void close() {
        opened.forEach(GrantedBlob::close);
    }
}
