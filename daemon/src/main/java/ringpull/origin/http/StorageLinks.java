package ringpull.origin.http;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.locks.ReentrantLock;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Caches;
import ringpull.origin.OriginException;
import ringpull.origin.http.HttpEndpoint.Purpose;

/**
 * Reads files through the signed URLs to which a hub or a registry redirects. Each redirect costs a round trip, and the hub counts it
 * against its rate limit. So a URL is reused until the storage refuses it, but only for the credentials that obtained it. Thread-safe.
 *
 * <p>A URL from another member is used only if the endpoint has redirected this node itself to the same site.
 */
public final class StorageLinks {
    private static final int LINKS_MAX = 4_096;
    private static final int SITES_MAX = 256;
    private static final int URL_CHARS_MAX = 4_000;

    private final Map<File, Link> links;
    private final Map<File, HttpUrl> offered;
    private final Set<Site> sites = Caches.set(SITES_MAX);

    /** Concurrent reads of a file, or the first reads from a site, wait for one redirect. */
    private final Map<Object, ReentrantLock> locks = Caches.map(LINKS_MAX);

    /**
     * @param path below the endpoint
     * @param token the hash of the client's Authorization header, or of an empty text if the node reads for itself
     */
    public record File(String path, Digest digest, Digest token) {
        public static File of(String path, Digest digest, Optional<String> authorization) {
            return new File(path, digest, Digest.of(authorization.orElse("").getBytes(StandardCharsets.UTF_8)));
        }
    }

    /** @param url empty if the endpoint serves the file itself */
    private record Link(String endpoint, Optional<HttpUrl> url) {}

    private record Site(String endpoint, String storage) {}

    /** Records where an endpoint redirects a request: the first URL on another site, or else the last one. Follows all. */
    public static final class Target implements HttpEndpoint.Arrival {
        private Optional<HttpUrl> url = Optional.empty();
        private boolean hasLeft;

        @Override
        public boolean isReached(HttpAnswer redirect, boolean here) {
            if (!hasLeft) {
                url = redirect.header("location").map(redirect::resolve);
                hasLeft = !here;
            }
            return false;
        }

        public Optional<HttpUrl> url() {
            return url;
        }
    }

    /** Sends a request to the endpoint, and follows its redirects. */
    public interface Redirected {
        EndpointAnswer send(String method, Map<String, String> headers, Purpose purpose, HttpEndpoint.Arrival arrival)
                throws OriginException, InterruptedException;
    }

    /** @param lifetime how long a URL is used at most */
    public StorageLinks(Duration lifetime, InstantSource clock) {
        links = Caches.map(LINKS_MAX, lifetime, clock);
        offered = Caches.map(LINKS_MAX, lifetime, clock);
    }

    /** Records a redirect that this node received. */
    public void keep(HttpEndpoint endpoint, File file, Optional<HttpUrl> url) {
        if (url.map(target -> text(target).isPresent()).orElse(true)) {
            links.put(file, new Link(endpoint.site(), url));
        }
        url.filter(target -> !target.site().equals(endpoint.site()))
                .ifPresent(target -> sites.add(new Site(endpoint.site(), target.site())));
    }

    /** Empty if the URL is too long to keep, or has a password. */
    public static Optional<String> text(HttpUrl url) {
        return Optional.of(url.site() + url.path() + url.query())
                .filter(text -> text.length() <= URL_CHARS_MAX && url.userInfo().isEmpty());
    }

    /** Records a redirect that another member received. */
    public void offer(File file, String url) {
        try {
            Optional.of(HttpUrl.parse(url))
                    .filter(parsed -> text(parsed).isPresent())
                    .ifPresent(parsed -> offered.put(file, parsed));
        } catch (IllegalArgumentException e) {
            offered.remove(file);
        }
    }

    /** Forgets the URLs of a blob whose download was wrong. Returns whether one came from another member. */
    public boolean markSuspect(Digest digest) {
        boolean hadOffer = offered.keySet().removeIf(file -> file.digest.equals(digest));
        links.keySet().removeIf(file -> file.digest.equals(digest));
        return hadOffer;
    }

    /** Forgets the URLs of all files whose paths begin with this text. */
    public void forget(String prefix) {
        links.keySet().removeIf(file -> file.path.startsWith(prefix));
    }

