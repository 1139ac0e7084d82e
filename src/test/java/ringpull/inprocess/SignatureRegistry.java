package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.sun.net.httpserver.HttpExchange;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Collectors;
import ringpull.core.blob.Digest;
import ringpull.core.signature.TestSigner;
import ringpull.origin.SignatureTags;

/** A registry with the referrers API, which lists the first referrer on a page of its own. It may require a token. */
public final class SignatureRegistry extends BlobRegistry {
    static final String TOKEN = "Bearer good";

    private final Map<String, List<ObjectNode>> referrers = new ConcurrentHashMap<>();
    volatile boolean isPrivate;
    volatile boolean forbidsSignatureTags;

    /** A repository that needs no token. */
    volatile String publicPath = "none";

    /** A repository that has nothing. All others have everything. */
    volatile String emptyPath = "none";

    public SignatureRegistry() throws IOException {}

    static ObjectNode descriptor(String mediaType, Digest digest, long sizeBytes) {
        return JsonNodeFactory.instance
                .objectNode()
                .put("mediaType", mediaType)
                .put("digest", digest.toString())
                .put("size", sizeBytes);
    }

    byte[] manifest(ObjectNode layer) {
        return tree(layer).toString().getBytes(UTF_8);
    }

    private ObjectNode tree(ObjectNode layer) {
        ObjectNode manifest =
                JsonNodeFactory.instance.objectNode().put("schemaVersion", 2).put("mediaType", MANIFEST_TYPE);
        manifest.set("config", descriptor("application/vnd.oci.empty.v1+json", add("{}".getBytes(UTF_8)), 2));
        manifest.putArray("layers").add(layer);
        return manifest;
    }

    /** Adds an artifact with one file, which holds its tag. */
    public Digest image(String tag) {
        ObjectNode layer = descriptor("application/octet-stream", add(tag.getBytes(UTF_8)), tag.length());
        layer.putObject("annotations").put("org.opencontainers.image.title", "file");
        byte[] manifest = manifest(layer);
        tag(tag, manifest);
        return Digest.of(manifest);
    }

    /** As cosign 2 does. */
    void attachLayer(Digest image, byte[] payload, ObjectNode annotations) {
        tag(
                SignatureTags.layers(image),
                manifest(descriptor(TestSigner.LAYER_TYPE, add(payload), payload.length)
                        .set("annotations", annotations)));
    }

    /** As cosign 2 does with {@code --registry-referrers-mode=oci-1-1}. */
    void referLayer(Digest image, byte[] payload, ObjectNode annotations) {
        attach(
                image,
                manifest(descriptor(TestSigner.LAYER_TYPE, add(payload), payload.length)
                        .set("annotations", annotations)),
                "application/vnd.dev.cosign.artifact.sig.v1+json");
    }

    /** As cosign 3 does. */
    public void attachBundle(Digest image, byte[] bundle) {
        attach(image, manifest(descriptor(TestSigner.BUNDLE_TYPE, add(bundle), bundle.length)));
    }

    /** Only its manifest says that it is an attestation, and the list of referrers does not. */
    void attachAttestation(Digest image, byte[] bundle) {
        ObjectNode manifest = tree(descriptor(TestSigner.BUNDLE_TYPE, add(bundle), bundle.length));
        manifest.putObject("annotations").put(SignatureTags.PREDICATE, "https://spdx.dev/Document");
        attach(image, manifest.toString().getBytes(UTF_8));
    }

    private void attach(Digest image, byte[] manifest) {
        attach(image, manifest, TestSigner.BUNDLE_TYPE);
    }

    private void attach(Digest image, byte[] manifest, String type) {
        referrers
                .computeIfAbsent(image.toString(), _ -> new CopyOnWriteArrayList<>())
                .add(descriptor(MANIFEST_TYPE, add(manifest), manifest.length).put("artifactType", type));
    }

    @Override
    protected void answer(HttpExchange exchange) throws IOException {
        String path = exchange.getRequestURI().getPath();
        if (isPrivate
                && !path.contains(publicPath)
                && !TOKEN.equals(exchange.getRequestHeaders().getFirst("Authorization"))) {
            exchange.getResponseHeaders().set("WWW-Authenticate", "Bearer realm=\"" + url() + "/token\"");
            exchange.sendResponseHeaders(401, -1);
        } else if (path.contains(emptyPath)) {
            exchange.sendResponseHeaders(404, -1);
        } else if (forbidsSignatureTags && path.endsWith(".sig")) {
            exchange.sendResponseHeaders(403, -1);
        } else if (path.contains("/referrers/")) {
            List<ObjectNode> all = referrers.getOrDefault(path.substring(path.lastIndexOf('/') + 1), List.of());
            int page = Integer.parseInt(
                    Objects.requireNonNullElse(exchange.getRequestURI().getQuery(), "0"));
            if (page == 0 && all.size() > 1) {
                exchange.getResponseHeaders().set("Link", "<" + path + "?" + (page + 1) + ">; rel=\"next\"");
            }
            byte[] list = ("{\"manifests\":["
                            + all.stream()
                                    .skip(page)
                                    .limit(page == 0 ? 1 : all.size())
                                    .map(String::valueOf)
                                    .collect(Collectors.joining(","))
                            + "]}")
                    .getBytes(UTF_8);
            exchange.sendResponseHeaders(200, list.length);
            exchange.getResponseBody().write(list);
        } else {
            super.answer(exchange);
        }
    }
}
