package ringpull.origin.hub;

import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import ringpull.core.blob.Digest;

/** A size-limited LRU cache of the hub's answers. Thread-safe. */
final class RecentAnswers {
    private static final int BYTES_MAX = 16 << 20;

    /** The memory overhead of one entry. */
    private static final int ENTRY_BYTES = 500;

    @SuppressWarnings("ArrayRecordComponent") // never compared
    private record Document(HubPath path, Digest digest, HubAnswer answer, byte[] bytes) {
        long memory() {
            return ENTRY_BYTES + path.text().length() + 2L * bytes.length;
        }
    }

    /** The latest answer for each path. Many paths can have the same answer, for example a 404. */
    private final Map<HubPath, Document> documents = new LinkedHashMap<>(16, 0.75f, true);

    private long bytes;

    /** Returns the answer as a document. */
    synchronized byte[] keep(HubPath path, HubAnswer answer) {
        byte[] document = answer.toBytes();
        Document kept = new Document(path, Digest.of(document), answer, document);
        Document earlier = documents.put(path, kept);
        bytes += kept.memory() - (earlier == null ? 0 : earlier.memory());
        Iterator<Document> eldest = documents.values().iterator();
        while (bytes > BYTES_MAX && documents.size() > 1) {
            bytes -= eldest.next().memory();
            eldest.remove();
        }
        return document;
    }

    /** The latest answer about this path. */
    synchronized Optional<HubAnswer> find(HubPath path) {
        return Optional.ofNullable(documents.get(path)).map(Document::answer);
    }

    /** The serialized answer for this path, if it has this digest. */
    synchronized Optional<byte[]> find(HubPath path, Digest digest) {
        return Optional.ofNullable(documents.get(path))
                .filter(document -> document.digest.equals(digest))
                .map(Document::bytes);
    }
}
