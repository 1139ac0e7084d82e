package ringpull.catalog.resolve;

import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import ringpull.catalog.grant.TenantPull;
import ringpull.catalog.image.ContentPulls;
import ringpull.catalog.image.ContentPulls.Check;
import ringpull.catalog.image.Image;
import ringpull.catalog.image.PullFailed;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Reference;
import ringpull.core.blob.Repository;
import ringpull.core.manifest.Platform;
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
            TenantPull pull = new TenantPull(
                    services.tenants().get(), name, identity.dockerConfig(), identity instanceof CallerIdentity.User);
            if (identity.hasHelper()) {
                pull.endAtLimit();
            }
            return resolve(pull, caller);
        }
        String login = identity.dockerConfig();
        Check check = login.isEmpty() && !identity.hasHelper() ? Check.WITHOUT_LOGIN : Check.BEFORE_LOGIN;
        boolean isChecked = identity instanceof CallerIdentity.Node node && node.isChecked();
        try {
            return withFallback(name, login, () -> asNode(name, isChecked ? Check.DONE : check, caller), pull -> {
                if (services.tenants().get().tags().hasRecord(name)) {
                    pull.endAtLimit();
                }
                return resolve(pull, caller);
            });
        } catch (PullFailed e) {
            // The login has met the rate limit too, so the registry's last answer counts.
            if (e.reason() == Reason.BUSY
                    && check == Check.BEFORE_LOGIN
                    && !identity.hasHelper()
                    && services.tenants().get().tags().hasRecord(name)) {
                return asNode(name, Check.WITHOUT_LOGIN, caller);
            }
            throw e;
        }
    }

    private Resolved.Artifact asNode(ImageName name, Check check, Caller caller)
            throws PullFailed, InterruptedException {
        return admit(
                services.pulls().pullManifests(name, caller.platform(), check, caller.progress()),
                Optional.empty(),
                caller);
    }

    /** Closes the pull, or passes it on in its result. */
    private interface WithLogin<T> {
        T run(TenantPull pull) throws PullFailed, InterruptedException;
    }

    /** Tries with this node's rights, and after a refusal with the login, which may be empty. */
    private <T> T withFallback(
            ImageName name, String login, Catalog.Step<T, InterruptedException> asNode, WithLogin<T> withLogin)
            throws PullFailed, InterruptedException {
        try {
            return asNode.run();
        } catch (PullFailed refusal) {
            if (login.isEmpty()
                    || !(name.source() instanceof Repository)
                    || !refusal.reason().loginMayHelp()) {
                throw refusal;
            }
            try {
                return withLogin.run(new TenantPull(services.tenants().get(), name, login, true));
            } catch (PullFailed e) {
                // An unusable login must not hide that a public image is missing. But a refusal ends a pull that has
                // only met a rate limit so far, or the registry's last answer would count.
                boolean hides = switch (e.reason()) {
                    case DENIED -> refusal.reason() == Reason.NOT_FOUND;
                    case UNREACHABLE -> refusal.reason() != Reason.DENIED;
                    default -> false;
                };
                throw hides
                        ? refusal.withAdvice(
                                "; with the login: " + e.withAdvice("").getMessage())
                        : e;
            }
        }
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
        try (TenantPull pull = new TenantPull(services.tenants().get(), name, "", true)) {
            return pull.inspect(platform);
        } catch (OriginException e) {
            throw new PullFailed(e.reason(), e.getMessage() + " (ordinary users can list only public images)");
        }
    }

    /** @param dockerConfig the administrator's login; may be empty */
    Image describe(ImageName name, Optional<Platform> platform, String dockerConfig)
            throws PullFailed, InterruptedException {
        return withFallback(
                name, dockerConfig, () -> services.pulls().inspect(name, platform), pull -> inspect(pull, platform));
    }

    Catalog.Root root(ImageName name, Optional<Platform> platform, String dockerConfig)
            throws PullFailed, InterruptedException {
        return withFallback(
                name,
                dockerConfig,
                () -> new Catalog.Root(services.pulls().describe(name, platform).root(), Optional.empty()),
                pull -> new Catalog.Root(inspect(pull, platform).root(), pull.authorization()));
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
        return name.source() instanceof Repository
                && (failure.reason() == Reason.DENIED || failure.reason() == Reason.NOT_FOUND);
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
        return new Resolved.Artifact(manifests, tenant, () -> notes(image), image.name());
    }

    private List<String> notes(Image image) {
        Optional<String> stale = image.earlier()
                .map(earlier -> image.name().isPublished()
                        ? "there may be a newer version: " + earlier.why()
                        : (ImageName.isTag(image.name().reference())
                                        ? "the tag may have moved since it was last resolved: "
                                        : "the image may have been withdrawn since it was last checked: ")
                                + earlier);
        Optional<String> signature =
                services.signatures().flatMap(policies -> policies.note(image.name(), image.root()));
        return Stream.concat(stale.stream(), signature.stream()).toList();
    }
}
