package ringpull.host.setup;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.core.text.ProblemType;
import ringpull.host.setup.RegistryTables.Table;

/**
 * Points podman at the mirror, and with it the tools that read the same files: CRI-O, skopeo, buildah and Apptainer.
 * Writes one drop-in file, and a second one in {@code registries.d} if the registries have signatures.
 *
 * @param directory {@code registries.conf.d}
 * @param registries the registries to add to the file, as they appear in image references. For {@link #undo}, the ones
 *     to remove; empty removes all
 * @param mirror {@code http://host:port} of the daemon's mirror
 * @param dryRun only reports the changes
 */
public record PodmanSetup(Path directory, List<String> registries, URI mirror, boolean dryRun) implements ClientSetup {
    public static final Path DIRECTORY = Path.of("/etc/containers/registries.conf.d");

    private static final String SCOPES = "docker:\n";
    private static final String MAIN = "registries.conf";

    private static final String MARK =
            "# Written by \"ringpull setup podman\", which replaces it; delete this file to undo that.\n";

    private static final String DAEMON_MARK =
            "# Written by Ringpull's Pod on this node, which deletes this file when it ends."
                    + " If no such Pod is left, delete it.\n";

    public PodmanSetup {
        registries = List.copyOf(registries);
    }

    @Override
    public ClientOutcome apply() throws SetupFailed {
        return run(false);
    }

    @Override
    public ClientOutcome undo() throws SetupFailed {
        return run(true);
    }

    /** Mirrors no other registries than these, and marks the files as the daemon's. */
    ClientOutcome applyForDaemon() throws IOException {
        return set(new TreeSet<>(registries), DAEMON_MARK);
    }

    static void check(List<String> registries) throws SetupFailed {
        for (String registry : registries) {
            Setup.check(registry);
            if (registry.contains(":")) {
                throw new SetupFailed("podman and CRI-O cannot use the mirror for \"" + registry
                        + "\": a registry name with a port cannot be part of the mirror's path. Pulls go to"
                        + " that registry directly");
            }
        }
    }

    private ClientOutcome run(boolean undo) throws SetupFailed {
        check(registries);
        Setup.check(Optional.empty(), mirror);
        try {
            return undo ? remove() : add();

        } catch (IOException e) {
            throw new SetupFailed("podman's files cannot be read or written", e);
        }
    }

    private ClientOutcome add() throws IOException, SetupFailed {
        Set<String> wanted = new TreeSet<>(listed());
        wanted.addAll(registries);
        if (wanted.isEmpty()) {
            throw new SetupFailed(
                    "name the registries that podman should pull through the mirror, such as docker.io: podman has no"
                            + " wildcard for all registries");
        }
        return set(wanted, MARK);
    }

    /** Mirrors exactly these registries, except those whose rules would not hold. */
    private ClientOutcome set(Set<String> wanted, String mark) throws IOException {
        HostsChanges changes = new HostsChanges(dryRun);
        for (Path file : List.of(file(), signaturesFile())) {
            if (Files.exists(file) && own(file).isEmpty()) {
                return changes.outcome(List.of(new SetupFinding(
                        ProblemType.SITE_RULE,
                        file + " was not written by Ringpull; it was not changed",
                        "if it is not needed, delete it")));
            }
        }
        List<Table> tables = tables();
        SignatureSettings signatures = SignatureSettings.read(siteSignatures(), policies());
        Optional<Path> unseen = mark.equals(DAEMON_MARK) ? danglingLink() : Optional.empty();
        List<SetupFinding> findings = new ArrayList<>();
        Set<String> own = new TreeSet<>();
        Map<String, Boolean> attachments = new TreeMap<>();
        for (String registry : wanted) {
            Optional<Table> table = tables.stream()
                    .filter(one -> one.covers(registry))
                    .reduce((first, later) ->
                            later.prefix().length() >= first.prefix().length() ? later : first);
            Optional<SetupFinding> obstacle = unseen.map(link -> SetupFinding.rule(
                            registry,
                            link + " may have a rule for it, but is a symbolic link whose target the Pod cannot see",
                            "replace the link with a copy, or mount its target at the same path in the Pod"))
                    .or(() -> signatures.obstacle(registry));
            if (obstacle.isEmpty()) {
                obstacle = table.isEmpty() ? otherPort(registry, tables, signatures) : replaced(table.get(), registry);
            }
            if (obstacle.isPresent()) {
                findings.add(obstacle.get());
                continue;
            }
            table.ifPresentOrElse(asking -> changes.inPlace(asking.file()), () -> own.add(registry));
            attachments.putAll(signatures.attachments(registry, mirror.getRawAuthority()));
        }
        // No pull may reach the mirror before its signatures can be found there.
        put(signaturesFile(), mark, signaturesText(attachments), changes);
        put(file(), mark, own.stream().map(this::table).collect(Collectors.joining()), changes);
        return changes.outcome(findings);
    }

