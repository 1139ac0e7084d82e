package ringpull.origin.hub;

import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Map;
import java.util.Optional;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Caches;

/** A size-limited LRU cache of the hub's answers. Thread-safe. */
final class RecentAnswers {
    private static final int BYTES_MAX = 16 << 20;

    /** The memory overhead of one entry. */
    private static final int ENTRY_BYTES = 500;

    /** The lifetime of what may change even at a commit: a signed URL, masked hashes, or the need to relay. */
    private static final Duration SHORT_LIFETIME = Duration.ofMinutes(10);

    /** An answer in its serialized form. */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    record Document(HubPath path, Digest digest, HubAnswer answer, byte[] bytes, Instant expires) {
        int memory() {
            return ENTRY_BYTES + path.text().length() + 2 * bytes.length;
        }
    }

    /** The latest answer for each path. Many paths can have the same answer, for example a 404. */
    private final Map<HubPath, Document> documents = Caches.mapOfBytes(BYTES_MAX, Document::memory);

    private final InstantSource clock;

    RecentAnswers(InstantSource clock) {
        this.clock = clock;
    }

    /** Returns the answer as a document. An answer that is kept already is not hashed again, because it may include a file. */
    Document keep(HubPath path, HubAnswer answer) {
        Optional<Document> current = current(path);
        if (current.isPresent() && current.get().answer.equals(answer)) {
            return current.get();
        }
        byte[] bytes = answer.toBytes();
        Digest digest = Digest.of(bytes);
        if (current.isPresent() && current.get().digest.equals(digest)) {
            return current.get();
        }
        boolean expires = answer.location().isPresent() || answer.isMasked() || answer.needsRelay();
        Document document = new Document(
                path, digest, answer, bytes, expires ? clock.instant().plus(SHORT_LIFETIME) : Instant.MAX);
        documents.put(path, document);
        return document;
    }

    /** The latest answer about this path. */
    Optional<HubAnswer> find(HubPath path) {
        return Optional.ofNullable(documents.get(path)).map(Document::answer);
    }

    /** The latest answer, unless it has expired. */
    Optional<HubAnswer> findCurrent(HubPath path) {
        return current(path).map(Document::answer);
    }

    private Optional<Document> current(HubPath path) {
        return Optional.ofNullable(documents.get(path))
                .filter(document -> clock.instant().isBefore(document.expires));
    }

    /** The serialized answer for this path, if it has this digest. */
    Optional<byte[]> find(HubPath path, Digest digest) {
        return Optional.ofNullable(documents.get(path))
                .filter(document -> document.digest.equals(digest))
                .map(Document::bytes);
    }
}
