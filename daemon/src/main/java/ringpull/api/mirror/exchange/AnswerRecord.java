package ringpull.api.mirror.exchange;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpRequest;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import ringpull.catalog.signature.SignatureVerdict;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.NameMark;
import ringpull.core.blob.Reason;
import ringpull.core.metrics.Deliveries;
import ringpull.core.text.SafeText;
import ringpull.fetch.Delivery;
import ringpull.fetch.Fetch;
import ringpull.origin.OriginStream;

/**
 * Reports the outcome of one request to the metrics, the journal and the access log. The log's line is built from parsed names: the
 * URL, the credentials and error texts, which may all contain a token, are never part of it.
 */
public final class AnswerRecord {
    private static final int TEXT_CHARS_MAX = 1_024;
    private static final int RANGE_SOURCES_MAX = 32;

    /** The client got what it would have got from the registry, or its request was at fault. */
    private static final Set<Reason> NO_BYPASS = Set.of(
            Reason.OK,
            Reason.CHALLENGE,
            Reason.NOT_FOUND,
            Reason.HUNG_UP,
            Reason.NOT_MANIFEST,
            Reason.MANY_RANGES,
            Reason.NOT_SATISFIABLE);

    private final HttpRequest request;
    private final Reply reply;
    private final ExchangeContext context;
    private final Instant began;

    private @Nullable Object name;
    private @Nullable Digest requestedDigest;
    private @Nullable Digest blob;
    private @Nullable Reason result;
    private @Nullable SignatureVerdict signature;
    private int status;
    private boolean resumable;
    private boolean isUnstored;
    private boolean isRelayedRange;
    private Optional<String> pulled = Optional.empty();

    AnswerRecord(HttpRequest request, Reply reply, ExchangeContext context) {
        this.request = request;
        this.reply = reply;
        this.context = context;
        began = context.accessLog().now();
    }

    /** Sets the name and the digest that the request contains. */
    public void requested(@Nullable Object requestedName, @Nullable Digest digest) {
        name = requestedName;
        requestedDigest = digest;
    }

    /** Sets the blob that the response is about. */
    public void serving(Digest digest) {
        blob = digest;
    }

    public @Nullable Digest blob() {
        return blob;
    }

    /** Marks the request as a part of an image pull, which bypasses the mirror if the request fails. */
    public void pulling(String repository) {
        pulled = Optional.of(repository);
    }

    /** Records that the client will download a repository's files from the hub's own storage. */
    public void sentToXetStorage(String repository) {
        context.meters().bypassed(repository, "xet");
    }

    /** Records that verified bytes bypass the store. */
    public void unstored() {
        isUnstored = true;
    }

    /** Records that unverified bytes bypass the store. */
    void relayedRange() {
        isRelayedRange = true;
    }

    public void signature(SignatureVerdict verdict) {
        signature = verdict;
    }

    /** Lets the client resume here after an abort, because nothing is wrong with the blob. */
    public void allowResume() {
        resumable = true;
    }

    /** Records that the body was aborted. The connection closes with FIN, because the reply is not finished. */
    public void aborted(Reason reason, String detail) {
        if (blob != null && !resumable) {
            context.aborted().add(blob, reply.sentBytes() == 0);
        }
        count(reply.status(), reason, detail);
    }

    public void disconnected(String detail) {
        count(reply.status(), Reason.HUNG_UP, detail);
    }

    /** Records only the first outcome: a client that has its whole response may disconnect before the request ends. */
    public void count(int code, Reason reason, String detail) {
        if (result != null) {
            return;
        }
        result = reason;
        status = code;
        context.meters().answered(code, reason.toString());
        if (pulled.isPresent() && !NO_BYPASS.contains(reason)) {
            context.meters().bypassed(pulled.get(), reason.toString());
        }
        String text = code + " " + reason + (detail.isEmpty() ? "" : ": " + detail);
        if (blob != null) {
            context.meters().sent(reply.sentBytes());
            if (!request.headers().contains(Deliveries.COUNTED_HEADER)) {
                context.meters().deliveries().used(blob, reply.sentBytes());
            }
            context.journal().note(blob, "answer", "", reply.sentBytes(), text);
        } else if (name instanceof ImageName tag && reason != Reason.OK) {
            context.journal().note(NameMark.digest(tag), "answer", "", 0, text);
        }
    }

