package ringpull.origin.hub;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.sun.net.httpserver.HttpExchange;
import java.io.IOException;
import java.net.URI;
import java.net.URLDecoder;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;

/** What a {@link ModelHub} says below {@code /api/} of its repository. */
record ModelHubApi(URI hub, String model, String commit, Map<String, byte[]> files, boolean masked) {
    private static final int PAGE_ENTRIES = 150;
    private static final ObjectMapper JSON = new ObjectMapper();

    /** Empty if there is no such folder. */
    Optional<Object> answer(HttpExchange exchange, String question, String body) throws IOException {
        String[] fields = question.split("/", 4);
        return switch (exchange.getRequestMethod() + " " + (fields.length > 1 ? fields[1] : "")) {
            case "GET tree" -> tree(exchange, fields.length > 3 ? fields[3] + "/" : "");
            case "POST paths-info" -> {
                List<String> form = List.of(URLDecoder.decode(body, UTF_8).split("&", -1));
                yield Optional.of(paths().filter(path -> form.contains("paths=" + path))
                        .map(this::entry)
                        .toList());
            }
            case "POST preupload" ->
                Optional.of(Map.of(
                        "files",
                        JSON.readTree(body).findValuesAsText("path").stream()
                                .map(path -> Map.of("path", path, "uploadMode", "regular", "shouldIgnore", false))
                                .toList()));
            case "GET refs" ->
                Optional.of(Map.of(
                        "branches", List.of(Map.of("name", "main", "ref", "refs/heads/main", "targetCommit", commit))));
            case "POST commit" -> Optional.of(commit(body));
            default ->
                Optional.of(new TreeMap<>(Map.of(
                        "id",
                        model,
                        "sha",
                        commit,
                        "private",
                        false,
                        "siblings",
                        files.keySet().stream()
                                .map(name -> Map.of("rfilename", name))
                                .toList())));
        };
    }

    /** Of files, and of the folders that they lie in. */
    private Stream<String> paths() {
        return files.keySet().stream()
                .flatMap(path -> Stream.of(path.replaceFirst("/[^/]*$", ""), path))
                .distinct();
    }

    private Map<String, Object> entry(String path) {
        byte[] file = files.get(path);
        if (file == null) {
            return Map.of("type", "directory", "oid", commit, "size", 0, "path", path);
        }
        String digest = masked ? "*".repeat(64) : ModelHub.sha256(file);
        Map<String, Object> entry = new TreeMap<>(Map.of("type", "file", "size", file.length, "path", path));
        entry.put("oid", ModelHub.gitName(file));
        entry.put("xetHash", masked ? digest : ModelHub.xetHash(file));
        if (file.length >= ModelHub.LARGE_BYTES) {
            entry.put("lfs", Map.of("oid", digest, "size", file.length, "pointerSize", 132));
        }
        return entry;
    }

    private Optional<Object> tree(HttpExchange exchange, String folder) {
        String query = String.valueOf(exchange.getRequestURI().getQuery()).toLowerCase(Locale.ROOT);
        List<String> all = paths().filter(path -> path.startsWith(folder))
                .filter(path -> query.contains("recursive=true") || path.indexOf('/', folder.length()) < 0)
                .toList();
        boolean second = query.contains("cursor=");
        if (!second && all.size() > PAGE_ENTRIES) {
            exchange.getResponseHeaders()
                    .set("Link", "<" + hub + exchange.getRequestURI() + "&cursor=2>; rel=\"next\"");
        }
        Stream<String> page =
                second ? all.stream().skip(PAGE_ENTRIES) : all.stream().limit(PAGE_ENTRIES);
        return all.isEmpty()
                ? Optional.empty()
                : Optional.of(page.map(this::entry).toList());
    }

    private Map<String, String> commit(String lines) throws IOException {
        for (String line : lines.lines().toList()) {
            JsonNode change = JSON.readTree(line);
            if (change.path("key").asText().equals("file")) {
                files.put(
                        change.at("/value/path").asText(),
                        change.at("/value/content").binaryValue());
            }
        }
        return Map.of("commitOid", commit, "commitUrl", "https://huggingface.co/" + model + "/commit/" + commit);
    }
}
