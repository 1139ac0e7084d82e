package ringpull.core.files;

import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.Charset;
import java.nio.charset.CharsetDecoder;
import java.nio.charset.CodingErrorAction;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Reads text files from any editor or operating system: UTF-8 or UTF-16, with or without a byte-order mark, and with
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
        try {
            return decode(bytes, CodingErrorAction.REPORT);
        } catch (CharacterCodingException e) {
            throw new IOException(
                    file + " is not UTF-8" + line(bytes) + ": save it as UTF-8, or convert it, for example with"
                            + " iconv -f WINDOWS-1252 -t UTF-8",
                    e);
        }
    }

    /**
     * Reads a whole file whose syntax is ASCII. Invalid bytes can only be in comments, perhaps in a legacy code page,
     * and are replaced with U+FFFD.
     *
     * @throws IOException naming the file, if it is unreadable or exceeds the limit
     */
    public static String readAscii(Path file, int bytesMax) throws IOException {
        return ascii(bytes(file, bytesMax));
    }

    /** Decodes bytes as {@link #readAscii} does. They may be truncated. */
    public static String ascii(byte[] bytes) throws CharacterCodingException {
        return decode(bytes, CodingErrorAction.REPLACE);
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

    private static String decode(byte[] bytes, CodingErrorAction onError) throws CharacterCodingException {
        CharsetDecoder decoder =
                charset(bytes).newDecoder().onMalformedInput(onError).onUnmappableCharacter(onError);
        String text = decoder.decode(ByteBuffer.wrap(bytes)).toString();
        // Concatenated files can have a byte-order mark in the middle.
        text = text.replace(String.valueOf(MARK), "").replace("\r\n", "\n").replace('\r', '\n');
        return text.isEmpty() || text.endsWith("\n") ? text : text + "\n";
    }

    /**
     * Detects the encoding from the byte-order mark, or else from the position of the zero byte in an ASCII character.
     */
    private static Charset charset(byte[] bytes) {
        if (bytes.length < 2) {
            return StandardCharsets.UTF_8;
        }
        int first = bytes[0] & 0xff;
        int second = bytes[1] & 0xff;
        if ((first == 0xff && second == 0xfe) || (first != 0 && second == 0)) {
            return StandardCharsets.UTF_16LE;
        }
        if ((first == 0xfe && second == 0xff) || (first == 0 && second != 0)) {
            return StandardCharsets.UTF_16BE;
        }
        return StandardCharsets.UTF_8;
    }

    /** Returns the line of the first invalid UTF-8 byte as part of a message, or an empty string for UTF-16. */
    private static String line(byte[] bytes) {
        if (!charset(bytes).equals(StandardCharsets.UTF_8)) {
            return "";
        }
        ByteBuffer in = ByteBuffer.wrap(bytes);
        CharsetDecoder decoder = StandardCharsets.UTF_8.newDecoder();
        decoder.decode(in, CharBuffer.allocate(bytes.length), true);
        int line = 1;
        for (int i = 0; i < in.position(); i++) {
            line += bytes[i] == '\n' ? 1 : 0;
        }
        return " in line " + line;
    }
}
