package ringpull.core.trace;

import ringpull.core.blob.Digest;
import ringpull.core.metrics.Meters;

/** What happens to one blob on its way here, as the journal and the meters are told. For any thread. */
public record BlobTrace(Digest digest, Journal journal, Meters meters) {
    /** Notes an event; {@code source} is empty unless bytes came. */
    public void note(String event, String source, long bytes, String detail) {
        journal.note(digest, event, source, bytes, detail);
    }

    /** A source gave nothing, or something else, and another is asked. */
    public void fallback(String source, String why) {
        note("fallback", source, 0, why);
    }

    /** Bytes arrived. */
    public void received(Meters.Source from, long bytes) {
        meters.received(from, bytes);
    }
}
