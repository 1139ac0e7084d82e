package ringpull;

import java.io.IOException;
import java.net.URI;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.cluster.ring.RingTimeouts;
import ringpull.core.config.Config;
import ringpull.host.setup.HostsRegistration;

/** Runs the daemon of this process, and restarts it in-process when {@link HostWatch} reports a change. */
final class RunningDaemon {
    private static final Logger log = LoggerFactory.getLogger(RunningDaemon.class);
    private static final Duration RETRY = Duration.ofSeconds(2);

    private final Config config;
    private final Optional<HostsRegistration> containerd;
    private final CountDownLatch stopping = new CountDownLatch(1);
    private @Nullable Daemon daemon;

    /**
     * @param containerd registers the mirror with containerd while the daemon runs
     * @throws IOException if it cannot start; the message names the fix
     */
    RunningDaemon(Config config, Optional<HostsRegistration> containerd) throws IOException {
        this.config = config;
        this.containerd = containerd;
        start();
    }

    private synchronized void start() throws IOException {
        Daemon started = Daemon.start(config, RingTimeouts.ofProcess());
        daemon = started;
        URI mirror = started.mirrorUrl();
        containerd.ifPresent(pointing -> point(pointing, mirror));
    }

    private static void point(HostsRegistration containerd, URI mirror) {
        try {
            containerd.begin(mirror).forEach(finding -> log.warn("{}", finding.problem()));
        } catch (IOException e) {
            log.error("could not add the mirror to containerd's configuration: {}", e.toString());
        }
    }

    private static void pointBack(HostsRegistration containerd, URI mirror) {
        try {
            containerd.end(mirror);
        } catch (IOException e) {
            log.error("could not remove the mirror from containerd's configuration: {}", e.toString());
        }
    }

    private synchronized @Nullable Daemon current() {
        return daemon;
    }

    /** Prints the {@code ready:} line and restarts the daemon when necessary. Returns on shutdown. */
    void follow() throws InterruptedException {
        while (stopping.getCount() > 0) {
            Daemon now = current();
            if (now == null) {
                startAgain();
            } else {
                System.out.println("ready: " + now.addresses());
                String change = now.awaitHostChange();
                log.warn("{}: restarting the daemon", change);
                replace(now, change);
            }
        }
    }

    private synchronized void replace(Daemon old, String change) throws InterruptedException {
        if (stopping.getCount() > 0) {
            old.stopForRestart(change);
            daemon = null;
        }
    }

    /** Retries after a failure, which may be temporary: this configuration has started before. */
    private void startAgain() throws InterruptedException {
        try {
            start();
        } catch (IOException e) {
            log.error("could not restart the daemon, retrying: {}", e.getMessage());
            var _ = stopping.await(RETRY.toMillis(), TimeUnit.MILLISECONDS);
        }
    }

    /** Shuts the daemon down gracefully. */
    void stop() throws InterruptedException {
        stopping.countDown();
        Daemon last = current();
        if (last != null) {
            URI mirror = last.mirrorUrl();
            containerd.ifPresent(pointing -> pointBack(pointing, mirror));
            last.stop();
        }
    }
}
