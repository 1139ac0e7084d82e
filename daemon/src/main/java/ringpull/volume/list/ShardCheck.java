package ringpull.volume.list;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import com.google.common.io.ByteStreams;
import java.io.CharConversionException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/** Finds the signs of a checkpoint that is still being saved: truncated safetensors files, and indexes whose shards are missing. */
public final class ShardCheck {
    /** The limit of the safetensors format. An index is read up to the same size. */
    private static final long JSON_BYTES_MAX = 100_000_000;

    private static final int MISSING_MAX = 10_000;
    private static final int NAMED_MAX = 5;
    private static final JsonFactory JSON = JsonFactory.builder()
            .disable(JsonFactory.Feature.CANONICALIZE_FIELD_NAMES)
            .build();

    private ShardCheck() {}

    /** Returns one sentence for each such file. Files of other formats are ignored, whatever their names are. */
    public static List<String> warnings(FolderFiles folder) throws IOException {
        Set<String> names = folder.files().stream().map(FolderFiles.File::name).collect(Collectors.toSet());
        List<String> warnings = new ArrayList<>();
        for (FolderFiles.File file : folder.files()) {
            if (file.name().endsWith(".safetensors")) {
                checkShard(file).ifPresent(warnings::add);
            } else if (file.name().endsWith(".safetensors.index.json")
                    || file.name().endsWith(".bin.index.json")) {
                checkIndex(file, names).ifPresent(warnings::add);
            }
        }
        return warnings;
    }

    private static Optional<String> checkShard(FolderFiles.File file) throws IOException {
        long neededBytes;
        try (InputStream in = Files.newInputStream(file.path())) {
            neededBytes = neededBytes(in, file.sizeBytes());
        } catch (JsonProcessingException | CharConversionException e) {
            return Optional.empty();
        }
        return neededBytes <= file.sizeBytes()
                ? Optional.empty()
                : Optional.of(file.path() + " is truncated: it has " + file.sizeBytes()
                        + " bytes, and its header needs " + neededBytes + ". Add it again when it is complete");
    }

    /** The file begins with the length of a JSON header, which has the range of each tensor. Returns 0 for another format. */
    private static long neededBytes(InputStream in, long sizeBytes) throws IOException {
        byte[] length = in.readNBytes(Long.BYTES);
        if (length.length < Long.BYTES) {
            return Long.BYTES;
        }
        long headerBytes =
                ByteBuffer.wrap(length).order(ByteOrder.LITTLE_ENDIAN).getLong();
        if (headerBytes <= 0 || headerBytes > JSON_BYTES_MAX) {
            return 0;
        }
        long dataStart = Long.BYTES + headerBytes;
        if (dataStart > sizeBytes) {
            return dataStart;
        }
        long dataBytes = 0;
        try (JsonParser json = JSON.createParser(ByteStreams.limit(in, headerBytes))) {
            for (JsonToken token = json.nextToken(); token != null; token = json.nextToken()) {
                if (token == JsonToken.VALUE_NUMBER_INT && isIn(json, "data_offsets")) {
                    dataBytes = Math.max(dataBytes, json.getLongValue());
                }
            }
        }
        return dataStart + Math.min(dataBytes, Long.MAX_VALUE - dataStart);
    }

    private static Optional<String> checkIndex(FolderFiles.File index, Set<String> names) throws IOException {
        String folder = index.name().substring(0, index.name().lastIndexOf('/') + 1);
        Set<String> missing = new TreeSet<>();
        try (InputStream in = Files.newInputStream(index.path());
                JsonParser json = JSON.createParser(ByteStreams.limit(in, JSON_BYTES_MAX))) {
            JsonToken token = json.nextToken();
            if (token == null) {
                return Optional.of(index.path() + " is empty. Add it again when it is complete");
            }
            for (; token != null && missing.size() < MISSING_MAX; token = json.nextToken()) {
                if (token == JsonToken.VALUE_STRING
                        && isIn(json, "weight_map")
                        && !names.contains(folder + json.getText().replaceFirst("^\\./", ""))) {
                    missing.add(json.getText());
                }
            }
        } catch (JsonProcessingException | CharConversionException e) {
            return Optional.of(index.path() + " is truncated, or is not JSON. Add it again when it is complete");
        }
        return missing.isEmpty()
                ? Optional.empty()
                : Optional.of(index.path() + " lists shards that are missing: "
                        + missing.stream().limit(NAMED_MAX).collect(Collectors.joining(", "))
                        + (missing.size() > NAMED_MAX ? " and " + (missing.size() - NAMED_MAX) + " more" : "")
                        + ". Unless other ranks add them, add the folder again when it is complete");
    }

    /** Whether the current value is an element of the array or object with this key. */
    private static boolean isIn(JsonParser json, String key) {
        return !json.getParsingContext().inRoot()
                && key.equals(json.getParsingContext().getParent().getCurrentName());
    }
}
