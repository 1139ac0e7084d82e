package ringpull.demo;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpsConfigurator;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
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
import javax.net.ssl.SSLContext;
import ringpull.core.blob.ByteRange;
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

    /**
     * A completed request.
     *
     * @param range the Range header, or empty
     * @param bytes number of body bytes that were sent, or were about to be sent when the client disconnected
     */
    public record Request(String method, String path, String range, int status, long bytes) {}

    private final Map<String, SampleImage.Blob> content = new ConcurrentHashMap<>();
    private final Map<String, AtomicLong> sent = new ConcurrentHashMap<>();
    private final List<Request> requests = new ArrayList<>();
    private final RateLimiter link = new RateLimiter(0, System::nanoTime);
    private final LocalServer server;

    private CountingRegistry(Optional<HttpsConfigurator> tls) throws IOException {
        ExecutorService threads = Executors.newCachedThreadPool(
                Thread.ofPlatform().daemon().name("counting-registry-", 0).factory());
        server = new LocalServer(LocalServer.LOOPBACK, tls, threads, "/", this::handle);
    }

    /** Starts an empty registry on a free port of 127.0.0.1. */
    public static CountingRegistry start() throws IOException {
        return new CountingRegistry(Optional.empty());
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
        SSLContext tls = LocalServer.tls(own.key(), List.of(own.certificate()));
        CountingRegistry registry = new CountingRegistry(Optional.of(new HttpsConfigurator(tls)));
        registry.server.context().getFilters().add(new TokenGate());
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
        return server.url();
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
        try (exchange) {
            answer(exchange, path, counter);
        } finally {
            remember(new Request(
                    exchange.getRequestMethod(),
                    path,
                    LocalServer.range(exchange),
                    Math.max(exchange.getResponseCode(), 0),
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

    private void answer(HttpExchange exchange, String path, AtomicLong counter) throws IOException {
        String method = exchange.getRequestMethod();
        SampleImage.Blob blob = content.get(path);
        if (!method.equals("GET") && !method.equals("HEAD")) {
            error(exchange, 405, "UNSUPPORTED");
        } else if (path.equals("/v2/")) {
            exchange.sendResponseHeaders(200, -1);
        } else if (blob == null) {
            Matcher parts = PATH.matcher(path);
            boolean manifest = parts.matches() && parts.group(2).equals("manifests");
            error(exchange, 404, manifest ? "MANIFEST_UNKNOWN" : "BLOB_UNKNOWN");
        } else {
            send(exchange, path, blob, counter);
        }
    }

    private void send(HttpExchange exchange, String path, SampleImage.Blob blob, AtomicLong counter)
            throws IOException {
        String range = LocalServer.range(exchange);
        var headers = exchange.getResponseHeaders();
        if (LocalServer.part(range, blob.bytes()).map(ByteRange::length).orElse(blob.bytes()) == 0) {
            headers.set("Content-Range", "bytes */" + blob.bytes());
            error(exchange, 416, "RANGE_INVALID");
            return;
        }
        headers.set("Content-Type", path.contains("/manifests/") ? blob.mediaType() : "application/octet-stream");
        headers.set("Docker-Content-Digest", blob.digest().toString());
        headers.set("Accept-Ranges", "bytes");
        ByteRange part = LocalServer.beginDownload(exchange, range, blob.bytes());
        if (part.length() > 0) {
            AtomicLong total = sent.computeIfAbsent(path, p -> new AtomicLong());
            try (InputStream file = Files.newInputStream(blob.file())) {
                file.skipNBytes(part.offset());
                copy(file, exchange.getResponseBody(), part.length(), total, counter);
            }
        }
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

    private static void error(HttpExchange exchange, int status, String code) throws IOException {
        exchange.getResponseHeaders().set("Content-Type", "application/json");
        LocalServer.send(exchange, status, "{\"errors\":[{\"code\":\"" + code + "\",\"message\":\"\"}]}");
    }

    /** Stops the server immediately and aborts responses in progress. */
    @Override
    public void close() {
        server.close();
    }
}
