package ringpull.api.mirror.exchange;

import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaderValues;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpVersion;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * What a model loader's request allows.
 *
 * @param sizeBytes of the file, as the hub reports it
 * @param mayReadPart whether a small range may be sent without the download of the whole file, and so without its verification
 */
public record Loader(long sizeBytes, KeepAlive keepAlive, boolean mayReadPart, Early early) {
    private static final String PYTHON = "hf_hub/";
    private static final Pattern PYTHON_VERSION = Pattern.compile(PYTHON + "([0-9]{1,4})\\.([0-9]{1,4})");
    private static final String RUST = "hf-hub/";

    /** These have no timeout, or one that every received byte restarts. Other clients may limit the total time for headers. */
    private static final List<String> PATIENT = List.of(PYTHON, RUST, "git-lfs/", "llama-cpp", "curl/", "Wget/");

    private static final List<String> PROXY_HEADERS =
            List.of("Via", "Forwarded", "X-Forwarded-For", "X-Forwarded-Proto");

    /** What keeps the loader from timing out until the file is verified. */
    public enum KeepAlive {
        /** Single bytes of the headers. The loader receives no unverified byte. */
        HEADERS,
        /** Single unverified bytes of the body. */
        BYTES,
        /** Unverified pieces of the body that fill a proxy's buffer. */
        PIECES
    }

    /** What the loader may receive of a file that is not verified yet, apart from small ranges and keep-alive bytes. */
    public enum Early {
        NOTHING,
        /** Its range from the hub, until clients have read half of the file. */
        RANGE,
        /** Its range from the hub, because the file does not fit into the store. */
        EVERY_RANGE,
        /** The bytes that the download releases, because the loader discards its file after a failure. */
        DOWNLOAD,
        /** Nothing, and it must discard what it has: it resumes a response that may have been a {@link #DOWNLOAD}. */
        START_OVER,
        /** Nothing. It resumes a download that may have been taken for a {@link #STREAM}, and starts over if that had wrong bytes. */
        CHECKED_RESUME,
        /** The same as {@link #DOWNLOAD}, for a reader that uses each byte at once, and so cannot start over. */
        STREAM
    }

    /** @param isSigned whether a signature policy enforces the file's digest */
    public static Loader of(HttpRequest request, RequestedRange range, long sizeBytes, boolean isSigned, Early early) {
        String agent = request.headers().get(HttpHeaderNames.USER_AGENT, "");
        // Rust's hf-hub reads whole files, after a request for byte 0. The last range of hf_transfer is one byte too
        // long.
        boolean readsAll = range instanceof RequestedRange.From(long first, long last)
                && (last == sizeBytes
                        || (last > 0 && agent.contains(RUST))
                        || (last >= sizeBytes - 1 && isRound(first)));
        return new Loader(sizeBytes, keepAlive(request), range.isBounded() && !readsAll && !isSigned, early);
    }

    /** The last of a downloader's equal pieces begins at such an offset, and a footer does not. */
    private static boolean isRound(long offset) {
        return offset > 0 && (offset % (1 << 20) == 0 || offset % 1_000_000 == 0);
    }

    /** Whether huggingface_hub itself has sent the request, and not hf_transfer or a proxy. */
    public static boolean isPython(HttpRequest request) {
        String agent = request.headers().get(HttpHeaderNames.USER_AGENT, "");
        return agent.contains(PYTHON)
                && request.headers().contains(HttpHeaderNames.ACCEPT_ENCODING)
                && !isProxied(request, agent);
    }

    public static KeepAlive keepAlive(HttpRequest request) {
        String agent = request.headers().get(HttpHeaderNames.USER_AGENT, "");
        KeepAlive direct = PATIENT.stream().anyMatch(agent::contains) ? KeepAlive.HEADERS : KeepAlive.BYTES;
        return isProxied(request, agent) ? KeepAlive.PIECES : direct;
    }

    /** Whether the client is huggingface_hub, at least of this version. */
    public static boolean isPythonSince(String agent, int major, int minor) {
        Matcher version = PYTHON_VERSION.matcher(agent);
        if (!version.find()) {
            return false;
        }
        int own = Integer.parseInt(version.group(1));
        return own > major || (own == major && Integer.parseInt(version.group(2)) >= minor);
    }

    /** A proxy forwards only complete headers. */
    private static boolean isProxied(HttpRequest request, String agent) {
        HttpHeaders headers = request.headers();
        // Python's libraries send both of these headers, and a proxy removes the second. hf_transfer sends neither.
        boolean lostHeader = agent.contains(PYTHON)
                && headers.contains(HttpHeaderNames.ACCEPT_ENCODING)
                && !headers.containsValue(HttpHeaderNames.CONNECTION, HttpHeaderValues.KEEP_ALIVE, true);
        return lostHeader
                || request.protocolVersion().equals(HttpVersion.HTTP_1_0)
                || PROXY_HEADERS.stream().anyMatch(headers::contains);
    }
}
