package ringpull.host.containerd;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Has containerd ask the mirror first only while there is one: for daemons that leave a host without a word, as in Kubernetes.
 * {@link Setup} does it once and for all.
 *
 * @param hostsDirectory containerd's {@code config_path}. Its configuration is looked at only where this is the usual directory
 * @param force puts the mirror also into files that somebody else wrote; {@link #end} takes it out again
 */
public record HostsRegistration(Path hostsDirectory, boolean force) {
    /**
     * Writes; doing it again changes nothing.
     *
     * @return what still passes the mirror by
     */
    public List<SetupFinding> begin(URI mirror) throws IOException {
        List<SetupFinding> findings = new ArrayList<>();
        HostsDirectory hosts = directory(mirror);
        if (force) {
            hosts.force(findings);
        } else {
            hosts.write(Optional.empty(), false, findings);
            findings.addAll(hosts.shadowsOfDefault());
        }
        if (hostsDirectory.equals(Setup.HOSTS_DIRECTORY)) {
            findings.addAll(EffectiveConfig.of(Setup.CONTAINERD_CONFIG, Optional.empty())
                    .findings(hostsDirectory));
        }
        return findings;
    }

    /** Leaves the files as they were. */
    public void end(URI mirror) throws IOException {
        directory(mirror).undo(Optional.empty());
    }

    private HostsDirectory directory(URI mirror) {
        return new HostsDirectory(
                hostsDirectory,
                List.of(),
                new HostsToml(mirror, false, HostsToml.Writer.DAEMON),
                new HostsChanges(false, false));
    }
}
