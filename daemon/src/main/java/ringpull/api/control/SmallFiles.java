package ringpull.api.control;

import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import ringpull.catalog.hub.ModelFiles;
import ringpull.catalog.resolve.Resolved;
import ringpull.core.blob.Digest;
import ringpull.core.files.WeightFiles;
import ringpull.core.manifest.ContentPart;

/** Selects the files that an early mount can show before the weights, such as a model's configuration and tokenizer. */
final class SmallFiles {
    private static final long FILE_BYTES_MAX = 64L << 20;

    /** The mount waits for these files. */
    private static final long TOTAL_BYTES_MAX = 256L << 20;

    /** The paths must fit into a request of 64 KiB. */
    private static final int PATH_CHARS_MAX = 8 << 10;

    private SmallFiles() {}

    /** Returns their blobs by path. Within the limits, it prefers those at the top, and then the smallest. */
    static Map<String, ContentPart> of(Resolved.FileList list) {
        Map<Digest, ContentPart> stored = new HashMap<>();
        list.sources().keySet().forEach(part -> stored.put(part.digest().content(), part));
        List<ModelFiles.File> candidates = list.files().stream()
                .filter(file ->
                        file.isAvailable() && file.sizeBytes() <= FILE_BYTES_MAX && !WeightFiles.matches(file.path()))
                .sorted(Comparator.comparing(
                                (ModelFiles.File file) -> file.path().contains("/"))
                        .thenComparingLong(ModelFiles.File::sizeBytes))
                .toList();

        Map<String, ContentPart> selected = new HashMap<>();
        long totalBytes = 0;
        int pathChars = 0;
        for (ModelFiles.File file : candidates) {
            totalBytes += file.sizeBytes();
            pathChars += file.path().length();
            if (totalBytes > TOTAL_BYTES_MAX || pathChars > PATH_CHARS_MAX) {
                break;
            }
            Digest digest = file.digest().orElseThrow();
            selected.put(
                    file.path(), stored.getOrDefault(digest.content(), ContentPart.file(digest, file.sizeBytes())));
        }
        return selected;
    }
}
