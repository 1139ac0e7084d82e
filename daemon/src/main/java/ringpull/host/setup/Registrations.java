package ringpull.host.setup;

import java.util.Optional;

/**
 * The changes that the daemon itself makes to the runtime's files, as in a Pod. All are empty if a command has made them.
 *
 * @param hosts registers the mirror with containerd while the daemon runs
 * @param crio does the same for CRI-O
 * @param verifier installs the image verifier
 */
public record Registrations(
        Optional<HostsRegistration> hosts, Optional<CrioRegistration> crio, Optional<PodVerifier.Options> verifier) {}
