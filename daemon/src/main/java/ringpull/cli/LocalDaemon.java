package ringpull.cli;

import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import ringpull.cli.join.ManualEditRequired;
import ringpull.cli.join.Service;
import ringpull.host.containerd.SetupFinding;
import ringpull.v1.StatusReply;

/**
 * The daemon on this node, whose files have changed.
 *
 * @param socket where it answers
 */
record LocalDaemon(Path socket, PrintWriter out) {
    private static final long LOOK_MILLIS = 200;

    /**
     * Restarts it, unless it has started since its configuration was written. A new secret it reads by itself.
     *
     * @return false if a person must do it
     */
    boolean follow(Path config) throws IOException, InterruptedException {
        Optional<StatusReply> status = status();
        long writtenMillis = Files.getLastModifiedTime(config).toMillis();
        if (status.isPresent() && status.get().getReadySinceMs() > writtenMillis) {
            return true;
        }
        if (!Service.RINGPULL.isKnown()) {
            tell(
                    "the daemon must be restarted, and systemd does not run it here",
                    "restart it with " + config + ", then run this command again");
            return false;
        }
        Service.RINGPULL.restart();
        out.println("restarted: ringpull");
        return true;
    }

    private Optional<StatusReply> status() throws CommandFailed {
        try (ControlClient client = ControlClient.open(socket)) {
            return Optional.of(client.status());
        } catch (CommandFailed e) {
            if (e.exitCode() == ExitCode.NO_DAEMON) {
                return Optional.empty();
            }
            throw e;
        }
    }

    /**
     * Waits until it sees so many live members, itself included.
     *
     * @return false if it sees fewer after a minute, which is then told
     */
    boolean meets(int members, Duration timeout) throws CommandFailed, InterruptedException {
        long deadline = System.nanoTime() + timeout.toNanos();
        Optional<StatusReply> status = status();
        while (status.isEmpty() || status.get().getMembersAlive() < members) {
            if (System.nanoTime() > deadline) {
                String problem = status.map(reply -> "the daemon sees no other member")
                        .orElse("the daemon does not answer on " + socket);
                List<String> remedy = new ArrayList<>(status.map(reply -> List.copyOf(reply.getProblemsList()))
                        .orElse(List.of()));
                remedy.add("its log says more: journalctl -u ringpull");
                tell(problem, String.join("\n", remedy));
                return false;
            }
            var _ = new CountDownLatch(1).await(LOOK_MILLIS, TimeUnit.MILLISECONDS);
            status = status();
        }
        return true;
    }

    void printMembers() throws CommandFailed {
        try (ControlClient client = ControlClient.open(socket)) {
            MembersCommand.print(client.members(), out);
        }
    }

    /** What only a person should change in a file. */
    void tell(ManualEditRequired change) {
        tell(
                String.valueOf(change.getMessage()),
                "set these keys in it, then run this command again:\n\n" + String.join("\n", change.lines()));
    }

    private void tell(String problem, String remedy) {
        SetupContainerdCommand.findings("action needed", List.of(new SetupFinding(problem, remedy)), out);
    }
}
