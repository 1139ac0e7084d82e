package ringpull.api.mirror.hub;

import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpVersion;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Callable;
import ringpull.api.mirror.exchange.Abort;
import ringpull.api.mirror.exchange.BlobHeaders;
import ringpull.api.mirror.exchange.Exchange;
import ringpull.api.mirror.exchange.ExchangeContext;
import ringpull.api.mirror.exchange.KeepAliveThread;
import ringpull.api.mirror.exchange.Loader;
import ringpull.api.mirror.exchange.Refusal;
import ringpull.api.mirror.exchange.RequestedRange;
import ringpull.catalog.grant.GrantedBlob;
import ringpull.catalog.grant.HubGrants;
import ringpull.catalog.grant.HubGrants.Answer;
import ringpull.catalog.hub.Hub;
import ringpull.catalog.hub.HubFailed;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Source;
import ringpull.core.config.Config;
import ringpull.core.limits.FoldedLog;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.fetch.BlobRequest;
import ringpull.origin.hub.HubAnswer;
import ringpull.origin.hub.HubPath;
import ringpull.origin.hub.HubRead;
import ringpull.origin.hub.HubReply;
import ringpull.origin.hub.HubScope;
import ringpull.origin.hub.XetFilter;

/**
 * Answers a model hub client with a shared answer, a response relayed from the hub, or a file.
 *
 * @param xet present if the client's request is one of the Xet protocol for this file
 */
