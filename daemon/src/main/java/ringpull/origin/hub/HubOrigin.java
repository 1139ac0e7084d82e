package ringpull.origin.hub;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.URI;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import ringpull.blob.ByteRange;
import ringpull.blob.ContentKind;
import ringpull.blob.Digest;
import ringpull.blob.Repository;
import ringpull.origin.ClientContent;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.http.EndpointAnswer;
import ringpull.origin.http.Failover;
import ringpull.origin.http.HttpAnswer;
import ringpull.origin.http.HttpBody;
import ringpull.origin.http.HttpContent;
import ringpull.origin.http.HttpEndpoint;
import ringpull.origin.http.HttpEndpoint.Purpose;
import ringpull.origin.http.HttpPool;
import ringpull.origin.http.HttpPools;
import ringpull.origin.http.HttpUrl;
import ringpull.origin.http.InMemoryStream;
import ringpull.origin.http.Surroundings;
import ringpull.origin.hub.HubAnswer.HubFile;

/**
 * A model hub, as whoever has no token sees it, or as a client with a token does. A repository's path is a {@link HubPath}: what
 * it means is a {@link HubAnswer}, kept here as a manifest; the bytes of a file are a blob. Blocks. Thread-safe.
 */
public final class HubOrigin implements Origin, ClientContent {
    /** The one tag that a path has: what the hub says of it. */
    public static final String TAG = "now";

    private static final Pattern SHA256 = Pattern.compile("(?:W/)?\"?([0-9a-f]{64})\"?");
    private static final Pattern GIT_SHA1 = Pattern.compile("(?:W/)?\"?([0-9a-f]{40})\"?");

    /** What a client is told that asks by its own token: also where the bytes are, which it reads there itself. */
    private static final List<String> RELAYED = Stream.concat(
                    HubAnswer.HEADERS.stream(),
                    Stream.of(
                            "content-length",
                            "location",
                            "x-linked-etag",
                            "x-linked-size",
                            "ratelimit",
                            "retry-after",
                            "x-request-id",
                            "x-xet-access-token",
                            "x-xet-cas-url",
                            "x-xet-token-expiration"))
            .toList();

    /** More than a hub takes as a file that it does not keep in its storage. */
    private static final int RELAYED_BYTES_MAX = 16 << 20;

    /** A file of at most this size that was read to be named travels in the answer, and is not read again. */
    private static final int INLINE_BYTES_MAX = 512 << 10;

    private final HttpPools pools;
    private final Failover<HttpEndpoint> endpoints;

    /** The last endpoint, on connections of its own: slow uploads keep no loader waiting. */
    private final HttpEndpoint writable;

    private final HubPause pause;
    private final RecentAnswers recent = new RecentAnswers();

    /** @param urls in the order in which they are asked */
    public HubOrigin(List<URI> urls, Surroundings surroundings) {
        pools = new HttpPools("[hub]", surroundings);
        pause = new HubPause(surroundings.clock());
        writable = new HttpEndpoint(HttpUrl.of(urls.getLast()), pools.named(), true);
        HttpPool pool = pools.named();
        endpoints = new Failover<>(
                IntStream.range(0, urls.size())
                        .mapToObj(i -> new HttpEndpoint(HttpUrl.of(urls.get(i)), pool, i == urls.size() - 1))
                        .toList(),
                surroundings);
    }

    @Override
    public boolean serves(String registry) {
        return registry.equals(HubPath.REGISTRY);
    }

    /** What was said of a path that never changes its meaning; empty if that is not known any more. */
    public Optional<HubAnswer> known(HubPath path) {
        return path.isFixed() ? recent.find(path).filter(answer -> !answer.isRefusal()) : Optional.empty();
    }

    /** What another member was told, proven by its digest. */
    public void learn(HubPath path, HubAnswer answer) {
        HubPath fixed = answer.header("x-repo-commit").map(path::at).orElse(path);
        if (fixed.isFixed()) {
            recent.keep(fixed, answer);
        }
    }

    /** The hub has asked this node, or another member, for a pause; returns what is left of it. */
    public Duration pause(HubPath path, Duration retryAfter) {
        return pause.begin(path, retryAfter);
    }

