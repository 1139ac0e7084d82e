package ringpull.fetch.unstored;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import ringpull.cluster.ring.Holders.Holder;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.blob.OriginReason;
import ringpull.core.limits.Hedge;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.manifest.ManifestJson;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.BlobTrace;
import ringpull.core.trace.OriginCause;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Blobs;
import ringpull.fetch.Delivery;
import ringpull.fetch.FetchFailed;
import ringpull.fetch.Sources;
import ringpull.fetch.origin.OriginRange;
import ringpull.fetch.service.Fetcher;
import ringpull.fetch.source.HolderChoice;
import ringpull.fetch.source.ManifestSizes;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.transport.TransferException;

/**
 * Serves blobs past the store: because it is full or fails, or because the caller wants nothing stored. Every range is an {@link UnstoredRead},
 * and every read from an origin resumes. The {@link Fetcher} decides who may receive what. Thread-safe.
 */
public final class UnstoredBlobs {
    private static final int MANIFEST_HOLDERS_MAX = 3;

    private final Sources sources;
    private final StoreBypass bypass;
    private final Function<BlobRequest, HolderChoice> choices;
    private final Function<Digest, BlobTrace> traces;
    private final Timeouts timeouts;
    private final VerifiedRanges verified = new VerifiedRanges();

    public UnstoredBlobs(
            Sources sources,
            StoreBypass bypass,
            Function<BlobRequest, HolderChoice> choices,
            Function<Digest, BlobTrace> traces,
            Timeouts timeouts) {
        this.sources = sources;
        this.bypass = bypass;
        this.choices = choices;
        this.traces = traces;
        this.timeouts = timeouts;
    }

    /** Opens a whole blob at an authenticated origin. A manifest comes from a holder, if one has it. */
    public Delivery deliver(BlobRequest request, StoreBypass.Cause cause) throws InterruptedException {
        BlobTrace trace = traces.apply(request.digest());
        return first(request, ManifestSizes.isManifest(request), Optional.of(trace), () -> {
            trace.originBecause(new OriginCause(cause.forOrigin()));
            OriginRange stream = range(request, OriginRange.toEnd(0), trace)
                    .through(rest -> request.open(sources.origin(), rest.offset()))
                    .onlyOverTls()
                    .noted("origin", "not stored");
            trace.fallback(stream.open().endpoint(), cause.detail());
            // Only a resume waits, because the client can still be sent to the registry now.
            return new Delivery.PassThrough(
                    stream.waiting(Wait.ORIGIN_FAULT_RUNTIME, true), cause.reason(), cause.detail());
        });
    }

    /** Opens a manifest at a holder or its origin, and records nothing. */
    public Delivery peek(BlobRequest request) throws InterruptedException {
        return first(
                request, true, Optional.empty(), () -> new Delivery.PassThrough(request.open(sources.origin(), 0)));
    }

    private interface FromOrigin {
        Delivery open() throws OriginException, IOException, InterruptedException;
    }

    private Delivery first(BlobRequest request, boolean isManifest, Optional<BlobTrace> trace, FromOrigin origin)
            throws InterruptedException {
        List<Hedge.Attempt<Delivery, RuntimeException>> attempts = new ArrayList<>();
        if (isManifest) {
            choices.apply(request).search().withSpared().stream()
                    .filter(holder -> holder.sizeBytes() <= ManifestJson.BYTES_MAX)
                    .limit(MANIFEST_HOLDERS_MAX)
                    .forEach(holder -> attempts.add(() -> manifest(request.digest(), holder, trace)));
        }
        AtomicReference<Delivery> failure = new AtomicReference<>(Delivery.Nowhere.NO_SOURCE);
        if (request.source().isPresent()) {
            attempts.add(() -> {
                try {
                    return Optional.of(origin.open());
                } catch (OriginException e) {
                    failure.set(new Delivery.Nowhere(e.reason(), String.valueOf(e.getMessage())));
                } catch (IOException noTls) {
                    StoreBypass.Cause cause = cause(request);
                    failure.set(new Delivery.Nowhere(
                            cause.reason(),
                            "data received without TLS cannot be streamed before it is verified, and "
                                    + cause.detail()));
                }
                return Optional.empty();
            });
        }
        return Hedge.first(attempts, RuntimeException.class, Delivery::release, timeouts)
                .orElseGet(() -> Objects.requireNonNull(failure.get()));
    }

