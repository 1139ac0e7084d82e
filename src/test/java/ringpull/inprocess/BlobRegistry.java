package ringpull.inprocess;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpsConfigurator;
import java.io.IOException;
import java.io.OutputStream;
import java.net.URI;
import java.security.cert.X509Certificate;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import javax.net.ssl.SSLContext;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.tls.Pem;
import ringpull.core.tls.TestCertificates;
import ringpull.demo.LocalServer;
import ringpull.transport.ReservedPort;

/**
 * A registry on loopback that keeps blobs, manifests and tags in memory. It records requests and counts the bytes that it
 * sends, and it can be slowed, held and stopped. Subclasses add other faults.
 */
public class BlobRegistry implements AutoCloseable {
    public static final String MANIFEST_TYPE = "application/vnd.oci.image.manifest.v1+json";

    private final Map<String, byte[]> blobs = new ConcurrentHashMap<>();
    private final Map<String, Digest> tags = new ConcurrentHashMap<>();
    private final Queue<Request> requests = new ConcurrentLinkedQueue<>();
    private final Valve valve = new Valve();
    private final Optional<TestCertificates.Issued> certificate;
    private final ReservedPort port = new ReservedPort("127.0.0.1");
    private volatile LocalServer server;
    private volatile boolean announcesRanges;

    /** @param range the Range header, or empty */
    public record Request(String method, String path, String range) {}

    /** With plain HTTP. */
    @SuppressWarnings("this-escape")
    public BlobRegistry() throws IOException {
        this(Optional.empty());
    }

    /** @param certificate by which it proves who it is; empty: plain HTTP */
    @SuppressWarnings("this-escape") // no request can arrive before url() has told the port
    public BlobRegistry(Optional<TestCertificates.Issued> certificate) throws IOException {
        this.certificate = certificate;
        server = listen();
    }

    private LocalServer listen() throws IOException {
        Optional<HttpsConfigurator> tls = certificate.isPresent()
                ? Optional.of(new HttpsConfigurator(context(certificate.get())))
                : Optional.empty();
        return LocalServer.start(port.address(), tls, "/", exchange -> {
            requests.add(new Request(
                    exchange.getRequestMethod(), exchange.getRequestURI().getPath(), LocalServer.range(exchange)));
            // As at Docker Hub, a check is then a HEAD, so that each GET is a download.
            exchange.getResponseHeaders().set("RateLimit-Limit", "100;w=21600");
            valve.awaitAnswering();
            answer(exchange);
        });
    }

    public static SSLContext context(TestCertificates.Issued issued) throws IOException {
        List<X509Certificate> chain = Pem.certificates(issued.certificate());
        return LocalServer.tls(Pem.privateKey(issued.key(), chain.getFirst().getPublicKey()), chain);
    }

    public final URI url() {
        return server.url();
    }

    public final Digest add(byte[] blob) {
        return add(KnownBlob.blob(blob)).digest();
    }

    public final KnownBlob add(KnownBlob blob) {
        blobs.put(blob.digest().toString(), blob.bytes());
        return blob;
    }

    /** Adds a manifest under this tag, in every repository. */
    public final void tag(String name, byte[] manifest) {
        tags.put(name, add(manifest));
    }

    final Optional<TestCertificates.Issued> certificate() {
        return certificate;
    }

    /** Controls and counts the bytes of all response bodies. */
    public final Valve valve() {
        return valve;
    }

    /** The requests so far whose path ends with this tag or digest, in the order of their arrival. */
    public final List<Request> requests(Object reference) {
        return requests.stream()
                .filter(request -> request.path().endsWith("/" + reference))
                .toList();
    }

    /** Like {@link #requests}, without the HEAD with which a first puller may at any time find out whether it has to log in. */
    public final List<Request> downloads(Object reference) {
        return requests(reference).stream()
                .filter(request -> request.method().equals("GET"))
                .toList();
    }

    /** Closes all connections, and refuses new ones. */
    public final void stop() {
        server.close();
    }

    /** Listens again at the same address after {@link #stop}. */
    public final void restart() throws IOException {
        server = listen();
    }

    /** From now on, responses have the header Accept-Ranges. */
    final void announceRanges() {
        announcesRanges = true;
    }

    /** From now on it has nothing. */
    public final void clear() {
        blobs.clear();
    }

    protected void answer(HttpExchange exchange) throws IOException {
        String path = exchange.getRequestURI().getPath();
        String reference = path.substring(path.lastIndexOf('/') + 1);
        Digest tagged = tags.get(reference);
        byte[] blob = blobs.get(tagged == null ? reference : tagged.toString());
        if (blob == null) {
            exchange.sendResponseHeaders(path.equals("/v2/") ? 200 : 404, -1);
            return;
        }
        exchange.getResponseHeaders()
                .set("Content-Type", path.contains("/manifests/") ? MANIFEST_TYPE : "application/octet-stream");
        if (announcesRanges) {
            exchange.getResponseHeaders().set("Accept-Ranges", "bytes");
        }
        if (tagged != null) {
            exchange.getResponseHeaders().set("Docker-Content-Digest", tagged.toString());
        }
        ByteRange part = LocalServer.beginDownload(exchange, range(exchange), blob.length);
        if (part.length() > 0) {
            int from = (int) part.offset();
            send(Arrays.copyOfRange(blob, from, (int) part.end()), from, valve.before(exchange.getResponseBody()));
        }
    }

    /** What part of a blob is asked for; empty: all of it. */
    protected String range(HttpExchange exchange) {
        return LocalServer.range(exchange);
    }

    /** @param from where in the blob these bytes begin */
    protected void send(byte[] bytes, int from, OutputStream body) throws IOException {
        body.write(bytes);
    }

    @Override
    public void close() {
        server.close();
        port.close();
    }
}
