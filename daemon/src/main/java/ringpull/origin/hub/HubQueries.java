package ringpull.origin.hub;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.core.blob.Digest;
import ringpull.core.limits.MemoryBudget;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.http.EndpointAnswer;
import ringpull.origin.http.HttpAnswer;
import ringpull.origin.http.HttpBody;
import ringpull.origin.http.HttpContent;
import ringpull.origin.http.HttpEndpoint;
import ringpull.origin.http.HttpEndpoint.Purpose;
import ringpull.origin.hub.HubAnswer.HubFile;

/** Requests to one endpoint of a hub, and what their responses say about a path. Blocks. */
final class HubQueries {
    private static final Pattern SHA256 = Pattern.compile("(?:W/)?\"?([0-9a-f]{64})\"?");
    private static final Pattern GIT_SHA1 = Pattern.compile("(?:W/)?\"?([0-9a-f]{40})\"?");

    /** A file up to this size that was downloaded for hashing is included in the answer, and is not downloaded again. */
    private static final int INLINE_BYTES_MAX = 512 << 10;

    /** Answers are read once for all clients, outside any request's share. The limit leaves the rest of the budget to others. */
    private static final MemoryBudget MEMORY = MemoryBudget.PROCESS.share(0.25);

    private static final Duration MEMORY_TIMEOUT = Duration.ofSeconds(4);

    private HubQueries() {}

