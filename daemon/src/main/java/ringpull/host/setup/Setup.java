package ringpull.host.setup;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * Points containerd at the mirror: writes {@code hosts.toml}, then checks containerd's configuration, which only
 * {@link #applyWithPath} changes. If a distribution generates {@code hosts.toml} itself, this class only reports what
 * to set.
 *
 * @param hostsDirectory containerd's {@code config_path}. If both this and {@code containerdConfig} are the defaults,
 *     the paths of the detected distribution are used
 * @param containerdConfig containerd's {@code config.toml}; need not exist
 * @param containerd the installed binary; if empty, the configuration files are interpreted without it
 * @param registry host and optional port, as in image references; empty for all registries that have no subdirectory
 * @param mirror {@code http://host:port} of the daemon's mirror
 * @param force adds the mirror to a {@code hosts.toml} that Ringpull did not write, if its rules still hold, and keeps a backup
 * @param dryRun only reports the changes
 * @param precedence what the daemon's configuration says about registries
 */
public record Setup(
        Path hostsDirectory,
        Path containerdConfig,
        Optional<Path> containerd,
        Optional<String> registry,
        URI mirror,
        boolean force,
        boolean dryRun,
        Precedence precedence) {
    public static final Path HOSTS_DIRECTORY = Path.of("/etc/containerd/certs.d");
    public static final Path CONTAINERD_CONFIG = Path.of("/etc/containerd/config.toml");

    private static final Path ROOT = Path.of("/");

    private static final Pattern REGISTRY =
            Pattern.compile("(?:[A-Za-z0-9][A-Za-z0-9.-]{0,252}|\\[[0-9A-Fa-f:.]{2,45}])(?::\\d{1,5})?");

    private static final Pattern MIRROR = Pattern.compile("http://[A-Za-z0-9.:\\[\\]-]+:\\d{1,5}/?");

    /** For a daemon that has no settings for registries. */
    public Setup(
            Path hostsDirectory,
            Path containerdConfig,
            Optional<Path> containerd,
            Optional<String> registry,
            URI mirror,
            boolean force,
            boolean dryRun) {
        this(hostsDirectory, containerdConfig, containerd, registry, mirror, force, dryRun, Precedence.NONE);
    }

    /** The socket and the root directory of a containerd. */
    public record Locations(Path socket, Path root) {
        public static final Locations STANDARD =
                new Locations(Path.of("/run/containerd/containerd.sock"), Path.of("/var/lib/containerd"));
    }

    /** Finds the containerd binary on the PATH, or in the usual directories. */
    public static Optional<Path> installed() {
        return ContainerdProgram.find();
    }

    /** Returns containerd's socket, according to its configuration. */
    public static Path socket() throws IOException {
        return ContainerdPaths.of(ROOT, HOSTS_DIRECTORY, CONTAINERD_CONFIG, installed())
                .config()
                .socket();
    }

    /** Returns the settings of this host's containerd that damage images. Empty if this user may not read its configuration. */
    public static List<SetupFinding> warnings() {
        try {
            return ContainerdPaths.of(ROOT, HOSTS_DIRECTORY, CONTAINERD_CONFIG, installed())
                    .config()
                    .warnings();
        } catch (IOException e) {
            return List.of();
        }
    }

    /** Reads the locations from containerd's configuration. */
    public Locations locations() throws IOException {
        EffectiveConfig config = ContainerdPaths.of(ROOT, hostsDirectory, containerdConfig, containerd)
                .config();
        return new Locations(config.socket(), config.root());
    }

    /** Whether containerd serves no kubelet, as when Docker's packages installed it. */
    public boolean lacksCri() throws SetupFailed {
        try {
            ContainerdPaths paths = ContainerdPaths.of(ROOT, hostsDirectory, containerdConfig, Optional.empty());
            return paths.distribution().equals(Distribution.USUAL)
                    && (containerd.isEmpty() || paths.config().files().disablesCri());
        } catch (IOException e) {
            throw new SetupFailed("containerd's files cannot be read", e);
        }
    }

    /** Writes the files, then checks the configuration. Idempotent. */
    public SetupOutcome apply() throws SetupFailed {
        return apply(ROOT);
    }

    SetupOutcome apply(Path root) throws SetupFailed {
        return apply(root, false);
    }

    private SetupOutcome apply(Path root, boolean inFront) throws SetupFailed {
        return run(root, paths -> {
            SetupOutcome outcome = paths.distribution().generated()
                    ? ask(paths, inFront ? List.of() : paths.config().warnings())
                    : point(paths, inFront);
            return outcome.withAdvice(new SnapshotterBypass(root, mirror, _ -> {})
                    .findings(paths.config().files()));
        });
    }

    /**
     * Like {@link #applyWithPath}, but also puts the mirror in front of the site's own files. Registries and snapshotters that bypass it are
     * the only advice, and no findings, because containerd uses the mirror for all others.
     */
    public SetupOutcome applyInFront() throws SetupFailed {
        return applyWithPath(ROOT, true);
    }

    /**
     * Like {@link #apply}, but also sets {@code config_path} if containerd's configuration has no registry settings.
     */
    public SetupOutcome applyWithPath() throws SetupFailed {
        return applyWithPath(ROOT);
    }

    SetupOutcome applyWithPath(Path root) throws SetupFailed {
        return applyWithPath(root, false);
    }

    private SetupOutcome applyWithPath(Path root, boolean inFront) throws SetupFailed {
        SetupOutcome outcome = apply(root, inFront);
        if (outcome.findings().isEmpty()) {
            return outcome;
        }
        HostsChanges changes = new HostsChanges(dryRun);
        SetupOutcome same = run(root, paths -> {
            ContainerdConfig files = paths.config().files();
            if (paths.distribution().equals(Distribution.USUAL)
                    && paths.config().lacksPathAlone()) {
                new ConfigPath(files.file()).set(files.plugin(), paths.hosts(), changes);
            }
            return outcome;
        });
        if (changes.written().isEmpty()) {
            return same;
        }
        return (dryRun ? same.withoutFindings() : apply(root, inFront).after(outcome)).withChanged(changes.written());
    }

    /**
     * Installs the image verifier.
     *
     * @param whenDown empty to keep the choice of an earlier setup
     */
    public SetupOutcome verify(Optional<ImageVerifier.WhenDown> whenDown) throws SetupFailed {
        return run(ROOT, paths -> {
            HostsChanges changes = new HostsChanges(dryRun);
            ImageVerifier verifier = new ImageVerifier(ROOT, paths.config(), mirror);
            if (!verifier.hasShell()) {
                return outcome(
                        paths,
                        changes,
                        List.of(new SetupFinding(
                                "image signatures are not enforced: the verifier needs /bin/bash", "install bash")),
                        List.of(),
                        Optional.empty());
            }
            ImageVerifier.WhenDown choice = whenDown.isPresent() ? whenDown.get() : verifier.installedChoice();
            verifier.install(choice, changes);
            return outcome(paths, changes, verifier.findings(), verifier.advice(choice), Optional.empty());
        });
    }

    /** The pulls that the image verifier has let pass unchecked. */
    public UncheckedPulls unchecked() throws IOException {
        EffectiveConfig config = ContainerdPaths.of(ROOT, hostsDirectory, containerdConfig, containerd)
                .config();
        return new ImageVerifier(ROOT, config, mirror).unchecked();
    }

    /** Removes only the image verifier. */
    public SetupOutcome undoVerify() throws SetupFailed {
        return run(ROOT, paths -> {
            HostsChanges changes = new HostsChanges(dryRun);
            new ImageVerifier(ROOT, paths.config(), mirror).remove(changes);
            return outcome(paths, changes, List.of(), List.of(), Optional.empty());
        });
    }

    /** Reverts {@link #apply} and {@link #applyWithPath}, for one registry or for all. With all, it also removes the verifier. */
    public SetupOutcome undo() throws SetupFailed {
        return undo(ROOT);
    }

    SetupOutcome undo(Path root) throws SetupFailed {
        return run(root, paths -> {
            HostsChanges changes = new HostsChanges(dryRun);
            List<SetupFinding> findings = new ArrayList<>();
            for (Path directory : paths.directories()) {
                findings.addAll(
                        paths.hostsSetup(directory, mirror, changes, precedence).undo(registry));
            }
            ImageVerifier verifier = new ImageVerifier(root, paths.config(), mirror);
            // Another hosts directory may belong to another containerd than the one that runs the verifier.
            if (registry.isEmpty() && (hostsDirectory.equals(HOSTS_DIRECTORY) || verifier.asksMirror())) {
                verifier.remove(changes);
            }
            if (registry.isEmpty() && !paths.distribution().generated()) {
                new ConfigPath(paths.config().files().file()).unset(changes);
            }
            return outcome(paths, changes, findings, List.of(), Optional.empty());
        });
    }

    private SetupOutcome point(ContainerdPaths paths, boolean inFront) throws IOException {
        EffectiveConfig config = paths.config();
        HostsChanges changes = new HostsChanges(dryRun);
        List<SetupFinding> findings = new ArrayList<>();
        HostsSetup hosts = new HostsSetup(
                paths.hosts(),
                config.directoriesBeside(paths.hosts()),
                paths.hostsToml(mirror),
                changes,
                paths.rules(precedence));
        List<SetupFinding> bypassing = new ArrayList<>();
        if (inFront) {
            hosts.precede();
        } else if (registry.isEmpty()) {
            hosts.retractWhereRulesBreak();
        }
        hosts.write(registry, force, findings);
        if (registry.isEmpty()) {
            hosts.adopt(findings);
            (inFront ? bypassing : findings).addAll(hosts.shadowsOfDefault());
        }
        (inFront ? bypassing : findings).addAll(hosts.oldMirrors());
        findings.addAll(config.findings(paths.hosts(), paths.setting(mirror, registry)));
        return outcome(
                paths,
                changes,
                findings.stream()
                        .distinct()
                        .filter(finding -> !bypassing.contains(finding))
                        .toList(),
                inFront ? bypassing : config.advice(),
                Optional.of(config.socket()));
    }

    /** Checks the files that the distribution generated, to see whether it is configured to use the mirror. */
    private SetupOutcome ask(ContainerdPaths paths, List<SetupFinding> advice) throws IOException {
        HostsChanges changes = new HostsChanges(true);
        boolean isConfigured =
                paths.hostsSetup(paths.hosts(), mirror, changes, precedence).asks();
        SetupFinding finding = new SetupFinding(
                paths.distribution().name()
                        + " manages containerd's configuration on this node, and is not configured to use the mirror",
                paths.setting(mirror, registry).orElseThrow());
        boolean forAll = Files.exists(paths.hosts().resolve("_default/hosts.toml"));
        return outcome(
                paths,
                changes,
                isConfigured ? List.of() : List.of(finding),
                advice,
                forAll || registry.isPresent() ? Optional.of(paths.config().socket()) : Optional.empty());
    }

    private static SetupOutcome outcome(
            ContainerdPaths paths,
            HostsChanges changes,
            List<SetupFinding> findings,
            List<SetupFinding> advice,
            Optional<Path> socket) {
        return new SetupOutcome(
                changes.written(),
                changes.changed(),
                changes.backups(),
                changes.removed(),
                findings,
                advice,
                paths.hosts(),
                socket);
    }

    private interface Work {
        SetupOutcome in(ContainerdPaths paths) throws IOException;
    }

    private SetupOutcome run(Path root, Work work) throws SetupFailed {
        check(registry, mirror);
        if (!hostsDirectory.isAbsolute()) {
            throw new SetupFailed(
                    "\"" + hostsDirectory + "\" must be an absolute path, because containerd requires one");
        }
        try {
            return work.in(ContainerdPaths.of(root, hostsDirectory, containerdConfig, containerd));

        } catch (IOException e) {
            throw new SetupFailed("containerd's files cannot be read or written", e);
        }
    }

    static void check(String registry) throws SetupFailed {
        if (!REGISTRY.matcher(registry).matches()) {
            throw new SetupFailed("\"" + registry
                    + "\" is not a registry name: write host or host:port, as in image names, without https://"
                    + " and path");
        }
    }

    /** Validates the values before they are written into other programs' files. */
    static void check(Optional<String> registry, URI mirror) throws SetupFailed {
        if (registry.isPresent()) {
            check(registry.get());
        }
        if (!MIRROR.matcher(mirror.toString()).matches()) {
            throw new SetupFailed("\"" + mirror + "\" is not a valid mirror URL: write http://host:port");
        }
    }
}
