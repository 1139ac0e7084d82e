package ringpull.origin.url;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.Semaphore;
import java.util.function.Function;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Source;
import ringpull.core.limits.Caches;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.http.EndpointAnswer;
import ringpull.origin.http.Failover;
import ringpull.origin.http.HttpAnswer;
import ringpull.origin.http.HttpContent;
import ringpull.origin.http.HttpEndpoint;
import ringpull.origin.http.HttpEndpoint.Purpose;
import ringpull.origin.http.HttpEnvironment;
import ringpull.origin.http.HttpPool;
import ringpull.origin.http.HttpUrl;

/**
 * The origin for URLs that a user on this host has supplied. Members refer to such a file by a hash of its URL, so a
 * member cannot make another one request a URL, and the secrets in a signed URL stay on this node. Calls block.
 * Thread-safe.
 */
public final class UrlOrigin implements Origin {
    /** Limit for the ranges that all streams buffer together. A stream that gets no buffer uses a single connection. */
    private static final int RANGES_MAX = 6;

    /** Only the most recent URLs are kept. A repeated request registers its URL again. */
    private static final int FILES_MAX = 10_000;

    /** Requests the first byte, and a digest with the headers of both RFC 9530 and the older RFC 3230. */
    private static final Map<String, String> FIRST_BYTE =
            Map.of("Range", "bytes=0-0", "Want-Repr-Digest", "sha-256=10", "Want-Digest", "sha-256");

    private final Function<String, HttpPool> pools;
    private final HttpEnvironment httpEnvironment;
    private final Map<Source, WebFile> files = Caches.map(FILES_MAX);
    private final Semaphore rangeMemory = new Semaphore(RANGES_MAX);

    /**
     * Identifies one version of the file at a URL.
     *
     * @param validator the ETag, or else Last-Modified; empty if the server sends neither
     */
    public record Version(long sizeBytes, String validator) {}

    /**
     * @param path relative to the endpoint, including the query
     * @param only the version that every response must have, if there is no digest to verify the file
     */
    private record WebFile(Failover<HttpEndpoint> site, HttpUrl url, String path, Optional<Version> only) {
        HttpContent.Get at(HttpEndpoint endpoint) {
            return at(endpoint, path);
        }

        HttpContent.Get at(HttpEndpoint endpoint, String path) {
            Map<String, String> login =
                    url.basic().map(value -> Map.of("Authorization", value)).orElse(Map.of());
            return (method, headers, purpose) -> {
                Map<String, String> all = new LinkedHashMap<>(login);
                all.putAll(headers);
                EndpointAnswer reached = endpoint.send(method, path, all, purpose);
                if (only.isPresent()
                        && reached.answer().status() < 300
                        && !validator(reached.answer()).equals(only.get().validator)) {
                    reached.close();
                    throw reached.answer().malformed("another version of the file during the download: pull it again");
                }
                // Messages omit the query, because it may contain a signature.
                return new EndpointAnswer(reached.answer(), endpoint, url.path(), reached.home(), reached.authentic());
            };
        }
    }

    /** @param pools returns the connection pool for a host and port; the caller closes the pools */
    public UrlOrigin(Function<String, HttpPool> pools, HttpEnvironment httpEnvironment) {
        this.pools = pools;
        this.httpEnvironment = httpEnvironment;
    }

    /**
     * Registers a URL, so that it can be opened on this node, and returns the name that members use for it.
     *
     * @throws IllegalArgumentException if the URL is invalid
     */
    public Source name(String text) {
        return name(text, Optional.empty());
    }

    /** Registers one version of a URL. Reads under this name fail if the file has changed. */
    public Source name(String text, Version version) {
        return name(text, Optional.of(version));
    }

    private Source name(String text, Optional<Version> only) {
        HttpUrl url = HttpUrl.typed(text);
        HttpEndpoint endpoint = new HttpEndpoint(url.at("/"), pools.apply(url.hostAndPort()), true);
        Source name = UrlNames.source(text + only.map(version -> "#" + version).orElse(""));
        WebFile file = new WebFile(
                new Failover<>(List.of(endpoint), httpEnvironment),
                url,
                url.path().substring(1) + url.query(),
                only);
        files.put(name, file);
        return name;
    }

