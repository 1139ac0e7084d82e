package ringpull.core.trace;

import ringpull.core.blob.Digest;
import ringpull.core.metrics.Meters;

/** Reports the events of one blob's download to the journal and the metrics. Thread-safe. */
public record BlobTrace(Digest digest, Journal journal, Meters meters, SourceCounts sources) {
    public BlobTrace(Digest digest, Journal journal, Meters meters) {
        this(digest, journal, meters, new SourceCounts(System::nanoTime));
    }

    /** Records an event. {@code source} is empty unless bytes were received. */
    public void note(String event, String source, long bytes, String detail) {
        journal.note(digest, event, source, bytes, detail);
    }

    /** Records that a source failed or sent wrong data, and that another one is tried. */
    public void fallback(String source, String why) {
        note("fallback", source, 0, why);
    }

    /** Counts the bytes received from a member, by its name, or from an origin, by its endpoint. */
    public void received(Meters.Source from, String name, long bytes) {
        sources.add(from, name, bytes);
        meters.received(from, bytes);
    }

    /** Records the bytes of a verified blob that were taken from an older one. */
    public void reused(String base, long bytes) {
        note("reused", base, bytes, "");
        meters.reused(bytes);
    }
}
