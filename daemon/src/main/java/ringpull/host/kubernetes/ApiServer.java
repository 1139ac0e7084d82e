package ringpull.host.kubernetes;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JacksonException;
import com.fasterxml.jackson.databind.JsonNode;
import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.URISyntaxException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicLong;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.jspecify.annotations.Nullable;
import ringpull.core.limits.Tasks;
import ringpull.core.text.Mapper;
import ringpull.core.text.SafeText;
import ringpull.core.tls.Pem;

/**
 * The API server of the cluster that this Pod runs in. It is reached at its Service's address, so without DNS, and never through a
 * proxy. The token and the CA are read for each request, because kubelet replaces them. Requests are paced, and a Retry-After
 * delays all of them. Thread-safe.
 */
public final class ApiServer implements AutoCloseable {
    private static final String ACCOUNT = "/var/run/secrets/kubernetes.io/serviceaccount";
    private static final Duration TIMEOUT = Duration.ofSeconds(20);
    private static final Duration REQUEST_INTERVAL = Duration.ofMillis(20);
    private static final long RETRY_AFTER_SECONDS_MAX = 600;

    /** The server sends a bookmark every minute, so a longer silence may be a dead connection. */
    private static final Duration WATCH_SILENCE_MAX = Duration.ofSeconds(100);

    private static final int REPLY_BYTES_MAX = 16 << 20;
    private static final int MESSAGE_CHARS_MAX = 400;

    private final URI base;
    private final Path account;
    private List<X509Certificate> authorities = List.of();
    private @Nullable HttpClient client;
    private long nextRequestNanos = System.nanoTime();

    /** An error status of the API. */
    static final class Refusal extends IOException {
        private static final long serialVersionUID = 1;

        final int code;
        final boolean hasRetryAfter;

        private Refusal(int code, JsonNode status, boolean hasRetryAfter) {
            super("the API server answered " + code + ": "
                    + cut(status.path("message").asText("no reason")));
            this.code = code;
            this.hasRetryAfter = hasRetryAfter;
        }

        private static String cut(String message) {
            return SafeText.shorten(message, MESSAGE_CHARS_MAX, "");
        }
    }

    /** An answer that arrived, but cannot be used. The same request would probably get it again. */
    static final class Unusable extends IOException {
        private static final long serialVersionUID = 1;

        Unusable(String problem) {
            super("the API server's answer " + problem);
        }
    }

    interface Events {
        void accept(JsonNode event) throws IOException;
    }

    private interface Reader<T> {
        T read(InputStream body) throws IOException;
    }

    /** @throws IOException if the environment does not name an API server */
    public ApiServer(Map<String, String> environment) throws IOException {
        String host = environment.getOrDefault("KUBERNETES_SERVICE_HOST", "");
        String port = environment.getOrDefault("KUBERNETES_SERVICE_PORT", "443");
        try {
            base = new URI("https", null, host, Integer.parseInt(port), null, null, null);
        } catch (URISyntaxException | NumberFormatException e) {
            throw new IOException(
                    "KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT do not name an API server: run this in a Pod",
                    e);
        }
        account = Path.of(environment.getOrDefault("RINGPULL_KUBERNETES_ACCOUNT", ACCOUNT));
    }

    JsonNode get(String path) throws IOException, InterruptedException {
        return send(request(path));
    }

    void create(String path, Map<String, ?> object) throws IOException, InterruptedException {
        var _ = send(request(path)
                .header("Content-Type", "application/json")
                .POST(HttpRequest.BodyPublishers.ofByteArray(Mapper.JSON.writeValueAsBytes(object))));
    }

    /** Applies a JSON patch (RFC 6902). The server applies all of its operations, or none. */
    void patch(String path, List<Map<String, String>> operations) throws IOException, InterruptedException {
        HttpRequest.Builder request = request(path)
                .header("Content-Type", "application/json-patch+json")
                .method("PATCH", HttpRequest.BodyPublishers.ofByteArray(Mapper.JSON.writeValueAsBytes(operations)));
        var _ = send(request);
    }

    /**
     * Passes on the events of a watch until the server ends it, or is silent for too long.
     *
     * @param path has a query
     * @param opened runs when the server has accepted the watch
     */
    void watch(String path, Duration length, Runnable opened, Events events) throws IOException, InterruptedException {
        AtomicLong heardNanos = new AtomicLong();
        Future<Boolean> call = start(request(path + "&watch=1&timeoutSeconds=" + length.toSeconds()), body -> {
            opened.run();
            InputStream in = new BufferedInputStream(body);
            ByteArrayOutputStream line = new ByteArrayOutputStream();
            for (int next = in.read(); next >= 0; next = in.read()) {
                line.write(next);
                checkSize(line.size());
                if (next == '\n') {
                    heardNanos.set(System.nanoTime());
                    JsonNode event = parse(line.toByteArray());
                    if (event.path("type").asText().equals("ERROR")) {
                        throw refusal(event.at("/object/code").asInt(), event.path("object"), "");
                    }
                    events.accept(event);
                    line.reset();
                }
            }
            return true;
        });
        heardNanos.set(System.nanoTime());
        try {
            Duration left = WATCH_SILENCE_MAX;
            while (left.isPositive()
                    && Tasks.within(left, call, Tasks::asIOException).isEmpty()) {
                left = WATCH_SILENCE_MAX.minusNanos(System.nanoTime() - heardNanos.get());
            }
        } finally {
            call.cancel(true);
        }
    }

