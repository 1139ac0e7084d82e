package ringpull.cli.doctor;

import java.util.List;
import java.util.Optional;
import java.util.function.IntFunction;
import ringpull.core.config.Config;
import ringpull.host.os.PrivilegedPorts;

/**
 * Checks whether an unprivileged user could take over the mirror's port. Clients trust any process that listens on it.
 *
 * @param listener describes the process that listens on a port of this host; empty if there is none
 */
record MirrorPort(Config.Mirror settings, PrivilegedPorts privileged, IntFunction<Optional<String>> listener) {
    private static final String SUBJECT = "[mirror] port";

    List<Diagnosis> examine() {
        int port = settings.port();
        if (!privileged.contains(port)) {
            return List.of(Diagnosis.note(
                    SUBJECT,
                    port + ": every user of this host can take it while the daemon is down, and serve forged images",
                    "where users are not trusted, set it to a free port below " + privileged.end()
                            + ", such as 330, restart the daemon, and run \"ringpull setup\" again for each client"));
        }
        if (privileged.allowed() || listener.apply(port).isPresent()) {
            return List.of(Diagnosis.ok(SUBJECT, port + ": only privileged processes can take it"));
        }
        return List.of(Diagnosis.note(
                SUBJECT,
                port + ": nothing listens on it, and the current user cannot bind it: ports below " + privileged.end()
                        + " need " + PrivilegedPorts.CAPABILITY,
                "if the daemon does not start, set AmbientCapabilities=" + PrivilegedPorts.CAPABILITY
                        + " and the same CapabilityBoundingSet in its unit"));
    }
}
