package ringpull.cli.setup;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import ringpull.core.limits.Subprocess;

/**
 * A systemd service on this host.
 *
 * @param name the unit name as passed to systemctl
 */
public record Service(String name) {
    public static final Service RINGPULL = new Service("ringpull");
    public static final Service CONTAINERD = new Service("containerd");
    static final Service CRIO = new Service("crio");
    public static final Service UNPACKER = new Service("ringpull-unpacker");
    public static final Service HELPER = new Service("ringpull-helper");

    private static final int OUTPUT_BYTES_MAX = 64 << 10;

    /** Longer than the units' own limits for a stop and a start. */
    private static final Duration TIMEOUT = Duration.ofMinutes(20);

    /** Returns whether systemd is running and has loaded this unit. */
    public boolean isKnown() {
        try {
            return systemctl("show", "--property=LoadState", "--value", name).equals("loaded");
        } catch (IOException e) {
            return false; // systemctl is missing, or the host was not booted with systemd
        }
    }

    /**
     * Restarts or starts the service and waits until it is ready.
     *
     * @throws IOException with a message for the user, if the service fails to start
     */
    public void restart() throws IOException {
        try {
            systemctl("restart", name);
        } catch (IOException e) {
            throw new IOException(
                    name + " does not start: " + e.getMessage() + ". See its log: journalctl -u " + name, e);
        }
    }

    /** Makes the running service read its configuration again. */
    void reload() throws IOException {
        systemctl("reload", name);
    }

    /** The link that systemd creates when one of Ringpull's services is enabled. */
    public Path link() {
        return Path.of("/etc/systemd/system/multi-user.target.wants", name + ".service");
    }

    public boolean isEnabled() {
        return Files.isSymbolicLink(link());
    }

    /** Enables and starts the service, or disables and stops it. */
    public void enable(boolean on) throws IOException {
        try {
            systemctl("--quiet", on ? "enable" : "disable", "--now", name);
        } catch (IOException e) {
            throw new IOException(name + ": " + e.getMessage() + ". See its log: journalctl -u " + name, e);
        }
    }

    /** Makes systemd read changed units and drop-ins. */
    public static void reloadUnits() throws IOException {
        systemctl("daemon-reload");
    }

    private static String systemctl(String... arguments) throws IOException {
        List<String> command = new ArrayList<>(List.of("systemctl"));
        command.addAll(List.of(arguments));
        Subprocess.Result result = Subprocess.run(command, System.getenv(), "", OUTPUT_BYTES_MAX, TIMEOUT);
        if (result.exitCode() != 0) {
            throw new IOException((result.errors() + result.output())
                    .strip()
                    .lines()
                    .findFirst()
                    .orElse("systemctl exited with code " + result.exitCode()));
        }
        return result.output().strip();
    }
}
