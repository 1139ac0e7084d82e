package ringpull.cli.service;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import ringpull.host.setup.Registrations;

/** Runs the daemon for {@code ringpull daemon}. The root package implements it, which avoids a dependency cycle. */
@FunctionalInterface
public interface DaemonStarter {
    /**
     * Runs the daemon until the process is stopped.
     *
     * @param config the configuration file; if empty, the standard file if it exists, or else the defaults
     * @param containerd the changes that the daemon makes to containerd's files
     * @return the exit code
     * @throws IOException if it cannot start; the message names the cause and the fix
     */
    int run(Optional<Path> config, Registrations containerd) throws IOException, InterruptedException;
}
