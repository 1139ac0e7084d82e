package ringpull.node;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.core.config.Config;
import ringpull.core.config.ConfigFile;
import ringpull.core.config.Settings;
import ringpull.core.limits.Timeouts;
import ringpull.demo.NodeProcess;
import ringpull.host.os.HeldPorts;
import ringpull.host.os.NativeLibraries;
import ringpull.host.os.Systemd;
import ringpull.store.FileBlobStore;

/** A {@link Daemon} in the tests' own process. */
public final class EmbeddedDaemon {
    static {
        // Otherwise the first daemon's state directory is used, which its test deletes.
        NativeLibraries.unpackTo(Path.of(System.getProperty("java.io.tmpdir")));
    }

    private static final HeldPorts NO_SYSTEMD = new HeldPorts(new Systemd(Map.of()), Duration.ZERO);
    private static final Map<Path, Map<String, String>> ENVIRONMENTS = new ConcurrentHashMap<>();

    private final Daemon daemon;

    public EmbeddedDaemon(Config config) throws IOException {
        daemon = Daemon.start(
                new LiveConfig(Path.of("/nonexistent"), false, new Settings(config, Map.of(), Map.of())),
                Timeouts.STRETCHED,
                NO_SYSTEMD);
    }

    /** A daemon that can reload this file. */
    public EmbeddedDaemon(Path file, Timeouts timeouts) throws IOException {
        this(file, timeouts, InstantSource.system());
    }

    public EmbeddedDaemon(Path file, Timeouts timeouts, InstantSource calendar) throws IOException {
        Map<String, String> environment = ENVIRONMENTS.getOrDefault(file.resolveSibling(""), Map.of());
        daemon = Daemon.start(
                new LiveConfig(file, false, ConfigFile.settings(file, false), environment),
                timeouts,
                NO_SYSTEMD,
                calendar);
    }

    /** Sets the variables of Kubernetes for each daemon whose configuration file is in this directory. */
    public static void setEnvironment(Path directory, Map<String, String> environment) {
        ENVIRONMENTS.put(directory, environment);
    }

    /** For tests that call other members as this one. */
    public RingNode ring() {
        return daemon.members().ring;
    }

    /** Delays what other members send to the control port, and its responses. */
    public void delayMessages(SlowLinks links) {
        links.install(daemon.members());
    }

    public FileBlobStore store() {
        return daemon.context().store();
    }

    /** Runs the periodic eviction now. */
    public void evict() {
        daemon.context().store().makeRoom();
    }

    /** Runs the periodic sync and the periodic check of the disk now. */
    public void checkStore() {
        var _ = daemon.context().store().recordAll();
        daemon.context().store().checkDisk();
    }

    /** The addresses of the {@code ready:} line, by name. */
    public Map<String, String> addresses() {
        return NodeProcess.parseReady("ready: " + daemon.addresses() + "\n").orElseThrow();
    }

    /** Shuts down as on SIGTERM. */
    public void stop() throws InterruptedException {
        daemon.stop();
    }

    /** Closes the connections to other members first, so that they get no notice, as after a crash. */
    public void kill() throws InterruptedException {
        MemberSide members = daemon.members();
        members.swarm.close();
        members.ring.close();
        members.stopServing(Duration.ZERO);
        daemon.close();
    }
}
