package ringpull.host.setup;

import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import ringpull.core.config.Policy;
import ringpull.core.files.FileCheck;
import ringpull.core.files.TextFile;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;

/** The program that containerd runs before each pull. It is a shell script, because starting Java would delay every pull. */
public final class ImageVerifier {
    private static final String PLUGIN = "io.containerd.image-verifier.v1.bindir";
    private static final String TRANSFER = "io.containerd.transfer.v1.local";
    private static final String DIRECTORY = "opt/containerd/image-verifier/bin";
    private static final List<String> OTHER_RUNTIMES = List.of("run/docker.sock", "run/crio/crio.sock");
    private static final String NAME = "ringpull";
    private static final long VERIFIERS_DEFAULT = 10;
    private static final int SCRIPT_BYTES_MAX = 1 << 20;
    static final String NOT_ENFORCED = "image signatures are not enforced";
    private static final String SETUP = "ringpull setup containerd --verify";

    /** The script's variables on a host. The script does not know the policies there, so any image may be covered. */
    private static final String HOST_SETTINGS = "kubelet='' service='' api='' exempt=() covered=('.') excepted=('^$')";

    /** What happens to a pull while the daemon does not answer. */
    public enum WhenDown {
        ALLOW,
        REFUSE
    }

    private final Path root;
    private final EffectiveConfig config;
    private final URI mirror;
    private final Path file;

    ImageVerifier(Path root, EffectiveConfig config, URI mirror) {
        this.root = root;
        this.config = config;
        this.mirror = mirror;
        this.file = config.setting(List.of("plugins", PLUGIN, "bin_dir"))
                .map(directory -> Path.of(directory.toString()))
                .orElse(root.resolve(DIRECTORY))
                .resolve(NAME);
    }

    /** The script's path, unless containerd's configuration names another directory. */
    static Path standardFile(Path root) {
        return root.resolve(DIRECTORY).resolve(NAME);
    }

    /** Finds the reasons why the containerd of this host would pull without asking the daemon, and the pulls that were not checked. */
    public static FileCheck check(URI mirror, List<Policy> policies) {
        return check(Path.of("/"), Setup.CONTAINERD_CONFIG, ContainerdProgram.find(), mirror, policies);
    }

    static FileCheck check(Path root, Path configFile, Optional<Path> program, URI mirror, List<Policy> policies) {
        return new FileCheck(input -> {
            try {
                input.accept(configFile);
                program.ifPresent(input);
                EffectiveConfig config = ContainerdPaths.of(root, Setup.HOSTS_DIRECTORY, configFile, program)
                        .config();
                ImageVerifier verifier = new ImageVerifier(root, config, mirror);
                Bypass.inputs(config.files()).forEach(input);
                OTHER_RUNTIMES.stream().map(root::resolve).forEach(input);
                input.accept(config.socket());
                verifier.inputs().forEach(input);
                return Stream.concat(verifier.problems().stream(), verifier.uncheckedProblems(policies).stream())
                        .toList();
            } catch (IOException e) {
                return List.of(); // only root may read one of the files. The daemon still notices a pull that skips the
                // verifier
            }
        });
    }

    /** The files on which the problems depend, beside containerd's configuration. */
    List<Path> inputs() {
        return List.of(file, file.resolveSibling(""), unchecked().file());
    }

    /** A file of the script. It is outside the script's directory, because containerd runs every file in there. */
    Path sideFile(String suffix) {
        return file.resolveSibling("").resolveSibling(NAME + "-" + suffix);
    }

    /** The pulls that the script has let pass while the daemon did not answer. */
    UncheckedPulls unchecked() {
        return new UncheckedPulls(sideFile("unchecked"));
    }

    List<Problem> uncheckedProblems(List<Policy> policies) {
        return unchecked().problems(policies, "while the daemon did not answer");
    }

    private List<Problem> problems() throws IOException {
        if (!Files.exists(config.socket()) || (config.files().disablesCri() && Files.notExists(file))) {
            // A node without a container runtime may use the policy for artifacts alone.
            return OTHER_RUNTIMES.stream().map(root::resolve).anyMatch(Files::exists)
                    ? List.of(new Problem(
                            ProblemType.VERIFIER_OTHER_RUNTIME,
                            NOT_ENFORCED
                                    + " for containers (Docker and CRI-O run no verifier): use their own checks, and"
                                    + " set [mirror] check_runtime = false"))
                    : List.of();
        }
        List<SetupFinding> findings = findings();
        if (findings.isEmpty() && !asksMirror()) {
            return List.of(new Problem(
                    ProblemType.VERIFIER_MISSING,
                    NOT_ENFORCED + " (" + file + " is missing, or asks another port): run " + SETUP));
        }
        if (findings.isEmpty() && installedChoice() == WhenDown.ALLOW && !script().contains("-unchecked")) {
            return List.of(new Problem(
                    ProblemType.VERIFIER_OUTDATED,
                    "the verifier of an earlier release does not count unchecked pulls: run " + SETUP));
        }
        return findings.stream()
                .map(finding -> finding.asProblem(finding.problem() + "; for instructions, run " + SETUP))
                .toList();
    }

    boolean asksMirror() throws IOException {
        return script().contains(address());
    }

    /** The installed script, or an empty string. */
    private String script() throws IOException {
        return Files.notExists(file) ? "" : TextFile.readAscii(file, SCRIPT_BYTES_MAX);
    }