    @Override
    public TagAnswer resolve(Repository repository, String tag) throws OriginException, InterruptedException {
        HubPath path = path(repository);
        Optional<HubAnswer> known = known(path);
        HubAnswer answer = known.isPresent() ? known.get() : ask(path);
        byte[] bytes = recent.keep(path, answer);
        return new TagAnswer(Digest.of(bytes), HubAnswer.MEDIA_TYPE, bytes.length);
    }

    private static HubPath path(Repository repository) throws OriginException.Malformed {
        return HubPath.of(repository).orElseThrow(() -> new OriginException.Malformed("no path of a model hub"));
    }

    /** Asks the hub itself, as somebody without a token. */
    public HubAnswer ask(HubPath path) throws OriginException, InterruptedException {
        pause.check(path);
        try {
            return endpoints.ask(endpoint -> path.isFile() ? file(endpoint, path) : page(endpoint, path));
        } catch (OriginException.Busy e) {
            pause.begin(path, e.retryAfter());
            throw e;
        }
    }

    /** Passes a write on. Whatever the hub says is the answer, a redirect too: the body cannot be sent again. */
    public HubReply write(HubWrite write) throws OriginException, InterruptedException {
        try (EndpointAnswer reached = writable.send(
                write.method(),
                write.path().text(),
                write.headers(),
                Optional.of(write.body()),
                Purpose.CONTENT,
                (_, _) -> true)) {
            HttpAnswer answer = reached.answer();
            Map<String, String> relayed = HubPages.headers(answer, RELAYED, writable::below);
            relayed.computeIfPresent(
                    "location",
                    (_, url) -> writable.below(url).map(path -> "/" + path).orElse(url));
            return new HubReply(
                    answer.status(), relayed, HubPages.withoutXet(answer.body(RELAYED_BYTES_MAX)), Optional.empty());
        }
    }

    private static EndpointAnswer read(
            HttpEndpoint endpoint,
            HubPath path,
            boolean head,
            Map<String, String> headers,
            HttpEndpoint.Arrival arrival)
            throws OriginException, InterruptedException {
        int query = path.text().indexOf('?');
        if (!path.isAskedByForm() || query < 0) {
            return endpoint.send(head ? "HEAD" : "GET", path.text(), headers, Purpose.ANSWER, arrival);
        }
        HttpBody form = HttpBody.form(path.text().substring(query + 1));
        return endpoint.send(
                "POST", path.text().substring(0, query), headers, Optional.of(form), Purpose.ANSWER, arrival);
    }

    /** Asks for one client, by its own token, and follows no redirect that leads away from the hub. */
    public HubReply relay(HubPath path, boolean head, Optional<String> authorization)
            throws OriginException, InterruptedException {
        Map<String, String> headers = authorization.map(HubOrigin::shown).orElse(Map.of());
        return endpoints.ask(endpoint -> {
            try (EndpointAnswer reached =
                    read(endpoint, path, head, headers, (redirect, here) -> !here || isLarge(redirect))) {
                checkWorks(reached);
                HttpAnswer answer = reached.answer();
                Optional<HubAnswer> file = path.isFile() && answer.status() < 400
                        ? large(endpoint, answer)
                                .filter(about -> about.repository(path).isPresent())
                        : Optional.empty();
                Map<String, String> relayed = HubPages.headers(answer, RELAYED, endpoint::below);
                boolean isRedirect = answer.status() >= 300 && answer.status() < 400;
                byte[] body = head || isRedirect || file.isPresent() ? new byte[0] : answer.body(RELAYED_BYTES_MAX);
                return new HubReply(answer.status(), relayed, path.isFile() ? body : HubPages.withoutXet(body), file);
            }
        });
    }

    private static Map<String, String> shown(String authorization) {
        return Map.of("Authorization", authorization);
    }

    private static HubAnswer page(HttpEndpoint endpoint, HubPath path) throws OriginException, InterruptedException {
        try (EndpointAnswer reached = read(endpoint, path, false, Map.of(), (_, _) -> false)) {
            checkWorks(reached);
            byte[] body = reached.answer().body(HubAnswer.BODY_BYTES_MAX);
            return answer(endpoint, reached.answer(), Optional.empty(), HubPages.withoutXet(body));
        }
    }