    /**
     * Reads from a known URL on another site, or else through the endpoint. Unlike {@link #get}, it never waits for another request's
     * redirect, because many registries send none.
     */
    public HttpContent.Get getAtOnce(HttpEndpoint endpoint, File file, Redirected ask) {
        return (method, headers, purpose) -> {
            Optional<EndpointAnswer> known = new Request(endpoint, file, method, headers, purpose).throughKnownLink();
            if (known.isPresent()) {
                return known.get();
            }
            Target target = new Target();
            EndpointAnswer reached =
                    ask.send(method, headers, purpose, (redirect, here) -> !here && target.isReached(redirect, false));
            if (target.url().isPresent() && (reached.answer().status() < 400 || isThrottled(reached))) {
                keep(endpoint, file, target.url());
            }
            return reached;
        };
    }

    /** @param own the headers of each request to the hub */
    public HttpContent.Get get(HttpEndpoint endpoint, File file, Map<String, String> own) {
        return (method, headers, purpose) -> {
            Map<String, String> all = new HashMap<>(own);
            all.putAll(headers);
            if (!method.equals("GET") || headers.containsKey("Range")) {
                return new Request(endpoint, file, method, all, purpose).send();
            }
            // The hub's storage refuses a very large file without a range, and an empty file has no range.
            Map<String, String> ranged = new HashMap<>(all);
            ranged.put("Range", "bytes=0-");
            EndpointAnswer reached = new Request(endpoint, file, method, ranged, purpose).send();
            if (reached.answer().status() != 416) {
                return reached;
            }
            reached.answer().discard();
            return new Request(endpoint, file, method, all, purpose).send();
        };
    }

    /** A storage that throttles or fails requests would do the same with a new URL. */
    private static boolean isThrottled(EndpointAnswer reached) {
        return reached.answer().status() == 429 || reached.answer().status() >= 500;
    }

    private final class Request {
        private final HttpEndpoint endpoint;
        private final File file;
        private final String method;
        private final Map<String, String> headers;
        private final Purpose purpose;

        Request(HttpEndpoint endpoint, File file, String method, Map<String, String> headers, Purpose purpose) {
            this.endpoint = endpoint;
            this.file = file;
            this.method = method;
            this.headers = headers;
            this.purpose = purpose;
        }

        EndpointAnswer send() throws OriginException, InterruptedException {
            Optional<EndpointAnswer> reached = throughKnownLink();
            if (reached.isPresent()) {
                return reached.get();
            }
            Object subject = Optional.ofNullable(offered.get(file))
                    .<Object>map(HttpUrl::site)
                    .orElse(file);
            ReentrantLock mine = new ReentrantLock();
            ReentrantLock lock = Objects.requireNonNullElse(locks.putIfAbsent(subject, mine), mine);
            lock.lockInterruptibly();
            try {
                if (link().isEmpty()) {
                    return throughHub();
                }
            } finally {
                lock.unlock();
            }
            reached = throughKnownLink();
            return reached.isPresent() ? reached.get() : throughHub();
        }

        private Optional<Link> link() {
            return Optional.ofNullable(links.get(file))
                    .filter(link -> link.endpoint.equals(endpoint.site()))
                    .or(() -> Optional.ofNullable(offered.get(file))
                            .filter(url -> sites.contains(new Site(endpoint.site(), url.site())))
                            .map(url -> new Link(endpoint.site(), Optional.of(url))));
        }

        /** Empty if there is no link, or it no longer works. */
        private Optional<EndpointAnswer> throughKnownLink() throws OriginException, InterruptedException {
            Optional<Link> link = link();
            if (link.isEmpty()) {
                return Optional.empty();
            }
            if (link.get().url.isEmpty()) {
                return Optional.of(throughHub());
            }
            HttpUrl url = link.get().url.get();
            boolean works = false;
            try {
                EndpointAnswer reached = endpoint.follow(url, method, file.path, headers, purpose);
                works = reached.answer().status() < 400
                        || reached.answer().status() == 416
                        || (isThrottled(reached) && link.get().equals(links.get(file)));
                if (!works) {
                    reached.answer().discard();
                }
                return works ? Optional.of(reached) : Optional.empty();
            } finally {
                if (!works) {
                    links.remove(file, link.get());
                    offered.remove(file);
                }
            }
        }

        private EndpointAnswer throughHub() throws OriginException, InterruptedException {
            Target target = new Target();
            EndpointAnswer reached = endpoint.send(method, file.path, headers, purpose, target);
            if (reached.answer().status() < 400 || (isThrottled(reached) && !reached.home())) {
                keep(endpoint, file, target.url());
            }
            return reached;
        }
    }
}
