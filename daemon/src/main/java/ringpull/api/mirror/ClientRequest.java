package ringpull.api.mirror;

import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpVersion;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import ringpull.catalog.grant.GrantedBlob;
import ringpull.catalog.grant.Grants;
import ringpull.catalog.tag.Tags;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Repository;
import ringpull.core.limits.FoldedLog;
import ringpull.core.limits.MemoryBudget;
import ringpull.core.manifest.ManifestType;
import ringpull.core.metrics.PullTimes;
import ringpull.fetch.BlobRequest;
import ringpull.origin.Origin;
import ringpull.origin.hub.HubAnswer;

/**
 * Handles one request on its own virtual thread. Headers or a 404 are sent before the header timeout, even if a lookup
 * blocks. The thread is interrupted when the client disconnects or the server stops.
 */
final class ClientRequest implements Runnable {
    private static final FoldedLog log = FoldedLog.of(ClientRequest.class);
    private static final byte[] EMPTY_OBJECT = "{}".getBytes(StandardCharsets.US_ASCII);

    private final HttpRequest request;
    private final InputStream body;
    private final Reply reply;
    private final MirrorContext parts;
    private final Door door;
    private final AnswerRecord record;
    private final long headersDueNanos;

    private @Nullable Digest digest;

    private Optional<String> registry = Optional.empty();
    private Optional<XetExchange> xet = Optional.empty();
    private boolean head;
    private boolean forHubClient;

    /** Whether the response was aborted only for an expired token, so that the client may resume here with a new one. */
    private boolean resumable;

    /** Decides whether the client may make a request. */
    interface Door {
        void check(HttpRequest request) throws Refusal;
    }

    ClientRequest(HttpRequest request, InputStream body, Reply reply, MirrorContext parts, Door door) {
        this.request = request;
        this.body = body;
        this.reply = reply;
        this.parts = parts;
        this.door = door;
        this.record = new AnswerRecord(request, reply, parts);
        this.headersDueNanos =
                parts.nanoTime().getAsLong() + parts.handoff().headerWait().toNanos();
    }

