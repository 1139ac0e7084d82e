package ringpull.e2e;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.common.collect.ConcurrentHashMultiset;
import com.google.common.collect.Multiset;
import com.sun.net.httpserver.Headers;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.layer.TestLayers;
import ringpull.core.tar.TestTar;
import ringpull.demo.SampleImage;

/** A registry in memory that can delay single layers. Repositories below {@code private/} need a token, which a test can expire. */
final class GatedRegistry implements AutoCloseable {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final String OCI = "application/vnd.oci.image.";

    private final HttpServer server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    private final Map<Digest, byte[]> contents = new ConcurrentHashMap<>();
    private final Map<Digest, CompletableFuture<Boolean>> gates = new ConcurrentHashMap<>();
    private final Multiset<Digest> reads = ConcurrentHashMultiset.create();
    private final AtomicInteger token = new AtomicInteger();

    record Layer(Digest digest, Digest diffId, int bytes) {}

    GatedRegistry() throws IOException {
        server.setExecutor(Executors.newVirtualThreadPerTaskExecutor());
        server.createContext(
                "/token",
                exchange -> send(
                        exchange, JSON.writeValueAsBytes(Map.of("access_token", "t" + token, "token", "anonymous"))));
        server.createContext("/v2/", this::answer);
        server.start();
    }

    URI url() {
        return URI.create("http://127.0.0.1:" + server.getAddress().getPort());
    }

    Layer layer(TestTar entries) throws IOException {
        byte[] tar = entries.bytes();
        byte[] blob = TestLayers.gzip(tar);
        return new Layer(add(blob), Digest.of(tar), blob.length);
    }

    ImageName image(String path, Layer... layers) throws IOException {
        List<String> diffIds =
                Stream.of(layers).map(layer -> layer.diffId.toString()).toList();
        byte[] config = JSON.writeValueAsBytes(Map.of(
                "architecture",
                SampleImage.hostArchitecture(),
                "os",
                "linux",
                "rootfs",
                Map.of("type", "layers", "diff_ids", diffIds)));
        var parts = Stream.of(layers)
                .map(layer -> descriptor("layer.v1.tar+gzip", layer.digest, layer.bytes))
                .toList();
        byte[] manifest = JSON.writeValueAsBytes(Map.of(
                "schemaVersion",
                2,
                "mediaType",
                OCI + "manifest.v1+json",
                "config",
                descriptor("config.v1+json", add(config), config.length),
                "layers",
                parts));
        return ImageName.parse(Cluster.REGISTRY + "/" + path + "@" + add(manifest));
    }

    private static Map<String, Object> descriptor(String type, Digest digest, int bytes) {
        return Map.of("mediaType", OCI + type, "digest", digest.toString(), "size", bytes);
    }

    private Digest add(byte[] content) {
        Digest digest = Digest.of(content);
        contents.put(digest, content);
        return digest;
    }

    /** Delays the downloads of a layer, and the check of their tokens, until {@link #release}. */
    void hold(Layer layer) {
        gates.put(layer.digest, new CompletableFuture<>());
    }

    void release() {
        gates.values().forEach(gate -> gate.complete(true));
    }

    void expireTokens() {
        token.incrementAndGet();
    }

    byte[] bytes(Layer layer) {
        return contents.getOrDefault(layer.digest, new byte[0]);
    }

    /** The number of GET requests. */
    int reads(Layer layer) {
        return reads.count(layer.digest);
    }

    private void answer(HttpExchange exchange) throws IOException {
        try (exchange) {
            String path = exchange.getRequestURI().getPath();
            Digest digest =
                    Digest.tryParse(path.substring(path.lastIndexOf('/') + 1)).orElse(Digest.of(path.getBytes(UTF_8)));
            if (exchange.getRequestMethod().equals("GET")) {
                reads.add(digest);
                gates.getOrDefault(digest, CompletableFuture.completedFuture(true))
                        .join();
            }
            Headers headers = exchange.getResponseHeaders();
            byte[] content = contents.get(digest);
            if (path.startsWith("/v2/private/")
                    && !("Bearer t" + token).equals(exchange.getRequestHeaders().getFirst("Authorization"))) {
                headers.set("WWW-Authenticate", "Bearer realm=\"" + url() + "/token\",service=\"test\"");
                exchange.sendResponseHeaders(401, -1);
            } else if (content == null) {
                exchange.sendResponseHeaders(404, -1);
            } else {
                headers.set("Docker-Content-Digest", digest.toString());
                headers.set(
                        "Content-Type",
                        path.contains("/manifests/") ? OCI + "manifest.v1+json" : "application/octet-stream");
                send(exchange, content);
            }
        }
    }

    private static void send(HttpExchange exchange, byte[] body) throws IOException {
        try (exchange) {
            boolean isHead = exchange.getRequestMethod().equals("HEAD");
            exchange.getResponseHeaders().set("Content-Length", Integer.toString(body.length));
            exchange.sendResponseHeaders(200, isHead ? -1 : body.length);
            if (!isHead) {
                exchange.getResponseBody().write(body);
            }
        }
    }

    @Override
    public void close() {
        release();
        server.stop(0);
    }
}