    private Optional<Delivery> manifest(Digest digest, Holder holder, Optional<BlobTrace> traced)
            throws InterruptedException {
        ByteRange all = new ByteRange(0, holder.sizeBytes());
        ByteBuffer bytes = ByteBuffer.allocate((int) all.length());
        try {
            sources.transport().read(holder.member().dataAddress(), digest, all, (_, piece) -> bytes.put(piece));
        } catch (TransferException e) {
            return Optional.empty();
        }
        if (!Digest.of(bytes.array()).equals(digest.content())) {
            return Optional.empty();
        }
        traced.ifPresent(trace -> {
            trace.received(Meters.Source.PEER, holder.member().name(), all.length());
            trace.note("peer", holder.member().name(), all.length(), "not stored");
        });
        return Optional.of(new Delivery.Manifest(bytes.clear()));
    }

    /** @param refuted called for each pass over the whole blob that fails verification */
    public void readVerified(BlobRequest request, long sizeBytes, ByteRange bytes, Blobs.Sink sink, Runnable refuted)
            throws FetchFailed, IOException, InterruptedException {
        verified.read(
                traces.apply(request.digest()),
                sizeBytes,
                bytes,
                (range, usesHolders, to) -> read(request, sizeBytes, range, usesHolders, to),
                sink,
                refuted);
    }

    /** Reads unverified bytes from any source, and waits for an origin that fails. */
    public void read(BlobRequest request, long sizeBytes, ByteRange bytes, boolean usesHolders, Blobs.Sink sink)
            throws FetchFailed, IOException, InterruptedException {
        BlobTrace trace = traces.apply(request.digest());
        trace.originBecause(new OriginCause(cause(request).forOrigin()));
        Function<ByteRange, OriginRange> origin = rest -> range(request, rest, trace)
                .through(range -> open(request, sizeBytes, range))
                .waiting(Wait.ORIGIN_FAULT, rest.offset() > bytes.offset())
                .noted("origin", "not stored");
        UnstoredRead read = new UnstoredRead(
                request.source().isPresent() ? origin : null, sizeBytes, bytes, sources, trace, sink, timeouts);
        if (usesHolders) {
            HolderChoice choice = choices.apply(request).search();
            read.run(choice.inGoodStanding(), choice.sparedForParts());
        } else {
            read.run(List.of(), List.of());
        }
    }

    private OriginStream open(BlobRequest request, long sizeBytes, ByteRange range)
            throws OriginException, InterruptedException {
        if (range.end() < sizeBytes) {
            try {
                return sources.origin().openRun(request.source().orElseThrow(), request.digest(), range);
            } catch (OriginException e) {
                // A request for the rest of the blob is retried, and also works with an origin that ignores ranges.
            }
        }
        return request.open(sources.origin(), range.offset());
    }

    /** Reads unverified bytes from an authenticated origin alone, and does not wait for one that fails. */
    public void readOverTls(BlobRequest request, long sizeBytes, ByteRange bytes, OriginReason why, Blobs.Sink sink)
            throws FetchFailed, IOException, InterruptedException {
        BlobTrace trace = traces.apply(request.digest());
        trace.originBecause(new OriginCause(why));
        String event = why == OriginReason.KEEP_ALIVE ? "keep-alive" : "origin";
        Function<ByteRange, OriginRange> origin =
                rest -> range(request, rest, trace).onlyOverTls().noted(event, "range from byte " + rest.offset());
        try {
            new UnstoredRead(origin, sizeBytes, bytes, sources, trace, sink, timeouts).run(List.of(), List.of());
        } catch (FetchFailed e) {
            if (!(e.getCause() instanceof OriginRange.NoTls)) {
                trace.fallback("origin", "range read failed: " + e.detail());
            }
            throw e;
        }
    }

    private OriginRange range(BlobRequest request, ByteRange range, BlobTrace trace) {
        return new OriginRange(sources.origin(), request.source().orElseThrow(), range, trace, timeouts);
    }

    private StoreBypass.Cause cause(BlobRequest request) {
        return bypass.cause(request.digest()).orElse(StoreBypass.Cause.FULL);
    }
}
