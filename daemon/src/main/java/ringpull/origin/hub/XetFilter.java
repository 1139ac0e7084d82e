package ringpull.origin.hub;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.io.InputStream;
import java.util.Arrays;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Removes the {@code xetHash} members from JSON. A client that finds one in a file list downloads the file with the Xet protocol,
 * which bypasses this node. The stream overwrites them with spaces, so that the Content-Length stays valid.
 */
public final class XetFilter extends InputStream {
    private static final String MEMBER = "\"xetHash\"\\s{0,8}:\\s{0,8}(?:\"[^\"\\\\]{0,200}\"|null)";

    /** A member with one adjacent comma. Group 1 is the brace before a first member. Quotes in strings are escaped, and never match. */
    private static final Pattern REMOVED =
            Pattern.compile("(?:,\\s{0,64}" + MEMBER + ")|(\\{)\\s{0,64}" + MEMBER + "(?:\\s{0,64},)?");

    /** Longer than any match. This many bytes are held back until the bytes after them have arrived. */
    private static final int LOOKAHEAD_BYTES = 512;

    private final InputStream source;
    private final byte[] window = new byte[16 << 10];
    private int position;
    private int filtered;
    private int filled;
    private boolean ended;

    public XetFilter(InputStream source) {
        this.source = source;
    }

    /** Filters a whole document. */
    static byte[] apply(byte[] json) {
        String text = new String(json, ISO_8859_1);
        return text.contains("xetHash") ? REMOVED.matcher(text).replaceAll("$1").getBytes(ISO_8859_1) : json;
    }

    @Override
    public int read() throws IOException {
        byte[] one = new byte[1];
        return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
    }

    @Override
    public int read(byte[] bytes, int offset, int wanted) throws IOException {
        while (position == filtered) {
            if (ended) {
                return -1;
            }
            fill();
        }
        int length = Math.min(wanted, filtered - position);
        System.arraycopy(window, position, bytes, offset, length);
        position += length;
        return length;
    }

    private void fill() throws IOException {
        System.arraycopy(window, position, window, 0, filled - position);
        filled -= position;
        position = 0;
        filtered = 0;
        int length = source.read(window, filled, window.length - filled);
        ended = length < 0;
        filled += Math.max(0, length);
        filtered = ended ? filled : Math.max(0, filled - LOOKAHEAD_BYTES);
        Matcher member = REMOVED.matcher(new String(window, 0, filled, ISO_8859_1));
        while (member.find() && member.start() < filtered) {
            Arrays.fill(window, Math.max(member.start(), member.end(1)), member.end(), (byte) ' ');
        }
    }

    @Override
    public void close() throws IOException {
        source.close();
    }
}
