package ringpull.origin.url;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.PrivateNames;
import ringpull.core.blob.Source;
import ringpull.origin.ForwardingStream;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.http.EndpointAnswer;
import ringpull.origin.http.HttpAnswer;
import ringpull.origin.http.HttpContent;
import ringpull.origin.http.HttpEndpoint.Purpose;

/**
 * The file at a URL, as one pull reads it. After it is closed it can still be read, but no longer outlasts its signature. Calls block.
 * The methods that describe the file are used by one thread; the others are thread-safe.
 */
public final class WebFile implements RemoteFile {
    /** Requests a digest with the headers of both RFC 9530 and the older RFC 3230. */
    private static final Map<String, String> WANT_DIGEST =
            Map.of("Want-Repr-Digest", "sha-256=10", "Want-Digest", "sha-256");

    private static final List<String> DIGEST_HEADERS =
            List.of("Repr-Digest", "Digest", "X-Checksum-Sha256", "x-amz-checksum-sha256");

    private static final Set<String> EMPTY_TAGS = Set.of("", "\"\"", "W/", "W/\"\"");

    private final String key;
    private final boolean isPrivate;
    private final UrlRequests requests;
    private final SpareResponse spare;
    private final BiConsumer<Source, Reader> names;

    private @Nullable Probe probe;
    private @Nullable ImageName versionName;
    private boolean mayHaveChecksumFile = true;

    /** Present from {@link #readWhole} until it is closed. */
    private volatile @Nullable Body body;

    /** @param response is closed, and only describes the server */
    private record Body(OriginStream response, ByteBuffer bytes) {
        OriginStream open(long offset, long end) {
            ByteBuffer rest = bytes.duplicate().limit(Math.clamp(end, 0, bytes.limit()));
            rest.position(Math.clamp(offset, 0, rest.limit()));
            return new ForwardingStream(response) {
                @Override
                public int read(ByteBuffer into) {
                    int length = Math.min(rest.remaining(), into.remaining());
                    into.put(rest.slice(rest.position(), length));
                    rest.position(rest.position() + length);
                    return length == 0 && !rest.hasRemaining() ? -1 : length;
                }

                @Override
                public void close() {}
            };
        }
    }

    /** Signs the URL again. */
    public interface Renewal {
        /** Blocks. Empty if there is no new URL. */
        Optional<FileLink> next() throws InterruptedException;
    }

    /** @param answer to the request for the first byte; only its headers can be read */
    private record Probe(Version version, HttpAnswer answer) {
        /** A text that changes with the file's bytes, if the server sends one. */
        Optional<String> identity() {
            // A file can change again within the second that its time names.
            boolean isValid = etag(answer).isPresent()
                    || (!version.validator().isEmpty()
                            && !answer.header("Date").equals(Optional.of(version.validator())));
            return isValid
                    ? Optional.of(version.validator())
                    : DIGEST_HEADERS.stream()
                            .flatMap(answer::headers)
                            .filter(value -> !value.isBlank())
                            .findFirst();
        }
    }

    /**
     * @param key what the file's names are derived from
     * @param names registers a name with the origin
     */
    WebFile(
            String key,
            boolean isPrivate,
            UrlRequests requests,
            Instant expiry,
            InstantSource clock,
            BiConsumer<Source, Reader> names) {
        this.key = key;
        this.isPrivate = isPrivate;
        this.requests = requests;
        this.spare = new SpareResponse(expiry, clock);
        this.names = names;
    }

    @Override
    public Source name() {
        return name(key, Optional.empty());
    }

    @Override
    public Source name(Version version) {
        return name(key + "#" + version, Optional.of(version));
    }

    private Source name(String text, Optional<Version> only) {
        Source name = UrlNames.source(requests.url(), text);
        names.accept(name, new Reader(only));
        return name;
    }

    /** The version that the server had at the first call of this method or of {@link #digest}. */
    @Override
    public Version version() throws OriginException, InterruptedException {
        return probe().version;
    }

