package ringpull.api.mirror.registry;

import com.google.common.collect.Comparators;
import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import ringpull.api.mirror.exchange.Abort;
import ringpull.api.mirror.exchange.AnswerRecord;
import ringpull.api.mirror.exchange.BlobHeaders;
import ringpull.api.mirror.exchange.ClientGone;
import ringpull.api.mirror.exchange.Exchange;
import ringpull.api.mirror.exchange.ExchangeContext;
import ringpull.api.mirror.exchange.Refusal;
import ringpull.api.mirror.exchange.Reply;
import ringpull.api.mirror.exchange.RequestedRange;
import ringpull.api.mirror.registry.ApiRequest.Target;
import ringpull.catalog.grant.AccessGrants;
import ringpull.catalog.grant.GrantedBlob;
import ringpull.catalog.signature.SignatureVerdict;
import ringpull.catalog.tag.Tags;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.manifest.ManifestType;
import ringpull.core.metrics.PullTimes;
import ringpull.core.text.SafeText;
import ringpull.fetch.BlobRequest;
import ringpull.jobs.unpack.HeldPulls;
import ringpull.origin.RegistryLists;

/**
 * Answers a request of the registry API, or of containerd's image verifier. The methods follow the request's course: parse it, check each
 * manifest at the registry, ask for a grant if the content is private, and send it. The steps for single features and clients come after that.
 */
public final class RegistryProtocol implements Exchange.Protocol {
    private static final Duration PAUSE_MIN = Duration.ofMillis(100);

    /** A check for space in the store may cost a request to the registry. */
    private static final Duration PAUSE_MAX = Duration.ofSeconds(30);

    private final HttpRequest request;
    private final Reply reply;
    private final AnswerRecord record;
    private final RegistryContext registry;
    private final ContainerdRequests containerd;
    private final PodmanPulls podman;

    private final boolean head;
    private final boolean isPodman;
    private final Optional<String> credentials;

    // These describe the request once it is parsed.
    private Exchange exchange;
    private volatile boolean isInPodmanPull;
    private RequestedRange range = new RequestedRange.Whole();
    private Map<String, String> echoed = Map.of();

    public RegistryProtocol(
            Exchange exchange, RegistryContext registry, ContainerdRequests containerd, PodmanPulls podman) {
        this.podman = podman;
        this.isPodman = RegistryClientKind.of(exchange.userAgent()) == RegistryClientKind.PODMAN;
        this.containerd = containerd;
        this.exchange = exchange;
        this.request = exchange.request();
        this.reply = exchange.reply();
        this.record = exchange.record();
        this.registry = registry;
        this.head = request.method().equals(HttpMethod.HEAD);
        this.credentials = Optional.ofNullable(request.headers().get(HttpHeaderNames.AUTHORIZATION));
    }

    @Override
    public void answer() throws Refusal, Abort, IOException, InterruptedException {
        if (request.method().equals(HttpMethod.GET) && request.uri().equals("/verify")) {
            answerVerifier();
            return;
        }
        ApiRequest api = ApiRequest.parse(request);
        range = api.range();
        api.report(record);
        api.pulled().ifPresent(image -> containerd.mirrorAsked(exchange.userAgent(), image));
        notifyHeldPulls();
        api.registry().ifPresent(name -> echoed = Map.of(ApiRequest.NAMESPACE_HEADER, name));
        api.checkMirrored(request, registry.excluded(), registry.closedToDocker());
        admitPodman(api.target());
        try (PullTimes.Request _ = exchange.context().meters().pulls().begin(api.pulled(), reply::sentBytes)) {
            switch (api.target()) {
                case Target.Ping _ ->
                    sendJson(
                            headers().set("Docker-Distribution-Api-Version", "registry/2.0"),
                            "{}".getBytes(StandardCharsets.US_ASCII));
                case Target.ByTag(ImageName tag) -> answerName(tag, Optional.empty());
                case Target.ByDigest(BlobRequest blob) when needsCheck(blob) -> answerManifest(blob);
                case Target.ByDigest(BlobRequest blob) -> answerWhenThereIsCapacity(blob, Optional.empty());
                case Target.OfList(ListRequest list) -> answerList(list);
            }
        }
    }

    /** Layers need no check, because lazy snapshotters read them days after the pull. */
    private boolean needsCheck(BlobRequest blob) {
        if (!(blob.source().orElse(null) instanceof Repository repository)) {
            return false;
        }
        return blob.kind() == ContentKind.MANIFEST
                || (head
                        && (registry.recent().wasRefused(repository, blob.digest())
                                || registry.isManifest().test(blob.digest())));
    }

