package ringpull.host.setup;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Function;
import ringpull.core.files.TextFile;

/**
 * How a Kubernetes distribution runs containerd: where the files are, and who writes them. Paths are relative to the
 * root.
 *
 * @param sign a file or directory that identifies this distribution
 * @param config containerd's {@code config.toml}
 * @param hosts the hosts directory, unless {@code config.toml} names another
 * @param program the distribution's own containerd binary; empty if it uses the installed one
 * @param generated whether the distribution generates the hosts directory from its own settings
 * @param setting produces the instructions for the operator; empty if {@code config.toml} is edited directly
 */
record Distribution(
        String name,
        String sign,
        String config,
        String hosts,
        Optional<String> program,
        boolean generated,
        Optional<Function<SettingValues, String>> setting) {
    private static final String CONFIG = "etc/containerd/config.toml";
    private static final int RELEASE_BYTES_MAX = 1 << 16;
    private static final String HOSTS = "etc/containerd/certs.d";

    /** kubeadm, AKS, and a containerd without Kubernetes. */
    static final Distribution USUAL =
            new Distribution("containerd", "", CONFIG, HOSTS, Optional.empty(), false, Optional.empty());

    private static final List<Distribution> OTHERS = List.of(
            rancher("k3s", "systemctl restart k3s    (on agents: k3s-agent)"),
            rancher("rke2", "systemctl restart rke2-agent    (on servers: rke2-server)"),
            new Distribution(
                    "k0s",
                    "etc/k0s/containerd.toml",
                    "etc/k0s/containerd.toml",
                    "etc/k0s/containerd.d/certs.d",
                    Optional.of("var/lib/k0s/bin/containerd"),
                    false,
                    Optional.of(DistributionSettings::k0s)),
            new Distribution(
                    "EKS",
                    "usr/bin/nodeadm",
                    CONFIG,
                    HOSTS,
                    Optional.empty(),
                    false,
                    Optional.of(DistributionSettings::eks)),
            managed("Talos", "etc/cri/conf.d", "etc/cri/conf.d/hosts", DistributionSettings::talos),
            managed("Bottlerocket", "etc/bottlerocket-release", HOSTS, DistributionSettings::bottlerocket),
            managed("GKE", "home/kubernetes/bin", "etc/containerd/hosts.d", DistributionSettings::gke));

    /**
     * The values for the instructions.
     *
     * @param registry empty for all registries
     * @param hosts the hosts directory
     * @param old whether this is containerd 1.x
     */
    record SettingValues(URI mirror, Optional<String> registry, Path hosts, boolean old) {}

    /** Detects the distribution by its identifying file, or by the ID in os-release. */
    static Distribution find(Path root) throws IOException {
        Path release = root.resolve("etc/os-release");
        List<String> system = Files.exists(release)
                ? TextFile.read(release, RELEASE_BYTES_MAX)
                        .replace("\"", "")
                        .lines()
                        .toList()
                : List.of();
        return OTHERS.stream()
                .filter(other -> Files.exists(root.resolve(other.sign))
                        || system.contains("ID=" + other.name.toLowerCase(Locale.ROOT)))
                .findFirst()
                .orElse(USUAL);
    }

    /**
     * Returns the containerd binary that can print the effective configuration.
     *
     * @param installed the binary on the PATH
     */
    Optional<Path> program(Path root, Optional<Path> installed) {
        return generated
                ? Optional.empty()
                : program.map(root::resolve).filter(Files::isExecutable).or(() -> installed);
    }

    private static Distribution rancher(String name, String restart) {
        String files = "var/lib/rancher/" + name + "/agent/etc/containerd";
        return new Distribution(
                name,
                files,
                files + "/config.toml",
                files + "/certs.d",
                Optional.empty(),
                true,
                Optional.of(values -> DistributionSettings.rancher(name, restart, values)));
    }

    private static Distribution managed(
            String name, String sign, String hosts, Function<SettingValues, String> setting) {
        return new Distribution(name, sign, CONFIG, hosts, Optional.empty(), true, Optional.of(setting));
    }
}
