package ringpull.e2e;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.X509Certificate;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import ringpull.core.blob.Digest;
import ringpull.core.tls.Pem;
import ringpull.core.tls.TestCertificates;

/** A registry on loopback that has blobs in memory, and nothing else. Subclasses answer worse. */
class BlobRegistry implements AutoCloseable {
    private static final Pattern RANGE = Pattern.compile("bytes=(\\d+)-(\\d*)");

    private final Map<String, byte[]> blobs = new ConcurrentHashMap<>();
    private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
    private final HttpServer server;

    /** With plain HTTP. */
    BlobRegistry() throws IOException {
        this(Optional.empty());
    }

    /** @param certificate by which it proves who it is; empty: plain HTTP */
    BlobRegistry(Optional<TestCertificates.Issued> certificate) throws IOException {
        InetSocketAddress address = new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 0);
        if (certificate.isEmpty()) {
            server = HttpServer.create(address, 0);
        } else {
            HttpsServer https = HttpsServer.create(address, 0);
            https.setHttpsConfigurator(new HttpsConfigurator(context(certificate.get())));
            server = https;
        }
        server.setExecutor(threads);
        server.createContext("/", exchange -> {
            try (exchange) {
                answer(exchange);
            }
        });
        server.start();
    }

    private static SSLContext context(TestCertificates.Issued issued) throws IOException {
        try {
            List<X509Certificate> chain = Pem.certificates(issued.certificate());
            KeyStore keys = KeyStore.getInstance("PKCS12");
            keys.load(null, null);
            keys.setKeyEntry(
                    "key",
                    Pem.privateKey(issued.key(), chain.getFirst().getPublicKey()),
                    new char[0],
                    chain.toArray(Certificate[]::new));
            KeyManagerFactory managers = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
            managers.init(keys, new char[0]);
            SSLContext context = SSLContext.getInstance("TLS");
            context.init(managers.getKeyManagers(), null, null);
            return context;
        } catch (GeneralSecurityException e) {
            throw new IOException(e);
        }
    }

    final URI url() {
        String scheme = server instanceof HttpsServer ? "https" : "http";
        return URI.create(scheme + "://127.0.0.1:" + server.getAddress().getPort());
    }

    final Digest add(byte[] blob) {
        return add(Digest.of(blob).toString(), blob);
    }

    /** Has a blob under another name, too. */
    final Digest add(String name, byte[] blob) {
        Digest digest = Digest.of(blob);
        blobs.put(digest.toString(), blob);
        blobs.put(name, blob);
        return digest;
    }

    /** From now on it has nothing. */
    final void clear() {
        blobs.clear();
    }

    void answer(HttpExchange exchange) throws IOException {
        String path = exchange.getRequestURI().getPath();
        byte[] blob = blobs.get(path.substring(path.lastIndexOf('/') + 1));
        if (blob == null) {
            exchange.sendResponseHeaders(path.equals("/v2/") ? 200 : 404, -1);
            return;
        }
        Matcher asked = RANGE.matcher(range(exchange));
        int from = 0;
        int end = blob.length;
        if (asked.matches()) {
            from = Integer.parseInt(asked.group(1));
            end = asked.group(2).isEmpty() ? end : Math.min(end, Integer.parseInt(asked.group(2)) + 1);
            exchange.getResponseHeaders().set("Content-Range", "bytes " + from + "-" + (end - 1) + "/" + blob.length);
        }
        boolean head = exchange.getRequestMethod().equals("HEAD");
        exchange.getResponseHeaders().set("Content-Type", type(path));
        exchange.sendResponseHeaders(asked.matches() ? 206 : 200, head ? -1 : end - from);
        if (!head) {
            send(Arrays.copyOfRange(blob, from, end), from, exchange.getResponseBody());
        }
    }

    /** What part of a blob is asked for; empty: all of it. */
    String range(HttpExchange exchange) {
        String range = exchange.getRequestHeaders().getFirst("Range");
        return range == null ? "" : range;
    }

    String type(String path) {
        return "application/octet-stream";
    }

    /** @param from where in the blob these bytes begin */
    void send(byte[] bytes, int from, OutputStream body) throws IOException {
        body.write(bytes);
    }

    @Override
    public void close() {
        server.stop(0);
        threads.shutdownNow();
    }
}
