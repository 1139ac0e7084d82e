package ringpull.demo;

import com.sun.net.httpserver.Filter;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.limits.RateLimiter;
import ringpull.core.pki.Authority;
import ringpull.core.pki.PemFiles;

/**
 * A read-only registry that serves {@link SampleImage}s on loopback, and counts the bytes of the blobs
 * and manifests that it sends. Files are sent on platform threads. Thread-safe.
 */
public final class CountingRegistry implements AutoCloseable {
    /** Maximum number of recorded requests. Later requests are still included in the byte totals. */
    private static final int REQUESTS_MAX = 10_000;

    private static final int BUFFER = 128 << 10;
    private static final Duration CERTIFICATE_LIFETIME = Duration.ofDays(1);
    private static final Pattern PATH = Pattern.compile("/v2/(.+)/(manifests|blobs)/([^/]+)");
    private static final Pattern RANGE = Pattern.compile("bytes=(\\d{1,18})-(\\d{0,18})");
    private static final Pattern SUFFIX_RANGE = Pattern.compile("bytes=-(\\d{1,18})");

    /**
     * A completed request.
     *
     * @param range the Range header, or empty
     * @param bytes number of body bytes that were sent, or were about to be sent when the client disconnected
     */
    public record Request(String method, String path, String range, int status, long bytes) {}

    private record Span(long from, long length) {}

    private final HttpServer server;
    private final ExecutorService threads = Executors.newCachedThreadPool(
            Thread.ofPlatform().daemon().name("counting-registry-", 0).factory());
    private final Map<String, SampleImage.Blob> content = new ConcurrentHashMap<>();
    private final Map<String, AtomicLong> sent = new ConcurrentHashMap<>();
    private final List<Request> requests = new ArrayList<>();
    private final RateLimiter link = new RateLimiter(0, System::nanoTime);

    private CountingRegistry(HttpServer server) {
        this.server = server;
    }

    /** Starts an empty registry on a free port of 127.0.0.1. */
    public static CountingRegistry start() throws IOException {
        return start(HttpServer.create(freePort(), 0), List.of());
    }

    /**
     * Starts an empty registry that behaves like a hosted one: it has TLS and a {@link TokenGate}. Writes the certificate of its new CA
     * to a file.
     */
    static CountingRegistry startHosted(Path caFile) throws IOException {
        Instant now = Instant.now();
        Authority authority = Authority.create("demo", now, CERTIFICATE_LIFETIME);
        PemFiles.write(caFile, authority.certificate(), false);
        Authority.Issued own = authority.issue(
                new Authority.Request("demo", "registry", List.of("127.0.0.1", "localhost")),
                now,
                CERTIFICATE_LIFETIME);
        HttpsServer server = HttpsServer.create(freePort(), 0);
        try {
            KeyStore keys = KeyStore.getInstance("PKCS12");
            keys.load(null, null);
            keys.setKeyEntry("registry", own.key(), new char[0], new Certificate[] {own.certificate()});
            KeyManagerFactory managers = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
            managers.init(keys, new char[0]);
            SSLContext context = SSLContext.getInstance("TLS");
            context.init(managers.getKeyManagers(), null, null);
            server.setHttpsConfigurator(new HttpsConfigurator(context));
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("this Java cannot serve TLS", e);
        }
        return start(server, List.of(new TokenGate()));
    }

    private static InetSocketAddress freePort() throws IOException {
        return new InetSocketAddress(InetAddress.getByAddress(new byte[] {127, 0, 0, 1}), 0);
    }

    private static CountingRegistry start(HttpServer server, List<Filter> filters) {
        CountingRegistry registry = new CountingRegistry(server);
        registry.server.createContext("/", registry::handle).getFilters().addAll(filters);
        registry.server.setExecutor(registry.threads);
        registry.server.start();
        return registry;
    }

    /** Adds an image to the registry. */
    public void add(String repository, String tag, SampleImage image) {
        for (SampleImage.Blob manifest : image.manifests()) {
            content.put(path(repository, ContentKind.MANIFEST, manifest.digest().toString()), manifest);
        }
        for (SampleImage.Blob blob : image.blobs()) {
            content.put(path(repository, ContentKind.BLOB, blob.digest().toString()), blob);
        }
        content.put(path(repository, ContentKind.MANIFEST, tag), image.index());
    }

    private static String path(String repository, ContentKind kind, String reference) {
        return "/v2/" + repository + "/" + folder(kind) + "/" + reference;
    }

    private static String folder(ContentKind kind) {
        return switch (kind) {
            case MANIFEST -> "manifests";
            case BLOB -> "blobs";
        };
    }

    /** Limits what all responses send together, as a shared link does. */
    void limit(long bytesPerSecond) {
        link.setLimit(bytesPerSecond);
    }

    /** The base URL, such as {@code http://127.0.0.1:<port>}. */
    public URI endpoint() {
        String scheme = server instanceof HttpsServer ? "https" : "http";
        return URI.create(scheme + "://127.0.0.1:" + server.getAddress().getPort());
    }

    /** Body bytes sent so far. */
    public long bytesSent() {
        return sent.values().stream().mapToLong(AtomicLong::get).sum();
    }

    /** Body bytes sent so far as manifests or as blobs. */
    public long bytesSent(ContentKind kind) {
        return sentWhere("/" + folder(kind) + "/");
    }

    /** Body bytes of one blob or manifest sent so far. */
    public long bytesSent(Digest digest) {
        return sentWhere("/" + digest);
    }

