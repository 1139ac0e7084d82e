package ringpull.origin.hub;

import java.net.URI;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;
import java.util.stream.Stream;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.Source;
import ringpull.core.limits.Caches;
import ringpull.core.limits.Wait;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.RequestKind;
import ringpull.origin.http.EndpointAnswer;
import ringpull.origin.http.Failover;
import ringpull.origin.http.HttpContent;
import ringpull.origin.http.HttpEndpoint;
import ringpull.origin.http.HttpEnvironment;
import ringpull.origin.http.HttpPool;
import ringpull.origin.http.HttpPools;
import ringpull.origin.http.HttpUrl;
import ringpull.origin.http.InMemoryStream;
import ringpull.origin.http.StorageLinks;

/**
 * The client of a model hub, for anonymous requests and for requests with a client's token. A {@link HubPath}
 * resolves to a {@link HubAnswer}, which is cached here as a manifest. A file's content is a blob.
 * Blocks. Thread-safe.
 */
public final class HubOrigin implements Origin {
    /** The only tag of a path. It resolves to the hub's current answer. */
    public static final String TAG = "now";

    private static final int HASHED_MAX = 16_384;

    /** The lifetime of the hub's signatures. */
    private static final Duration LINKS_LAST = Duration.ofHours(1);

    /** When each file was last downloaded to compute its digest. */
    private final Map<Digest, Long> hashedNanos = Caches.map(HASHED_MAX);

    private final HttpPools pools;
    private final HttpEnvironment httpEnvironment;
    private final AnonymousAccess access;
    private final Keeper keeper;

    private final RecentAnswers recent;
    private final StorageLinks links;
    private final GitFiles gitFiles;
    private volatile Servers servers;

    /** @param patient has a pool of its own, which the timeouts of other requests do not mark as silent */
    private record Servers(
            List<URI> urls,
            String site,
            Failover<HttpEndpoint> endpoints,
            Failover<HttpEndpoint> patient,
            HubRelay relay) {}

    /** Stores the answers that paths resolve to, and the files that were downloaded to compute their digests. */
    public interface Keeper {
        Keeper NONE = (_, _, _, _) -> {};

        /** A failure is not reported: the blob is then downloaded when it is needed. */
        void keep(Digest digest, ByteBuffer content, String mediaType, Source source);
    }

    /** @param urls in the order in which they are asked */
    public HubOrigin(List<URI> urls, HttpEnvironment httpEnvironment, AnonymousAccess access, Keeper keeper) {
        recent = new RecentAnswers(httpEnvironment.clock());
        links = new StorageLinks(LINKS_LAST, httpEnvironment.clock());
        gitFiles = new GitFiles(
                (digest, content, mediaType, source) -> {
                    keeper.keep(digest, content, mediaType, source);
                    hashedNanos.put(digest, System.nanoTime());
                },
                recent::keep,
                httpEnvironment);
        this.access = access;
        this.keeper = keeper;
        this.httpEnvironment = httpEnvironment;
        pools = new HttpPools("[hub]", httpEnvironment);

        servers = servers(urls);
    }

    /** Returns an action that replaces the endpoints. Running requests finish with the previous ones. */
    public Runnable prepare(List<URI> urls) {
        if (urls.equals(servers.urls)) {
            return () -> {};
        }
        Servers next = servers(urls);
        return () -> {
            servers = next;
            pools.closeIdle();
        };
    }

    private Servers servers(List<URI> urls) {
        HttpUrl last = HttpUrl.of(urls.getLast());
        Failover<HttpEndpoint> heads = endpoints(urls, pools.named(), httpEnvironment);
        Failover<HttpEndpoint> bodies = endpoints(urls, pools.relaying(), httpEnvironment);
        HttpEndpoint writable = new HttpEndpoint(last, pools.relaying());
        return new Servers(
                urls,
                last.site(),
                heads,
                endpoints(urls, pools.relaying(), httpEnvironment),
                new HubRelay(heads, bodies, writable, links));
    }

    private static Failover<HttpEndpoint> endpoints(List<URI> urls, HttpPool pool, HttpEnvironment httpEnvironment) {
        return new Failover<>(
                urls.stream()
                        .map(url -> new HttpEndpoint(HttpUrl.of(url), pool))
                        .toList(),
                httpEnvironment);
    }

