package ringpull.cli;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import picocli.CommandLine;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.Reconnection;
import ringpull.cli.inspect.HoldersCommand;
import ringpull.cli.inspect.TraceCommand;
import ringpull.cli.pull.MountCommand;
import ringpull.cli.pull.PinCommand;
import ringpull.cli.pull.PullCommand;
import ringpull.cli.service.DaemonStarter;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;

/** What a command printed, and how it ended. */
public record Ran(int exitCode, String out, String err) {
    public static final DaemonStarter NO_STARTER = (_, _) -> {
        throw new AssertionError("no daemon was to be started");
    };

    /** Runs a command against the daemon on this socket. */
    public static Ran against(Path socket, String... arguments) {
        return against(socket, new StringWriter(), arguments);
    }

    /** @param err has the standard error while the command runs */
    public static Ran against(Path socket, StringWriter err, String... arguments) {
        List<String> all = new ArrayList<>(List.of(arguments));
        all.add("--socket=" + socket);
        return of(NO_STARTER, false, err, all.toArray(String[]::new));
    }

    /** Runs {@code ringpull pull} with these environment variables only. */
    public static Ran pull(Path socket, Map<String, String> environment, String... arguments) {
        List<String> all = new ArrayList<>(List.of(arguments));
        all.add("--socket=" + socket);
        return command(new PullCommand(false, environment), all.toArray(String[]::new));
    }

    /** Runs {@code ringpull pin} with these environment variables. */
    public static Ran pin(Path socket, Map<String, String> environment, String... arguments) {
        List<String> all = new ArrayList<>(List.of(arguments));
        all.add("--socket=" + socket);
        return command(new PinCommand(false, environment), all.toArray(String[]::new));
    }

    /** Runs {@code ringpull holders} with these environment variables only. */
    public static Ran holders(Path socket, Map<String, String> environment, String name) {
        return command(new HoldersCommand(environment), "--socket=" + socket, name);
    }

    /** Runs {@code ringpull trace} with these environment variables only. */
    public static Ran trace(Path socket, Map<String, String> environment, String name) {
        return command(new TraceCommand(environment), "--socket=" + socket, name);
    }

    /** Runs {@code ringpull mount} with these environment variables only. */
    public static Ran mount(Path socket, Map<String, String> environment, String... arguments) {
        List<String> all = new ArrayList<>(List.of(arguments));
        all.add("--socket=" + socket);
        return command(new MountCommand(false, environment), all.toArray(String[]::new));
    }

    public static Ran of(String... arguments) {
        return of(NO_STARTER, false, arguments);
    }

    static Ran of(DaemonStarter starter, boolean terminal, String... arguments) {
        return of(starter, terminal, new StringWriter(), arguments);
    }

    private static Ran of(DaemonStarter starter, boolean terminal, StringWriter err, String... arguments) {
        StringWriter out = new StringWriter();
        Streams streams = new Streams(new PrintWriter(out), new PrintWriter(err), terminal, false);
        int exitCode = impatient().call(() -> CommandLineApp.run(arguments, starter, streams));
        return new Ran(exitCode, out.toString(), err.toString());
    }

    /** A command waits for a stopped daemon only if its test has chosen the timeouts. */
    private static ScopedValue.Carrier impatient() {
        return ScopedValue.where(
                Reconnection.TIMEOUTS,
                Reconnection.TIMEOUTS.orElse(Timeouts.STANDARD.with(Wait.DAEMON_RESTART, Duration.ZERO)));
    }

    /** Runs a command that the test has constructed. */
    public static Ran command(Object command, String... arguments) {
        return command(command, new StringWriter(), arguments);
    }

    /** The same, with an error output that can be read while it runs. */
    public static Ran command(Object command, StringWriter err, String... arguments) {
        StringWriter out = new StringWriter();
        CommandLine parser = new CommandLine(command)
                .setOut(new PrintWriter(out))
                .setErr(new PrintWriter(err))
                .setExecutionExceptionHandler((failure, line, _) -> {
                    if (!(failure instanceof CommandFailed failed)) {
                        throw failure;
                    }
                    line.getErr().println(failed.getMessage());
                    return failed.exitCode();
                });
        int exitCode = impatient().call(() -> parser.execute(arguments));
        return new Ran(exitCode, out.toString(), err.toString());
    }

    /** The one line of standard output as JSON. */
    public JsonNode json() {
        try {
            return new ObjectMapper().readTree(out.lines().toList().getLast());
        } catch (JsonProcessingException e) {
            throw new AssertionError(out, e);
        }
    }
}
