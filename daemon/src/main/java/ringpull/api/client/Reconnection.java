package ringpull.api.client;

import java.io.IOException;
import java.net.JarURLConnection;
import java.net.URL;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.jar.JarFile;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;

/**
 * Carries a command over restarts of the daemon. Pins and grants end with their connection, so the command's work runs again on a new
 * one, and skips what it has finished. Used by one thread.
 */
public final class Reconnection {
    /** The service manager keeps this file beside the control socket from the end of one daemon until the next is ready. */
    public static final String MARKER = "restarting";

    /** Replaces the standard timeouts for commands that run in a test's process. */
    public static final ScopedValue<Timeouts> TIMEOUTS = ScopedValue.newInstance();

    /** The command itself may be what crashes the daemon. */
    private static final int RESTARTS_MAX = 10;

    private static final Duration POLL = Duration.ofMillis(250);

    private final Path socket;
    private final Consumer<String> notes;
    private final Duration limit = TIMEOUTS.orElse(Timeouts.STANDARD).of(Wait.DAEMON_RESTART);

    /** Must be safe to repeat. */
    public interface Work {
        /** Returns the exit code. */
        int run(ControlClient daemon) throws IOException, InterruptedException;
    }

    /** @param notes receives lines for the user */
    public Reconnection(Path socket, Consumer<String> notes) {
        this.socket = socket;
        this.notes = notes;
    }

    public int run(Work work) throws IOException, InterruptedException {
        Thread.ofPlatform().daemon().name("open-jars").start(Reconnection::keepJarsOpen);
        if (isRestarting() && !isReady()) {
            await("the daemon is restarting", this::isRestarting);
        }
        for (int restarts = 0; ; restarts++) {
            try (ControlClient daemon = ControlClient.open(socket).withOneConnection()) {
                try {
                    return work.run(daemon);
                } catch (IOException e) {
                    if (isFinal(e) || !daemon.hasStopped()) {
                        throw e;
                    }
                }
            }
            if (restarts == RESTARTS_MAX) {
                throw new CommandFailed(
                        ExitCode.NO_DAEMON, "the daemon keeps stopping under this command: see journalctl -u ringpull");
            }
            await("the daemon has stopped", () -> true);
        }
    }

    /**
     * An update of the package may remove the jars under this command. The class loader keeps them open, but native code is read as a
     * resource, which opens its jar again by its path. Java does that only once for each jar.
     */
    private static void keepJarsOpen() {
        try {
            for (URL manifest : Collections.list(ClassLoader.getSystemResources(JarFile.MANIFEST_NAME))) {
                // Reading an entry would also verify the jar's signature, which takes longer than the rest of this
                // loop.
                if (manifest.openConnection() instanceof JarURLConnection jar) {
                    var _ = jar.getJarFile();
                }
            }
        } catch (IOException e) {
            // The command may never need that jar.
        }
    }

    /** Whether a daemon that stops cannot be the cause. */
    private static boolean isFinal(IOException failure) {
        return failure instanceof CommandFailed failed
                && failed.exitCode() != ExitCode.FAILED
                && failed.exitCode() != ExitCode.NO_DAEMON
                && failed.exitCode() != ExitCode.NOT_FOUND;
    }

    private boolean isRestarting() {
        try {
            Instant since =
                    Files.getLastModifiedTime(socket.resolveSibling(MARKER)).toInstant();
            return Duration.between(since, Instant.now()).abs().compareTo(limit) < 0;
        } catch (IOException e) {
            return false;
        }
    }

    private void await(String why, BooleanSupplier isExpected) throws CommandFailed, InterruptedException {
        notes.accept(why + ": waiting up to " + limit.toSeconds() + " s for it");
        long startNanos = System.nanoTime();
        while (System.nanoTime() - startNanos < limit.toNanos()) {
            Thread.sleep(POLL);
            boolean mayStillCome = isExpected.getAsBoolean(); // first, because the marker goes when the daemon is ready
            if (isReady()) {
                notes.accept("the daemon is back: continuing");
                return;
            }
            if (!mayStillCome) {
                break;
            }
        }
        throw new CommandFailed(
                ExitCode.NO_DAEMON,
                "the daemon has stopped, and has not come back: see systemctl status ringpull, and run the command"
                        + " again");
    }

    private boolean isReady() {
        try (ControlClient daemon = ControlClient.open(socket)) {
            return daemon.isReady();
        } catch (CommandFailed e) {
            return false; // also without permission, because the socket for users opens after the control socket
        }
    }
}
