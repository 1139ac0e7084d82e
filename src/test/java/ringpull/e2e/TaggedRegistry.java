package ringpull.e2e;

import com.sun.net.httpserver.HttpExchange;
import java.io.IOException;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import ringpull.core.blob.Digest;
import ringpull.core.tls.TestCertificates;

/** A registry with manifests, by digest and by tag. */
final class TaggedRegistry extends BlobRegistry {
    static final String MANIFEST_TYPE = "application/vnd.oci.image.manifest.v1+json";

    private final Map<String, Digest> tags = new ConcurrentHashMap<>();

    TaggedRegistry(TestCertificates.Issued certificate) throws IOException {
        super(Optional.of(certificate));
    }

    void tag(String name, byte[] manifest) {
        tags.put(name, add(name, manifest));
    }

    @Override
    void answer(HttpExchange exchange) throws IOException {
        String path = exchange.getRequestURI().getPath();
        Digest tagged = tags.get(path.substring(path.lastIndexOf('/') + 1));
        if (tagged != null) {
            exchange.getResponseHeaders().set("Docker-Content-Digest", tagged.toString());
        }
        super.answer(exchange);
    }

    @Override
    String type(String path) {
        return path.contains("/manifests/") ? MANIFEST_TYPE : super.type(path);
    }
}
