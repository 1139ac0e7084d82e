package ringpull.origin.hub;

import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Collections;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Source;

/**
 * A hub's answer: the metadata of a file, or a whole API response. Members store and exchange its serialized form like a
 * manifest. Equal answers have equal bytes.
 *
 * @param status 200 and up
 * @param headers those of {@link #HEADERS} that the hub sent, with names in lower case
 * @param file the file that the answer describes; empty if the body is the answer
 * @param body for a file, its content if it is small, and otherwise its {@link #location} or nothing
 * @param hasXet whether the hub has offered the file over Xet
 */
@SuppressWarnings("ArrayRecordComponent") // handed over, never compared
public record HubAnswer(
        int status, SortedMap<String, String> headers, Optional<HubFile> file, byte[] body, boolean hasXet) {
    /** The media type of the serialized form, which is never served to clients. */
    public static final String MEDIA_TYPE = "application/vnd.ringpull.hub.answer.v1";

    /** The headers that clients need. Headers that would send them to the hub's storage are excluded. */
    static final Set<String> HEADERS =
            Set.of("content-type", "etag", "link", "x-error-code", "x-error-message", "x-repo-commit");

    /** The size limit of an API answer, enough for about ten thousand files. */
    static final int BODY_BYTES_MAX = 3 << 20;

    private static final int VALUE_CHARS_MAX = 4_000;
    private static final Pattern VALUE = Pattern.compile("[ -~]*");
    private static final Set<Integer> REFUSALS = Set.of(401, 403, 410, 451);
    private static final String FILE = "file";
    private static final String TOO_LARGE_CODE = "RingpullTooLarge";
    private static final String HASHING_CODE = "RingpullHashing";
    private static final String UNVERIFIED_CODE = "RingpullUnverified";
    private static final byte[] MASK = ('"' + "*".repeat(16)).getBytes(StandardCharsets.US_ASCII);
    private static final String LOCATION = "location: ";

    /** The line for {@link #hasXet}. Release 0.9.0 rejects an unknown header, but lets the real ETag replace this earlier one. */
    private static final String XET_LINE = "etag: ringpull-xet";

    /** Replaces an answer that is too large to share, or arrives too slowly. */
    static final HubAnswer TOO_LARGE = own(
            413,
            TOO_LARGE_CODE,
            "the hub's answer is too slow, or larger than the limit of " + (BODY_BYTES_MAX >> 20) + " MiB");

    /** The answer for a file while it is being downloaded to compute its digest. */
    static final HubAnswer HASHING = own(503, HASHING_CODE, "the file is still being downloaded to compute its digest");

    /** The answer for a file whose digest cannot be determined. */
    static HubAnswer unverified(String why) {
        return own(502, UNVERIFIED_CODE, why);
    }

    private static HubAnswer own(int status, String code, String message) {
        return new HubAnswer(
                status,
                new TreeMap<>(
                        Map.of("x-error-code", code, "x-error-message", HubPages.printable("Ringpull: " + message))),
                Optional.empty(),
                new byte[0]);
    }

    public HubAnswer {
        if (status < 200 || status > 599) {
            throw new IllegalArgumentException("status " + status);
        }
        headers = Collections.unmodifiableSortedMap(new TreeMap<>(headers));
        for (Map.Entry<String, String> header : headers.entrySet()) {
            String value = header.getValue();
            if (!HEADERS.contains(header.getKey())
                    || value.length() > VALUE_CHARS_MAX
                    || !VALUE.matcher(value).matches()) {
                throw new IllegalArgumentException("header " + header.getKey());
            }
        }
    }

    public HubAnswer(int status, SortedMap<String, String> headers, Optional<HubFile> file, byte[] body) {
        this(status, headers, file, body, false);
    }

    public record HubFile(Digest digest, long sizeBytes) {
        public HubFile {
            if (!digest.canHave(sizeBytes)) {
                throw new IllegalArgumentException(digest + " cannot have " + sizeBytes + " bytes");
            }
        }
    }

    public Optional<String> header(String name) {
        return Optional.ofNullable(headers.get(name));
    }

    HubAnswer with(String name, String value) {
        SortedMap<String, String> changed = new TreeMap<>(headers);
        changed.put(name, value);
        return new HubAnswer(status, changed, file, body, hasXet);
    }

    HubAnswer withXet(boolean isOffered) {
        return new HubAnswer(status, headers, file, body, isOffered);
    }

    private boolean hasCode(String code) {
        return code.equals(headers.get("x-error-code"));
    }

    /** Whether this replaces an answer that the ring cannot share. Each client's request is then relayed to the hub. */
    public boolean needsRelay() {
        return hasCode(TOO_LARGE_CODE) || hasCode(UNVERIFIED_CODE) || isHashing();
    }

    /** Whether a later request will get the file's digest. */
    public boolean isHashing() {
        return hasCode(HASHING_CODE);
    }

    /** Whether this is the public list of a gated repository, which has asterisks in place of hashes. */
    public boolean isMasked() {
        return file.isEmpty()
                && IntStream.rangeClosed(0, body.length - MASK.length)
                        .anyMatch(at ->
                                body[at] == MASK[0] && Arrays.equals(body, at, at + MASK.length, MASK, 0, MASK.length));
    }

    /** Whether the commit exists and has no such file or folder. Any other 404 may end, or depend on the token. */
    public boolean isMissingEntry() {
        return status == 404
                && header("x-error-code").map("EntryNotFound"::equals).orElse(headers.containsKey("x-repo-commit"));
    }

    /** The URL in the hub's storage to which the request for a large file was redirected. */
    Optional<String> location() {
        String start = new String(body, 0, Math.min(body.length, LOCATION.length()), StandardCharsets.US_ASCII);
        return file.isPresent() && file.get().sizeBytes != body.length && start.equals(LOCATION)
                ? Optional.of(new String(body, StandardCharsets.US_ASCII).substring(LOCATION.length()))
                : Optional.empty();
    }

    /** The URL goes into the body, because members reject an unknown header. */
    HubAnswer withLocation(String url) {
        return new HubAnswer(status, headers, file, (LOCATION + url).getBytes(StandardCharsets.US_ASCII), hasXet);
    }

    /** Whether the hub denies access, or the repository is gone. */
    public boolean isRefusal() {
        return isRefusal(status, headers);
    }

    static boolean isRefusal(int status, Map<String, String> headers) {
        return REFUSALS.contains(status) || (status == 404 && "RepoNotFound".equals(headers.get("x-error-code")));
    }

    /** Whether the hub's download quota for the caller is used up. This says nothing about the repository or about other callers. */
    public boolean isOverQuota() {
        return status == 402;
    }

    /** Whether the answer describes the path itself, and so stays true for a commit. */
    public boolean isCacheable() {
        return status == 200 || isMissingEntry() || (needsRelay() && !isHashing());
    }

    /** The status that the hub sent. */
    public int hubStatus() {
        return needsRelay() ? 200 : status;
    }

    /** The same answer without the bytes of a small file, which clients receive as a blob. */
    public HubAnswer withoutContent() {
        return file.isPresent() ? new HubAnswer(status, headers, file, new byte[0], hasXet) : this;
    }

    /** The path at this answer's commit. */
    HubPath fixed(HubPath path) {
        return header("x-repo-commit").map(path::at).orElse(path);
    }

    /** Whether this describes a file whose ETag is its SHA-256. */
    public boolean isNamedByDigest() {
        return file.isPresent()
                && header("etag").orElse("").contains(file.get().digest.hex());
    }

    /** The ETag without its quotes. */
    Optional<String> etag() {
        return header("etag").map(etag -> etag.replaceAll("^W/|\"", ""));
    }

    /** The source for the path at this answer's commit; empty if the path is too long. */
    public Optional<Source> source(HubPath path) {
        return header("x-repo-commit").map(path::at).flatMap(HubPath::source).or(path::source);
    }

    /** Serializes the answer as HTTP-like header lines, followed by the body. */
    byte[] toBytes() {
        StringBuilder head = new StringBuilder().append(status).append('\n');
        if (hasXet && headers.containsKey("etag")) {
            head.append(XET_LINE).append('\n');
        }
        headers.forEach((name, value) -> line(head, name, value));
        file.ifPresent(about -> line(head, FILE, about.sizeBytes + " " + about.digest));
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        bytes.writeBytes(head.append('\n').toString().getBytes(StandardCharsets.US_ASCII));
        bytes.writeBytes(body);
        return bytes.toByteArray();
    }

    private static void line(StringBuilder head, String name, String value) {
        head.append(name).append(": ").append(value).append('\n');
    }

    /** @throws IllegalArgumentException if these bytes are no such document */
    public static HubAnswer parse(byte[] bytes) {
        int start = 0;
        boolean hasXet = false;
        Optional<Integer> status = Optional.empty();
        Optional<HubFile> file = Optional.empty();
        SortedMap<String, String> headers = new TreeMap<>();
        while (true) {
            int end = start;
            while (end < bytes.length && bytes[end] != '\n') {
                end++;
            }
            if (end == bytes.length) {
                throw new IllegalArgumentException("no end of the headers");
            }
            String line = new String(bytes, start, end - start, StandardCharsets.US_ASCII);
            start = end + 1;
            int colon = line.indexOf(": ");
            if (status.isEmpty()) {
                status = Optional.of(Integer.parseInt(line));
            } else if (line.isEmpty()) {
                byte[] body = new byte[bytes.length - start];
                System.arraycopy(bytes, start, body, 0, body.length);
                return new HubAnswer(status.get(), headers, file, body, hasXet);
            } else if (line.equals(XET_LINE)) {
                hasXet = true;
            } else if (line.startsWith(FILE + ": ")) {
                int space = line.lastIndexOf(' ');
                file = Optional.of(new HubFile(
                        Digest.parse(line.substring(space + 1)), Long.parseLong(line, colon + 2, space, 10)));
            } else if (colon > 0) {
                headers.put(line.substring(0, colon), line.substring(colon + 2));
            } else {
                throw new IllegalArgumentException("a line that is no header");
            }
        }
    }
}
