package ringpull.catalog.hub;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.origin.hub.HubAnswer;
import ringpull.origin.hub.HubPath;
import ringpull.origin.hub.HubRead;
import ringpull.origin.hub.HubReply;

/** Reads the commit and the file list of a model from the hub's API. The list is complete, or the call fails. Used by one thread. */
final class ModelListing {
    /** The number of files that the hub recommends as a repository's maximum. */
    static final int FILES_MAX = 100_000;

    /** A page has 1,000 entries on Hugging Face. Mirrors may use smaller ones. */
    static final int PAGES_MAX = 10_000;

    private static final ObjectMapper JSON = new ObjectMapper();
    private static final Pattern NEXT = Pattern.compile("<([^<>]+)>.*");
    private static final Pattern COMMIT = Pattern.compile("[0-9A-Za-z]{1,64}");

    private final ModelName name;
    private final Hub hub;
    private Optional<Duration> age = Optional.empty();

    ModelListing(ModelName name, Hub hub) {
        this.name = name;
        this.hub = hub;
    }

    /** The age of the first answer that came from a record because the hub was unreachable. */
    Optional<Duration> age() {
        return age;
    }

    /** Resolves the revision. */
    String commit() throws HubFailed, InterruptedException {
        try (HubReply info = open(name.commit());
                JsonParser json = JSON.createParser(info.body())) {
            json.nextToken();
            while (json.nextToken() == JsonToken.FIELD_NAME) {
                boolean isCommit = json.currentName().equals("sha");
                if (json.nextToken() == JsonToken.VALUE_STRING
                        && isCommit
                        && COMMIT.matcher(json.getText()).matches()) {
                    return json.getText();
                }
                json.skipChildren();
            }
            throw new HubFailed(Reason.MALFORMED, "the hub's answer about " + name + " contains no commit");
        } catch (IOException e) {
            throw unreadable(e);
        }
    }

    /** Returns the files that the name selects, from all pages. */
    List<ModelFiles.File> files(String commit) throws HubFailed, InterruptedException {
        List<ModelFiles.File> files = new ArrayList<>();
        Set<Digest> visited = new HashSet<>();
        Optional<HubPath> page = Optional.of(name.tree(commit));
        while (page.isPresent()) {
            if (!visited.add(Digest.of(page.get().text().getBytes(StandardCharsets.US_ASCII)))) {
                throw new HubFailed(Reason.MALFORMED, "the pages of the file list of " + name + " form a loop");
            }
            if (visited.size() > PAGES_MAX) {
                throw tooLarge(PAGES_MAX + " pages");
            }
            try (HubReply list = open(page.get())) {
                read(list, files);
                page = next(list);
            }
        }
        return files;
    }

    private void read(HubReply list, List<ModelFiles.File> files) throws HubFailed {
        try (JsonParser json = JSON.createParser(list.body())) {
            if (json.nextToken() != JsonToken.START_ARRAY) {
                throw new HubFailed(Reason.MALFORMED, "the hub's file list of " + name + " is not a JSON array");
            }
            while (json.nextToken() != JsonToken.END_ARRAY) {
                JsonNode entry = JSON.readTree(json);
                String path = entry.path("path").asText();
                if (!entry.path("type").asText().equals("file") || !name.has(path)) {
                    continue;
                }
                if (files.size() == FILES_MAX) {
                    throw tooLarge(FILES_MAX + " files");
                }
                Optional<Digest> digest = Digest.tryParse(
                        "sha256:" + entry.path("lfs").path("oid").asText());
                files.add(new ModelFiles.File(path, entry.path("size").asLong(), digest, ""));
            }
        } catch (IOException e) {
            throw unreadable(e);
        }
    }

    private Optional<HubPath> next(HubReply list) throws HubFailed {
        String link = list.headers().get("link");
        if (link == null) {
            return Optional.empty();
        }
        Matcher next = NEXT.matcher(link);
        try {
            return Optional.of(new HubPath(next.matches() ? next.group(1) : ""));
        } catch (IllegalArgumentException e) {
            throw new HubFailed(Reason.MALFORMED, "the next page of the file list of " + name + " has an invalid link");
        }
    }

    /** Takes the answer from the ring, or from the hub if its path is too long or its body too large to share. */
    private HubReply open(HubPath path) throws HubFailed, InterruptedException {
        if (path.source().isPresent()) {
            Hub.Said said = hub.ask(path);
            HubAnswer answer = said.answer();
            if (!answer.isTooLarge()) {
                age = age.or(said::age);
                return checked(new HubReply(
                        answer.status(), answer.headers(), new ByteArrayInputStream(answer.body()), Optional.empty()));
            }
        }
        return checked(hub.askFor(new HubRead(path, false, Optional.empty())));
    }

    private HubReply checked(HubReply reply) throws HubFailed {
        if (reply.status() != 200) {
            reply.close();
            throw new HubFailed(Reason.NOT_FOUND, ModelFiles.unavailable(name, reply.status(), reply.headers()));
        }
        return reply;
    }

    private HubFailed tooLarge(String limit) {
        return new HubFailed(Reason.TOO_LARGE, "the file list of " + name + " exceeds the limit of " + limit);
    }

    private HubFailed unreadable(IOException e) {
        return e instanceof JsonProcessingException
                ? new HubFailed(Reason.MALFORMED, "the hub's answer about " + name + " is incomplete, or is not JSON")
                : new HubFailed(Reason.UNREACHABLE, "the hub's answer about " + name + " was cut short");
    }
}