    /** The name under which the ring records the digest of that version. It does not depend on the URL's signature. */
    @Override
    public ImageName versionName() throws OriginException, InterruptedException {
        if (versionName == null) {
            Probe first = probe();
            versionName = nameOf(
                    new Version(first.version.sizeBytes(), first.identity().orElse("")));
        }
        return versionName;
    }

    /** Like {@link #versionName}, without a request, for a version that the server has not confirmed. */
    public ImageName nameOf(Version version) {
        ImageName name = requests.nameOf(version);
        return isPrivate ? PrivateNames.privateVersion(name) : name;
    }

    /**
     * Reads a small file into memory, so that one response both describes and delivers it. Call it before any other request. It has no
     * effect if the file has another size, or if the response breaks off.
     */
    public void readWhole(int sizeBytes) throws OriginException, InterruptedException {
        List<HttpAnswer> answers = new ArrayList<>();
        try (OriginStream stream =
                requests.withRetries(() -> HttpContent.open(noting(answers), 0, OptionalLong.empty()))) {
            if (stream.sizeBytes() == sizeBytes) {
                ByteBuffer bytes =
                        stream.fill(ByteBuffer.allocate(sizeBytes + 1)).flip();
                if (bytes.limit() == sizeBytes) {
                    probe = new Probe(new Version(sizeBytes, validator(answers.getLast())), answers.getLast());
                    body = new Body(stream, bytes);
                }
            }
        } catch (IOException e) {
            // The download asks again.
        }
    }

    @Override
    public boolean isInMemory() {
        return body != null;
    }

    @Override
    public boolean isConfirmed() throws OriginException, InterruptedException {
        return probe().identity().isPresent();
    }

    @Override
    public boolean isPrivate() {
        return isPrivate;
    }

    /** Whether that version has a strong ETag, which promises the same bytes to every node and for every range. */
    @Override
    public boolean hasStrongTag() throws OriginException, InterruptedException {
        return etag(probe().answer).filter(tag -> !tag.startsWith("W/")).isPresent();
    }

    /** Asks the server again, and fails if it has another version now. Any other failure is left to the download. */
    @Override
    public void requireUnchanged() throws OriginException, InterruptedException {
        Probe now;
        try {
            now = requests.briefly(this::firstByte);
        } catch (OriginException e) {
            return;
        }
        if (!now.version.equals(version())) {
            throw now.answer.malformed("another version of the file than at the start: pull it again");
        }
    }

    @Override
    public void resumeFrom(LongSupplier offset) {
        spare.startAt(offset);
    }

    private Probe probe() throws OriginException, InterruptedException {
        if (probe == null) {
            probe = requests.withRetries(this::firstByte);
        }
        return probe;
    }

    /** Asks for the digest too, and collects the answers to GET. */
    private HttpContent.Get noting(List<HttpAnswer> answers) {
        return (method, headers, _) -> {
            Map<String, String> all = new HashMap<>(WANT_DIGEST);
            all.putAll(headers);
            EndpointAnswer reached = requests.send(method, all, Purpose.ANSWER);
            if (method.equals("GET")) {
                answers.add(reached.answer());
            }
            return reached;
        };
    }

    private Probe firstByte() throws OriginException, InterruptedException {
        List<HttpAnswer> answers = new ArrayList<>();
        try (OriginStream first = HttpContent.openRun(noting(answers), new ByteRange(0, 1), OptionalLong.empty())) {
            HttpAnswer answer = answers.getLast();
            try {
                if (answer.status() == 206) {
                    first.read(ByteBuffer.allocate(1)); // so that the connection is used again
                }
            } catch (IOException e) {
                // Only the headers are needed.
            }
            return new Probe(new Version(first.sizeBytes(), validator(answer)), answer);
        }
    }

