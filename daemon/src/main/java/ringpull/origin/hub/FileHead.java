package ringpull.origin.hub;

import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.core.blob.Digest;
import ringpull.origin.OriginException;
import ringpull.origin.http.EndpointAnswer;
import ringpull.origin.http.HttpAnswer;
import ringpull.origin.http.HttpEndpoint;
import ringpull.origin.http.HttpEndpoint.Purpose;
import ringpull.origin.http.HttpUrl;
import ringpull.origin.http.StorageLinks;
import ringpull.origin.hub.HubAnswer.HubFile;

/**
 * What the hub's response headers say about a file. The hub states the SHA-256 of a large file in the redirect to its storage.
 * Other files must be downloaded and hashed.
 *
 * @param answer an error, a file with its digest, or the headers of a file that must be hashed
 * @param url the redirect's target, if there was one
 * @param sizeBytes the stated size of a file that must be hashed
 */
record FileHead(HttpEndpoint endpoint, HubAnswer answer, Optional<HttpUrl> url, OptionalLong sizeBytes) {
    private static final Pattern SHA256 = Pattern.compile("(?:W/)?\"?([0-9a-f]{64})\"?");
    private static final Pattern SHA1 = Pattern.compile("(?:W/)?\"?([0-9a-f]{40})\"?");
    private static final Pattern HASH = Pattern.compile("(?:W/)?\"?([0-9a-f]{64}|[0-9a-f]{40})\"?");
    private static final String COMMIT = "x-repo-commit";
    private static final String LINKED_ETAG = "x-linked-etag";

    /** The hub keeps files of up to 10 MiB in git. The ETag of such a file may have 64 digits without being its SHA-256. */
    static final int GIT_BYTES_MAX = 16 << 20;

    /** Sends a HEAD request with these headers. Blocks. */
    static FileHead ask(HttpEndpoint endpoint, HubPath path, Map<String, String> own)
            throws OriginException, InterruptedException {
        // A redirect may lead to a plain web server, which sends neither of these.
        SortedMap<String, String> linked = new TreeMap<>();
        StorageLinks.Target target = new StorageLinks.Target();
        HttpEndpoint.Arrival arrival = (redirect, here) -> {
            redirect.header(COMMIT).ifPresent(commit -> linked.put(COMMIT, commit));
            redirect.header(LINKED_ETAG)
                    .or(() -> here ? Optional.empty() : redirect.header("etag"))
                    .ifPresent(etag -> linked.put("etag", etag));
            return target.isReached(redirect, here) || isLarge(redirect, here) || (here && isInGit(redirect));
        };
        try (EndpointAnswer reached = endpoint.send("HEAD", path.text(), own, Purpose.ANSWER, arrival)) {
            HubQueries.checkWorks(reached);
            HttpAnswer head = reached.answer();
            long sizeBytes = head.status() == 200 ? head.length().orElse(0L) : 0;
            HubAnswer answer;
            try {
                answer = answer(reached, linked, sizeBytes);
            } catch (IllegalArgumentException e) {
                throw head.malformed("an invalid redirect: " + e.getMessage());
            }
            head.discard();
            return new FileHead(
                    endpoint, answer, target.url(), sizeBytes > 0 ? OptionalLong.of(sizeBytes) : OptionalLong.empty());
        }
    }

    /** @param linked the commit and the ETag from the redirects */
    private static HubAnswer answer(EndpointAnswer reached, SortedMap<String, String> linked, long sizeBytes)
            throws OriginException {
        if (lacksSha256(reached.answer())) {
            return HubAnswer.unverified(
                    "the hub states only a Xet hash for this file, and no SHA-256, so the ring cannot"
                            + " verify it: load it with huggingface_hub, which gets it from the hub");
        }
        if (isInGit(reached.answer())) {
            return new HubAnswer(200, linked, Optional.empty(), new byte[0]);
        }
        boolean isError = reached.answer().status() >= 400;
        if (isError && !reached.home() && linked.containsKey(COMMIT)) {
            return new HubAnswer(200, linked, Optional.empty(), new byte[0]); // the URL may be signed for GET only
        }
        Optional<HubAnswer> large = isError ? Optional.empty() : large(reached);
        HubAnswer last = large.isPresent() ? large.get() : HubQueries.answer(reached, Optional.empty(), new byte[0]);
        TreeMap<String, String> headers = new TreeMap<>(last.headers());
        linked.forEach(large.isPresent() ? headers::putIfAbsent : headers::put);
        Optional<HubFile> file = last.file();
        if (file.isEmpty() && sizeBytes > GIT_BYTES_MAX) {
            file = digits(Optional.ofNullable(linked.get("etag")), SHA256)
                    .map(sha256 -> new HubFile(Digest.parse("sha256:" + sha256), sizeBytes));
        }
        return new HubAnswer(last.status(), headers, file, new byte[0], last.hasXet());
    }

