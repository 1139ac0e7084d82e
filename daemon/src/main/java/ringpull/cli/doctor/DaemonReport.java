package ringpull.cli.doctor;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Future;
import ringpull.api.client.ControlClient;
import ringpull.cli.common.Json;
import ringpull.cli.inspect.StatusCommand;
import ringpull.core.limits.Tasks;
import ringpull.v1.StatusReply;

/**
 * The problems of the running daemon, as {@code ringpull status} lists them.
 *
 * @param failure why the daemon could not be asked; empty if it has answered
 */
record DaemonReport(String failure, List<String> problems) {
    static DaemonReport ask(Path socket, boolean pod, Duration timeout) throws InterruptedException {
        try (ControlClient daemon = ControlClient.open(socket)) {
            Future<StatusReply> status = Tasks.start("status", () -> StatusCommand.status(daemon, socket, pod));
            return Tasks.within(timeout, status, Tasks::asIOException)
                    .map(reply -> new DaemonReport("", reply.getProblemsList()))
                    .orElse(new DaemonReport("the daemon does not answer on " + socket, List.of()));
        } catch (IOException e) {
            return new DaemonReport(String.valueOf(e.getMessage()), List.of());
        }
    }

    void print(PrintWriter out) {
        if (!failure.isEmpty()) {
            out.println("The daemon's problems are NOT checked: " + failure);
        } else if (problems.isEmpty()) {
            out.println("The daemon runs, and reports no problem");
        } else {
            out.println("The daemon runs, but has PROBLEMS:");
            problems.forEach(problem -> out.println("  - " + problem));
        }
    }

    ObjectNode json() {
        ObjectNode json = Json.object().put("answered", failure.isEmpty()).put("failure", failure);
        problems.forEach(json.putArray("problems")::add);
        return json;
    }
}
