package ringpull.host.setup;

import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.regex.PatternSyntaxException;
import java.util.stream.Collectors;
import org.tomlj.Toml;
import org.tomlj.TomlParseResult;
import org.tomlj.TomlPosition;
import org.tomlj.TomlTable;
import ringpull.core.files.TextFile;

/**
 * containerd's {@code config.toml} and the files that it imports. They are read only to tell the user which one to
 * change. {@link EffectiveConfig} has the merged result.
 *
 * @param file the main file
 * @param documents the main file and its imports, of which later ones take precedence; empty if the file does not exist
 */
record ContainerdConfig(Path file, List<Document> documents) {
    private static final int FILE_BYTES_MAX = 1 << 20;
    private static final int IMPORTS_MAX = 100;
    private static final String CRI_1 = "cri";
    private static final String CRI_2 = "io.containerd.grpc.v1.cri";
    private static final String CRI_3 = "io.containerd.cri.v1.images";
    static final List<String> CRI = List.of(CRI_1, CRI_2, CRI_3);
    static final String RESTART = "systemctl restart containerd    (running containers stay)";

    record Document(Path path, TomlParseResult toml) {
        boolean has(String plugin) {
            return toml.isTable(List.of("plugins", plugin));
        }
    }

    static ContainerdConfig read(Path file) throws IOException {
        List<Document> documents = new ArrayList<>();
        if (Files.exists(file)) {
            Document main = parse(file);
            documents.add(main);
            if (main.toml().isArray("imports")) {
                for (Object pattern : main.toml().getArrayOrEmpty("imports").toList()) {
                    for (Path imported : matching(file, String.valueOf(pattern))) {
                        documents.add(parse(imported));
                    }
                }
            }
        }
        return new ContainerdConfig(file, documents);
    }

    /** Returns the directories in which a new file would be imported. */
    List<Path> importDirectories() {
        return documents.stream()
                .limit(1)
                .filter(main -> main.toml().isArray("imports"))
                .flatMap(main -> main.toml().getArrayOrEmpty("imports").toList().stream())
                .map(pattern -> file.resolveSibling(String.valueOf(pattern)).resolveSibling(""))
                .toList();
    }

    boolean isMissing() {
        return documents.isEmpty();
    }

    /** Describes the first file that is not valid TOML. */
    Optional<String> damage() {
        return documents.stream()
                .filter(document -> document.toml().hasErrors())
                .map(document -> document.path() + " is not valid TOML: "
                        + document.toml().errors().getFirst())
                .findFirst();
    }

    boolean disablesCri() {
        return CRI.stream().anyMatch(this::disables);
    }

    boolean disables(String plugin) {
        return documents.stream()
                .filter(document -> document.toml().isArray("disabled_plugins"))
                .flatMap(document -> document.toml().getArrayOrEmpty("disabled_plugins").toList().stream())
                .anyMatch(plugin::equals);
    }

    /** Returns the hosts for which a file has a login. */
    Set<String> logins() {
        return documents.stream()
                .flatMap(document -> CRI.stream().map(plugin -> registry(document.toml(), plugin)))
                .flatMap(registry -> registry.keyPathSet().stream())
                .filter(path -> path.size() > 2
                        && (path.getFirst().equals("auths")
                                || (path.getFirst().equals("configs")
                                        && path.get(2).equals("auth"))))
                .map(path -> path.get(1).replaceFirst("^https?://", "").replaceFirst("/.*", ""))
                .collect(Collectors.toSet());
    }

    /** Returns the configuration version: 1, 2 or 3. */
    long version() {
        TomlParseResult main =
                documents.isEmpty() ? Toml.parse("") : documents.getFirst().toml();
        return main.isEmpty() ? 2 : main.isLong("version") ? main.getLong("version", () -> 1) : 1;
    }

    /** Returns the name of the CRI image plugin in this configuration version. */
    String plugin() {
        long version = version();
        return version <= 1 ? CRI_1 : version == 2 ? CRI_2 : CRI_3;
    }

