package ringpull.fetch.download;

import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.blob.Digest;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.Journal;

/**
 * Reports that a client received bytes of a blob that then failed verification, because two members colluded or an
 * origin sent wrong bytes. The response ends before the last chunk, and the listener is notified so that it can make
 * the client discard the bytes, or report a problem with the fix. Thread-safe.
 */
public final class WrongBytes {
    private static final Logger log = LoggerFactory.getLogger(WrongBytes.class);

    private final Journal journal;
    private final Meters meters;
    private final Consumer<Digest> listener;

    public WrongBytes(Journal journal, Meters meters, Consumer<Digest> listener) {
        this.journal = journal;
        this.meters = meters;
        this.listener = listener;
    }

    public void left(Digest digest, String why) {
        meters.wrongBytesLeft();
        journal.note(digest, "poisoned", "", 0, "a client received corrupt data: " + why);
        log.error("{}: a client received corrupt data; the last chunk was withheld. {}", digest, why);
        listener.accept(digest);
    }
}
