package ringpull.catalog.image;

import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import ringpull.core.blob.Reason;
import ringpull.core.manifest.ContentPart;
import ringpull.core.trace.Journal;

/**
 * The download progress of one blob of an image.
 *
 * @param receivedBytes the bytes received, verified or not
 * @param source members' names and the origin's endpoint, once known; empty if the blob was here
 * @param peerBytes the bytes from other members, once known; {@code originBytes} likewise from the registry
 * @param reusedBytes the bytes from an older blob, once known
 * @param note why it was skipped or failed; otherwise empty, or a remark for the user
 * @param reason why it failed; otherwise {@code OK}
 */
public record PartProgress(
        ContentPart part,
        long receivedBytes,
        State state,
        String source,
        long peerBytes,
        long originBytes,
        long reusedBytes,
        String note,
        Reason reason) {
    private static final int SOURCES_MAX = 8;

    public PartProgress(
            ContentPart part,
            long receivedBytes,
            State state,
            String source,
            long peerBytes,
            long originBytes,
            String note) {
        this(part, receivedBytes, state, source, peerBytes, originBytes, 0, note, Reason.OK);
    }

    /** All states but {@code WAITING} and {@code RUNNING} are final. */
    public enum State {
        WAITING,
        RUNNING,
        HERE,
        DONE,
        SKIPPED,
        FAILED;
    }

    static PartProgress of(ContentPart part, long receivedBytes, State state, String note) {
        return new PartProgress(part, receivedBytes, state, "", 0, 0, note);
    }

    public static PartProgress failed(ContentPart part, Reason reason, String why) {
        return new PartProgress(part, 0, State.FAILED, "", 0, 0, 0, why, reason);
    }

    /** Whether it failed because the store had no space, or has failed. */
    public boolean isStoreFull() {
        return reason.isOfStore();
    }

    /** A blob that was read from an origin outside a download, so that the journal does not have it. */
    public static PartProgress passed(ContentPart part, String endpoint) {
        return new PartProgress(part, part.sizeBytes(), State.DONE, endpoint, 0, part.sizeBytes(), "");
    }

    /**
     * A downloaded blob, with its sources taken from the journal's new entries. The latest entries count, because earlier
     * bytes may have been corrupt and downloaded again.
     */
    static PartProgress done(ContentPart part, List<Journal.Entry> before, List<Journal.Entry> after, String note) {
        Set<Journal.Entry> old = new HashSet<>(before);
        Set<String> sources = new LinkedHashSet<>();
        long peerBytes = 0;
        long originBytes = 0;
        long reusedBytes = after.stream()
                .filter(entry -> entry.event().equals("reused") && !old.contains(entry))
                .mapToLong(Journal.Entry::bytes)
                .max()
                .orElse(0);
        for (Journal.Entry entry : after.reversed()) {
            boolean peer = entry.event().equals("peer");
            boolean origin = entry.event().equals("origin");
            long bytes = Math.min(entry.bytes(), part.sizeBytes() - reusedBytes - peerBytes - originBytes);
            if (!old.contains(entry) && (peer || origin) && bytes > 0) {
                sources.add(entry.source());
                peerBytes += peer ? bytes : 0;
                originBytes += origin ? bytes : 0;
            }
        }
        List<String> named =
                List.copyOf(sources).reversed().stream().limit(SOURCES_MAX).toList();
        String more = sources.size() > SOURCES_MAX ? " and " + (sources.size() - SOURCES_MAX) + " more" : "";
        return new PartProgress(
                part,
                part.sizeBytes(),
                State.DONE,
                String.join(", ", named) + more,
                peerBytes,
                originBytes,
                reusedBytes,
                note,
                Reason.OK);
    }
}
