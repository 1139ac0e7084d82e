package ringpull.fetch.chunked;

import java.util.Optional;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.records.BuildTurn;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Source;
import ringpull.core.limits.Wait;
import ringpull.core.trace.BlobTrace;

/**
 * Lets one member rebuild a layer for the ring: the first that asks the home. The others wait until the layer is announced, and read it
 * from there. If the member gives up, it announces a marker, and all download the layer together.
 */
final class LayerBuilder implements BuildTurn.Waiter, AutoCloseable {

    /** A member that is slower than this is not waited for. */
    private static final long BYTES_PER_SECOND_MIN = 2 << 20;

    private final ChunkedLayers.Node node;
    private final BlobTrace trace;
    private final ImageName name;
    private @Nullable BuildTurn turn;
    private long deadlineNanos;
    private String builder = "";

    LayerBuilder(ChunkedLayers.Node node, BlobTrace trace) {
        this.node = node;
        this.trace = trace;
        name = new ImageName(new Source.Url(Digest.of(trace.digest().bytes()).hex()), "rebuild");
    }

    /** Returns true if this node is to rebuild the layer, and false when it should be downloaded. */
    boolean becomeOrAwait(long sizeBytes) throws InterruptedException {
        long waitNanos = Math.min(
                node.timeouts()
                        .of(Wait.REBUILD_ELSEWHERE_MIN)
                        .plusSeconds(sizeBytes / BYTES_PER_SECOND_MIN)
                        .toNanos(),
                node.timeouts().nanos(Wait.REBUILD_ELSEWHERE_MAX));
        deadlineNanos = node.nanoTime().getAsLong() + waitNanos;
        BuildTurn given = node.records().buildOnce(name, true, this).orElse(null);
        if (given != null && !given.isConfirmed()) {
            given.close();
            trace.note("rebuild", "", 0, "skipped: the node that chooses who rebuilds the layer does not answer");
            return false;
        }
        turn = given;
        return given != null;
    }

    @Override
    public boolean isDone() {
        if (!node.sources().ring().holders(trace.digest()).isEmpty()
                || node.records().isAnnounced(name)) {
            return true;
        }
        boolean isLate = node.nanoTime().getAsLong() - deadlineNanos > 0;
        if (isLate) {
            trace.fallback(builder, "it takes too long to rebuild the layer");
        }
        return isLate;
    }

    @Override
    public void waitsFor(Optional<String> member) {
        if (member.isPresent() && !member.get().equals(builder)) {
            builder = member.get();
            trace.note("rebuild", builder, 0, "waiting while it rebuilds the layer");
        }
    }

    @Override
    public void close() {
        if (turn != null) {
            if (node.store().find(trace.digest()).isEmpty()) {
                node.records().announceFailure(name);
            }
            turn.close();
        }
    }
}