    /** Adds the Content-Type of the download, unless the HEAD had one. */
    FileHead withType(String type) {
        return answer.header("content-type").isPresent()
                ? this
                : new FileHead(endpoint, answer.with("content-type", HubPages.printable(type)), url, sizeBytes);
    }

    boolean needsHash() {
        return answer.status() < 400 && answer.file().isEmpty();
    }

    /** The ETag, if it has the form of a hash. */
    Optional<String> hash() {
        return digits(answer.header("etag"), HASH);
    }

    /** Whether a redirect describes its file, by the SHA-256 and the size or by a Xet hash. */
    static boolean isLarge(HttpAnswer redirect, boolean here) {
        return lacksSha256(redirect)
                || (!(here && hasSha256Names(redirect))
                        && redirect.header("x-linked-size").isPresent()
                        && digits(redirect.header(LINKED_ETAG), SHA256).isPresent());
    }

    /** Whether a response is the hub's redirect to its cache of files in git. It has the commit and the ETag, and the download has the rest. */
    private static boolean isInGit(HttpAnswer response) {
        return response.status() / 100 == 3
                && response.header("location").orElse("").contains("/api/resolve-cache/")
                && response.header(COMMIT).isPresent()
                && digits(response.header(LINKED_ETAG), SHA1).isPresent();
    }

    /** Whether a response is a redirect for a file that has only a Xet hash. That hash has 64 digits too, and may be the ETag. */
    static boolean lacksSha256(HttpAnswer response) {
        Optional<String> xet = response.header("x-xet-hash");
        Optional<String> etag = digits(response.header(LINKED_ETAG).or(() -> response.header("etag")), SHA256);
        return response.status() / 100 == 3 && xet.isPresent() && (etag.isEmpty() || etag.equals(xet));
    }

    /** Whether the repository has git's SHA-256 format. */
    private static boolean hasSha256Names(HttpAnswer answer) {
        return digits(answer.header(COMMIT), SHA256).isPresent();
    }

    /** Returns the answer for a file, if the response states its SHA-256 and size. */
    static Optional<HubAnswer> large(EndpointAnswer reached) throws OriginException {
        HttpAnswer response = reached.answer();
        Optional<Long> size = size(response);
        if (size.isEmpty() || lacksSha256(response)) {
            return Optional.empty();
        }
        boolean isOutsideGit = size.get() > GIT_BYTES_MAX;
        boolean isRedirect = response.status() >= 300;
        boolean trustsLink = isOutsideGit || isRedirect || !hasSha256Names(response);
        Optional<String> etag = trustsLink ? digits(response.header(LINKED_ETAG), SHA256) : Optional.empty();
        if (etag.isEmpty() && isOutsideGit && reached.home()) {
            etag = digits(response.header("etag"), SHA256);
        }
        Optional<String> sha256 = etag.or(() -> digits(response.header("x-checksum-sha256"), SHA256));
        if (sha256.isEmpty()) {
            return Optional.empty();
        }
        HubFile file;
        try {
            file = new HubFile(Digest.parse("sha256:" + sha256.get()), size.get());
        } catch (IllegalArgumentException e) {
            throw response.malformed("an invalid file size: " + e.getMessage());
        }
        HubAnswer answer = HubQueries.answer(reached, Optional.of(file), new byte[0]);
        if (etag.isPresent() || answer.header("etag").isEmpty()) {
            answer = answer.with("etag", '"' + sha256.get() + '"');
        }
        return Optional.of(answer.withXet(response.header(HubReply.XET_HASH).isPresent()));
    }

    private static Optional<String> digits(Optional<String> header, Pattern form) {
        return header.map(form::matcher).filter(Matcher::matches).map(match -> match.group(1));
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
}
