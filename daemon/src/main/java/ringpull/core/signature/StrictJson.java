package ringpull.core.signature;

import com.fasterxml.jackson.core.StreamReadFeature;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.json.JsonMapper;
import java.io.IOException;
import java.util.Base64;
import ringpull.core.text.SafeText;

/** Parses JSON from outside. It rejects documents that two parsers could read differently. */
public final class StrictJson {
    private static final ObjectMapper JSON = JsonMapper.builder()
            .enable(StreamReadFeature.STRICT_DUPLICATE_DETECTION)
            .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
            .build();

    /** Bounds the memory of the tree, which is many times that of a dense document. */
    private static final int VALUES_MAX = 200_000;

    private StrictJson() {}

    /** @param what names the document in the message */
    public static JsonNode object(byte[] json, String what) throws SignatureInvalid {
        int values = 0;
        for (byte b : json) {
            values += b == ',' || b == '[' || b == '{' ? 1 : 0;
        }
        if (values > VALUES_MAX) {
            throw new SignatureInvalid(what + " has more than " + VALUES_MAX + " values");
        }
        try {
            JsonNode tree = JSON.readTree(json);
            if (tree.isObject()) {
                return tree;
            }
        } catch (IOException e) {
            // Reported below. The parser's message would quote the document.
        }
        throw new SignatureInvalid(what + " is truncated, or is not valid JSON");
    }

    static byte[] base64(JsonNode text, String what) throws SignatureInvalid {
        try {
            if (text.isTextual()) {
                return Base64.getDecoder()
                        .decode(text.asText().replace('-', '+').replace('_', '/'));
            }
        } catch (IllegalArgumentException e) {
            // Reported below.
        }
        throw new SignatureInvalid(what + " is missing, or is not base64");
    }

    /** Shortens a value for a message. */
    static String brief(JsonNode value) {
        String text = value.asText();
        return text.isEmpty() ? "(none)" : SafeText.shorten(text, 201, "…");
    }
}
