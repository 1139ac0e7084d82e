package ringpull.core.trace;

import ringpull.core.blob.Digest;
import ringpull.core.metrics.Meters;

/** Reports the events of one blob's download to the journal and the metrics. Thread-safe. */
public record BlobTrace(Digest digest, Journal journal, Meters meters) {
    /** Records an event. {@code source} is empty unless bytes were received. */
    public void note(String event, String source, long bytes, String detail) {
        journal.note(digest, event, source, bytes, detail);
    }

    /** Records that a source failed or sent wrong data, and that another one is tried. */
    public void fallback(String source, String why) {
        note("fallback", source, 0, why);
    }

    /** Counts received bytes. */
    public void received(Meters.Source from, long bytes) {
        meters.received(from, bytes);
    }
}
