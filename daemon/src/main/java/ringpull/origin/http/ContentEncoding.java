package ringpull.origin.http;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.Optional;
import java.util.zip.GZIPInputStream;
import java.util.zip.Inflater;
import java.util.zip.InflaterInputStream;

/**
 * Decompresses a body that a server or proxy compressed although the request asked for identity encoding. Compression is
 * detected from the bytes, because Content-Encoding is often set on unchanged bodies.
 */
public final class ContentEncoding {
    private ContentEncoding() {}

    /** Whether Content-Encoding claims that the body is compressed. */
    public static boolean isClaimed(HttpAnswer answer) {
        String label = answer.header("Content-Encoding").orElse("").strip();
        return !label.isEmpty() && !label.equalsIgnoreCase("identity");
    }

    static boolean isGzip(byte[] begin) {
        return begin.length > 2 && begin[0] == 0x1f && begin[1] == (byte) 0x8b && begin[2] == 8;
    }

    /** Returns the decompressed bytes, or empty if they are not compressed or exceed the limit. */
    public static Optional<byte[]> undo(byte[] bytes, int maxBytes) {
        if (bytes.length == 0 || bytes[0] == '{') {
            return Optional.empty();
        }
        if (isGzip(bytes)) {
            return read(() -> new GZIPInputStream(new ByteArrayInputStream(bytes)), maxBytes);
        }
        boolean framed = bytes[0] == 0x78; // "deflate" occurs with and without the zlib header
        return read(() -> new InflaterInputStream(new ByteArrayInputStream(bytes), new Inflater(!framed)), maxBytes);
    }

    private interface Opened {
        InputStream open() throws IOException;
    }

    private static Optional<byte[]> read(Opened compressed, int maxBytes) {
        try (InputStream in = compressed.open()) {
            byte[] bytes = in.readNBytes(maxBytes + 1);
            return bytes.length > maxBytes ? Optional.empty() : Optional.of(bytes);
        } catch (IOException e) {
            return Optional.empty();
        }
    }
}
