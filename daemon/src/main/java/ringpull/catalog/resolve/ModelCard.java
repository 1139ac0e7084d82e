package ringpull.catalog.resolve;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.snakeyaml.engine.v2.api.Load;
import org.snakeyaml.engine.v2.api.LoadSettings;
import org.snakeyaml.engine.v2.api.lowlevel.Parse;
import org.snakeyaml.engine.v2.events.CollectionEndEvent;
import org.snakeyaml.engine.v2.events.CollectionStartEvent;
import org.snakeyaml.engine.v2.events.Event;
import org.snakeyaml.engine.v2.exceptions.YamlEngineException;
import ringpull.core.text.Mapper;

/** Derives the metadata that loaders use from the YAML at the head of {@code README.md}, as the hub does. The file is not trusted. */
final class ModelCard {
    static final String FILE = "README.md";

    /** A larger file is ignored. */
    static final int BYTES_MAX = 4 << 20;

    private static final Pattern FIRST_LINE = Pattern.compile("\\A\uFEFF?\\s*+---[ \\t]*+\\r?\\n");
    private static final Pattern LAST_LINE = Pattern.compile("(?m)^---[ \\t]*+$");

    /** The parser calls itself for each level. */
    private static final int DEPTH_MAX = 50;

    private static final int VALUES_MAX = 200;
    private static final int VALUE_CHARS_MAX = 200;

    private ModelCard() {}

    /** Returns a JSON object. It has no task, library or tag if the file has no valid head. */
    static byte[] metadata(byte[] readme) {
        Map<?, ?> card = head(new String(readme, StandardCharsets.UTF_8))
                .flatMap(ModelCard::parse)
                .orElse(Map.of());
        ObjectNode json = Mapper.JSON.createObjectNode();
        Set<String> tags = new LinkedHashSet<>();
        for (String key : List.of("library_name", "pipeline_tag")) {
            texts(card.get(key)).findFirst().ifPresent(value -> {
                json.put(key, value);
                tags.add(value);
            });
        }
        texts(card.get("tags")).forEach(tags::add);
        texts(card.get("base_model")).forEach(base -> tags.add("base_model:" + base));
        tags.forEach(json.putArray("tags")::add);
        return json.toString().getBytes(StandardCharsets.UTF_8);
    }

    private static Optional<String> head(String text) {
        Matcher first = FIRST_LINE.matcher(text);
        Matcher last = LAST_LINE.matcher(text);
        return first.lookingAt() && last.find(first.end())
                ? Optional.of(text.substring(first.end(), last.start()))
                : Optional.empty();
    }

    private static Optional<Map<?, ?>> parse(String yaml) {
        LoadSettings settings = LoadSettings.builder()
                .setCodePointLimit(BYTES_MAX)
                .setAllowDuplicateKeys(true)
                .build();
        try {
            int depth = 0;
            for (Event event : new Parse(settings).parseString(yaml)) {
                depth += event instanceof CollectionStartEvent ? 1 : event instanceof CollectionEndEvent ? -1 : 0;
                if (depth > DEPTH_MAX) {
                    return Optional.empty();
                }
            }
            return new Load(settings).loadFromString(yaml) instanceof Map<?, ?> card
                    ? Optional.of(card)
                    : Optional.empty();
        } catch (YamlEngineException e) {
            return Optional.empty();
        }
    }

    /** A value may be one text, or a list of them. */
    private static Stream<String> texts(@Nullable Object value) {
        Stream<?> values = value instanceof List<?> list ? list.stream() : Stream.ofNullable(value);
        return values.filter(String.class::isInstance)
                .map(String.class::cast)
                .filter(text -> !text.isEmpty() && text.length() <= VALUE_CHARS_MAX)
                .limit(VALUES_MAX);
    }
}
