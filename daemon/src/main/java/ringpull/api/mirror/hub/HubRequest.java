package ringpull.api.mirror.hub;

import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpUtil;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.api.mirror.exchange.HubClient;
import ringpull.api.mirror.exchange.Refusal;
import ringpull.api.mirror.exchange.RequestedRange;
import ringpull.core.limits.FoldedLog;
import ringpull.origin.http.HttpBody;
import ringpull.origin.hub.HubPath;
import ringpull.origin.hub.HubRead;
import ringpull.origin.hub.HubScope;
import ringpull.origin.hub.HubWrite;

/**
 * A request of a model hub client.
 *
 * @param write empty for a read request
 */
record HubRequest(HubRead read, HubAddress address, HubClient client, Optional<HubWrite> write) {
    static final String NO_ENDPOINT = "the node does not know the URL to which the loader may send its token. Set "
            + HubClient.URL_HEADER + " in the proxy, or give a forwarded port the number of the node's port";

    private static final FoldedLog log = FoldedLog.of(HubRequest.class);
    private static final String RANGE = "Range";
    private static final String IF_RANGE = "If-Range";

    private static final Pattern EXPAND = Pattern.compile("(?i)[?&]expand=true");
    private static final String LINK_HEADER = "link";
    private static final Set<HttpMethod> WRITES =
            Set.of(HttpMethod.POST, HttpMethod.PUT, HttpMethod.PATCH, HttpMethod.DELETE);
    private static final List<String> READ_HEADERS = List.of("Accept", "Git-Protocol", "User-Agent");
    private static final List<String> GET_HEADERS =
            Stream.concat(READ_HEADERS.stream(), Stream.of(RANGE, IF_RANGE)).toList();
    private static final List<String> WRITE_HEADERS = Stream.concat(
                    READ_HEADERS.stream(), Stream.of("Authorization", "Content-Encoding"))
            .toList();

    /** The hub's message for a token that does not exist, which loaders report as such. */
    private static final String INVALID_TOKEN = "Invalid credentials in Authorization header";

    static HubRequest parse(HttpRequest request, HubAddress address, HubClient client, InputStream body)
            throws Refusal, IOException {
        HttpHeaders headers = request.headers();
        boolean head = request.method().equals(HttpMethod.HEAD);
        boolean writes = WRITES.contains(request.method());
        if (!head && !writes && !request.method().equals(HttpMethod.GET)) {
            throw Refusal.methodNotAllowed(request.method().name(), "unset HF_ENDPOINT for it");
        }
        try {
            HubPath path = address.hubPath();
            if (isShortForm(request, path)) {
                path = new HubPath(path + "?" + new String(body.readAllBytes(), StandardCharsets.ISO_8859_1));
                writes = false;
            }
            return new HubRequest(
                    new HubRead(
                            path,
                            head,
                            Optional.ofNullable(headers.get(HttpHeaderNames.AUTHORIZATION)),
                            copy(headers, request.method().equals(HttpMethod.GET) ? GET_HEADERS : READ_HEADERS)),
                    address,
                    client,
                    writes ? Optional.of(write(request, path, body)) : Optional.empty());
        } catch (IllegalArgumentException e) {
            throw Refusal.malformed(HttpResponseStatus.BAD_REQUEST, String.valueOf(e.getMessage()));
        }
    }

    /** Whether this is a read-only POST whose form fits into a path, so that the ring can share the answer. */
    private static boolean isShortForm(HttpRequest request, HubPath path) {
        return request.method().equals(HttpMethod.POST)
                && path.isAskedByForm()
                && !path.text().contains("?")
                && request.headers().get(HttpHeaderNames.CONTENT_TYPE, "").startsWith(HttpBody.FORM)
                && lengthBytes(request) >= 0
                && lengthBytes(request) < HubPath.CHARS_MAX - path.text().length();
    }

    private static long lengthBytes(HttpRequest request) {
        return HttpUtil.isTransferEncodingChunked(request) ? -1 : HttpUtil.getContentLength(request, 0L);
    }

    private static HubWrite write(HttpRequest request, HubPath path, InputStream body) {
        HttpHeaders headers = request.headers();
        return new HubWrite(
                request.method().name(),
                path,
                copy(headers, WRITE_HEADERS),
                new HttpBody(headers.get(HttpHeaderNames.CONTENT_TYPE, ""), lengthBytes(request), () -> body));
    }

    private static Map<String, String> copy(HttpHeaders headers, List<String> names) {
        return names.stream().filter(headers::contains).collect(Collectors.toMap(name -> name, headers::get));
    }

    HubPath path() {
        return read.path();
    }

    /**
     * The URL of this hub as the client addresses it, with a trailing slash. Every absolute link begins with it. It is empty if the
     * client has a token, and might then send it without TLS.
     */
    Optional<String> endpoint() {
        if (read.authorization().isPresent() && !client.isSafeForToken()) {
            log.warn("a loader gets no link to a next page, to Xet or for git-lfs: {}", NO_ENDPOINT);
            return Optional.empty();
        }
        return client.site().map(site -> site + address.prefix());
    }

    /**
     * Whether the client may want the Xet hashes for a copy between repositories, which needs a token. HfFileSystem would download
     * with such a hash, but keeps it only from a request with {@code expand}.
     */
    boolean mayCopy() {
        return path().isAskedByForm()
                && read.authorization().isPresent()
                && !EXPAND.matcher(path().text()).find();
    }

    boolean head() {
        return read.head();
    }

    /** The range to send of content with these headers. If-Range selects the whole content unless it equals the ETag. */
    RequestedRange range(HttpHeaders content) {
        String condition = read.headers().get(IF_RANGE);
        boolean applies = condition == null || condition.equals(content.get(HttpHeaderNames.ETAG));
        return RequestedRange.parse(applies ? read.headers().get(RANGE) : null);
    }

    /** Copies the hub's headers. The link to a next page and a redirect inside the hub are rewritten to point to this mirror. */
    HttpHeaders headers(int status, Map<String, String> fromHub) {
        HttpHeaders headers = new DefaultHttpHeaders();
        fromHub.forEach(headers::set);
        // huggingface_hub takes a plain 401 for an unknown repository, but only from an https:// address.
        if (status == 401 && HubScope.of(path()).isPresent() && !INVALID_TOKEN.equals(fromHub.get("x-error-message"))) {
            headers.set("x-error-code", fromHub.getOrDefault("x-error-code", "RepoNotFound"));
        }
        String location = fromHub.getOrDefault("location", "");
        if (location.startsWith("/") && !location.startsWith("//")) {
            headers.set(HttpHeaderNames.LOCATION, address.prefix() + location.substring(1));
        }
        headers.remove(LINK_HEADER);
        Optional<String> link = Optional.ofNullable(fromHub.get(LINK_HEADER)).filter(text -> text.startsWith("<"));
        link.ifPresent(next -> headers.set(LINK_HEADER, "<" + endpoint().orElse(address.prefix()) + next.substring(1)));
        return headers;
    }
}
