package ringpull.core.tar;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.base.CharMatcher;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharsetDecoder;
import java.time.Instant;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import ringpull.core.layer.Declined;

/**
 * Reads a tar archive as POSIX, GNU and pax write them. It returns the same entries as Go's {@code archive/tar}, which container runtimes
 * use, or refuses the archive. If a runtime might accept the archive, as it does sparse files, the refusal is a {@link Declined}.
 *
 * <p>The archive is not trusted, and Apache Commons Compress (1.28) keeps long names and sparse maps of any size in memory, so that a few
 * compressed MiB would fill the heap.
 */
public final class TarReader {
    private static final int BLOCK = 512;

    /** Size limit of an extended header, as in Go. */
    private static final int EXTENSION_BYTES_MAX = 1 << 20;

    private static final String ATTRIBUTE = "SCHILY.xattr.";
    private static final Set<String> TEXT_RECORDS = Set.of("path", "linkpath", "uname", "gname");
    private static final CharMatcher PADDING = CharMatcher.anyOf(" \0");
    private static final Pattern TIME =
            Pattern.compile("([+-]?[0-9]{1,16}(?:\\.[0-9]{0,9})?)((?<=\\.[0-9]{9})[0-9]*+)?");
    private static final long SECONDS_MAX = Instant.MAX.getEpochSecond() / 2;

    private final InputStream in;
    private final boolean isStrict;
    private long position;
    private long contentLeft;
    private int padding;

    // Until an entry is returned, a text has one character for each byte.
    private String header = "";

    private Map<String, String> pax = Map.of();

    private TarReader(InputStream in, boolean isStrict) {
        this.in = in;
        this.isStrict = isStrict;
    }

    /** For the layers of images. */
    public static TarReader strict(InputStream in) {
        return new TarReader(in, true);
    }

    /**
     * For the archives of artifacts, which no container runtime reads. Irregular headers are tolerated, global headers are skipped, and
     * bytes that are not valid UTF-8 become U+FFFD.
     */
    public static TarReader lenient(InputStream in) {
        return new TarReader(in, false);
    }

    /** The next entry, whose {@link #content} can be read then; empty at the end. */
    public Optional<TarEntry> next() throws IOException {
        Map<Character, String> extensions = new HashMap<>();
        pax = Map.of();
        while (readHeader()) {
            char flag = header.charAt(156);
            long size = number(124, 12);
            if ("xgLK".indexOf(flag) < 0) {
                TarEntry entry = entry(flag, size, extensions);
                begin(entry.sizeBytes());
                return Optional.of(entry);
            }
            // Go checks the fields of these headers too.
            Optional<TarEntry> own = isStrict ? Optional.of(entry(flag, 0, Map.of())) : Optional.empty();
            String data = extension(size);
            if (flag == 'g' && isStrict) {
                check(extensions.isEmpty() && !records(data).containsKey("path"), "a global header changes a name");
                return own;
            }
            check(extensions.put(flag, data) == null, "an entry has two extended headers of one type");
            if (flag == 'x') {
                pax = records(data);
            }
        }
        return Optional.empty();
    }

    /** Returns false at the end of the archive. Some tools omit the last file's padding, and the two blocks of zeros. */
    private boolean readHeader() throws IOException {
        content().skipNBytes(contentLeft);
        position += in.readNBytes(padding).length;
        padding = 0;
        header = new String(in.readNBytes(BLOCK), ISO_8859_1);
        position += header.length();
        if (header.chars().allMatch(value -> value == 0)) {
            if (isStrict && !header.isEmpty()) {
                byte[] second = in.readNBytes(BLOCK);
                check(
                        header.length() == BLOCK && (second.length == 0 || Arrays.equals(second, new byte[BLOCK])),
                        "it has an incomplete end marker");
            }
            return false;
        }
        if (header.length() < BLOCK) {
            throw truncated();
        }
        long unsigned = 0;
        long signed = 0;
        for (int i = 0; i < BLOCK; i++) {
            char value = i >= 148 && i < 156 ? ' ' : header.charAt(i);
            unsigned += value;
            signed += (byte) value;
        }
        long sum = number(148, 8);
        if (sum != unsigned && sum != signed) {
            throw malformed();
        }
        check(header.charAt(148) < 0x80, "a checksum is binary");
        return true;
    }

