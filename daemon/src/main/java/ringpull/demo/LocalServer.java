package ringpull.demo;

import com.google.common.net.InetAddresses;
import com.sun.net.httpserver.HttpContext;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import ringpull.core.blob.ByteRange;

/** The HTTP server of the demo, the tests and the benchmarks, and the responses that their handlers share. Thread-safe. */
public final class LocalServer implements AutoCloseable {
    /** A free port of 127.0.0.1. */
    public static final InetSocketAddress LOOPBACK = new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 0);

    private static final Pattern RANGE = Pattern.compile("bytes=(?:(\\d{1,18})-(\\d{0,18})|-(\\d{1,18}))");

    private final HttpServer server;
    private final ExecutorService threads;
    private final HttpContext context;

    /** Answers a request. The server closes the exchange afterwards. */
    public interface Handler {
        void answer(HttpExchange exchange) throws IOException, InterruptedException;
    }

    LocalServer(
            InetSocketAddress address,
            Optional<HttpsConfigurator> tls,
            ExecutorService threads,
            String prefix,
            Handler handler)
            throws IOException {
        if (tls.isPresent()) {
            HttpsServer https = HttpsServer.create(address, 0);
            https.setHttpsConfigurator(tls.get());
            server = https;
        } else {
            server = HttpServer.create(address, 0);
        }
        this.threads = threads;
        server.setExecutor(threads);
        context = route(prefix, handler);
        server.start();
    }

    /** Starts a server without TLS on {@link #LOOPBACK}. */
    public static LocalServer start(String prefix, Handler handler) {
        return start(LOOPBACK, Optional.empty(), prefix, handler);
    }

    /** Starts a server that answers each request on a virtual thread. Paths without the prefix get a 404. */
    public static LocalServer start(
            InetSocketAddress address, Optional<HttpsConfigurator> tls, String prefix, Handler handler) {
        try {
            return new LocalServer(address, tls, Executors.newVirtualThreadPerTaskExecutor(), prefix, handler);
        } catch (IOException e) {
            throw new UncheckedIOException("cannot listen on " + address, e);
        }
    }

    /** Returns a TLS context that presents the chain, which begins with the key's certificate. */
    public static SSLContext tls(PrivateKey key, List<X509Certificate> chain) throws IOException {
        try {
            KeyStore keys = KeyStore.getInstance("PKCS12");
            keys.load(null, null);
            keys.setKeyEntry("server", key, new char[0], chain.toArray(X509Certificate[]::new));
            KeyManagerFactory managers = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
            managers.init(keys, new char[0]);
            SSLContext tls = SSLContext.getInstance("TLS");
            tls.init(managers.getKeyManagers(), null, null);
            return tls;
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("this Java cannot serve TLS", e);
        }
    }

    /** Adds a handler for the paths that begin with a prefix. */
    public HttpContext route(String prefix, Handler handler) {
        return server.createContext(prefix, exchange -> {
            try (exchange) {
                handler.answer(exchange);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        });
    }

    /** The context of the first handler, which takes filters. */
    public HttpContext context() {
        return context;
    }

    public InetSocketAddress address() {
        return server.getAddress();
    }

    /** The address and the port, such as {@code 127.0.0.1:40000}. */
    public String host() {
        return InetAddresses.toUriString(address().getAddress()) + ":"
                + address().getPort();
    }

    /** The base URL, without a slash at the end. */
    public URI url() {
        return URI.create((server instanceof HttpsServer ? "https://" : "http://") + host());
    }

    public static void send(HttpExchange exchange, int status, String body) throws IOException {
        send(exchange, status, body.getBytes(StandardCharsets.UTF_8));
    }

    /** Sends a whole response, or its headers for a HEAD. */
    public static void send(HttpExchange exchange, int status, byte[] body) throws IOException {
        if (sendHeaders(exchange, status, body.length) > 0) {
            exchange.getResponseBody().write(body);
        }
    }

    /** Returns the number of bytes that must follow. */
    private static long sendHeaders(HttpExchange exchange, int status, long length) throws IOException {
        boolean isHead = exchange.getRequestMethod().equals("HEAD");
        if (isHead) {
            exchange.getResponseHeaders().set("Content-Length", Long.toString(length));
        }
        exchange.sendResponseHeaders(status, isHead || length == 0 ? -1 : length);
        return isHead ? 0 : length;
    }

    /**
     * Sends the headers of a download, with the status 200, 206 or 416.
     *
     * @param range the Range header to obey, or empty
     * @return the bytes of the file that the caller must write, which are none after a HEAD or a 416
     */
    public static ByteRange beginDownload(HttpExchange exchange, String range, long size) throws IOException {
        Optional<ByteRange> asked = part(range, size);
        if (asked.isEmpty()) {
            return new ByteRange(0, sendHeaders(exchange, 200, size));
        }
        ByteRange part = asked.get();
        boolean exists = part.length() > 0;
        String span = exists ? part.offset() + "-" + (part.end() - 1) : "*";
        exchange.getResponseHeaders().set("Content-Range", "bytes " + span + "/" + size);
        return new ByteRange(part.offset(), sendHeaders(exchange, exists ? 206 : 416, part.length()));
    }

    /** The request's Range header, or empty. */
    public static String range(HttpExchange exchange) {
        return Objects.toString(exchange.getRequestHeaders().getFirst("Range"), "");
    }

    /** Parses a Range header. Returns empty unless it names one range of bytes, and a length of 0 if that is unsatisfiable. */
    static Optional<ByteRange> part(String range, long size) {
        Matcher asked = RANGE.matcher(range);
        if (!asked.matches()) {
            return Optional.empty();
        }
        boolean isSuffix = asked.group(3) != null;
        long first = isSuffix ? size - Long.parseLong(asked.group(3)) : Long.parseLong(asked.group(1));
        long end = isSuffix || asked.group(2).isEmpty() ? size : Long.parseLong(asked.group(2)) + 1;
        long offset = Math.clamp(first, 0, size);
        return Optional.of(new ByteRange(offset, Math.clamp(end, offset, size) - offset));
    }

    /** Closes all connections, refuses new ones, and interrupts the running handlers. */
    @Override
    public void close() {
        server.stop(0);
        threads.shutdownNow();
    }
}
