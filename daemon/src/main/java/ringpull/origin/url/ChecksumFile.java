package ringpull.origin.url;

import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import java.util.regex.Pattern;
import ringpull.core.blob.Digest;
import ringpull.core.files.TextFile;
import ringpull.origin.OriginException;
import ringpull.origin.http.EndpointAnswer;
import ringpull.origin.http.HttpAnswer;

/**
 * The file {@code NAME.sha256} beside a download. Many servers report a missing file with something other than 404: an HTML
 * page, or S3's 403. A response without a digest therefore counts as "missing" only if a name that cannot exist gets the same
 * kind of response.
 */
final class ChecksumFile {
    private static final int BYTES_MAX = 256 << 10;
    private static final int ERROR_BYTES_MAX = 16 << 10;
    private static final String SUFFIX = ".sha256";
    private static final String ABSENT = ".does-not-exist";
    private static final Pattern MARKUP = Pattern.compile("\\s*+<[!?A-Za-z]");

    /** Requests the download's URL with a suffix appended. */
    interface Sibling {
        EndpointAnswer get(String suffix) throws OriginException, InterruptedException;
    }

    /** @param text empty if the status is not 200, or if the body exceeds the limit */
    private record Response(int status, boolean isPage, Optional<String> text) {}

    private ChecksumFile() {}

    /**
     * Returns the digest, or empty if the server has no checksum file.
     *
     * @param path of the download, as it appears in its URL
     * @throws OriginException if the checksum file may exist, but cannot be downloaded or parsed
     */
    static Optional<Digest> read(String path, Sibling sibling) throws OriginException, InterruptedException {
        Response response = get(sibling, path, SUFFIX);
        if (response.status == 404 || response.status == 410) {
            return Optional.empty();
        }
        String name = URLDecoder.decode(
                path.substring(path.lastIndexOf('/') + 1).replace("+", "%2B"), StandardCharsets.UTF_8);
        Optional<Digest> digest =
                response.isPage ? Optional.empty() : response.text.flatMap(text -> StatedDigest.inFile(text, name));
        if (digest.isPresent()) {
            return digest;
        }
        // Error pages and refusals often depend on the extension, so the comparison keeps it for those.
        boolean isContent = response.status == 200 && !response.isPage;
        Response absent = get(sibling, path, isContent ? ABSENT : ABSENT + SUFFIX);
        if (absent.status == response.status && absent.isPage == response.isPage) {
            return Optional.empty();
        }
        throw new OriginException.Malformed(path + SUFFIX + " " + problem(response, name) + StatedDigest.REMEDY);
    }

    private static String problem(Response response, String name) {
        if (response.status != 200) {
            return "cannot be downloaded: the server answered " + response.status;
        }
        if (response.isPage) {
            return "is a web page, not a checksum file";
        }
        return response.text.isEmpty()
                ? "is truncated, or exceeds the limit of " + (BYTES_MAX >> 10) + " KiB"
                : "does not contain exactly one SHA-256 for " + name;
    }

    private static Response get(Sibling sibling, String path, String suffix)
            throws OriginException, InterruptedException {
        try (EndpointAnswer reached = sibling.get(suffix)) {
            HttpAnswer answer = reached.answer();
            int status = answer.status();
            if (status == 408 || status == 429 || status >= 500) {
                throw answer.failure(path + suffix + ". Try again, or download the file with ringpull pull --sha256");
            }
            if (status == 200) {
                return body(answer);
            }
            drain(answer);
            return new Response(status, false, Optional.empty());
        }
    }

    /** Otherwise each file would cost a new connection. S3 sends its errors without a length, so {@link HttpAnswer#discard} would not do. */
    private static void drain(HttpAnswer error) throws InterruptedException {
        try {
            var _ = error.body(ERROR_BYTES_MAX);
        } catch (OriginException e) {
            // The status is all that is needed.
        }
    }

    private static Response body(HttpAnswer answer) throws OriginException, InterruptedException {
        try {
            String text = TextFile.ascii(answer.body(BYTES_MAX));
            return new Response(200, MARKUP.matcher(text).lookingAt(), Optional.of(text));
        } catch (OriginException.Malformed e) {
            return new Response(200, answer.mediaType().orElse("").equalsIgnoreCase("text/html"), Optional.empty());
        }
    }
}
