package ringpull.origin.bucket;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.stream.Collectors;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reference;
import ringpull.core.files.PathFilter;

/**
 * One version of the objects of a name that a filter selects.
 *
 * @param name that of a folder has its final slash
 * @param emptyFolders relative to the name. They do not count for the version, unless an empty object without a final slash marks them
 * @param wholeVersion the version without the filter
 */
public record BucketFiles(
        String name,
        PathFilter filter,
        BucketStore store,
        List<BucketObject> files,
        List<String> emptyFolders,
        String version,
        String wholeVersion) {
    /**
     * The filter may select no file.
     *
     * @throws java.io.FileNotFoundException if there is no such object or folder
     */
    public static BucketFiles of(Reference.Bucket name, PathFilter filter, BucketStore store)
            throws IOException, InterruptedException {
        BucketContents all = BucketContents.of(name, store);
        List<BucketObject> selected = all.objects().stream()
                .filter(file -> filter.selects(file.fileName()))
                .toList();
        return new BucketFiles(
                all.name().text(),
                filter,
                store,
                selected.stream().filter(file -> !file.isMarker()).toList(),
                all.emptyFolders().stream().filter(filter::selectsEmpty).toList(),
                versionOf(selected),
                versionOf(all.objects()));
    }

    public boolean isFolder() {
        return name.endsWith("/");
    }

    /** The version of a folder with these files. It is no digest of a blob. */
    private static String versionOf(List<BucketObject> files) {
        String text = files.stream()
                .map(file -> file.fileName() + "\0" + file.sizeBytes() + " " + file.validator() + "\0")
                .sorted()
                .collect(Collectors.joining());
        return Digest.of(text.getBytes(StandardCharsets.UTF_8)).hex();
    }

    /** Lists a folder again. A single object is one version anyway. */
    public boolean hasChanged() throws IOException, InterruptedException {
        return isFolder()
                && !of(new Reference.Bucket(name), filter, store).version().equals(version());
    }

    /** The message for a file or a folder that is no longer as it was listed. */
    public static String changed(String name) {
        return name + " changed during the pull: pull it again when its upload has ended."
                + " If you used --to without --atomic, empty that folder first";
    }
}
