package ringpull.host.setup;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.core.config.RegistryHosts.Host;
import ringpull.core.files.TextFile;
import ringpull.core.text.ProblemType;
import ringpull.host.setup.HostsToml.Certificates;

/**
 * containerd's hosts directory, with one subdirectory per registry. containerd uses the first of {@code host_port_},
 * {@code host:port} and {@code _default} that exists, even if it has no {@code hosts.toml}. It then ignores the later
 * directories of {@code config_path}, so their files are linked into this one.
 */
final class HostsDirectory {
    static final String FILE = "hosts.toml";
    static final String DEFAULT = "_default";
    private static final int FILE_BYTES_MAX = 1 << 20;
    private static final String SOURCE = "# Its links and settings come from ";
    private static final Pattern SOURCE_LINE = Pattern.compile("(?m)^" + SOURCE + "(.+)$");

    /** The start of a path that leaves the registry's subdirectory, where no link can stand in for the file. */
    private static final Pattern PARENT = Pattern.compile("(?<=[\"'])(?:\\./)?\\.\\./");

    private final Path root;
    private final List<Path> others;
    private final HostsToml hosts;
    private final HostsChanges changes;
    private final SiteRules rules;

    /** @param others the other directories in {@code config_path} */
    HostsDirectory(Path root, List<Path> others, HostsToml hosts, HostsChanges changes, SiteRules rules) {
        this.root = root;
        this.others = List.copyOf(others);
        this.hosts = hosts;
        this.changes = changes;
        this.rules = rules;
    }

    /** @param registry empty for all registries that have no subdirectory */
    void write(Optional<String> registry, boolean force, List<SetupFinding> findings) throws IOException {
        String name = registry.orElse(DEFAULT);
        Path directory = directoryOf(root, name).orElse(root.resolve(name));
        Path file = directory.resolve(FILE);
        Optional<String> present = read(file);
        if (present.isEmpty() || HostsToml.isOurs(present.get())) {
            Optional<Path> source = source(directory, registry, present);
            Optional<Path> hidden = Files.notExists(directory) ? siteDefault(name, source) : Optional.empty();
            if (hidden.isPresent()) {
                findings.add(SetupFinding.rule(
                        name,
                        "a directory of its own would hide the site's settings in " + hidden.get(),
                        "copy that directory to " + directory + ", then run: " + command(name, true)));
                return;
            }
            // A server in a shared directory would receive the pulls of the other registries.
            Optional<String> server = SiteFiles.isShared(directory) ? Optional.empty() : registry;
            String text = source.isPresent() ? adopted(source.get(), registry) : hosts.of(server, in(directory));
            if (source.isPresent()) {
                changes.link(directory, files(source.get()));
            }
            put(file, present, text, source.map(from -> from.resolve(FILE)).orElse(file));
            if (!hosts.asks(text)) {
                findings.add(broken(directory, name)
                        .orElse(SetupFinding.rule(
                                name,
                                "the mirror cannot be added to the settings in " + source.orElse(directory),
                                "put this before the other [host] tables of its hosts.toml:\n\n" + hosts.stanza())));
            }
            return;
        }
        boolean isSitesChoice = hosts.asks(HostsToml.without(present.get()));
        Optional<SetupFinding> broken = isSitesChoice ? Optional.empty() : broken(directory, name);
        if (broken.isPresent()) {
            findings.add(broken.get());
            retract(directory, present.get());
        } else if (hosts.asks(present.get())) {
            put(file, present, present.get(), file);
        } else {
            extend(file, present.get(), force, findings);
        }
    }

    /** Returns the {@code _default} with the site's settings that applies to a registry without a subdirectory here. */
    private Optional<Path> siteDefault(String registry, Optional<Path> source) throws IOException {
        if (source.isPresent() ? defaultIsSites() : defaultHasSiteSettings(root)) {
            return Optional.of(root.resolve(DEFAULT));
        }
        for (Path other : others) {
            if (directoryOf(other, registry).isPresent()) {
                break;
            } else if (defaultHasSiteSettings(other)) {
                return Optional.of(other.resolve(DEFAULT));
            }
        }
        return Optional.empty();
    }

    /** Whether {@code _default} has settings that the site put there, and that were not copied from another directory. */
    private boolean defaultIsSites() throws IOException {
        return defaultHasSiteSettings(root)
                && !SOURCE_LINE
                        .matcher(read(root.resolve(DEFAULT).resolve(FILE)).orElse(""))
                        .find();
    }

    private boolean defaultHasSiteSettings(Path parent) throws IOException {
        Path directory = parent.resolve(DEFAULT);
        String text = read(directory.resolve(FILE)).orElse("");
        boolean isOwn = HostsToml.isOurs(text) && !SOURCE_LINE.matcher(text).find();
        List<Host> settings = CertsDirectories.read(directory, new ArrayList<>());
        return !settings.getLast().equals(Host.STANDARD)
                || (!isOwn && settings.size() > (hosts.hasMirror(HostsToml.without(text)) ? 2 : 1));
    }

