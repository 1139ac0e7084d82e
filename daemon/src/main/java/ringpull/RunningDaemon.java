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
import ringpull.core.config.Config;
import ringpull.host.containerd.HostsRegistration;

/** The daemon of this process. When its host has changed in a way that it cannot follow, another one takes its place. */
final class RunningDaemon {
    private static final Logger log = LoggerFactory.getLogger(RunningDaemon.class);
    private static final Duration RETRY = Duration.ofSeconds(2);

    private final Config config;
    private final Optional<HostsRegistration> containerd;
    private final CountDownLatch stopping = new CountDownLatch(1);
    private @Nullable Daemon daemon;

    /**
     * @param containerd to be pointed at the mirror while it serves
     * @throws IOException with a sentence that says what to change, if it cannot start
     */
    RunningDaemon(Config config, Optional<HostsRegistration> containerd) throws IOException {
        this.config = config;
        this.containerd = containerd;
        start();
    }

    private synchronized void start() throws IOException {
        Daemon started = Daemon.start(config);
        daemon = started;
        URI mirror = started.mirrorUrl();
        containerd.ifPresent(pointing -> point(pointing, mirror));
    }

    private static void point(HostsRegistration containerd, URI mirror) {
        try {
            containerd.begin(mirror).forEach(finding -> log.warn("{}", finding.problem()));
        } catch (IOException e) {
            log.error("containerd is not told to ask this node: {}", e.toString());
        }
    }

    private static void pointBack(HostsRegistration containerd, URI mirror) {
        try {
            containerd.end(mirror);
        } catch (IOException e) {
            log.error("containerd is still told to ask this node: {}", e.toString());
        }
    }

    private synchronized @Nullable Daemon current() {
        return daemon;
    }

    /** Says where the daemon serves, and replaces it whenever that is due; returns when this process was told to stop. */
    void follow() throws InterruptedException {
        while (stopping.getCount() > 0) {
            Daemon now = current();
            if (now == null) {
                startAgain();
            } else {
                System.out.println("ready: " + now.addresses());
                String change = now.awaitHostChange();
                log.warn("{}: the daemon starts again", change);
                replace(now, change);
            }
        }
    }

    private synchronized void replace(Daemon old, String change) throws InterruptedException {
        if (stopping.getCount() > 0) {
            old.giveWay(change);
            daemon = null;
        }
    }

    /** What kept it from starting may pass, as it did before. */
    private void startAgain() throws InterruptedException {
        try {
            start();
        } catch (IOException e) {
            log.error("the daemon does not start again yet: {}", e.getMessage());
            var _ = stopping.await(RETRY.toMillis(), TimeUnit.MILLISECONDS);
        }
    }

    /** Ends the daemon as SIGTERM wants it. */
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
