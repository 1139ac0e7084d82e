package ringpull.api.mirror.hub;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import ringpull.api.mirror.exchange.Exchange;
import ringpull.api.mirror.exchange.Loader;
import ringpull.api.mirror.exchange.Refusal;
import ringpull.api.mirror.exchange.RequestedRange;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.core.limits.Caches;
import ringpull.origin.hub.HubScope;

/** Decides what huggingface_hub may receive of a file before it is verified. Thread-safe. */
final class EarlyReads {
    private static final int READERS_MAX = 16_384;
    private static final Duration REMEMBERED = Duration.ofHours(1);

    /** The client retries without a limit if each attempt has some bytes. So it first stops reading along, and is then refused. */
    private static final int RESTARTS_WITH_EARLY_BYTES = 1;

    private static final int RESTARTS_MAX = 8;

    /** A download begins with a HEAD, and a stream does not. Their other requests are the same. */
    private final Set<Digest> downloaders = Caches.set(READERS_MAX, REMEMBERED, System::nanoTime);

    /** The readers of a model's file that began without a HEAD, and so have received only verified bytes. */
    private final Set<Digest> streams = Caches.set(READERS_MAX, REMEMBERED, System::nanoTime);

    /** The hosts that have asked the API about a repository, as HfFileSystem does before it opens a stream. */
    private final Set<Digest> listers = Caches.set(READERS_MAX, REMEMBERED, System::nanoTime);

    private final Map<Digest, Integer> restarts = Caches.map(READERS_MAX, REMEMBERED, System::nanoTime);

    void requested(HubRequest request, Exchange exchange) {
        if (request.head() && request.path().isFile()) {
            downloaders.add(reader(request, exchange));
        } else if (request.path().isApi()) {
            listers.add(lister(request, exchange));
        }
    }

    /**
     * @param fits whether the store could hold the file
     * @param mustWait whether this node must send no early bytes. Another node may have sent some
     */
    Loader.Early decide(HubRequest request, Exchange exchange, RequestedRange range, boolean fits, boolean mustWait)
            throws Refusal {
        if (!Loader.isPython(exchange.request())) {
            return Loader.Early.NOTHING;
        }
        Digest reader = reader(request, exchange);
        if (request.path().isDatasetFile()) {
            if (mustWait || (!range.isRange() && downloaders.contains(reader))) {
                return Loader.Early.NOTHING;
            }
            if (range.isResume() && downloaders.contains(reader)) {
                return Loader.Early.CHECKED_RESUME;
            }
            return !range.isBounded() ? Loader.Early.STREAM : fits ? Loader.Early.RANGE : Loader.Early.EVERY_RANGE;
        }
        if (!canStartOver(request, exchange)) {
            return Loader.Early.NOTHING;
        }
        if (!range.isRange() && request.path().isFixed() && !listers.contains(lister(request, exchange))) {
            downloaders.add(
                    reader); // a worker of snapshot_download, whose earlier requests have reached another daemon
        }
        if (!downloaders.contains(reader) && (!range.isRange() || streams.contains(reader))) {
            streams.add(reader);
            return Loader.Early.NOTHING;
        }
        if (range.isResume()) {
            countRestart(reader);
            downloaders.add(reader); // its HEAD may have reached another daemon
            return Loader.Early.START_OVER;
        }
        return mustWait || range.isRange() || restarts.getOrDefault(reader, 0) > RESTARTS_WITH_EARLY_BYTES
                ? Loader.Early.NOTHING
                : Loader.Early.DOWNLOAD;
    }

    /**
     * Version 1.18 is the first that discards a failed download, and 1.20 the first that retries after a cut. Behind a Service, a
     * resume under {@code /hf} could reach a node of release 0.5.0, which would continue it.
     */
    private static boolean canStartOver(HubRequest request, Exchange exchange) {
        return Loader.isPythonSince(exchange.userAgent(), 1, 20)
                && (request.prefix().equals(HubAddress.ROOT) || exchange.reply().isClientOnLoopback());
    }

    private synchronized void countRestart(Digest reader) throws Refusal {
        int earlier = restarts.getOrDefault(reader, 0);
        if (earlier >= RESTARTS_MAX) {
            throw Refusal.unsafeResume(
                    Reason.STALLED,
                    "this download was interrupted too often: see the daemon's log, and load the file again");
        }
        restarts.put(reader, earlier + 1);
    }

    private static Digest lister(HubRequest request, Exchange exchange) {
        String repository =
                HubScope.of(request.path()).map(HubScope::repository).orElse("");
        return Digest.of((exchange.reply().client() + " " + repository).getBytes(StandardCharsets.UTF_8));
    }

    private static Digest reader(HubRequest request, Exchange exchange) {
        return Digest.of((exchange.reply().client() + " " + request.path()).getBytes(StandardCharsets.UTF_8));
    }
}