    @Override
    public void run() {
        try {
            try {
                answer();
            } catch (Refusal e) {
                refuse(e);
            } catch (BreakOff e) {
                breakOff(e.reason(), e.getMessage());
            } catch (ClientGone e) {
                count(Reason.HUNG_UP, String.valueOf(e.getMessage()));
            } catch (MemoryBudget.Exhausted e) {
                if (reply.started()) {
                    breakOff(Reason.BUSY, e.getMessage());
                } else {
                    refuse(Refusal.busy(String.valueOf(e.getMessage())));
                }
            } catch (IOException e) {
                log.warn("answering {} failed: {}", digest, e.toString());
                fail(Reason.STORE_FAILED, e);
            } catch (RuntimeException | Error e) {
                log.error("internal error while serving {}", digest, e);
                fail(Reason.DEFECT, e);
            }
        } catch (ClientGone e) {
            log.debug("the client left before it was answered: {}", e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            count(Reason.HUNG_UP, "the client disconnected, or the daemon is stopping");
        } finally {
            record.log();
        }
    }

    private void answer() throws Refusal, BreakOff, IOException, InterruptedException {
        forHubClient = HubRequest.isOne(request);
        door.check(request);
        if (forHubClient && XetExchange.isOne(request)) {
            xet = XetExchange.parse(request, parts.xet());
            if (xet.isEmpty()) {
                reply.whole(HttpResponseStatus.OK, WantedBlob.echo(registry), EMPTY_OBJECT, false);
                return;
            }
        }
        if (forHubClient) {
            HubRequest asked = xet.isPresent() ? xet.get().file() : HubRequest.parse(request, body);
            head = asked.head();
            record.asked(asked);
            new SignedExchange(asked, this, record, parts, headersDueNanos).run();
            return;
        }
        Optional<VerifierRequest> verifier = VerifierRequest.of(request);
        if (verifier.isPresent()) {
            verifier.get().answer(reply, record, parts);
            return;
        }
        ApiRequest api = ApiRequest.parse(request);
        record.asked(api);
        registry = api.registry();
        head = api.head();
        api.checkMirrored(request, parts.excluded());
        try (PullTimes.Request _ = parts.meters().pulls().begin(api.pulled(), reply::sentBytes)) {
            answer(api);
        }
    }

    private void answer(ApiRequest api) throws Refusal, BreakOff, IOException, InterruptedException {
        switch (api.target()) {
            case ApiRequest.Target.Ping p -> {
                HttpHeaders headers = WantedBlob.echo(registry);
                headers.set("Docker-Distribution-Api-Version", "registry/2.0");
                count(HttpResponseStatus.OK, Reason.OK, "");
                reply.whole(HttpResponseStatus.OK, headers, EMPTY_OBJECT, head);
            }
            case ApiRequest.Target.ByTag byTag -> answer(byTag, api);
            case ApiRequest.Target.ByDigest(BlobRequest blob) -> answer(blob, api);
            case ApiRequest.Target.OfList(ListRequest list) ->
                list.send(inTime("mirror-list", () -> list.ask(parts.lists()), late -> {}), api, reply, record);
        }
    }

    private void answer(BlobRequest blob, ApiRequest api) throws Refusal, BreakOff, IOException, InterruptedException {
        digest = blob.digest();
        Optional<Repository> repository = blob.source().map(Repository.class::cast);
        boolean isPrivate = repository.filter(this::isPrivate).isPresent();
        if (isPrivate && !parts.blobs().isHeld(blob.digest())) {
            answerPrivately(repository.get(), blob.kind(), blob.digest().toString(), api);
            return;
        }
        try {
            answer(blob, Optional.empty(), api);
        } catch (Refusal e) {
            if (!(isPrivate || e.reason() == Reason.DENIED) || repository.isEmpty() || reply.started()) {
                throw e;
            }
            answerPrivately(repository.get(), blob.kind(), blob.digest().toString(), api);
        }
    }

    /** The client's credentials for the registry. */
    private Optional<String> shown() {
        return Optional.ofNullable(request.headers().get(HttpHeaderNames.AUTHORIZATION));
    }

    private boolean isPrivate(Repository repository) {
        return parts.privateImages().grants().isPrivate(repository, shown());
    }

    /** Answers for content that requires authentication at the registry, or does not exist. */
    private void answerPrivately(Repository repository, ContentKind kind, String reference, ApiRequest api)
            throws Refusal, BreakOff, IOException, InterruptedException {
        Optional<String> shown = shown();
        Grants grants = parts.privateImages().grants();
        Grants.Answer answer = inTime("mirror-grant", () -> grants.ask(repository, kind, reference, shown), late -> {})
                .orElseThrow(() -> Refusal.unknown(kind, Reason.STALLED, "the registry did not answer in time"));
        switch (answer) {
            case Grants.Answer.Challenge(String header) -> throw Refusal.challenge(header);
            case Grants.Answer.Refused(Reason reason, String detail) -> throw Refusal.unknown(kind, reason, detail);
            case Grants.Answer.Granted(Grant grant) -> {
                if (kind == ContentKind.MANIFEST) {
                    parts.names().image(new ImageName(repository, reference), grant.digest());
                    if (head || ImageName.isTag(reference)) {
                        resolved(new ImageName(repository, reference), grant.digest(), shown);
                    }
                }
                if (api.head()) {
                    answerHead(
                            new Origin.TagAnswer(grant.digest(), grant.mediaType(), grant.sizeBytes()),
                            Optional.empty());
                    return;
                }
                if (kind == ContentKind.MANIFEST) {
                    parts.privateImages().lookAhead(grant);
                }
                Digest granted = grant.digest();
                try (GrantedBlob blob = parts.privateImages().open(grant)) {
                    BlobRequest own = new BlobRequest(granted, kind, Optional.of(repository));
                    answer(own, Optional.empty(), false, api.range(), WantedBlob.echo(registry), parts.with(blob));
                } catch (Refusal e) {
                    throw reply.started()
                            ? e
                            : grants.renewal(repository, reference, shown)
                                    .map(Refusal::challenge)
                                    .orElse(e);
                } catch (BreakOff e) {
                    resumable = grants.hasLapsed(repository, shown);
                    throw e;
                }
            }
        }
    }

    private void answerHead(Origin.TagAnswer content, Optional<Duration> age) throws ClientGone, InterruptedException {
        HttpHeaders headers = WantedBlob.describe(
                WantedBlob.echo(registry), content.digest(), content.mediaType(), content.sizeBytes());
        WantedBlob.stamp(headers, age);
        count(HttpResponseStatus.OK, Reason.OK, "");
        reply.start(HttpResponseStatus.OK, headers);
        reply.finish();
    }

    private void answer(ApiRequest.Target.ByTag target, ApiRequest api)
            throws Refusal, BreakOff, IOException, InterruptedException {
        Repository repository = target.tag().repository();
        if (isPrivate(repository)) {
            answerPrivately(repository, ContentKind.MANIFEST, target.tag().reference(), api);
            return;
        }
        Tags.TagOutcome outcome = inTime("mirror-tag", () -> parts.tags().resolve(target.tag()), late -> {})
                .orElseThrow(() -> Refusal.unknown(
                        ContentKind.MANIFEST,
                        Reason.STALLED,
                        "the tag could not be resolved in time: " + target.tag()));
        switch (outcome) {
            case Tags.TagOutcome.Unresolved(Reason reason, String _, var _)
            when reason == Reason.DENIED ->
                answerPrivately(repository, ContentKind.MANIFEST, target.tag().reference(), api);
            case Tags.TagOutcome.Unresolved(Reason reason, String detail, var _) ->
                throw Refusal.unknown(ContentKind.MANIFEST, reason, detail);
            case Tags.TagOutcome.Resolved known -> {
                parts.names().image(target.tag(), known.digest());
                resolved(target.tag(), known.digest(), Optional.empty());
                known.earlier()
                        .ifPresent(earlier -> parts.journal()
                                .note(known.digest(), "tag", earlier.member(), 0, target.tag() + ": " + earlier));
                Optional<Duration> age = known.earlier().map(Tags.Earlier::age);
                boolean complete = known.sizeBytes() >= 0 && ManifestType.isExact(known.mediaType());
                if (head && complete) {
                    answerHead(new Origin.TagAnswer(known.digest(), known.mediaType(), known.sizeBytes()), age);
                    return;
                }
                answer(new BlobRequest(known.digest(), ContentKind.MANIFEST, Optional.of(repository)), age, api);
            }
        }
    }

    /** Starts the signature check of an image that the client is about to pull. */
    private void resolved(ImageName name, Digest root, Optional<String> authorization) {
        boolean byContainerd =
                request.headers().get(HttpHeaderNames.USER_AGENT, "").startsWith("containerd/");
        parts.signatures().ifPresent(policies -> policies.images().lookAhead(name, root, authorization, byContainerd));
    }

    /**
     * Answers a resume whose earlier bytes may be wrong: 200 with the full length, and then no body. A downloader discards its
     * partial file on the 200, and retries from the first byte. A client that ignores the status, like the stream of HfFileSystem,
     * has nothing to append, and fails on the truncated body.
     */
    BreakOff restart(Digest file, long sizeBytes, HttpHeaders own) throws ClientGone, InterruptedException {
        digest = file;
        reply.start(HttpResponseStatus.OK, WantedBlob.describe(own, file, WantedBlob.UNKNOWN_TYPE, sizeBytes));
        return BreakOff.unsafeResume();
    }

    void offerXet(HubRequest asked, HubAnswer answer, HttpHeaders headers) {
        XetExchange.offer(request, asked, answer, headers, parts);
    }

    /** Answers a request of the Xet protocol for this file. Returns false if the request is a plain one. */
    boolean answerXet(BlobRequest file, long sizeBytes, MirrorContext from)
            throws Refusal, BreakOff, IOException, InterruptedException {
        if (xet.isPresent()) {
            digest = file.digest();
            xet.get().answer(file, sizeBytes, reply, from);
            count(Reason.OK, "");
            reply.finish();
        }
        return xet.isPresent();
    }

    boolean hasStarted() {
        return reply.started();
    }

    /** Sends a response of the hub that is not a blob. */
    void answer(HubBody content, Reason reason) throws Refusal, BreakOff, IOException, InterruptedException {
        if (xet.isPresent() && !content.isError()) {
            throw Refusal.expired("the hub no longer names this file by its SHA-256");
        }
        content.send(reply, !request.protocolVersion().equals(HttpVersion.HTTP_1_0));
        count(reason, "");
        reply.finish();
    }

    private void answer(BlobRequest blob, Optional<Duration> age, ApiRequest api)
            throws Refusal, BreakOff, IOException, InterruptedException {
        answer(
                blob,
                age,
                api.head(),
                api.range(),
                Ollama.withLocation(request, blob, WantedBlob.echo(registry)),
                parts);
    }

    void answer(
            BlobRequest blob,
            Optional<Duration> age,
            boolean headOnly,
            RequestedRange range,
            HttpHeaders own,
            MirrorContext from)
            throws Refusal, BreakOff, IOException, InterruptedException {
        digest = blob.digest();
        String userAgent = request.headers().get(HttpHeaderNames.USER_AGENT, "");
        Duration maxWait = WantedBlob.maxWait(range, userAgent, parts.handoff().bodyWait());
        WantedBlob wanted = new WantedBlob(blob, age, headOnly, range, own, headersDueNanos, maxWait);
        new BlobAnswer(from).send(wanted, reply);
        if (blob.kind() == ContentKind.MANIFEST && blob.source().isPresent()) {
            ImageName name = new ImageName(blob.source().get(), blob.digest().toString());
            parts.names().image(name, blob.digest());
            if (headOnly) {
                resolved(name, blob.digest(), Optional.empty());
            }
        }
        count(Reason.OK, "");
        reply.finish();
    }

    /** Returns the result of a blocking call; empty at the header timeout. */
    private <T> Optional<T> inTime(String name, Callable<T> call, Consumer<T> giveBack)
            throws IOException, InterruptedException {
        return BackgroundCall.inTime(
                name, call, giveBack, headersDueNanos - parts.nanoTime().getAsLong());
    }

    private void fail(Reason reason, Throwable e) throws ClientGone, InterruptedException {
        if (reply.started()) {
            breakOff(reason, e.toString());
        } else {
            refuse(Refusal.unknown(ContentKind.BLOB, reason, e.toString()));
        }
    }

    private void refuse(Refusal why) throws ClientGone, InterruptedException {
        Refusal refusal = forHubClient ? why.forHubClient(head) : why;
        count(refusal.status(), refusal.reason(), refusal.detail());
        HttpHeaders headers = WantedBlob.echo(registry);
        headers.add(refusal.headers());
        reply.whole(refusal.status(), headers, refusal.json(), head);
    }

    /** Aborts the body. The connection closes with FIN, because the reply is not finished. */
    private void breakOff(Reason reason, @Nullable String detail) {
        Digest blob = digest;
        if (blob != null && !resumable) {
            parts.brokenOff().note(blob, reply.sentBytes() == 0);
        }
        log.warn(
                "aborted the response for {} after {} bytes: {}",
                blob == null ? "a hub client" : blob,
                reply.sentBytes(),
                detail);
        count(reason, String.valueOf(detail));
    }

    private void count(Reason reason, String detail) {
        record.count(digest, reply.status(), reason, detail);
    }

    private void count(HttpResponseStatus status, Reason reason, String detail) {
        record.count(digest, status.code(), reason, detail);
    }
}
