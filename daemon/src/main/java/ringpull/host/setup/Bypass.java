package ringpull.host.setup;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import ringpull.core.files.FileCheck;
import ringpull.core.files.FileStamp;
import ringpull.core.files.TextFile;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;

/** Finds the lasting reasons why this node's container runtime pulls past the mirror, or damages images. It changes nothing. Thread-safe. */
public final class Bypass {
    public static final Problem SWITCHED_OFF = new Problem(
            ProblemType.MIRROR_SWITCHED_OFF,
            "containerd pulls without Ringpull, and the unpacker is off (the chart's value containerd.bypass is set):"
                    + " to end that, run helm upgrade with --set containerd.bypass=false");

    private static final String SETUP = "ringpull setup containerd";
    private static final String SETUP_PODMAN = "ringpull setup podman";

    private final URI mirror;
    private final Predicate<String> excluded;
    private final Path root;
    private final Path configFile;
    private final Path hostsDirectory;
    private final Optional<Path> program;
    private final FileCheck check = new FileCheck(this::find);

    /** Whether {@code _default} has named the mirror. If it never did, the mirror may be meant for some registries only. */
    private boolean wasForAll;

    /** The socket of a containerd that started with a configuration that ignores the mirror. It lasts until a restart. */
    private Optional<FileStamp> startedWithout = Optional.empty();

    /** @param excluded the registries that are meant to bypass the mirror */
    public Bypass(URI mirror, Predicate<String> excluded) {
        this(mirror, excluded, Path.of("/"), Setup.CONTAINERD_CONFIG, Setup.HOSTS_DIRECTORY, ContainerdProgram.find());
    }

    Bypass(
            URI mirror,
            Predicate<String> excluded,
            Path root,
            Path configFile,
            Path hostsDirectory,
            Optional<Path> program) {
        this.mirror = mirror;
        this.excluded = excluded;
        this.root = root;
        this.configFile = configFile;
        this.hostsDirectory = hostsDirectory;
        this.program = program;
    }

    /** Returns each reason with its remedy. What this user may not read is not checked. */
    public List<Problem> problems() {
        return check.problems();
    }

    /** Whether this is a Pod of a chart with {@code containerd.bypass}. */
    public static boolean isSwitchedOff(Map<String, String> environment) {
        return Boolean.parseBoolean(environment.get("RINGPULL_BYPASS"));
    }

    /** For a second instance of the daemon: only the snapshotters, and only if containerd was pointed at this mirror. */
    public static Supplier<List<Problem>> ofSecondInstance(URI mirror) {
        Path file = Setup.HOSTS_DIRECTORY.resolve("_default/hosts.toml");
        return new FileCheck(input -> {
            input.accept(file);
            try {
                return Files.exists(file) && new HostsToml(mirror, false).asks(TextFile.read(file, 1 << 20))
                        ? SnapshotterBypass.ofThisHost(mirror, input)
                        : List.of();
            } catch (IOException e) {
                return List.of(); // only root may read it
            }
        })::problems;
    }

    /** Like {@link #problems}, for a single check. It waits for the result. */
    public List<Problem> all() {
        return find(_ -> {});
    }

    private List<Problem> find(Consumer<Path> input) {
        return Stream.of(ofContainerd(input), ofDocker(input), ofPodman(input))
                .flatMap(List::stream)
                .toList();
    }

    private List<Problem> ofPodman(Consumer<Path> input) {
        Crio crio = new Crio(root);
        PodmanSetup setup = new PodmanSetup(crio.registries(), List.of(), mirror, true);
        List<Problem> problems = new ArrayList<>();
        try {
            setup.inputs(input);
            crio.inputs(input);
            if (setup.isByDaemon()) {
                return problems; // that Pod reports on them
            }
            if (setup.overridesRule()) {
                problems.add(new Problem(
                        ProblemType.RULE_OVERRIDDEN,
                        setup.file() + " overrides a table or a setting for signatures of podman and CRI-O: run "
                                + SETUP_PODMAN));
            }
            if (crio.isRunning() && setup.listed().isEmpty() && !setup.isNamedBySite()) {
                problems.add(new Problem(
                        ProblemType.CRIO_NOT_SET_UP,
                        "CRI-O is running, but is not configured to use the mirror: run " + SETUP_PODMAN
                                + " REGISTRY..."));
            } else if (crio.isRunning() && !crio.hasLoaded(setup.file())) {
                problems.add(new Problem(
                        ProblemType.CRIO_NOT_RELOADED,
                        "CRI-O started before " + setup.file() + " was written, and ignores that file until it is"
                                + " reloaded: run " + SETUP_PODMAN + ", or restart CRI-O"));
            }
        } catch (IOException e) {
            // Only root may read one of the files, or it is invalid, which the runtime reports itself.
        }
        return problems;
    }

    private List<Problem> ofDocker(Consumer<Path> input) {
        DockerPaths paths = new DockerPaths(root.resolve("etc/docker"), root.resolve("run"));
        try {
            List.of(paths.pid(), paths.config(), paths.record()).forEach(input);
            inputs(paths.certs()).forEach(input);
            return new DockerSetup(paths, mirror, true).bypass(excluded);
        } catch (IOException e) {
            return List.of(); // only root may read Docker's files
        }
    }

