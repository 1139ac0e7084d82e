package ringpull.host.setup;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.tomlj.Toml;
import org.tomlj.TomlArray;
import org.tomlj.TomlParseResult;
import org.tomlj.TomlTable;

/** Interprets a {@code registries.conf} as podman and CRI-O do. */
final class RegistryTables {
    private RegistryTables() {}

    /**
     * The settings for the images whose names begin with a prefix. Only the table with the longest prefix applies to an image.
     *
     * @param location what the prefix is replaced with; empty with a wildcard
     * @param isVersion1 whether this is an entry in a list of the old format, which has no mirrors
     */
    record Table(Path file, String prefix, String location, boolean blocked, List<String> mirrors, boolean isVersion1) {
        /** Whether a table for this registry would take this one's place. */
        boolean covers(String registry) {
            return RegistryTables.covers(prefix, registry);
        }
    }

    /** Whether a scope is this registry, or a wildcard that matches it. */
    static boolean covers(String scope, String registry) {
        return scope.startsWith("*.") ? registry.endsWith(scope.substring(1)) : scope.equals(registry);
    }

    /** @throws IOException if the text is invalid */
    static List<Table> parse(Path file, String text) throws IOException {
        TomlTable toml = toml(file, text);
        List<Table> tables = new ArrayList<>();
        for (TomlTable table : tablesIn(toml, "registry")) {
            String location = name(table, "location");
            String prefix = name(table, "prefix");
            tables.add(new Table(
                    file,
                    prefix.isEmpty() ? location : prefix,
                    location,
                    items(table, "blocked").anyMatch(Boolean.TRUE::equals),
                    tablesIn(table, "mirror").stream()
                            .map(mirror -> name(mirror, "location"))
                            .toList(),
                    false));
        }
        for (String list : List.of("block", "insecure")) {
            version1(toml, list)
                    .map(RegistryTables::trimmed)
                    .forEach(name -> tables.add(new Table(file, name, name, list.equals("block"), List.of(), true)));
        }
        return tables;
    }

    /** Returns the registries in which short names are looked up. */
    static List<String> searched(Path file, String text) throws IOException {
        TomlTable toml = toml(file, text);
        return Stream.concat(items(toml, "unqualified-search-registries"), version1(toml, "search"))
                .map(RegistryTables::trimmed)
                .toList();
    }

    private static TomlTable toml(Path file, String text) throws IOException {
        TomlParseResult toml = Toml.parse(text);
        if (toml.hasErrors()) {
            throw new IOException(file + " is not valid TOML (line "
                    + toml.errors().getFirst().position().line() + ")");
        }
        return toml;
    }

    private static Stream<Object> version1(TomlTable toml, String list) {
        return tablesIn(toml, "registries").stream()
                .flatMap(lists -> tablesIn(lists, list).stream())
                .flatMap(table -> items(table, "registries"));
    }

    private static String name(TomlTable table, String key) {
        return trimmed(items(table, key).findFirst().orElse(""));
    }

    private static String trimmed(Object name) {
        return name.toString().replaceFirst("/+$", "");
    }

    private static List<TomlTable> tablesIn(TomlTable toml, String key) {
        return items(toml, key)
                .filter(TomlTable.class::isInstance)
                .map(TomlTable.class::cast)
                .toList();
    }

    /** Returns a key's value, or the items of its array. Like podman, ignores the case of the key. */
    private static Stream<Object> items(TomlTable toml, String key) {
        return toml.entrySet().stream()
                .filter(entry -> entry.getKey().equalsIgnoreCase(key))
                .flatMap(entry -> entry.getValue() instanceof TomlArray array
                        ? array.toList().stream()
                        : Stream.of(entry.getValue()));
    }
}
