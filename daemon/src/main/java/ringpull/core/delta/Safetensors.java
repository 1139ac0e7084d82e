package ringpull.core.delta;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;

/** Reads where the tensors of a safetensors file are. The file begins with the length of a JSON header, which lists them. */
final class Safetensors {
    private static final int HEADER_BYTES_MAX = 16 << 20;
    private static final int TENSORS_MAX = 100_000;
    private static final JsonFactory JSON = JsonFactory.builder()
            .disable(JsonFactory.Feature.CANONICALIZE_FIELD_NAMES)
            .build();

    private Safetensors() {}

    /** The range of each tensor that has bytes, by name. Empty if the file has another format, or exceeds a limit. */
    static Map<String, ByteRange> tensors(BlobFile file) throws IOException {
        if (file.sizeBytes() <= Long.BYTES) {
            return Map.of();
        }
        long headerBytes = ByteBuffer.wrap(file.read(new ByteRange(0, Long.BYTES)))
                .order(ByteOrder.LITTLE_ENDIAN)
                .getLong();
        if (headerBytes < 2 || headerBytes > Math.min(HEADER_BYTES_MAX, file.sizeBytes() - Long.BYTES)) {
            return Map.of();
        }
        byte[] header = file.read(new ByteRange(Long.BYTES, headerBytes));
        // The parser would take zero bytes for a sign of UTF-32.
        if (header[0] != '{' || header[1] == 0) {
            return Map.of();
        }
        long dataStart = Long.BYTES + headerBytes;
        Map<String, ByteRange> tensors = new HashMap<>();
        try (JsonParser json = JSON.createParser(header)) {
            json.nextToken();
            while (json.nextToken() == JsonToken.FIELD_NAME && tensors.size() < TENSORS_MAX) {
                String name = json.currentName();
                range(json, dataStart, file.sizeBytes() - dataStart).ifPresent(range -> tensors.put(name, range));
            }
        } catch (JsonProcessingException e) {
            return Map.of();
        }
        return tensors;
    }

    private static Optional<ByteRange> range(JsonParser json, long dataStart, long dataBytes) throws IOException {
        if (json.nextToken() != JsonToken.START_OBJECT) {
            json.skipChildren();
            return Optional.empty();
        }
        Optional<ByteRange> range = Optional.empty();
        while (json.nextToken() == JsonToken.FIELD_NAME) {
            boolean isOffsets = json.currentName().equals("data_offsets");
            if (json.nextToken() == JsonToken.START_ARRAY && isOffsets) {
                long begin = json.nextLongValue(-1);
                long end = json.nextLongValue(-1);
                if (json.nextToken() == JsonToken.END_ARRAY && 0 <= begin && begin < end && end <= dataBytes) {
                    range = Optional.of(new ByteRange(dataStart + begin, end - begin));
                }
            } else {
                json.skipChildren();
            }
        }
        return range;
    }
}
