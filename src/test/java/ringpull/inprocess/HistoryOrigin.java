package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.sun.net.httpserver.HttpExchange;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.core.blob.Digest;
import ringpull.demo.LocalServer;
import ringpull.origin.hub.ModelHub;

/** A registry and a model hub at one address. Their names move, and old versions stay available. */
final class HistoryOrigin extends BlobRegistry {
    private static final Pattern API = Pattern.compile("/api/models/(team/[^/]+)/(revision|tree)/(\\w+)");
    private static final Pattern FILE = Pattern.compile("/(team/[^/]+)/resolve/(\\w+)/(.+)");
    private static final int LARGE_BYTES = 100_000;

    private final Map<String, Map<String, KnownBlob>> commits = new ConcurrentHashMap<>();
    private final Map<String, String> branches = new ConcurrentHashMap<>();

    HistoryOrigin() throws IOException {}

    /** Pushes an artifact with a layer for each file, and returns its digest. */
    String push(String tag, Map<String, KnownBlob> files) throws IOException {
        List<Object> layers = new ArrayList<>();
        files.forEach((path, file) -> layers.add(descriptor(add(file), path)));
        byte[] manifest = json(Map.of(
                "schemaVersion",
                2,
                "mediaType",
                MANIFEST_TYPE,
                "config",
                Map.of(
                        "mediaType",
                        "application/vnd.oci.empty.v1+json",
                        "digest",
                        add("{}".getBytes(UTF_8)).toString(),
                        "size",
                        2),
                "layers",
                layers));
        tag(tag, manifest);
        return Digest.of(manifest).toString();
    }

    private static Object descriptor(KnownBlob blob, String title) {
        return Map.of(
                "mediaType",
                "application/octet-stream",
                "digest",
                blob.digest().toString(),
                "size",
                blob.sizeBytes(),
                "annotations",
                Map.of("org.opencontainers.image.title", title));
    }

    /** Moves a model's main branch, and returns the commit. */
    String commit(String model, Map<String, KnownBlob> files) {
        String commit = ModelHub.gitName((model + commits.size()).getBytes(UTF_8));
        files.values().forEach(this::add);
        commits.put(commit, files);
        branches.put(model, commit);
        return commit;
    }

    @Override
    protected void answer(HttpExchange exchange) throws IOException {
        Matcher api = API.matcher(exchange.getRequestURI().getPath());
        Matcher file = FILE.matcher(exchange.getRequestURI().getPath());
        if (api.matches()) {
            String commit = resolve(api.group(1), api.group(3));
            Object answer = api.group(2).equals("revision")
                    ? Map.of("id", api.group(1), "sha", commit)
                    : files(commit).entrySet().stream()
                            .map(entry -> listed(entry.getKey(), entry.getValue()))
                            .toList();
            exchange.getResponseHeaders().set("Content-Type", "application/json");
            LocalServer.send(exchange, 200, json(answer));
        } else if (file.matches()) {
            String commit = resolve(file.group(1), file.group(2));
            exchange.getResponseHeaders().set("X-Repo-Commit", commit);
            sendFile(exchange, Objects.requireNonNull(files(commit).get(file.group(3))));
        } else {
            super.answer(exchange);
        }
    }

    private String resolve(String model, String revision) {
        return revision.equals("main") ? Objects.requireNonNull(branches.get(model)) : revision;
    }

    private Map<String, KnownBlob> files(String commit) {
        return Objects.requireNonNull(commits.get(commit));
    }

    private static Object listed(String path, KnownBlob file) {
        Map<String, Object> entry = new HashMap<>(
                Map.of("type", "file", "path", path, "size", file.sizeBytes(), "oid", ModelHub.gitName(file.bytes())));
        if (file.sizeBytes() >= LARGE_BYTES) {
            entry.put("lfs", Map.of("oid", file.digest().hex(), "size", file.sizeBytes(), "pointerSize", 132));
        }
        return entry;
    }

    private void sendFile(HttpExchange exchange, KnownBlob file) throws IOException {
        if (file.sizeBytes() < LARGE_BYTES) {
            exchange.getResponseHeaders().set("ETag", '"' + ModelHub.gitName(file.bytes()) + '"');
            LocalServer.send(exchange, 200, file.bytes());
            return;
        }
        exchange.getResponseHeaders().set("X-Linked-Etag", '"' + file.digest().hex() + '"');
        exchange.getResponseHeaders().set("X-Linked-Size", String.valueOf(file.sizeBytes()));
        exchange.getResponseHeaders().set("Location", url() + "/storage/" + file.digest());
        exchange.sendResponseHeaders(302, -1);
    }

    /** With sorted keys, so that a seed always gives the same digests. */
    private static byte[] json(Object value) throws IOException {
        return new ObjectMapper()
                .writer(SerializationFeature.ORDER_MAP_ENTRIES_BY_KEYS)
                .writeValueAsBytes(value);
    }
}