    /** Returns the rule that would not hold with the mirror. */
    private Optional<SetupFinding> broken(Path directory, String registry) throws IOException {
        String again = hosts.writer() == HostsToml.Writer.DAEMON ? "" : ", then run: " + command(registry, true);
        return rules.obstacle(directory, registry)
                .map(fix -> new SetupFinding(
                        ProblemType.SITE_RULE,
                        registry,
                        directory + " has settings that would not hold with the mirror, so these pulls bypass it",
                        fix + again));
    }

    /** Takes the mirror out of a file of the site. */
    private void retract(Path directory, String text) throws IOException {
        String restored = HostsToml.without(text);
        if (!restored.equals(text)) {
            changes.write(directory.resolve(FILE), restored);
            removeBackup(directory, restored);
        }
    }

    /** Takes the mirror out of the registries' files whose rules do not hold with it. {@link #shadowsOfDefault} then reports them. */
    void retractWhereRulesBreak() throws IOException {
        for (String name : names(root)) {
            Path directory = root.resolve(name);
            Optional<String> text = isRegistry(root, name) ? read(directory.resolve(FILE)) : Optional.empty();
            if (text.filter(hosts::asks).isPresent()
                    && broken(directory, registryName(name)).isPresent()) {
                write(Optional.of(registryName(name)), false, new ArrayList<>());
            }
        }
    }

    /** Adds the mirror to the site's own files wherever their rules still hold with it. {@link #undo} reverts it. */
    void precede() throws IOException {
        for (String name : names(root)) {
            Path directory = root.resolve(name);
            String registry = registryName(name);
            boolean isOwn = isRegistry(root, name);
            if ((isOwn && !rules.precedence().excluded().test(registry)) || name.equals(DEFAULT)) {
                List<String> invalid = new ArrayList<>();
                var _ = CertsDirectories.read(directory, invalid);
                // A directory with a client certificate gets no first file, because the daemon would fail there.
                if (invalid.isEmpty()
                        && (Files.exists(directory.resolve(FILE))
                                || rules.obstacle(directory, registry).isEmpty())) {
                    write(isOwn ? Optional.of(registry) : Optional.empty(), true, new ArrayList<>());
                }
            }
        }
    }

    /** Also rewrites an unchanged file that has a byte-order mark or is UTF-16, because containerd cannot read it. */
    private void put(Path file, Optional<String> present, String text, Path like) throws IOException {
        String next = hosts.replacing(present.orElse(""), text);
        if (present.equals(Optional.of(next))
                && Arrays.equals(Files.readAllBytes(file), next.getBytes(StandardCharsets.UTF_8))) {
            changes.inPlace(file);
        } else {
            changes.write(file, next, like);
        }
    }

    private void extend(Path file, String present, boolean force, List<SetupFinding> findings) throws IOException {
        boolean known = !HostsToml.without(present).equals(present);
        Optional<String> extended = hosts.extend(present, in(file.resolveSibling("")));
        if (extended.isEmpty() || !(force || known)) {
            if (OldMirror.in(file.resolveSibling("")).isPresent()) {
                return; // see oldMirrors
            }
            findings.add(new SetupFinding(
                    ProblemType.FOREIGN_HOSTS_FILE,
                    file.toString(),
                    file + " was not written by Ringpull and does not name the mirror; it was not changed",
                    "put this before its other [host] tables"
                            + (extended.isEmpty() ? "" : ", or let --force do it (a copy is kept)") + ":\n\n"
                            + hosts.stanza()));
            return;
        }
        if (!known) {
            changes.keep(file);
        }
        changes.write(file, hosts.replacing(present, extended.get()));
    }

    /**
     * Adds the registries that exist only in the other directories, because {@code _default} would hide their
     * certificates.
     */
    void adopt(List<SetupFinding> findings) throws IOException {
        if (defaultIsSites()) {
            return; // the site's own _default hides them already, and a new directory would hide that
        }
        for (Path other : others) {
            for (String name : names(other)) {
                if (isRegistry(other, name)
                        && directoryOf(root, registryName(name)).isEmpty()) {
                    write(Optional.of(registryName(name)), false, findings);
                }
            }
        }
    }

    /** Finds registries whose own subdirectory hides {@code _default} and bypasses the mirror, or is out of date. */
    List<SetupFinding> shadowsOfDefault() throws IOException {
        return shadowsOfDefault("");
    }

