package ringpull.cli.maintain;

import picocli.CommandLine.Command;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.ControlCommand;
import ringpull.cli.common.Json;
import ringpull.v1.ReloadReply;

/** {@code ringpull reload}. */
@Command(
        name = "reload",
        header = "Apply changes of the configuration file without a restart.",
        description = {
            "Applies [log] level, [node] labels, [limits], [[registry]], [hub] endpoints, [ring] seeds, [store] quota,"
                + " min_free and max_blobs, and [prefetch] except labels and file. Running transfers continue. SIGHUP"
                + " and systemctl reload do the same.",
            "",
            "If other keys have changed, the command names them and exits with code 3: they take effect at the next"
                + " restart. If the file has an error, or that restart would fail, nothing changes and the exit code"
                + " is 1."
        },
        footer = {"  ringpull reload", "", "Keys of --json: file, applied, need_restart, warnings, changed_since_start"
        })
public final class ReloadCommand extends ControlCommand {
    @Override
    protected int ask(ControlClient daemon) throws CommandFailed {
        ReloadReply reply = daemon.reload();
        boolean isDone = reply.getNeedRestartCount() == 0;
        if (json()) {
            Json.print(out(), Json.of(reply));
        } else {
            String none = isDone ? "no key has changed" : "no key was applied";
            out().println("reloaded " + reply.getFile() + ": "
                    + (reply.getAppliedCount() == 0 ? none : "applied " + String.join(", ", reply.getAppliedList())));
            reply.getWarningsList().forEach(warning -> err().println("ringpull: " + warning));
            if (!isDone) {
                err().println("ringpull: restart the daemon to apply " + String.join(", ", reply.getNeedRestartList()));
            }
        }
        return isDone ? ExitCode.DONE : ExitCode.ACTION_NEEDED;
    }
}
