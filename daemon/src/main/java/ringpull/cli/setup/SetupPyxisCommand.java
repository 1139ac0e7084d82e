package ringpull.cli.setup;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.MirrorOption;
import ringpull.core.config.Config;
import ringpull.host.setup.ClientOutcome;
import ringpull.host.setup.PyxisSetup;
import ringpull.host.setup.PyxisSetup.Setting;
import ringpull.host.setup.SetupFailed;
import ringpull.host.setup.SetupFinding;

/** {@code ringpull setup pyxis}. */
@Command(
        name = "pyxis",
        header = "Make Slurm's pyxis plugin import images through Ringpull.",
        description = {
            "Installs the importer /usr/local/libexec/ringpull-importer and its cache, and names it in Slurm's"
                    + " plugstack.conf. The next \"srun --container-image\" uses it, without a restart. The importer"
                    + " runs as the job's user, who must be in one of the daemon's [users] groups. If Ringpull fails,"
                    + " it runs \"enroot import\", unless a signature policy refuses the image.",
            "",
            "Run this on every compute node. A plugstack.conf that other nodes may share is not changed: the command"
                    + " then prints the option to add, and exits with code 3. Repeating the command keeps the"
                    + " options that are not given again.",
            "",
            "--undo empties the cache. It keeps the script, which then only runs \"enroot import\", because running"
                    + " steps and shared files may still name it."
        },
        footer = {
            "  ringpull setup pyxis",
            "  ringpull setup pyxis --cache /raid/ringpull --limit 2TB --user-limit 500GB",
            "  ringpull setup pyxis --undo",
            "",
            "Keys of --json: written, removed, findings [problem, remedy]"
        })
public final class SetupPyxisCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Option(
            names = "--cache",
            paramLabel = "DIR",
            description = "The directory for the squashfs files, on a local disk. Default: /var/cache/ringpull.")
    private Optional<Path> cache = Optional.empty();

    @Option(
            names = "--limit",
            paramLabel = "SIZE",
            description = "The limit for the cached files of all users: a size such as 500GB, or a percentage of the"
                    + " file system. Default: 20%%.")
    private Optional<String> limit = Optional.empty();

    @Option(
            names = "--user-limit",
            paramLabel = "SIZE",
            description = "The limit for the cached files of one user. Default: 10%%.")
    private Optional<String> userLimit = Optional.empty();

    @Option(
            names = "--when-down",
            paramLabel = "allow|refuse",
            description = "What happens to a step while the daemon does not answer, so that no signature is checked."
                    + " Default: as for containerd's verifier on this node, or else allow.")
    private Optional<String> whenDown = Optional.empty();

    @Option(
            names = "--plugstack",
            paramLabel = "FILE",
            description = "Slurm's list of plugins. Default: /etc/slurm/plugstack.conf.")
    private Optional<Path> plugstack = Optional.empty();

    @Option(
            names = "--program",
            paramLabel = "FILE",
            description = "The ringpull program that the importer runs. Default: /usr/lib/ringpull/ringpull.")
    private Optional<Path> program = Optional.empty();

    @Option(
            names = "--socket",
            paramLabel = "PATH",
            description = "The daemon's control socket. Default: /run/ringpull/control.sock.")
    private Optional<Path> socket = Optional.empty();

    @Option(
            names = "--config",
            paramLabel = "FILE",
            description = "The daemon's configuration file. Default: /etc/ringpull/ringpull.toml if it exists.")
    private Optional<Path> config = Optional.empty();

    /** For tests: a prefix for the default paths of the files that are written. */
    @Option(names = "--root", hidden = true)
    private Path root = Path.of("/");

    @Mixin
    private ClientSetupOptions options = new ClientSetupOptions();

    @Override
    public Integer call() throws SetupFailed, IOException {
        PyxisSetup setup = new PyxisSetup(root.toAbsolutePath(), plugstack, options.dryRun());
        ClientOutcome outcome = options.undo() ? setup.undo() : apply(setup);
        Optional<String> summary =
                options.undo() || options.dryRun() ? Optional.empty() : Optional.of(setup.describe());
        return options.report(outcome, summary, spec.commandLine().getOut());
    }

    private ClientOutcome apply(PyxisSetup setup) throws SetupFailed, IOException {
        Map<Setting, String> given = given();
        boolean admitsUsers =
                !MirrorOption.configuration(config).users().groups().isEmpty();
        ClientOutcome outcome = setup.apply(given);
        List<SetupFinding> findings = new ArrayList<>(outcome.findings());
        if (!admitsUsers) {
            findings.add(new SetupFinding(
                    "the daemon admits no ordinary users, so their jobs cannot import through it", """
                        set this key in ringpull.toml, then run: systemctl restart ringpull

                        [users]
                        groups = ["*"]\
                        """));
        }
        return new ClientOutcome(outcome.written(), outcome.changed(), outcome.removed(), findings);
    }

    private Map<Setting, String> given() throws CommandFailed {
        if (whenDown.isPresent() && !whenDown.get().matches("allow|refuse")) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, "--when-down is allow or refuse");
        }
        Map<Setting, String> given = new HashMap<>();
        whenDown.ifPresent(word -> given.put(Setting.WHEN_DOWN, word));
        cache.ifPresent(path -> given.put(Setting.CACHES, absolute(path)));
        program.ifPresent(path -> given.put(Setting.PROGRAM, absolute(path)));
        socket.ifPresent(path -> given.put(Setting.SOCKET, absolute(path)));
        try {
            limit.ifPresent(text -> given.put(Setting.LIMIT, size(text)));
            userLimit.ifPresent(text -> given.put(Setting.USER_LIMIT, size(text)));
        } catch (IllegalArgumentException e) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, "a limit must be " + e.getMessage());
        }
        return given;
    }

    private static String absolute(Path path) {
        return path.toAbsolutePath().normalize().toString();
    }

    private static String size(String text) {
        var _ = Config.Space.parse(text);
        return text.replaceAll("[\\s\\p{Z}]", "");
    }
}
