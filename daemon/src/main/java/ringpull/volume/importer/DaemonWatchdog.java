package ringpull.volume.importer;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.core.limits.Periodic;

/** Closes the connection to a daemon that hangs, which ends the calls on it. pyxis would wait forever. Thread-safe. */
public final class DaemonWatchdog implements AutoCloseable {
    private static final Duration PERIOD = Duration.ofSeconds(2);
    private static final Duration ANSWER_MAX = Duration.ofSeconds(15);

    /** For a daemon that still reports its status. Its own timeouts for downloads are shorter. */
    private static final Duration STALL_MAX = Duration.ofMinutes(10);

    private final ControlClient daemon;
    private final Periodic checks = Periodic.platform("watchdog");
    private volatile long advancedNanos = System.nanoTime();
    private volatile Optional<CommandFailed> failure = Optional.empty();

    private DaemonWatchdog(ControlClient daemon) {
        this.daemon = daemon;
    }

    public static DaemonWatchdog start(ControlClient daemon) {
        DaemonWatchdog watchdog = new DaemonWatchdog(daemon);
        watchdog.checks.start(PERIOD, watchdog::check);
        return watchdog;
    }

    public void advanced() {
        advancedNanos = System.nanoTime();
    }

    /** Why the connection was closed, if it was. */
    public Optional<CommandFailed> failure() {
        return failure;
    }

    private void check() throws InterruptedException {
        CountDownLatch ended = new CountDownLatch(1);
        Thread.ofPlatform().daemon().name("probe").start(() -> {
            try {
                var _ = daemon.status();
            } catch (CommandFailed e) {
                // The import's own call reports a daemon that has stopped.
            }
            ended.countDown();
        });
        if (!ended.await(ANSWER_MAX.toSeconds(), TimeUnit.SECONDS)) {
            abort("the daemon did not answer within " + ANSWER_MAX.toSeconds() + " s");
        } else if (System.nanoTime() - advancedNanos > STALL_MAX.toNanos()) {
            abort("the import made no progress for " + STALL_MAX.toMinutes() + " minutes");
        }
    }

    private void abort(String why) {
        failure = Optional.of(new CommandFailed(ExitCode.NO_DAEMON, why + ": see journalctl -u ringpull"));
        checks.stop();
        daemon.abort();
    }

    @Override
    public void close() {
        checks.close();
    }
}
