package ringpull.api.mirror.registry;

import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.QueryStringDecoder;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import ringpull.api.mirror.exchange.AnswerRecord;
import ringpull.api.mirror.exchange.Refusal;
import ringpull.api.mirror.exchange.RequestedRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.text.SafeText;
import ringpull.fetch.BlobRequest;
import ringpull.origin.RegistrySettings;

/**
 * A parsed registry API request. The upstream registry is taken from the query parameter {@code ns}, else from the
 * header OCI-Namespace, else from the path itself: {@code /v2/docker.io/library/debian/…}. Docker Engine names none at a
 * mirror of Docker Hub.
 *
 * @param head whether only headers are wanted
 * @param range always whole for a HEAD
 * @param registry the name to echo in the response; empty if the client named none
 */
record ApiRequest(Target target, boolean head, RequestedRange range, Optional<String> registry) {
    static final String NAMESPACE_HEADER = "OCI-Namespace";
    private static final int QUERY_PARAMETERS_MAX = 16;
    private static final Pattern NAMESPACE_PARAMETER = Pattern.compile("[?&]ns=");
    private static final Pattern OTHER_DIGEST = Pattern.compile("[a-z0-9]+([+._-][a-z0-9]+)*:[A-Za-z0-9=_-]+");

    /** The length limit for a possible digest. The pattern uses stack space for each component of an algorithm's name. */
    private static final int REFERENCE_CHARS_MAX = 1_024;

    sealed interface Target {
        record Ping() implements Target {}

        record ByTag(ImageName tag) implements Target {}

        record ByDigest(BlobRequest blob) implements Target {}

        record OfList(ListRequest list) implements Target {}
    }

    /** The image that the client pulls; empty if there is none, or if the client reads it lazily in ranges. */
    Optional<String> pulled() {
        Optional<Source> source = switch (target) {
            case Target.ByTag(ImageName tag) -> Optional.of(tag.source());
            case Target.ByDigest(BlobRequest blob) -> blob.source();
            case Target.Ping _, Target.OfList _ -> Optional.empty();
        };
        return range.isBounded() ? Optional.empty() : source.map(Source::toString);
    }

    /** Passes the requested names to the access log and the metrics. */
    void report(AnswerRecord record) {
        // No registry has a name under .invalid.
        pulled().filter(repository -> !repository.contains(".invalid/")).ifPresent(record::pulling);
        switch (target) {
            case Target.ByTag(ImageName tag) -> record.requested(tag, null);
            case Target.ByDigest(BlobRequest blob) ->
                record.requested(blob.source().orElse(null), blob.digest());
            case Target.OfList(ListRequest list) -> record.requested(list.repository(), null);
            case Target.Ping _ -> {}
        }
    }

    /** Sends the client to the registry if that is excluded, or if the request could be part of a loop. */
    void checkMirrored(HttpRequest request, Predicate<String> excluded, Predicate<String> closedToDocker)
            throws Refusal {
        if (request.headers().contains(RegistrySettings.FORWARDED)) {
            throw Refusal.ofRepository(Reason.FORBIDDEN, "a daemon does not use another daemon's mirror from certs.d");
        }
        if (registry.map(Repository::registryName).filter(excluded).isPresent()) {
            throw Refusal.ofRepository(
                    Reason.FORBIDDEN, "[mirror] exclude lists this registry, or the daemon cannot read its certs.d");
        }
        // Docker adds this parameter only if it reads hosts.toml, and can fall back. A name that begins with the
        // mirror's address has none.
        if (RegistryClientKind.of(request) == RegistryClientKind.DOCKER
                && NAMESPACE_PARAMETER.matcher(request.uri()).find()
                && registry.map(Repository::registryName).filter(closedToDocker).isPresent()) {
            throw Refusal.ofRepository(Reason.FORBIDDEN, "the daemon cannot read Docker's certs.d");
        }
    }

