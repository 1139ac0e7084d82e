package ringpull.host.kubernetes;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JacksonException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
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
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.jspecify.annotations.Nullable;
import ringpull.core.limits.Tasks;
import ringpull.core.tls.Pem;

/**
 * The API server of the cluster that this Pod runs in. It is reached at its Service's address, so without DNS, and never through a
 * proxy. The token and the CA are read for each request, because kubelet replaces them. Thread-safe.
 */
public final class ApiServer implements AutoCloseable {
    private static final String ACCOUNT = "/var/run/secrets/kubernetes.io/serviceaccount";
    private static final Duration TIMEOUT = Duration.ofSeconds(20);
    private static final int REPLY_BYTES_MAX = 16 << 20;
    private static final int MESSAGE_CHARS_MAX = 400;
    private static final ObjectMapper JSON = new ObjectMapper();

    private final URI base;
    private final Path account;
    private List<X509Certificate> authorities = List.of();
    private @Nullable HttpClient client;

    /** An error status of the API. */
    static final class Refusal extends IOException {
        private static final long serialVersionUID = 1;

        final int code;

        Refusal(int code, JsonNode status) {
            super("the API server answered " + code + ": "
                    + cut(status.path("message").asText("no reason")));
            this.code = code;
        }

        private static String cut(String message) {
            return message.substring(0, Math.min(message.length(), MESSAGE_CHARS_MAX));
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
        return send(request(path), TIMEOUT, ApiServer::document);
    }

    /** Applies a JSON patch (RFC 6902). The server applies all of its operations, or none. */
    void patch(String path, List<Map<String, String>> operations) throws IOException, InterruptedException {
        HttpRequest.Builder request = request(path)
                .header("Content-Type", "application/json-patch+json")
                .method("PATCH", HttpRequest.BodyPublishers.ofByteArray(JSON.writeValueAsBytes(operations)));
        var _ = send(request, TIMEOUT, ApiServer::document);
    }

    /**
     * Passes on the events of a watch until the server ends it.
     *
     * @param path has a query
     * @param opened runs when the server has accepted the watch
     */
    void watch(String path, Duration length, Runnable opened, Events events) throws IOException, InterruptedException {
        var _ = send(request(path + "&watch=1&timeoutSeconds=" + length.toSeconds()), length.plus(TIMEOUT), body -> {
            opened.run();
            InputStream in = new BufferedInputStream(body);
            ByteArrayOutputStream line = new ByteArrayOutputStream();
            for (int next = in.read(); next >= 0; next = in.read()) {
                line.write(next);
                checkSize(line.size());
                if (next == '\n') {
                    events.accept(parse(line.toByteArray()));
                    line.reset();
                }
            }
            return true;
        });
    }

    private HttpRequest.Builder request(String path) throws IOException {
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
    private <T> T send(HttpRequest.Builder request, Duration timeout, Reader<T> reader)
            throws IOException, InterruptedException {
        HttpClient http = client();
        Future<T> call = Tasks.start("kubernetes", () -> {
            HttpResponse<InputStream> response = http.send(request.build(), HttpResponse.BodyHandlers.ofInputStream());
            try (InputStream body = response.body()) {
                if (response.statusCode() != 200) {
                    throw new Refusal(response.statusCode(), status(body));
                }
                return reader.read(body);
            }
        });
        try {
            return Tasks.within(timeout, call, Tasks::asIOException)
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
            return JSON.missingNode();
        }
    }

    private static JsonNode document(InputStream body) throws IOException {
        byte[] bytes = body.readNBytes(REPLY_BYTES_MAX + 1);
        checkSize(bytes.length);
        return parse(bytes);
    }

    private static JsonNode parse(byte[] bytes) throws IOException {
        try {
            return JSON.readTree(bytes);
        } catch (JacksonException e) {
            throw new IOException("the API server's answer is not JSON", e);
        }
    }

    private static void checkSize(int bytes) throws IOException {
        if (bytes > REPLY_BYTES_MAX) {
            throw new IOException("the API server's answer is larger than " + (REPLY_BYTES_MAX >> 20) + " MiB");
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
