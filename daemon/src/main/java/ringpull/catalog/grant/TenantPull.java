package ringpull.catalog.grant;

import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import ringpull.catalog.image.ContentPulls;
import ringpull.catalog.image.Image;
import ringpull.catalog.image.PartProgress;
import ringpull.catalog.image.PullFailed;
import ringpull.catalog.tag.PinnedTags;
import ringpull.catalog.tag.SilentOrigins;
import ringpull.catalog.tag.Tags;
import ringpull.cluster.attest.Attestations;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.limits.NameRequest;
import ringpull.core.limits.ResponseWatch;
import ringpull.core.limits.Retry;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Wait;
import ringpull.core.manifest.ContentPart;
import ringpull.core.manifest.Platform;
import ringpull.core.text.Remedy;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Blobs;
import ringpull.fetch.Delivery;
import ringpull.origin.NextStep;
import ringpull.origin.NextStep.Login;
import ringpull.origin.NextStep.Recorded;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginReply;
import ringpull.origin.PublicContent;
import ringpull.origin.TenantAccess;

/**
 * Pulls an artifact for one tenant: a Pod or an ordinary user. The registry must grant the manifests and each blob to it, also if they are stored already:
 * the node may have used credentials of its own, and a manifest can name any digest. What has an {@link Attestations attestation} is public.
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
    private final boolean isUser;
    private final Login atCaller;
    private final List<GrantedBlob> opened = new ArrayList<>();
    private volatile Access access = Access.PUBLIC;
    private volatile Token token = new Token("", false, System.nanoTime() - TOKEN_LIFETIME_MIN.toNanos());
    private Optional<OriginException> refusedLogin = Optional.empty();

    /** The layers of a public image whose download needs the login, and so a private name. */
    private final Set<Digest> privateLayers = ConcurrentHashMap.newKeySet();

    /** What the registry has granted so far, by the names in the store. */
    private final Set<Digest> grantedNames = ConcurrentHashMap.newKeySet();

    /** Each attempt begins as {@link #PUBLIC}, or as {@link #PRIVATE} if the registry is not trusted. */
    private enum Access {
        /** The registry attests each blob. A refusal or a limit leads to {@link #LOGGED_IN}, and an outage to {@link #RECORDED}. */
        PUBLIC,

        /** Like {@link #PUBLIC}, but the last attestations count, so that the pull does not wait for the registry again. */
        RECORDED,

        /** The registry grants each blob to an anonymous token. A refusal or a limit leads to {@link #LOGGED_IN}. */
        PRIVATE,

        /** The registry grants each blob to the tenant's login. If that meets a limit or an outage, {@link #RECORDED} may follow. */
        LOGGED_IN
    }

    private record Token(String header, boolean hasSecret, long sinceNanos) {
        boolean isOld() {
            return System.nanoTime() - sinceNanos >= TOKEN_LIFETIME_MIN.toNanos();
        }
    }

    /** @param blobs those that clients get without a grant */
    public record Services(
            TenantAccess registries,
            Attestations attestations,
            Routes routes,
            PrivateImages privateImages,
            PublicBlobs blobs,
            ContentPulls pulls,
            Tags tags,
            PinnedTags pins,
            SilentOrigins silent) {}

    public interface Routes {
        boolean usesGateway(Repository repository) throws InterruptedException;
    }

    /**
     * @param dockerConfig the tenant's pull secret; may be empty
     * @param atCaller {@link Login#AT_CLIENT} if a rate limit ends the pull at once, because the caller has another login or the node's record
     */
    public TenantPull(Services services, ImageName name, String dockerConfig, boolean isUser, Login atCaller) {
        this.services = services;
        this.name = name;
        this.dockerConfig = dockerConfig;
        this.isUser = isUser;
        this.atCaller = atCaller;
    }

    /** Like {@link ContentPulls#inspect}. Nothing may be pulled afterwards. */
    public Image inspect(Optional<Platform> platform) throws OriginException, PullFailed, InterruptedException {
        return new Attempt(NameRequest.HEAD, platform, _ -> {}).run().image();
    }

    /** Like {@link ContentPulls#pullManifests}. */
    public ContentPulls.Pulled manifests(Optional<Platform> platform, Consumer<PartProgress> progress)
            throws OriginException, PullFailed, InterruptedException {
        Retry retry = services.pulls.retry();
        while (true) {
            try {
                return new Attempt(NameRequest.GET, platform, progress).run();
            } catch (OriginException e) {
                if ((atCaller == Login.AT_CLIENT && e.reason() == Reason.BUSY)
                        || !retry.await(Retry.Temporary.ifPaused(Wait.ORIGIN_FAULT, e.retryAfter()), Thread::sleep)) {
                    throw e;
                }
            }
        }
    }

    /** Resolves the name, and reads its manifests. They are stored only if the request is a download. */
    private final class Attempt {
        private final NameRequest request;
        private final Optional<Platform> platform;
        private final Consumer<PartProgress> progress;

        Attempt(NameRequest request, Optional<Platform> platform, Consumer<PartProgress> progress) {
            this.request = request;
            this.platform = platform;
            this.progress = progress;
        }

        ContentPulls.Pulled run() throws OriginException, PullFailed, InterruptedException {
            Repository repository = name.repository();
            services.registries.checkRegistry(repository);
            if (services.blobs.isTrusted(repository.registry())) {
                return from(Access.PUBLIC);
            }
            if (!services.routes.usesGateway(repository)) {
                return from(Access.PRIVATE);
            }
            try {
                return from(Access.PUBLIC); // a gateway attests only for a registry that it trusts
            } catch (OriginException.Unreachable ofGateway) {
                if (usesSecret()) {
                    throw ofGateway;
                }
                try {
                    return from(Access.PRIVATE); // this node's own route may only be slow
                } catch (OriginException.Unreachable | OriginException.Forbidden own) {
                    throw ofGateway.withMessage(ofGateway.getMessage() + "; " + own.getMessage());
                }
            }
        }

        private ContentPulls.Pulled from(Access first) throws OriginException, PullFailed, InterruptedException {
            try {
                return ask(first);
            } catch (OriginException e) {
                return recover(e);
            } catch (PullFailed e) {
                if (!mayLogIn(e.reason())) {
                    throw e;
                }
                return ask(Access.LOGGED_IN);
            }
        }

        private ContentPulls.Pulled ask(Access next) throws OriginException, PullFailed, InterruptedException {
            access = next;
            ContentPulls.Pulled manifests =
                    walk(isPrivate() ? logIn(request) : current(root(), request), Optional.empty());
            if (!isPrivate() && !dockerConfig.isEmpty()) {
                var _ = granted(layers(manifests)); // one refused layer makes the whole image private
            }
            return manifests;
        }

        /** Tries the login, and then, in an outage, the registry's last anonymous answer. */
        private ContentPulls.Pulled recover(OriginException anonymous)
                throws OriginException, PullFailed, InterruptedException {
            OriginException failure = anonymous;
            Recorded recorded =
                    Recorded.FIXED; // whatever has failed here, the node's own lookup decides about the name
            if (mayLogIn(anonymous.reason())) {
                recorded = Recorded.NAME;
                try {
                    return ask(Access.LOGGED_IN);
                } catch (OriginException.Unreachable e) {
                    failure = e.withMessage(anonymous.getMessage()
                            + "; a login never passes through another node, so this one must reach the registry: "
                            + e.getMessage());
                } catch (OriginException e) {
                    failure = e;
                }
            }
            Optional<Attestations.Served> ofAnyAge = anonymous.reply().permitsRecord(Recorded.FIXED)
                            && NextStep.after(failure.reply(), atCaller, recorded) == NextStep.USE_RECORD
                    ? services.attestations.lastOfAnyAge(root())
                    : Optional.empty();
            if (ofAnyAge.isEmpty()) {
                throw failure;
            }
            Tags.TagOutcome ofNode = services.tags.resolve(
                    name, new Tags.Asker(Wait.ORIGIN_FAULT_BRIEF, NameRequest.QUICK_HEAD, Login.NONE));
            Optional<Attestations.Served> last = lastVersion(ofAnyAge.get(), ofNode);
            if (last.isEmpty()) {
                throw failure;
            }
            access = Access.RECORDED;
            Tags.Earlier earlier = new Tags.Earlier(last.get().age(), "", String.valueOf(anonymous.getMessage()));
            ContentPulls.Pulled manifests =
                    walk(last.get().digest(), Optional.of(earlier).filter(_ -> ImageName.isTag(name.reference())));
            if (request.isDownload() && ofNode instanceof Tags.TagOutcome.Resolved root && root.isAnswer()) {
                services.pulls.check(
                        manifests, root, true); // this is no outage, so the registry can still block a manifest
            }
            return manifests;
        }

        private ContentPulls.Pulled walk(Digest root, Optional<Tags.Earlier> earlier)
                throws PullFailed, InterruptedException {
            boolean stores = request.isDownload();
            return services.pulls.pullManifestsFrom(
                    manifest -> deliver(
                            manifest, stores, stores && !manifest.digest().equals(root), opened),
                    name,
                    root,
                    earlier,
                    platform,
                    progress);
        }
    }

    private boolean isPrivate() {
        return access == Access.PRIVATE || access == Access.LOGGED_IN;
    }

    private boolean usesSecret() {
        return access == Access.LOGGED_IN || !privateLayers.isEmpty();
    }

    /** A secret without a login for this repository explains a refusal, but must not hide a rate limit. */
    private boolean mayLogIn(Reason failure) {
        return OriginReply.of(failure).permitsLogin()
                && !dockerConfig.isEmpty()
                && (failure != Reason.BUSY || services.registries.hasLogin(name.repository(), dockerConfig));
    }

    /** Asks the registry anonymously. Its silence is an outage, unless there is no earlier answer that could be used. */
    private Digest current(PublicContent.Subject subject, NameRequest request)
            throws OriginException, InterruptedException {
        SilentOrigins.Place place = SilentOrigins.Place.of(name);
        ResponseWatch watch = services.silent.watch(subject.name(), request, false);
        Future<Digest> answer = services.silent.start(place, watch, () -> services.attestations.current(subject));
        if (!services.silent.await(place, Wait.REGISTRY_SILENCE, watch, answer)
                && services.attestations.lastOfAnyAge(subject).isPresent()) {
            throw new OriginException.Unreachable(name.source().noun() + " is silent");
        }
        return Tasks.result(answer, OriginException::ofTask);
    }

    /** The node's own lookup tells whether there is an outage. If it gets an answer, for example from a cache, no other version counts. */
    private Optional<Attestations.Served> lastVersion(Attestations.Served ofAnyAge, Tags.TagOutcome now)
            throws InterruptedException {
        Optional<Attestations.Served> last = services.attestations.last(root());
        return switch (now) {
            case Tags.TagOutcome.Resolved current
            when current.isAnswer() -> last.filter(served -> current.digest().equals(served.digest()));
            case Tags.TagOutcome.Unresolved failed
            when !failed.reply().permitsRecord(Recorded.NAME) -> Optional.empty();
            default -> pinned(ofAnyAge).or(() -> last).filter(served -> !hasMovedSince(served, now));
        };
    }

    /**
     * The node's login or cache may have got a later answer than the last anonymous one. The tenant then gets neither: one version is known
     * to be replaced, and the other is not known to be public.
     */
    private static boolean hasMovedSince(Attestations.Served served, Tags.TagOutcome now) {
        return now instanceof Tags.TagOutcome.Resolved recorded
                && !recorded.digest().equals(served.digest())
                && recorded.earlier()
                        .filter(earlier -> earlier.age().compareTo(served.age()) < 0)
                        .isPresent();
    }

    /** A pin chooses only the version. The tag and each blob must still have been served anonymously. */
    private Optional<Attestations.Served> pinned(Attestations.Served last) throws InterruptedException {
        return !ImageName.isTag(name.reference())
                ? Optional.empty()
                : services.pins
                        .choose(name, last.digest(), new Tags.Earlier(last.age(), "", ""))
                        .map(chosen -> new Attestations.Served(
                                chosen.digest(), chosen.earlier().orElseThrow().age()));
    }

    private PublicContent.Subject root() {
        return new PublicContent.Subject(name.repository(), ContentKind.MANIFEST, name.reference());
    }

    /** @param isListed whether this pull downloads it as one of the manifests of its index, which a registry may block separately */
    private void checkPublic(ContentKind kind, Digest digest, boolean isListed)
            throws OriginException, InterruptedException {
        PublicContent.Subject subject = new PublicContent.Subject(name.repository(), kind, digest.toString());
        if (access == Access.RECORDED && services.attestations.last(subject).isPresent()) {
            return;
        }
        try {
            var _ = isListed
                    ? current(subject, NameRequest.GET_OF_PART)
                    : services.attestations.confirm(subject, AccessGrants.LASTS);
        } catch (OriginException e) {
            Recorded recorded = isListed && e.reason().isRefusal() ? Recorded.NAME : Recorded.FIXED;
            if (!e.reply().permitsRecord(recorded)
                    || services.attestations.last(subject).isEmpty()) {
                throw e;
            }
            access = Access.RECORDED;
        }
    }

    /** Adds advice for the user, or for the Pod's author. */
    public PullFailed explain(OriginException failure) {
        String credential =
                isUser ? Remedy.CHECK_LOGIN.toString() : "the pull secret in the volume's nodePublishSecretRef";
        String remedy =
                isUser ? Remedy.LOG_IN_AS_USER.toString() : "name a pull secret in the volume's nodePublishSecretRef";
        String advice = dockerConfig.isEmpty()
                ? ". If the artifact is private, " + remedy
                : ". Check the name, and " + credential;
        return new PullFailed(failure.reason(), String.valueOf(failure.getMessage()))
                .withAdvice(failure.reason().isRefusal() ? advice : "")
                .after(failure.reply());
    }

    /** The header that the registry has accepted, if the artifact is private. */
    public Optional<String> authorization() {
        return usesSecret() ? Optional.of(token.header) : Optional.empty();
    }

    /** Returns the digest that the name resolves to. */
    private Digest logIn(NameRequest request) throws OriginException, InterruptedException {
        return services.silent.watch(name, request, false).call(() -> {
            long startNanos = System.nanoTime();
            boolean withSecret = usesSecret();
            String header =
                    services.registries.logIn(name.repository(), name.reference(), withSecret ? dockerConfig : "");
            token = new Token(header, withSecret, startNanos);
            return grant(ContentKind.MANIFEST, name.reference()).digest();
        });
    }

    private Grant grant(ContentKind kind, String reference) throws OriginException, InterruptedException {
        String header = token.header;
        Origin.TagAnswer found = services.registries.confirm(name.repository(), kind, reference, header);
        return AccessGrants.checked(name.repository(), kind, reference, found, header);
    }

    /** Reads one of the image's manifests again. */
    public byte[] manifest(Digest digest) throws PullFailed, InterruptedException {
        List<GrantedBlob> own = new ArrayList<>();
        try {
            return services.pulls.manifestFrom(request -> deliver(request, true, false, own), digest, name.source());
        } finally {
            own.forEach(GrantedBlob::close);
        }
    }

    private Delivery deliver(BlobRequest request, boolean stores, boolean isListed, List<GrantedBlob> toClose)
            throws InterruptedException {
        Digest digest = request.digest();
        Blobs from = services.blobs;
        try {
            if (isPrivate()) {
                ImageName manifest = new ImageName(name.source(), digest.toString());
                Grant grant = services.silent
                        .watch(manifest, isListed ? NameRequest.GET_OF_PART : NameRequest.QUICK_HEAD, false)
                        .call(() -> grant(request.kind(), manifest.reference()));
                toClose.add(services.privateImages.open(grant));
                from = toClose.getLast();
            } else {
                checkPublic(request.kind(), digest, isListed);
            }
        } catch (OriginException e) {
            return new Delivery.Nowhere(e.reason(), String.valueOf(e.getMessage()));
        }
        grantedNames.add(stored(ContentPart.file(digest, 0)).digest());
        return stores ? from.deliver(request) : from.peek(request);
    }

    /** The image's parts under their names in the store. */
    public List<ContentPart> stored(Image image) {
        return image.parts().stream()
                .filter(part -> !part.foreign())
                .map(this::stored)
                .toList();
    }

    private boolean isPrivate(ContentPart part) {
        return isPrivate() || privateLayers.contains(part.digest());
    }

    private ContentPart stored(ContentPart part) {
        return isPrivate(part) ? withPrivateName(part) : part;
    }

    private ContentPart withPrivateName(ContentPart part) {
        Grant unverified = new Grant(name.source(), ContentKind.BLOB, part.digest(), "", part.sizeBytes(), "");
        return new ContentPart(
                services.privateImages.name(unverified),
                part.sizeBytes(),
                part.mediaType(),
                part.role(),
                part.platform(),
                false);
    }

    /** Whether the registry has granted a blob, which has this name in the store. */
    public boolean wasGranted(Digest stored) {
        return grantedNames.contains(stored);
    }

    /** Throws unless the registry grants the config and every layer. Downloads nothing. */
    public void checkLayers(ContentPulls.Pulled manifests) throws PullFailed, InterruptedException {
        try {
            var _ = granted(layers(manifests));
        } catch (OriginException e) {
            throw explain(e);
        }
    }

    private static List<ContentPart> layers(ContentPulls.Pulled manifests) {
        return manifests.image().parts().stream()
                .filter(part -> !part.foreign()
                        && (part.role() == ContentPart.Role.CONFIG || part.role() == ContentPart.Role.LAYER))
                .toList();
    }

    /**
     * Like {@link ContentPulls#pullLayers}. Downloads nothing unless all are granted. If the download of a public layer needs a user's login,
     * its failure is not reported as progress, and its {@link #stored} name changes. The caller pins that name, and calls again.
     */
    public ContentPulls.Pulled layers(ContentPulls.Pulled manifests, Consumer<PartProgress> progress)
            throws OriginException, InterruptedException {
        for (int logins = 1; ; logins++) {
            boolean hadSecret = usesSecret();
            List<PartProgress> ended = services.pulls.pull(granted(layers(manifests)), step -> {
                if (!switchesToLogin(step, hadSecret)) {
                    progress.accept(step);
                }
            });
            if (!(isPrivate() && (token.isOld() || usesSecret() != hadSecret))
                    || logins == LOGINS_MAX
                    || ended.stream().noneMatch(end -> end.state() == PartProgress.State.FAILED)) {
                return new ContentPulls.Pulled(manifests.image(), ended);
            }
        }
    }

    /** A Pod's volume depends on the names that its blobs had when it was resolved. */
    private boolean switchesToLogin(PartProgress step, boolean hadSecret) {
        Digest digest = step.part().digest();
        if (!mayLogIn(step.reason()) || (isPrivate() ? hadSecret : !isUser || digest.isPrivate())) {
            return false;
        }
        if (isPrivate()) {
            access = Access.LOGGED_IN;
        } else {
            privateLayers.add(digest.content());
        }
        return true;
    }

    /**
     * Like {@link ContentPulls#stream}. Tries the login if the download is refused before its first byte.
     *
     * @param granted receives the blob's {@link #stored} name before each attempt
     */
    public ContentPulls.Pulled stream(ContentPart layer, Consumer<ContentPart> granted, ContentPulls.Data sink)
            throws PullFailed, InterruptedException {
        AtomicBoolean hasBegun = new AtomicBoolean();
        ContentPulls.Data watched = bytes -> {
            hasBegun.set(true);
            sink.accept(bytes);
        };
        try {
            while (true) {
                boolean hadSecret = usesSecret();
                Map.Entry<ContentPart, Source> blob =
                        granted(List.of(layer)).entrySet().iterator().next();
                granted.accept(blob.getKey());
                ContentPulls.Pulled pulled = services.pulls.stream(blob.getValue(), blob.getKey(), watched, _ -> {});
                if (hasBegun.get() || !switchesToLogin(pulled.parts().getFirst(), hadSecret)) {
                    return pulled;
                }
            }
        } catch (OriginException e) {
            throw explain(e);
        }
    }

    private Map<ContentPart, Source> granted(List<ContentPart> layers) throws OriginException, InterruptedException {
        List<Source> granted = Tasks.results(
                Tasks.inParallel("tenant", QUESTIONS_AT_ONCE, layers, part -> () -> source(part)), e -> switch (e) {
                    case OriginException refusal -> refusal;
                    default -> throw new IllegalStateException("internal error during a pull", e);
                });
        Map<ContentPart, Source> sources = new LinkedHashMap<>();
        for (int i = 0; i < layers.size(); i++) {
            sources.put(
                    granted.get(i) instanceof Grant ? withPrivateName(layers.get(i)) : layers.get(i), granted.get(i));
        }
        sources.keySet().forEach(part -> grantedNames.add(part.digest()));
        return sources;
    }

    private Source source(ContentPart layer) throws OriginException, InterruptedException {
        if (!isPrivate(layer)) {
            checkPublic(ContentKind.BLOB, layer.digest(), false);
            return name.source();
        }
        boolean hadSecret = usesSecret();
        try {
            renewToken();
            return grant(ContentKind.BLOB, layer.digest().toString());
        } catch (OriginException e) {
            if (hadSecret || !mayLogIn(e.reason())) {
                throw e;
            }
            access = Access.LOGGED_IN;
            return source(layer);
        }
    }

    /** A refused login is not repeated for each layer, which could lock the account. */
    private synchronized void renewToken() throws OriginException, InterruptedException {
        if (refusedLogin.isPresent()) {
            throw refusedLogin.get();
        }
        boolean withSecret = usesSecret();
        try {
            if (token.isOld() || token.hasSecret != withSecret) {
                var _ = logIn(NameRequest.QUICK_HEAD);
            }
        } catch (OriginException e) {
            refusedLogin = withSecret && e.reason().isRefusal() ? Optional.of(e) : Optional.empty();
            throw e;
        }
    }

    /** Ends the downloads of manifests. Layers can still be requested, because each request gets new grants. */
    @Override
    public void close() {
        opened.forEach(GrantedBlob::close);
    }
}
