package ringpull.volume.csi;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.text.Quantities;
import ringpull.v1.ImagePullEvent;

/** The progress of one volume, for the Events of its Pod. Thread-safe. */
final class VolumeProgress {
    private final Timeouts timeouts;

    /** The last event of each blob. */
    private final Map<String, ImagePullEvent.Blob> blobs = new HashMap<>();

    private String phase = "asking the origin";
    private long listedBytes;

    /** False while the volume waits for its turn, or for work on this node. */
    private boolean awaitsData = true;

    private long advancedNanos;

    VolumeProgress(Timeouts timeouts) {
        this.timeouts = timeouts;
        this.advancedNanos = timeouts.clock().getAsLong();
    }

    synchronized void listed(long totalBytes) {
        listedBytes = totalBytes;
        advanced();
    }

    /** Restarts the time after which the volume counts as stalled. */
    synchronized void advanced() {
        advancedNanos = timeouts.clock().getAsLong();
    }

    synchronized void accept(ImagePullEvent event) {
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
        } else if (event.hasData()) {
            advanced();
        }
    }

    synchronized void mounting() {
        enter("mounting", false);
    }

    private void enter(String next, boolean nextAwaitsData) {
        if (!awaitsData) {
            advanced();
        }
        phase = next;
        awaitsData = nextAwaitsData;
    }

    /** @param age the time since the volume was first requested */
    synchronized String describe(Duration age) {
        long totalBytes = 0;
        long hereBytes = 0;
        for (ImagePullEvent.Blob blob : blobs.values()) {
            boolean isHere =
                    blob.getState() == ImagePullEvent.State.HERE || blob.getState() == ImagePullEvent.State.DONE;
            totalBytes += blob.getSizeBytes();
            hereBytes += isHere ? blob.getSizeBytes() : blob.getReceivedBytes();
        }
        totalBytes = Math.max(totalBytes, listedBytes);
        String figures =
                totalBytes == 0 ? "" : ", " + Quantities.bytes(hereBytes) + " of " + Quantities.bytes(totalBytes);
        Duration stalled = Duration.ofNanos(timeouts.clock().getAsLong() - advancedNanos);
        boolean isOverdue = awaitsData
                && (totalBytes == 0 || hereBytes < totalBytes)
                && stalled.compareTo(timeouts.of(Wait.ORIGIN_OVERDUE)) >= 0;
        return phase + figures + " after " + Quantities.age(age) + ". "
                + (isOverdue
                        ? "No data has arrived for " + Quantities.age(stalled)
                                + ": ringpull status --everywhere shows whether a server does not answer"
                        : "This is not a failure: the Pod starts when all files are verified");
    }
}
