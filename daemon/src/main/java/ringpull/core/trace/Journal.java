package ringpull.core.trace;

import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import ringpull.core.blob.Digest;

/**
 * The recent events of blobs, for {@code ringpull trace}: responses, sources, and every fallback with its reason. Keeps
 * the latest {@value #ENTRIES_MAX} entries, and the latest {@value #TRANSFERS_MAX} transfers. Thread-safe.
 */
public final class Journal {
    static final int ENTRIES_MAX = 4096;
    static final int TRANSFERS_MAX = 8192;

    private final InstantSource clock;
    private final Deque<Entry> entries = new ArrayDeque<>();
    private final Map<Digest, Deque<Entry>> byDigest = new HashMap<>();
    private final Deque<OfBlob> transfers = new ArrayDeque<>();

    private record OfBlob(Digest digest, Transfer transfer) {}

    public Journal(InstantSource clock) {
        this.clock = clock;
    }

    /**
     * Records an event. {@code source} is empty unless bytes were transferred. A private blob is listed under its own
     * digest.
     */
    public synchronized void note(Digest digest, String event, String source, long bytes, String detail) {
        if (!digest.hasContent()) {
            return; // a private blob that only other members have asked for
        }
        if (entries.size() == ENTRIES_MAX) {
            byDigest.computeIfPresent(entries.removeFirst().digest, (_, own) -> {
                own.removeFirst();
                return own.isEmpty() ? null : own;
            });
        }
        entries.addLast(new Entry(clock.instant(), digest.content(), event, source, bytes, detail));
        byDigest.computeIfAbsent(digest.content(), _ -> new ArrayDeque<>(1)).addLast(entries.getLast());
    }

    /** Records a transfer, which may still be running. */
    public synchronized void add(Digest digest, Transfer transfer) {
        if (digest.hasContent()) {
            if (transfers.size() == TRANSFERS_MAX) {
                transfers.removeFirst();
            }
            transfers.addLast(new OfBlob(digest.content(), transfer));
        }
    }

    /** Lists the transfers of a delta under the blob that is rebuilt from it too. */
    public synchronized void attribute(Digest delta, Digest rebuilt) {
        transfers(delta::equals).forEach(transfer -> add(rebuilt, transfer));
    }

    /** The transfers of these blobs, each once, oldest first. */
    public synchronized List<Transfer> transfers(Predicate<Digest> blobs) {
        return transfers.stream()
                .filter(one -> blobs.test(one.digest))
                .map(OfBlob::transfer)
                .distinct()
                .toList();
    }

    /** The entries of one blob, oldest first. */
    public synchronized List<Entry> of(Digest digest) {
        Deque<Entry> own = byDigest.get(digest);
        return own == null ? List.of() : List.copyOf(own);
    }

    /** Returns the digests that have entries. */
    public synchronized Set<Digest> digests() {
        return Set.copyOf(byDigest.keySet());
    }

    /**
     * @param event one word: {@code answer}, {@code tag}, {@code peer}, {@code origin}, {@code reused}, {@code fallback}, {@code proof}
     * @param source a member's name or an origin's endpoint
     */
    public record Entry(Instant at, Digest digest, String event, String source, long bytes, String detail) {}
}
