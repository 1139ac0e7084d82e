package ringpull.catalog.resolve;

import java.util.Optional;
import java.util.function.Consumer;
import ringpull.catalog.image.PartProgress;
import ringpull.catalog.image.PullFailed;
import ringpull.core.files.PathFilter;
import ringpull.core.manifest.Platform;
import ringpull.origin.url.FileLink;
import ringpull.origin.url.WebFile;

/**
 * Who resolves a name: the credentials, and which part of the content is wanted.
 *
 * @param platform selects one image of an index; empty selects all
 * @param filter selects among a list of files
 * @param hubToken may be empty
 * @param link present if the caller downloads a URL
 * @param progress receives the progress of manifests
 */
public record Caller(
        CallerIdentity identity,
        Optional<Platform> platform,
        PathFilter filter,
        String hubToken,
        Optional<Link> link,
        Consumer<PartProgress> progress) {
    /**
     * The URL to request. For a bucket, the command has signed it or got a token, and keeps its keys.
     *
     * @param isAllowed whether an administrator has chosen the server, so that a bucket may have a private address
     * @param renewal returns a new URL when this one has expired
     */
    public record Link(FileLink file, boolean isAllowed, Optional<WebFile.Renewal> renewal) {
        String url() {
            return file.url();
        }
    }

    /** Parses the value of {@code --platform}. The result is empty for all platforms. */
    public static Optional<Platform> platform(String text) throws PullFailed {
        return switch (text) {
            case "" -> Optional.of(Platform.host());
            case "all" -> Optional.empty();
            default -> Optional.of(Catalog.parsed(() -> Platform.parse(text)));
        };
    }

    @Override
    public String toString() {
        return identity.toString(); // without the credentials
    }
}
