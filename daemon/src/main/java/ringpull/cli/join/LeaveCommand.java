package ringpull.cli.join;

import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;
import ringpull.api.client.ExitCode;
import ringpull.cli.join.LocalContainerd.Installation;
import ringpull.core.config.ConfigFile;
import ringpull.host.setup.SetupFailed;

/** {@code ringpull leave}. */
@Command(
        name = "leave",
        header = "Remove this node from its ring.",
        description = {
            "Undoes \"ringpull join\", and needs root. containerd and Docker pull directly from the registries again,"
                + " [ring] seeds and [peer] secret_file are removed from ringpull.toml, and the daemon restarts as a"
                + " single node. Stored blobs are kept. The secret file is deleted only if \"ringpull join\" wrote it."
                + " The unpacker and the root helper are disabled only if \"ringpull join --unpack\" enabled them.",
            "",
            "The command is safe to repeat. Exits with code 3 if a hosts.toml that Ringpull did not write still"
                    + " names the mirror."
        },
        footer = {"  ringpull leave"})
public final class LeaveCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Option(
            names = "--config",
            paramLabel = "FILE",
            defaultValue = "/etc/ringpull/ringpull.toml",
            description = "The daemon's configuration file. Default: ${DEFAULT-VALUE}.")
    private Path config = ConfigFile.STANDARD;

    private final Installation containerd;

    public LeaveCommand(Installation containerd) {
        this.containerd = containerd;
    }

    @Override
    public Integer call() throws IOException, InterruptedException, SetupFailed {
        PrintWriter out = spec.commandLine().getOut();
        NodeFiles files = NodeFiles.read(config);
        LocalDaemon daemon = new LocalDaemon(files.config().node().controlSocket(), out);
        NodeFiles.Plan plan;
        try {
            plan = files.leaving();
        } catch (ManualEditRequired e) {
            daemon.report(e);
            return ExitCode.ACTION_NEEDED;
        }
        boolean released = LocalRuntimes.of(containerd, files.config(), out).leave();
        RootServices.of(files, out).disable();
        files.write(plan).forEach(out::println);
        boolean alone = daemon.follow(files.file(), false);
        files.deleteSecret().forEach(out::println);
        if (!alone) {
            return ExitCode.ACTION_NEEDED;
        }
        out.println("this node is alone");
        return released ? ExitCode.DONE : ExitCode.ACTION_NEEDED;
    }
}
