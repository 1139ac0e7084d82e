package ringpull.core.blob;

import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.Optional;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The SHA-256 digest that identifies a blob, and the root of all trust: {@code sha256:<64 lower-case hex digits>}.
 *
 * <p>Stored as four longs, so that an inventory of millions of digests needs no arrays. The other algorithms that OCI
 * allows are not supported: {@link #parse} rejects them, and the mirror then lets the client fall back to the registry.
 *
 * <p>The internal name of a private blob ({@link PrivateNames}) is a value of this type too, so that ring, swarm and
 * store treat such a blob like any other. It ends in a fixed mark. {@link #parse} rejects the mark and
 * {@link #toString} hides the name, so no client can request an internal name, and no message can show one.
 */
public final class Digest implements Comparable<Digest> {
    /** Bytes in a SHA-256 digest. */
    public static final int SIZE_BYTES = 32;

    private static final String PREFIX = "sha256:";
    private static final HexFormat HEX = HexFormat.of();

    /** By character; -1 for any but a lower-case hex digit. A large store parses a million names when it opens. */
    private static final int[] DIGIT_VALUES =
            IntStream.rangeClosed(0, 'f').map("0123456789abcdef"::indexOf).toArray();

    private static final Digest OF_NOTHING = of(new byte[0]);

    /** The last eight bytes of an internal name: "private" and a format version. */
    private static final long PRIVATE_MARK = 0x70726976617465_02L;

    /** The last eight bytes of a {@link #readName}. */
    private static final long READ_MARK = 0x70726976617465_82L;

    /** The scope of a provisional name. The store deletes files with this suffix when it opens. */
    private static final String PROVISIONAL = "provisional";

    /**
     * The content digest and scope behind an internal name. Unknown for a name received from the network, and ignored
     * in comparisons.
     */
    private record Private(Digest content, String scope) {}

    private final long a;
    private final long b;
    private final long c;
    private final long d;

    private final @Nullable Private meaning;

    private Digest(long a, long b, long c, long d, @Nullable Private meaning) {
        this.a = a;
        this.b = b;
        this.c = c;
        this.d = d;
        this.meaning = meaning;
    }

    private Digest(ByteBuffer bytes) {
        this(bytes.getLong(), bytes.getLong(), bytes.getLong(), bytes.getLong(), null);
    }

    static Digest ofPrivate(byte[] mac, Digest content, String scope) {
        Digest bits = ofBytes(mac);
        return new Digest(bits.a, bits.b, bits.c, PRIVATE_MARK, new Private(content, scope));
    }

    /** The hash of the name stands in for the content's digest in paths and messages. */
    static Digest ofProvisional(byte[] mac) {
        return ofPrivate(mac, of(mac), PROVISIONAL);
    }

    /**
     * Parses {@code sha256:<64 lower-case hex>}.
     *
     * @throws IllegalArgumentException if the text is anything else
     */
    public static Digest parse(String text) {
        return tryParse(text)
                .orElseThrow(() -> new IllegalArgumentException(
                        "not a digest of the form sha256:<64 lower-case hex digits>: " + Repository.brief(text)));
    }

    /** Like {@link #parse}, but returns empty instead of throwing. Use it for text that may also be a tag. */
    public static Optional<Digest> tryParse(String text) {
        return decode(text).filter(digest -> !digest.isPrivate());
    }

    /** The inverse of {@link #encode}. It accepts internal names, so it is never applied to text from clients or origins. */
    public static Optional<Digest> decode(String text) {
        if (text.length() != PREFIX.length() + 2 * SIZE_BYTES || !text.startsWith(PREFIX)) {
            return Optional.empty();
        }
        long[] words = new long[SIZE_BYTES / Long.BYTES];
        int invalid = 0;
        for (int i = 0; i < words.length; i++) {
            long word = 0;
            for (int at = PREFIX.length() + 16 * i, end = at + 16; at < end; at++) {
                char digit = text.charAt(at);
                int value = digit < DIGIT_VALUES.length ? DIGIT_VALUES[digit] : -1;
                invalid |= value;
                word = word << 4 | value;
            }
            words[i] = word;
        }
        return invalid < 0 ? Optional.empty() : Optional.of(ofWords(words, 0));
    }

    /**
     * Wraps the 32 raw bytes of a digest, without hashing them.
     *
     * @throws IllegalArgumentException if there are not exactly 32 bytes
     */
    public static Digest ofBytes(byte[] bytes) {
        if (bytes.length != SIZE_BYTES) {
            throw new IllegalArgumentException("a digest has 32 bytes, not " + bytes.length);
        }
        return new Digest(ByteBuffer.wrap(bytes));
    }

    /** Computes the digest of the content. */
    public static Digest of(byte[] content) {
        return ofBytes(hasher().digest(content));
    }

    /** Computes the digest of the remaining bytes of the buffer, and consumes them. */
    public static Digest of(ByteBuffer content) {
        MessageDigest hasher = hasher();
        hasher.update(content);
        return ofBytes(hasher.digest());
    }

    /** Returns the JDK's SHA-256 implementation, for uses that do not need the speed of {@link ringpull.core.hash}. */
    public static MessageDigest hasher() {
        try {
            return MessageDigest.getInstance("SHA-256");
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every JDK has SHA-256", e);
        }
    }

    /** The inverse of {@link #word}, for four consecutive elements. */
    public static Digest ofWords(long[] words, int offset) {
        return new Digest(words[offset], words[offset + 1], words[offset + 2], words[offset + 3], null);
    }

    /** One of the four 64-bit words. */
    public long word(int index) {
        return switch (index) {
            case 0 -> a;
            case 1 -> b;
            case 2 -> c;
            case 3 -> d;
            default -> throw new IndexOutOfBoundsException(index);
        };
    }

    /** A new array with the 32 bytes. */
    public byte[] bytes() {
        return ByteBuffer.allocate(SIZE_BYTES)
                .putLong(a)
                .putLong(b)
                .putLong(c)
                .putLong(d)
                .array();
    }

    /** The 64 hex digits without the algorithm. */
    public String hex() {
        return HEX.formatHex(bytes());
    }

    /** The first 12 hex digits of the content digest, for display. */
    public String brief() {
        return content().hex().substring(0, 12);
    }

    /** The text form used between members and in the state directory. Log and error messages use {@link #toString}. */
    public String encode() {
        return PREFIX + hex();
    }

    /** Whether this is an internal name of a private blob. */
    public boolean isPrivate() {
        return d == PRIVATE_MARK || d == READ_MARK;
    }

    /**
     * Whether this is the internal name of a file whose digest is not known yet, so that any bytes match it. Other members cannot
     * tell it from a private blob's name unless they derive it themselves.
     */
    public boolean isProvisional() {
        return meaning != null && meaning.scope.equals(PROVISIONAL);
    }

    /**
     * Whether {@link #content} is known. False only for an internal name that was not derived on this node; such a name
     * cannot be used to verify a blob or to open one for a client.
     */
    public boolean hasContent() {
        return meaning != null || !isPrivate();
    }

    /**
     * The SHA-256 of the blob's bytes: this digest, unless it is an internal name.
     *
     * @throws IllegalStateException unless {@link #hasContent}
     */
    public Digest content() {
        if (!hasContent()) {
            throw new IllegalStateException("the digest of a private blob is not known");
        }
        return meaning == null ? this : meaning.content;
    }

    /** The name of the blob's file in the store. It is never an internal name, because paths appear in error messages. */
    public String fileName() {
        return meaning == null ? content().hex() : meaning.content.hex() + "." + meaning.scope;
    }

    /**
     * The name under which one member reads the blob from another. For a private blob it differs from the announced
     * name.
     */
    public Digest readName() {
        return isPrivate() ? new Digest(a, b, c, READ_MARK, meaning) : this;
    }

    /** The inverse of {@link #readName}; empty for the announced name of a private blob. */
    public Optional<Digest> fromReadName() {
        return d == PRIVATE_MARK
                ? Optional.empty()
                : Optional.of(d == READ_MARK ? new Digest(a, b, c, PRIVATE_MARK, meaning) : this);
    }

    /**
     * Whether a blob with this digest can have this size. Size 0 is valid only for the digest of the empty blob,
     * regardless of who reports it.
     */
    public boolean canHave(long sizeBytes) {
        return sizeBytes <= Chunk.BLOB_BYTES_MAX
                && (sizeBytes > 0
                        || (sizeBytes == 0 && hasContent() && content().equals(OF_NOTHING)));
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof Digest o && a == o.a && b == o.b && c == o.c && d == o.d;
    }

    @Override
    public int hashCode() {
        return Long.hashCode(a);
    }

    @Override
    public int compareTo(Digest o) {
        int order = Long.compareUnsigned(a, o.a);
        order = order != 0 ? order : Long.compareUnsigned(b, o.b);
        order = order != 0 ? order : Long.compareUnsigned(c, o.c);
        return order != 0 ? order : Long.compareUnsigned(d, o.d);
    }

    /** For a private blob, returns the content digest that clients use, never the internal name. */
    @Override
    public String toString() {
        return hasContent() ? content().encode() : "(private blob)";
    }
}