    static ApiRequest parse(HttpRequest request) throws Refusal {
        boolean head = request.method().equals(HttpMethod.HEAD);
        if (!head && !request.method().equals(HttpMethod.GET)) {
            throw Refusal.methodNotAllowed(brief(request.method().name()), "send it to the registry");
        }
        boolean whole = head || request.headers().contains(HttpHeaderNames.IF_RANGE) || wantsManyStreams(request);
        RequestedRange range =
                RequestedRange.parse(whole ? null : request.headers().get(HttpHeaderNames.RANGE));
        try {
            QueryStringDecoder query = new QueryStringDecoder(
                    pathAndQuery(request.uri()), StandardCharsets.UTF_8, true, QUERY_PARAMETERS_MAX, true);
            Optional<String> named = namedRegistry(request, query);
            if (named.filter(name -> name.chars().anyMatch(Character::isISOControl))
                    .isPresent()) {
                throw Refusal.malformed(HttpResponseStatus.BAD_REQUEST, "the registry's name has a control character");
            }
            String path = query.path();
            if (path.equals("/v2") || path.equals("/v2/")) {
                return new ApiRequest(new Target.Ping(), head, new RequestedRange.Whole(), named);
            }
            boolean docker = RegistryClientKind.of(request) == RegistryClientKind.DOCKER;
            Optional<String> registry = named.or(() -> docker ? dockerHub(path) : Optional.empty());
            return Ollama.adapt(request, ofContent(path, head, range, registry, query), query);
        } catch (IllegalArgumentException e) {
            throw Refusal.malformed(HttpResponseStatus.BAD_REQUEST, "broken escapes in the URL: " + e.getMessage());
        }
    }

    /**
     * Detects the first request for a layer from containerd 2.1 or newer with {@code concurrent_layer_fetch_buffer}. A 206
     * would make it use several streams. If the daemon stops during a layer, a single stream resumes at the next host, but
     * several streams fail the pull. The request covers all bytes, so 200 is a valid response.
     */
    private static boolean wantsManyStreams(HttpRequest request) {
        return "bytes=0-".equals(request.headers().get(HttpHeaderNames.RANGE))
                && RegistryClientKind.of(request) == RegistryClientKind.CONTAINERD;
    }

    /** Proxies send {@code GET http://host/path}. The host is ignored. */
    private static String pathAndQuery(String uri) {
        int authority = uri.startsWith("http://") ? uri.indexOf('/', "http://".length()) : 0;
        return authority < 0 ? "/" : uri.substring(authority);
    }

    private static Optional<String> namedRegistry(HttpRequest request, QueryStringDecoder query) {
        List<String> ns = query.parameters().getOrDefault("ns", List.of());
        Optional<String> header = Optional.ofNullable(request.headers().get(NAMESPACE_HEADER));
        return ns.stream()
                .findFirst()
                .or(() -> header)
                .filter(name -> !name.isBlank())
                .or(() -> Ollama.registry(request));
    }

    /** Returns Docker Hub, unless the path begins with a registry. */
    private static Optional<String> dockerHub(String path) {
        String[] parts = path.split("/", -1); // "", "v2", the name's components, the endpoint, the reference
        return parts.length > 5 && Repository.isRegistry(parts[2]) ? Optional.empty() : Optional.of("docker.io");
    }

    private static ApiRequest ofContent(
            String path, boolean head, RequestedRange range, Optional<String> named, QueryStringDecoder query)
            throws Refusal {
        int last = path.lastIndexOf('/');
        int beforeLast = path.lastIndexOf('/', last - 1);
        String endpoint = beforeLast < 0 ? "" : path.substring(beforeLast + 1, last);
        String reference = path.substring(last + 1);
        boolean isContent = endpoint.equals("manifests") || endpoint.equals("blobs");
        boolean isList = endpoint.equals("referrers") || (endpoint.equals("tags") && reference.equals("list"));
        if (!path.startsWith("/v2/") || beforeLast < "/v2/".length() || !(isContent || isList)) {
            throw Refusal.unsupported(
                    "a mirror only serves manifests, blobs, referrers and tags/list under /v2/<name>/:"
                            + " ask the registry itself");
        }
        Optional<Repository> repository = repository(path.substring("/v2/".length(), beforeLast), named);
        Optional<String> registry = repository.map(Repository::registry);
        if (isList) {
            if (endpoint.equals("referrers") && Digest.tryParse(reference).isEmpty() && !isOtherDigest(reference)) {
                throw Refusal.digestInvalid("not a digest: " + brief(reference));
            }
            Repository where = repository.orElseThrow(() ->
                    Refusal.ofRepository(Reason.NO_REGISTRY, "the request names no registry: add ?ns=<registry>"));
            ListRequest list = new ListRequest(where, endpoint + "/" + reference, query);
            return new ApiRequest(new Target.OfList(list), head, new RequestedRange.Whole(), registry);
        }
        ContentKind kind = endpoint.equals("manifests") ? ContentKind.MANIFEST : ContentKind.BLOB;
        return new ApiRequest(target(kind, reference, repository), head, range, registry);
    }