    /**
     * Returns the SHA-256 that the server states for the file, in a header or in a {@code .sha256} file next to it, or empty.
     *
     * @throws OriginException also if the header or that file is malformed, or if that file cannot be downloaded
     */
    @Override
    public Optional<Digest> digest() throws OriginException, InterruptedException {
        Probe first = probe();
        Optional<Digest> stated = StatedDigest.inHeaders(first.answer);
        if (stated.isPresent() || requests.isSigned()) {
            return stated;
        }
        if (first.answer.header("x-amz-request-id").isPresent()
                && first.version.sizeBytes() > Origin.SMALL_FILE_BYTES) {
            stated = requests.briefly(this::checksumOfS3);
        }
        return stated.isPresent() || !mayHaveChecksumFile
                ? stated
                : requests.briefly(() -> ChecksumFile.read(requests.url().path(), requests::sibling));
    }

    /** For a caller whose listing of the folder shows no {@code .sha256} file. */
    public void skipChecksumFile() {
        mayHaveChecksumFile = false;
    }

    /** S3 states a checksum only on request, and not for a range. */
    private Optional<Digest> checksumOfS3() throws OriginException, InterruptedException {
        try (EndpointAnswer head = requests.send("HEAD", Map.of("x-amz-checksum-mode", "ENABLED"), Purpose.ANSWER)) {
            return head.answer().status() == 200 ? StatedDigest.inHeaders(head.answer()) : Optional.empty();
        }
    }

    /** A store without checksums may send an empty one. */
    private static Optional<String> etag(HttpAnswer answer) {
        return answer.header("ETag").filter(tag -> !EMPTY_TAGS.contains(tag));
    }

    private static String validator(HttpAnswer answer) {
        return etag(answer)
                .map(tag -> tag.startsWith("W/") ? tag.substring(2) : tag)
                .or(() -> answer.header("Last-Modified"))
                .orElse("");
    }

    @Override
    public void close() {
        spare.close();
        body = null; // the origin keeps this object
    }

    /** Reads the file under one of its names. */
    final class Reader implements HttpContent.Get, Opener {
        /** The version that every response must have, if there is no digest to verify the file. */
        private final Optional<Version> only;

        /** Whether nothing would show that two responses are of different versions. */
        private final boolean needsOneResponse;

        private Reader(Optional<Version> only) {
            this.only = only;
            this.needsOneResponse =
                    only.isPresent() && probe != null && probe.identity().isEmpty();
        }

        @Override
        public EndpointAnswer send(String method, Map<String, String> headers, Purpose purpose)
                throws OriginException, InterruptedException {
            EndpointAnswer reached = requests.send(method, headers, purpose);
            if (only.isPresent()
                    && reached.answer().status() < 300
                    && !validator(reached.answer()).equals(only.get().validator())) {
                reached.close();
                throw reached.answer().malformed("another version of the file during the download: pull it again");
            }
            return reached;
        }

        @Override
        public OriginStream open(long offset) throws OriginException, InterruptedException {
            Body read = body;
            if (read != null) {
                return read.open(offset, Long.MAX_VALUE);
            }
            if (needsOneResponse) {
                if (offset > 0) {
                    throw new OriginException.Malformed(
                            "the download from " + requests.url().site()
                                    + " was interrupted, and cannot be resumed because the server sends no ETag:"
                                    + " pull the file again, or add --sha256");
                }
                return requests.briefly(() -> rest(0));
            }
            try {
                OriginStream stream = requests.briefly(() -> rest(offset));
                if (stream.sizeBytes() - offset > Origin.SMALL_FILE_BYTES) {
                    spare.keep(this::rest); // the stream may break, or be replaced by ranges
                }
                return stream;
            } catch (OriginException.Denied e) {
                return spare.take(offset).orElseThrow(() -> e);
            }
        }

        /** The swarm chooses runs in any order. */
        @Override
        public OriginStream openRun(ByteRange run) throws OriginException, InterruptedException {
            Body read = body;
            if (read != null) {
                return read.open(run.offset(), run.end());
            }
            OriginStream stream = requests.once(() -> HttpContent.openRun(this, run, OptionalLong.empty()));
            if (stream.sizeBytes() > run.length()) {
                spare.keep(this::rest);
            }
            return stream;
        }

        private OriginStream rest(long offset) throws OriginException, InterruptedException {
            return HttpContent.open(this, offset, OptionalLong.empty());
        }
    }
}
