package ringpull.origin.url;

import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reference;
import ringpull.core.blob.Source;
import ringpull.origin.http.HttpUrl;

/**
 * Maps a URL to the name that members use for it. The name does not depend on the URL's signature, and does not reveal
 * the URL.
 */
public final class UrlNames {

    /** The query parameters of S3, CloudFront and Google signatures. Those of Azure follow. */
    private static final Pattern SIGNATURE = Pattern.compile(
            "(?i:x-amz-[^=]*|x-goog-[^=]*|signature)=.*|(?:AWSAccessKeyId|GoogleAccessId|Expires|Policy|Key-Pair-Id)=.*");

    private static final Pattern AZURE =
            Pattern.compile("(?:sig|s[eiprstv]|sip|spr|srt|sk[estv]|sk[ot]id|sdd|ses|scid|s[au]oid)=.*");

    /**
     * An address that the SDK chooses in us-east-1. It puts the bucket in the path if that is no valid label of a host name, and otherwise
     * only for a configured endpoint.
     */
    private static final Pattern US_EAST_1 = Pattern.compile(
            "^(https://(?:[^/]+\\.|(?=[^/]*/[a-z0-9-]*[^a-z0-9/-]))s3)\\.us-east-1(?=\\.amazonaws\\.com:443/)");

    private UrlNames() {}

    /**
     * Returns the name of the most recently downloaded version.
     *
     * @param url {@code http://}, {@code https://}, {@code file://}, or the name of an object
     * @throws IllegalArgumentException if the URL is invalid
     */
    public static ImageName latest(String url) {
        Reference name = Reference.parse(url);
        boolean isPlain =
                (name instanceof Reference.Bucket objects && objects.provider() != Reference.Bucket.Provider.AZURE)
                        || name instanceof Reference.Shared;
        return new ImageName(source(isPlain ? url : unsigned(HttpUrl.typed(url))), "latest");
    }

    /** The name of the version that a listing shows. */
    public static ImageName of(String url, long sizeBytes, String validator) {
        return of(HttpUrl.typed(url), true, new RemoteFile.Version(sizeBytes, validator));
    }

    /**
     * The name of one version of the file, for the URL's user. A server may have another file for each user.
     * The objects of us-east-1 are recorded under S3's global host.
     *
     * @param isOfBucket whether the URL was made for a bucket's name, and not typed by the user
     */
    static ImageName of(HttpUrl url, boolean isOfBucket, RemoteFile.Version version) {
        String recorded = isOfBucket ? US_EAST_1.matcher(unsigned(url)).replaceFirst("$1") : unsigned(url);
        String user = url.userInfo().isEmpty() ? "" : url.userInfo().replaceFirst(":.*", "") + "@";
        return new ImageName(source(user + recorded), hash(version.sizeBytes() + " " + version.validator()));
    }

    private static String unsigned(HttpUrl url) {
        List<String> query = List.of(url.query().replaceFirst("^\\?", "").split("&", -1));
        Pattern signature = query.stream().anyMatch(pair -> pair.startsWith("sig=")) ? AZURE : SIGNATURE;
        return url.site() + url.path() + "?"
                + query.stream().filter(signature.asMatchPredicate().negate()).collect(Collectors.joining("&"));
    }

    /** The name under which this node reads a file. It begins with a hash of the server, so that each server has its own limits. */
    static Source source(HttpUrl url, String text) {
        return source(url.site(), text);
    }

    static Source source(String server, String text) {
        int length = Source.Url.SERVER_CHARS;
        return new Source.Url(hash(server).substring(0, length) + hash(text).substring(length));
    }

    private static Source source(String text) {
        return new Source.Url(hash(text));
    }

    private static String hash(String text) {
        return Digest.of(text.getBytes(StandardCharsets.UTF_8)).hex();
    }
}
