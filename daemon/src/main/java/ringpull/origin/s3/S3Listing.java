package ringpull.origin.s3;

import java.io.IOException;
import java.util.List;
import ringpull.core.files.PathFilter;
import software.amazon.awssdk.core.exception.SdkException;

/** One version of the objects of an {@code s3://} name that a filter selects. */
public record S3Listing(String name, PathFilter filter, S3Session session, List<S3Objects.File> files) {
    /** The filter may select no file. */
    public static S3Listing of(String name, PathFilter filter, S3Session session)
            throws IOException, InterruptedException {
        return new S3Listing(
                name,
                filter,
                session,
                S3Objects.list(name, session).stream()
                        .filter(file -> filter.selects(file.fileName()))
                        .toList());
    }

    public String version() {
        return S3Objects.version(files);
    }

    /** Lists a folder again. A single object is one version anyway. */
    public boolean hasChanged() throws IOException, InterruptedException {
        return files.stream().noneMatch(file -> file.name().equals(name))
                && !of(name, filter, session).version().equals(version());
    }

    /** Whether a listing has failed because the store does not accept the credentials. */
    public static boolean isRefusal(Exception failure) {
        return failure.getCause() instanceof SdkException cause
                && S3Errors.status(cause) >= 400
                && S3Errors.status(cause) <= 403;
    }
}
