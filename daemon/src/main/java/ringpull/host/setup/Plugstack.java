package ringpull.host.setup;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The line of pyxis in Slurm's {@code plugstack.conf}, or in a file that it includes. A wrong option there fails every job, so the line
 * is changed only if pyxis knows the option and no other node reads the file.
 */
record Plugstack(Path file, Path importer) {
    private static final int FILES_MAX = 1_000;
    private static final long PLUGIN_BYTES_MAX = 64 << 20;
    private static final Pattern INCLUDE = Pattern.compile("(?mi)^[ \\t]*include[ \\t]+([^\\s#]+)");
    private static final Pattern PYXIS =
            Pattern.compile("(?mi)^[ \\t]*(?:required|optional)[ \\t]+([^\\s#]*pyxis\\.so)((?:[ \\t]+[^\\s#]+)*+)");
    private static final Pattern OPTION = Pattern.compile("[ \\t]+importer=(\\S*)");
    private static final Pattern CONFIGLESS = Pattern.compile("(?mi)^[^#\\n]*enable_configless");
    private static final Pattern PLUGIN_DIR = Pattern.compile("(?mi)^[ \\t]*PluginDir[ \\t]*=[ \\t]*([^\\s#]+)");
    private static final String PLUGIN_DIRS = "/usr/lib64/slurm:/usr/lib/slurm:/usr/local/lib/slurm"
            + ":/usr/lib/x86_64-linux-gnu/slurm-wlm:/usr/lib/aarch64-linux-gnu/slurm-wlm";
    private static final Set<String> LOCAL =
            Set.of("ext2", "ext3", "ext4", "xfs", "btrfs", "zfs", "f2fs", "bcachefs", "tmpfs", "rootfs", "overlay");

    /** Whether the file is on a file system that is known to belong to one host. */
    static boolean isLocal(Path file) throws IOException {
        return LOCAL.contains(Files.getFileStore(file).type());
    }

    /** Names the importer. Returns what the operator must do instead, if that is not safe. */
    List<SetupFinding> add(HostsChanges changes) throws IOException {
        String byHand = "run this command on every compute node, then add this option to the line of pyxis in"
                + " plugstack.conf:\n\nimporter=" + importer;
        for (Map.Entry<Path, String> entry : texts().entrySet()) {
            Path found = entry.getKey();
            Matcher line = PYXIS.matcher(entry.getValue());
            if (!line.find()) {
                continue;
            }
            Optional<String> named = named(line);
            if (named.equals(Optional.of(importer.toString()))) {
                changes.inPlace(found);
                return List.of();
            }
            if (named.isPresent()) {
                return finding(
                        found + " names another importer, " + named.get(),
                        "remove that option, and run this command again");
            }
            Optional<Path> plugin = plugin(line.group(1));
            if (plugin.isEmpty()) {
                return finding(
                        "the plugin " + line.group(1) + " was not found, so its version is unknown",
                        "check that pyxis is 0.24 or newer, " + byHand);
            }
            if (!knowsImporters(plugin.get())) {
                return finding(
                        plugin.get() + " does not support importers",
                        "update pyxis to 0.24 or newer, and run this command again");
            }
            if (isShared(found)) {
                return finding("other nodes may use " + found + " too, and their jobs need the importer first", byHand);
            }
            changes.write(
                    found,
                    new StringBuilder(entry.getValue())
                            .insert(line.end(), " importer=" + importer)
                            .toString());
            return List.of();
        }
        return finding(
                file + " is missing, or does not load pyxis",
                "install pyxis, or name the file with --plugstack. If the controller distributes the file,\n" + byHand);
    }

    List<SetupFinding> remove(HostsChanges changes) throws IOException {
        List<SetupFinding> findings = new ArrayList<>();
        for (Map.Entry<Path, String> entry : texts().entrySet()) {
            String rest = PYXIS.matcher(entry.getValue())
                    .replaceAll(line -> Matcher.quoteReplacement(line.group()
                            .replaceAll("[ \\t]+importer=" + Pattern.quote("" + importer) + "(?!\\S)", "")));
            if (rest.equals(entry.getValue())) {
                continue;
            }
            if (isShared(entry.getKey())) {
                findings.add(new SetupFinding(
                        entry.getKey() + " still names the importer, because other nodes may use that file",
                        "this node now runs enroot import. To stop using Ringpull on all nodes, remove the option"
                                + " importer=" + importer));
            } else {
                changes.write(entry.getKey(), rest);
            }
        }
        return findings;
    }

    /** The options on the line of pyxis; empty if no file loads it. */
    Optional<List<String>> options() throws IOException {
        return texts().values().stream()
                .flatMap(text -> PYXIS.matcher(text).results())
                .findFirst()
                .map(line -> List.of(line.group(2).split("\\s+", -1)));
    }

    private static List<SetupFinding> finding(String problem, String remedy) {
        return List.of(new SetupFinding(problem, remedy));
    }

    /** pyxis uses the last of several options. */
    private static Optional<String> named(Matcher line) {
        return OPTION.matcher(line.group(2))
                .results()
                .map(option -> option.group(1))
                .reduce((_, last) -> last);
    }

    private String slurmConf() throws IOException {
        return HostsDirectory.read(file.resolveSibling("slurm.conf")).orElse("");
    }

    private boolean isShared(Path found) throws IOException {
        return !isLocal(found) || CONFIGLESS.matcher(slurmConf()).find();
    }

    private Optional<Path> plugin(String name) throws IOException {
        Matcher configured = PLUGIN_DIR.matcher(slurmConf());
        return Pattern.compile(":")
                .splitAsStream(configured.find() ? configured.group(1) : PLUGIN_DIRS)
                .map(directory -> Path.of(directory).resolve(name))
                .filter(Files::isRegularFile)
                .findFirst();
    }

    private static boolean knowsImporters(Path plugin) throws IOException {
        return Files.size(plugin) <= PLUGIN_BYTES_MAX
                && Files.readString(plugin, ISO_8859_1).contains("importer=");
    }

    /** The file and those that it includes, by their real paths. */
    private Map<Path, String> texts() throws IOException {
        Map<Path, String> texts = new LinkedHashMap<>();
        read(file, texts);
        return texts;
    }

    private static void read(Path file, Map<Path, String> texts) throws IOException {
        if (!Files.isRegularFile(file) || texts.containsKey(file.toRealPath()) || texts.size() >= FILES_MAX) {
            return;
        }
        String text = HostsDirectory.read(file).orElse("");
        texts.put(file.toRealPath(), text);
        for (Matcher include = INCLUDE.matcher(text); include.find(); ) {
            Path pattern = file.toAbsolutePath().resolveSibling(include.group(1));
            if (Files.isDirectory(pattern.resolveSibling(""))) {
                try (DirectoryStream<Path> files =
                        Files.newDirectoryStream(pattern.resolveSibling(""), "" + pattern.getFileName())) {
                    for (Path included : files) {
                        if (!included.getFileName().toString().startsWith(".")) {
                            read(included, texts);
                        }
                    }
                }
            }
        }
    }
}