    /** Returns empty if the name is valid but contains no registry. */
    private static Optional<Repository> repository(String name, Optional<String> named) throws Refusal {
        int slash = name.indexOf('/');
        String first = slash < 0 ? "" : name.substring(0, slash);
        String rest = name.substring(slash + 1);
        try {
            if (named.isPresent()) {
                // BuildKit, and containerd with override_path, name the registry twice.
                boolean twice = Repository.registryName(first).equals(Repository.registryName(named.get()));
                return inRegistry(named.get(), twice ? rest : name);
            }
            if (Repository.isRegistry(first)) {
                return inRegistry(first, rest);
            }
            Repository.checkPath(name);
            return Optional.empty();
        } catch (IllegalArgumentException e) {
            throw Refusal.nameInvalid(String.valueOf(e.getMessage()));
        }
    }

    /** The command line names the ring for content without a registry. This API has no access check for other sources. */
    private static Optional<Repository> inRegistry(String host, String path) throws Refusal {
        return switch (Source.ofWire(host, path)) {
            case Repository repository -> Optional.of(repository);
            case Source.RingOnly _ -> Optional.empty();
            default -> throw Refusal.unsupported("this name is not a registry: model hubs are served under /hf/");
        };
    }

    private static Target target(ContentKind kind, String reference, Optional<Repository> repository) throws Refusal {
        Optional<Digest> digest = Digest.tryParse(reference);
        if (digest.isPresent()) {
            return new Target.ByDigest(new BlobRequest(digest.get(), kind, repository.map(Source.class::cast)));
        }
        if (reference.startsWith("sha256:")) {
            throw Refusal.digestInvalid("not sha256:<64 lower-case hex digits>: " + brief(reference));
        }
        if (isOtherDigest(reference)) {
            throw Refusal.of(kind, Reason.OTHER_ALGORITHM, "only sha256 digests are shared: " + brief(reference));
        }
        if (kind == ContentKind.BLOB) {
            throw Refusal.digestInvalid("not a digest: " + brief(reference));
        }
        if (!ImageName.isTag(reference)) {
            throw Refusal.of(kind, Reason.TAG_INVALID, "neither a tag nor a digest: " + brief(reference));
        }
        Repository where = repository.orElseThrow(() -> Refusal.of(
                kind,
                Reason.NO_REGISTRY,
                "the request names no registry: add ?ns=<registry>, or request"
                        + " /v2/<registry>/<name>/manifests/<tag>"));
        return new Target.ByTag(new ImageName(where, reference));
    }

    private static boolean isOtherDigest(String reference) {
        return reference.length() <= REFERENCE_CHARS_MAX
                && OTHER_DIGEST.matcher(reference).matches();
    }

    private static String brief(String text) {
        return SafeText.shorten(text, 101, "…");
    }

    /** The workarounds that Ollama needs in addition to the registry API. */
    static final class Ollama {
        private static final String REGISTRY = "registry.ollama.ai";

        private Ollama() {}

        private static boolean isClient(HttpRequest request) {
            return request.headers().get(HttpHeaderNames.USER_AGENT, "").startsWith("ollama/");
        }

        /** A model's name is host, namespace and model. The host is this mirror, so the name cannot also name the registry. */
        static Optional<String> registry(HttpRequest request) {
            return isClient(request) ? Optional.of(REGISTRY) : Optional.empty();
        }

        /** Ollama's registry has an incomplete API, and Ollama never requests a manifest by digest. So the request for a tag is relayed. */
        static ApiRequest adapt(HttpRequest request, ApiRequest api, QueryStringDecoder query) {
            if (isClient(request) && api.target() instanceof ApiRequest.Target.ByTag(ImageName tag)) {
                ListRequest relayed = new ListRequest(tag.repository(), "manifests/" + tag.reference(), query);
                return new ApiRequest(
                        new ApiRequest.Target.OfList(relayed), api.head(), new RequestedRange.Whole(), api.registry());
            }
            return api;
        }

        /** Ollama reads a blob only from the Location of its response, even of a 200, and sends another User-Agent there. */
        static HttpHeaders withLocation(HttpRequest request, BlobRequest blob, HttpHeaders headers) {
            if (isClient(request)
                    && blob.kind() == ContentKind.BLOB
                    && blob.source().orElse(null) instanceof Repository from) {
                headers.set(
                        HttpHeaderNames.LOCATION,
                        "/v2/" + from.registry() + "/" + from.path() + "/blobs/" + blob.digest());
            }
            return headers;
        }
    }
}