    /**
     * Returns the file whose registry settings apply: the last that sets config_path, or one that overrides all others.
     */
    Optional<Document> deciding() {
        List<Document> having =
                documents.stream().filter(document -> document.has(plugin())).toList();
        // containerd 1.x takes the plugin's entire table from the last file that has it.
        return version() < 3 && !having.isEmpty()
                ? Optional.of(having.getLast())
                : having.stream()
                        .filter(document -> document.toml().contains(key(plugin())))
                        .reduce((_, last) -> last);
    }

    /** Describes a config_path that is in a table of another configuration version. */
    Optional<String> misplaced() {
        for (String other : CRI) {
            for (Document document : documents) {
                if (!other.equals(plugin()) && document.toml().contains(key(other))) {
                    return Optional.of(document.path() + " sets config_path in " + header(other) + ", which version "
                            + version() + " of the file does not read");
                }
            }
        }
        return Optional.empty();
    }

    /**
     * Whether a file of version 2 names this directory in the table of version 3, as on AKS. Only containerd 2 reads that table, and it
     * replaces it with the table of version 2 if the same file has one.
     */
    boolean hasPathForVersion3(Path hostsDirectory) {
        return version() == 2
                && documents.stream()
                        .map(Document::toml)
                        .filter(toml -> !toml.isTable(table(CRI_2)))
                        .anyMatch(toml -> hostsDirectory.toString().equals(toml.get(key(CRI_3))));
    }

    /** Returns another file whose config_path is overridden by this one. */
    Optional<Document> hidden(Document deciding) {
        return documents.stream()
                .filter(document -> !document.path().equals(deciding.path())
                        && document.toml().contains(key(plugin())))
                .findFirst();
    }

    /** Returns instructions: the lines to add, and where to add them. */
    String stanza(Path hostsDirectory) {
        Optional<Document> target = deciding().or(() -> documents.stream().findFirst());
        Path where = target.map(Document::path).orElse(file);
        Optional<TomlPosition> table = target.filter(document -> document.toml().isTable(table(plugin())))
                .flatMap(document -> Optional.ofNullable(document.toml().inputPositionOf(table(plugin()))));
        boolean fresh = target.map(document -> document.toml().isEmpty()).orElse(true);
        String place = table.isPresent()
                ? " the table already exists, at line " + table.get().line() + "; change it to:\n\n"
                : " write:\n\n" + (fresh ? "version = 2\n\n" : "");
        return "in " + where + place + header(plugin()) + "\n  config_path = \""
                + Toml.tomlEscape(hostsDirectory.toString()) + "\"\n\nthen:\n" + RESTART;
    }

    /** Returns a plugin's registry table, or an empty table. */
    static TomlTable registry(TomlTable toml, String plugin) {
        return toml.isTable(table(plugin)) ? toml.getTableOrEmpty(table(plugin)) : Toml.parse("");
    }

    static String header(String plugin) {
        return table(plugin).stream()
                .map(name -> name.contains(".") ? "\"" + name + "\"" : name)
                .collect(Collectors.joining(".", "[", "]"));
    }

    private static List<String> table(String plugin) {
        return List.of("plugins", plugin, "registry");
    }

    private static List<String> key(String plugin) {
        return List.of("plugins", plugin, "registry", "config_path");
    }

    private static Document parse(Path file) throws IOException {
        return new Document(file, Toml.parse(TextFile.read(file, FILE_BYTES_MAX)));
    }

    /** Expands an import pattern, relative to the file's directory. Only its last component may contain wildcards. */
    private static List<Path> matching(Path file, String pattern) throws IOException {
        List<Path> paths = new ArrayList<>();
        try {
            Path full = file.resolveSibling(pattern);
            Path directory = full.getParent();
            if (directory != null && Files.isDirectory(directory)) {
                try (DirectoryStream<Path> entries =
                        Files.newDirectoryStream(directory, String.valueOf(full.getFileName()))) {
                    for (Path entry : entries) {
                        if (Files.isRegularFile(entry) && paths.size() < IMPORTS_MAX) {
                            paths.add(entry);
                        }
                    }
                }
            }
        } catch (InvalidPathException | PatternSyntaxException e) {
            throw new IOException(file + ": imports: \"" + pattern + "\" is not a valid path", e);
        }
        paths.sort(null);
        return paths;
    }
}
