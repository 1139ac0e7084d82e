package ringpull.catalog.grant;

import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import ringpull.catalog.image.ContentPulls;
import ringpull.catalog.image.Image;
import ringpull.catalog.image.PartProgress;
import ringpull.catalog.image.PullFailed;
import ringpull.catalog.tag.PinnedTags;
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
    private final List<GrantedBlob> opened = new ArrayList<>();
    private final boolean isUser;
    private volatile String authorization = "";
    private volatile long loggedInNanos;
    private volatile boolean usesSecret;
    private boolean isPrivate;
    private boolean isQuestion;
    private boolean tokenHasSecret;
    private boolean endsAtLimit;
    private Optional<OriginException> refusedLogin = Optional.empty();

    /** Whether the registry has failed to answer, so that its last answers count. */
    private volatile boolean usesLastAnswers;

    /** The layers of a public image whose download needs the login, and so a private name. */
    private final Set<Digest> privateLayers = ConcurrentHashMap.newKeySet();

    /** What the registry has granted so far, by the names in the store. */
    private final Set<Digest> grantedNames = ConcurrentHashMap.newKeySet();

    /** @param blobs those that clients get without a grant */
    public record Services(
            TenantAccess registries,
            Attestations attestations,
            Routes routes,
            PrivateImages privateImages,
            PublicBlobs blobs,
            ContentPulls pulls,
            Tags tags,
            PinnedTags pins) {}

    public interface Routes {
        boolean usesGateway(Repository repository) throws InterruptedException;
    }

    /** @param dockerConfig the tenant's pull secret; may be empty */
    public TenantPull(Services services, ImageName name, String dockerConfig, boolean isUser) {
        this.isUser = isUser;
        this.services = services;
        this.name = name;
        this.dockerConfig = dockerConfig;
        this.loggedInNanos = System.nanoTime() - TOKEN_LIFETIME_MIN.toNanos();
    }

    /** Makes a rate limit end this pull at once, for a caller that has another login to try, or may use the node's record. */
    public void endAtLimit() {
        endsAtLimit = true;
    }

    private boolean isFinal(OriginException failure) {
        return endsAtLimit && failure.reason() == Reason.BUSY;
    }

    /** Like {@link ContentPulls#inspect}. Nothing may be pulled afterwards. */
    public Image inspect(Optional<Platform> platform) throws OriginException, PullFailed, InterruptedException {
        isQuestion = true;
        return manifestsOnce(platform, _ -> {}).image();
    }

    /** Like {@link ContentPulls#pullManifests}. */
    public ContentPulls.Pulled manifests(Optional<Platform> platform, Consumer<PartProgress> progress)
            throws OriginException, PullFailed, InterruptedException {
        Retry retry = services.pulls.retry();
        while (true) {
            try {
                return manifestsOnce(platform, progress);
            } catch (OriginException e) {
                if (isFinal(e)
                        || !retry.await(Retry.Temporary.ifPaused(Wait.ORIGIN_FAULT, e.retryAfter()), Thread::sleep)) {
                    throw e;
                }
            }
        }
    }

    private ContentPulls.Pulled manifestsOnce(Optional<Platform> platform, Consumer<PartProgress> progress)
            throws OriginException, PullFailed, InterruptedException {
        Repository repository = name.repository();
        services.registries.checkRegistry(repository);
        // A gateway attests only for a registry that it trusts.
        isPrivate = !services.blobs.isTrusted(repository.registry()) && !services.routes.usesGateway(repository);
        Walk walk = (root, earlier) -> services.pulls.pullManifestsFrom(
                request -> deliver(request, !isQuestion && !request.digest().equals(root), opened),
                name,
                root,
                earlier,
                platform,
                progress);
        boolean mayAskDirectly = !isPrivate && !services.blobs.isTrusted(repository.registry());
        try {
            return manifests(walk);
        } catch (OriginException.Unreachable ofGateway) {
            if (!mayAskDirectly || usesSecret) {
                throw ofGateway;
            }
            isPrivate = true; // this node's own route may only be slow
            try {
                return manifests(walk);
            } catch (OriginException.Unreachable | OriginException.Forbidden own) {
                throw ofGateway.withMessage(ofGateway.getMessage() + "; " + own.getMessage());
            }
        }
    }

    private ContentPulls.Pulled manifests(Walk walk) throws OriginException, PullFailed, InterruptedException {
        try {
            Digest root = isPrivate
                    ? logIn(firstRequest())
                    : services.pulls
                            .watch(name, firstRequest())
                            .call(() -> services.attestations.current(subject(ContentKind.MANIFEST, name.reference())));
            ContentPulls.Pulled manifests = walk.from(root, Optional.empty());
            if (!isPrivate && !dockerConfig.isEmpty()) {
                var _ = granted(layers(manifests)); // one refused layer makes the whole image private
            }
            return manifests;
        } catch (OriginException e) {
            return recover(e, walk);
        } catch (PullFailed e) {
            if (NextStep.after(e.reply(), login(e.reason()), Recorded.NONE) != NextStep.TRY_LOGIN) {
                throw e;
            }
            return withLogin(walk);
        }
    }

    private NameRequest firstRequest() {
        return isQuestion ? NameRequest.HEAD : NameRequest.GET;
    }

    private interface Walk {
        ContentPulls.Pulled from(Digest root, Optional<Tags.Earlier> earlier) throws PullFailed, InterruptedException;
    }

    /** A secret without a login for this repository explains a refusal, but must not hide a rate limit. */
    private Login login(Reason failure) {
        return !dockerConfig.isEmpty()
                        && (failure != Reason.BUSY || services.registries.hasLogin(name.repository(), dockerConfig))
                ? Login.HERE
                : Login.NONE;
    }

    /** The same decision after a failed download. */
    private boolean loginMayHelp(Reason failure) {
        return NextStep.after(OriginReply.of(failure), login(failure), Recorded.NONE) == NextStep.TRY_LOGIN;
    }

    private ContentPulls.Pulled withLogin(Walk walk) throws OriginException, PullFailed, InterruptedException {
        usesSecret = true;
        isPrivate = true;
        return walk.from(logIn(firstRequest()), Optional.empty());
    }

    /** Tries the login, and then, in an outage, the registry's last anonymous answer. */
    private ContentPulls.Pulled recover(OriginException anonymous, Walk walk)
            throws OriginException, PullFailed, InterruptedException {
        OriginException failure = anonymous;
        Recorded recorded = Recorded.FIXED; // whatever has failed here, the node's own lookup decides about the name
        if (NextStep.after(anonymous.reply(), login(anonymous.reason()), Recorded.NONE) == NextStep.TRY_LOGIN) {
            recorded = Recorded.NAME;
            try {
                return withLogin(walk);
            } catch (OriginException.Unreachable e) {
                failure = e.withMessage(anonymous.getMessage()
                        + "; a login never passes through another node, so this one must reach the registry: "
                        + e.getMessage());
            } catch (OriginException e) {
                failure = e;
            }
        }
        Optional<Attestations.Served> last =
                NextStep.after(failure.reply(), endsAtLimit ? Login.AT_CLIENT : Login.NONE, recorded)
                                == NextStep.USE_RECORD
                        ? lastVersion(anonymous)
                        : Optional.empty();
        if (last.isEmpty()) {
            throw failure;
        }
        usesSecret = false;
        isPrivate = false;
        Tags.Earlier earlier = new Tags.Earlier(last.get().age(), "", String.valueOf(anonymous.getMessage()));
        return walk.from(
                last.get().digest(), ImageName.isTag(name.reference()) ? Optional.of(earlier) : Optional.empty());
    }

    /** The node's own lookup tells whether there is an outage. If it gets an answer, for example from a cache, no other version counts. */
    private Optional<Attestations.Served> lastVersion(OriginException anonymous) throws InterruptedException {
        PublicContent.Subject subject = subject(ContentKind.MANIFEST, name.reference());
        Optional<Attestations.Served> last = lastAnswer(subject, anonymous);
        if (!usesLastAnswers || services.attestations.lastOfAnyAge(subject).isEmpty()) {
            return Optional.empty();
        }
        Tags.TagOutcome now = services.tags.resolve(
                name, new Tags.Asker(Wait.ORIGIN_FAULT_BRIEF, NameRequest.QUICK_HEAD, Login.NONE));
        if (now instanceof Tags.TagOutcome.Unresolved failed
                ? NextStep.after(failed.reply(), Login.NONE, Recorded.NAME) == NextStep.USE_RECORD
                : !now.isAnswer()) {
            return (ImageName.isTag(name.reference()) ? orPinned(last) : last)
                    .filter(served -> !hasMovedSince(served, now));
        }
        return last.filter(served -> now instanceof Tags.TagOutcome.Resolved current
                && current.digest().equals(served.digest()));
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
    private Optional<Attestations.Served> orPinned(Optional<Attestations.Served> recent) throws InterruptedException {
        Optional<Attestations.Served> last = recent.isPresent()
                ? recent
                : services.attestations.lastOfAnyAge(subject(ContentKind.MANIFEST, name.reference()));
        if (last.isEmpty()) {
            return last;
        }
        return services.pins
                .choose(name, last.get().digest(), new Tags.Earlier(last.get().age(), "", ""))
                .map(chosen -> new Attestations.Served(
                        chosen.digest(), chosen.earlier().orElseThrow().age()))
                .or(() -> recent);
    }

    private Optional<Attestations.Served> lastAnswer(PublicContent.Subject subject, OriginException failure)
            throws InterruptedException {
        if (NextStep.after(failure.reply(), Login.NONE, Recorded.FIXED) != NextStep.USE_RECORD) {
            return Optional.empty();
        }
        usesLastAnswers = true;
        return services.attestations.last(subject);
    }

    private PublicContent.Subject subject(ContentKind kind, String reference) {
        return new PublicContent.Subject(name.repository(), kind, reference);
    }

    private interface Confirmation {
        Digest of(PublicContent.Subject subject) throws OriginException, InterruptedException;
    }

    private Digest confirm(PublicContent.Subject subject) throws OriginException, InterruptedException {
        return services.attestations.confirm(subject, AccessGrants.LASTS);
    }

    private void checkPublic(ContentKind kind, Digest digest, Confirmation confirmation)
            throws OriginException, InterruptedException {
        PublicContent.Subject subject = subject(kind, digest.toString());
        if (usesLastAnswers && services.attestations.last(subject).isPresent()) {
            return;
        }
        try {
            var _ = confirmation.of(subject);
        } catch (OriginException e) {
            var _ = lastAnswer(subject, e).orElseThrow(() -> e);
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
                .withAdvice(isRefusal(failure) ? advice : "")
                .after(failure.reply());
    }

    private static boolean isRefusal(OriginException failure) {
        return failure instanceof OriginException.Denied || failure instanceof OriginException.NotFound;
    }

    /** The header that the registry has accepted, if the artifact is private. */
    public Optional<String> authorization() {
        return usesSecret ? Optional.of(authorization) : Optional.empty();
    }

    /** Returns the digest that the name resolves to. */
    private Digest logIn(NameRequest request) throws OriginException, InterruptedException {
        return services.pulls.watch(name, request).call(this::logIn);
    }

    private Digest logIn() throws OriginException, InterruptedException {
        long startNanos = System.nanoTime();
        boolean withSecret = usesSecret;
        authorization = services.registries.logIn(name.repository(), name.reference(), withSecret ? dockerConfig : "");
        tokenHasSecret = withSecret;
        loggedInNanos = startNanos;
        return grant(ContentKind.MANIFEST, name.reference()).digest();
    }

    private Grant grant(ContentKind kind, String reference) throws OriginException, InterruptedException {
        Origin.TagAnswer found = services.registries.confirm(name.repository(), kind, reference, authorization);
        return AccessGrants.checked(name.repository(), kind, reference, found, authorization);
    }

    /** Reads one of the image's manifests again. */
    public byte[] manifest(Digest digest) throws PullFailed, InterruptedException {
        List<GrantedBlob> own = new ArrayList<>();
        try {
            return services.pulls.manifestFrom(request -> deliver(request, false, own), digest, name.source());
        } finally {
            own.forEach(GrantedBlob::close);
        }
    }

    /** @param isListed whether this pull downloads it as one of the manifests of its index, which a registry may block separately */
    private Delivery deliver(BlobRequest request, boolean isListed, List<GrantedBlob> toClose)
            throws InterruptedException {
        ImageName manifest = new ImageName(name.source(), request.digest().toString());
        ResponseWatch lookup =
                services.pulls.watch(manifest, isListed ? NameRequest.GET_OF_PART : NameRequest.QUICK_HEAD);
        try {
            if (isPrivate) {
                Grant grant = lookup.call(() -> grant(request.kind(), manifest.reference()));
                toClose.add(services.privateImages.open(grant));
                grantedNames.add(
                        withPrivateName(ContentPart.file(request.digest(), 0)).digest());
                return read(toClose.getLast(), request);
            }
            checkPublic(
                    request.kind(),
                    request.digest(),
                    subject -> isListed ? lookup.call(() -> services.attestations.current(subject)) : confirm(subject));
            grantedNames.add(request.digest());
            return read(services.blobs, request);
        } catch (OriginException e) {
            return new Delivery.Nowhere(e.reason(), String.valueOf(e.getMessage()));
        }
    }

    private Delivery read(Blobs from, BlobRequest request) throws InterruptedException {
        return isQuestion ? from.peek(request) : from.deliver(request);
    }

    /** The image's parts under their names in the store. */
    public List<ContentPart> stored(Image image) {
        return image.parts().stream()
                .filter(part -> !part.foreign())
                .map(this::stored)
                .toList();
    }

    private boolean isPrivate(ContentPart part) {
        return isPrivate || privateLayers.contains(part.digest());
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
            boolean hadSecret = usesSecret;
            List<PartProgress> ended = services.pulls.pull(granted(layers(manifests)), step -> {
                if (!switchesToLogin(step, hadSecret)) {
                    progress.accept(step);
                }
            });
            if (!(isPrivate && (isTokenOld() || usesSecret != hadSecret))
                    || logins == LOGINS_MAX
                    || ended.stream().noneMatch(end -> end.state() == PartProgress.State.FAILED)) {
                return new ContentPulls.Pulled(manifests.image(), ended);
            }
        }
    }

    /** A Pod's volume depends on the names that its blobs had when it was resolved. */
    private boolean switchesToLogin(PartProgress step, boolean hadSecret) {
        Digest digest = step.part().digest();
        if (!loginMayHelp(step.reason()) || (isPrivate ? hadSecret : !isUser || digest.isPrivate())) {
            return false;
        }
        usesSecret = true;
        privateLayers.add(digest.content());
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
                boolean hadSecret = usesSecret;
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

    private boolean isTokenOld() {
        return System.nanoTime() - loggedInNanos >= TOKEN_LIFETIME_MIN.toNanos();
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
            checkPublic(ContentKind.BLOB, layer.digest(), this::confirm);
            return name.source();
        }
        boolean hadSecret = usesSecret;
        try {
            renewToken();
            return grant(ContentKind.BLOB, layer.digest().toString());
        } catch (OriginException e) {
            if (hadSecret || !loginMayHelp(e.reason())) {
                throw e;
            }
            usesSecret = true;
            return source(layer);
        }
    }

    /** A refused login is not repeated for each layer, which could lock the account. */
    private synchronized void renewToken() throws OriginException, InterruptedException {
        if (refusedLogin.isPresent()) {
            throw refusedLogin.get();
        }
        boolean withSecret = usesSecret;
        try {
            if (isTokenOld() || tokenHasSecret != withSecret) {
                var _ = logIn(NameRequest.QUICK_HEAD);
            }
        } catch (OriginException e) {
            refusedLogin = withSecret && isRefusal(e) ? Optional.of(e) : Optional.empty();
            throw e;
        }
    }

    /** Ends the downloads of manifests. Layers can still be requested, because each request gets new grants. */
    @Override
    public void close() {
        opened.forEach(GrantedBlob::close);
    }
}