    private Optional<Path> danglingLink() throws IOException {
        List<Path> paths = new ArrayList<>();
        inputs(paths::add);
        return paths.stream().filter(ContainersFiles::isDangling).findFirst();
    }

    /** Returns what a second table would remove. Empty if the site's table names the mirror itself. */
    private Optional<SetupFinding> replaced(Table table, String registry) {
        if (table.mirrors().contains(location(registry))) {
            return Optional.empty();
        }
        if (table.blocked()) {
            return Optional.of(SetupFinding.rule(registry, table.file() + " blocks it", "do not list this registry"));
        }
        boolean goesElsewhere =
                !table.mirrors().isEmpty() || !List.of("", table.prefix()).contains(table.location());
        String place = table.isVersion1() || !table.prefix().equals(registry)
                ? "give the registry a [[registry]] table of its own with the same settings, and add this as its first"
                        + " mirror"
                : "add this to that table as its first mirror";
        return Optional.of(SetupFinding.rule(
                registry,
                table.file() + " has a table for " + table.prefix() + ", which a second one would replace",
                (goesElsewhere ? "list that table's hosts as endpoints in the daemon's [[registry]] table, then " : "")
                        + place + ":\n\n" + mirrorTable(registry)));
    }

    /** A prefix also matches the same host with a port. The mirror's location then gives an invalid name, and the pull fails. */
    private Optional<SetupFinding> otherPort(String registry, List<Table> tables, SignatureSettings signatures)
            throws IOException {
        List<String> used = new ArrayList<>(HostsDirectory.names(certs()));
        used.addAll(signatures.policyScopes());
        tables.forEach(table -> used.add(table.prefix()));
        for (Path other : siteTables()) {
            used.addAll(
                    RegistryTables.searched(other, HostsDirectory.read(other).orElse("")));
        }
        return used.stream()
                .map(name -> name.replaceFirst("/.*", ""))
                .filter(name -> name.startsWith(registry + ":"))
                .filter(name ->
                        tables.stream().noneMatch(table -> table.prefix().equals(name)))
                .findFirst()
                .map(name -> SetupFinding.rule(
                        registry,
                        "its table would also apply to " + name + ", whose pulls would then fail",
                        "add this to " + directory.resolveSibling(MAIN) + ":\n\n[[registry]]\nlocation = \"" + name
                                + "\"\n"));
    }

    ClientOutcome remove() throws IOException {
        HostsChanges changes = new HostsChanges(dryRun);
        for (Path file : List.of(file(), signaturesFile())) {
            Optional<String> present = own(file);
            if (present.isPresent()) {
                put(file, MARK, registries.isEmpty() ? "" : withoutRegistries(present.get()), changes);
            }
        }
        return changes.outcome(List.of());
    }

    /** Removes the entries that name one of the registries after a mirror's address, which may have changed since. */
    private String withoutRegistries(String text) {
        String left = Stream.of(text.substring(text.indexOf('\n') + 1).split("(?=\\n\\[\\[registry]]|\\n  \")"))
                .filter(part -> registries.stream()
                        .noneMatch(registry -> Pattern.compile(":\\d+/" + Pattern.quote(registry) + "[/\"]")
                                .matcher(part)
                                .find()))
                .collect(Collectors.joining());
        return left.equals(SCOPES) ? "" : left;
    }

    /** @param content if empty, the file is deleted */
    private static void put(Path file, String mark, String content, HostsChanges changes) throws IOException {
        Optional<String> present = own(file);
        if (content.isEmpty()) {
            if (present.isPresent()) {
                changes.remove(file);
            }
        } else if (present.equals(Optional.of(mark + content))) {
            changes.inPlace(file);
        } else {
            changes.write(file, mark + content);
        }
    }

