package ringpull.cli.join;

import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.cli.doctor.Diagnosis;
import ringpull.cli.doctor.Doctor;
import ringpull.cli.inspect.MembersCommand;
import ringpull.cli.setup.Service;
import ringpull.cli.setup.SetupContainerdCommand;
import ringpull.core.config.Config;
import ringpull.host.setup.SetupFinding;
import ringpull.v1.ReloadReply;
import ringpull.v1.StatusReply;

/**
 * Applies a changed configuration to the local daemon.
 *
 * @param socket the daemon's control socket
 */
record LocalDaemon(Path socket, PrintWriter out) {
    private static final String SEEDS = "[ring] seeds";
    private static final long POLL_MILLIS = 200;
    private static final long CHECK_MILLIS = 1_000;

    /**
     * Restarts the daemon, unless it has the configuration or can reload it. A new secret needs no restart.
     *
     * @param mayReload false if only a restart will do
     * @return false if the operator must restart it
     */
    boolean follow(Path config, boolean mayReload) throws IOException, InterruptedException {
        Optional<StatusReply> status = status();
        long writtenMillis = Files.getLastModifiedTime(config).toMillis();
        if (status.isPresent() && (status.get().getReadySinceMs() > writtenMillis || (mayReload && reloads(config)))) {
            return true;
        }
        if (!Service.RINGPULL.isKnown()) {
            report(
                    "the daemon must be restarted, but systemd does not manage it on this host",
                    "restart it with " + config + ", then run this command again");
            return false;
        }
        Service.RINGPULL.restart();
        out.println("restarted: ringpull"
                + (status.isPresent() ? ", because " + config + " has changed since its start" : ""));
        return true;
    }

    /** Lets the daemon's unit use RDMA, and restarts it if that is new. Without systemd, nothing restricts the daemon. */
    void allowRdma() throws IOException, InterruptedException {
        if (!Service.RINGPULL.isKnown()) {
            return;
        }
        boolean isNew = RdmaDropIn.install(RdmaDropIn.STANDARD);
        Service.reloadUnits(); // also completes an interrupted run
        if (isNew) {
            out.println("written: " + RdmaDropIn.STANDARD);
            Service.RINGPULL.restart();
            out.println("restarted: ringpull");
        }
    }

    /** Prints what prevents RDMA, if anything. The unit loads the kernel's modules, so it must have started. */
    boolean canUseRdma(Config config) throws IOException {
        Doctor.Report host = new Doctor(config).examine();
        host.rdmaDiagnoses().stream()
                .filter(each -> each.level() == Diagnosis.Level.BAD)
                .forEach(each -> report("RDMA is not used (" + each.subject() + "): " + each.text(), each.advice()));
        return host.rdmaUsable();
    }

    /** Returns whether a reload gives the daemon all settings of this file. With new seeds, it would keep the members of its previous ring. */
    private boolean reloads(Path config) {
        try (ControlClient client = ControlClient.open(socket)) {
            ReloadReply reply = client.reload();
            if (reply.getAppliedCount() > 0) {
                out.println("reloaded: " + String.join(", ", reply.getAppliedList()));
            }
            reply.getWarningsList().forEach(out::println);
            return reply.getNeedRestartCount() == 0
                    && !reply.getChangedSinceStartList().contains(SEEDS)
                    && Files.isSameFile(Path.of(reply.getFile()), config);
        } catch (IOException e) {
            return false; // the daemon was started without this file
        }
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
     * Waits until the daemon sees this many live members, including itself.
     *
     * @return false after a timeout, for which a message is printed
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
                remedy.add("see the daemon's log: journalctl -u ringpull");
                report(problem, String.join("\n", remedy));
                return false;
            }
            Thread.sleep(POLL_MILLIS);
            status = status();
        }
        return true;
    }

    /**
     * Has another member connect to the daemon's ports.
     *
     * @return false if that fails, or no member makes the check in time; a message is then printed
     */
    boolean isReachable(Duration timeout) throws CommandFailed, InterruptedException {
        long deadline = System.nanoTime() + timeout.toNanos();
        try (ControlClient client = ControlClient.open(socket)) {
            Optional<String> problem = client.checkPorts();
            while (problem.isEmpty() && System.nanoTime() - deadline < 0) {
                Thread.sleep(CHECK_MILLIS);
                problem = client.checkPorts();
            }
            String text = problem.orElse("no other node has confirmed that it reaches this node's ports");
            if (!text.isEmpty()) {
                report(
                        text,
                        "allow TCP connections from the other nodes to both peer ports (7746 and 7747 unless"
                                + " changed),\n"
                                + "or choose another network with --address; then run this command again");
            }
            return text.isEmpty();
        }
    }

    void printMembers() throws CommandFailed {
        try (ControlClient client = ControlClient.open(socket)) {
            MembersCommand.print(client.members(), out);
        }
    }

    /** Prints the changes that the operator must make by hand. */
    void report(ManualEditRequired change) {
        report(
                String.valueOf(change.getMessage()),
                "set these keys in it, then run this command again:\n\n" + String.join("\n", change.lines()));
    }

    private void report(String problem, String remedy) {
        SetupContainerdCommand.findings("action needed", List.of(new SetupFinding(problem, remedy)), out);
    }
}
