package ringpull.cli.setup;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.Json;
import ringpull.cli.common.MirrorOption;
import ringpull.host.setup.ImageVerifier;
import ringpull.host.setup.Precedence;
import ringpull.host.setup.Setup;
import ringpull.host.setup.SetupFailed;
import ringpull.host.setup.SetupFinding;
import ringpull.host.setup.SetupOutcome;

/** {@code ringpull setup containerd}. */
@Command(
        name = "containerd",
        header = "Configure containerd to use the mirror on this node.",
        description = {
            "Writes hosts.toml for one registry, or for all registries (_default). containerd then tries the mirror"
                    + " on this node first, and falls back to the registry.",
            "",
            "The command also reads containerd's own configuration. If containerd would not read hosts.toml, the"
                    + " command prints what to change and how to restart containerd, and exits with code 3. With"
                    + " --config-path it sets config_path itself, which is the most common change.",
            "",
            "K3s, RKE2, Talos, Bottlerocket and GKE write containerd's files themselves. There the command writes"
                    + " nothing, and prints what to set in the distribution's configuration.",
            "",
            "The command is safe to repeat. It does not change a hosts.toml that Ringpull did not write, unless"
                + " --force is given. In that case it adds the mirror as the first host, and keeps the rest of the"
                + " file. Even then it leaves a file alone whose rules the daemon cannot follow, such as a cache with"
                + " a login, and exits with code 3.",
            "",
            "Finally, the command tests whether containerd uses the mirror: it requests a nonexistent image, in the"
                    + " same way as the kubelet. The test needs root, and a running containerd and daemon.",
            "",
            "ctr ignores containerd's configuration: it needs --hosts-dir with every pull."
        },
        footer = {
            "  ringpull setup containerd",
            "  ringpull setup containerd registry.example",
            "  ringpull setup containerd --verify --when-down=refuse",
            "  ringpull setup containerd --unpack",
            "  ringpull setup containerd --undo",
            "",
            "Keys of --json: written, backups, removed, findings [problem, remedy], advice [problem, remedy], trial"
                    + " (asked, not_asked, or why it was not tried), and with --clear-unchecked: unchecked [time, name,"
                    + " digest], unnamed"
        })
public final class SetupContainerdCommand implements Callable<Integer> {
    private static final String ALL = "_default";

    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Parameters(
            arity = "0..1",
            paramLabel = "REGISTRY",
            defaultValue = ALL,
            description = {
                "The registry's name in image references, with its port if they have one.",
                "Default: _default, for all registries that have no directory of their own."
            })
    private String registry = ALL;

    @Mixin
    private MirrorOption mirror = new MirrorOption();

    @Mixin
    private VerifierOptions verifier = new VerifierOptions();

    @Mixin
    private UnpackOption unpack = new UnpackOption();

    @Option(
            names = "--hosts-dir",
            paramLabel = "DIRECTORY",
            defaultValue = "/etc/containerd/certs.d",
            description = "The directory that containerd's config_path names. Default: ${DEFAULT-VALUE}, or where the"
                    + " Kubernetes distribution of this host has it.")
    private Path hostsDirectory = Path.of("/etc/containerd/certs.d");

    @Option(
            names = "--containerd-config",
            paramLabel = "FILE",
            defaultValue = "/etc/containerd/config.toml",
            description = "containerd's configuration file. Default: ${DEFAULT-VALUE}, or where the"
                    + " Kubernetes distribution of this host has it.")
    private Path containerdConfig = Path.of("/etc/containerd/config.toml");

    @Option(
            names = "--containerd",
            paramLabel = "PROGRAM",
            description =
                    "The containerd binary, used to read the effective configuration. Default: the one on the PATH.")
    private Optional<Path> containerd = Optional.empty();

    @Option(
            names = "--socket",
            paramLabel = "PATH",
            defaultValue = "${env:RINGPULL_SOCKET:-/run/ringpull/control.sock}",
            description = "The daemon's control socket. Default: the value of RINGPULL_SOCKET, or else"
                    + " /run/ringpull/control.sock.")
    private Path socket = Path.of("/run/ringpull/control.sock");

    @Option(
            names = "--force",
            description = "Add the mirror to a hosts.toml that Ringpull did not write, and keep a backup.")
    private boolean force;

    @Option(
            names = "--config-path",
            description = "Set config_path in containerd's configuration file, if the file has no registry settings."
                    + " containerd reads it when it is restarted.")
    private boolean configPath;

    @Option(
            names = "--undo",
            description =
                    "Remove what this command wrote, for one registry or for all. Exits with code 3 if a hosts.toml"
                            + " that Ringpull did not write still names the mirror.")
    private boolean undo;

    @Option(names = "--dry-run", description = "Change nothing. Only print what would be done.")
    private boolean dryRun;

    @Option(names = "--json", description = "Print the result as one line of JSON. The keys are listed below.")
    private boolean json;

