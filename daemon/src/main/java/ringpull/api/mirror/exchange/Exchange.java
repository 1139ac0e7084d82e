package ringpull.api.mirror.exchange;

import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpRequest;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.function.Supplier;
import ringpull.core.blob.Reason;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Wait;
import ringpull.fetch.BlobRequest;

/**
 * One request with its response and the record of its outcome. Used by the request's thread.
 *
 * @param headersDueNanos the deadline for headers or an error, on the monotonic clock
 * @param patience how long a registry's client that has no fallback waits for progress; zero for other clients
 */
public record Exchange(
        HttpRequest request,
        Reply reply,
        ExchangeContext context,
        AnswerRecord record,
        long headersDueNanos,
        Duration patience) {
    public static Exchange begin(HttpRequest request, Reply reply, ExchangeContext context) {
        long dueNanos = System.nanoTime() + context.handoff().headerWait().toNanos();
        return new Exchange(
                request, reply, context, new AnswerRecord(request, reply, context), dueNanos, Duration.ZERO);
    }

    /** Returns this exchange with a model loader's deadline, for a client whose pull would fail after an error. */
    public Exchange withoutFallback() {
        Duration stall = context.timeouts().of(Wait.LOADER_STALL);
        return new Exchange(request, reply, context, record, System.nanoTime() + stall.toNanos(), stall);
    }

    /** Returns this exchange with nearly the client's own timeout, for a request that could still be served in an outage. */
    public Exchange untilClientTimeout() {
        long moreNanos = context.timeouts().nanos(Wait.CLIENT_HEADERS)
                - context.handoff().headerWait().toNanos();
        return new Exchange(request, reply, context, record, headersDueNanos + Math.max(0, moreNanos), patience);
    }

    public String userAgent() {
        return request.headers().get(HttpHeaderNames.USER_AGENT, "");
    }

    /** The time until the header timeout. */
    public long leftNanos() {
        return headersDueNanos - System.nanoTime();
    }

    /**
     * Returns the result of a blocking call; empty at the header timeout.
     *
     * @param expected is rethrown unchanged. Any other exception of the call is an internal error
     */
    public <T, E extends Exception> Optional<T> inTime(String name, Class<E> expected, Callable<T> call)
            throws E, InterruptedException {
        try {
            return Tasks.inTime(name, call, _ -> {}, leftNanos());
        } catch (IllegalStateException e) {
            if (expected.isInstance(e.getCause())) {
                throw expected.cast(e.getCause());
            }
            throw e;
        }
    }

    /**
     * Sends the headers and the bytes of a blob. The caller then calls {@link #finish}.
     *
     * @param age of the cached answer that named the blob, if the origin is unreachable
     * @param headers are added to those that describe the blob
     * @param from this exchange's context, or one that reads a granted blob
     */
    public void sendBlob(
            BlobRequest blob,
            Optional<Duration> age,
            boolean head,
            RequestedRange range,
            HttpHeaders headers,
            ExchangeContext from)
            throws Refusal, Abort, IOException, InterruptedException {
        sendBlob(blob, age, head, range, headers, from, reply);
    }

    /** Like {@link #sendBlob}, for a model loader, which verifies nothing and has no fallback. */
    public void sendToLoader(
            BlobRequest blob, Loader loader, RequestedRange range, HttpHeaders headers, ExchangeContext from)
            throws Refusal, Abort, IOException, InterruptedException {
        record.serving(blob.digest());
        Duration maxWait = WantedBlob.maxWait(true, context.handoff().bodyWait(), context.timeouts());
        new LoaderAnswer(
                        new WantedBlob(
                                blob, Optional.empty(), false, range, headers, headersDueNanos, maxWait, Duration.ZERO),
                        loader,
                        this,
                        from)
                .send();
    }

    /**
     * Sends a small blob, but its end only when the hold is over.
     *
     * @param cuts returns a reason to cut the response now, so that the client requests the rest
     */
    public void sendHeld(
            BlobRequest blob,
            Optional<Duration> age,
            RequestedRange range,
            HttpHeaders headers,
            ExchangeContext from,
            Hold hold,
            Supplier<Optional<Reason>> cuts)
            throws Refusal, Abort, IOException, InterruptedException {
        HeldBody body = new HeldBody(reply, hold, cuts);
        try {
            sendBlob(blob, age, false, range, headers, from, body);
        } catch (ClientGone e) {
            Reason reason = body.cutFor().orElseThrow(() -> e);
            record.allowResume();
            throw new Abort(
                    reason,
                    reason == Reason.CHALLENGE
                            ? "the client's token has expired, and it will resume with a new one"
                            : "the held response yields its download slot, and the client will resume");
        }
    }

    /** Work that should end before a client has the whole response. */
    public interface Hold {
        /** Returns whether the work has ended. */
        boolean await(Duration timeout) throws InterruptedException;
    }

    private void sendBlob(
            BlobRequest blob,
            Optional<Duration> age,
            boolean head,
            RequestedRange range,
            HttpHeaders headers,
            ExchangeContext from,
            ResponseSink sink)
            throws Refusal, Abort, IOException, InterruptedException {
        record.serving(blob.digest());
        Duration maxWait = WantedBlob.maxWait(
                range.isBounded() && patience.isZero(), context.handoff().bodyWait(), context.timeouts());
        new BlobAnswer(from)
                .send(new WantedBlob(blob, age, head, range, headers, headersDueNanos, maxWait, patience), sink);
    }

    /** Records the outcome of a response whose body was sent, and ends it. */
    public void finish(Reason reason) throws ClientGone, InterruptedException {
        record.count(reply.status(), reason, "");
        reply.finish();
    }

    /** Records an error, and sends it with these headers and its own. */
    public void refuse(Refusal refusal, Map<String, String> headers, boolean head)
            throws ClientGone, InterruptedException {
        record.count(refusal.status().code(), refusal.reason(), refusal.detail());
        HttpHeaders all = new DefaultHttpHeaders();
        headers.forEach(all::set);
        reply.sendWhole(refusal.status(), all.add(refusal.headers()), refusal.json(), head);
    }

    /** Answers the request of one exchange, on that request's thread. */
    public interface Protocol {
        /** Sends the whole response. */
        void answer() throws Refusal, Abort, IOException, InterruptedException;

        /** Sends an error in the form that this protocol's clients expect. No headers were sent yet. */
        void refuse(Refusal refusal) throws ClientGone, InterruptedException;
    }
}