    private void answerManifest(BlobRequest blob) throws Refusal, Abort, IOException, InterruptedException {
        ImageName name =
                new ImageName(blob.source().orElseThrow(), blob.digest().toString());
        record.serving(blob.digest());
        Optional<Tags.TagOutcome.Resolved> root =
                head ? Optional.empty() : registry.recent().root(request, name.repository(), blob.digest());
        if (root.isPresent() && !isPrivate(name.repository())) {
            exchange.context().blobs().startEarly(blob); // so that the check adds no round trip
        }
        try {
            answerName(name, root);
        } catch (Refusal e) {
            // containerd begins its download without its token. That challenge says nothing about the check that the
            // token has passed.
            if (head || e.reason() != Reason.CHALLENGE) {
                registry.recent().refused(name);
            }
            throw e;
        }
    }

    /** @param root what an earlier request of this pull has resolved */
    private void answerName(ImageName name, Optional<Tags.TagOutcome.Resolved> root)
            throws Refusal, Abort, IOException, InterruptedException {
        NameCheck check = new NameCheck(name, root, credentials, exchange, registry);
        NameCheck.Result result = check.run();
        exchange = check.exchange();
        switch (result) {
            case NameCheck.Result.Open(Tags.TagOutcome.Resolved manifest)
            when root.isPresent() ->
                answerWhenThereIsCapacity(
                        new BlobRequest(manifest.digest(), ContentKind.MANIFEST, Optional.of(name.repository())),
                        Optional.empty());
            case NameCheck.Result.Open(Tags.TagOutcome.Resolved manifest) -> answerResolved(name, manifest);
            case NameCheck.Result.ForClient(AccessGrants.Answer answer) -> {
                if (answer instanceof AccessGrants.Answer.Granted(Grant grant)) {
                    registry.recent()
                            .named(
                                    request,
                                    name.repository(),
                                    new Tags.TagOutcome.Resolved(grant.digest(), "", -1, Optional.empty()));
                }
                answerPrivately(name.repository(), ContentKind.MANIFEST, name.reference(), answer);
            }
        }
    }

    private void answerResolved(ImageName name, Tags.TagOutcome.Resolved known)
            throws Refusal, Abort, IOException, InterruptedException {
        Digest digest = known.digest();
        Optional<Tags.Earlier> earlier = known.earlier(); // present if the registry did not answer
        if (isPodman && !isInPodmanPull && earlier.isPresent()) {
            PodmanPulls.checkComplete(exchange, digest, earlier.get().why());
        }
        registry.recent().named(request, name.repository(), known);
        registry.names().image(name, digest);
        if (head || ImageName.isTag(name.reference())) {
            startSignatureCheck(name, digest, Optional.empty());
        }
        earlier.ifPresent(
                last -> exchange.context().journal().note(digest, "tag", last.member(), 0, name + ": " + last));
        Optional<Duration> age = earlier.map(Tags.Earlier::age);
        BlobRequest manifest = new BlobRequest(digest, ContentKind.MANIFEST, Optional.of(name.repository()));
        if (head && known.sizeBytes() >= 0 && ManifestType.isExact(known.mediaType())) {
            sendHead(digest, known.mediaType(), known.sizeBytes(), age);
        } else {
            answerWhenThereIsCapacity(manifest, age);
        }
    }

    /** A client without a fallback waits for a download slot, and for space in the store. */
    private void answerWhenThereIsCapacity(BlobRequest blob, Optional<Duration> age)
            throws Refusal, Abort, IOException, InterruptedException {
        for (Duration pause = PAUSE_MIN; ; pause = Comparators.min(pause.multipliedBy(2), PAUSE_MAX)) {
            try {
                answerDigest(blob, age);
                return;
            } catch (Refusal e) {
                boolean isFull = e.reason() == Reason.OVERLOADED || e.reason() == Reason.STORE_FULL;
                boolean mayWait = !exchange.patience().isZero() && !reply.started();
                if (!isFull || !mayWait || exchange.leftNanos() < pause.toNanos()) {
                    throw e;
                }
            }
            Thread.sleep(pause);
        }
    }

    private void answerDigest(BlobRequest blob, Optional<Duration> age)
            throws Refusal, Abort, IOException, InterruptedException {
        record.serving(blob.digest());
        Optional<Repository> repository = blob.source().map(Repository.class::cast);
        boolean isPrivate = repository.filter(this::isPrivate).isPresent();
        if (isPrivate && !exchange.context().blobs().isHeld(blob.digest())) {
            answerPrivately(repository.get(), blob.kind(), blob.digest().toString());
            return;
        }
        startEarlyLayers(blob, isPrivate);
        try {
            sendPublic(blob, age);
        } catch (Refusal e) {
            if (!(isPrivate || e.reason() == Reason.DENIED) || reply.started()) {
                throw e;
            }
            answerAfterDenial(repository.orElseThrow(() -> RegistryRefusals.declined(e)), blob, e);
        }
    }

