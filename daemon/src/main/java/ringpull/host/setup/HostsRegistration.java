package ringpull.host.setup;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Points containerd at the mirror only while the daemon runs. This is for daemons that can be removed from a host
 * without an uninstall step, as in Kubernetes. {@link Setup} makes the change permanently.
 *
 * @param hostsDirectory containerd's {@code config_path}
 * @param force also adds the mirror to files that Ringpull did not write; {@link #end} removes it again
 */
public record HostsRegistration(Path hostsDirectory, boolean force) {
    /**
     * Writes the files. Idempotent.
     *
     * @param excluded the registries that are meant to bypass the mirror
     * @return the reasons why some pulls still bypass the mirror
     */
    public List<SetupFinding> begin(URI mirror, Predicate<String> excluded) throws IOException {
        List<SetupFinding> findings = new ArrayList<>();
        HostsDirectory hosts = directory(mirror);
        if (force) {
            hosts.force(findings);
        } else {
            hosts.write(Optional.empty(), false, findings);
            findings.addAll(hosts.shadowsOfDefault(excluded));
        }
        return findings;
    }

    /** Restores the files. */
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