    private String address() {
        return "host='" + mirror.getHost().replaceAll("[\\[\\]]", "") + "' port='" + mirror.getPort() + "'";
    }

    void install(WhenDown whenDown, HostsChanges changes) throws IOException {
        install(whenDown, HOST_SETTINGS, changes);
    }

    /** @param settings replaces {@link #HOST_SETTINGS} in the script */
    void install(WhenDown whenDown, String settings, HostsChanges changes) throws IOException {
        try (InputStream template = Objects.requireNonNull(ImageVerifier.class.getResourceAsStream("verifier.sh"))) {
            String text = new String(template.readAllBytes(), StandardCharsets.UTF_8)
                    .replace("host='@HOST@' port='@PORT@'", address())
                    .replace("@WHEN_DOWN@", whenDown.name().toLowerCase(Locale.ROOT))
                    .replace(HOST_SETTINGS, settings);
            if (Files.isExecutable(file) && script().equals(text)) {
                changes.inPlace(file);
            } else {
                changes.writeProgram(file, text);
            }
        }
    }

    /** The choice of an earlier setup, so that repeating the command does not weaken it. */
    WhenDown installedChoice() throws IOException {
        return script().contains("\nwhen_down=refuse\n") ? WhenDown.REFUSE : WhenDown.ALLOW;
    }

    void remove(HostsChanges changes) throws IOException {
        if (Files.exists(file)) {
            changes.remove(file);
        }
    }

    /** Whether this user can create the script and its other files. */
    boolean isWritable() {
        return Files.isWritable(sideFile("seen").resolveSibling(""));
    }

    /** Without it containerd could not start the script, and would fail every pull. */
    boolean hasShell() {
        return Files.isExecutable(root.resolve("bin/bash"));
    }

    /** The reasons why containerd would skip an installed verifier. */
    List<SetupFinding> findings() throws IOException {
        return findings(", then:\n" + ContainerdConfig.RESTART);
    }

    /** @param restart ends each remedy that needs a restart of containerd */
    List<SetupFinding> findings(String restart) throws IOException {
        List<SetupFinding> findings = new ArrayList<>();
        Optional<ContainerdProgram> old = config.program().filter(program -> !program.isFrom(2, 1));
        if (old.isPresent()) {
            return List.of(finding(
                    ProblemType.VERIFIER_UNSUPPORTED,
                    "",
                    "containerd " + old.get().version() + " runs no verifier for the kubelet's pulls",
                    "update containerd to 2.1 or newer"));
        }
        config.localPullSetting()
                .ifPresent(key -> findings.add(finding(
                        ProblemType.VERIFIER_SKIPPED,
                        "",
                        "containerd skips its verifiers for the kubelet's pulls, because its configuration sets " + key,
                        "remove " + key + " from the CRI settings in "
                                + config.files().file() + " and the files that it imports"
                                + (config.hasPathList()
                                        ? ", set config_path to one directory (a list would then switch the mirror off)"
                                        : "")
                                + restart)));
        for (String plugin : List.of(PLUGIN, TRANSFER)) {
            if (config.files().disables(plugin)) {
                findings.add(finding(
                        ProblemType.PLUGIN_DISABLED,
                        plugin,
                        "containerd's configuration disables " + plugin,
                        "take it out of disabled_plugins" + restart));
            }
        }
        long most = config.setting(List.of("plugins", PLUGIN, "max_verifiers"))
                .filter(Long.class::isInstance)
                .map(Long.class::cast)
                .orElse(VERIFIERS_DEFAULT);
        if (most >= 0 && verifiersBefore() >= most) {
            findings.add(finding(
                    ProblemType.MAX_VERIFIERS,
                    "",
                    "containerd runs only the first " + most + " verifiers",
                    "raise max_verifiers in [plugins.\"" + PLUGIN + "\"]" + restart));
        }
        return findings;
    }

    private long verifiersBefore() throws IOException {
        Path directory = file.resolveSibling("");
        if (!Files.isDirectory(directory)) {
            return 0;
        }
        try (Stream<Path> programs = Files.list(directory)) {
            return programs.filter(program -> program.compareTo(file) < 0).count();
        }
    }

    private static SetupFinding finding(ProblemType type, String subject, String why, String remedy) {
        return new SetupFinding(type, subject, NOT_ENFORCED + ": " + why, remedy);
    }

    /** What the operator should know about an installed verifier. */
    List<SetupFinding> advice(WhenDown whenDown) {
        List<SetupFinding> advice = new ArrayList<>();
        advice.add(
                whenDown == WhenDown.ALLOW
                        ? new SetupFinding(
                                "while the daemon is down, containerd pulls every image unchecked, and ringpull status"
                                        + " reports that afterwards",
                                "to refuse all pulls then: " + SETUP + " --when-down=refuse")
                        : new SetupFinding(
                                "while the daemon is down, containerd pulls no image at all: a broken Ringpull now"
                                        + " breaks pulls",
                                "to pull unchecked then: " + SETUP + " --when-down=allow"));
        if (config.program().isEmpty()) {
            advice.add(new SetupFinding(
                    "the version of containerd is unknown, and before 2.1 nothing is enforced",
                    "check that it refuses an unsigned image"));
        }
        if (mirror.getPort() > 1023) {
            advice.add(new SetupFinding(
                    "while the daemon is down, any local user can listen on port " + mirror.getPort()
                            + " and approve images",
                    "set [mirror] port below 1024, and repeat this command"));
        }
        return advice;
    }
}