    @Override
    public Integer call() throws SetupFailed, IOException, InterruptedException {
        Optional<String> one = registry.equals(ALL) ? Optional.empty() : Optional.of(registry);
        boolean clears = verifier.clearsUnchecked(undo);
        Setup setup = new Setup(
                hostsDirectory,
                containerdConfig,
                containerd.or(Setup::installed),
                one,
                mirror.url(undo || clears),
                force,
                dryRun,
                undo || clears ? Precedence.NONE : Precedence.of(mirror.configuration()));
        Optional<ImageVerifier.WhenDown> whenDown = verifier.whenDown();
        PrintWriter out = spec.commandLine().getOut();
        if (clears) {
            UncheckedReport.print(setup.unchecked(), mirror.configuration(), dryRun, json, out);
            return ExitCode.DONE;
        }
        SetupOutcome outcome = undo ? undo(setup, one.isEmpty()) : configPath ? setup.applyWithPath() : setup.apply();
        if (verifier.isWanted() && !undo) {
            outcome = outcome.and(setup.verify(whenDown));
        }
        if (unpack.isWanted() && !undo) {
            outcome = outcome.and(unpack.enable(hostsDirectory, dryRun));
        }
        MirrorTrial trial = undo || dryRun || !outcome.findings().isEmpty()
                ? MirrorTrial.NONE
                : MirrorTrial.run(outcome.socket(), socket, one);
        if (json) {
            Json.print(out, json(outcome, trial));
        } else {
            print(outcome, trial, out);
        }
        return outcome.findings().isEmpty() && !trial.equals(MirrorTrial.NOT_ASKED)
                ? ExitCode.DONE
                : ExitCode.ACTION_NEEDED;
    }

    /** Another hosts directory than the default may belong to another containerd than the unpacker's. */
    private SetupOutcome undo(Setup setup, boolean forAll) throws SetupFailed, IOException, InterruptedException {
        if (unpack.isWanted()) {
            SetupOutcome stopped = unpack.disable(hostsDirectory, dryRun);
            return verifier.isWanted() ? setup.undoVerify().and(stopped) : stopped;
        }
        if (verifier.isWanted()) {
            return setup.undoVerify();
        }
        return forAll && hostsDirectory.equals(Setup.HOSTS_DIRECTORY)
                ? setup.undo().and(unpack.disable(hostsDirectory, dryRun))
                : setup.undo();
    }

    private void print(SetupOutcome outcome, MirrorTrial trial, PrintWriter out) {
        String would = dryRun ? "would be " : "";
        written(would, undo, outcome.written(), outcome.changed(), out);
        outcome.backups().forEach(file -> out.println(would + "backup: " + file));
        outcome.removed().forEach(file -> out.println(would + "removed: " + file));
        findings("action needed", outcome.findings(), out);
        if (undo) {
            return;
        }
        if (trial.equals(MirrorTrial.NOT_ASKED)) {
            findings("action needed", List.of(MirrorTrial.FINDING), out);
        } else if (trial.equals(MirrorTrial.ASKED)) {
            out.println("test pull: containerd used this node's mirror");
        } else if (outcome.findings().isEmpty() && !dryRun) {
            out.println("containerd will use this node's mirror from the next pull on");
            out.println("  test pull skipped: " + trial.text());
            out.println("  to check, pull an image, then run: ringpull status");
        }
        findings("advice", outcome.advice(), out);
        out.println(ctrHint(outcome));
    }

    public static String ctrHint(SetupOutcome outcome) {
        return "ctr needs an extra option: ctr images pull --hosts-dir " + outcome.hostsDirectory() + " IMAGE";
    }

    public static void findings(String what, List<SetupFinding> findings, PrintWriter out) {
        for (SetupFinding finding : findings) {
            out.println();
            out.println(what + ": " + finding.problem());
            finding.remedy().lines().forEach(line -> out.println("    " + line));
            out.println();
        }
    }

    private static ObjectNode json(SetupOutcome outcome, MirrorTrial trial) {
        ObjectNode json = Json.object();
        paths(json.putArray("written"), outcome.written());
        paths(json.putArray("backups"), outcome.backups());
        paths(json.putArray("removed"), outcome.removed());
        findings(json.putArray("findings"), outcome.findings());
        if (trial.equals(MirrorTrial.NOT_ASKED)) {
            findings(json.withArray("findings"), List.of(MirrorTrial.FINDING));
        }
        findings(json.putArray("advice"), outcome.advice());
        return json.put("trial", trial.text());
    }

    public static void inPlace(String prefix, List<Path> files, Set<Path> changed, PrintWriter out) {
        written(prefix, false, files, changed, out);
    }

    static void written(String prefix, boolean undo, List<Path> files, Set<Path> changed, PrintWriter out) {
        for (Path file : files) {
            String state = changed.contains(file) ? " (changed)" : " (unchanged)";
            out.println(prefix + (undo && changed.contains(file) ? "restored: " + file : "in place: " + file + state));
        }
    }

    static void paths(ArrayNode array, List<Path> paths) {
        paths.forEach(path -> array.add(path.toString()));
    }

    static void findings(ArrayNode array, List<SetupFinding> findings) {
        findings.forEach(
                finding -> array.addObject().put("problem", finding.problem()).put("remedy", finding.remedy()));
    }
}
