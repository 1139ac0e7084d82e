package ringpull.volume.mount;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.text.Quantities;
import ringpull.v1.ImagePullEvent;

/** The progress of one mount, for the Events of its Pod and for {@code status}. Thread-safe. */
public final class MountProgress implements Consumer<ImagePullEvent> {
    private final Timeouts timeouts;

    /** The last event of each blob. */
    private final Map<String, ImagePullEvent.Blob> blobs = new HashMap<>();

    private String phase = "asking the origin";
    private long listedBytes;
    private long resolvedBytes;

    /** False while the mount waits for its turn, or for work on this node. */
    private boolean awaitsData = true;

    private long advancedNanos;

    public MountProgress(Timeouts timeouts) {
        this.timeouts = timeouts;
        this.advancedNanos = timeouts.clock().getAsLong();
    }

    /** Sets the size of all files, if a listing has told it. */
    public synchronized void listed(long totalBytes) {
        listedBytes = totalBytes;
        advanced();
    }

    /** Restarts the time after which the download counts as stalled. */
    public synchronized void advanced() {
        advancedNanos = timeouts.clock().getAsLong();
    }

    @Override
    public synchronized void accept(ImagePullEvent event) {
        if (event.hasBlob()) {
            ImagePullEvent.Blob blob = event.getBlob();
            if (!blob.equals(blobs.put(blob.getDigest(), blob))) {
                advanced();
            }
            if (!blob.getDigest().isEmpty()) {
                blobs.remove(""); // a file whose digest was unknown
            }
            enter("downloading", true);
        } else if (event.hasQueued() && event.getQueued().getReader().isEmpty()) {
            enter("waiting for other downloads on this node", false);
        } else if (event.hasQueued()) {
            enter("waiting for " + event.getQueued().getReader() + ", which downloads it first", true);
        } else if (event.hasResult() && listedBytes == 0) {
            enter("linking and unpacking the files", false);
        } else if (event.hasContents()) {
            resolvedBytes = Math.max(
                    resolvedBytes,
                    event.getContents().getBlobBytesMap().values().stream()
                            .mapToLong(Long::longValue)
                            .sum());
        } else if (event.hasData()) {
            advanced();
        }
    }

    public synchronized void mounting() {
        enter("mounting", false);
    }

    private void enter(String next, boolean nextAwaitsData) {
        if (!awaitsData) {
            advanced();
        }
        phase = next;
        awaitsData = nextAwaitsData;
    }

    public synchronized long receivedBytes() {
        return blobs.values().stream()
                .mapToLong(blob ->
                        blob.getState() == ImagePullEvent.State.HERE || blob.getState() == ImagePullEvent.State.DONE
                                ? blob.getSizeBytes()
                                : blob.getReceivedBytes())
                .sum();
    }

    synchronized boolean awaitsData() {
        return awaitsData;
    }

    private long totalBytes() {
        return Math.max(
                Math.max(listedBytes, resolvedBytes),
                blobs.values().stream()
                        .mapToLong(ImagePullEvent.Blob::getSizeBytes)
                        .sum());
    }

    /** Such as "downloading, 1.0 GiB of 2.0 GiB". */
    public synchronized String summary() {
        long totalBytes = totalBytes();
        return phase
                + (totalBytes == 0
                        ? ""
                        : ", " + Quantities.bytes(receivedBytes()) + " of " + Quantities.bytes(totalBytes));
    }

    /** A sentence without its period, if data is overdue. */
    public synchronized Optional<String> stall() {
        Duration stalled = Duration.ofNanos(timeouts.clock().getAsLong() - advancedNanos);
        boolean isOverdue = awaitsData
                && (totalBytes() == 0 || receivedBytes() < totalBytes())
                && stalled.compareTo(timeouts.of(Wait.ORIGIN_OVERDUE)) >= 0;
        return isOverdue
                ? Optional.of("No data has arrived for " + Quantities.age(stalled)
                        + ": ringpull status --everywhere shows whether a server does not answer")
                : Optional.empty();
    }
}
