package ringpull.origin;

import java.util.Optional;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.Source;

/**
 * The requests that one failure pauses. A pause covers a whole group, such as the blobs of a repository, only if no client could have
 * provoked it with a name of its choice. Otherwise it covers one item.
 *
 * @param group describes similar requests, for messages
 * @param item describes this request
 * @param digest the content that is requested by its digest; its failure pauses the group only if a manifest or a tag names it
 * @param authorization a client's header, which may be empty; absent if the node uses its own credentials
 */
public record RequestKind(
        Source source, String group, String item, Optional<Digest> digest, Optional<String> authorization) {
    private static final String HUB_FILES = "requests for the hub's files";
    private static final String HUB_API = "requests to the hub's API";

    /** A lookup of a tag, a digest or a list. Registries do not count these as pulls. For the hub, the source is the path. */
    public static RequestKind lookup(Source source, String reference) {
        if (Grant.origin(source) instanceof Source.Hub(String path)) {
            return ofHub(path).as(source);
        }
        String name = Grant.origin(source).wireName();
        return new RequestKind(
                        source,
                        "lookups in " + name,
                        "lookups of " + name + ":" + reference,
                        Optional.empty(),
                        Optional.empty())
                .as(source);
    }

    /** A request to the hub itself, which has one rate limit for files and one for its API. */
    public static RequestKind ofHub(String path) {
        boolean isFile = !path.startsWith("api/") && path.contains("/resolve/");
        return new RequestKind(
                Source.RING_ONLY,
                isFile ? HUB_FILES : HUB_API,
                "requests for " + path + " to the hub",
                Optional.empty(),
                Optional.empty());
    }

    /** A download. */
    public static RequestKind content(Source source, ContentKind kind, Digest digest) {
        return switch (Grant.origin(source)) {
            case Source.Hub(String path) ->
                whole(source, "downloads of hf://" + path.replaceFirst("/resolve/.*", ""))
                        .as(source);
            case Source.Url url -> ofWeb(url);
            case Source other ->
                new RequestKind(
                                source,
                                (kind == ContentKind.MANIFEST
                                                ? "downloads of manifests from "
                                                : "downloads of blobs from ")
                                        + other.wireName(),
                                "downloads of " + other.wireName() + "@" + digest,
                                Optional.of(digest),
                                Optional.empty())
                        .as(source);
        };
    }

    /** Any request to the server of this URL. */
    public static RequestKind ofWeb(Source url) {
        return whole(url, "requests to the web server " + url.server().replaceFirst("\\..*", ""));
    }

    private static RequestKind whole(Source source, String group) {
        return new RequestKind(source, group, group, Optional.empty(), Optional.empty());
    }

    private RequestKind as(Source from) {
        return from instanceof Grant grant ? with(Optional.of(grant.authorization())) : this;
    }

    /** Returns the same kind with a client's Authorization header, if there is one. */
    public RequestKind with(Optional<String> header) {
        return new RequestKind(source, group, item, digest, header);
    }

    /** Whether other members may learn of this request's pause. A client's credentials stay on its node. */
    boolean isShared() {
        return authorization.orElse("").isEmpty();
    }

    /** Whether this is a rate limit of the hub. It states its end exactly, and a probe would count against it. */
    static boolean isHubLimit(String key) {
        return key.startsWith(HUB_FILES) || key.startsWith(HUB_API);
    }

    /** Whether members must not see the request's path. */
    boolean isSecret() {
        return source instanceof Source.Url;
    }

    @Override
    public String toString() {
        return item; // without the credentials
    }
}