    /** Returns the cached answer for a path at a commit; empty if there is none, or if the hub now refuses the path. */
    public Optional<HubAnswer> known(HubPath path) {
        return path.isFixed() && !access.isRefused(path)
                ? recent.findCurrent(path)
                        .or(() ->
                                recent.find(path).filter(answer -> answer.file().isPresent()))
                        .filter(HubAnswer::isCacheable)
                : Optional.empty();
    }

    /** Returns the hub's address if this node has downloaded the file for its digest since that {@link System#nanoTime}. */
    public Optional<String> hashedSince(Digest file, long startNanos) {
        return Optional.ofNullable(hashedNanos.get(file))
                .filter(nanos -> nanos - startNanos >= 0)
                .map(_ -> servers.site);
    }

    /** Caches an answer under its commit. An answer from another member must have been verified by its digest. */
    public void learn(HubPath path, HubAnswer answer) {
        HubPath fixed = answer.fixed(path);
        if (fixed.isFixed() && (answer.isCacheable() || answer.isRefusal())) {
            recent.keep(fixed, answer);
        }
        answer.location().ifPresent(url -> links.offer(file(fixed, answer, Optional.empty()), url));
    }

    private static StorageLinks.File file(HubPath path, HubAnswer answer, Optional<String> authorization) {
        return StorageLinks.File.of(path.text(), answer.file().orElseThrow().digest(), authorization);
    }

    /** Returns the remaining time for which the hub limits this node's anonymous requests for a path, or its download. */
    public Duration pause(HubPath path) {
        return Stream.of(RequestKind.ofHub(path.text()), RequestKind.ofHubContent(path.text()))
                .flatMap(kind -> httpEnvironment.pauses().current(kind).stream())
                .filter(OriginException.Busy.class::isInstance)
                .map(OriginException::retryAfter)
                .max(Comparator.naturalOrder())
                .orElse(Duration.ZERO);
    }

    @Override
    public TagAnswer resolve(Source source, String tag) throws OriginException, InterruptedException {
        HubPath path = path(source);
        Optional<HubAnswer> known = known(path);
        HubAnswer answer;
        try {
            answer = known.isPresent() && recent.findCurrent(path).isPresent() ? known.get() : ask(path);
        } catch (OriginException.Busy | OriginException.Unreachable e) {
            answer = known.orElseThrow(() -> e); // only its signed URL was to be renewed
        }
        // A download that has finished meanwhile has cached the real answer.
        if (answer.isHashing()) {
            answer = recent.find(path)
                    .filter(found -> path.isFixed() && found.isCacheable())
                    .orElse(answer);
        }
        RecentAnswers.Document document = recent.keep(path, answer);
        // Only this node has the document, so a download would first ask the home of its digest in vain.
        keeper.keep(document.digest(), ByteBuffer.wrap(document.bytes()), HubAnswer.MEDIA_TYPE, source);
        return new TagAnswer(document.digest(), HubAnswer.MEDIA_TYPE, document.bytes().length);
    }

    private static HubPath path(Source source) throws OriginException.Malformed {
        return HubPath.of(source instanceof Grant grant ? grant.from() : source)
                .orElseThrow(() -> new OriginException.Malformed("not a valid model hub path"));
    }

    /** Queries the hub without a token, bypassing the cache. */
    public HubAnswer ask(HubPath path) throws OriginException, InterruptedException {
        HubAnswer answer = path.isFile()
                ? askFile(path)
                : askEach(path, endpoint -> HubQueries.page(endpoint, path), page -> page);
        access.record(path, answer.hubStatus(), answer.headers());
        HubPath fixed = answer.fixed(path);
        if (fixed.isFixed() && (answer.isCacheable() || answer.isRefusal())) {
            recent.keep(fixed, answer);
        }
        return answer;
    }

    /** A mirror that does not have a revision yet leaves the answer to the endpoints after it. */
    private <T> T askEach(HubPath path, Failover.EndpointCall<HttpEndpoint, T> call, Function<T, HubAnswer> answer)
            throws OriginException, InterruptedException {
        List<T> missing = new CopyOnWriteArrayList<>();
        try {
            return servers.endpoints.ask(RequestKind.ofHub(path.text()), endpoint -> {
                T result = call.at(endpoint);
                if (answer.apply(result).header("x-error-code").equals(Optional.of("RevisionNotFound"))) {
                    missing.add(result);
                    throw new OriginException.NotFound("no such revision");
                }
                return result;
            });
        } catch (OriginException.NotFound e) {
            return missing.stream().findFirst().orElseThrow(() -> e);
        }
    }

