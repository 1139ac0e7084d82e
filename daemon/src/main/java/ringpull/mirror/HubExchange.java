package ringpull.mirror;

import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import ringpull.grant.Grant;
import ringpull.grant.GrantedBlob;
import ringpull.grant.HubGrants;
import ringpull.hub.Hub;
import ringpull.hub.HubFailed;
import ringpull.origin.hub.HubAnswer;
import ringpull.origin.hub.HubReply;

/** Finds the answer for a model hub's client: what the ring knows, what the hub says to this client, or a file. */
final class HubExchange {
    private final HubRequest asked;
    private final ClientRequest client;
    private final MirrorParts parts;
    private final long headersDueNanos;

    HubExchange(HubRequest asked, ClientRequest client, MirrorParts parts, long headersDueNanos) {
        this.asked = asked;
        this.client = client;
        this.parts = parts;
        this.headersDueNanos = headersDueNanos;
    }

    void run() throws Refusal, BreakOff, IOException, InterruptedException {
        if (asked.write().isPresent()) {
            try {
                relay(parts.hub().write(asked.write().get()));
            } catch (HubFailed e) {
                throw Refusal.unwritten(e);
            }
            return;
        }
        HubGrants.Answer answer = ask();
        try {
            answer(answer);
        } catch (Refusal e) {
            if (!(answer instanceof HubGrants.Answer.Granted granted)
                    || !e.reason().equals("denied")
                    || client.hasStarted()) {
                throw e;
            }
            parts.hub().forget(asked.path(), granted.grant());
            answer(ask());
        }
    }

    private HubGrants.Answer ask() throws InterruptedException {
        Optional<HubGrants.Answer> earlier =
                asked.authorization().flatMap(shown -> parts.hub().earlier(asked.path(), shown));
        long leftNanos = headersDueNanos - parts.nanoTime().getAsLong();
        return BackgroundCall.inTime(
                        "mirror-hub",
                        () -> parts.hub().ask(asked.path(), asked.head(), asked.authorization()),
                        late -> {},
                        earlier.isPresent() ? leftNanos / 2 : leftNanos)
                .or(() -> earlier)
                .orElseGet(
                        () -> new HubGrants.Answer.Failed(new HubFailed("stalled", "the hub did not answer in time")));
    }

    private void relay(HubReply given) throws IOException, InterruptedException {
        client.answer(given.status(), "relayed", asked.headers(given.headers()), given.body());
    }

    private void answer(HubGrants.Answer outcome) throws Refusal, BreakOff, IOException, InterruptedException {
        switch (outcome) {
            case HubGrants.Answer.Failed(HubFailed why) -> throw Refusal.byHub(why);
            case HubGrants.Answer.Relayed(HubReply given) -> relay(given);
            case HubGrants.Answer.Open(Hub.Said(HubAnswer answer, var age)) -> answer(answer, age, parts);
            case HubGrants.Answer.Granted(HubAnswer answer, Grant grant, var age) -> {
                if (asked.head() || parts.blobs().isHeld(grant.content().digest())) {
                    answer(answer, age, parts);
                    return;
                }
                try (GrantedBlob blob = parts.privateImages().open(grant)) {
                    answer(answer, age, parts.with(blob));
                }
            }
        }
    }

    private void answer(HubAnswer answer, Optional<Duration> age, MirrorParts from)
            throws Refusal, BreakOff, IOException, InterruptedException {
        HttpHeaders headers = asked.headers(answer.headers());
        WantedBlob.stamp(headers, age);
        if (answer.file().isEmpty()) {
            client.answer(answer.status(), "ok", headers, answer.body());
            return;
        }
        HubAnswer.HubFile file = answer.file().get();
        if (asked.head()) {
            headers.set(HttpHeaderNames.CONTENT_LENGTH, file.sizeBytes());
            headers.set(HttpHeaderNames.ACCEPT_RANGES, "bytes");
            client.answer(answer.status(), "ok", headers, answer.body());
            return;
        }
        // Whoever has wrong bytes of it begins anew: these clients compare sizes alone.
        boolean anew = from.blobs().isRefuted(file.digest());
        RequestedRange range = anew ? new RequestedRange.Whole() : asked.range();
        client.answer(asked.blob(answer, file.digest()), age, false, range, headers, from);
    }
}
