package ringpull.host.containerd;

import java.io.IOException;
import java.net.URI;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * Points containerd at the mirror: writes {@code hosts.toml}, then reads containerd's configuration, and changes it only in {@link
 * #applyWithPath}.
 * Where a distribution writes {@code hosts.toml} itself, it only says what to set.
 *
 * @param hostsDirectory containerd's {@code config_path}. The standard one, with the standard {@code config.toml}, stands for
 *     wherever this host's distribution has them
 * @param containerdConfig containerd's {@code config.toml}; need not exist
 * @param containerd the installed program; empty: containerd's files are read without it
 * @param registry host and perhaps port as image references write it; empty: all registries that have no directory of their
 *     own
 * @param mirror {@code http://host:port} of the daemon's mirror
 * @param force puts the mirror into a {@code hosts.toml} that somebody else wrote, and keeps a copy
 * @param dryRun only says what would be done
 */
public record Setup(
        Path hostsDirectory,
        Path containerdConfig,
        Optional<Path> containerd,
        Optional<String> registry,
        URI mirror,
        boolean force,
        boolean dryRun) {
    public static final Path HOSTS_DIRECTORY = Path.of("/etc/containerd/certs.d");
    public static final Path CONTAINERD_CONFIG = Path.of("/etc/containerd/config.toml");

    private static final Path ROOT = Path.of("/");

    private static final Pattern REGISTRY =
            Pattern.compile("(?:[A-Za-z0-9][A-Za-z0-9.-]{0,252}|\\[[0-9A-Fa-f:.]{2,45}])(?::\\d{1,5})?");

    private static final Pattern MIRROR = Pattern.compile("http://[A-Za-z0-9.:\\[\\]-]+:\\d{1,5}/?");

    /** The containerd on the PATH, or where distributions put it. */
    public static Optional<Path> installed() {
        return ContainerdProgram.find();
    }

    /** Writes, then looks. Doing it again changes nothing. */
    public SetupOutcome apply() throws SetupFailed {
        return apply(ROOT);
    }

    SetupOutcome apply(Path root) throws SetupFailed {
        return run(root, place -> place.distribution().generated() ? ask(place) : point(place));
    }

    /** The same, and sets containerd's {@code config_path} where its configuration says nothing of registries. */
    public SetupOutcome applyWithPath() throws SetupFailed {
        return applyWithPath(ROOT);
    }

    SetupOutcome applyWithPath(Path root) throws SetupFailed {
        SetupOutcome outcome = apply(root);
        if (outcome.findings().isEmpty()) {
            return outcome;
        }
        HostsChanges changes = new HostsChanges(dryRun);
        SetupOutcome same = run(root, place -> {
            ContainerdConfig files = place.config().files();
            if (place.distribution().equals(Distribution.USUAL)
                    && place.config().lacksPathAlone()) {
                new ConfigPath(files.file()).set(files.plugin(), place.hosts(), changes);
            }
            return outcome;
        });
        if (changes.written().isEmpty()) {
            return same;
        }
        return (dryRun ? same.withoutFindings() : apply(root)).withWritten(changes.written());
    }

    /** Takes away what {@link #apply} and {@link #applyWithPath} wrote, for the one registry or for all. */
    public SetupOutcome undo() throws SetupFailed {
        return undo(ROOT);
    }

    SetupOutcome undo(Path root) throws SetupFailed {
        return run(root, place -> {
            HostsChanges changes = new HostsChanges(dryRun);
            List<SetupFinding> findings = new ArrayList<>();
            for (Path directory : place.directories()) {
                findings.addAll(
                        new HostsDirectory(directory, List.of(), place.hostsToml(mirror), changes).undo(registry));
            }
            if (registry.isEmpty() && !place.distribution().generated()) {
                new ConfigPath(place.config().files().file()).unset(changes);
            }
            return outcome(place, changes, findings, List.of(), Optional.empty());
        });
    }

    private SetupOutcome point(Place place) throws IOException {
        EffectiveConfig config = place.config();
        HostsChanges changes = new HostsChanges(dryRun);
        List<SetupFinding> findings = new ArrayList<>();
        HostsDirectory hosts = new HostsDirectory(
                place.hosts(), config.directoriesBeside(place.hosts()), place.hostsToml(mirror), changes);
        hosts.write(registry, force, findings);
        if (registry.isEmpty()) {
            hosts.adopt(findings);
            findings.addAll(hosts.shadowsOfDefault());
        }
        findings.addAll(config.findings(place.hosts(), place.setting(mirror, registry)));
        return outcome(place, changes, findings, config.advice(), Optional.of(config.socket()));
    }

    /** What the distribution has written tells whether it was told of the mirror. */
    private SetupOutcome ask(Place place) throws IOException {
        HostsChanges changes = new HostsChanges(true);
        boolean told = new HostsDirectory(place.hosts(), List.of(), place.hostsToml(mirror), changes).asks();
        SetupFinding finding = new SetupFinding(
                place.distribution().name() + " manages containerd's configuration on this node, and is not configured to use the mirror",
                place.setting(mirror, registry).orElseThrow());
        boolean forAll = Files.exists(place.hosts().resolve("_default/hosts.toml"));
        return outcome(
                place,
                changes,
                told ? List.of() : List.of(finding),
                List.of(),
                Optional.of(place.config().socket()).filter(_ -> forAll || registry.isPresent()));
    }

    private static SetupOutcome outcome(
            Place place,
            HostsChanges changes,
            List<SetupFinding> findings,
            List<SetupFinding> advice,
            Optional<Path> socket) {
        return new SetupOutcome(
                changes.written(), changes.backups(), changes.removed(), findings, advice, place.hosts(), socket);
    }

    private interface Work {
        SetupOutcome in(Place place) throws IOException;
    }

    private SetupOutcome run(Path root, Work work) throws SetupFailed {
        check(registry, mirror);
        if (!hostsDirectory.isAbsolute()) {
            throw new SetupFailed("\"" + hostsDirectory + "\" must be an absolute path, because containerd requires one");
        }
        try {
            return work.in(Place.of(root, hostsDirectory, containerdConfig, containerd));
        } catch (AccessDeniedException e) {
            throw new SetupFailed("no permission for " + e.getFile() + ": run this as root", e);
        } catch (IOException e) {
            throw new SetupFailed("containerd's files cannot be read or written: " + e.getMessage(), e);
        }
    }

    /** What goes into files of others is what it should be. */
    static void check(Optional<String> registry, URI mirror) throws SetupFailed {
        if (registry.isPresent() && !REGISTRY.matcher(registry.get()).matches()) {
            throw new SetupFailed(
                    "\"" + registry.get() + "\" is not a registry name: write host or host:port, as in image names, without https:// and path");
        }
        if (!MIRROR.matcher(mirror.toString()).matches()) {
            throw new SetupFailed("\"" + mirror + "\" is not a valid mirror URL: write http://host:port");
        }
    }
}
