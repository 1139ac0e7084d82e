package ringpull.origin.hub;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.ref.WeakReference;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.WeakHashMap;
import java.util.regex.Pattern;
import ringpull.core.blob.Digest;
import ringpull.core.text.Mapper;
import ringpull.origin.hub.CommitFiles.Entry;

/** Answers requests from the file list of a commit, as the hub does. The caller decides who may read the answer. */
public final class CommitAnswers {
    private static final int PAGE_ENTRIES = 1_000;

    /** The cursor is an index into the sorted list, so every node can continue it. */
    private static final String CURSOR = "ringpull-";

    private static final Pattern OWN_CURSOR = Pattern.compile(CURSOR + "[0-9]{1,9}");

    /** The metadata names every file, and can have many megabytes. Concurrent requests for it share one copy. */
    private static final Map<CommitFiles, Map<InfoKey, WeakReference<byte[]>>> INFOS = new WeakHashMap<>();

    private record InfoKey(HubRepository repository, boolean withBlobs) {}

    private final CommitFiles files;
    private final HubQuestion question;

    private CommitAnswers(CommitFiles files, HubQuestion question) {
        this.files = files;
        this.question = question;
    }

    /** Empty if the digest of the file is unknown, or if the request continues a list that the hub began. */
    public static Optional<HubAnswer> answer(CommitFiles files, HubQuestion question) {
        CommitAnswers from = new CommitAnswers(files, question);
        return switch (question.route()) {
            case FILE -> from.file();
            case TREE -> question.isFirstPage() || hasOwnCursor(question) ? Optional.of(from.tree()) : Optional.empty();
            case PATHS -> Optional.of(list(from.paths(), Map.of()));
            case INFO -> Optional.of(json(200, Map.of("x-repo-commit", files.commit()), from.sharedInfo()));
            case REFS -> Optional.of(json(200, Map.of(), from::refs));
        };
    }

    /** Whether the request continues a list that a node began. The hub does not understand such a cursor. */
    public static boolean hasOwnCursor(HubQuestion question) {
        return !question.isFirstPage()
                && OWN_CURSOR.matcher(question.values("cursor").getFirst()).matches();
    }

    private Optional<HubAnswer> file() {
        Optional<Entry> found = files.find(question.file()).filter(entry -> !entry.isFolder());
        if (found.isEmpty()) {
            return Optional.of(notFound());
        }
        Entry entry = found.get();
        return entry.digest().map(digest -> {
            String etag = entry.isLfs() || entry.objectName().isEmpty() ? digest.hex() : entry.objectName();
            return new HubAnswer(
                    200,
                    new TreeMap<>(Map.of("etag", '"' + etag + '"', "x-repo-commit", files.commit())),
                    Optional.of(new HubAnswer.HubFile(digest, entry.sizeBytes())),
                    new byte[0]);
        });
    }

    private HubAnswer notFound() {
        String message = "Entry not found";
        return json(
                404,
                Map.of("x-error-code", "EntryNotFound", "x-error-message", message, "x-repo-commit", files.commit()),
                out -> out.writeObject(Map.of("error", message)));
    }

    private HubAnswer tree() {
        String folder = question.file();
        if (!folder.isEmpty() && files.find(folder).filter(Entry::isFolder).isEmpty()) {
            return notFound();
        }
        String prefix = folder.isEmpty() ? "" : folder + "/";
        boolean recursive = question.isSet("recursive");
        int cursor = question.isFirstPage()
                ? 0
                : Integer.parseInt(question.values("cursor").getFirst().substring(CURSOR.length()));
        List<Entry> all = files.entries();
        List<Entry> page = new ArrayList<>();
        int index = Math.max(cursor, files.indexFrom(prefix));
        while (index < all.size() && all.get(index).path().startsWith(prefix)) {
            Entry entry = all.get(index);
            int slash = entry.path().indexOf('/', prefix.length());
            if (slash >= 0 && !recursive) {
                // Skips the subfolder: '0' is the character after '/'.
                index = Math.max(index + 1, files.indexFrom(entry.path().substring(0, slash) + '0'));
            } else if (page.size() == PAGE_ENTRIES) {
                return list(page, Map.of("link", "<" + page(recursive, index) + ">; rel=\"next\""));
            } else {
                page.add(entry);
                index++;
            }
        }
        return list(page, Map.of());
    }

    /** The link names the commit, so that the branch may move between two pages. */
    private String page(boolean recursive, int index) {
        return question.repository().folder(files.commit(), question.file()) + "?recursive=" + recursive + "&cursor="
                + CURSOR + index;
    }