    /** Writes the access log's line, after the response has ended. */
    public void log() {
        if (!context.accessLog().isOn()) {
            return;
        }
        Digest digest = digest();
        ObjectNode line = JsonNodeFactory.instance
                .objectNode()
                .put("time", began.truncatedTo(ChronoUnit.MILLIS).toString())
                .put("client", reply.client())
                .put("agent", safe(request.headers().get(HttpHeaderNames.USER_AGENT, "")))
                .put(
                        "method",
                        request.decoderResult().isSuccess()
                                ? safe(request.method().name())
                                : null)
                .put("name", name == null ? null : safe(SafeText.withoutQuery(name.toString())))
                .put("digest", digest == null ? reply.headerDigest() : digest.toString())
                .put("status", result == null ? reply.status() : status)
                .put("result", (result == null ? Reason.OK : result).toString())
                .put("bytes", reply.sentBytes())
                .put(
                        "seconds",
                        Duration.between(began, context.accessLog().now()).toMillis() / 1e3);
        ArrayNode sources = line.putArray("sources");
        Delivery delivery = reply.delivery();
        if (isUnstored || isRelayedRange) {
            addRangeSources(sources);
            line.put("verified", isRelayedRange ? "range" : "digest");
        } else {
            line.put("verified", delivery == null || reply.sentBytes() == 0 ? null : describe(delivery, sources));
        }
        if (signature != null) {
            line.put("signature", signature.state().toString());
        }
        context.accessLog().write(line);
    }

    private @Nullable Digest digest() {
        return blob == null ? requestedDigest : blob;
    }

    /** Adds the sources of the bytes, and returns how they were verified. */
    private @Nullable String describe(Delivery delivery, ArrayNode sources) {
        return switch (delivery) {
            case Delivery.Arriving(Fetch fetch) -> {
                fetch.sources()
                        .forEach(from ->
                                add(sources, from.kind().name().toLowerCase(Locale.ROOT), from.name(), from.bytes()));
                if (sources.isEmpty()) {
                    sources.addObject().put("kind", "store"); // an earlier download left all chunks
                }
                yield fetch.isVerified() ? "digest" : "pending";
            }
            case Delivery.Part _, Delivery.Manifest _ -> {
                addRangeSources(sources);
                yield delivery instanceof Delivery.Part ? "range" : "digest";
            }
            case Delivery.PassThrough(OriginStream stream, var _, var _) -> {
                add(sources, "origin", stream.endpoint(), reply.sentBytes());
                yield result == Reason.OK && reply.sentBytes() == stream.sizeBytes() ? "digest" : "tls";
            }
            case Delivery.Complete _ -> {
                sources.addObject().put("kind", "store");
                yield "digest";
            }
            case Delivery.Nowhere _ -> null;
        };
    }

    /** Clients share the reads of ranges, so all that ended during this request are listed. */
    private void addRangeSources(ArrayNode sources) {
        Optional.ofNullable(digest()).map(context.journal()::of).orElse(List.of()).stream()
                .filter(entry ->
                        !entry.at().isBefore(began) && Set.of("peer", "origin").contains(entry.event()))
                .limit(RANGE_SOURCES_MAX)
                .forEach(entry -> add(sources, entry.event(), entry.source(), entry.bytes()));
        if (sources.isEmpty()) {
            sources.addObject().put("kind", "memory");
        }
    }

    private static void add(ArrayNode sources, String kind, String name, long bytes) {
        sources.addObject()
                .put("kind", kind)
                .put("name", safe(SafeText.withoutQuery(name)))
                .put("bytes", bytes);
    }

    private static String safe(String text) {
        String redacted = SafeText.redact(text);
        return redacted.substring(0, Math.min(redacted.length(), TEXT_CHARS_MAX));
    }
}