    private TarEntry entry(char flag, long headerSize, Map<Character, String> extensions) throws IOException {
        if (flag == 'S' || pax.keySet().stream().anyMatch(key -> key.startsWith("GNU.sparse"))) {
            throw new Declined(Declined.Kind.UNSUPPORTED, "the archive has a sparse file, which is not supported");
        }
        boolean isPosix = header.startsWith("ustar\0", 257);
        boolean isGnu = header.startsWith("ustar  \0", 257);
        boolean isExtended = isPosix || isGnu;
        boolean isStar = isPosix && header.endsWith("tar\0");
        String prefix = isPosix ? field(345, isStar && isStrict ? 131 : 155) : "";
        String name = name("path", extensions.get('L'), (prefix.isEmpty() ? "" : prefix + "/") + field(0, 100));
        TarEntry.Type type = type(flag, name);
        long size = decimal("size", headerSize);
        check(headerSize >= 0 && size >= 0, "a size is negative");
        if (size < 0) {
            throw malformed();
        }
        // GNU and star have these times where POSIX has the prefix.
        int times = isStar ? 476 : 345;
        return new TarEntry(
                type,
                decode(name),
                decode(name("linkpath", extensions.get('K'), field(157, 100))),
                (int) number(100, 8) & 07777,
                new TarEntry.Owner(
                        decimal("uid", metadata(108, 8)),
                        decimal("gid", metadata(116, 8)),
                        decode(record("uname").orElse(isExtended ? field(265, 32) : "")),
                        decode(record("gname").orElse(isExtended ? field(297, 32) : ""))),
                new TarEntry.Times(
                        time("mtime", true, 136).orElseThrow(),
                        time("atime", isStar || (isGnu && header.charAt(times) != 0), times),
                        time("ctime", isStar || (isGnu && header.charAt(times + 12) != 0), times + 12)),
                attributes(),
                isExtended ? metadata(329, 8) : 0,
                isExtended ? metadata(337, 8) : 0,
                position,
                type == TarEntry.Type.FILE || type == TarEntry.Type.UNKNOWN ? size : 0);
    }

    private TarEntry.Type type(char flag, String name) throws IOException {
        return switch (flag) {
            case '0', '\0', '7' -> {
                check(flag != '7', "a file has the type 7, which containerd does not unpack");
                check(flag == '\0' || !name.endsWith("/"), "the name of a file ends with a slash");
                yield name.endsWith("/") ? TarEntry.Type.FOLDER : TarEntry.Type.FILE;
            }
            case '1' -> TarEntry.Type.HARD_LINK;
            case '2' -> TarEntry.Type.SYMBOLIC_LINK;
            case '3' -> TarEntry.Type.CHARACTER_DEVICE;
            case '4' -> TarEntry.Type.BLOCK_DEVICE;
            case '5' -> TarEntry.Type.FOLDER;
            case '6' -> TarEntry.Type.PIPE;
            case 'g' -> TarEntry.Type.GLOBAL_HEADER;
            default -> TarEntry.Type.UNKNOWN;
        };
    }

    /** Go prefers a GNU long name to a pax record, and GNU tar does the opposite. */
    private String name(String key, @Nullable String gnu, String inHeader) throws IOException {
        Optional<String> longName =
                Optional.ofNullable(gnu).map(TarReader::untilZero).filter(name -> !name.isEmpty());
        check(record(key).isEmpty() || longName.isEmpty() || longName.equals(record(key)), "an entry has two names");
        return record(key).or(() -> longName).orElse(inHeader);
    }

    private Map<String, byte[]> attributes() {
        Map<String, byte[]> attributes = new HashMap<>();
        pax.forEach((key, value) -> {
            if (key.startsWith(ATTRIBUTE)) {
                attributes.put(decode(key.substring(ATTRIBUTE.length())), value.getBytes(ISO_8859_1));
            }
        });
        return Map.copyOf(attributes);
    }

    private void begin(long size) {
        contentLeft = size;
        padding = (int) (-size & (BLOCK - 1));
    }

    /** For a caller that has taken all unread bytes of the current entry from the underlying stream itself. */
    public void contentWasRead() {
        position += contentLeft;
        contentLeft = 0;
    }

    /** The unread bytes of the current entry. */
    public InputStream content() {
        return new InputStream() {
            @Override
            public int read() throws IOException {
                byte[] one = new byte[1];
                return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
            }

            @Override
            public int read(byte[] bytes, int offset, int length) throws IOException {
                if (contentLeft == 0) {
                    return -1;
                }
                int read = in.read(bytes, offset, (int) Math.min(length, contentLeft));
                if (read < 0) {
                    throw truncated();
                }
                contentLeft -= read;
                position += read;
                return read;
            }

            @Override
            public long skip(long bytes) throws IOException {
                byte[] step = new byte[Math.clamp(bytes, 0, 1 << 16)];
                return Math.max(0, read(step, 0, step.length));
            }
        };
    }

    private String extension(long size) throws IOException {
        if (size < 0 || size > EXTENSION_BYTES_MAX) {
            throw new Declined(Declined.Kind.LIMIT, "the archive has a header of " + size + " bytes");
        }
        begin(size);
        return new String(content().readNBytes((int) size), ISO_8859_1);
    }