    /** A hub that cannot answer now says nothing of the path. */
    private static void checkWorks(EndpointAnswer reached) throws OriginException, InterruptedException {
        int status = reached.answer().status();
        if (status == 408 || status == 429 || status >= 500) {
            reached.answer().discard();
            throw reached.failure();
        }
    }

    private static HubAnswer answer(HttpEndpoint endpoint, HttpAnswer answer, Optional<HubFile> file, byte[] body)
            throws OriginException {
        try {
            return new HubAnswer(
                    file.isPresent() ? 200 : answer.status(),
                    HubPages.headers(answer, HubAnswer.HEADERS, endpoint::below),
                    file,
                    body);
        } catch (IllegalArgumentException e) {
            throw answer.malformed("an answer that no hub gives: " + e.getMessage());
        }
    }

    /** The hub names large files by their SHA-256, in the redirect to its storage. Others are read once, to name them so. */
    private static HubAnswer file(HttpEndpoint endpoint, HubPath path) throws OriginException, InterruptedException {
        try (EndpointAnswer reached =
                endpoint.send("HEAD", path.text(), Map.of(), Purpose.ANSWER, (redirect, _) -> isLarge(redirect))) {
            HttpAnswer head = reached.answer();
            checkWorks(reached);
            if (head.status() >= 400) {
                return answer(endpoint, head, Optional.empty(), new byte[0]);
            }
            Optional<HubAnswer> large = large(endpoint, head);
            if (large.isPresent()) {
                return large.get();
            }
            Optional<String> git = etag(head, "x-linked-etag", GIT_SHA1).or(() -> etag(head, "etag", GIT_SHA1));
            ByteArrayOutputStream inline = new ByteArrayOutputStream();
            HubFile file = hash(endpoint, path, git, inline);
            HubAnswer answer = answer(endpoint, head, Optional.of(file), inline.toByteArray());
            return git.isPresent() ? withEtag(answer, git.get()) : answer;
        }
    }

    private static boolean isLarge(HttpAnswer redirect) {
        return etag(redirect, "x-linked-etag", SHA256).isPresent();
    }

    /** What it says of a file, if it names it by its SHA-256. */
    private static Optional<HubAnswer> large(HttpEndpoint endpoint, HttpAnswer said) throws OriginException {
        Optional<String> sha256 = etag(said, "x-linked-etag", SHA256).or(() -> etag(said, "etag", SHA256));
        Optional<Long> size = size(said);
        if (sha256.isEmpty() || size.isEmpty()) {
            return Optional.empty();
        }
        HubFile file = hubFile(said, Digest.parse("sha256:" + sha256.get()), size.get());
        return Optional.of(withEtag(answer(endpoint, said, Optional.of(file), new byte[0]), sha256.get()));
    }

    private static HubFile hubFile(HttpAnswer said, Digest digest, long size) throws OriginException.Malformed {
        try {
            return new HubFile(digest, size);
        } catch (IllegalArgumentException e) {
            throw said.malformed("a size that the file cannot have: " + e.getMessage());
        }
    }

    private static Optional<String> etag(HttpAnswer answer, String header, Pattern form) {
        return answer.header(header).map(form::matcher).filter(Matcher::matches).map(match -> match.group(1));
    }

    private static Optional<Long> size(HttpAnswer head) throws OriginException {
        Optional<String> linked = head.header("x-linked-size");
        try {
            return linked.isPresent()
                    ? linked.map(Long::parseLong)
                    : head.status() < 300 ? head.length() : Optional.empty();
        } catch (NumberFormatException e) {
            throw head.malformed("an X-Linked-Size that is no number");
        }
    }

    private static HubAnswer withEtag(HubAnswer answer, String etag) {
        TreeMap<String, String> headers = new TreeMap<>(answer.headers());
        headers.put("etag", '"' + etag + '"');
        return new HubAnswer(answer.status(), headers, answer.file(), answer.body());
    }

