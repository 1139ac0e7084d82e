package ringpull.store;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import ringpull.core.blob.Digest;
import ringpull.core.files.FileProblem;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;

/**
 * Complete blobs that are <em>set aside</em>, because their files or records cannot be read. They count as not stored, so they are neither
 * served nor announced. Their files and records stay, because the fault may pass. {@link CompleteBlobs} makes all changes. Thread-safe.
 */
final class UnreadableBlobs {
    private final StoreLayout layout;
    private final Map<Digest, Entry> entries = new ConcurrentHashMap<>();

    record Entry(BlobSummaries.Row blob, IOException cause, Instant since) {}

    /** No other file may take the place of a blob that is set aside. */
    static final class Refused extends IOException {
        private Refused(String message) {
            super(message);
        }
    }

    UnreadableBlobs(StoreLayout layout) {
        this.layout = layout;
    }

    void add(Entry entry) {
        entries.put(entry.blob.digest(), entry);
    }

    void remove(Digest digest) {
        entries.remove(digest);
    }

    Optional<Entry> find(Digest digest) {
        return Optional.ofNullable(entries.get(digest));
    }

    /** A live view. */
    Collection<Entry> all() {
        return Collections.unmodifiableCollection(entries.values());
    }

    /** Why this blob cannot be stored or read, for its clients. */
    Optional<String> text(Digest digest) {
        return find(digest).map(_ -> "the stored copy cannot be read: see ringpull status");
    }

    void refuse(Digest digest) throws Refused {
        Optional<String> text = text(digest);
        if (text.isPresent()) {
            throw new Refused(text.get());
        }
    }

    List<Problem> problems() {
        return entries.values().stream().limit(1).map(this::problem).toList();
    }

    private Problem problem(Entry example) {
        Path file = layout.blob(example.blob.digest());
        String fix = example.cause instanceof AccessDeniedException
                ? "allow it with: " + StoreCheck.chown(layout.state())
                : "check the disk with dmesg. If it is in order, restart the daemon, or delete the file to give the"
                        + " blob up";
        return new Problem(
                ProblemType.BLOBS_UNREADABLE,
                "stored blobs cannot be read (" + entries.size() + ", such as " + file + ": "
                        + FileProblem.describe(example.cause).replace(file + ": ", "") + "): " + fix);
    }
}