    static EndpointAnswer send(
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

    /** Requests a path without a token. */
    static HubAnswer ask(HttpEndpoint endpoint, HubPath path) throws OriginException, InterruptedException {
        return path.isFile() ? file(endpoint, path) : page(endpoint, path);
    }

    private static HubAnswer page(HttpEndpoint endpoint, HubPath path) throws OriginException, InterruptedException {
        try (EndpointAnswer reached = send(endpoint, path, false, Map.of(), (_, _) -> false)) {
            checkWorks(reached);
            Optional<byte[]> body = reached.answer().body(HubAnswer.BODY_BYTES_MAX, MEMORY);
            if (body.isEmpty()) {
                return reached.answer().status() == 200
                        ? HubAnswer.TOO_LARGE
                        : answer(reached, Optional.empty(), new byte[0]);
            }
            HubPages.checkComplete(reached.answer(), body.get());
            return answer(reached, Optional.empty(), XetFilter.apply(body.get()));
        }
    }

    /** Throws on a timeout, rate limit or server error, because such a response says nothing about the path. */
    static void checkWorks(EndpointAnswer reached) throws OriginException, InterruptedException {
        int status = reached.answer().status();
        if (status == 408 || status == 429 || status >= 500) {
            reached.answer().discard();
            throw reached.failure();
        }
    }

    private static HubAnswer answer(EndpointAnswer reached, Optional<HubFile> file, byte[] body)
            throws OriginException {
        HttpAnswer answer = reached.answer();
        try {
            return new HubAnswer(
                    file.isPresent() ? 200 : answer.status(), HubPages.headers(reached, HubAnswer.HEADERS), file, body);
        } catch (IllegalArgumentException e) {
            throw answer.malformed("an invalid response: " + e.getMessage());
        }
    }

    /**
     * The hub states the SHA-256 of a large file in the redirect to its storage. Other files are downloaded once and
     * hashed.
     */
    private static HubAnswer file(HttpEndpoint endpoint, HubPath path) throws OriginException, InterruptedException {
        try (EndpointAnswer reached =
                endpoint.send("HEAD", path.text(), Map.of(), Purpose.ANSWER, (redirect, _) -> isLarge(redirect))) {
            HttpAnswer head = reached.answer();
            checkWorks(reached);
            if (head.status() >= 400) {
                return answer(reached, Optional.empty(), new byte[0]);
            }
            Optional<HubAnswer> large = large(reached);
            if (large.isPresent()) {
                return large.get();
            }
            Optional<String> git = etag(head, "x-linked-etag", GIT_SHA1).or(() -> etag(head, "etag", GIT_SHA1));
            HubAnswer answer = hash(reached, path, git);
            return git.isPresent() ? withEtag(answer, git.get()) : answer;
        }
    }

    static boolean isLarge(HttpAnswer redirect) {
        return etag(redirect, "x-linked-etag", SHA256).isPresent();
    }

    /** Returns the answer for a file, if the response states its SHA-256 and size. */
    static Optional<HubAnswer> large(EndpointAnswer reached) throws OriginException {
        HttpAnswer said = reached.answer();
        Optional<String> sha256 = etag(said, "x-linked-etag", SHA256).or(() -> etag(said, "etag", SHA256));
        Optional<Long> size = size(said);
        if (sha256.isEmpty() || size.isEmpty()) {
            return Optional.empty();
        }
        HubFile file = hubFile(said, Digest.parse("sha256:" + sha256.get()), size.get());
        return Optional.of(withEtag(answer(reached, Optional.of(file), new byte[0]), sha256.get()));
    }

    private static HubFile hubFile(HttpAnswer said, Digest digest, long size) throws OriginException.Malformed {
        try {
            return new HubFile(digest, size);
        } catch (IllegalArgumentException e) {
            throw said.malformed("an invalid file size: " + e.getMessage());
        }
    }

    private static Optional<String> etag(HttpAnswer answer, String header, Pattern form) {
        return answer.header(header).map(form::matcher).filter(Matcher::matches).map(match -> match.group(1));
    }

    private static Optional<Long> size(HttpAnswer head) throws OriginException {
        Optional<String> linked = head.header("x-linked-size");
        try {
            if (linked.isPresent()) {
                return linked.map(Long::parseLong);
            }
            Optional<String> range = head.header("content-range");
            if (range.isPresent()) {
                return range.flatMap(ContentRange::parse).map(ContentRange::sizeBytes);
            }
            return head.status() == 200 ? head.length() : Optional.empty();
        } catch (NumberFormatException e) {
            throw head.malformed("an X-Linked-Size that is not a number");
        }
    }

    private static HubAnswer withEtag(HubAnswer answer, String etag) {
        TreeMap<String, String> headers = new TreeMap<>(answer.headers());
        headers.put("etag", '"' + etag + '"');
        return new HubAnswer(answer.status(), headers, answer.file(), answer.body());
    }

    /**
     * Downloads a file to compute its digest. The answer contains the bytes of a small file.
     *
     * @param git the file's object name in git, if the hub states one; the content must match it
     */
    private static HubAnswer hash(EndpointAnswer head, HubPath path, Optional<String> git)
            throws OriginException, InterruptedException {
        HttpEndpoint endpoint = head.endpoint();
        OptionalLong stated = head.answer().length().filter(size -> size > 0).stream()
                .mapToLong(size -> size)
                .findAny();
        try (OriginStream stream = HttpContent.open(get(endpoint, path, Map.of()), 0, stated)) {
            int inlineBytes = stream.sizeBytes() <= INLINE_BYTES_MAX ? (int) stream.sizeBytes() : 0;
            try (var _ = MEMORY.reserve(inlineBytes, MEMORY_TIMEOUT)) {
                ByteBuffer inline = ByteBuffer.allocate(inlineBytes);
                FileHash hash = new FileHash(stream.sizeBytes());
                ByteBuffer step = ByteBuffer.allocate(64 << 10);
                while (stream.read(step.clear()) >= 0) {
                    inline.put(step.array(), 0, Math.min(inline.remaining(), step.position()));
                    hash.update(step.flip());
                }
                HubFile file = hash.finish(git)
                        .orElseThrow(() -> new OriginException.Malformed(stream.endpoint() + " sent content for " + path
                                + " that does not match its size or ETag"));
                return answer(head, Optional.of(file), inline.array());
            }
        } catch (MemoryBudget.Exhausted e) {
            throw new OriginException.Busy(String.valueOf(e.getMessage()), Duration.ZERO);
        } catch (IOException e) {
            throw new OriginException.Unreachable(endpoint.site() + " interrupted the transfer: " + e.getMessage(), e);
        }
    }

    /** @param own headers of each request */
    static OriginStream content(HttpEndpoint endpoint, HubPath path, long offset, Map<String, String> own)
            throws OriginException, InterruptedException {
        return HttpContent.open(get(endpoint, path, own), offset, OptionalLong.empty());
    }

    static HttpContent.Get get(HttpEndpoint endpoint, HubPath path, Map<String, String> own) {
        return (method, headers, purpose) -> {
            Map<String, String> all = new TreeMap<>(own);
            all.putAll(headers);
            return endpoint.send(method, path.text(), all, purpose);
        };
    }
}
