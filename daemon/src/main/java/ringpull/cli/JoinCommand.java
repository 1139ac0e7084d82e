package ringpull.cli;

import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.regex.Pattern;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;
import ringpull.cli.LocalContainerd.Installation;
import ringpull.cli.join.ManualEditRequired;
import ringpull.cli.join.NodeFiles;
import ringpull.cli.join.SeedReport;
import ringpull.cli.join.SeedReport.Way;
import ringpull.core.config.ConfigFile;
import ringpull.core.files.TextFile;
import ringpull.core.pki.RingSecret;
import ringpull.host.containerd.SetupFailed;

/** {@code ringpull join}. */
@Command(
        name = "join",
        header = "Make this node a member of a ring.",
        description = {
            "Run the same command as root on every node, also on the seeds. Start with the first seed: a node"
                    + " that finds itself among the seeds needs no other.",
            "",
            "First the command asks the seeds whether they answer and have this secret. One is enough; if there is"
                + " none, nothing is changed. Then it writes the secret to /etc/ringpull/secret, and sets [ring] seeds"
                + " and [peer] secret_file in ringpull.toml, where all else stays. It restarts the daemon, makes"
                + " containerd ask it first, as \"ringpull setup containerd --config-path\" does, and lists the"
                + " members. If containerd goes by older files, it is restarted; running containers stay.",
            "",
            "Running the command again changes nothing, and finishes what was interrupted. \"ringpull leave\""
                    + " undoes it."
        },
        footer = {
            "  ringpull secret --file ring.secret",
            "  ringpull join node-1 node-2 --secret-file ring.secret",
            "  pass show ring | ringpull join node-1 node-2 --secret -"
        })
final class JoinCommand implements Callable<Integer> {
    /** A daemon finds its seeds within seconds, but a busy host can take much longer. */
    private static final Duration JOIN_TIMEOUT = Duration.ofSeconds(60);

    private static final String STANDARD_INPUT = "-";
    private static final int SECRET_BYTES_MAX = 1 << 16;
    private static final Pattern SECRET = Pattern.compile("[0-9A-Fa-f]{64}");

    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Parameters(
            arity = "1..*",
            paramLabel = "SEED",
            description = "The nodes through which all others find the ring: one or two, the same everywhere. Each is"
                    + " written as in [ring] seeds: a host name or an address, and perhaps a port.")
    private List<String> seeds = List.of();

    @Option(
            names = {"--secret-file", "--secret"},
            paramLabel = "FILE",
            description = {
                "The ring's secret, which \"ringpull secret\" made. \"-\" reads it from standard input.",
                "Default: the file that [peer] secret_file names, or /etc/ringpull/secret."
            })
    private Optional<String> secret = Optional.empty();

    @Option(
            names = "--no-containerd",
            description = "Leave containerd as it is. For nodes that have none, or where another tool configures it.")
    private boolean withoutContainerd;

    @Option(
            names = "--config",
            paramLabel = "FILE",
            defaultValue = "/etc/ringpull/ringpull.toml",
            description = "The daemon's configuration file. Default: ${DEFAULT-VALUE}.")
    private Path config = ConfigFile.STANDARD;

    private final Duration timeout;

    JoinCommand() {
        this(JOIN_TIMEOUT);
    }

    /** @param timeout how long to wait for the daemon to see another member */
    JoinCommand(Duration timeout) {
        this.timeout = timeout;
    }

    @Override
    public Integer call() throws IOException, InterruptedException, SetupFailed {
        PrintWriter out = spec.commandLine().getOut();
        NodeFiles files = NodeFiles.read(config);
        List<RingSecret> secrets = secrets(files);
        LocalDaemon daemon = new LocalDaemon(files.config().node().controlSocket(), out);
        NodeFiles.Plan plan;
        try {
            plan = files.joining(seeds, secrets);
        } catch (ManualEditRequired e) {
            daemon.tell(e);
            return ExitCode.ACTION_NEEDED;
        }
        SeedReport report = SeedReport.ask(plan.config(), secrets);
        report.lines().forEach(out::println);
        if (report.way() == Way.NONE && !plan.changesNothing()) {
            throw new CommandFailed(ExitCode.FAILED, "nothing was changed, since this node can join through no seed");
        }
        if (plan.changesNothing()) {
            out.println("nothing to change: this node has these seeds and this secret");
        }
        files.write(plan).forEach(out::println);

        if (!daemon.follow(files.file())) {
            return ExitCode.ACTION_NEEDED;
        }
        // Only the first seed has joined while it is alone. If no seed answered, the node may be a member already.
        boolean met = daemon.meets(report.way() == Way.FIRST ? 1 : 2, timeout);
        boolean done = withoutContainerd
                || LocalContainerd.of(Installation.find(), plan.config(), out).use(daemon.socket());
        out.println();
        daemon.printMembers();
        return met && done ? ExitCode.DONE : ExitCode.ACTION_NEEDED;
    }

    private List<RingSecret> secrets(NodeFiles files) throws IOException {
        if (secret.isEmpty() && Files.notExists(files.secretFile())) {
            throw usage("this node has no secret: name the ring's with --secret-file. For a new ring make one with:"
                    + " ringpull secret --file ring.secret");
        }
        if (secret.isEmpty()) {
            return RingSecret.read(files.secretFile());
        }
        if (secret.get().equals(STANDARD_INPUT)) {
            return RingSecret.parse("standard input", TextFile.ascii(System.in.readNBytes(SECRET_BYTES_MAX)));
        }
        if (SECRET.matcher(secret.get()).matches()) {
            throw usage(
                    "--secret takes a file, or - for standard input: every user of this host can read the secret on a"
                            + " command line");
        }
        return RingSecret.parse(secret.get(), TextFile.readAscii(Path.of(secret.get()), SECRET_BYTES_MAX));
    }

    private static CommandFailed usage(String message) {
        return new CommandFailed(ExitCode.WRONG_USAGE, message);
    }
}