    /** @param beforeCommand begins a remedy that consists of a command */
    List<SetupFinding> shadowsOfDefault(String beforeCommand) throws IOException {
        List<SetupFinding> findings = new ArrayList<>();
        for (String name : names(root)) {
            if (!isRegistry(root, name) || rules.precedence().excluded().test(registryName(name))) {
                continue;
            }
            Path directory = root.resolve(name);
            Optional<String> text = read(directory.resolve(FILE));
            if (OldMirror.in(directory).isPresent()) {
                continue; // see oldMirrors
            }
            if (text.isEmpty() || !hosts.asks(text.get())) {
                findings.add(broken(directory, registryName(name))
                        .orElse(new SetupFinding(
                                ProblemType.DEFAULT_HIDDEN,
                                directory.toString(),
                                directory
                                        + (text.isEmpty()
                                                ? " has no hosts.toml"
                                                : "/hosts.toml does not name the mirror")
                                        + ": it hides _default, so pulls from this registry bypass the mirror",
                                beforeCommand + command(registryName(name), text.isPresent()))));
            } else if (isStale(directory, text.get())) {
                findings.add(new SetupFinding(
                        ProblemType.STALE_HOSTS_FILE,
                        directory.toString(),
                        directory + "/hosts.toml does not list the *.crt files that are there now, so pulls from this"
                                + " registry may fail",
                        beforeCommand + command(registryName(name), false)));
            }
        }
        return findings;
    }

    /** Finds the mirrors that Ringpull replaces. Their files have no other findings, because they should be deleted, and not extended. */
    List<SetupFinding> oldMirrors() throws IOException {
        return names(root).stream()
                .filter(name -> name.equals(DEFAULT) || isRegistry(root, name))
                .flatMap(name -> OldMirror.in(root.resolve(name)).stream())
                .distinct()
                .map(mirror -> mirror.finding(root))
                .toList();
    }

    private String command(String registry, boolean force) {
        return hosts.writer() == HostsToml.Writer.DOCKER
                ? "ringpull setup docker"
                : "ringpull setup containerd " + (force ? "--force " : "") + registry;
    }

    /** An adopted file lists what its source does. An invalid one has no effect, which the caller reports. */
    private static boolean isStale(Path directory, String text) {
        try {
            return HostsToml.isOurs(text)
                    && !SOURCE_LINE.matcher(text).find()
                    && SiteFiles.listsOtherAuthorities(directory, text);
        } catch (IOException e) {
            return false;
        }
    }

    /** Returns whether any {@code hosts.toml} in this directory points to the mirror. */
    boolean asks() throws IOException {
        for (String name : names(root)) {
            if (read(root.resolve(name).resolve(FILE)).filter(hosts::asks).isPresent()) {
                return true;
            }
        }
        return false;
    }

    /**
     * Reverts {@link #write} and {@link #adopt}. A file that the other client was set up with stays.
     *
     * @param registry empty for all registries
     * @return the files that Ringpull did not write and that still point to the mirror
     */
    List<SetupFinding> undo(Optional<String> registry) throws IOException {
        List<SetupFinding> findings = new ArrayList<>();
        for (String name : names(root)) {
            Path directory = root.resolve(name);
            if (registry.isEmpty() || registry.get().equals(registryName(name))) {
                Path file = directory.resolve(FILE);
                String text = read(file).orElse("");
                Optional<String> shared = hosts.leftToOtherClient(text);
                if (shared.isPresent()) {
                    if (!shared.get().equals(text)) {
                        changes.write(file, shared.get());
                    }
                } else if (HostsToml.isOurs(text)) {
                    remove(directory, text);
                } else if (!HostsToml.without(text).equals(text)) {
                    retract(directory, text);
                } else if (hosts.hasMirror(text)) {
                    findings.add(new SetupFinding(
                            file + " still sends containerd to this node; ringpull did not write it",
                            "remove the mirror from that file, or from the setting that generates it"));
                }
            }
        }
        return findings;
    }

    /** A backup that equals the restored file has no further use. */
    private void removeBackup(Path directory, String restored) throws IOException {
        for (String name : names(directory)) {
            if (name.startsWith(FILE + HostsChanges.KEPT)
                    && read(directory.resolve(name)).equals(Optional.of(restored))) {
                changes.remove(directory.resolve(name));
            }
        }
    }

