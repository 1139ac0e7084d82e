package ringpull.fetch.chunked;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.StreamReadConstraints;
import com.github.luben.zstd.ZstdInputStreamNoFinalizer;
import com.google.common.hash.Hasher;
import com.google.common.hash.Hashing;
import com.google.common.io.ByteStreams;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import ringpull.core.blob.ByteRange;

/**
 * Reads the table of contents of a zstd:chunked layer. Such a layer has a zstd frame for each part of a file, and one for the tar headers
 * between two files. The table follows as compressed JSON, and a footer says where it is. Nothing in it is trusted.
 */
final class TableOfContents {
    static final int FOOTER_BYTES = 64;

    /** The size of the footer that skopeo 1.9 and podman 4.3 write. */
    private static final int OLD_FOOTER_BYTES = 40;

    private static final int COMPRESSED_BYTES_MAX = 8 << 20;
    private static final long JSON_BYTES_MAX = 256 << 20;
    private static final int PIECES_MAX = 200_000;

    /** Limits the decoder's memory to 32 MiB. */
    private static final int WINDOW_LOG_MAX = 25;

    private static final int TAR_BLOCK_BYTES = 512;
    private static final JsonFactory JSON = JsonFactory.builder()
            .streamReadConstraints(
                    StreamReadConstraints.builder().maxStringLength(1 << 20).build())
            .build();

    private final long piecesEnd;
    private final List<Piece> pieces = new ArrayList<>();
    private Hasher headers = hasher();
    private long position;
    private long fileEnd;
    private String partDigest = "";

    /**
     * A range of the layer that was compressed on its own.
     *
     * @param key equal for pieces that should have the same content before compression
     * @param isHeaders whether it has tar headers. They have no digest, so their key is a hash of what the table says about them
     */
    record Piece(long offset, int length, long key, boolean isHeaders) {
        long end() {
            return offset + length;
        }
    }

    private TableOfContents(long piecesEnd) {
        this.piecesEnd = piecesEnd;
    }

    /** @param tail the last bytes of the layer, at least {@link #FOOTER_BYTES} */
    static ByteRange locate(byte[] tail, long sizeBytes) throws IOException {
        int footerBytes = switch (new String(tail, tail.length - Long.BYTES, Long.BYTES, StandardCharsets.ISO_8859_1)) {
            case "GNUlInUx" -> FOOTER_BYTES;
            case "GnUlInUx" -> OLD_FOOTER_BYTES;
            default -> throw new IOException("the layer has no zstd:chunked footer");
        };
        ByteBuffer footer =
                ByteBuffer.wrap(tail, tail.length - footerBytes, footerBytes).order(ByteOrder.LITTLE_ENDIAN);
        long offset = footer.getLong();
        long length = footer.getLong();
        if (offset < 0 || length <= 0 || offset > sizeBytes - length) {
            throw new IOException("the layer's footer points outside the layer");
        }
        if (length > COMPRESSED_BYTES_MAX) {
            throw new IOException("the table of contents is larger than " + (COMPRESSED_BYTES_MAX >> 20) + " MiB");
        }
        return new ByteRange(offset, length);
    }

    /**
     * Returns the pieces in the order of their offsets, without overlaps. Call it on a platform thread.
     *
     * @param offset of the table in the layer
     */
    static List<Piece> pieces(byte[] compressed, long offset) throws IOException {
        try (InputStream in = new ZstdInputStreamNoFinalizer(new ByteArrayInputStream(compressed))
                        .setLongMax(WINDOW_LOG_MAX);
                JsonParser json = JSON.createParser(ByteStreams.limit(in, JSON_BYTES_MAX))) {
            return new TableOfContents(offset).read(json);
        } catch (IOException e) {
            throw new IOException(
                    "unusable table of contents: "
                            + String.valueOf(e.getMessage()).lines().findFirst().orElse(""),
                    e);
        } catch (LinkageError e) {
            throw new IOException("the library for zstd does not load: " + e, e);
        }
    }

    private List<Piece> read(JsonParser json) throws IOException {
        json.nextToken();
        for (String field = json.nextFieldName(); field != null; field = json.nextFieldName()) {
            if (json.nextToken() == JsonToken.START_ARRAY && field.equals("entries")) {
                while (json.nextToken() == JsonToken.START_OBJECT) {
                    add(new Entry(json));
                }
            } else {
                json.skipChildren();
            }
        }
        cut(fileEnd, partDigest);
        return pieces;
    }

    private void add(Entry entry) throws IOException {
        if (entry.isChunk) {
            cut(entry.offset, partDigest);
            partDigest = entry.chunkDigest;
            return;
        }
        headers.putLong(entry.header.hash().asLong());
        if (entry.endOffset > 0) {
            cut(fileEnd, partDigest);
            cut(entry.offset, headers.hash().asLong(), true);
            headers = hasher().putLong(
                            entry.sizeBytes % TAR_BLOCK_BYTES); // the file's padding comes before the next header
            partDigest = entry.chunkDigest.isEmpty() ? entry.digest : entry.chunkDigest;
            fileEnd = entry.endOffset;
        }
    }

    private void cut(long end, String digest) throws IOException {
        if (digest.isEmpty() && end > position) {
            throw new IOException("a file has no digest");
        }
        cut(end, hasher().putUnencodedChars(digest).hash().asLong(), false);
    }

    /** Adds the piece from the current position to this offset. */
    private void cut(long end, long key, boolean isHeaders) throws IOException {
        if (end < position || end > piecesEnd) {
            throw new IOException("its offsets are out of order");
        }
        if (pieces.size() == PIECES_MAX) {
            throw new IOException("it has more than " + PIECES_MAX + " pieces");
        }
        if (end > position && end - position <= Integer.MAX_VALUE) {
            pieces.add(new Piece(position, (int) (end - position), key, isHeaders));
        }
        position = end;
    }

    private static Hasher hasher() {
        return Hashing.murmur3_128().newHasher();
    }

    /** A file, a folder or a link, or a further part of the file before it. */
    private static final class Entry {
        private final Hasher header = hasher();
        private boolean isChunk;
        private long offset;
        private long endOffset;
        private long sizeBytes;
        private String digest = "";
        private String chunkDigest = "";

        Entry(JsonParser json) throws IOException {
            for (String field = json.nextFieldName(); field != null; field = json.nextFieldName()) {
                json.nextToken();
                switch (field) {
                    case "offset" -> offset = json.getLongValue();
                    case "endOffset" -> endOffset = json.getLongValue();
                    case "digest" -> digest = json.getValueAsString("");
                    case "chunkDigest" -> chunkDigest = json.getValueAsString("");
                    case "chunkSize", "chunkOffset", "chunkType" -> {}
                    default -> describe(field, json);
                }
                json.skipChildren();
            }
        }

        private void describe(String field, JsonParser json) throws IOException {
            isChunk |= field.equals("type") && json.getText().equals("chunk");
            sizeBytes = field.equals("size") ? json.getLongValue() : sizeBytes;
            header.putUnencodedChars(field).putUnencodedChars(json.getText());
            if (json.currentToken() == JsonToken.START_OBJECT) {
                while (json.nextFieldName() != null) {
                    header.putUnencodedChars(json.currentName());
                    json.nextToken();
                    header.putUnencodedChars(json.getText());
                    json.skipChildren();
                }
            }
        }
    }
}
