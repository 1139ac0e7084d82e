package ringpull.cli.join;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/**
 * A systemd service on this host.
 *
 * @param name the unit name as passed to systemctl
 */
public record Service(String name) {
    public static final Service RINGPULL = new Service("ringpull");
    public static final Service CONTAINERD = new Service("containerd");

    /** Returns whether systemd is running and has loaded this unit. */
    public boolean isKnown() throws InterruptedException {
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
    public void restart() throws IOException, InterruptedException {
        try {
            systemctl("restart", name);
        } catch (IOException e) {
            throw new IOException(
                    name + " does not start: " + e.getMessage() + ". See its log: journalctl -u " + name, e);
        }
    }

    /** Enables and starts the service, or disables and stops it. */
    public void enable(boolean on) throws IOException, InterruptedException {
        try {
            systemctl("--quiet", on ? "enable" : "disable", "--now", name);
        } catch (IOException e) {
            throw new IOException(name + ": " + e.getMessage() + ". See its log: journalctl -u " + name, e);
        }
    }

    /** Makes systemd read changed units and drop-ins. */
    public static void reloadUnits() throws IOException, InterruptedException {
        systemctl("daemon-reload");
    }

    private static String systemctl(String... arguments) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(List.of("systemctl"));
        command.addAll(List.of(arguments));
        Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
        process.getOutputStream().close();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8).strip();
        if (process.waitFor() != 0) {
            throw new IOException(
                    output.lines().findFirst().orElse("systemctl exited with code " + process.exitValue()));
        }
        return output;
    }
}
