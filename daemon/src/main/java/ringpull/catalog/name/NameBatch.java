package ringpull.catalog.name;

import java.io.IOException;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reference;
import ringpull.core.blob.Source;
import ringpull.core.limits.FoldedLog;
import ringpull.store.FileBlobStore;
import ringpull.store.NamedContent;

/** Collects the parts of names, so that each record is written once. Not thread-safe. */
final class NameBatch {
    private static final FoldedLog log = FoldedLog.of(NameBatch.class);

    private final FileBlobStore store;
    private final InstantSource clock;
    private final Map<Key, List<NamedContent.Part>> newParts = new LinkedHashMap<>();

    record Key(String name, NamedContent.Kind kind, String version) {}

    /** An image or added files, with the manifest that lists them. */
    record Root(String name, Source source, Digest digest) {
        Key key() {
            return new Key(
                    name,
                    source.known().isEmpty() ? NamedContent.Kind.FILES : NamedContent.Kind.IMAGE,
                    digest.toString());
        }
    }

    NameBatch(FileBlobStore store, InstantSource clock) {
        this.store = store;
        this.clock = clock;
    }

    void add(Key key, NamedContent.Part part) {
        newParts.computeIfAbsent(key, _ -> new ArrayList<>()).add(part);
    }

    /** Adds a file of the hub to the model that its source names. */
    void addFile(Source source, Digest digest, long sizeBytes) {
        modelKey(source).ifPresent(key -> add(key, NameRecorder.filePart(source, digest, sizeBytes)));
    }

    static Optional<Key> modelKey(Source source) {
        return NameRecorder.hubFile(source)
                .map(file -> new Key(Reference.Model.SCHEME + file.group(1), NamedContent.Kind.MODEL, file.group(2)));
    }

    /** Empties the batch, and returns the number of records. */
    int write() {
        try {
            for (Map.Entry<Key, List<NamedContent.Part>> entry : newParts.entrySet()) {
                Key key = entry.getKey();
                List<NamedContent.Part> parts =
                        entry.getValue().stream().distinct().toList();
                store.names().record(new NamedContent(key.name, key.kind, key.version, parts, clock.instant()));
            }
            return newParts.size();
        } catch (IOException e) {
            log.warn("cannot record the names of new content: {}", e.toString()); // a full disk must not prevent rm
            return 0;
        } finally {
            newParts.clear();
        }
    }
}