    private List<Entry> paths() {
        return question.values("paths").stream()
                .flatMap(path -> files.find(path.replaceAll("^/+|/+$", "")).stream())
                .toList();
    }

    private static HubAnswer list(List<Entry> entries, Map<String, String> headers) {
        return json(200, headers, out -> {
            out.writeStartArray();
            for (Entry entry : entries) {
                out.writeStartObject();
                out.writeStringField("type", entry.isFolder() ? "directory" : "file");
                out.writeStringField("oid", entry.objectName());
                out.writeNumberField("size", entry.sizeBytes());
                lfs(out, entry, "oid");
                out.writeStringField("path", entry.path());
                out.writeEndObject();
            }
            out.writeEndArray();
        });
    }

    private static void lfs(JsonGenerator out, Entry entry, String digestKey) throws IOException {
        if (entry.isLfs()) {
            out.writeObjectFieldStart("lfs");
            out.writeStringField(digestKey, entry.digest().map(Digest::hex).orElse("*".repeat(64)));
            out.writeNumberField("size", entry.sizeBytes());
            out.writeNumberField("pointerSize", entry.pointerBytes());
            out.writeEndObject();
        }
    }

    private byte[] sharedInfo() {
        InfoKey key = new InfoKey(question.repository().inLowerCase(), question.isSet("blobs"));
        synchronized (INFOS) {
            Map<InfoKey, WeakReference<byte[]>> copies = INFOS.computeIfAbsent(files, _ -> new HashMap<>());
            byte[] body =
                    Optional.ofNullable(copies.get(key)).map(WeakReference::get).orElseGet(() -> bytes(this::info));
            copies.put(key, new WeakReference<>(body));
            return body;
        }
    }

    private void info(JsonGenerator out) throws IOException {
        // Older versions of huggingface_hub require these keys.
        ObjectNode info = Mapper.JSON
                .createObjectNode()
                .put("id", question.repository().name())
                .put("private", false)
                .put("downloads", 0)
                .put("likes", 0);
        info.putArray("tags");
        info.setAll(metadata());
        info.put("sha", files.commit()).remove("siblings");
        out.writeStartObject();
        for (Map.Entry<String, JsonNode> field : info.properties()) {
            out.writeObjectField(field.getKey(), field.getValue());
        }
        out.writeArrayFieldStart("siblings");
        boolean withBlobs = question.isSet("blobs");
        for (Entry entry : files.entries()) {
            if (!entry.isFolder()) {
                out.writeStartObject();
                out.writeStringField("rfilename", entry.path());
                if (withBlobs) {
                    out.writeStringField("blobId", entry.objectName());
                    out.writeNumberField("size", entry.sizeBytes());
                    lfs(out, entry, "sha256");
                }
                out.writeEndObject();
            }
        }
        out.writeEndArray();
        out.writeEndObject();
    }

    private ObjectNode metadata() {
        try {
            return Mapper.JSON.readTree(files.info()) instanceof ObjectNode object
                    ? object
                    : Mapper.JSON.createObjectNode();
        } catch (IOException e) {
            return Mapper.JSON.createObjectNode();
        }
    }

    /** llama.cpp finds the commit of the default branch this way. */
    private void refs(JsonGenerator out) throws IOException {
        ObjectNode refs = Mapper.JSON.createObjectNode();
        refs.putArray("branches")
                .addObject()
                .put("name", question.revision())
                .put("ref", "refs/heads/" + question.revision())
                .put("targetCommit", files.commit());
        List.of("tags", "converts", "pullRequests").forEach(refs::putArray);
        out.writeTree(refs);
    }

    private interface Body {
        void write(JsonGenerator out) throws IOException;
    }

    private static HubAnswer json(int status, Map<String, String> headers, Body body) {
        return json(status, headers, bytes(body));
    }

    private static HubAnswer json(int status, Map<String, String> headers, byte[] body) {
        TreeMap<String, String> all = new TreeMap<>(headers);
        all.put("content-type", "application/json; charset=utf-8");
        return new HubAnswer(status, all, Optional.empty(), body);
    }

    private static byte[] bytes(Body body) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (JsonGenerator out = Mapper.JSON.createGenerator(bytes)) {
            body.write(out);
        } catch (IOException e) {
            throw new UncheckedIOException("writing to memory failed", e);
        }
        return bytes.toByteArray();
    }
}
