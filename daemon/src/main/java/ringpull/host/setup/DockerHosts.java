package ringpull.host.setup;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.tomlj.Toml;

/**
 * Docker's {@code certs.d}. Once a {@code hosts.toml} names a mirror for a registry, Docker ignores {@code registry-mirrors} and
 * {@code insecure-registries} for it. Those settings are therefore repeated in the files, where the daemon finds them too.
 */
record DockerHosts(Path root, URI mirror, HostsChanges changes, Precedence precedence) {
    private static final String HUB = "docker.io";
    private static final String READ_ONLY = "  capabilities = [\"pull\", \"resolve\"]\n";

    private HostsToml toml() {
        return new HostsToml(mirror, false, HostsToml.Writer.DOCKER);
    }

    HostsSetup directory() {
        return directory(precedence);
    }

    private HostsSetup directory(Precedence own) {
        return new HostsSetup(root, List.of(), toml(), changes, new SiteRules(own, Set.of(), false));
    }

    /** Returns why the daemon would not pull from Docker Hub's other mirrors, as Docker does. */
    Optional<SetupFinding> obstacle(List<String> otherMirrors, boolean readsHosts) throws IOException {
        if (otherMirrors.isEmpty() || precedence.hasEndpoints().test(HUB)) {
            return Optional.empty();
        }
        Path hub = root.resolve(HUB);
        boolean isForeign = HostsDirectory.read(hub.resolve(HostsDirectory.FILE))
                .filter(text -> !HostsToml.isOurs(text))
                .isPresent();
        if (isForeign && readsHosts) {
            return Optional.empty(); // Docker ignores its list too
        }
        List<Path> directories = new ArrayList<>(List.of(hub));
        otherMirrors.forEach(url -> directories.add(root.resolve(authority(url))));
        Optional<String> why = isForeign ? Optional.of(hub + " has a hosts.toml of the site") : Optional.empty();
        for (Path directory : directories) {
            if (!HostsDirectory.in(directory).clients().isEmpty()) {
                why = Optional.of(directory + " has a client certificate");
            }
        }
        return why.map(text -> SetupFinding.rule(
                HUB,
                text + ", so the daemon would not use Docker's registry-mirrors",
                "in a [[registry]] table for docker.io, set endpoints to those mirrors, with cert and key if they need"
                        + " them, then run: ringpull setup docker"));
    }

    /** Points Docker at the mirror for all registries. Returns those that still bypass it. */
    List<SetupFinding> writeAll(DockerEngine.Info docker, List<String> otherMirrors) throws IOException, SetupFailed {
        if (!docker.insecureNetworks().isEmpty()) {
            directory().undo(Optional.empty());
            writeHub(otherMirrors, docker.insecureHosts());
            return List.of(new SetupFinding(
                    "only Docker Hub is mirrored, because insecure-registries has the network "
                            + docker.insecureNetworks().getFirst() + ", which hosts.toml cannot express",
                    "list each of those registries by its name instead, reload Docker, then run: ringpull"
                            + " setup docker"));
        }
        Set<String> special = new HashSet<>(docker.insecureHosts());
        for (String registry : docker.insecureHosts()) {
            Setup.check(Optional.of(registry), mirror);
            // containerd's client tries HTTPS first at an HTTP server that has TLS settings. The daemon needs both
            // hosts.
            write(
                    registry,
                    "server = \"http://" + registry + "\"\nskip_verify = true\n\n" + toml().stanza() + "\n"
                            + host("https://" + registry, true));
        }
        if (!otherMirrors.isEmpty()) {
            special.add(HUB);
            writeHub(otherMirrors, docker.insecureHosts());
        }
        directory(precedence.excluding(special::contains)).precede();
        HostsSetup directory = directory();
        List<SetupFinding> findings = new ArrayList<>();
        directory.write(Optional.empty(), false, findings);
        findings.addAll(directory.shadowsOfDefault());
        findings.addAll(directory.oldMirrors());
        return findings;
    }

    /** Lists Docker Hub's other mirrors, which may be the only way to reach it. */
    void writeHub(List<String> otherMirrors, List<String> insecureHosts) throws IOException {
        if (otherMirrors.isEmpty()) {
            directory().undo(Optional.of(HUB));
            return;
        }
        List<String> authorities = HostsDirectory.in(root.resolve(HUB)).authorities();
        StringBuilder text = new StringBuilder("server = \"https://registry-1.docker.io\"\n"
                + (authorities.isEmpty() ? "" : "ca = " + HostsToml.quoted(authorities) + "\n") + "\n"
                + toml().stanza());
        for (String url : otherMirrors.stream().distinct().toList()) {
            text.append('\n').append(host(url, insecureHosts.contains(authority(url))));
        }
        write(HUB, text.toString());
    }

    private static String authority(String url) {
        return url.replaceFirst("^https?://", "").replaceFirst("/.*", "");
    }

    private String host(String url, boolean insecure) throws IOException {
        Path own = root.resolve(authority(url));
        List<String> authorities = HostsDirectory.in(own).authorities().stream()
                .map(name -> own.resolve(name).toString())
                .toList();
        return "[host.\"" + Toml.tomlEscape(url) + "\"]\n" + READ_ONLY + (insecure ? "  skip_verify = true\n" : "")
                + (authorities.isEmpty() ? "" : "  ca = " + HostsToml.quoted(authorities) + "\n");
    }

    /** Leaves a registry alone that has the site's own {@code hosts.toml} or a client certificate. */
    private void write(String registry, String text) throws IOException {
        Path directory = HostsDirectory.directoryOf(root, registry).orElse(root.resolve(registry));
        Path file = directory.resolve(HostsDirectory.FILE);
        Optional<String> present = HostsDirectory.read(file);
        if (present.map(HostsToml::isOurs).orElse(true)
                && HostsDirectory.in(directory).clients().isEmpty()) {
            changes.write(file, toml().replacing(present.orElse(""), HostsToml.Writer.DOCKER.mark() + text));
        }
    }
}
