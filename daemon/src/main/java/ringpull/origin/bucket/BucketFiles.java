package ringpull.origin.bucket;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.stream.Collectors;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reference;
import ringpull.core.files.PathFilter;

/** One version of the objects of a name that a filter selects. */
public record BucketFiles(String name, PathFilter filter, BucketSession session, List<BucketObject> files) {
    /** The filter may select no file. */
    public static BucketFiles of(String name, PathFilter filter, BucketSession session)
            throws IOException, InterruptedException {
        return new BucketFiles(
                name,
                filter,
                session,
                session.list(new Reference.Bucket(name)).stream()
                        .filter(file -> filter.selects(file.fileName()))
                        .toList());
    }

    public String version() {
        return version(files);
    }

    /** The version of a folder with these files. It is no digest of a blob. */
    public static String version(List<BucketObject> files) {
        String text = files.stream()
                .map(file -> file.fileName() + "\0" + file.sizeBytes() + " " + file.validator() + "\0")
                .sorted()
                .collect(Collectors.joining());
        return Digest.of(text.getBytes(StandardCharsets.UTF_8)).hex();
    }

    /** Lists a folder again. A single object is one version anyway. */
    public boolean hasChanged() throws IOException, InterruptedException {
        return files.stream().noneMatch(file -> file.name().equals(name))
                && !of(name, filter, session).version().equals(version());
    }

    /** The message for a file or a folder that is no longer as it was listed. */
    public static String changed(String name) {
        return name + " changed during the pull: pull it again when its upload has ended."
                + " If you used --to without --atomic, empty that folder first";
    }
}