record HubExchange(
        HubRequest request, Optional<XetExchange> xet, Exchange exchange, HubContext hub, Optional<Signed> signed) {
    private static final FoldedLog log = FoldedLog.of(HubExchange.class);

    /** Checks the hub's answer for a file that a signature policy enforces. Blocks. */
    interface Signed {
        Answer check(Answer answer) throws InterruptedException;
    }

    /** Returns an exchange that answers the same client with another file, after a check. */
    HubExchange forSigned(HubRead read, Signed check) {
        HubRequest other = new HubRequest(read, request.address(), request.client(), Optional.empty());
        return new HubExchange(other, xet, exchange, hub, Optional.of(check));
    }

    void run() throws Refusal, Abort, IOException, InterruptedException {
        if (request.write().isPresent()) {
            try {
                relay(LfsBatch.forward(
                        request,
                        request.write().get(),
                        hub.grants(),
                        exchange.context().timeouts()));
            } catch (HubFailed e) {
                throw HubRefusals.permanent(e);
            }
            return;
        }
        Answer answer = withXetHashes(ask());
        try {
            answer(answer);
        } catch (Refusal e) {
            boolean isLimited = e.reason() == Reason.BUSY
                    && answer instanceof Answer.Open
                    && !exchange.reply().started();
            Duration pause = hub.grants().pause(request.path());
            if (isLimited && request.read().authorization().isPresent()) {
                hub.grants().preferToken(request.path()); // the limit for anonymous downloads does not apply to it
            } else if (isLimited && pause.isPositive()) {
                throw HubRefusals.unavailable(
                        new HubFailed(Reason.BUSY, e.detail(), pause),
                        request.path().isFile());
            } else if (e.reason() != Reason.DENIED || exchange.reply().started()) {
                throw e;
            }
            // The hub has denied the download of a file that it allowed earlier. The client gets the hub's current
            // answer.
            if (answer instanceof Answer.Granted granted) {
                hub.grants().forget(request.path(), granted.grant());
            }
            answer(ask());
        }
    }

    /** A file of which there is no record is waited for until the client disconnects. */
    private Answer ask() throws InterruptedException {
        Answer answer = askInTime();
        boolean isLate = request.path().isFile()
                && answer instanceof Answer.Failed(HubFailed why)
                && (why.reason() == Reason.UNREACHABLE || why.reason() == Reason.STALLED);
        Optional<Answer> late = isLate ? hub.grants().askWhenReady(request.read()) : Optional.empty();
        return late.isPresent() ? checked(late.get()) : answer;
    }

    /** Shared answers have no Xet hashes, so the hub is asked again for this client. */
    private Answer withXetHashes(Answer answer) throws InterruptedException {
        boolean isCurrent =
                answer instanceof Answer.Open open && open.response().age().isEmpty();
        if (!isCurrent || !request.mayCopy() || mustBeVerified()) {
            return answer;
        }
        return inTime(
                () -> hub.grants().askAlone(request.read()).orElse(answer),
                exchange.context().timeouts().nanos(Wait.HUB),
                Optional.of(answer));
    }

    private Answer askInTime() throws InterruptedException {
        Timeouts timeouts = exchange.context().timeouts();
        if (request.client().keepAlive() != Loader.KeepAlive.HEADERS) {
            Wait limit = request.path().silenceLimit();
            long nanos = limit != Wait.HUB_SILENCE || hub.grants().hasEarlier(request.read())
                    ? Math.max(exchange.leftNanos(), timeouts.nanos(limit) + timeouts.nanos(Wait.HOME_RECALL))
                    : exchange.leftNanos();
            return inTime(() -> hub.grants().ask(request.read()), nanos, Optional.empty());
        }
        // The known loaders do not repeat a request for metadata that fails, so they are kept waiting.
        try (KeepAliveThread keepAlive = new KeepAliveThread()) {
            keepAlive.start(System.nanoTime(), timeouts.of(Wait.LAZY_CLIENT), exchange.reply()::sendStatusSlowly);
            return inTime(
                    () -> hub.grants().askWithRetries(request.read()),
                    timeouts.nanos(Wait.LOADER_STALL),
                    Optional.empty());
        }
    }

    private Answer inTime(Callable<Answer> question, long nanos, Optional<Answer> fallback)
            throws InterruptedException {
        return Tasks.inTime("mirror-hub", () -> checked(question.call()), HubGrants::discard, nanos)
                .or(() -> fallback)
                .orElseGet(() -> new Answer.Failed(new HubFailed(Reason.STALLED, "the hub did not answer in time")));
    }

    private Answer checked(Answer answer) throws InterruptedException {
        return signed.isPresent() ? signed.get().check(answer) : answer;
    }

    void relay(HubReply reply) throws Refusal, Abort, IOException, InterruptedException {
        try (reply) {
            HubPath path = request.path();
            if (reply.headers().containsKey(HubReply.XET_HASH) || (path.isXetReadToken() && reply.status() == 200)) {
                allowBypass();
            }
            boolean isFiltered = path.isApi()
                    && !path.isBucket()
                    && !reply.headers().getOrDefault("content-type", "").startsWith("text/event-stream")
                    && (!request.mayCopy() || mustBeVerified());
            InputStream body = isFiltered ? new XetFilter(reply.body()) : reply.body();
            HttpHeaders headers = request.headers(reply.status(), reply.headers());
            if (path.isFile() && request.client().declinesXet()) {
                headers.remove(HubReply.XET_HASH); // the client would ignore the Location beside it
            }
            send(reply.status(), headers, body, Reason.RELAYED);
        }
    }

    /** The client is about to download from the hub's storage. */
    private void allowBypass() throws Refusal {
        if (mustBeVerified()) {
            log.warn(
                    "refused a download from the hub's Xet storage, which cannot be verified: {}",
                    request.path().folder());
            throw HubRefusals.unverifiable();
        }
        String repository =
                HubScope.of(request.path()).map(HubScope::repository).orElse("buckets");
        exchange.record().sentToXetStorage(repository);
    }

    /** Sends a response of the hub that is not a blob. */
    private void send(int status, HttpHeaders headers, InputStream body, Reason reason)
            throws Refusal, Abort, IOException, InterruptedException {
        boolean isRedirect = request.head() && status == 200 && DownloadLocation.set(request, headers);
        HubBody content = new HubBody(request, isRedirect ? 307 : status, headers, body);
        if (xet.isPresent() && !content.isError()) {
            throw HubRefusals.expired("the hub no longer names this file by its SHA-256");
        }
        Optional<MountEndpoint> mount = MountEndpoint.of(request.address(), hub);
        if (mount.isPresent() && !content.isError()) {
            mount.get().hold(request, exchange, content.status(), headers);
        }
        content.send(exchange.reply(), !exchange.request().protocolVersion().equals(HttpVersion.HTTP_1_0));
        exchange.finish(reason);
    }

    void answer(Answer outcome) throws Refusal, Abort, IOException, InterruptedException {
        ExchangeContext context = exchange.context();
        boolean isPublicFile = outcome instanceof Answer.Open open
                && open.response().answer().file().isPresent();
        if (!isPublicFile && xet.filter(XetExchange::mayLackKey).isPresent()) {
            HubGrants.discard(outcome);
            throw XetExchange.expiredUrl();
        }
        switch (outcome) {
            case Answer.Failed(HubFailed why) ->
                throw why.isPermanent()
                        ? HubRefusals.permanent(why)
                        : HubRefusals.unavailable(why, request.path().isFile());
            case Answer.Relayed(HubReply reply) -> relay(reply);
            case Answer.Open(Hub.Response(HubAnswer answer, var age, var _)) -> answer(answer, age, context);
            case Answer.Granted(HubAnswer answer, Grant grant, var age) -> {
                if (request.head() || context.blobs().isHeld(grant.digest())) {
                    try {
                        answer(answer, age, context);
                        return;
                    } catch (Refusal e) {
                        // Holders refuse a public copy that was withdrawn. The client's grant is still valid.
                        if (request.head() || exchange.reply().started()) {
                            throw e;
                        }
                    }
                }
                try (GrantedBlob blob = hub.privateImages().open(grant)) {
                    answer(answer, age, context.with(blob));
                }
            }
        }
    }

    /** Sends an answer that this node has made. Its file is never requested from the hub. */
    void answerFromRing(HubAnswer answer) throws Refusal, Abort, IOException, InterruptedException {
        answer(answer, Optional.empty(), exchange.context(), Optional.empty());
    }

    private void answer(HubAnswer answer, Optional<Duration> age, ExchangeContext from)
            throws Refusal, Abort, IOException, InterruptedException {
        answer(answer, age, from, answer.source(request.path()));
    }

    /** @param source the one that all members use for the file */
    private void answer(HubAnswer answer, Optional<Duration> age, ExchangeContext from, Optional<Source> source)
            throws Refusal, Abort, IOException, InterruptedException {
        HttpHeaders headers = request.headers(answer.status(), answer.headers());
        BlobHeaders.setAge(headers, age);
        if (answer.file().isEmpty() || request.head()) {
            long size = answer.file().map(HubAnswer.HubFile::sizeBytes).orElse((long) answer.body().length);
            headers.set(HttpHeaderNames.CONTENT_LENGTH, size);
            answer.file().ifPresent(_ -> headers.set(HttpHeaderNames.ACCEPT_RANGES, "bytes"));
            answer.file().ifPresent(_ -> XetExchange.offer(exchange, request, answer, headers, hub));
            send(answer.status(), headers, new ByteArrayInputStream(answer.body()), Reason.OK);
            return;
        }
        HubAnswer.HubFile file = answer.file().get();
        source.ifPresent(path -> hub.names().served(path, file.digest(), file.sizeBytes()));
        try {
            BlobRequest blob = new BlobRequest(file.digest(), ContentKind.BLOB, source);
            if (xet.isPresent()) {
                exchange.record().serving(file.digest());
                xet.get().answer(blob, file.sizeBytes(), exchange, from, hub.xorbKeys());
            } else {
                sendFile(blob, answer, headers, from);
            }
            exchange.finish(Reason.OK);
        } catch (Refusal e) {
            throw e.reason() == Reason.STORE_FULL ? storeFull(file, e) : e;
        }
    }

    private void sendFile(BlobRequest blob, HubAnswer answer, HttpHeaders headers, ExchangeContext from)
            throws Refusal, Abort, IOException, InterruptedException {
        RequestedRange range = request.range(headers);
        long sizeBytes = answer.file().orElseThrow().sizeBytes();
        Digest digest = blob.digest();
        EarlierResponses earlier = hub.earlier();
        // Behind a Service, a request under /hf could be resumed at a node of 0.9.0, which continues it.
        boolean mayResumeElsewhere = !request.address().prefix().equals(HubAddress.ROOT)
                && !exchange.reply().isClientOnLoopback();
        Loader.Request read =
                new Loader.Request(request.client(), range, request.address().isDownload(), mayResumeElsewhere);
        Loader.File file = new Loader.File(
                sizeBytes,
                request.path().isDatasetFile(),
                sizeBytes <= hub.storeLimitBytes().getAsLong(),
                answer.isNamedByDigest(),
                mustBeVerified(),
                earlier.cuts(digest));
        Loader loader = Loader.of(read, file);
        boolean isRecorded = read.canStartOver() && !range.isRange();
        if (loader.early() == Loader.Early.START_OVER) {
            earlier.restarted(digest);
        }
        try {
            exchange.sendToLoader(blob, loader, range, headers, from);
        } catch (Refusal | Abort | IOException | InterruptedException e) {
            if (isRecorded && read.isDownload() && exchange.reply().sentBytes() > 0) {
                earlier.cut(digest, file.cuts());
            }
            throw e;
        }
        if (isRecorded) {
            earlier.completed(digest);
        }
    }

    private boolean mustBeVerified() {
        return signed.isPresent() || exchange.context().handoff().mode() == Config.HandoffMode.VERIFIED;
    }

    /** The error is permanent only if eviction cannot help. Commands and running downloads occupy the store temporarily. */
    private Refusal storeFull(HubAnswer.HubFile file, Refusal retryable) {
        long limitBytes = hub.storeLimitBytes().getAsLong();
        return file.sizeBytes() <= limitBytes
                ? retryable
                : Refusal.tooLarge(
                        "a file of " + file.sizeBytes() + " bytes does not fit into the store, whose limit is "
                                + limitBytes + " bytes: check [store] quota and min_free, and the pins in ringpull ls");
    }
}