    private HubAnswer askFile(HubPath path) throws OriginException, InterruptedException {
        Optional<HubAnswer> running =
                path.isFixed() && !access.isRefused(path) ? gitFiles.join(path) : Optional.empty();
        if (running.isPresent()) {
            return running.get();
        }
        FileHead head = askEach(path, endpoint -> FileHead.ask(endpoint, path, Map.of()), FileHead::answer);
        HubAnswer answer = head.answer();
        if (answer.status() >= 400) {
            return answer;
        }
        HubPath fixed = answer.fixed(path);
        if (!head.needsHash()) {
            links.keep(head.endpoint(), file(fixed, answer, Optional.empty()), head.url());
        }
        // The same answer is the same blob, and needs no second download.
        Optional<HubAnswer> same = recent.findCurrent(fixed)
                .filter(known -> known.isCacheable() && known.status() != 404)
                .filter(known -> fixed.isFixed()
                        ? head.needsHash() || known.file().equals(answer.file())
                        : answer.etag().isPresent() && known.etag().equals(answer.etag()));
        if (same.isPresent()) {
            return same.get();
        }
        return head.needsHash()
                ? gitFiles.hash(fixed, head)
                : head.url()
                        .flatMap(StorageLinks::text)
                        .map(answer::withLocation)
                        .orElse(answer);
    }

    /** Asks for a file with a client's token, and downloads it if the hub states no digest. Nothing is cached or shared. */
    public HubAnswer describe(HubPath path, String authorization) throws OriginException, InterruptedException {
        Map<String, String> own = Map.of("Authorization", authorization);
        return servers.endpoints.ask(RequestKind.ofHub(path.text()).with(Optional.of(authorization)), endpoint -> {
            FileHead head = FileHead.ask(endpoint, path, own);
            return head.needsHash()
                    ? GitFiles.download(path, head, own, Keeper.NONE).withoutContent()
                    : head.answer();
        });
    }

    /**
     * Waits for a cache that answers for a file only when it has downloaded all of it. Only an interrupt limits the time.
     *
     * @return false if the hub fails, or does not answer other requests either
     */
    public boolean awaitFile(HubRead read) throws InterruptedException {
        Failover<HttpEndpoint> patient = servers.patient;
        Map<String, String> own = read.authorization()
                .map(token -> Map.of("Authorization", token))
                .orElse(Map.of());
        while (patient.isReachable()) {
            long startNanos = System.nanoTime();
            try {
                return patient.once(read.kind(), _ -> false, endpoint -> {
                    try (EndpointAnswer reached = endpoint.send(
                            "HEAD", read.path().text(), own, HttpEndpoint.Purpose.CONTENT, FileHead::isLarge)) {
                        HubQueries.checkWorks(reached);
                        return true;
                    }
                });
            } catch (OriginException e) {
                if (System.nanoTime() - startNanos < httpEnvironment.timeouts().nanos(Wait.ORIGIN_CONTENT)) {
                    return false;
                }
            }
        }
        return false;
    }

    /** Forwards a client's write. The caller closes the reply. */
    public HubReply write(HubWrite write) throws OriginException, InterruptedException {
        return servers.relay.write(write);
    }

    /** Forwards a client's read. The caller closes the reply. */
    public HubReply relay(HubRead read) throws OriginException, InterruptedException {
        HubReply reply = servers.relay.read(read);
        if (read.authorization().isEmpty()) {
            access.record(read.path(), reply.file().isPresent() ? 200 : reply.status(), reply.headers());
        }
        return reply;
    }

    private HttpContent.Get get(HttpEndpoint endpoint, Source source, HubPath path, Digest digest) {
        Optional<String> authorization =
                source instanceof Grant grant ? Optional.of(grant.authorization()) : Optional.empty();
        if (authorization.isEmpty() && access.isRefused(path)) {
            links.markSuspect(digest); // a signed URL outlasts the access to its repository
        }
        return links.get(
                endpoint,
                StorageLinks.File.of(path.text(), digest, authorization),
                authorization.map(token -> Map.of("Authorization", token)).orElse(Map.of()));
    }