    /** Parses pax records. Each has its length in bytes, a space, a key, an equals sign, a value and a newline. */
    private Map<String, String> records(String data) throws IOException {
        Map<String, String> records = new HashMap<>();
        int start = 0;
        while (start < data.length()) {
            int space = data.indexOf(' ', start);
            String digits = data.substring(start, Math.max(start, space));
            long end = start + parse(digits).orElseThrow(TarReader::malformed);
            int equals = data.indexOf('=', space);
            if (equals < 0 || end <= start || equals >= end - 1 || end > data.length()) {
                throw malformed();
            }
            start = (int) end;
            String key = data.substring(space + 1, equals);
            String value = data.substring(equals + 1, start - 1);
            check(
                    data.charAt(start - 1) == '\n'
                            && !key.isEmpty()
                            && (TEXT_RECORDS.contains(key) ? value : key).indexOf(0) < 0,
                    "a pax record is malformed");
            records.put(key, value);
        }
        return records;
    }

    /** An empty record leaves the header's field in force. */
    private Optional<String> record(String key) {
        return Optional.ofNullable(pax.get(key)).filter(value -> !value.isEmpty());
    }

    private long decimal(String key, long inHeader) throws IOException {
        Optional<Long> value = record(key).flatMap(TarReader::parse);
        boolean isValid = value.isPresent() || record(key).isEmpty();
        check(isValid, "a pax record has a malformed number");
        if (!isValid && key.equals("size")) {
            throw malformed();
        }
        return value.orElse(inHeader);
    }

    private static Optional<Long> parse(String digits) {
        try {
            return Optional.of(Long.parseLong(digits));
        } catch (NumberFormatException e) {
            return Optional.empty();
        }
    }

    private Optional<Instant> time(String key, boolean isInHeader, int offset) throws IOException {
        long seconds = isInHeader ? metadata(offset, 12) : 0;
        check(seconds > -SECONDS_MAX && seconds < SECONDS_MAX, "a time is out of range");
        Matcher text = TIME.matcher(record(key).orElse(""));
        if (text.matches()) {
            BigDecimal[] parts = new BigDecimal(text.group(1)).divideAndRemainder(BigDecimal.ONE);
            return Optional.of(Instant.ofEpochSecond(
                    parts[0].longValue(), parts[1].movePointRight(9).longValue()));
        }
        check(record(key).isEmpty(), "a time is malformed");
        return isInHeader ? Optional.of(Instant.ofEpochSecond(seconds % SECONDS_MAX)) : Optional.empty();
    }

    private String field(int offset, int length) {
        return untilZero(header.substring(offset, offset + length));
    }

    private static String untilZero(String text) {
        return text.indexOf(0) < 0 ? text : text.substring(0, text.indexOf(0));
    }

    private String decode(String text) {
        byte[] bytes = text.getBytes(ISO_8859_1);
        String plain = new String(bytes, UTF_8);
        if (!isStrict || plain.indexOf('\uFFFD') < 0) {
            return plain;
        }
        ByteBuffer from = ByteBuffer.wrap(bytes);
        CharBuffer to = CharBuffer.allocate(bytes.length);
        CharsetDecoder decoder = UTF_8.newDecoder();
        while (decoder.decode(from, to, true).isError()) {
            to.put((char) (Character.MIN_LOW_SURROGATE + (from.get() & 0xff)));
        }
        return to.flip().toString();
    }

    /** A number that the files of an artifact do not depend on. */
    private long metadata(int offset, int length) throws IOException {
        try {
            return number(offset, length);
        } catch (IOException e) {
            check(false, "a header has a malformed number");
            return 0;
        }
    }

    /** Parses octal digits, or a signed binary number if the field's first bit is set. */
    private long number(int offset, int length) throws IOException {
        String text = header.substring(offset, offset + length);
        if (text.charAt(0) >= 0x80) {
            byte[] bytes = text.getBytes(ISO_8859_1);
            bytes[0] = (byte) ((byte) (bytes[0] << 1) >> 1); // the second bit is the sign
            BigInteger value = new BigInteger(bytes);
            if (value.bitLength() >= Long.SIZE) {
                throw malformed();
            }
            return value.longValue();
        }
        // Go ignores spaces and zero bytes around the digits.
        String digits =
                isStrict ? untilZero(PADDING.trimFrom(text)) : untilZero(text).strip();
        try {
            check(!digits.startsWith("+"), "a header has a malformed number");
            return digits.isEmpty() ? 0 : Long.parseUnsignedLong(digits, 8);
        } catch (NumberFormatException e) {
            throw malformed();
        }
    }

    /** Refuses, unless lenient, what Go refuses or other programs read differently. */
    private void check(boolean isRegular, String otherwise) throws IOException {
        if (isStrict && !isRegular) {
            throw new Declined(Declined.Kind.UNSUPPORTED, "the archive is damaged or ambiguous: " + otherwise);
        }
    }

    private static EOFException truncated() {
        return new EOFException("the archive is truncated");
    }

    private static IOException malformed() {
        return new IOException("it is not a tar archive, or it is damaged");
    }
}