    /** Returns 0 if a request may start now, or else the time to wait. */
    private synchronized long takeTurn() {
        long waitNanos = Math.max(0, nextRequestNanos - System.nanoTime());
        if (waitNanos == 0) {
            delayRequests(REQUEST_INTERVAL);
        }
        return waitNanos;
    }

    private synchronized void delayRequests(Duration delay) {
        nextRequestNanos += Math.max(0, System.nanoTime() + delay.toNanos() - nextRequestNanos);
    }

    /** An error within a watch has its Retry-After in the status. */
    private Refusal refusal(int code, JsonNode status, String retryAfter) {
        long seconds = retryAfter.matches("\\d{1,18}")
                ? Long.parseLong(retryAfter)
                : status.at("/details/retryAfterSeconds").asLong();
        if (seconds > 0) {
            delayRequests(jittered(Duration.ofSeconds(Math.min(seconds, RETRY_AFTER_SECONDS_MAX))));
        }
        return new Refusal(code, status, seconds > 0);
    }

    /** Up to twice the time, so that the nodes of a cluster do not return together. */
    static Duration jittered(Duration time) {
        return time.plusMillis(ThreadLocalRandom.current().nextLong(time.toMillis()));
    }

    /** Waits until a request may be sent. */
    private HttpRequest.Builder request(String path) throws IOException, InterruptedException {
        for (long waitNanos = takeTurn(); waitNanos > 0; waitNanos = takeTurn()) {
            Thread.sleep(Duration.ofNanos(waitNanos));
        }
        Path file = account.resolve("token");
        String token = Files.readString(file, UTF_8).strip();
        if (!token.matches("[!-~]+")) {
            throw new IOException(file + " does not contain a token");
        }
        return HttpRequest.newBuilder(base.resolve(path))
                .timeout(TIMEOUT)
                .header("Accept", "application/json")
                .header("User-Agent", "ringpull")
                .header("Authorization", "Bearer " + token);
    }

    /** The client's own timeout ends with the headers, so the body is read on a thread that can be cancelled. */
    private <T> Future<T> start(HttpRequest.Builder request, Reader<T> reader) throws IOException {
        HttpClient http = client();
        return Tasks.start("kubernetes", () -> {
            HttpResponse<InputStream> response = http.send(request.build(), HttpResponse.BodyHandlers.ofInputStream());
            try (InputStream body = response.body()) {
                if (response.statusCode() / 100 != 2) {
                    throw refusal(
                            response.statusCode(),
                            status(body),
                            response.headers().firstValue("Retry-After").orElse(""));
                }
                return reader.read(body);
            }
        });
    }

    private JsonNode send(HttpRequest.Builder request) throws IOException, InterruptedException {
        Future<JsonNode> call = start(request, ApiServer::document);
        try {
            return Tasks.within(TIMEOUT, call, Tasks::asIOException)
                    .orElseThrow(() -> new IOException("the API server did not answer in time"));
        } finally {
            call.cancel(true);
        }
    }

    /** A load balancer may answer with another format. */
    private static JsonNode status(InputStream body) {
        try {
            return document(body);
        } catch (IOException e) {
            return Mapper.JSON.missingNode();
        }
    }

    private static JsonNode document(InputStream body) throws IOException {
        byte[] bytes = body.readNBytes(REPLY_BYTES_MAX + 1);
        checkSize(bytes.length);
        return parse(bytes);
    }

    private static JsonNode parse(byte[] bytes) throws IOException {
        try {
            return Mapper.JSON.readTree(bytes);
        } catch (JacksonException e) {
            throw new Unusable("is not JSON");
        }
    }

    private static void checkSize(int bytes) throws IOException {
        if (bytes > REPLY_BYTES_MAX) {
            throw new Unusable("is larger than " + (REPLY_BYTES_MAX >> 20) + " MiB");
        }
    }

    private synchronized HttpClient client() throws IOException {
        List<X509Certificate> now = Pem.bundle(account.resolve("ca.crt"));
        if (client == null || !now.equals(authorities)) {
            HttpClient next = HttpClient.newBuilder()
                    .version(HttpClient.Version.HTTP_1_1)
                    .proxy(HttpClient.Builder.NO_PROXY)
                    .sslContext(trusting(now))
                    .build();
            if (client != null) {
                client.shutdown();
            }
            client = next;
            authorities = now;
        }
        return client;
    }

    private static SSLContext trusting(List<X509Certificate> authorities) throws IOException {
        try {
            KeyStore store = KeyStore.getInstance("PKCS12");
            store.load(null, null);
            for (X509Certificate authority : authorities) {
                store.setCertificateEntry("ca-" + store.size(), authority);
            }
            TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
            trust.init(store);
            SSLContext context = SSLContext.getInstance("TLS");
            context.init(null, trust.getTrustManagers(), null);
            return context;
        } catch (GeneralSecurityException e) {
            throw new IOException("cannot use the cluster's CA: " + e, e);
        }
    }

    @Override
    public synchronized void close() {
        if (client != null) {
            client.shutdownNow();
        }
    }
}
