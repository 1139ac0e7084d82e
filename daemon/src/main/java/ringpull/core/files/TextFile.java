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
 * Reads text as editors, Windows and spreadsheets save it: UTF-8 or UTF-16, with a byte-order mark or without, with any line
 * ends. What comes out is the same for all of them: every line ends in {@code \n}, the last one too.
 */
public final class TextFile {
    private static final char MARK = '\uFEFF';

    private TextFile() {}

    /**
     * All of a file.
     *
     * @throws IOException with a sentence that names the file, if it cannot be read, is larger than that, or is no text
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
     * All of a file whose format has ASCII words only. Other bytes then stand in comments, perhaps in an old code page; they
     * become U+FFFD.
     *
     * @throws IOException with a sentence that names the file, if it cannot be read, or is larger than that
     */
    public static String readAscii(Path file, int bytesMax) throws IOException {
        return ascii(bytes(file, bytesMax));
    }

    /** The same of bytes that were read already, perhaps not to the end of the file. */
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
        // Two marked files that were joined have a mark in the middle, too.
        text = text.replace(String.valueOf(MARK), "").replace("\r\n", "\n").replace('\r', '\n');
        return text.isEmpty() || text.endsWith("\n") ? text : text + "\n";
    }

    /** By the mark, or else by where the zeros of ASCII letters stand. */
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

    /** Where the first byte stands that is no UTF-8; empty where lines cannot be counted. */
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