    private void answerAfterDenial(Repository repository, BlobRequest blob, Refusal denial)
            throws Refusal, Abort, IOException, InterruptedException {
        try {
            answerPrivately(repository, blob.kind(), blob.digest().toString());
        } catch (Refusal e) {
            if (credentials.isPresent() || !e.status().equals(HttpResponseStatus.FORBIDDEN)) {
                throw e;
            }
            // The client cannot log in here. A blob that the ring has was withdrawn, perhaps from another repository.
            throw exchange.context().blobs().isHeld(blob.digest())
                    ? RegistryRefusals.declined(e)
                    : Refusal.of(blob.kind(), Reason.DENIED, denial.detail() + "; " + e.detail());
        }
    }

    /** Answers for content that requires authentication at the registry, or does not exist. */
    private void answerPrivately(Repository repository, ContentKind kind, String reference)
            throws Refusal, Abort, IOException, InterruptedException {
        AccessGrants grants = registry.privateImages().grants();
        AccessGrants.Answer answer = exchange.inTime(
                        "mirror-grant", Refusal.class, () -> grants.ask(repository, kind, reference, credentials))
                .orElseThrow(() -> Refusal.of(kind, Reason.STALLED, "the registry did not answer in time"));
        answerPrivately(repository, kind, reference, answer);
    }

    private void answerPrivately(Repository repository, ContentKind kind, String reference, AccessGrants.Answer answer)
            throws Refusal, Abort, IOException, InterruptedException {
        AccessGrants grants = registry.privateImages().grants();
        Grant grant = switch (answer) {
            case AccessGrants.Answer.Challenge(String header) -> throw Refusal.challenge(header);
            case AccessGrants.Answer.Refused(Reason reason, String detail, var _) -> {
                // The client cannot log in here. A 403 would hide the registry's answer to its login, such as a 404.
                boolean declines = reason == Reason.DENIED && credentials.isEmpty() && head;
                Refusal refusal = Refusal.of(kind, reason, detail);
                throw declines ? RegistryRefusals.declined(refusal) : refusal;
            }
            case AccessGrants.Answer.Granted(Grant granted) -> granted;
        };
        if (kind == ContentKind.MANIFEST) {
            ImageName name = new ImageName(repository, reference);
            registry.names().image(name, grant.digest());
            if (head || ImageName.isTag(reference)) {
                startSignatureCheck(name, grant.digest(), credentials);
            }
            startPrivateLookAhead(grant);
        }
        if (head) {
            sendHead(grant.digest(), grant.mediaType(), grant.sizeBytes(), Optional.empty());
            return;
        }
        try (GrantedBlob granted = registry.privateImages().open(grant)) {
            BlobRequest blob = new BlobRequest(grant.digest(), kind, Optional.of(repository));
            send(blob, Optional.empty(), headers(), exchange.context().with(granted));
        } catch (Refusal e) {
            Optional<String> renewal =
                    reply.started() ? Optional.empty() : grants.renewal(repository, reference, credentials);
            throw renewal.map(Refusal::challenge).orElse(e);
        } catch (Abort e) {
            if (grants.hasLapsed(repository, credentials)) {
                record.allowResume();
            }
            throw e;
        }
    }

    private void sendPublic(BlobRequest blob, Optional<Duration> age)
            throws Refusal, Abort, IOException, InterruptedException {
        send(blob, age, ApiRequest.Ollama.withLocation(request, blob, headers()), exchange.context());
    }

    private void send(BlobRequest blob, Optional<Duration> age, HttpHeaders headers, ExchangeContext from)
            throws Refusal, Abort, IOException, InterruptedException {
        Optional<Source> begun = isPodman && !isInPodmanPull ? blob.source() : Optional.empty();
        begun.ifPresent(podman::begin); // first, because the client's next request may overtake this thread
        try (HeldPulls.Hold hold = holdForUnpacker(blob, from).orElse(null)) {
            if (hold == null) {
                exchange.sendBlob(blob, age, head, range, headers, from);
            } else {
                exchange.sendHeld(blob, age, range, headers, from, hold::await, hold::cut);
            }
        } catch (Refusal e) {
            begun.ifPresent(podman::cancel);
            throw e;
        }
        isInPodmanPull = isPodman;
        if (blob.kind() == ContentKind.MANIFEST && blob.source().isPresent()) {
            ImageName name = new ImageName(blob.source().get(), blob.digest().toString());
            registry.names().image(name, blob.digest());
            if (head) {
                startSignatureCheck(name, blob.digest(), Optional.empty());
            }
        }
        exchange.finish(Reason.OK);
    }

    /** Starts the signature check of an image that the client is about to pull. */
    private void startSignatureCheck(ImageName name, Digest root, Optional<String> login) {
        registry.signatures().ifPresent(policies -> policies.lookAhead(name, root, login, exchange.userAgent()));
    }

