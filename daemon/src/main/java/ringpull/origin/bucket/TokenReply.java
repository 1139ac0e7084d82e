package ringpull.origin.bucket;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import java.io.IOException;
import java.util.Optional;
import ringpull.core.text.Mapper;
import ringpull.origin.url.StoreError;

/** The JSON that a token server has sent. No message quotes a token. */
public final class TokenReply {
    private final String server;
    private final JsonNode json;

    /** @param server its name in messages */
    public TokenReply(String server, String text) {
        this.server = server;
        this.json = parse(text);
    }

    /** Throws if the server has refused. */
    public static TokenReply of(String server, CloudHttp.Reply reply) throws IOException {
        if (reply.status() >= 500) {
            throw new IOException(
                    server + " has failed (" + StoreError.quote(reply.status() + " " + reply.text()) + ")");
        }
        if (reply.status() != 200) {
            throw refusal(
                    server,
                    reply.status() + " "
                            + parse(reply.text()).path("error_description").asText(reply.text()));
        }
        return new TokenReply(server, reply.text());
    }

    public static BucketSession.Refused refusal(String server, String reason) {
        return new BucketSession.Refused(server + " issues no credentials (" + StoreError.quote(reason) + ")");
    }

    static JsonNode parse(String text) {
        try {
            return Mapper.JSON.readTree(text);
        } catch (JsonProcessingException e) {
            return MissingNode.getInstance(); // the parser's message would quote the text
        }
    }

    public String text(String field) throws IOException {
        String value = json.path(field).asText("");
        if (value.isEmpty()) {
            throw new IOException("the answer of " + server + " has no " + field);
        }
        return value;
    }

    /** A number of seconds, which may be written as a string. */
    public Optional<Long> number(String field) {
        return Optional.of(json.path(field).asLong()).filter(seconds -> seconds > 0 && seconds < 1L << 40);
    }
}
