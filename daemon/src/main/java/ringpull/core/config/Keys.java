package ringpull.core.config;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.tomlj.TomlArray;
import org.tomlj.TomlPosition;
import org.tomlj.TomlTable;

/** The keys of one table. Reading a key marks it as known, and {@link #end} reports all others as errors. */
final class Keys {
    private final String name;
    private final @Nullable TomlTable table;
    private final Problems problems;
    private final List<String> known = new ArrayList<>();
    private final Map<String, List<Object>> values;

    /**
     * @param name the table's name in messages, such as {@code [mirror]}; empty for the top level
     * @param values receives every value that is read, for {@link Settings}
     */
    Keys(String name, @Nullable TomlTable table, Problems problems, Map<String, List<Object>> values) {
        this.values = values;
        this.name = name;
        this.table = table;
        this.problems = problems;
    }

    /** @param parser throws IllegalArgumentException with a message that follows "must be" */
    <T> T get(String key, T fallback, Function<Object, T> parser) {
        T value = parse(key, fallback, parser);
        values.computeIfAbsent(name.startsWith("[[") ? name : name + " " + key, _ -> new ArrayList<>())
                .add(value);
        return value;
    }

    private <T> T parse(String key, T fallback, Function<Object, T> parser) {
        known.add(key);
        Object value = value(key);
        if (value == null) {
            return fallback;
        }
        try {
            return parser.apply(value);
        } catch (IllegalArgumentException e) {
            problem(key, "must be " + e.getMessage());
            return fallback;
        }
    }

    /** Reads an optional key. The empty string means "not set", so that every key can be listed with its default. */
    <T> Optional<T> find(String key, Function<Object, T> parser) {
        return get(
                key, Optional.empty(), value -> "".equals(value) ? Optional.empty() : Optional.of(parser.apply(value)));
    }

    boolean has(String key) {
        return value(key) != null;
    }

    Keys table(String key) {
        known.add(key);
        Object value = value(key);
        if (value != null && !(value instanceof TomlTable)) {
            problem(key, "must be a table: write [" + key + "]");
        }
        return new Keys("[" + key + "]", value instanceof TomlTable inner ? inner : null, problems, values);
    }

    List<Keys> tables(String key, int most) {
        known.add(key);
        Object value = value(key);
        List<Keys> all = new ArrayList<>();
        String header = "[[" + (name.isEmpty() ? "" : name.replaceAll("[\\[\\]]", "") + ".") + key + "]]";
        if (value instanceof TomlArray array && array.size() <= most) {
            for (int i = 0; i < array.size(); i++) {
                if (array.get(i) instanceof TomlTable inner) {
                    all.add(new Keys(header, inner, problems, values));
                } else {
                    problem(key, "must be tables: write " + header);
                }
            }
        } else if (value instanceof TomlArray) {
            problem(key, "must be at most " + most + " tables");
        } else if (value != null) {
            problem(key, "must be a list of tables: write " + header);
        }
        return all;
    }

    void problem(String key, String problem) {
        problems.add(position(key), (name.isEmpty() ? "" : name + " ") + key + " " + problem);
    }

    /** Reports every key that was not read. Must be called last. */
    void end() {
        if (table == null) {
            return;
        }
        for (String key : table.keySet()) {
            if (!known.contains(key)) {
                problems.add(position(key), "unknown " + what(key) + "; " + suggestion(key));
            }
        }
    }

    boolean exists() {
        return table != null;
    }

    /** Returns whether the file sets any key of this table. */
    boolean isWritten() {
        return table != null && !table.isEmpty();
    }

    private String what(String key) {
        if (!name.isEmpty()) {
            return "key " + key + " in " + name;
        }
        return value(key) instanceof TomlTable ? "table [" + key + "]" : "key " + key + " outside any table";
    }

    private String suggestion(String key) {
        return Nearest.of(key, known)
                .map(nearest -> "did you mean " + nearest + "?")
                .orElseGet(() -> "known are: " + String.join(", ", known));
    }

    private @Nullable Object value(String key) {
        return table == null ? null : table.get(List.of(key));
    }

    private @Nullable TomlPosition position(String key) {
        return table == null ? null : table.inputPositionOf(List.of(key));
    }
}
