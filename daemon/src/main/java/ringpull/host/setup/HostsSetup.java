package ringpull.host.setup;

import static ringpull.host.setup.HostsDirectory.DEFAULT;
import static ringpull.host.setup.HostsDirectory.FILE;
import static ringpull.host.setup.HostsDirectory.directoryOf;
import static ringpull.host.setup.HostsDirectory.isRegistry;
import static ringpull.host.setup.HostsDirectory.names;
import static ringpull.host.setup.HostsDirectory.read;
import static ringpull.host.setup.HostsDirectory.registryName;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import ringpull.core.text.ProblemType;

/**
 * Points a {@link HostsDirectory} at the mirror. Setup applies each subdirectory's {@link HostsPlan}, and {@code status} reports it. A plan
 * is computed just before its use, because a link can give one subdirectory several names.
 */
final class HostsSetup {
    private final Path root;
    private final HostsToml hosts;
    private final HostsChanges changes;
    private final HostsPlanner planner;
    private final HostsUndo undo;

    /** @param others the other directories in {@code config_path} */
    HostsSetup(Path root, List<Path> others, HostsToml hosts, HostsChanges changes, SiteRules rules) {
        this.root = root;
        this.hosts = hosts;
        this.changes = changes;
        planner = new HostsPlanner(root, List.copyOf(others), hosts, rules);
        undo = new HostsUndo(root, hosts, changes);
    }

    /** @param registry empty for all registries that have no subdirectory */
    void write(Optional<String> registry, boolean force, List<SetupFinding> findings) throws IOException {
        apply(planner.ofRegistry(registry.orElse(DEFAULT)), force).ifPresent(findings::add);
    }

    /** Takes the mirror out of the registries' files whose rules do not hold with it. {@link #shadowsOfDefault} then reports them. */
    void retractWhereRulesBreak() throws IOException {
        for (String name : subdirectories()) {
            HostsPlan plan = planner.ofRegistry(registryName(name));
            if (plan.isMirrored() && plan.brokenRule().isPresent()) {
                var _ = apply(plan, false);
            }
        }
    }

    /** Adds the mirror to the site's own files wherever their rules still hold with it. {@link #undo} reverts it. */
    void precede() throws IOException {
        for (String name : names(root)) {
            if ((name.equals(DEFAULT) || isIncluded(name)) && isValid(root.resolve(name))) {
                HostsPlan plan = planner.ofRegistry(registryName(name));
                // A directory with a client certificate gets no first file, because the daemon would fail there.
                if (plan.present().isPresent() || plan.brokenRule().isEmpty()) {
                    var _ = apply(plan, true);
                }
            }
        }
    }

    /** Adds the registries that exist only in the other directories, because {@code _default} would hide their certificates. */
    void adopt(List<SetupFinding> findings) throws IOException {
        if (planner.defaultIsSites()) {
            return; // the site's own _default hides them already, and a new directory would hide that
        }
        for (Path other : planner.others()) {
            for (String name : names(other)) {
                if (isRegistry(other, name)
                        && directoryOf(root, registryName(name)).isEmpty()) {
                    write(Optional.of(registryName(name)), false, findings);
                }
            }
        }
    }

    /** Returns why the registry's pulls still bypass the mirror. */
    private Optional<SetupFinding> apply(HostsPlan plan, boolean force) throws IOException {
        return switch (plan.action()) {
            case HostsPlan.Refuse(Path siteDefault) ->
                Optional.of(SetupFinding.rule(
                        plan.registry(),
                        "a directory of its own would hide the site's settings in " + siteDefault,
                        "copy that directory to " + plan.directory() + ", then run: "
                                + planner.command(plan.registry(), true)));
            case HostsPlan.Generate(Optional<Path> source) -> generate(plan, source);
            case HostsPlan.Retract() -> {
                undo.retract(plan.directory(), plan.text());
                yield plan.brokenRule();
            }
            case HostsPlan.Keep() -> {
                put(plan, plan.text(), plan.file());
                yield Optional.empty();
            }
            case HostsPlan.Extend(boolean isFirst) -> extend(plan, isFirst, force);
        };
    }

    private Optional<SetupFinding> generate(HostsPlan plan, Optional<Path> source) throws IOException {
        Path directory = plan.directory();
        Optional<String> registry = plan.isDefault() ? Optional.empty() : Optional.of(plan.registry());
        String text;
        if (source.isPresent()) {
            text = CopiedHosts.text(source.get(), registry, hosts, planner.rules());
            changes.link(directory, CopiedHosts.linked(source.get()));
        } else {
            // A server in a shared directory would receive the pulls of the other registries.
            text = hosts.of(SiteFiles.isShared(directory) ? Optional.empty() : registry, HostsDirectory.in(directory));
        }
        put(plan, text, source.orElse(directory).resolve(FILE));
        if (hosts.asks(text)) {
            return Optional.empty();
        }
        return Optional.of(planner.of(directory, plan.registry()) // the copy has brought its source's rules
                .brokenRule()
                .orElse(SetupFinding.rule(
                        plan.registry(),
                        "the mirror cannot be added to the settings in " + source.orElse(directory),
                        "put this before the other [host] tables of its hosts.toml:\n\n" + hosts.stanza())));
    }

