package ringpull.hub;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.blob.Digest;
import ringpull.blob.Repository;
import ringpull.manifest.ImagePart;
import ringpull.origin.hub.HubAnswer;
import ringpull.origin.hub.HubPath;

/**
 * What a model consists of.
 *
 * @param commit what its revision means
 * @param age since the hub said so, where it cannot be asked now
 */
public record ModelFiles(ModelName name, String commit, Optional<Duration> age, List<File> files) {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final Pattern NEXT = Pattern.compile("<([^<>]+)>.*");

    /** Of the list, which has a thousand files each. */
    private static final int PAGES_MAX = 10;

    /** The hub's list says the SHA-256 of large files alone; each other one is a question of its own. */
    private static final int QUESTIONS_MAX = 100;

    public ModelFiles {
        files = List.copyOf(files);
    }

    /**
     * @param digest empty if the note says why it is not known
     * @param note may be empty
     */
    public record File(String path, long sizeBytes, Optional<Digest> digest, String note) {}

    /** Under which name a hub has the file's bytes; empty if nobody said what they are, or if that is too long for a name. */
    public Optional<Repository> source(File file) {
        return file.digest().flatMap(_ -> name.file(commit, file.path()).repository());
    }

    /** The files that can be fetched, each with its source. */
    public Map<ImagePart, Repository> parts() {
        Map<ImagePart, Repository> parts = new LinkedHashMap<>();
        for (File file : files) {
            source(file).ifPresent(source -> {
                Digest digest = file.digest().orElseThrow();
                parts.put(ImagePart.file(digest, file.sizeBytes()), source);
            });
        }
        return parts;
    }

    /** Asks for what the ring does not know yet. */
    public static ModelFiles of(ModelName name, Hub hub) throws HubFailed, InterruptedException {
        Hub.Said revision = ask(name, hub, name.commit());
        String commit = json(revision.answer()).path("sha").asText();
        List<File> files = new ArrayList<>();
        Optional<HubPath> page = Optional.of(name.tree(commit));
        for (int pages = 0; page.isPresent() && pages < PAGES_MAX; pages++) {
            HubAnswer list = ask(name, hub, page.get()).answer();
            for (JsonNode entry : json(list)) {
                String path = entry.path("path").asText();
                if (entry.path("type").asText().equals("file") && name.has(path)) {
                    files.add(listed(path, entry));
                }
            }
            page = next(list);
        }
        if (files.isEmpty()) {
            throw new HubFailed("not_found", "there is no file " + name);
        }
        askForOthers(name, hub, commit, files);
        return new ModelFiles(name, commit, revision.age(), files);
    }

    private static Hub.Said ask(ModelName name, Hub hub, HubPath path) throws HubFailed, InterruptedException {
        if (path.repository().isEmpty()) {
            throw new HubFailed("not_found", "the name is too long for the ring: " + name);
        }
        Hub.Said said = hub.ask(path);
        if (said.answer().status() != 200) {
            String why = said.answer()
                    .header("x-error-message")
                    .orElse("status " + said.answer().status());
            throw new HubFailed(
                    "not_found", "the hub shows " + name + " to nobody without a token, or does not have it: " + why);
        }
        return said;
    }

    private static JsonNode json(HubAnswer answer) throws HubFailed {
        try {
            return JSON.readTree(answer.body());
        } catch (IOException e) {
            throw new HubFailed("malformed", "the hub's answer is no JSON");
        }
    }

    private static Optional<HubPath> next(HubAnswer list) {
        return list.header("link").map(NEXT::matcher).filter(Matcher::matches).map(link -> new HubPath(link.group(1)));
    }

    private static File listed(String path, JsonNode entry) {
        Optional<Digest> digest =
                Digest.tryParse("sha256:" + entry.path("lfs").path("oid").asText());
        return new File(path, entry.path("size").asLong(), digest, "");
    }

    private static void askForOthers(ModelName name, Hub hub, String commit, List<File> files)
            throws InterruptedException {
        int questions = 0;
        for (int i = 0; i < files.size(); i++) {
            File file = files.get(i);
            if (file.digest().isEmpty()) {
                questions++;
                files.set(
                        i,
                        questions > QUESTIONS_MAX
                                ? new File(file.path(), file.sizeBytes(), Optional.empty(), "not looked up: name it")
                                : asked(name, hub, commit, file));
            }
        }
    }

    private static File asked(ModelName name, Hub hub, String commit, File file) throws InterruptedException {
        try {
            Optional<HubAnswer.HubFile> about =
                    ask(name, hub, name.file(commit, file.path())).answer().file();
            return new File(file.path(), file.sizeBytes(), about.map(HubAnswer.HubFile::digest), "");
        } catch (HubFailed e) {
            return new File(file.path(), file.sizeBytes(), Optional.empty(), String.valueOf(e.getMessage()));
        }
    }
}
