package ringpull.core.blob;

import java.util.Optional;
import java.util.regex.Pattern;

/**
 * An image reference as people write it.
 *
 * @param repository registry and path; {@code debian} means {@code docker.io/library/debian}
 * @param reference a tag, or a digest in its text form
 */
public record ImageName(Repository repository, String reference) {
    /** URL schemes that skopeo, helm and browsers put before a name. */
    private static final Pattern SCHEME = Pattern.compile("^(docker|oci|https?)://");

    private static final Pattern SERVER = Pattern.compile("https?://[^/]*/?");

    private static final Pattern TAG = Pattern.compile("[A-Za-z0-9_][A-Za-z0-9._-]{0,127}");

    /** Whether this text is a valid tag. */
    public static boolean isTag(String text) {
        return TAG.matcher(text).matches();
    }

    public ImageName {
        if (!isTag(reference) && Digest.tryParse(reference).isEmpty()) {
            throw new IllegalArgumentException("neither a tag nor a sha256 digest: " + reference);
        }
    }

    /**
     * Parses {@code [registry/]path[:tag][@digest]}; the digest wins over the tag, and the tag defaults to latest.
     *
     * @throws IllegalArgumentException with the reason, if the text is no such reference; a digest alone is none
     */
    public static ImageName parse(String text) {
        String name = SCHEME.matcher(text.strip()).replaceFirst("");
        if (TypedDigest.parse(name).isPresent()) {
            throw new IllegalArgumentException(
                    "a digest alone does not name a registry: write registry/repository@sha256:...");
        }
        if (SERVER.matcher(text.strip()).matches()) {
            throw new IllegalArgumentException("the URL names a server but no image: write registry/repository:tag");
        }
        // The errors below quote parts of the name. A part of a password or of a signature would not be redacted.
        if (name.contains("?") || name.indexOf('@') != name.lastIndexOf('@')) {
            throw new IllegalArgumentException(
                    "an image name has no query and at most one @; to download a URL, use pull with --to or --sha256");
        }
        String reference = "latest";
        int at = name.indexOf('@');
        Optional<String> digest = at < 0 ? Optional.empty() : Optional.of(wholeDigest(name.substring(at + 1)));
        name = at < 0 ? name : name.substring(0, at);
        int colon = name.lastIndexOf(':');
        if (colon > name.lastIndexOf('/')) {
            reference = name.substring(colon + 1);
            name = name.substring(0, colon);
        }
        int slash = name.indexOf('/');
        boolean hasRegistry = slash > 0 && Repository.isRegistry(name.substring(0, slash));
        Repository repository = hasRegistry
                ? new Repository(name.substring(0, slash), name.substring(slash + 1))
                : new Repository(Repository.DOCKER_HUB, name);
        return new ImageName(repository, digest.orElse(reference));
    }

    private static String wholeDigest(String text) {
        return TypedDigest.parse(text)
                .flatMap(TypedDigest::whole)
                .map(Digest::toString)
                .orElseThrow(() -> new IllegalArgumentException(
                        "@ must be followed by sha256: and all 64 hex digits, not " + Repository.brief(text)));
    }

    @Override
    public String toString() {
        return repository + (isTag(reference) ? ":" : "@") + reference;
    }
}