    private List<Problem> ofContainerd(Consumer<Path> input) {
        List<Problem> problems = new ArrayList<>();
        try {
            input.accept(configFile);
            program.ifPresent(input);
            ContainerdPaths paths = ContainerdPaths.of(root, hostsDirectory, configFile, program);
            inputs(paths.config().files()).forEach(input);
            input.accept(paths.config().socket());
            // Before the check of the socket, which a Pod does not see.
            problems.addAll(new SnapshotterBypass(root, mirror, input)
                    .problems(paths.config().files()));
            Path docker = root.resolve("run/docker.sock");
            input.accept(docker);
            boolean withoutCri = paths.config().files().disablesCri();
            // Docker's containerd has no CRI, and Docker reads its own configuration.
            if (!Files.exists(paths.config().socket()) || (withoutCri && Files.exists(docker))) {
                return problems;
            }
            paths.config().warnings().forEach(warning -> problems.add(warning.asProblem()));
            List<Path> files = inputs(paths.hosts());
            files.forEach(input);
            if (files.stream().allMatch(Bypass::isKnown)) {
                HostsSetup hosts = paths.hostsSetup(
                        paths.hosts(), mirror, new HostsChanges(true), Precedence.NONE.excluding(excluded));
                hosts.oldMirrors().forEach(finding -> problems.add(finding.asProblem()));
                if (!hosts.asks()) {
                    var _ = ofConfig(paths);
                    problems.add(new Problem(
                            ProblemType.CONTAINERD_NOT_SET_UP,
                            "containerd is running, but is not configured to use the mirror: run " + SETUP));
                    return problems;
                }
                problems.addAll(ofHosts(paths, hosts));
            }
            if (!withoutCri
                    && !paths.distribution().generated()
                    && isKnown(paths.config().files().file())) {
                problems.addAll(ofConfig(paths));
            }
        } catch (IOException e) {
            // Only root may read one of the files, so "ringpull status" repeats the check.
        }
        return problems;
    }

    private List<Problem> ofHosts(ContainerdPaths paths, HostsSetup hosts) throws IOException {
        Path file = paths.hosts().resolve("_default/hosts.toml");
        if (Files.exists(file) && paths.hostsToml(mirror).asks(TextFile.read(file, 1 << 20))) {
            wasForAll = true;
            return hosts.shadowsOfDefault("run ").stream()
                    .map(finding -> finding.asProblem(finding.problem() + "; "
                            + (paths.distribution().generated()
                                    ? "add the mirror to this registry in the settings of "
                                            + paths.distribution().name()
                                    : finding.remedy())))
                    .toList();
        }
        boolean expected = wasForAll || (Files.isDirectory(file.resolveSibling("")) && Files.notExists(file));
        return expected
                ? List.of(new Problem(
                        ProblemType.DEFAULT_HOSTS_FILE,
                        file + (Files.exists(file) ? " no longer names the mirror" : " was deleted")
                                + ", so only registries with a directory of their own use the mirror: run " + SETUP))
                : List.of();
    }

    private List<Problem> ofConfig(ContainerdPaths paths) {
        EffectiveConfig config = paths.config();
        FileStamp socket = FileStamp.of(config.socket());
        List<SetupFinding> findings = config.findings(paths.hosts());
        if (findings.isEmpty()) {
            return startedWithout.equals(Optional.of(socket))
                    ? List.of(new Problem(
                            ProblemType.CONTAINERD_NOT_RESTARTED,
                            "containerd has not loaded its new configuration, and does not use the mirror yet: run"
                                    + " systemctl restart containerd (containers keep running)"))
                    : List.of();
        }
        if (inputs(config.files()).stream()
                .filter(Files::isRegularFile)
                .allMatch(file -> isBefore(FileStamp.of(file), socket))) {
            startedWithout = Optional.of(socket);
        }
        String remedy = config.lacksPathAlone() && paths.distribution().equals(Distribution.USUAL)
                ? "run " + SETUP + " --config-path"
                : "for instructions, run " + SETUP;
        return findings.stream()
                .map(finding ->
                        finding.asProblem("containerd does not use the mirror: " + finding.problem() + "; " + remedy))
                .toList();
    }

    private static boolean isBefore(FileStamp one, FileStamp other) {
        FileTime first = one.modified();
        FileTime second = other.modified();
        return first != null && second != null && first.compareTo(second) < 0;
    }

    /** Whether this user can read the file, or can tell that it does not exist. */
    private static boolean isKnown(Path file) {
        return Files.isReadable(file) || Files.notExists(file);
    }

    /** The files and directories that determine containerd's configuration. */
    static List<Path> inputs(ContainerdConfig config) {
        List<Path> inputs = new ArrayList<>(List.of(config.file()));
        config.documents().forEach(document -> inputs.add(document.path()));
        inputs.addAll(config.importDirectories());
        return inputs;
    }

    /** A hosts directory, its subdirectories and their {@code hosts.toml}. */
    static List<Path> inputs(Path hosts) throws IOException {
        List<Path> inputs = new ArrayList<>(List.of(hosts));
        if (Files.isDirectory(hosts) && Files.isReadable(hosts)) {
            try (Stream<Path> entries = Files.list(hosts)) {
                entries.filter(Files::isDirectory)
                        .forEach(directory -> inputs.addAll(List.of(directory, directory.resolve("hosts.toml"))));
            }
        }
        return inputs;
    }
}
