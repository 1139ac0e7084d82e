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
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.core.files.WeightFiles;

/** Finds the signs of a checkpoint that is still being saved: truncated safetensors files, and missing shards. */
public final class ShardCheck {
    /** The limit of the safetensors format. An index is read up to the same size. */
    private static final long JSON_BYTES_MAX = 100_000_000;

    private static final int MISSING_MAX = 10_000;
    private static final JsonFactory JSON = JsonFactory.builder()
            .disable(JsonFactory.Feature.CANONICALIZE_FIELD_NAMES)
            .build();

    private static final Pattern SHARD =
            Pattern.compile("(.*)-[0-9]{5}-of-([0-9]{5,6})(\\.safetensors|\\.bin|\\.gguf)");

    /** These are named like weights, and no model can be loaded from them. */
    private static final Pattern TRAINING_STATE = Pattern.compile("optim|scheduler|scaler|rng_state|random_states");

    /** The hub's cache notes with an empty file in this folder that a repository lacks that file. */
    private static final String ABSENT = ".no_exist/";

    private static final String ADVICE = "Unless other ranks add them, add the folder again when it is complete";

    private final Set<String> paths = new HashSet<>();
    private final Set<Finding> findings = new LinkedHashSet<>();

    /** The shards that an index lists, and those of a set that lacks others. */
    private final Set<String> indexed = new HashSet<>();

    private final Set<String> incomplete = new HashSet<>();

    /** The folder of each finding that does no harm if other weights are there, as after one of two formats was excluded. */
    private final Map<String, String> leftovers = new LinkedHashMap<>();

    /**
     * A sentence for the user.
     *
     * @param isFault whether a loader would fail
     */
    public record Finding(String text, boolean isFault) {}

    private ShardCheck(FolderFiles folder) {
        paths.addAll(folder.byPath().keySet());
        paths.addAll(folder.links().keySet());
    }

    /** Returns one finding for each such file or set of shards. Files of other formats are ignored, whatever their names are. */
    public static List<Finding> of(FolderFiles folder) throws IOException {
        ShardCheck check = new ShardCheck(folder);
        for (Map.Entry<String, FolderFiles.File> file : folder.byPath().entrySet()) {
            String path = file.getKey();
            if (path.startsWith(ABSENT) || path.contains("/" + ABSENT)) {
                continue;
            }
            if (path.endsWith(".safetensors")) {
                checkShard(file.getValue()).ifPresent(check::addFault);
            } else if (path.endsWith(".safetensors.index.json") || path.endsWith(".bin.index.json")) {
                check.checkIndex(folderOf(path), file.getValue());
            }
        }
        check.checkNumberedShards();
        check.leftovers.forEach((text, where) -> check.findings.add(new Finding(text, !check.hasWholeWeights(where))));
        return List.copyOf(check.findings);
    }

    private static String folderOf(String path) {
        return path.substring(0, path.lastIndexOf('/') + 1);
    }

    private void addFault(String text) {
        findings.add(new Finding(text, true));
    }

    /** A trainer writes the index last, so it may have been stopped before there was one. */
    private void checkNumberedShards() {
        Map<String, List<String>> sets = new TreeMap<>();
        for (String path : paths) {
            Matcher shard = SHARD.matcher(path);
            if (shard.matches() && !indexed.contains(path) && !path.contains(ABSENT)) {
                sets.computeIfAbsent(shard.replaceFirst("$1-*-of-$2$3"), _ -> new ArrayList<>())
                        .add(path);
            }
        }
        sets.forEach((pattern, shards) -> {
            int total = Integer.parseInt(SHARD.matcher(shards.getFirst()).replaceFirst("$2"));
            if (shards.size() < total) {
                incomplete.addAll(shards);
                leftovers.put(
                        "only " + shards.size() + " of the " + total + " shards " + pattern + " exist. " + ADVICE,
                        folderOf(pattern));
            }
        });
    }

    private boolean hasWholeWeights(String folder) {
        return paths.stream()
                .filter(path -> path.startsWith(folder) && path.indexOf('/', folder.length()) < 0)
                .anyMatch(path -> WeightFiles.matches(path)
                        && !incomplete.contains(path)
                        && !TRAINING_STATE
                                .matcher(path.substring(folder.length()))
                                .find());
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

    private void checkIndex(String folder, FolderFiles.File index) throws IOException {
        Set<String> missing = new TreeSet<>();
        Set<String> present = new HashSet<>();
        try (InputStream in = Files.newInputStream(index.path());
                JsonParser json = JSON.createParser(ByteStreams.limit(in, JSON_BYTES_MAX))) {
            JsonToken token = json.nextToken();
            if (token == null) {
                addFault(index.path() + " is empty. Add it again when it is complete");
            }
            for (; token != null && missing.size() < MISSING_MAX; token = json.nextToken()) {
                if (token == JsonToken.VALUE_STRING && isIn(json, "weight_map")) {
                    String shard = folder + json.getText().replaceFirst("^\\./", "");
                    if (paths.contains(shard)) {
                        present.add(shard);
                    } else {
                        missing.add(json.getText());
                    }
                }
            }
        } catch (JsonProcessingException | CharConversionException e) {
            addFault(index.path() + " is truncated, or is not JSON. Add it again when it is complete");
            return;
        }
        indexed.addAll(present);
        String text = index.path() + " lists shards that are missing: " + TreeRules.some(missing) + ". " + ADVICE;
        if (!missing.isEmpty() && present.isEmpty()) {
            leftovers.put(text, folder);
        } else if (!missing.isEmpty()) {
            incomplete.addAll(present);
            addFault(text);
        }
    }

    /** Whether the current value is an element of the array or object with this key. */
    private static boolean isIn(JsonParser json, String key) {
        return !json.getParsingContext().inRoot()
                && key.equals(json.getParsingContext().getParent().getCurrentName());
    }
}
