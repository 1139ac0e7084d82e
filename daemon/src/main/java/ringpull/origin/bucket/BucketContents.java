package ringpull.origin.bucket;

import java.io.FileNotFoundException;
import java.io.IOException;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import ringpull.core.blob.Reference;

/**
 * One object, or all below a folder.
 *
 * @param name that of a folder has its final slash
 */
record BucketContents(Reference.Bucket name, List<BucketObject> objects) {
    private static final int OBJECTS_MAX = 250_000;
    private static final int PAGES_MAX = 10_000;

    /** A name without a final slash means the folder unless it is an object with content. */
    static BucketContents of(Reference.Bucket name, BucketStore store) throws IOException, InterruptedException {
        if (name.isFolder()) {
            return folder(name.asFolder(), store);
        }
        BucketStore.Entry object;
        try {
            object = store.head(name.key());
        } catch (FileNotFoundException
                | BucketSession.Refused e) { // a right to the folder need not cover its bare name
            try {
                return folder(name.asFolder(), store);
            } catch (FileNotFoundException noFolder) {
                throw e;
            } catch (BucketSession.Refused refusal) {
                if (!(e instanceof BucketSession.Refused ofObject)) {
                    throw new FileNotFoundException(e.getMessage() + ", and " + refusal.getMessage());
                }
                throw ofObject.hasAnswerOf(refusal)
                        ? e
                        : new BucketSession.Refused(refusal.getMessage() + ". The object " + e.getMessage());
            }
        }
        BucketContents single = new BucketContents(name.canonical(), List.of(new BucketObject(store, name, object)));
        try {
            return object.version().sizeBytes() > 0 ? single : folder(name.asFolder(), store);
        } catch (FileNotFoundException | BucketSession.Refused e) {
            return single;
        }
    }

    /** Returns the complete listing or fails. */
    private static BucketContents folder(Reference.Bucket name, BucketStore store)
            throws IOException, InterruptedException {
        String prefix = name.key();
        Map<String, BucketStore.Entry> files = new LinkedHashMap<>();
        Set<String> tokens = new HashSet<>();
        String token = "";
        while (tokens.size() < PAGES_MAX) {
            BucketStore.Page page = store.page(prefix, token);
            page.entries().stream()
                    .filter(entry ->
                            entry.key().startsWith(prefix) && !entry.key().endsWith("/"))
                    .forEach(entry -> files.put(entry.key(), entry));
            if (files.size() > OBJECTS_MAX) {
                throw new IOException(
                        name.text() + " has more than " + OBJECTS_MAX + " files: pull its subfolders separately");
            }
            token = page.next();
            if (token.isEmpty() && !page.isTruncated()) {
                if (files.isEmpty()) {
                    throw new FileNotFoundException("there is no file below " + name.text());
                }
                return new BucketContents(
                        name,
                        withoutFolderMarkers(files)
                                .map(entry -> new BucketObject(store, name, entry))
                                .toList());
            }
            if (token.isEmpty() || !tokens.add(token)) {
                throw new IOException("the listing of " + name.text()
                        + " is incomplete: the store sent no new continuation token. Name smaller folders or"
                        + " single files");
            }
        }
        throw new IOException("the listing of " + name.text() + " has more than " + PAGES_MAX
                + " pages: pull its subfolders separately");
    }

    /** Some tools mark a folder with an empty object whose key lacks the final slash. */
    private static Stream<BucketStore.Entry> withoutFolderMarkers(Map<String, BucketStore.Entry> files) {
        NavigableSet<String> keys = new TreeSet<>(files.keySet());
        return files.values().stream()
                .filter(file -> file.version().sizeBytes() > 0
                        || !Objects.toString(keys.ceiling(file.key() + "/"), "").startsWith(file.key() + "/"));
    }
}
