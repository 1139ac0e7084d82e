package ringpull.catalog.resolve;

import java.time.Duration;
import java.util.Optional;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.catalog.grant.TenantPull;
import ringpull.catalog.hub.Hub;
import ringpull.catalog.hub.ModelFiles;
import ringpull.catalog.image.ContentPulls;
import ringpull.catalog.image.Image;
import ringpull.catalog.image.PullFailed;
import ringpull.catalog.signature.Signatures;
import ringpull.catalog.url.UrlFiles;
import ringpull.cluster.ring.Holders;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Reference;
import ringpull.core.blob.Repository;
import ringpull.core.config.PublishedPatterns;
import ringpull.core.manifest.Platform;
import ringpull.origin.share.Shares;
import ringpull.store.BlobStore;

/**
 * Says what a name consists of, and whether the caller may have it. Commands, volumes and prefetching get content only through
 * {@link #resolve}, so its resolvers are where signature policies and a Pod's rights apply. Blocks. Thread-safe.
 */
public final class Catalog {
    private static final Logger log = LoggerFactory.getLogger(Catalog.class);

    private final Abbreviations abbreviations;
    private final ImageResolver images;
    private final ModelResolver models;
    private final PublishedModels published;
    private final UrlResolver urls;
    private final ShareResolver shares;
    private final BlobResolver blobs;
    private final UrlFiles urlFiles;

    /**
     * The components that resolvers use.
     *
     * @param signatures empty if the configuration has no policy
     * @param newHolderWait how long another member's announcement may take; zero if there is no other member
     * @param published the names that stand in for models of the hub
     */
    public record Services(
            BlobStore store,
            Holders ring,
            ContentPulls pulls,
            Hub hub,
            UrlFiles urls,
            Shares shares,
            Supplier<TenantPull.Services> tenants,
            Optional<Signatures> signatures,
            Supplier<Duration> newHolderWait,
            PublishedPatterns published) {}

    public Catalog(Services services, Abbreviations abbreviations) {
        this.abbreviations = abbreviations;
        this.images = new ImageResolver(services);
        this.published = new PublishedModels(services, images, abbreviations);
        this.models = new ModelResolver(services, published);
        this.urls = new UrlResolver(services);
        this.shares = new ShareResolver(services.shares());
        this.blobs = new BlobResolver(services, images);
        this.urlFiles = services.urls();
    }

    /** Downloads manifests, file lists and signatures, but no layer or file. The caller closes the result. */
    public Resolved resolve(Reference reference, Caller caller) throws PullFailed, InterruptedException {
        // Abbreviations would tell a tenant what else is on this node.
        Reference whole = switch (caller.identity()) {
            case CallerIdentity.User _ -> ofUser(reference);
            case CallerIdentity.Pod _ -> reference;
            case CallerIdentity.Node _ -> complete(reference);
        };
        return parsed(() -> switch (whole) {
            case Reference.Image image -> images.resolve(image, caller);
            case Reference.Published name -> images.resolve(name.name(), caller);
            case Reference.Model model -> models.resolve(model, caller);
            case Reference.Url _, Reference.Bucket _ -> urls.resolve(whole, caller);
            case Reference.Shared shared -> shares.resolve(shared, caller);
            case Reference.Blob blob -> blobs.resolve(blob, caller);
            case Reference.Added _ -> throw new PullFailed(Reason.NAME_INVALID, "a Pod cannot name a path on the node");
            case Reference.Other other -> throw unsupported(other.scheme());
        });
    }

    /** Refuses the names that only the ring resolves. They would tell an ordinary user a digest, which is the right to read. */
    public static Reference ofUser(Reference reference) throws PullFailed {
        boolean isOpen = switch (reference) {
            case Reference.Image image -> imageName(image.text()).source() instanceof Repository;
            case Reference.Model _, Reference.Url _, Reference.Bucket _, Reference.Shared _, Reference.Blob _ -> true;
            case Reference.Published _, Reference.Added _ -> false;
            case Reference.Other other -> throw unsupported(other.scheme());
        };
        if (!isOpen) {
            throw new PullFailed(
                    Reason.FORBIDDEN,
                    "only administrators can use this kind of name: write an image's name, hf://org/model,"
                            + " s3://bucket/key or a URL, or ask an administrator for the digest");
        }
        return reference;
    }