    private long sentWhere(String part) {
        return sent.entrySet().stream()
                .filter(entry -> entry.getKey().contains(part))
                .mapToLong(entry -> entry.getValue().get())
                .sum();
    }

    /** Returns the first {@value #REQUESTS_MAX} requests, in order of completion. */
    public List<Request> requests() {
        synchronized (requests) {
            return List.copyOf(requests);
        }
    }

    private void handle(HttpExchange exchange) throws IOException {
        String path = exchange.getRequestURI().getPath();
        AtomicLong counter = new AtomicLong();
        int status = 0;
        try (exchange) {
            status = answer(exchange, path, counter);
        } finally {
            remember(new Request(
                    exchange.getRequestMethod(),
                    path,
                    Optional.ofNullable(exchange.getRequestHeaders().getFirst("Range"))
                            .orElse(""),
                    status == 0 ? Math.max(exchange.getResponseCode(), 0) : status,
                    counter.get()));
        }
    }

    private void remember(Request request) {
        synchronized (requests) {
            if (requests.size() < REQUESTS_MAX) {
                requests.add(request);
            }
        }
    }

    private int answer(HttpExchange exchange, String path, AtomicLong counter) throws IOException {
        String method = exchange.getRequestMethod();
        if (!method.equals("GET") && !method.equals("HEAD")) {
            return error(exchange, 405, "UNSUPPORTED");
        }
        if (path.equals("/v2/")) {
            exchange.sendResponseHeaders(200, -1);
            return 200;
        }
        SampleImage.Blob blob = content.get(path);
        if (blob == null) {
            Matcher parts = PATH.matcher(path);
            boolean manifest = parts.matches() && parts.group(2).equals("manifests");
            return error(exchange, 404, manifest ? "MANIFEST_UNKNOWN" : "BLOB_UNKNOWN");
        }
        return send(exchange, path, blob, counter);
    }

    private int send(HttpExchange exchange, String path, SampleImage.Blob blob, AtomicLong counter) throws IOException {
        String range = exchange.getRequestHeaders().getFirst("Range");
        Optional<Span> part = range == null ? Optional.empty() : span(range, blob.bytes());
        Span span = part.orElse(new Span(0, blob.bytes()));
        var headers = exchange.getResponseHeaders();
        if (span.length <= 0) {
            headers.set("Content-Range", "bytes */" + blob.bytes());
            return error(exchange, 416, "RANGE_INVALID");
        }
        int status = part.isPresent() ? 206 : 200;
        headers.set("Content-Type", path.contains("/manifests/") ? blob.mediaType() : "application/octet-stream");
        headers.set("Docker-Content-Digest", blob.digest().toString());
        headers.set("Accept-Ranges", "bytes");
        if (status == 206) {
            headers.set(
                    "Content-Range", "bytes " + span.from + "-" + (span.from + span.length - 1) + "/" + blob.bytes());
        }
        if (exchange.getRequestMethod().equals("HEAD")) {
            headers.set("Content-Length", Long.toString(span.length));
            exchange.sendResponseHeaders(status, -1);
            return status;
        }
        exchange.sendResponseHeaders(status, span.length);
        AtomicLong total = sent.computeIfAbsent(path, p -> new AtomicLong());
        try (InputStream file = Files.newInputStream(blob.file())) {
            file.skipNBytes(span.from);
            copy(file, exchange.getResponseBody(), span.length, total, counter);
        }
        return status;
    }

    private void copy(InputStream file, OutputStream body, long length, AtomicLong total, AtomicLong counter)
            throws IOException {
        byte[] buffer = new byte[BUFFER];
        long left = length;
        while (left > 0) {
            int read = file.read(buffer, 0, (int) Math.min(left, buffer.length));
            if (read < 0) {
                throw new IOException("a file of the sample image is shorter than it was");
            }
            try {
                link.take(read, () -> {});
            } catch (InterruptedException e) {
                throw new IOException("the registry is stopping", e);
            }
            // Count before writing, so that the totals are up to date when the client receives the last byte.
            total.addAndGet(read);
            counter.addAndGet(read);
            body.write(buffer, 0, read);
            left -= read;
        }
    }

    /**
     * Parses a Range header. Returns empty if the whole blob must be sent (multiple ranges, or not a byte range), and a
     * span of length 0 if the range is unsatisfiable.
     */
    private static Optional<Span> span(String range, long size) {
        Matcher from = RANGE.matcher(range);
        if (from.matches()) {
            long first = Long.parseLong(from.group(1));
            long last = from.group(2).isEmpty() ? size - 1 : Math.min(Long.parseLong(from.group(2)), size - 1);
            return Optional.of(new Span(first, Math.max(last - first + 1, 0)));
        }
        Matcher suffix = SUFFIX_RANGE.matcher(range);
        if (suffix.matches()) {
            long length = Math.min(Long.parseLong(suffix.group(1)), size);
            return Optional.of(new Span(size - length, length));
        }
        return Optional.empty();
    }

    private static int error(HttpExchange exchange, int status, String code) throws IOException {
        byte[] body = ("{\"errors\":[{\"code\":\"" + code + "\",\"message\":\"\"}]}").getBytes(StandardCharsets.UTF_8);
        exchange.getResponseHeaders().set("Content-Type", "application/json");
        boolean head = exchange.getRequestMethod().equals("HEAD");
        exchange.sendResponseHeaders(status, head ? -1 : body.length);
        if (!head) {
            exchange.getResponseBody().write(body);
        }
        return status;
    }

    /** Stops the server immediately and aborts responses in progress. */
    @Override
    public void close() {
        server.stop(0);
        threads.shutdownNow();
    }
}
