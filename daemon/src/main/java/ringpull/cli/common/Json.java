package ringpull.cli.common;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import java.io.PrintWriter;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import ringpull.core.text.Mapper;
import ringpull.core.text.SafeText;

/** Prints one JSON object per line. The keys are a stable interface, listed in each command's help. */
public final class Json {
    private static final JsonNodeFactory NODES = JsonNodeFactory.instance;

    private static final String AGE = "_age_ms";
    private static final String INSTANT = "_ms";

    /** Keys whose values are file names. Scripts open these files, so the names are never redacted. */
    private static final Set<String> FILE_NAMES = Set.of("path", "file", "directory");

    private Json() {}

    public static ObjectNode object() {
        return NODES.objectNode();
    }

    /**
     * Converts a message from the daemon, including fields that have their default value. Keys are the names of the
     * fields, except that {@code x_age_ms} becomes {@code x_age_seconds}, a decimal fraction, and any other {@code x_ms}
     * becomes {@code x}, an instant in ISO 8601. An optional field that is absent is {@code null}. Enum values are in
     * lower case.
     */
    public static ObjectNode of(Message message) {
        ObjectNode json = object();
        for (FieldDescriptor field : message.getDescriptorForType().getFields()) {
            String key = key(field.getName());
            if (field.isRepeated()) {
                ArrayNode values = json.putArray(key);
                ((List<?>) message.getField(field)).forEach(value -> values.add(value(field, value)));
            } else if (field.hasPresence() && !message.hasField(field)) {
                json.putNull(key);
            } else {
                json.set(key, value(field, message.getField(field)));
            }
        }
        return json;
    }

    private static String key(String field) {
        if (field.endsWith(AGE)) {
            return field.substring(0, field.length() - AGE.length()) + "_age_seconds";
        }
        return field.endsWith(INSTANT) ? field.substring(0, field.length() - INSTANT.length()) : field;
    }

    private static JsonNode value(FieldDescriptor field, Object value) {
        String name = field.getName();
        return switch (value) {
            case Message message -> of(message);
            case String text -> NODES.textNode(text);
            case Boolean flag -> NODES.booleanNode(flag);
            case Integer number -> NODES.numberNode(number.intValue());
            case Double number -> NODES.numberNode(number.doubleValue());
            case Long millis when name.endsWith(AGE) -> NODES.numberNode(millis / 1000.0);
            case Long millis
            when name.endsWith(INSTANT) ->
                NODES.textNode(Instant.ofEpochMilli(millis).toString());
            case Long number -> NODES.numberNode(number.longValue());
            // A newer daemon may send unknown enum values, which have no index.
            case EnumValueDescriptor word ->
                NODES.textNode(
                        word.getIndex() < 0 ? "unrecognized" : word.getName().toLowerCase(Locale.ROOT));
            default -> throw new IllegalStateException("no JSON is defined for the type of " + field.getFullName());
        };
    }

    private static JsonNode redacted(JsonNode node) {
        return switch (node) {
            case ObjectNode object -> {
                ObjectNode copy = object();
                object.forEachEntry((key, value) -> copy.set(key, FILE_NAMES.contains(key) ? value : redacted(value)));
                yield copy;
            }
            case ArrayNode array ->
                NODES.arrayNode().addAll(array.valueStream().map(Json::redacted).toList());
            default -> node.isTextual() ? NODES.textNode(SafeText.redact(node.textValue())) : node;
        };
    }

    /** Prints the object with URLs redacted. Control characters become JSON escapes, so a parser gets the original text. */
    public static void print(PrintWriter out, ObjectNode object) {
        try {
            CommandOutput.unfiltered(out).println(SafeText.escape(Mapper.JSON.writeValueAsString(redacted(object))));
            out.flush();
        } catch (JsonProcessingException e) {
            throw new IllegalStateException("a tree of plain values is always JSON", e);
        }
    }
}
