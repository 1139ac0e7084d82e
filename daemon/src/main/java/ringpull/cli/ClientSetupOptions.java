package ringpull.cli;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.PrintWriter;
import picocli.CommandLine.Option;
import ringpull.host.setup.ClientOutcome;

/** The options and output of {@code ringpull setup} for clients that list their mirrors per registry. */
final class ClientSetupOptions {
    @Option(names = "--undo", description = "Remove these registries, or all registries that this command added.")
    private boolean undo;

    @Option(names = "--dry-run", description = "Change nothing. Only print what would be done.")
    private boolean dryRun;

    @Option(names = "--json", description = "Print the result as one line of JSON. The keys are listed below.")
    private boolean json;

    boolean undo() {
        return undo;
    }

    boolean dryRun() {
        return dryRun;
    }

    /** Prints what was done; returns the exit code. */
    int tell(ClientOutcome outcome, PrintWriter out) {
        if (json) {
            Json.print(out, json(outcome));
        } else {
            String would = dryRun ? "would be " : "";
            outcome.written().forEach(file -> out.println(would + "in place: " + file));
            outcome.removed().forEach(file -> out.println(would + "removed: " + file));
            SetupContainerdCommand.findings("action needed", outcome.findings(), out);
        }
        return outcome.findings().isEmpty() ? ExitCode.DONE : ExitCode.ACTION_NEEDED;
    }

    private static ObjectNode json(ClientOutcome outcome) {
        ObjectNode json = Json.object();
        SetupContainerdCommand.paths(json.putArray("written"), outcome.written());
        SetupContainerdCommand.paths(json.putArray("removed"), outcome.removed());
        SetupContainerdCommand.findings(json.putArray("findings"), outcome.findings());
        return json;
    }
}