    /** Also rewrites an unchanged file that has a byte-order mark or is UTF-16, because containerd cannot read it. */
    private void put(HostsPlan plan, String text, Path like) throws IOException {
        String next = hosts.replacing(plan.text(), text);
        if (plan.present().equals(Optional.of(next))
                && Arrays.equals(Files.readAllBytes(plan.file()), next.getBytes(StandardCharsets.UTF_8))) {
            changes.inPlace(plan.file());
        } else {
            changes.write(plan.file(), next, like);
        }
    }

    private Optional<SetupFinding> extend(HostsPlan plan, boolean isFirst, boolean force) throws IOException {
        Path file = plan.file();
        Optional<String> extended = hosts.extend(plan.text(), HostsDirectory.in(plan.directory()));
        if (extended.isPresent() && (force || !isFirst)) {
            if (isFirst) {
                changes.keep(file);
            }
            changes.write(file, hosts.replacing(plan.text(), extended.get()));
            return Optional.empty();
        }
        if (OldMirror.in(plan.directory()).isPresent()) {
            return Optional.empty(); // see oldMirrors
        }
        return Optional.of(new SetupFinding(
                ProblemType.FOREIGN_HOSTS_FILE,
                file.toString(),
                file + " was not written by Ringpull and does not name the mirror; it was not changed",
                "put this before its other [host] tables"
                        + (extended.isEmpty() ? "" : ", or let --force do it (a copy is kept)") + ":\n\n"
                        + hosts.stanza()));
    }

    /** Finds registries whose own subdirectory hides {@code _default} and bypasses the mirror, or is out of date. */
    List<SetupFinding> shadowsOfDefault() throws IOException {
        return shadowsOfDefault("");
    }

    /** @param beforeCommand begins a remedy that consists of a command */
    List<SetupFinding> shadowsOfDefault(String beforeCommand) throws IOException {
        List<SetupFinding> findings = new ArrayList<>();
        for (String name : names(root)) {
            Path directory = root.resolve(name);
            if (isIncluded(name) && OldMirror.in(directory).isEmpty()) { // see oldMirrors
                report(planner.of(directory, registryName(name)), beforeCommand).ifPresent(findings::add);
            }
        }
        return findings;
    }

    private Optional<SetupFinding> report(HostsPlan plan, String beforeCommand) {
        Path directory = plan.directory();
        boolean hasFile = plan.present().isPresent();
        if (!plan.isMirrored()) {
            return Optional.of(plan.brokenRule()
                    .orElse(new SetupFinding(
                            ProblemType.DEFAULT_HIDDEN,
                            directory.toString(),
                            directory + (hasFile ? "/hosts.toml does not name the mirror" : " has no hosts.toml")
                                    + ": it hides _default, so pulls from this registry bypass the mirror",
                            beforeCommand + planner.command(plan.registry(), hasFile))));
        }
        return plan.isStale()
                ? Optional.of(new SetupFinding(
                        ProblemType.STALE_HOSTS_FILE,
                        directory.toString(),
                        directory + "/hosts.toml does not list the *.crt files that are there now, so pulls from this"
                                + " registry may fail",
                        beforeCommand + planner.command(plan.registry(), false)))
                : Optional.empty();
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

    /** Returns whether any {@code hosts.toml} in this directory points to the mirror. */
    boolean asks() throws IOException {
        for (String name : names(root)) {
            if (read(root.resolve(name).resolve(FILE)).filter(hosts::asks).isPresent()) {
                return true;
            }
        }
        return false;
    }

    /** See {@link HostsUndo#run}. */
    List<SetupFinding> undo(Optional<String> registry) throws IOException {
        return undo.run(registry);
    }

    private List<String> subdirectories() throws IOException {
        return names(root).stream().filter(name -> isRegistry(root, name)).toList();
    }

    private boolean isIncluded(String name) {
        return isRegistry(root, name)
                && !planner.rules().precedence().excluded().test(registryName(name));
    }

    private static boolean isValid(Path directory) {
        List<String> problems = new ArrayList<>();
        var _ = CertsDirectories.read(directory, problems);
        return problems.isEmpty();
    }
}