    private void notifyHeldPulls() {
        if (!range.isResume()) {
            registry.holds().ifPresent(pulls -> pulls.requested(exchange.userAgent()));
        }
    }

    /** Returns a hold if the blob is the config of an image that the unpacker extracts while containerd waits. */
    private Optional<HeldPulls.Hold> holdForUnpacker(BlobRequest blob, ExchangeContext from) {
        if (registry.holds().isEmpty() || head || !(range instanceof RequestedRange.Whole || range.isResume())) {
            return Optional.empty();
        }
        return registry.holds().get().of(blob, range.isResume(), exchange.userAgent(), credentials, from.blobs());
    }

    private void startEarlyLayers(BlobRequest blob, boolean isPrivate) throws InterruptedException {
        if (!isPrivate && !head && range instanceof RequestedRange.Whole) {
            registry.earlyLayers()
                    .start(blob, exchange.userAgent(), exchange.context().blobs());
        }
    }

    private void startPrivateLookAhead(Grant manifest) {
        if (!head) {
            registry.privateImages().lookAhead(manifest);
        } else if (HeldPulls.isContainerd(exchange.userAgent())) { // it gets a second token before any download
            registry.privateImages().lookAheadIfShared(manifest);
        }
    }

    private void admitPodman(Target target) throws Refusal {
        if (isPodman && podman.continuesPull(target)) {
            isInPodmanPull = true;
            exchange = exchange.withoutFallback();
        } else if (isPodman && (target instanceof Target.ByTag || target instanceof Target.ByDigest)) {
            podman.checkNotStopping();
        }
    }

    /** Whether the request belongs to a pull that would fail if the daemon stopped. May be called on any thread. */
    public boolean hasNoFallback() {
        return isInPodmanPull;
    }

    @Override
    public void refuse(Refusal refusal) throws ClientGone, InterruptedException {
        exchange.refuse(RegistryRefusals.adapt(refusal, request), echoed, head);
    }

    /**
     * Tells containerd's image verifier whether an image may be pulled: 200 or 403, with one line of text. The verifier uses the
     * mirror's port because it is a shell script.
     */
    private void answerVerifier() throws ClientGone, InterruptedException {
        String name = request.headers().get("Ringpull-Image", "");
        String digest = request.headers().get("Ringpull-Digest", "");
        containerd.verifierAsked(exchange.userAgent(), name);
        Optional<SignatureVerdict> verdict = registry.signatures().isEmpty()
                ? Optional.empty()
                : registry.signatures().get().forRuntime(name, digest);
        boolean refuses = verdict.filter(SignatureVerdict::refuses).isPresent();
        HttpResponseStatus status = refuses ? HttpResponseStatus.FORBIDDEN : HttpResponseStatus.OK;
        String text = verdict.map(known -> refuses ? known.refusal(name) : known.toString())
                .orElse("no policy covers it");
        record.requested(name, Digest.tryParse(digest).orElse(null));
        verdict.ifPresent(record::signature);
        record.count(status.code(), refuses ? Reason.UNSIGNED : Reason.OK, "");
        HttpHeaders headers = headers().set(HttpHeaderNames.CONTENT_TYPE, "text/plain; charset=utf-8");
        reply.sendWhole(status, headers, (SafeText.line(text) + "\n").getBytes(StandardCharsets.UTF_8), false);
    }

    private void answerList(ListRequest list) throws Refusal, ClientGone, InterruptedException {
        RegistryLists.Page page = exchange.inTime("mirror-list", Refusal.class, () -> list.fetch(registry.lists()))
                .orElseThrow(() -> Refusal.ofRepository(Reason.STALLED, "the registry did not answer in time"));
        sendJson(headers().add(list.headers(page)), page.json());
    }

    private boolean isPrivate(Repository repository) {
        return registry.privateImages().grants().isPrivate(repository, credentials);
    }

    private void sendHead(Digest digest, String mediaType, long sizeBytes, Optional<Duration> age)
            throws ClientGone, InterruptedException {
        HttpHeaders headers = BlobHeaders.of(headers(), digest, mediaType, sizeBytes);
        BlobHeaders.setAge(headers, age);
        record.count(HttpResponseStatus.OK.code(), Reason.OK, "");
        reply.start(HttpResponseStatus.OK, headers);
        reply.finish();
    }

    private void sendJson(HttpHeaders headers, byte[] json) throws ClientGone, InterruptedException {
        record.count(HttpResponseStatus.OK.code(), Reason.OK, "");
        reply.sendWhole(HttpResponseStatus.OK, headers, json, head);
    }

    /** Returns the headers of every response to this request. */
    private HttpHeaders headers() {
        HttpHeaders headers = new DefaultHttpHeaders();
        echoed.forEach(headers::set);
        return headers;
    }
}
