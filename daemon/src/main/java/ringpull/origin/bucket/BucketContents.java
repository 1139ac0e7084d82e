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
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.core.blob.Reference;

/**
 * One object, or all below a folder.
 *
 * <p>An empty object may be the marker of a folder. It is therefore pulled as a file only if the caller may list that
 * folder, and the folder has no files. A file is listed again to confirm that it has changed, so the server's listings
 * must show an upload at once.
 *
 * @param name that of a folder has its final slash
 * @param objects those that count for the version. They include the markers of empty folders whose keys have no final slash
 * @param emptyFolders relative to the name
 */
record BucketContents(Reference.Bucket name, List<BucketObject> objects, List<String> emptyFolders) {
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
        BucketContents single =
                new BucketContents(name.canonical(), List.of(new BucketObject(store, name, object, false)), List.of());
        try {
            return object.version().sizeBytes() > 0 ? single : folder(name.asFolder(), store);
        } catch (FileNotFoundException e) {
            return single;
        } catch (BucketSession.Refused e) {
            throw new BucketSession.Refused(
                    name.text() + " is an empty object, which may mark a folder, and " + e.getMessage());
        }
    }

    /** Returns the complete listing or fails. */
    private static BucketContents folder(Reference.Bucket name, BucketStore store)
            throws IOException, InterruptedException {
        String prefix = name.key();
        Map<String, BucketStore.Entry> files = new LinkedHashMap<>();
        NavigableSet<String> folders = new TreeSet<>();
        Set<String> tokens = new HashSet<>();
        String token = "";
        while (tokens.size() < PAGES_MAX) {
            BucketStore.Page page = store.page(prefix, token);
            for (BucketStore.Entry entry : page.entries()) {
                if (entry.key().startsWith(prefix) && entry.key().endsWith("/")) {
                    folders.add(entry.key());
                } else if (entry.key().startsWith(prefix)) {
                    files.put(entry.key(), entry);
                }
            }
            if (files.size() > OBJECTS_MAX || folders.size() > OBJECTS_MAX) {
                throw new IOException(name.text() + " has more than " + OBJECTS_MAX
                        + (files.size() > OBJECTS_MAX ? " files" : " folders") + ": pull its subfolders separately");
            }
            token = page.next();
            if (token.isEmpty() && !page.isTruncated()) {
                List<BucketObject> objects = withoutParents(files, folders)
                        .map(entry -> new BucketObject(store, name, entry, !files.containsKey(entry.key() + ".sha256")))
                        .toList();
                if (objects.stream().allMatch(BucketObject::isMarker)) {
                    throw new FileNotFoundException("there is no file below " + name.text());
                }
                return new BucketContents(
                        name,
                        objects,
                        emptyFolders(objects, folders.stream().map(key -> key.substring(prefix.length()))));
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

    /** Some tools mark a folder with an empty object whose key lacks the final slash. It is dropped if the folder has files. */
    private static Stream<BucketStore.Entry> withoutParents(
            Map<String, BucketStore.Entry> files, NavigableSet<String> folders) {
        NavigableSet<String> keys = new TreeSet<>(files.keySet());
        return files.values().stream()
                .filter(file -> file.version().sizeBytes() > 0 || !hasBelow(keys, file.key()))
                .map(file -> file.version().sizeBytes() == 0 && hasBelow(folders, file.key()) ? file.asMarker() : file);
    }

    /** A bucket may have a file and a folder of one name. The file wins then. */
    private static List<String> emptyFolders(List<BucketObject> objects, Stream<String> withSlash) {
        NavigableSet<String> files = new TreeSet<>();
        NavigableSet<String> folders = new TreeSet<>();
        objects.forEach(object -> (object.isMarker() ? folders : files).add(normalized(object.fileName())));
        withSlash.map(BucketContents::normalized).forEach(folders::add);
        return folders.stream()
                .filter(folder -> !folder.isEmpty() && !hasBelow(files, folder) && !hasBelow(folders, folder))
                .filter(folder -> !isAtOrBelowAny(files, folder))
                .toList();
    }

    private static String normalized(String path) {
        return Stream.of(path.split("/", -1))
                .filter(part -> !part.isEmpty() && !part.equals("."))
                .collect(Collectors.joining("/"));
    }

    private static boolean hasBelow(NavigableSet<String> paths, String folder) {
        return Objects.toString(paths.ceiling(folder + "/"), "").startsWith(folder + "/");
    }

    private static boolean isAtOrBelowAny(Set<String> files, String path) {
        for (int end = path.length(); end > 0; end = path.lastIndexOf('/', end - 1)) {
            if (files.contains(path.substring(0, end))) {
                return true;
            }
        }
        return false;
    }
}
