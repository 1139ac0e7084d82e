package ringpull.origin.hub;

import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import ringpull.core.blob.Digest;

/** What the hub said lately, as long as there is room. For any thread. */
final class RecentAnswers {
    private static final int BYTES_MAX = 16 << 20;

    /** What an entry takes besides the answer. */
    private static final int ENTRY_BYTES = 500;

    @SuppressWarnings("ArrayRecordComponent") // never compared
    private record Document(HubPath path, Digest digest, HubAnswer answer, byte[] bytes) {
        long memory() {
            return ENTRY_BYTES + path.text().length() + 2L * bytes.length;
        }
    }

    /** The latest of each path. Many paths may have the same one: that of a file that is not there, for example. */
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

    /** The same as a document, if it is this one. */
    synchronized Optional<byte[]> find(HubPath path, Digest digest) {
        return Optional.ofNullable(documents.get(path))
                .filter(document -> document.digest.equals(digest))
                .map(Document::bytes);
    }
}
