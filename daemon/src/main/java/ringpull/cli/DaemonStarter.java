package ringpull.cli;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import ringpull.host.setup.HostsRegistration;

/** Runs the daemon for {@code ringpull daemon}. The root package implements it, which avoids a dependency cycle. */
@FunctionalInterface
public interface DaemonStarter {
    /**
     * Runs the daemon until the process is stopped.
     *
     * @param config the configuration file; if empty, the standard file if it exists, or else the defaults
     * @param containerd registers the mirror with containerd while the daemon runs; empty if that is done elsewhere
     * @return the exit code
     * @throws IOException if it cannot start; the message names the cause and the fix
     */
    int run(Optional<Path> config, Optional<HostsRegistration> containerd) throws IOException, InterruptedException;
}
