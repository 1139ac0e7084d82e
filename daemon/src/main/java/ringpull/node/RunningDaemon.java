package ringpull.node;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.api.admin.StartCheck;
import ringpull.core.config.Config;
import ringpull.core.config.ConfigFile;
import ringpull.core.config.HostAndPort;
import ringpull.core.config.Policy;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.metrics.ProblemList.Kind;
import ringpull.core.text.Problem;
import ringpull.core.text.Remedy;
import ringpull.host.os.HeldPorts;
import ringpull.host.os.Systemd;
import ringpull.host.setup.Bypass;
import ringpull.host.setup.ImageVerifier;
import ringpull.host.setup.KeptRegistration;
import ringpull.host.setup.PodVerifier;
import ringpull.host.setup.Precedence;
import ringpull.host.setup.PyxisSetup;
import ringpull.host.setup.Registrations;
import ringpull.jobs.load.CpuStarvation;

/** Runs the daemon of this process, and restarts it in-process when {@link HostWatch} reports a change. */
final class RunningDaemon {
    private static final Logger log = LoggerFactory.getLogger(RunningDaemon.class);
    private static final Duration RETRY = Duration.ofSeconds(2);

    private final Config config;
    private final LiveConfig live;
    private final Registrations containerd;
    private final HeldPorts held =
            new HeldPorts(new Systemd(System.getenv()), Timeouts.ofProcess().of(Wait.HELD_PORT));
    private final CountDownLatch stopping = new CountDownLatch(1);
    private @Nullable Daemon daemon;
    private @Nullable KeptRegistration registration;
    private @Nullable PodVerifier verifier;

    /**
     * @param containerd the changes that the daemon makes to containerd's files
     * @throws IOException if it cannot start; the message names the fix
     */
    RunningDaemon(LiveConfig live, Registrations containerd) throws IOException {
        this.config = live.started();
        this.live = live;
        this.containerd = containerd;
        start();
    }

    private synchronized void start() throws IOException {
        Daemon started;
        try {
            started = Daemon.start(live, Timeouts.ofProcess(), held);
        } catch (IOException e) {
            StartCheck.store(config); // its advice covers the whole store, and not only the file that has failed
            throw e;
        }
        daemon = started;
        started.problems().watch(Kind.CONFIG, live::problems);
        CpuStarvation starvation = new CpuStarvation(Path.of("/proc"), started::hasTransfers, System::nanoTime);
        started.problems().watch(Kind.CONFIG, starvation::problems);
        // In a Pod the files are volumes, whose modes concern no other user.
        if (!Remedy.isPod(System.getenv())) {
            started.problems().watch(Kind.CONFIG, () -> PrivateFiles.problems(live));
        }
        containerd.verifier().ifPresent(options -> keepVerifier(started, options));
        watchClients(started);
    }

    /** The verifier is kept until the process exits, because the Pod is present until then. */
    private void keepVerifier(Daemon started, PodVerifier.Options options) {
        if (verifier != null) {
            verifier.close();
        }
        verifier = started.failingJobs.collect(() -> PodVerifier.start(
                Path.of("/"),
                options,
                started.mirrorUrl(),
                config.policies(),
                System.getenv(),
                started.containerd()::lastVerifierRequest));
        if (options.whenDown().isPresent() || config.mirror().checkRuntime()) {
            started.problems().watch(Kind.CLIENT, verifier::problems);
        }
        if (config.mirror().checkRuntime()) {
            started.problems().watch(Kind.CLIENT, started.containerd()::problems);
        }
    }

    /** A daemon with another control socket is a second instance, which the host's runtime need not use. */
    private void watchClients(Daemon started) {
        Supplier<List<Problem>> problems;
        if (containerd.hosts().isPresent()) {
            KeptRegistration kept = started.failingJobs.collect(() -> KeptRegistration.start(
                    containerd.hosts().get(),
                    started.mirrorUrl(),
                    Precedence.of(config),
                    started.containerd()::lastMirrorRequest));
            registration = kept;
            problems = kept::problems;
        } else if (containerd.crio().isPresent()) {
            KeptRegistration kept = started.failingJobs.collect(() -> KeptRegistration.start(
                    containerd.crio().get(), started.mirrorUrl(), started.containerd()::lastCrioRequest));
            registration = kept;
            problems = kept::problems;
        } else if (config.node()
                .controlSocket()
                .equals(ConfigFile.defaults().node().controlSocket())) {
            problems = new Bypass(
                    HostAndPort.urlHere(
                            config.mirror().address(), started.mirrorUrl().getPort()),
                    config.mirror()::excludes)::problems;
            started.problems().watch(Kind.CLIENT, () -> PyxisSetup.problems(Path.of("/"), Instant.now()));
            if (config.mirror().checkRuntime()
                    && containerd.verifier().isEmpty()
                    && config.policies().stream().anyMatch(Policy::enforcesImages)) {
                started.problems()
                        .watch(Kind.CLIENT, ImageVerifier.check(started.mirrorUrl(), config.policies())::problems);
            }
        } else {
            problems = Bypass.ofSecondInstance(started.mirrorUrl());
        }
        if (config.mirror().checkRuntime()) {
            started.problems().watch(Kind.CLIENT, problems);
        }
    }

    private synchronized void unregister() {
        try {
            if (registration != null) {
                registration.end();
            }
        } catch (IOException e) {
            log.error("could not remove the mirror from the runtime's configuration: {}", e.toString());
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
            unregister();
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
        unregister();
        Daemon last = current();
        if (last != null) {

            last.stop();
        }
    }
}
