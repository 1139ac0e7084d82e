package ringpull.host.setup;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Points containerd at the mirror only while the daemon runs. This is for daemons that can be removed from a host
 * without an uninstall step, as in Kubernetes. {@link Setup} makes the change permanently.
 *
 * @param hostsDirectory containerd's {@code config_path}
 * @param force also adds the mirror to files that Ringpull did not write, if their rules still hold; {@link #end} removes it again
 */
public record HostsRegistration(Path hostsDirectory, boolean force) {
    /**
     * Writes the files. Idempotent.
     *
     * @param logins the hosts for which containerd has a login
     * @param others the other directories in {@code config_path}, whose certificates {@code _default} must not hide
     * @return the reasons why some pulls still bypass the mirror
     */
    public List<SetupFinding> begin(URI mirror, Precedence precedence, Set<String> logins, List<Path> others)
            throws IOException {
        List<SetupFinding> findings = new ArrayList<>();
        HostsSetup hosts = directory(mirror, new SiteRules(precedence, logins, true), others);
        hosts.adopt(findings);
        if (force) {
            hosts.precede();
        }
        hosts.write(Optional.empty(), false, findings);
        findings.addAll(hosts.shadowsOfDefault());
        findings.addAll(hosts.oldMirrors());
        return findings.stream().distinct().toList();
    }

    /** Restores the files. */
    public void end(URI mirror) throws IOException {
        directory(mirror, SiteRules.NONE, List.of()).undo(Optional.empty());
    }

    private HostsSetup directory(URI mirror, SiteRules rules, List<Path> others) {
        return new HostsSetup(
                hostsDirectory,
                others,
                new HostsToml(mirror, false, HostsToml.Writer.DAEMON),
                new HostsChanges(false, false),
                rules);
    }
}