    private void remove(Path directory, String text) throws IOException {
        Optional<String> kept = names(directory).stream()
                .filter(name -> name.startsWith(FILE + HostsChanges.KEPT))
                .max(Comparator.comparingInt(String::length).thenComparing(Comparator.naturalOrder()));
        if (kept.isPresent()) {
            Path copy = directory.resolve(kept.get());
            changes.write(directory.resolve(FILE), read(copy).orElse(""), copy);
            changes.remove(copy);
            return;
        }
        changes.remove(directory.resolve(FILE));
        Matcher source = SOURCE_LINE.matcher(text);
        Optional<Path> from = source.find() ? Optional.of(Path.of(source.group(1))) : Optional.empty();
        boolean empty = true;
        for (String name : names(directory)) {
            Path file = directory.resolve(name);
            boolean isOurs = from.isPresent()
                    && Files.isSymbolicLink(file)
                    && Files.readSymbolicLink(file).equals(from.get().resolve(name));
            if (isOurs) {
                changes.remove(file);
            } else if (!name.equals(FILE)) {
                empty = false;
            }
        }
        if (empty) {
            changes.remove(directory);
        }
    }

    /**
     * Returns the subdirectory in another hosts directory from which this registry's settings were copied, or must be
     * now.
     */
    private Optional<Path> source(Path directory, Optional<String> registry, Optional<String> present)
            throws IOException {
        Matcher line = SOURCE_LINE.matcher(present.orElse(""));
        if (line.find()) {
            return Optional.of(Path.of(line.group(1))).filter(Files::isDirectory);
        }
        if (Files.exists(directory)) {
            return Optional.empty();
        }
        for (Path other : others) {
            Optional<Path> there = directoryOf(other, registry.orElse(DEFAULT));
            if (there.isPresent()) {
                return there;
            }
        }
        return Optional.empty();
    }

    private String adopted(Path source, Optional<String> registry) throws IOException {
        Certificates certificates = in(source);
        boolean keepsRules =
                rules.obstacleInCopy(source, registry.orElse(DEFAULT)).isEmpty();
        Optional<String> theirs = read(source.resolve(FILE))
                .map(own -> PARENT.matcher(own).replaceAll(Matcher.quoteReplacement(source.getParent() + "/")))
                .map(own -> hosts.asks(own) || !keepsRules
                        ? own
                        : hosts.extend(own, certificates).orElse(own));
        String text = hosts.of(registry, certificates);
        int mark = hosts.writer().mark().length();
        return text.substring(0, mark) + SOURCE + source + "\n" + theirs.orElse(text.substring(mark));
    }

    /** Finds certificates by Docker's naming convention, which containerd follows if there is no {@code hosts.toml}. */
    static Certificates in(Path directory) throws IOException {
        List<String> authorities = new ArrayList<>();
        List<List<String>> clients = new ArrayList<>();
        List<String> names = names(directory);
        for (String name : names) {
            String key = name.replaceFirst("\\.cert$", ".key");
            if (name.endsWith(".crt")) {
                authorities.add(name);
            } else if (name.endsWith(".cert") && names.contains(key)) {
                clients.add(List.of(name, key));
            } else if (name.endsWith(".cert")
                    && read(directory.resolve(name)).orElse("").contains(" PRIVATE KEY-----")) {
                clients.add(List.of(name, name));
            }
        }
        return new Certificates(authorities, clients);
    }

    /** Returns the registry's subdirectory that containerd would find first. */
    static Optional<Path> directoryOf(Path root, String registry) {
        int colon = registry.endsWith("]") ? -1 : registry.lastIndexOf(':');
        if (colon > 0) {
            Path first = root.resolve(registry.substring(0, colon) + "_" + registry.substring(colon + 1) + "_");
            if (mayBeDirectory(first)) {
                return Optional.of(first);
            }
        }
        return Optional.of(root.resolve(registry)).filter(HostsDirectory::mayBeDirectory);
    }

    /** containerd runs as root, and can follow a link that the daemon cannot. */
    private static boolean mayBeDirectory(Path path) {
        return Files.isDirectory(path) || (Files.isSymbolicLink(path) && ClosedDirectories.isClosed(path));
    }

    static boolean isRegistry(Path root, String name) {
        return !name.equals(DEFAULT)
                && !name.equals(OldMirror.BACKUP)
                && !name.startsWith(".")
                && Files.isDirectory(root.resolve(name));
    }

    static String registryName(String directory) {
        return directory.replaceFirst("_(\\d+)_$", ":$1");
    }

    private static List<Path> files(Path directory) throws IOException {
        return names(directory).stream()
                .filter(name -> !name.startsWith(FILE))
                .map(directory::resolve)
                .toList();
    }

    static List<String> names(Path directory) throws IOException {
        List<String> names = new ArrayList<>();
        if (Files.isDirectory(directory)) {
            try (DirectoryStream<Path> entries = Files.newDirectoryStream(directory)) {
                for (Path entry : entries) {
                    names.add(String.valueOf(entry.getFileName()));
                }
            }
        }
        names.sort(null);
        return names;
    }

    static Optional<String> read(Path file) throws IOException {
        return Files.exists(file) ? Optional.of(TextFile.read(file, FILE_BYTES_MAX)) : Optional.empty();
    }
}
