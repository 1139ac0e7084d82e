package ringpull.cli.common;

import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.api.client.Reconnection;
import ringpull.api.client.RegistryLogins;
import ringpull.catalog.hub.HubToken;
import ringpull.core.config.Config;
import ringpull.volume.pull.ShareLister;

/** A command that queries the local daemon over its control socket. */
public abstract class ControlCommand implements Callable<Integer> {
    public static final Path STANDARD_SOCKET = Path.of("/run/ringpull/control.sock");

    /** The commands that take long and are safe to repeat. Their {@link #ask} runs again after a restart of the daemon. */
    private static final Set<String> CONTINUING = Set.of("pull", "pin", "mount");

    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Option(
            names = "--socket",
            paramLabel = "PATH",
            defaultValue = "${env:RINGPULL_SOCKET:-/run/ringpull/control.sock}",
            description = "The daemon's control socket. Default: the value of RINGPULL_SOCKET, or else"
                    + " /run/ringpull/control.sock.")
    private Path socket = STANDARD_SOCKET;

    @Option(names = "--json", description = "Print the result as one line of JSON. The keys are listed below.")
    private boolean json;

    @Override
    public final Integer call() throws IOException {
        beforeConnecting();
        try {
            return connectAndAsk();
        } catch (CommandFailed e) {
            if (e.exitCode() == ExitCode.NO_DAEMON && finishWithoutDaemon()) {
                return ExitCode.DONE;
            }
            throw reword(e);
        }
    }

    private int connectAndAsk() throws IOException {
        try {
            if (CONTINUING.contains(spec.name())) {
                return new Reconnection(socket, this::note).run(this::ask);
            }
            try (ControlClient client = ControlClient.open(socket)) {
                return ask(client);
            }
        } catch (InterruptedException e) {
            throw new CommandFailed(ExitCode.FAILED, "interrupted");
        } finally {
            afterAsking();
        }
    }

    private void note(String text) {
        err().println("ringpull: " + text);
        err().flush();
    }

    /** Closes what the command keeps from one {@link #ask} to the next. */
    protected void afterAsking() {}

    /** Returns false if the command needs the daemon. */
    protected boolean finishWithoutDaemon() throws CommandFailed {
        return false;
    }

    /** Lets a command add what {@link #beforeConnecting} has done to the message of a later failure. */
    protected CommandFailed reword(CommandFailed failure) {
        return failure;
    }

    /** Does the part of the command that must not depend on a running daemon. */
    protected void beforeConnecting() throws IOException {}

    /** Queries the daemon, prints the result, and returns the exit code. */
    protected abstract int ask(ControlClient daemon) throws CommandFailed;

    /** The user's token of the hub; may be empty. */
    public final String hubToken(Map<String, String> environment) {
        try {
            return HubToken.ofUser(environment).orElse("");
        } catch (IOException e) {
            err().println("ringpull: continuing without a token: " + e.getMessage());
            return "";
        }
    }

    /** The user's logins at registries. */
    public final RegistryLogins logins(Map<String, String> environment) {
        return new RegistryLogins(environment, why -> note("continuing without a login: " + Text.printable(why)));
    }

    public final ShareLister shares(Optional<Path> destination) {
        return new ShareLister(Config.Users.controlSocket(socket), destination, text -> note(Text.printable(text)));
    }

    public final Path socket() {
        return socket;
    }

    public final boolean json() {
        return json;
    }

    public final PrintWriter out() {
        return spec.commandLine().getOut();
    }

    public final PrintWriter err() {
        return spec.commandLine().getErr();
    }
}
