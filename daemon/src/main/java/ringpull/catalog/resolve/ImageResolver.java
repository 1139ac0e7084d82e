package ringpull.catalog.resolve;

import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import ringpull.catalog.grant.TenantPull;
import ringpull.catalog.image.ContentPulls;
import ringpull.catalog.image.Image;
import ringpull.catalog.image.PullFailed;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Reference;
import ringpull.core.blob.Repository;
import ringpull.core.manifest.Platform;
import ringpull.origin.NextStep;
import ringpull.origin.NextStep.Login;
import ringpull.origin.NextStep.Recorded;
import ringpull.origin.OriginException;

/** Resolves whatever has a manifest: images, artifacts, and published or added files. */
final class ImageResolver {
    private final Catalog.Services services;

    ImageResolver(Catalog.Services services) {
        this.services = services;
    }

    /** Nothing verifies the tag in {@code NAME:TAG@DIGEST}, so a tenant cannot record a version under it. */
    Resolved resolve(Reference.Image reference, Caller caller) throws PullFailed, InterruptedException {
        Resolved.Artifact image = resolve(Catalog.imageName(reference.text()), caller);
        return caller.identity().isTenant() ? image : image.listedAs(reference.listedName());
    }

    Resolved.Artifact resolve(ImageName name, Caller caller) throws PullFailed, InterruptedException {
        CallerIdentity identity = caller.identity();
        if (identity.isTenant() && name.source() instanceof Repository) {
            boolean isUser = identity instanceof CallerIdentity.User;
            return resolve(
                    new TenantPull(services.tenants().get(), name, identity.dockerConfig(), isUser, helper(identity)),
                    caller);
        }
        boolean isChecked = identity instanceof CallerIdentity.Node node && node.isChecked();
        return withLogins(
                name,
                identity,
                login -> admit(
                        services.pulls().pullManifests(name, caller.platform(), login, isChecked, caller.progress()),
                        Optional.empty(),
                        caller),
                pull -> resolve(pull, caller));
    }

    private static Login helper(CallerIdentity identity) {
        return identity.hasHelper() ? Login.AT_CLIENT : Login.NONE;
    }

    private interface AsNode<T> {
        T run(Login remaining) throws PullFailed, InterruptedException;
    }

    /** Closes the pull, or passes it on in its result. */
    private interface WithLogin<T> {
        T run(TenantPull pull) throws PullFailed, InterruptedException;
    }

    /** Tries this node's rights, then the administrator's login, and then the record that a rate limit has held back. */
    private <T> T withLogins(ImageName name, CallerIdentity identity, AsNode<T> asNode, WithLogin<T> withLogin)
            throws PullFailed, InterruptedException {
        if (identity.dockerConfig().isEmpty() || !(name.source() instanceof Repository)) {
            return asNode.run(helper(identity));
        }
        PullFailed ofNode;
        try {
            return asNode.run(Login.AT_CLIENT);
        } catch (PullFailed e) {
            if (!e.reply().permitsLogin()) {
                throw e;
            }
            ofNode = e;
        }
        TenantPull.Services tenants = services.tenants().get();
        boolean hasRecord = ofNode.reason() == Reason.BUSY && tenants.tags().hasRecord(name);
        try {
            return withLogin.run(new TenantPull(
                    tenants, name, identity.dockerConfig(), true, hasRecord ? Login.AT_CLIENT : Login.NONE));
        } catch (PullFailed e) {
            if (hasRecord && NextStep.after(e.reply(), helper(identity), Recorded.NAME) == NextStep.USE_RECORD) {
                return asNode.run(Login.NONE);
            }
            throw moreTelling(ofNode, e);
        }
    }

    /** An unusable login must not hide that a public image is missing. */
    private static PullFailed moreTelling(PullFailed ofNode, PullFailed ofLogin) {
        boolean hides = switch (ofLogin.reason()) {
            case DENIED -> ofNode.reason() == Reason.NOT_FOUND;
            case UNREACHABLE -> ofNode.reason() != Reason.DENIED;
            default -> false;
        };
        return hides
                ? ofNode.withAdvice(
                        "; with the login: " + ofLogin.withAdvice("").getMessage())
                : ofLogin;
    }

    private Resolved.Artifact resolve(TenantPull pull, Caller caller) throws PullFailed, InterruptedException {
        Resolved.Artifact admitted = null;
        try {
            admitted = admit(pull.manifests(caller.platform(), caller.progress()), Optional.of(pull), caller);
            return admitted;
        } catch (OriginException e) {
            throw pull.explain(e);
        } finally {
            if (admitted == null) {
                pull.close();
            }
        }
    }

    Image describePublic(ImageName name, Optional<Platform> platform) throws PullFailed, InterruptedException {
        try (TenantPull pull = new TenantPull(services.tenants().get(), name, "", true, Login.NONE)) {
            return pull.inspect(platform);
        } catch (OriginException e) {
            throw new PullFailed(e.reason(), e.getMessage() + " (ordinary users can list only public images)");
        }
    }

    Image describe(ImageName name, Optional<Platform> platform, CallerIdentity.Node identity)
            throws PullFailed, InterruptedException {
        return withLogins(
                name,
                identity,
                login -> services.pulls().inspect(name, platform, login),
                pull -> inspect(pull, platform));
    }

    Catalog.Root root(ImageName name, Optional<Platform> platform, CallerIdentity.Node identity)
            throws PullFailed, InterruptedException {
        return withLogins(
                name,
                identity,
                login -> root(services.pulls().describe(name, platform, login), Optional.empty()),
                pull -> root(inspect(pull, platform), pull.authorization()));
    }

    private static Catalog.Root root(Image image, Optional<String> authorization) {
        return new Catalog.Root(image.root(), authorization, staleness(image));
    }

    private static Image inspect(TenantPull pull, Optional<Platform> platform) throws PullFailed, InterruptedException {
        try (pull) {
            return pull.inspect(platform);
        } catch (OriginException e) {
            throw pull.explain(e);
        }
    }

    /** Some registries hide private content with 404. */
    static boolean mayBePrivate(ImageName name, PullFailed failure) {
        return name.source() instanceof Repository && failure.reason().isRefusal();
    }

    private Resolved.Artifact admit(ContentPulls.Pulled manifests, Optional<TenantPull> tenant, Caller caller)
            throws PullFailed, InterruptedException {
        Image image = manifests.image();
        if (services.signatures().isPresent()) {
            services.signatures()
                    .get()
                    .images()
                    .admit(image.name(), image.root(), caller.platform(), tenant.flatMap(TenantPull::authorization));
        }
        if (image.name().isPublished()) {
            services.tenants().get().blobs().notePublished(image.parts());
        }
        return new Resolved.Artifact(manifests, tenant, () -> notes(image), image.name());
    }

    private static Optional<String> staleness(Image image) {
        return image.earlier()
                .map(earlier -> image.name().isPublished()
                        ? "there may be a newer version: " + earlier.why()
                        : (ImageName.isTag(image.name().reference())
                                        ? "the tag may have moved since it was last resolved: "
                                        : "the image may have been withdrawn since it was last checked: ")
                                + earlier);
    }

    private List<String> notes(Image image) {
        Optional<String> signature =
                services.signatures().flatMap(policies -> policies.note(image.name(), image.root()));
        return Stream.concat(staleness(image).stream(), signature.stream()).toList();
    }
}
