package ringpull.jobs.unpack;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import ringpull.catalog.grant.AccessGrants;
import ringpull.catalog.image.PartProgress;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.limits.FoldedLog;
import ringpull.core.limits.Pools;
import ringpull.core.limits.Wait;
import ringpull.core.manifest.ContentPart;
import ringpull.host.os.Descriptor;
import ringpull.host.unpack.Outcome;
import ringpull.host.unpack.UnpackState.Decline;
import ringpull.store.StoreFull;

/**
 * Downloads layers with exactly the rights that the client would have at the mirror. A layer is found only by its digest in the
 * client's repository, never by its diffID, which any config can name. Thread-safe.
 */
final class LayerDownloads implements AutoCloseable {
    private static final FoldedLog log = FoldedLog.of(LayerDownloads.class);
    private static final int AT_ONCE = Math.max(4, Pools.workers() / 2);

    /** A registry that refuses one layer looks like an expired token, so renewals that bring no byte are limited. */
    private static final int FUTILE_RENEWALS_MAX = 2;

    private final Unpacking.Services services;
    private final ImageLayers image;
    private final ClientToken token;
    private final AccessGrants grants;
    private final LayerPins pins;
    private final ExecutorService threads = Executors.newThreadPerTaskExecutor(
            Thread.ofVirtual().name("unpack-download-", 0).factory());
    private final Queue<Result> results = new ConcurrentLinkedQueue<>();
    private final AtomicLongArray receivedBytes;
    private volatile long progressNanos;
    private volatile boolean hasFailed;

    sealed interface Result {
        /**
         * @param unpackedBytes an estimate
         */
        record Stored(int layer, Path file, long unpackedBytes) implements Result {}

        record Failed(int layer, Decline why) implements Result {}
    }

    LayerDownloads(Unpacking.Services services, ImageLayers image, ClientToken token) {
        this.services = services;
        this.image = image;
        this.token = token;
        grants = services.privateImages().grants();
        pins = new LayerPins(services.store());
        receivedBytes = new AtomicLongArray(image.layers().size());
        advance();
    }

    /** Starts the downloads in order, as far as the store has space, until one fails. */
    void start(int from, int end) {
        var _ = threads.submit(() -> {
            Semaphore slots = new Semaphore(AT_ONCE);
            for (int layer = from; layer < end; layer++) {
                slots.acquire();
                if (hasFailed || !startOne(layer, slots)) {
                    return false;
                }
            }
            return true;
        });
    }

    private boolean startOne(int layer, Semaphore slots) throws InterruptedException {
        try {
            pins.awaitPin(layer, storedPrivate(layer).orElse(image.layers().get(layer)));
        } catch (StoreFull e) {
            add(storeFull(layer, e));
            return false;
        }
        threads.execute(() -> {
            try {
                add(download(layer));
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            } catch (RuntimeException e) {
                log.error("internal error while downloading a layer of {}", image.root(), e);
                add(failed(layer, e.toString()));
            } finally {
                slots.release();
            }
        });
        return true;
    }

    private void add(Result result) {
        if (result instanceof Result.Failed) {
            hasFailed = true;
        }
        results.add(result);
    }

    /** Returns each result once. Does not block. */
    Optional<Result> poll() {
        return Optional.ofNullable(results.poll());
    }

    /** Lets the store evict a layer that has a snapshot. */
    void release(int layer) {
        advance();
        pins.release(layer);
    }

    /** Whether no byte has arrived for so long that containerd would have given up. */
    boolean hasStalled() {
        return services.timeouts().clock().getAsLong() - progressNanos
                > services.timeouts().nanos(Wait.UNPACK_STALL);
    }

    private void advance() {
        progressNanos = services.timeouts().clock().getAsLong();
    }

    private Optional<ContentPart> storedPrivate(int layer) {
        ContentPart part = image.layers().get(layer);
        return Optional.of(part.digest())
                .filter(image.granted()::contains)
                .map(digest -> StoredImage.nameOf(services.store(), image.repository(), digest))
                .filter(Digest::isPrivate)
                .map(name -> ContentPart.file(name, part.sizeBytes()));
    }

    private Result download(int layer) throws InterruptedException {
        Optional<ContentPart> stored = storedPrivate(layer);
        if (stored.isPresent()) {
            return downloadFrom(layer, stored.get(), Source.RING_ONLY);
        }
        for (int futile = 0; ; ) {
            Optional<String> authorization = token.current();
            long before = receivedBytes.get(layer);
            Result result = downloadWith(layer, authorization);
            futile = receivedBytes.get(layer) > before ? 0 : futile + 1;
            if (result instanceof Result.Stored
                    || futile > FUTILE_RENEWALS_MAX
                    || !grants.hasLapsed(image.repository(), authorization)
                    || !token.awaitOtherThan(authorization)) {
                return result;
            }
        }
    }

    private Result downloadWith(int layer, Optional<String> authorization) throws InterruptedException {
        ContentPart part = image.layers().get(layer);
        Repository repository = image.repository();
        if (authorization.isEmpty()
                || !grants.isPrivate(repository, authorization)
                || services.blobs().isHeld(part.digest())) {
            Result open = downloadFrom(layer, part, repository);
            if (authorization.isEmpty() || open instanceof Result.Stored) {
                return open;
            }
        }
        return switch (grants.ask(repository, ContentKind.BLOB, part.digest().toString(), authorization)) {
            case AccessGrants.Answer.Granted(Grant grant) ->
                downloadFrom(layer, ContentPart.file(services.privateImages().name(grant), part.sizeBytes()), grant);
            case AccessGrants.Answer.Refused refused -> failed(layer, refused.detail());
            case AccessGrants.Answer.Challenge _ -> failed(layer, "the client's token has expired");
        };
    }

    private Result downloadFrom(int layer, ContentPart blob, Source source) throws InterruptedException {
        Digest name = blob.digest();

        try {
            pins.pin(layer, blob);
            AtomicLong latest = new AtomicLong(); // returns to 0 if the download starts over
            PartProgress end = services.pulls()
                    .pull(Map.of(blob, source), part -> {
                        receivedBytes.accumulateAndGet(layer, part.receivedBytes(), Math::max);
                        if (latest.getAndSet(part.receivedBytes()) != part.receivedBytes()) {
                            advance();
                        }
                    })
                    .getFirst();
            if (end.state() == PartProgress.State.FAILED) {
                return failed(layer, end.note());
            }
            return inspect(layer, name);
        } catch (StoreFull e) {
            return storeFull(layer, e);
        } catch (IOException e) {
            return failed(layer, String.valueOf(e.getMessage()));
        }
    }

    private Result inspect(int layer, Digest name) throws IOException {
        ContentPart part = image.layers().get(layer);
        Path file = services.store().fileOf(name);
        try (Descriptor blob = Descriptor.open(file)) {
            return ImageLayers.hidesCompression(part, blob)
                    ? new Result.Failed(
                            layer, new Decline(Outcome.MALFORMED, "it is compressed, but its type is a plain tar"))
                    : new Result.Stored(layer, file, DiskBudget.estimate(part, blob));
        }
    }

    private static Result storeFull(int layer, StoreFull cause) {
        return new Result.Failed(layer, new Decline(Outcome.STORE_FULL, String.valueOf(cause.getMessage())));
    }

    private static Result failed(int layer, String why) {
        return new Result.Failed(layer, new Decline(Outcome.NOT_DOWNLOADED, why));
    }

    @Override
    public void close() {
        threads.shutdownNow();
        pins.close();
    }
}
