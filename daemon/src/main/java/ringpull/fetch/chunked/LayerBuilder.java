package ringpull.fetch.chunked;

import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import ringpull.cluster.home.HomeAnswers;
import ringpull.cluster.ring.Holders;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.NameMark;
import ringpull.core.blob.Source;
import ringpull.core.limits.FoldedLog;
import ringpull.core.trace.BlobTrace;
import ringpull.store.NameMarks;

/**
 * Lets one member rebuild a layer for the ring: the first that asks the home. The others wait until the layer is announced, and read it
 * from there. If the member gives up, it announces a marker, and all download the layer together.
 */
final class LayerBuilder implements AutoCloseable {
    private static final FoldedLog log = FoldedLog.of(LayerBuilder.class);

    /** Polls only read this node's copy of the inventories. */
    private static final long POLL_MILLIS = 25;

    /** The interval between requests to the home, which replaces a member that stops asking. */
    private static final long ASK_MILLIS = 2_000;

    private static final Duration WAIT_MIN = Duration.ofSeconds(20);

    /** Shorter than the time after which a pull without progress fails. */
    static final Duration WAIT_MAX = Duration.ofMinutes(12);

    /** A member that is slower than this is not waited for. */
    private static final long BYTES_PER_SECOND_MIN = 2 << 20;

    private static final long MARKER_SECONDS = 60;

    private final ChunkedLayers.Node node;
    private final BlobTrace trace;
    private final ImageName name;
    private final Digest marker;
    private final CountDownLatch ended = new CountDownLatch(1);
    private boolean isThisNode;

    LayerBuilder(ChunkedLayers.Node node, BlobTrace trace) {
        this.node = node;
        this.trace = trace;
        name = new ImageName(new Source.Url(Digest.of(trace.digest().bytes()).hex()), "rebuild");
        marker = NameMark.digest(name);
    }

    /** Returns true if this node is to rebuild the layer, and false when it should be downloaded. */
    boolean becomeOrAwait(long sizeBytes) throws InterruptedException {
        long waitNanos =
                Math.min(WAIT_MIN.plusSeconds(sizeBytes / BYTES_PER_SECOND_MIN).toNanos(), WAIT_MAX.toNanos());
        long start = node.nanoTime().getAsLong();
        for (int polls = 0; !isDecided(); polls++) {
            if (polls % (ASK_MILLIS / POLL_MILLIS) == 0) {
                HomeAnswers.Reader chosen = node.homes().chooseReader(name).orElse(null);
                if (chosen == null) {
                    trace.note(
                            "rebuild", "", 0, "skipped: the node that chooses who rebuilds the layer does not answer");
                    return false;
                }
                Optional<String> other = chosen.other();
                if (other.isEmpty()) {
                    isThisNode = true;
                    Thread.ofVirtual().name("rebuild").start(this::keepAsking);
                    return true;
                }
                if (polls == 0) {
                    trace.note("rebuild", other.get(), 0, "waiting while it rebuilds the layer");
                }
                if (node.nanoTime().getAsLong() - start > waitNanos) {
                    trace.fallback(other.get(), "it takes too long to rebuild the layer");
                    return false;
                }
            }
            TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
        }
        return false;
    }

    private boolean isDecided() {
        Holders ring = node.sources().ring();
        return !ring.holders(trace.digest()).isEmpty()
                || !ring.holders(marker).isEmpty()
                || node.store().find(marker).isPresent();
    }

    private void keepAsking() {
        try {
            while (!ended.await(ASK_MILLIS, TimeUnit.MILLISECONDS)) {
                node.homes().firstReader(name);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    @Override
    public void close() throws IOException {
        ended.countDown();
        if (isThisNode && node.store().find(trace.digest()).isEmpty()) {
            NameMarks.keep(node.store(), name);
            CompletableFuture.delayedExecutor(MARKER_SECONDS, TimeUnit.SECONDS, Thread::startVirtualThread)
                    .execute(this::withdraw);
        }
    }

    private void withdraw() {
        try {
            node.store().remove(marker);
        } catch (IOException | IllegalStateException e) {
            log.debug("cannot remove the marker of {}: {}", trace.digest(), e.toString());
        }
    }
}