    private WebFile file(Source name) throws OriginException.NotFound {
        WebFile file = files.get(name);
        if (file == null) {
            throw new OriginException.NotFound("this node does not know the URL");
        }
        return file;
    }

    /** Requests the file's current version from the server. */
    public Version version(Source name) throws OriginException, InterruptedException {
        WebFile file = file(name);
        return file.site().ask(endpoint -> {
            List<String> validators = new ArrayList<>();
            HttpContent.Get get = (method, headers, _) -> {
                EndpointAnswer reached = file.at(endpoint).send(method, headers, Purpose.ANSWER);
                validators.add(validator(reached.answer()));
                return reached;
            };
            try (OriginStream first = HttpContent.openRun(get, new ByteRange(0, 1), OptionalLong.empty())) {
                return new Version(first.sizeBytes(), validators.getLast());
            }
        });
    }

    /**
     * Returns the SHA-256 that the server states for the file, in a header or in a {@code .sha256} file next to it, or
     * empty.
     *
     * @throws OriginException also if the header or that file is malformed, or if that file cannot be downloaded
     */
    public Optional<Digest> digest(Source name) throws OriginException, InterruptedException {
        WebFile file = file(name);
        return file.site().ask(endpoint -> {
            try (EndpointAnswer first = file.at(endpoint).send("GET", FIRST_BYTE, Purpose.ANSWER)) {
                HttpAnswer answer = first.answer();
                if (answer.status() >= 400 && answer.status() != 416) { // an empty file has no first byte
                    throw first.failure();
                }
                Optional<Digest> stated = StatedDigest.inHeaders(answer);
                if (stated.isPresent() || !file.url().query().isEmpty()) { // a signature is valid for only one path
                    return stated;
                }
            }
            return ChecksumFile.read(
                    file.url().path(),
                    suffix -> file.at(endpoint, file.path() + suffix).send("GET", Map.of(), Purpose.ANSWER));
        });
    }

    private static String validator(HttpAnswer answer) {
        return answer.header("ETag")
                .map(tag -> tag.replaceFirst("^W/", ""))
                .or(() -> answer.header("Last-Modified"))
                .orElse("");
    }

    @Override
    public TagAnswer resolve(Source source, String tag) throws OriginException {
        throw new OriginException.NotFound("a URL has no tags");
    }

    @Override
    public OriginStream open(Source source, ContentKind kind, Digest digest, long offsetBytes)
            throws OriginException, InterruptedException {
        WebFile file = file(source);
        Optional<OriginStream> inRanges = inRanges(file, offsetBytes);
        return inRanges.isPresent()
                ? inRanges.get()
                : file.site().ask(endpoint -> HttpContent.open(file.at(endpoint), offsetBytes, OptionalLong.empty()));
    }

    /**
     * Opens the file with parallel ranges. Returns empty if no buffer is free, or the server does not support ranges.
     */
    private Optional<OriginStream> inRanges(WebFile file, long offset) throws OriginException, InterruptedException {
        ParallelStream.Ranges ranges = range ->
                file.site().ask(endpoint -> HttpContent.openRun(file.at(endpoint), range, OptionalLong.empty()));
        OriginStream first;
        try {
            first = ranges.open(new ByteRange(offset, ParallelStream.RANGE_BYTES));
        } catch (OriginException.Malformed e) {
            return Optional.empty();
        }
        if (first.goOn() || first.sizeBytes() - offset <= ParallelStream.RANGE_BYTES) {
            return Optional.of(first);
        }
        if (rangeMemory.tryAcquire()) {
            return Optional.of(new ParallelStream(first, offset, ranges, rangeMemory));
        }
        first.close();
        return Optional.empty();
    }

    @Override
    public OriginStream openRun(Source source, Digest digest, ByteRange run)
            throws OriginException, InterruptedException {
        WebFile file = file(source);
        return file.site()
                .once(_ -> false, endpoint -> HttpContent.openRun(file.at(endpoint), run, OptionalLong.empty()));
    }

    @Override
    public void close() {}
}
