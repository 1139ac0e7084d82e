package ringpull.api.mirror;

import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import ringpull.catalog.grant.GrantedBlob;
import ringpull.catalog.grant.HubGrants;
import ringpull.catalog.hub.Hub;
import ringpull.catalog.hub.HubFailed;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Grant;
import ringpull.core.blob.Reason;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Delivery;
import ringpull.fetch.Fetch;
import ringpull.origin.hub.HubAnswer;
import ringpull.origin.hub.HubReply;

/** Answers a model hub client with a shared answer, a response relayed from the hub, or a file. */
final class HubExchange {
    private final HubRequest asked;
    private final ClientRequest client;
    private final MirrorContext parts;
    private final long headersDueNanos;
    private final Optional<Signed> signed;

    /** Checks the hub's answer for a file that a signature policy enforces. Blocks. */
    interface Signed {
        HubGrants.Answer check(HubGrants.Answer answer) throws InterruptedException;
    }

    HubExchange(
            HubRequest asked,
            ClientRequest client,
            MirrorContext parts,
            long headersDueNanos,
            Optional<Signed> signed) {
        this.signed = signed;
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
        if (earlier.isPresent()) {
            earlier = Optional.of(checked(earlier.get()));
        }
        Optional<HubGrants.Answer> recalled = earlier;
        long leftNanos = headersDueNanos - parts.nanoTime().getAsLong();
        return BackgroundCall.inTime(
                        "mirror-hub",
                        () -> checked(parts.hub().ask(asked.read())),
                        HubExchange::discard,
                        earlier.isPresent() ? leftNanos / 2 : leftNanos)
                .or(() -> recalled)
                .orElseGet(() ->
                        new HubGrants.Answer.Failed(new HubFailed(Reason.STALLED, "the hub did not answer in time")));
    }

    private HubGrants.Answer checked(HubGrants.Answer answer) throws InterruptedException {
        return signed.isPresent() ? signed.get().check(answer) : answer;
    }

    private static void discard(HubGrants.Answer late) {
        if (late instanceof HubGrants.Answer.Relayed(HubReply reply)) {
            reply.close();
        }
    }

    void relay(HubReply given) throws Refusal, BreakOff, IOException, InterruptedException {
        try (given) {
            client.answer(
                    new HubBody(asked, given.status(), asked.headers(given.status(), given.headers()), given.body()),
                    Reason.RELAYED);
        }
    }

    void answer(HubGrants.Answer outcome) throws Refusal, BreakOff, IOException, InterruptedException {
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
            if (signed.isPresent() && range.isBounded()) {
                awaitVerified(blob, from);
            }
            if (!client.answerXet(blob, file.sizeBytes(), from)) {
                client.answer(blob, age, false, range, headers, from);
            }
        } catch (Refusal e) {
            throw e.reason() == Reason.STORE_FULL ? storeFull(file, e) : e;
        }
    }

    /** A range of a file that is still arriving would come from the hub, and nothing would compare it with the signed digest. */
    private void awaitVerified(BlobRequest whole, MirrorContext from)
            throws Refusal, IOException, InterruptedException {
        Delivery delivery = from.blobs().deliver(whole);
        if (delivery instanceof Delivery.Arriving(Fetch fetch)) {
            CountDownLatch ended = new CountDownLatch(1);
            Runnable look = () -> {
                if (fetch.state() != Fetch.State.RUNNING) {
                    ended.countDown();
                }
            };
            try (var _ = fetch.onChange(look)) {
                look.run();
                // The rest of the time is for the response.
                var _ = ended.await((headersDueNanos - parts.nanoTime().getAsLong()) / 4 * 3, TimeUnit.NANOSECONDS);
            }
        }
        BlobAnswer.giveBack(delivery);
        if (delivery instanceof Delivery.Nowhere(Reason reason, String detail)) {
            throw Refusal.unknown(ContentKind.BLOB, reason, detail);
        }
        if (!from.blobs().isStored(whole.digest())) {
            throw Refusal.unknown(
                    ContentKind.BLOB,
                    Reason.STALLED,
                    "a range of a signed file is sent only after the whole file is verified");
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
