package ringpull.host.setup;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import org.tomlj.Toml;
import org.tomlj.TomlTable;
import ringpull.core.text.ProblemType;

/**
 * containerd's effective configuration, as printed by the installed binary, or derived from the files if there is no
 * binary.
 *
 * @param dump the output of {@code containerd config dump}; empty if unavailable
 * @param refusal containerd's error if it rejects the files; otherwise empty
 */
record EffectiveConfig(
        ContainerdConfig files, Optional<ContainerdProgram> program, Optional<TomlTable> dump, String refusal) {
    /** The default of containerd 2.2 and later, if neither a path nor mirrors are set. */
    private static final String DEFAULT_PATHS = "/etc/containerd/certs.d:/etc/docker/certs.d";

    private static final List<String> UNPACKS =
            List.of("plugins", "io.containerd.transfer.v1.local", "max_concurrent_unpacks");

    /** containerd 2.3 and later use the second key. */
    private static final List<List<String>> ADDRESSES =
            List.of(List.of("grpc", "address"), List.of("plugins", "io.containerd.server.v1.grpc", "address"));

    /** The values of CRI's image settings with which the transfer service pulls. */
    private static final Map<String, Object> TRANSFER_DEFAULTS = Map.of(
            "use_local_image_pull",
            false,
            "discard_unpacked_layers",
            false,
            "disable_snapshot_annotations",
            true,
            "image_pull_with_sync_fs",
            false,
            "max_concurrent_downloads",
            3L);

    static EffectiveConfig of(Path file, Optional<Path> containerd) throws IOException {
        ContainerdConfig files = ContainerdConfig.read(file);
        if (containerd.isEmpty()) {
            return new EffectiveConfig(files, Optional.empty(), Optional.empty(), "");
        }
        ContainerdProgram program = ContainerdProgram.at(containerd.get());
        if (files.isMissing()) {
            return new EffectiveConfig(files, Optional.of(program), Optional.empty(), "");
        }
        try {
            return new EffectiveConfig(files, Optional.of(program), Optional.of(program.effective(file)), "");
        } catch (IOException e) {
            return new EffectiveConfig(files, Optional.of(program), Optional.empty(), String.valueOf(e.getMessage()));
        }
    }

    /** Returns the findings for a configuration file that the operator edits directly. */
    List<SetupFinding> findings(Path hostsDirectory) {
        return findings(hostsDirectory, Optional.empty());
    }

    /**
     * Returns the reasons why CRI pulls would not read this hosts directory; empty if they do.
     *
     * @param setting the distribution's instructions, if the file must not be edited directly
     */
    List<SetupFinding> findings(Path hostsDirectory, Optional<String> setting) {
        Optional<String> damage = files.damage();
        if (damage.isPresent() || !refusal.isEmpty()) {
            return List.of(new SetupFinding(
                    ProblemType.CONTAINERD_CONFIG_INVALID,
                    damage.orElse(files.file() + " is refused by containerd: " + refusal),
                    "correct it: containerd does not start with it"));
        }
        if (files.disablesCri()) {
            return List.of(new SetupFinding(
                    ProblemType.CRI_DISABLED,
                    files.file() + " disables CRI (disabled_plugins), so config_path is not read",
                    "for Kubernetes: take \"cri\" out of disabled_plugins; nerdctl reads " + Setup.HOSTS_DIRECTORY
                            + " by default; ctr needs --hosts-dir " + hostsDirectory));
        }
        List<SetupFinding> findings = new ArrayList<>();
        pathProblem(hostsDirectory)
                .ifPresent(problem -> findings.add(new SetupFinding(
                        ProblemType.CONFIG_PATH, problem, setting.orElseGet(() -> files.stanza(hostsDirectory)))));
        findings.addAll(legacy());
        return findings;
    }

    /** Returns warnings, and suggestions that would speed up pulls. */
    List<SetupFinding> advice() {
        return Stream.concat(warnings().stream(), igzipAdvice().stream()).toList();
    }

    /** containerd 2 uses igzip if it finds that on its PATH. */
    private List<SetupFinding> igzipAdvice() {
        boolean lacks = program.filter(containerd -> containerd.isFrom(2, 0)).isPresent()
                && Stream.of("/usr/bin/igzip", "/usr/local/bin/igzip")
                        .map(Path::of)
                        .noneMatch(Files::isExecutable);
        return lacks
                ? List.of(new SetupFinding(
                        "containerd decompresses layers faster with igzip, which is not installed",
                        "install it (Debian, Ubuntu: apt install isal; EL: dnf install isa-l-tools), then:\n"
                                + ContainerdConfig.RESTART))
                : List.of();
    }

    /**
     * Finds settings that damage images. containerd 2.2 and later unpacks concurrent layers without their parents, so a folder that a
     * layer writes into without listing it loses its owner and mode. 2.2.0 to 2.2.2 also ignore whiteouts (containerd#13030).
     */
    List<SetupFinding> warnings() {
        boolean isOn = setting(UNPACKS).orElse(1L) instanceof Long layers
                && layers > 1
                && program.map(containerd -> containerd.isFrom(2, 2)).orElse(true);
        if (!isOn) {
            return List.of();
        }
        Path where = files.documents().reversed().stream()
                .filter(document -> document.toml().contains(UNPACKS))
                .map(ContainerdConfig.Document::path)
                .findFirst()
                .orElse(files.file());
        return List.of(new SetupFinding(
                ProblemType.CONCURRENT_UNPACKS,
                "containerd can unpack images wrongly, because max_concurrent_unpacks is above 1 (folders such as /tmp"
                        + " can lose their owner and mode, and 2.2.0 to 2.2.2 keep deleted files)",
                "remove the setting from " + where
                        + " or its template, restart containerd, then remove its containers and"
                        + " images, and pull them again (see docs/reference/unpacking.md)"));
    }

    /** Returns the other hosts directories in {@code config_path}. */
    List<Path> directoriesBeside(Path hostsDirectory) {
        return paths().stream()
                .filter(path -> !same(path, hostsDirectory))
                .map(Path::of)
                .toList();
    }

    /** Returns the hosts directory if {@code config_path} has exactly one. */
    Optional<Path> onlyDirectory() {
        return Optional.of(paths()).filter(paths -> paths.size() == 1).map(paths -> Path.of(paths.getFirst()));
    }

    Path socket() {
        return path(ADDRESSES).orElse(Setup.Locations.STANDARD.socket());
    }

    Path root() {
        return path(List.of(List.of("root"))).orElse(Setup.Locations.STANDARD.root());
    }

    private Optional<Path> path(List<List<String>> keys) {
        List<TomlTable> known = dump.map(List::of)
                .orElseGet(() -> files.documents().stream()
                        .map(document -> (TomlTable) document.toml())
                        .toList());
        return known.stream()
                .flatMap(toml -> keys.stream().flatMap(key -> Optional.ofNullable(toml.getString(key)).stream()))
                .filter(path -> !path.isEmpty())
                .findFirst()
                .map(Path::of);
    }

    /**
     * Returns whether only a {@code config_path} in the main file is missing, and no file has other registry settings.
     */
    boolean lacksPathAlone() {
        return files.damage().isEmpty()
                && refusal.isEmpty()
                && !files.disablesCri()
                && legacy().isEmpty()
                && files.misplaced().isEmpty()
                && files.deciding()
                        .map(document -> document.path().equals(files.file()))
                        .orElse(true)
                && files.documents().stream()
                        .map(document -> ContainerdConfig.registry(document.toml(), files.plugin()))
                        .allMatch(registry -> Objects.toString(registry.get("config_path"), "")
                                .isEmpty());
    }

    private Optional<String> pathProblem(Path hostsDirectory) {
        if (files.isMissing()) {
            return Optional.of(files.file() + " does not exist, and containerd does not use the mirror by default");
        }
        Optional<ContainerdConfig.Document> deciding = files.deciding();
        Path where = deciding.map(ContainerdConfig.Document::path).orElse(files.file());
        String path = path();
        if (path.isEmpty() && (paths().isEmpty() || !takesLists())) {
            Optional<String> hidden = deciding.flatMap(files::hidden)
                    .map(other -> where + " overrides the config_path that " + other.path()
                            + " sets: containerd takes a plugin's entire table from the last file that has one");
            return Optional.of(
                    hidden.or(files::misplaced).orElse(where + " sets no config_path, so no hosts.toml is read"));
        }
        if (paths().size() > 1 && !takesLists()) {
            return Optional.of(where + " sets config_path = \"" + path
                    + "\": containerd 2.1 and later treats such a list as one directory, and finds no hosts.toml");
        }
        if (paths().stream().noneMatch(one -> same(one, hostsDirectory))) {
            return Optional.of(where + " sets config_path = \"" + path + "\", and hosts.toml is in " + hostsDirectory);
        }
        return Optional.empty();
    }

    /** Finds deprecated settings with which CRI refuses to start once config_path is set. */
    private List<SetupFinding> legacy() {
        List<SetupFinding> findings = new ArrayList<>();
        String plugin = files.plugin();
        for (ContainerdConfig.Document document : files.documents()) {
            TomlTable registry = ContainerdConfig.registry(document.toml(), plugin);
            boolean mirrors = registry.isTable("mirrors")
                    && !registry.getTableOrEmpty("mirrors").isEmpty();
            boolean tls = registry.isTable("configs")
                    && registry.getTableOrEmpty("configs").keyPathSet(true).stream()
                            .anyMatch(path -> path.size() > 1 && path.get(1).equals("tls"));
            if (mirrors || tls) {
                String old = mirrors ? "mirrors" : "configs.*.tls";
                findings.add(new SetupFinding(
                        ProblemType.LEGACY_REGISTRY_SETTINGS,
                        document.path().toString(),
                        document.path() + " has the old " + ContainerdConfig.header(plugin) + " " + old
                                + ", which excludes config_path: CRI does not start with both",
                        "write each of them as a hosts.toml of its registry, remove them here, then:\n"
                                + ContainerdConfig.RESTART));
            }
        }
        return findings;
    }

    /**
     * Returns whether config_path may be a list. The transfer service, which pulls in 2.1 and later, does not split it. Without the binary, a file
     * of version 1 or 2 is taken to be for containerd 1.x.
     */
    private boolean takesLists() {
        boolean old = program.map(containerd -> !containerd.isFrom(2, 1)).orElse(files.version() < 3);
        return old || localPullSetting().isPresent();
    }

    /** The merged configuration, or else the files, of which the last takes precedence. */
    private Stream<? extends TomlTable> known() {
        return dump.isPresent()
                ? dump.stream()
                : files.documents().reversed().stream().map(ContainerdConfig.Document::toml);
    }

    /** The dump lacks the plugins that this version of containerd does not have, so the files are searched too. */
    Optional<Object> setting(List<String> key) {
        return Stream.<TomlTable>concat(
                        dump.stream(), files.documents().reversed().stream().map(ContainerdConfig.Document::toml))
                .flatMap(toml -> Stream.ofNullable(toml.get(key)))
                .findFirst();
    }

    /** CRI also pulls by itself if it has a setting that the transfer service lacks, although the dump does not show that. */
    Optional<String> localPullSetting() {
        // containerd 2 migrates the table "containerd" of version 2 only if that has runtimes.
        List<String> runtimes = List.of("plugins", ContainerdConfig.CRI.get(1), "containerd", "runtimes");
        boolean isMigrated = known().anyMatch(toml -> toml.get(runtimes) != null);
        List<TomlTable> tables = known().flatMap(toml -> Stream.of(
                                List.of("plugins", ContainerdConfig.CRI.getLast()),
                                List.of("plugins", ContainerdConfig.CRI.get(1)),
                                List.of("plugins", ContainerdConfig.CRI.get(1), "containerd"))
                        .limit(isMigrated ? 3 : 2)
                        .map(toml::get))
                .flatMap(table -> table instanceof TomlTable images ? Stream.of(images) : Stream.empty())
                .toList();
        return Stream.concat(
                        TRANSFER_DEFAULTS.entrySet().stream()
                                .filter(setting -> tables.stream()
                                        .flatMap(images -> Stream.ofNullable(images.get(setting.getKey())))
                                        .limit(dump.isPresent() ? tables.size() : 1)
                                        .anyMatch(value -> !value.equals(setting.getValue())))
                                .map(Map.Entry::getKey),
                        Stream.of("registry.mirrors", "registry.configs", "registry.auths")
                                .filter(key -> tables.stream()
                                        .anyMatch(images ->
                                                images.get(key) instanceof TomlTable table && !table.isEmpty())))
                .sorted()
                .findFirst();
    }

    /** For a caller without the binary: a file of version 1 or 2 may have outlived an update to containerd 2.1. */
    Optional<SetupFinding> doubtfulList(Path hostsDirectory) {
        return hasPathList()
                        && localPullSetting().isEmpty()
                        && findings(hostsDirectory).isEmpty()
                ? Optional.of(new SetupFinding(
                        ProblemType.CONFIG_PATH_LIST,
                        "containerd's use of the mirror is not confirmed: config_path = \"" + path()
                                + "\" is a list, with which containerd 2.1 and later finds no hosts.toml",
                        "set it to \"" + hostsDirectory
                                + "\" and restart containerd. With an older containerd, the next pull clears"
                                + " this problem"))
                : Optional.empty();
    }

    /** Whether config_path is a list, which only pulls without the transfer service accept. */
    boolean hasPathList() {
        return paths().size() > 1;
    }

    private List<String> paths() {
        String path = path();
        boolean defaults = path.isEmpty()
                && program.filter(containerd -> containerd.isFrom(2, 2)).isPresent();
        return Stream.of((defaults ? DEFAULT_PATHS : path).split(":"))
                .filter(one -> !one.isEmpty())
                .toList();
    }

    private String path() {
        TomlTable registry = dump.isPresent()
                ? ContainerdConfig.CRI.stream()
                        .map(plugin -> ContainerdConfig.registry(dump.get(), plugin))
                        .filter(table -> !table.isEmpty())
                        .findFirst()
                        .orElse(Toml.parse(""))
                : files.deciding()
                        .map(document -> ContainerdConfig.registry(document.toml(), files.plugin()))
                        .orElse(Toml.parse(""));
        return Optional.ofNullable(registry.get("config_path"))
                .map(Object::toString)
                .orElse("");
    }

    private static boolean same(String path, Path directory) {
        try {
            return Path.of(path).normalize().equals(directory.normalize());
        } catch (InvalidPathException e) {
            return false;
        }
    }
}
