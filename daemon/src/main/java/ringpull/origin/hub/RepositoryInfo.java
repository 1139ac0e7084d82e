package ringpull.origin.hub;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * The hub's answer about a revision of a repository.
 *
 * @param metadata the answer without its list of files; empty if that is too large to keep
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
public record RepositoryInfo(String commit, byte[] metadata) {
    private static final JsonFactory JSON = new JsonFactory();

    /** Mirrors may name commits in their own way. */
    private static final Pattern COMMIT = Pattern.compile("[0-9A-Za-z]{1,64}");

    /** Empty if the answer names no commit. */
    public static Optional<RepositoryInfo> read(InputStream body) throws IOException {
        Optional<String> commit = Optional.empty();
        ByteArrayOutputStream kept = new ByteArrayOutputStream();
        try (JsonParser json = JSON.createParser(body);
                JsonGenerator out = JSON.createGenerator(kept)) {
            json.nextToken();
            out.writeStartObject();
            while (json.nextToken() == JsonToken.FIELD_NAME) {
                String key = json.currentName();
                if (json.nextToken() == JsonToken.VALUE_STRING && key.equals("sha")) {
                    commit = Optional.of(json.getText()).filter(COMMIT.asMatchPredicate());
                }
                if (key.equals("siblings") || kept.size() > CommitFiles.INFO_BYTES_MAX) {
                    json.skipChildren();
                } else {
                    out.writeFieldName(key);
                    copyValue(json, out, kept);
                }
            }
        }
        byte[] metadata = kept.size() > CommitFiles.INFO_BYTES_MAX ? new byte[0] : kept.toByteArray();
        return commit.map(sha -> new RepositoryInfo(sha, metadata));
    }

    /** Stops writing at the size limit. */
    private static void copyValue(JsonParser json, JsonGenerator out, ByteArrayOutputStream kept) throws IOException {
        int depth = 0;
        do {
            if (kept.size() <= CommitFiles.INFO_BYTES_MAX) {
                out.copyCurrentEventExact(json);
            }
            depth += json.currentToken().isStructStart()
                    ? 1
                    : json.currentToken().isStructEnd() ? -1 : 0;
        } while (depth > 0 && json.nextToken() != null);
    }

    /** The commit that a cached answer names, in a header or in its body. */
    public static Optional<String> commit(HubAnswer answer) {
        try {
            Optional<String> stated = answer.header("x-repo-commit");
            return stated.isPresent() || answer.status() != 200
                    ? stated
                    : read(new ByteArrayInputStream(answer.body())).map(RepositoryInfo::commit);
        } catch (IOException e) {
            return Optional.empty();
        }
    }
}
