package ringpull.host.setup;

import java.util.Optional;

/**
 * The changes that the daemon itself makes to containerd's files, as in a Pod. Both are empty if {@link Setup} has made them.
 *
 * @param hosts registers the mirror while the daemon runs
 * @param verifier installs the image verifier
 */
public record Registrations(Optional<HostsRegistration> hosts, Optional<PodVerifier.Options> verifier) {}
