package ringpull.inprocess;

import com.sun.net.httpserver.HttpExchange;
import java.io.IOException;
import java.net.URLDecoder;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.Base64;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.hc.client5.http.utils.DateUtils;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.demo.LocalServer;

/**
 * The bucket {@code models} of an S3 server whose answers a test can replace. It checks no signature: {@code S3Test} does that with a
 * real server. It also acts as an HTTP proxy for itself.
 */
final class ObjectStore implements AutoCloseable {
    private static final int PAGE = 4;

    final Map<String, byte[]> objects = new ConcurrentSkipListMap<>();

    /** The keys of the objects that were uploaded with a SHA-256. */
    final Set<String> checksummed = ConcurrentHashMap.newKeySet();

    final List<Request> requests = new CopyOnWriteArrayList<>();
    volatile boolean hasTags = true;
    volatile Rule rule = _ -> "";

    /** Rewrites each page of a listing. */
    volatile Function<String, String> pages = page -> page;

    private final LocalServer server = LocalServer.start("/", this::answer);

    /** @param text the query and all headers, decoded and in lower case */
    record Request(String method, String host, String key, String range, String text) {
        boolean isDownload() {
            return method.equals("GET") && !key.isEmpty() && !range.equals("bytes=0-0");
        }
    }

    interface Rule {
        /** Returns a status and an error code, as in "403 AccessDenied", which a message may follow; "" for the usual answer. */
        String refusal(Request request) throws InterruptedException;
    }

    String host() {
        return server.host();
    }

    private void answer(HttpExchange exchange) throws IOException, InterruptedException {
        String host = exchange.getRequestHeaders().getFirst("Host");
        String key =
                exchange.getRequestURI().getPath().replaceFirst(host.startsWith("models.") ? "^/" : "^/models/?", "");
        String query = String.valueOf(exchange.getRequestURI().getRawQuery());
        Request request = new Request(
                exchange.getRequestMethod(),
                host,
                key,
                String.valueOf(exchange.getRequestHeaders().getFirst("Range")),
                (URLDecoder.decode(query, StandardCharsets.UTF_8)
                                + exchange.getRequestHeaders().entrySet())
                        .toLowerCase(Locale.ROOT));
        requests.add(request);
        String refusal = rule.refusal(request);
        if (refusal.isEmpty() && !key.isEmpty() && !objects.containsKey(key)) {
            refusal = "404 NoSuchKey";
        }
        if (!refusal.isEmpty()) {
            String[] words = refusal.split(" ", 3);
            LocalServer.send(
                    exchange,
                    Integer.parseInt(words[0]),
                    "<Error><Code>" + words[1] + "</Code>"
                            + (words.length > 2 ? "<Message>" + words[2] + "</Message>" : "") + "</Error>");
        } else if (key.isEmpty()) {
            LocalServer.send(exchange, 200, pages.apply(page(query)));
        } else {
            object(exchange, request, Objects.requireNonNull(objects.get(key)));
        }
    }

    private String page(String query) {
        Matcher token = Pattern.compile("continuation-token=(\\d+)").matcher(query);
        int first = token.find() ? Integer.parseInt(token.group(1)) : 0;
        StringBuilder page = new StringBuilder("<ListBucketResult><EncodingType>url</EncodingType>");
        String prefix = URLDecoder.decode(query.replaceFirst(".*prefix=([^&]*).*|.*", "$1"), StandardCharsets.UTF_8);
        List<Map.Entry<String, byte[]>> listed = objects.entrySet().stream()
                .filter(object -> object.getKey().startsWith(prefix))
                .toList();
        listed.stream()
                .skip(first)
                .limit(PAGE)
                .forEach(object -> page.append(
                        "<Contents><Key>%s</Key><Size>%d</Size><ETag>%s</ETag><LastModified>%s</LastModified>%s</Contents>"
                                .formatted(
                                        URLEncoder.encode(object.getKey(), StandardCharsets.UTF_8),
                                        object.getValue().length,
                                        etag(object.getValue()),
                                        modified(object.getValue()),
                                        checksummed.contains(object.getKey())
                                                ? "<ChecksumAlgorithm>SHA256</ChecksumAlgorithm>"
                                                : "")));
        if (first + PAGE < listed.size()) {
            page.append("<IsTruncated>true</IsTruncated><NextContinuationToken>" + (first + PAGE)
                    + "</NextContinuationToken>");
        }
        return page + "</ListBucketResult>";
    }

    private String etag(byte[] bytes) {
        return hasTags ? "\"" + System.identityHashCode(bytes) + "\"" : "\"\"";
    }

    /** Differs for each upload. Its day has one digit, which a header pads. */
    private static Instant modified(byte[] bytes) {
        return Instant.ofEpochSecond(System.identityHashCode(bytes) % (9 * 86_400));
    }

    private void object(HttpExchange exchange, Request request, byte[] bytes) throws IOException {
        exchange.getResponseHeaders().set("ETag", etag(bytes));
        exchange.getResponseHeaders().set("Last-Modified", DateUtils.formatStandardDate(modified(bytes)));
        boolean isWhole = LocalServer.range(exchange).isEmpty();
        if (!isWhole && bytes.length == 0) {
            LocalServer.send(exchange, 416, "<Error><Code>InvalidRange</Code></Error>");
            return;
        }
        if (isWhole && checksummed.contains(request.key) && request.text.contains("x-amz-checksum-mode=[enabled]")) {
            String checksum =
                    Base64.getEncoder().encodeToString(Digest.of(bytes).bytes());
            exchange.getResponseHeaders().set("x-amz-checksum-sha256", checksum);
        }
        ByteRange part = LocalServer.beginDownload(exchange, request.range, bytes.length);
        if (part.length() > 0) {
            exchange.getResponseBody().write(bytes, (int) part.offset(), (int) part.length());
        }
    }

    @Override
    public void close() {
        server.close();
    }
}
