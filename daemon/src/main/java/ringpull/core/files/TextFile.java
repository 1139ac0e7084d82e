package ringpull.core.files;

import com.google.common.base.CharMatcher;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Reads text files in UTF-8, or in UTF-16 with a byte-order mark, with
 * any line endings. In the result every line ends with {@code \n}, including the last.
 */
public final class TextFile {
    private static final char MARK = '\uFEFF';

    private TextFile() {}

    /**
     * Reads a whole file.
     *
     * @throws IOException naming the file, if it is unreadable, exceeds the limit, or is not valid text
     */
    public static String read(Path file, int bytesMax) throws IOException {
        byte[] bytes = bytes(file, bytesMax);
        ByteBuffer in = ByteBuffer.wrap(bytes);
        String text;
        try {
            text = charset(bytes).newDecoder().decode(in).toString();
        } catch (CharacterCodingException e) {
            int line = CharMatcher.is('\n').countIn(new String(bytes, 0, in.position(), charset(bytes))) + 1;
            throw new IOException(
                    file + " is not UTF-8 in line " + line + ": save it as UTF-8, or convert it, for example with"
                            + " iconv -f WINDOWS-1252 -t UTF-8",
                    e);
        }
        if (text.contains("\0")) {
            throw new IOException(
                    file + " contains zero bytes, as UTF-16 without a byte-order mark does: save it as UTF-8");
        }
        return normalized(text);
    }

    /**
     * Reads a whole file whose syntax is ASCII. Invalid bytes can only be in comments, perhaps in a legacy code page,
     * and are replaced with U+FFFD. Zero bytes are skipped, so a secret or a checksum has the same value in UTF-16
     * without a byte-order mark.
     *
     * @throws IOException naming the file, if it is unreadable or exceeds the limit
     */
    public static String readAscii(Path file, int bytesMax) throws IOException {
        return ascii(bytes(file, bytesMax));
    }

    /** Decodes bytes as {@link #readAscii} does. They may be truncated. */
    public static String ascii(byte[] bytes) {
        return normalized(new String(bytes, charset(bytes)).replace("\0", ""));
    }

    private static byte[] bytes(Path file, int bytesMax) throws IOException {
        try (InputStream in = Files.newInputStream(file)) {
            byte[] bytes = in.readNBytes(bytesMax + 1);
            if (bytes.length > bytesMax) {
                throw new IOException(file + " is larger than " + (bytesMax >> 20) + " MiB: is it the right file?");
            }
            return bytes;
        } catch (IOException e) {
            throw FileProblem.reading(file, e);
        }
    }

    /** The UTF-16 decoder takes the byte order from the mark. */
    private static Charset charset(byte[] bytes) {
        char first = bytes.length < 2 ? 0 : ByteBuffer.wrap(bytes).getChar();
        return first == MARK || first == Character.reverseBytes(MARK)
                ? StandardCharsets.UTF_16
                : StandardCharsets.UTF_8;
    }

    private static String normalized(String text) {
        // Concatenated files can have a byte-order mark in the middle.
        return text.replace(String.valueOf(MARK), "").indent(0);
    }
}
