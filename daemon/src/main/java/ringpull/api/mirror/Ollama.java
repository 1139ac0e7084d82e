package ringpull.api.mirror;

import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.QueryStringDecoder;
import java.util.Optional;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Repository;
import ringpull.fetch.BlobRequest;

/** What Ollama needs beyond the registry API. */
final class Ollama {
    private static final String REGISTRY = "registry.ollama.ai";

    private Ollama() {}

    private static boolean sent(HttpRequest request) {
        return request.headers().get(HttpHeaderNames.USER_AGENT, "").startsWith("ollama/");
    }

    /** A model's name is host, namespace and model. The host is this mirror, so the name cannot also name the registry. */
    static Optional<String> registry(HttpRequest request) {
        return sent(request) ? Optional.of(REGISTRY) : Optional.empty();
    }

    /** Ollama's registry has an incomplete API, and Ollama never requests a manifest by digest. So the request for a tag is relayed. */
    static ApiRequest adapt(HttpRequest request, ApiRequest api, QueryStringDecoder query) {
        if (sent(request) && api.target() instanceof ApiRequest.Target.ByTag(ImageName tag)) {
            ListRequest relayed = new ListRequest(tag.repository(), "manifests/" + tag.reference(), query);
            return new ApiRequest(
                    new ApiRequest.Target.OfList(relayed), api.head(), new RequestedRange.Whole(), api.registry());
        }
        return api;
    }

    /** Ollama reads a blob only from the Location of its response, even of a 200, and sends another User-Agent there. */
    static HttpHeaders withLocation(HttpRequest request, BlobRequest blob, HttpHeaders headers) {
        if (sent(request) && blob.kind() == ContentKind.BLOB && blob.source().orElse(null) instanceof Repository from) {
            headers.set(
                    HttpHeaderNames.LOCATION, "/v2/" + from.registry() + "/" + from.path() + "/blobs/" + blob.digest());
        }
        return headers;
    }
}
