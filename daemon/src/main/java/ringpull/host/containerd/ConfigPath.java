package ringpull.host.containerd;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.tomlj.Toml;
import org.tomlj.TomlParseResult;
import org.tomlj.TomlPosition;
import ringpull.core.files.TextFile;
import ringpull.core.files.TomlEntries;

/**
 * {@code config_path} in containerd's own file, without which it reads no {@code hosts.toml}. It is set only where nothing is said
 * of registries, in lines that bear a mark, and by that mark it is taken back.
 *
 * @param file containerd's {@code config.toml}
 */
record ConfigPath(Path file) {
    private static final int FILE_BYTES_MAX = 1 << 20;
    private static final String MARK = " # by ringpull";

    /** Behind the mark, where there was a line before. */
    private static final String WAS_EMPTY = ", was empty";

    private static final Pattern EMPTY = Pattern.compile("(\\s*config_path\\s*=\\s*)(?:\"\"|'')\\s*");
    private static final Pattern REPLACED = Pattern.compile("(\\s*config_path\\s*=\\s*).*" + MARK + WAS_EMPTY);

    /**
     * Sets it.
     *
     * @param plugin the one that reads it, by its name in this file
     * @return false if only a person should change the file
     */
    boolean set(String plugin, Path hosts, HostsChanges changes) throws IOException {
        boolean isNew = Files.notExists(file);
        String text = isNew ? "version = 2" + MARK + "\n" : TextFile.read(file, FILE_BYTES_MAX);
        List<String> key = List.of("plugins", plugin, "registry", "config_path");
        String value = "\"" + Toml.tomlEscape(hosts.toString()) + "\"" + MARK;
        List<String> lines = new ArrayList<>(text.lines().toList());
        TomlParseResult toml = Toml.parse(text);
        Optional<Integer> there = line(toml, key);
        Optional<Integer> table = line(toml, key.subList(0, 3));
        if (there.isPresent()) {
            Matcher empty = EMPTY.matcher(lines.get(there.get()));
            if (!empty.matches()) {
                return false;
            }
            lines.set(there.get(), empty.group(1) + value + WAS_EMPTY);
        } else if (table.isPresent()) {
            lines.add(table.get() + 1, "  config_path = " + value);
        } else {
            lines.add(ContainerdConfig.header(plugin) + MARK);
            lines.add("  config_path = " + value);
        }
        String changed = String.join("\n", lines) + "\n";
        TomlParseResult after = Toml.parse(changed);
        boolean sound = !after.hasErrors()
                && hosts.toString().equals(after.get(key))
                && TomlEntries.except(after, key).equals(TomlEntries.except(toml, key));
        if (sound) {
            changes.write(file, changed);
        }
        return sound;
    }

    private static Optional<Integer> line(TomlParseResult toml, List<String> key) {
        Optional<TomlPosition> position =
                toml.contains(key) ? Optional.ofNullable(toml.inputPositionOf(key)) : Optional.empty();
        return position.map(at -> at.line() - 1);
    }

    /** Takes back what {@link #set} wrote. */
    void unset(HostsChanges changes) throws IOException {
        if (Files.notExists(file)) {
            return;
        }
        String text = TextFile.read(file, FILE_BYTES_MAX);
        if (!text.contains(MARK)) {
            return;
        }
        List<String> lines = new ArrayList<>();
        for (String line : text.lines().toList()) {
            Matcher replaced = REPLACED.matcher(line);
            if (replaced.matches()) {
                lines.add(replaced.group(1) + "\"\"");
            } else if (!line.endsWith(MARK)) {
                lines.add(line);
            }
        }
        if (lines.isEmpty()) {
            changes.remove(file);
        } else {
            changes.write(file, String.join("\n", lines) + "\n");
        }
    }
}