    /**
     * @param git what the hub says that git calls the file: then it must be that
     * @param inline gets the bytes of a small file
     */
    private static HubFile hash(HttpEndpoint endpoint, HubPath path, Optional<String> git, ByteArrayOutputStream inline)
            throws OriginException, InterruptedException {
        try (OriginStream stream = content(endpoint, path, 0, Map.of())) {
            FileHash hash = new FileHash(stream.sizeBytes());
            ByteBuffer step = ByteBuffer.allocate(64 << 10);
            while (stream.read(step.clear()) >= 0) {
                if (stream.sizeBytes() <= INLINE_BYTES_MAX) {
                    inline.write(step.array(), 0, step.position());
                }
                hash.update(step.flip());
            }
            return hash.finish(git)
                    .orElseThrow(() -> new OriginException.Malformed(
                            stream.endpoint() + " sent something else than it says that " + path + " is"));
        } catch (IOException e) {
            throw new OriginException.Unreachable(endpoint.site() + " broke off: " + e.getMessage(), e);
        }
    }

    /** @param own headers of each request */
    private static OriginStream content(HttpEndpoint endpoint, HubPath path, long offset, Map<String, String> own)
            throws OriginException, InterruptedException {
        return HttpContent.open(get(endpoint, path, own), offset, OptionalLong.empty());
    }

    private static HttpContent.Get get(HttpEndpoint endpoint, HubPath path, Map<String, String> own) {
        return (method, headers, purpose) -> {
            Map<String, String> all = new TreeMap<>(own);
            all.putAll(headers);
            return endpoint.send(method, path.text(), all, purpose);
        };
    }

    @Override
    public OriginStream open(Repository repository, ContentKind kind, Digest digest, long offsetBytes)
            throws OriginException, InterruptedException {
        HubPath path = path(repository);
        if (kind == ContentKind.BLOB) {
            Optional<InMemoryStream> inline = inline(path, digest, offsetBytes);
            return inline.isPresent()
                    ? inline.get()
                    : endpoints.ask(endpoint -> content(endpoint, path, offsetBytes, Map.of()));
        }
        byte[] bytes = recent.find(path, digest)
                .orElseThrow(() -> new OriginException.NotFound("what the hub said of " + path + " is forgotten"));
        if (offsetBytes > bytes.length) {
            throw new OriginException.Malformed("there are fewer than " + offsetBytes + " bytes of " + digest);
        }
        return new InMemoryStream("the hub", true, Optional.of(HubAnswer.MEDIA_TYPE), bytes, (int) offsetBytes);
    }

    @Override
    public OriginStream openRun(Repository repository, Digest digest, ByteRange run)
            throws OriginException, InterruptedException {
        HubPath path = path(repository);
        Optional<InMemoryStream> inline = inline(path, digest, run.offset());
        return inline.isPresent() ? inline.get().upTo(run.end()) : openRun(path, run, Map.of());
    }

    /** A small file that came with the answer about it. */
    private Optional<InMemoryStream> inline(HubPath path, Digest digest, long offset) {
        return recent.find(path)
                .filter(answer -> answer.file().isPresent()
                        && offset <= answer.body().length
                        && Digest.of(answer.body()).equals(digest))
                .map(answer -> new InMemoryStream(
                        "the hub",
                        true,
                        answer.header("content-type").map(type -> type.replaceFirst(";.*", "")),
                        answer.body(),
                        (int) offset));
    }

    private OriginStream openRun(HubPath path, ByteRange run, Map<String, String> own)
            throws OriginException, InterruptedException {
        return endpoints.once(
                _ -> false, endpoint -> HttpContent.openRun(get(endpoint, path, own), run, OptionalLong.empty()));
    }

    @Override
    public OriginStream open(
            Repository repository, ContentKind kind, Digest digest, long offsetBytes, String authorization)
            throws OriginException, InterruptedException {
        HubPath path = path(repository);
        return endpoints.ask(endpoint -> content(endpoint, path, offsetBytes, shown(authorization)));
    }

    @Override
    public OriginStream openRun(
            Repository repository, ContentKind kind, Digest digest, ByteRange run, String authorization)
            throws OriginException, InterruptedException {
        return openRun(path(repository), run, shown(authorization));
    }

    @Override
    public void close() {
        pools.close();
    }
}
