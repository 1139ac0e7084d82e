package ringpull.origin;

import java.util.Optional;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.OriginPause;
import ringpull.core.blob.OriginPause.Requests;
import ringpull.core.blob.Source;
import ringpull.core.text.SafeText;

/**
 * A request, as {@link Pauses} sees it.
 *
 * @param key its item and group; only a URL's key has a credential already
 * @param authorization a client's header, which may be empty; absent if the node uses its own credentials
 */
public record RequestKind(Source source, OriginPause.Key key, Optional<String> authorization) {
    private static final int NAME_CHARS_MAX = 1_200;

    /** A lookup of a tag, a digest or a list. Registries do not count these as pulls. For the hub, the source is the path. */
    public static RequestKind lookup(Source source, String reference) {
        return Grant.origin(source) instanceof Source.Hub(String path)
                ? ofHub(path).with(authorization(source))
                : of(source, Requests.LOOKUPS, Grant.origin(source).wireName(), reference);
    }

    /** A request to the hub itself, which has one rate limit for files and one for its API. */
    public static RequestKind ofHub(String path) {
        boolean isFile = !path.startsWith("api/") && path.contains("/resolve/");
        return of(Source.RING_ONLY, isFile ? Requests.HUB_FILES : Requests.HUB_API, "", path);
    }

    /** A download. The source of a URL is only a hash, which {@link Pauses#identify} explains. */
    public static RequestKind content(Source source, ContentKind kind, Digest digest) {
        return Grant.origin(source) instanceof Source.Hub(String path)
                ? ofHubContent(path).with(authorization(source))
                : of(
                        source,
                        kind == ContentKind.MANIFEST ? Requests.MANIFESTS : Requests.BLOBS,
                        Grant.origin(source).wireName(),
                        digest.toString());
    }

    /** The download of a model's file, from the hub or its storage. */
    public static RequestKind ofHubContent(String path) {
        return of(Source.RING_ONLY, Requests.HUB_CONTENT, path.replaceFirst("/resolve/.*", ""), path);
    }

    /**
     * A request to a web server or a bucket. Members learn the server, and only hashes of the rest.
     *
     * @param credential is equal for all requests that the server attributes to one caller
     */
    public static RequestKind ofWeb(String server, String path, String credential) {
        return new RequestKind(
                Source.RING_ONLY,
                new OriginPause.Key(Requests.WEB, server, Pauses.hash(path), Pauses.hash(credential)),
                Optional.empty());
    }

    private static RequestKind of(Source source, Requests requests, String group, String item) {
        // An empty item would mean the whole group.
        return new RequestKind(
                source,
                new OriginPause.Key(requests, brief(group), item.isEmpty() ? "/" : brief(item), ""),
                authorization(source));
    }

    private static String brief(String name) {
        return SafeText.shorten(name, NAME_CHARS_MAX, "…");
    }

    private static Optional<String> authorization(Source source) {
        return source instanceof Grant grant ? Optional.of(grant.authorization()) : Optional.empty();
    }

    /** Returns the same kind with a client's Authorization header, if there is one. */
    public RequestKind with(Optional<String> header) {
        return new RequestKind(source, key, header);
    }

    public boolean isLookup() {
        return key.requests() == Requests.LOOKUPS || key.requests().countAtHub();
    }

    /** Whether other members may learn of this request's pause. A client's credentials stay on its node. */
    boolean isShared() {
        return authorization.orElse("").isEmpty();
    }

    @Override
    public String toString() {
        return key.toString(); // without the credentials
    }
}
