package ringpull.core.files;

import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.tomlj.Toml;
import org.tomlj.TomlArray;
import org.tomlj.TomlTable;

/** What a TOML file says, in a form that can be compared, however it is written. */
public final class TomlEntries {
    private TomlEntries() {}

    /** All but one key: what must stay when that is changed. */
    public static Map<List<String>, String> except(TomlTable toml, List<String> key) {
        return toml.entryPathSet(false).stream()
                .filter(entry -> !entry.getKey().equals(key))
                .collect(Collectors.toMap(Map.Entry::getKey, entry -> text(entry.getValue())));
    }

    /** A value. */
    public static String text(@Nullable Object value) {
        return value instanceof TomlArray array
                ? array.toJson()
                : "\"" + Toml.tomlEscape(Objects.toString(value)) + "\"";
    }
}