    private static Optional<String> own(Path file) throws IOException {
        return HostsDirectory.read(file).filter(text -> text.startsWith(MARK) || text.startsWith(DAEMON_MARK));
    }

    /** Returns the registries in Ringpull's file. */
    List<String> listed() throws IOException {
        return RegistryTables.parse(file(), own(file()).orElse("")).stream()
                .map(Table::prefix)
                .toList();
    }

    private static String signaturesText(Map<String, Boolean> attachments) {
        return attachments.isEmpty()
                ? ""
                : attachments.entrySet().stream()
                        .map(scope -> "\n  \"" + scope.getKey() + "\":\n    " + SignatureSettings.ATTACHMENTS + ": "
                                + scope.getValue() + "\n")
                        .collect(Collectors.joining("", SCOPES, ""));
    }

    private String table(String registry) {
        return """

            [[registry]]
            prefix = "%1$s"
            location = "%1$s"

            """.formatted(registry) + mirrorTable(registry);
    }

    /** The client does not tell a mirror which registry it wants, so the registry is part of the path. */
    private String mirrorTable(String registry) {
        return """
            [[registry.mirror]]
            location = "%s"
            insecure = true
            """.formatted(location(registry));
    }

    private String location(String registry) {
        return mirror.getRawAuthority() + "/" + registry;
    }

    /** Whether a Pod has written the files. */
    boolean isByDaemon() throws IOException {
        return own(file()).filter(text -> text.startsWith(DAEMON_MARK)).isPresent();
    }

    /** Whether the site has a rule that an earlier setup did not keep. Changes nothing. */
    boolean overridesRule() throws IOException {
        Set<String> listed = new TreeSet<>(listed());
        if (listed.isEmpty()) {
            return false;
        }
        ClientOutcome again = new PodmanSetup(directory, List.of(), mirror, true).set(listed, MARK);
        return !again.findings().isEmpty() || again.changed().contains(signaturesFile());
    }

    /** Whether one of the site's own tables names the mirror. */
    boolean isNamedBySite() throws IOException {
        return tables().stream()
                .flatMap(table -> table.mirrors().stream())
                .anyMatch(location -> location.startsWith(location("")));
    }

    /** Names the files that a setup depends on. */
    void inputs(Consumer<Path> input) throws IOException {
        List.of(file(), signaturesFile(), certs(), crioPolicies()).forEach(input);
        site().folders(directory, ".conf.d").forEach(input);
        site().folders(signaturesFile().resolveSibling(""), ".d").forEach(input);
        siteTables().forEach(input);
        siteSignatures().forEach(input);
        policies().forEach(input);
    }

    private List<Table> tables() throws IOException {
        List<Table> tables = new ArrayList<>();
        for (Path other : siteTables()) {
            tables.addAll(RegistryTables.parse(other, HostsDirectory.read(other).orElse("")));
        }
        return tables;
    }

    private ContainersFiles site() {
        return new ContainersFiles(directory.resolveSibling(""));
    }

    private Path certs() {
        return directory.resolveSibling("certs.d");
    }

    private Path crioPolicies() {
        return directory.resolveSibling("").resolveSibling("crio/policies");
    }

    Path file() {
        return directory.resolve("ringpull.conf");
    }

    private Path signaturesFile() {
        return directory.resolveSibling("registries.d").resolve("ringpull.yaml");
    }

    /** In the order in which they are read. If several have a table for one prefix, the last replaces the others entirely. */
    private List<Path> siteTables() throws IOException {
        return Stream.concat(site().main(MAIN).stream(), site().dropIns(file(), ".conf.d", ".conf").stream())
                .toList();
    }

    private List<Path> siteSignatures() throws IOException {
        return site().dropIns(signaturesFile(), ".d", ".yaml");
    }

    /** CRI-O's packages have a policy of their own, and it may have one for each namespace. */
    private List<Path> policies() throws IOException {
        List<Path> policies = new ArrayList<>(site().main("policy.json"));
        policies.add(crioPolicies().resolveSibling("policy.json"));
        policies.addAll(ContainersFiles.in(crioPolicies(), ".json"));
        return policies;
    }
}