    @Override
    public OriginStream open(Source source, ContentKind kind, Digest digest, long offsetBytes)
            throws OriginException, InterruptedException {
        HubPath path = path(source);
        Failover.EndpointCall<HttpEndpoint, OriginStream> call =
                endpoint -> HttpContent.open(get(endpoint, source, path, digest), offsetBytes, OptionalLong.empty());
        Download content = () -> servers.endpoints.ask(RequestKind.content(source, ContentKind.BLOB, digest), call);
        if (source instanceof Grant) {
            return content.open();
        }
        if (kind == ContentKind.BLOB) {
            Optional<InMemoryStream> inline = inline(path, digest, offsetBytes);
            return inline.isPresent() ? inline.get() : download(path, content);
        }
        byte[] bytes = recent.find(path, digest)
                .orElseThrow(
                        () -> new OriginException.NotFound("the hub's answer for " + path + " is no longer cached"));
        if (offsetBytes > bytes.length) {
            throw new OriginException.Malformed("there are fewer than " + offsetBytes + " bytes of " + digest);
        }
        return new InMemoryStream(servers.site, true, Optional.of(HubAnswer.MEDIA_TYPE), bytes, (int) offsetBytes);
    }

    @Override
    public OriginStream openRun(Source source, Digest digest, ByteRange run)
            throws OriginException, InterruptedException {
        HubPath path = path(source);
        Download content = () -> servers.endpoints.once(
                RequestKind.content(source, ContentKind.BLOB, digest),
                _ -> false,
                endpoint -> HttpContent.openRun(get(endpoint, source, path, digest), run, OptionalLong.empty()));
        if (source instanceof Grant) {
            return content.open();
        }
        Optional<InMemoryStream> inline = inline(path, digest, run.offset());
        return inline.isPresent() ? inline.get().upTo(run.end()) : download(path, content);
    }

    /** Asks the hub itself: a download could be answered from the cache of small files. */
    @Override
    public void probe(Source source, ContentKind kind, Digest digest) throws OriginException, InterruptedException {
        HubPath path = path(source);
        HubAnswer answer = ask(path);
        if (answer.isRefusal()) {
            throw new OriginException.Denied("the hub answered " + answer.status() + " for " + path);
        }
        if (answer.isHashing()) {
            throw new OriginException.Unreachable("the digest of " + path + " is not known yet");
        }
        if (answer.isOverQuota()) {
            throw new OriginException.Unreachable("the hub answered 402 (download quota exceeded) for " + path);
        }
        if (answer.file().filter(file -> file.digest().equals(digest)).isEmpty()) {
            throw new OriginException.NotFound(path + " is not " + digest);
        }
    }

    private interface Download {
        OriginStream open() throws OriginException, InterruptedException;
    }

    /** A denial may come from the hub's storage, or from an expired signature. Only the hub's own answer withdraws a repository. */
    private OriginStream download(HubPath path, Download download) throws OriginException, InterruptedException {
        try {
            return download.open();
        } catch (OriginException.Denied | OriginException.NotFound | OriginException.Malformed e) {
            try {
                HubAnswer answer = ask(path);
                if (answer.isOverQuota()) {
                    recent.keep(path, answer); // replaces the cached success, so that clients' tokens are tried
                }
            } catch (OriginException unanswered) {
                e.addSuppressed(unanswered);
            }
            throw e;
        }
    }

    /** Returns the content of a small file from its cached answer. */
    private Optional<InMemoryStream> inline(HubPath path, Digest digest, long offset) {
        return recent.find(path)
                .filter(answer -> answer.file().isPresent()
                        && offset <= answer.body().length
                        && Digest.of(answer.body()).equals(digest))
                .map(answer -> new InMemoryStream(
                        servers.site,
                        true,
                        answer.header("content-type").map(type -> type.replaceFirst(";.*", "")),
                        answer.body(),
                        (int) offset));
    }

    @Override
    public boolean markSuspect(Source source, Digest digest) {
        return links.markSuspect(digest);
    }

    @Override
    public boolean isReachable(Source source) throws InterruptedException {
        return servers.endpoints.isReachable();
    }

    @Override
    public void close() {
        gitFiles.close();
        pools.close();
    }
}
