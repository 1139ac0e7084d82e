package ringpull.e2e;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.sun.net.httpserver.Headers;
import com.sun.net.httpserver.HttpExchange;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.layer.TestLayers;
import ringpull.core.tar.TestTar;
import ringpull.demo.LocalServer;
import ringpull.demo.SampleImage;
import ringpull.inprocess.BlobRegistry;

/** A registry in memory that can delay single layers. Repositories below {@code private/} need a token, which a test can expire. */
final class GatedRegistry extends BlobRegistry {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final String OCI = "application/vnd.oci.image.";

    private final Map<Digest, byte[]> contents = new ConcurrentHashMap<>();
    private final Map<String, CompletableFuture<Boolean>> gates = new ConcurrentHashMap<>();
    private final AtomicInteger token = new AtomicInteger();

    record Layer(Digest digest, Digest diffId, int bytes) {}

    GatedRegistry() throws IOException {}

    Layer layer(TestTar entries) throws IOException {
        byte[] tar = entries.bytes();
        byte[] blob = TestLayers.gzip(tar);
        Digest digest = add(blob);
        contents.put(digest, blob);
        return new Layer(digest, Digest.of(tar), blob.length);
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
                MANIFEST_TYPE,
                "config",
                descriptor("config.v1+json", add(config), config.length),
                "layers",
                parts));
        return ImageName.parse(Cluster.REGISTRY + "/" + path + "@" + add(manifest));
    }

    private static Map<String, Object> descriptor(String type, Digest digest, int bytes) {
        return Map.of("mediaType", OCI + type, "digest", digest.toString(), "size", bytes);
    }

    /** Delays the downloads of a layer, and the check of their tokens, until {@link #release}. */
    void hold(Layer layer) {
        gates.put(layer.digest.toString(), new CompletableFuture<>());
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
        return downloads(layer.digest).size();
    }

    @Override
    protected void answer(HttpExchange exchange) throws IOException {
        String path = exchange.getRequestURI().getPath();
        String reference = path.substring(path.lastIndexOf('/') + 1);
        if (exchange.getRequestMethod().equals("GET")) {
            gates.getOrDefault(reference, CompletableFuture.completedFuture(true))
                    .join();
        }
        Headers headers = exchange.getResponseHeaders();
        if (path.equals("/token")) {
            LocalServer.send(
                    exchange, 200, JSON.writeValueAsBytes(Map.of("access_token", "t" + token, "token", "anonymous")));
        } else if (path.startsWith("/v2/private/")
                && !("Bearer t" + token).equals(exchange.getRequestHeaders().getFirst("Authorization"))) {
            headers.set("WWW-Authenticate", "Bearer realm=\"" + url() + "/token\",service=\"test\"");
            exchange.sendResponseHeaders(401, -1);
        } else {
            headers.set("Docker-Content-Digest", reference);
            super.answer(exchange);
        }
    }

    /** Ignores ranges, so that a download is one request. */
    @Override
    protected String range(HttpExchange exchange) {
        return "";
    }

    @Override
    public void close() {
        release();
        super.close();
    }
}
