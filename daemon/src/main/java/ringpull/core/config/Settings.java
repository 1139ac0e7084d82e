package ringpull.core.config;

import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;

/**
 * A configuration together with the value of each key, so that two can be compared key by key.
 *
 * @param values by names such as {@code [log] level}, with defaults. All tables of a repeatable kind are one entry, such as {@code
 *     [[registry]]}
 */
public record Settings(Config config, Map<String, List<Object>> values) {
    /** The names of the keys whose values differ, in alphabetical order. */
    public List<String> differences(Settings other) {
        Set<String> keys = new TreeSet<>(values.keySet());
        keys.addAll(other.values.keySet());
        keys.removeIf(key -> Objects.equals(values.get(key), other.values.get(key)));
        return List.copyOf(keys);
    }

    /** Omits the values, which include passwords. */
    @Override
    public String toString() {
        return "Settings" + values.keySet();
    }
}
