package ringpull.host.setup;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.tomlj.Toml;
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
        TomlParseResult toml = Toml.parse(text);
        if (toml.hasErrors()) {
            throw new IOException(file + " is not valid TOML (line "
                    + toml.errors().getFirst().position().line() + ")");
        }
        List<Table> tables = new ArrayList<>();
        for (TomlTable table : tablesIn(toml, "registry")) {
            String location = name(table, "location");
            String prefix = name(table, "prefix");
            tables.add(new Table(
                    file,
                    prefix.isEmpty() ? location : prefix,
                    location,
                    Boolean.TRUE.equals(table.get("blocked")),
                    tablesIn(table, "mirror").stream()
                            .map(mirror -> name(mirror, "location"))
                            .toList(),
                    false));
        }
        for (String list : List.of("block", "insecure")) {
            items(toml, "registries." + list + ".registries")
                    .map(RegistryTables::trimmed)
                    .forEach(name -> tables.add(new Table(file, name, name, list.equals("block"), List.of(), true)));
        }
        return tables;
    }

    private static String name(TomlTable table, String key) {
        return trimmed(Objects.toString(table.get(key), ""));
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

    private static Stream<Object> items(TomlTable toml, String key) {
        return toml.isArray(key) ? toml.getArrayOrEmpty(key).toList().stream() : Stream.empty();
    }
}
