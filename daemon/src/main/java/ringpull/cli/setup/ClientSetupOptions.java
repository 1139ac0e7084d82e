package ringpull.cli.setup;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.PrintWriter;
import java.util.Optional;
import picocli.CommandLine.Option;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.Json;
import ringpull.host.setup.ClientOutcome;

/** The options and output of {@code ringpull setup} for clients other than containerd. */
public final class ClientSetupOptions {
    @Option(names = "--undo", description = "Remove what this command added. If registries are given, only for those.")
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
    int report(ClientOutcome outcome, PrintWriter out) {
        return report(outcome, Optional.empty(), out);
    }

    /** @param summary the last line, unless the output is JSON */
    public int report(ClientOutcome outcome, Optional<String> summary, PrintWriter out) {
        if (json) {
            Json.print(out, json(outcome));
        } else {
            String would = dryRun ? "would be " : "";
            SetupContainerdCommand.written(would, undo, outcome.written(), outcome.changed(), out);
            outcome.removed().forEach(file -> out.println(would + "removed: " + file));
            SetupContainerdCommand.findings("action needed", outcome.findings(), out);
            summary.stream().flatMap(String::lines).forEach(out::println);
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