    /** Refuses an abbreviated digest. */
    public static Digest wholeDigest(Reference.Blob blob) throws PullFailed {
        return parsed(() -> blob.digest()
                .whole()
                .orElseThrow(() -> new PullFailed(Reason.NAME_INVALID, "give all 64 hex digits of " + blob.digest())));
    }

    /** Uses what the caller has written, and throws {@link IllegalArgumentException} if that is malformed. */
    public interface Step<T, E extends Exception> {
        T run() throws PullFailed, E;
    }

    /** Runs a step, and reports a malformed name as such. */
    public static <T, E extends Exception> T parsed(Step<T, E> step) throws PullFailed, E {
        return parsed("", step);
    }

    private static <T, E extends Exception> T parsed(String prefix, Step<T, E> step) throws PullFailed, E {
        try {
            return step.run();
        } catch (IllegalArgumentException e) {
            log.debug("a name is refused as malformed", e);
            throw new PullFailed(Reason.NAME_INVALID, prefix + e.getMessage());
        }
    }

    private static PullFailed unsupported(String scheme) {

        return new PullFailed(
                Reason.NAME_INVALID,
                "names with " + scheme
                        + ":// are not supported: write an image's name, hf://org/model, s3://bucket/key, a URL,"
                        + " ring://NAME or a digest");
    }

    /** Resolves the published names that are served as models. */
    public PublishedModels publishedModels() {
        return published;
    }

    /** Downloads what {@link Resolved.Web} names. */
    public UrlFiles urlFiles() {
        return urlFiles;
    }

    /** See {@link Abbreviations#complete}. */
    public Reference complete(Reference reference) throws PullFailed, InterruptedException {
        return parsed(() -> abbreviations.complete(reference));
    }

    /** See {@link Abbreviations#digest}. */
    public Digest digest(Reference.Blob blob) throws PullFailed {
        return parsed(() -> abbreviations.digest(blob));
    }

    /**
     * Lists a model for a query that gives out no file, so no policy applies.
     *
     * @param hubToken may be empty
     */
    public ModelFiles describe(Reference.Model model, String hubToken) throws PullFailed, InterruptedException {
        return parsed(() -> models.describe(model, hubToken));
    }

    /**
     * Lists an image for an administrator's query. If the registry refuses both this node and the login, the tag stands for the version
     * that a client last pulled on this node.
     */
    public Image describe(ImageName name, Optional<Platform> platform, CallerIdentity.Node identity)
            throws PullFailed, InterruptedException {
        try {
            return images.describe(name, platform, identity);
        } catch (PullFailed e) {
            if (!ImageResolver.mayBePrivate(name, e) || !ImageName.isTag(name.reference())) {
                throw e;
            }
            String version = abbreviations.recorded(name.toString()).findFirst().orElseThrow(() -> e);
            try {
                Image pulled =
                        images.describe(new ImageName(name.source(), version), platform, new CallerIdentity.Node(""));
                return new Image(name, pulled.root(), Optional.empty(), pulled.parts());
            } catch (PullFailed _) {
                throw e;
            }
        }
    }

    /**
     * What an image's name resolves to.
     *
     * @param authorization the header that the registry has accepted, if the image is private
     * @param warning present if the registry's last answer is used
     */
    public record Root(Digest digest, Optional<String> authorization, Optional<String> warning) {
        @Override
        public String toString() {
            return digest.toString(); // without the credentials
        }
    }

    /** Resolves a name for an administrator's check of its signature, so no policy applies. */
    public Root root(ImageName name, Optional<Platform> platform, CallerIdentity.Node identity)
            throws PullFailed, InterruptedException {
        return images.root(name, platform, identity);
    }

    /** Lists an image as its registry shows it to anonymous clients. No policy applies, as for a model. */
    public Image describePublic(Reference.Image image, Optional<Platform> platform)
            throws PullFailed, InterruptedException {
        return images.describePublic(imageName(image.text()), platform);
    }

    /** @throws PullFailed if the text, which has no other form, is not an image's name either */
    public static ImageName imageName(String text) throws PullFailed {
        return parsed(
                "neither a digest (sha256:<64 hex digits>) nor an image reference: ", () -> ImageName.parse(text));
    }
}
