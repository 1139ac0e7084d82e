package ringpull.origin.url;

import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiFunction;
import java.util.function.Predicate;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Source;
import ringpull.core.limits.Caches;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.http.HttpEnvironment;
import ringpull.origin.http.HttpPool;
import ringpull.origin.http.HttpUrl;
import ringpull.origin.http.Reach;

/**
 * The origin for URLs that a user on this host has supplied. Members refer to such a file by a hash of its URL, so a
 * member cannot make another one request a URL, and the secrets in a signed URL stay on this node. Calls block.
 * Thread-safe.
 */
public final class UrlOrigin implements Origin {

    /** Only the most recent URLs are kept. A repeated request registers its URL again. */
    private static final int FILES_MAX = 10_000;

    private final BiFunction<String, Reach, HttpPool> pools;
    private final HttpEnvironment httpEnvironment;
    private final boolean keepsPrivate;
    private final Map<Source, RemoteFile.Opener> files = Caches.map(FILES_MAX);

    /** Kept apart from the URLs, so that neither evicts the other. */
    private final Map<Source, RemoteFile.Opener> registered = new ConcurrentHashMap<>();

    /** An origin whose files are all public. */
    public UrlOrigin(BiFunction<String, Reach, HttpPool> pools, HttpEnvironment httpEnvironment) {
        this(pools, httpEnvironment, false);
    }

    /**
     * @param pools returns the connection pool for a host and port, with this reach unless the host is configured; the caller closes the pools
     * @param keepsPrivate whether a file is private if its URL may have a credential: a user or a query
     */
    public UrlOrigin(BiFunction<String, Reach, HttpPool> pools, HttpEnvironment httpEnvironment, boolean keepsPrivate) {
        this.keepsPrivate = keepsPrivate;
        this.pools = pools;
        this.httpEnvironment = httpEnvironment;
    }

    /**
     * Returns the file at a URL, without a request. The caller closes it.
     *
     * @param reach applies if the host is not configured
     * @param renewal present if the URL can be signed again
     * @throws IllegalArgumentException if the URL is invalid
     */
    public WebFile file(FileLink link, Reach reach, Optional<WebFile.Renewal> renewal) {
        String text = link.url();
        boolean isPrivate = isPrivate(link);
        HttpUrl url = HttpUrl.typed(text);
        // Two commands can have the same URL, and each renews it for its own pull only.
        String key = renewal.isPresent() || link.isPrivate() ? text + "#" + UUID.randomUUID() : text;
        // Credentials that appear later must not fill a public file.
        Predicate<FileLink> mayReplace = next -> isPrivate || !isPrivate(next);
        UrlRequests requests =
                new UrlRequests(link, pools.apply(url.hostAndPort(), reach), httpEnvironment, renewal, mayReplace);
        return new WebFile(
                key,
                isPrivate,
                requests,
                renewal.isPresent() ? Instant.MAX : UrlExpiry.of(url),
                httpEnvironment.clock(),
                (name, reader) -> {
                    files.put(name, reader);
                    httpEnvironment.pauses().identify(name, requests.kind());
                });
    }

    private boolean isPrivate(FileLink link) {
        HttpUrl url = HttpUrl.typed(link.url());
        return link.isPrivate()
                || (keepsPrivate && !(url.userInfo().isEmpty() && url.query().isEmpty()));
    }

    /** Returns the name under which this node reads a file of a server that is no web server, until {@link #unregister}. */
    public Source register(String server, String key, RemoteFile.Opener file) {
        Source name = UrlNames.source(server, key);
        registered.put(name, file);
        return name;
    }

    public void unregister(Source name) {
        registered.remove(name);
    }

    private RemoteFile.Opener reader(Source name) throws OriginException.NotFound {
        RemoteFile.Opener file = registered.getOrDefault(name, files.get(name));
        if (file == null) {
            throw new OriginException.NotFound("this node does not know the URL");
        }
        return file;
    }

    @Override
    public TagAnswer resolve(Source source, String tag) throws OriginException {
        throw new OriginException.NotFound("a URL has no tags");
    }

    @Override
    public OriginStream open(Source source, ContentKind kind, Digest digest, long offsetBytes)
            throws OriginException, InterruptedException {
        return reader(source).open(offsetBytes);
    }

    @Override
    public OriginStream openRun(Source source, Digest digest, ByteRange run)
            throws OriginException, InterruptedException {
        return reader(source).openRun(run);
    }

    @Override
    public void close() {}
}
