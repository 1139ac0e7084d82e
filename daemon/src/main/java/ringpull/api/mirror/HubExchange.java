package ringpull.api.mirror;

import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import ringpull.catalog.grant.GrantedBlob;
import ringpull.catalog.grant.HubGrants;
import ringpull.catalog.hub.Hub;
import ringpull.catalog.hub.HubFailed;
import ringpull.core.blob.Grant;
import ringpull.core.blob.Reason;
import ringpull.fetch.BlobRequest;
import ringpull.origin.hub.HubAnswer;
import ringpull.origin.hub.HubReply;

/** Answers a model hub client with a shared answer, a response relayed from the hub, or a file. */
final class HubExchange {
    private final HubRequest asked;
    private final ClientRequest client;
    private final MirrorContext parts;
    private final long headersDueNanos;

    HubExchange(HubRequest asked, ClientRequest client, MirrorContext parts, long headersDueNanos) {
        this.asked = asked;
        this.client = client;
        this.parts = parts;
        this.headersDueNanos = headersDueNanos;
    }

    void run() throws Refusal, BreakOff, IOException, InterruptedException {
        if (asked.write().isPresent()) {
            try {
                relay(LfsBatch.forward(asked, asked.write().get(), parts.hub()));
            } catch (HubFailed e) {
                throw Refusal.unwritten(e);
            }
            return;
        }
        HubGrants.Answer answer = ask();
        try {
            answer(answer);
        } catch (Refusal e) {
            boolean isLimited =
                    e.reason() == Reason.BUSY && answer instanceof HubGrants.Answer.Open && !client.hasStarted();
            Duration pause = parts.hub().pause(asked.path());
            if (isLimited && asked.read().authorization().isPresent()) {
                parts.hub().preferToken(asked.path()); // the limit for anonymous downloads does not apply to it
            } else if (isLimited && pause.isPositive()) {
                throw Refusal.byHub(
                        new HubFailed(Reason.BUSY, e.detail(), pause),
                        asked.path().isFile());
            } else if (e.reason() != Reason.DENIED || client.hasStarted()) {
                throw e;
            }
            // The hub has denied the download of a file that it allowed earlier. The client gets the hub's current
            // answer.
            if (answer instanceof HubGrants.Answer.Granted granted) {
                parts.hub().forget(asked.path(), granted.grant());
            }
            answer(ask());
        }
    }

    private HubGrants.Answer ask() throws InterruptedException {
        Optional<HubGrants.Answer> earlier =
                asked.read().authorization().flatMap(shown -> parts.hub().earlier(asked.path(), shown));
        long leftNanos = headersDueNanos - parts.nanoTime().getAsLong();
        return BackgroundCall.inTime(
                        "mirror-hub",
                        () -> parts.hub().ask(asked.read()),
                        HubExchange::discard,
                        earlier.isPresent() ? leftNanos / 2 : leftNanos)
                .or(() -> earlier)
                .orElseGet(() ->
                        new HubGrants.Answer.Failed(new HubFailed(Reason.STALLED, "the hub did not answer in time")));
    }

    private static void discard(HubGrants.Answer late) {
        if (late instanceof HubGrants.Answer.Relayed(HubReply reply)) {
            reply.close();
        }
    }

    private void relay(HubReply given) throws Refusal, BreakOff, IOException, InterruptedException {
        try (given) {
            client.answer(
                    new HubBody(asked, given.status(), asked.headers(given.status(), given.headers()), given.body()),
                    Reason.RELAYED);
        }
    }

    private void answer(HubGrants.Answer outcome) throws Refusal, BreakOff, IOException, InterruptedException {
        switch (outcome) {
            case HubGrants.Answer.Failed(HubFailed why) ->
                throw why.isPermanent()
                        ? Refusal.unwritten(why)
                        : Refusal.byHub(why, asked.path().isFile());
            case HubGrants.Answer.Relayed(HubReply given) -> relay(given);
            case HubGrants.Answer.Open(Hub.Said(HubAnswer answer, var age)) -> answer(answer, age, parts);
            case HubGrants.Answer.Granted(HubAnswer answer, Grant grant, var age) -> {
                if (asked.head() || parts.blobs().isHeld(grant.digest())) {
                    try {
                        answer(answer, age, parts);
                        return;
                    } catch (Refusal e) {
                        // Holders refuse a public copy that was withdrawn. The client's grant is still valid.
                        if (asked.head() || client.hasStarted()) {
                            throw e;
                        }
                    }
                }
                try (GrantedBlob blob = parts.privateImages().open(grant)) {
                    answer(answer, age, parts.with(blob));
                }
            }
        }
    }

    private void answer(HubAnswer answer, Optional<Duration> age, MirrorContext from)
            throws Refusal, BreakOff, IOException, InterruptedException {
        HttpHeaders headers = asked.headers(answer.status(), answer.headers());
        WantedBlob.stamp(headers, age);
        if (answer.file().isEmpty() || asked.head()) {
            long size = answer.file().map(HubAnswer.HubFile::sizeBytes).orElse((long) answer.body().length);
            headers.set(HttpHeaderNames.CONTENT_LENGTH, size);
            answer.file().ifPresent(_ -> headers.set(HttpHeaderNames.ACCEPT_RANGES, "bytes"));
            answer.file().ifPresent(_ -> client.offerXet(asked, answer, headers));
            client.answer(
                    new HubBody(asked, answer.status(), headers, new ByteArrayInputStream(answer.body())), Reason.OK);
            return;
        }
        HubAnswer.HubFile file = answer.file().get();
        answer.source(asked.path()).ifPresent(source -> parts.names().served(source, file.digest(), file.sizeBytes()));
        RequestedRange range = asked.range(headers);
        if (range.isResume() && from.blobs().isRefuted(file.digest())) {
            throw client.restart(file.digest(), file.sizeBytes(), headers);
        }
        try {
            BlobRequest blob = asked.blob(answer, file.digest());
            if (!client.answerXet(blob, file.sizeBytes(), from)) {
                client.answer(blob, age, false, range, headers, from);
            }
        } catch (Refusal e) {
            throw e.reason() == Reason.STORE_FULL ? storeFull(file, e) : e;
        }
    }

    /** The error is permanent only if eviction cannot help. Commands and running downloads occupy the store temporarily. */
    private Refusal storeFull(HubAnswer.HubFile file, Refusal retryable) {
        long limitBytes = parts.storeLimitBytes().getAsLong();
        return file.sizeBytes() <= limitBytes
                ? retryable
                : Refusal.tooLarge(
                        "a file of " + file.sizeBytes() + " bytes does not fit into the store, whose limit is "
                                + limitBytes + " bytes: check [store] quota and min_free, and the pins in ringpull ls");
    }
}
