package ringpull.core.files;

import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.tomlj.Toml;
import org.tomlj.TomlArray;
import org.tomlj.TomlTable;

/** The content of a TOML file in a comparable form that does not depend on its formatting. */
public final class TomlEntries {
    private TomlEntries() {}

    /** Returns all entries except one key, to check that an edit of that key changed nothing else. */
    public static Map<List<String>, String> except(TomlTable toml, List<String> key) {
        return toml.entryPathSet(false).stream()
                .filter(entry -> !entry.getKey().equals(key))
                .collect(Collectors.toMap(Map.Entry::getKey, entry -> text(entry.getValue())));
    }

    /** Returns a comparable form of a value. */
    public static String text(@Nullable Object value) {
        return value instanceof TomlArray array
                ? array.toJson()
                : "\"" + Toml.tomlEscape(Objects.toString(value)) + "\"";
    }
}
