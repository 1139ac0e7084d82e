package ringpull.host.containerd;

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
 * How a distribution of Kubernetes runs containerd: where its files are, and who writes them.
 *
 * @param sign a file or directory that only this distribution has; this and all paths are relative to the root
 * @param config containerd's {@code config.toml}
 * @param hosts the directory of registries, where {@code config.toml} names no other
 * @param program its own containerd; empty: the installed one
 * @param generated whether the distribution writes the directory of registries itself, from the setting
 * @param setting what a person has to write, and where; empty: in {@code config.toml}
 */
record Distribution(
        String name,
        String sign,
        String config,
        String hosts,
        Optional<String> program,
        boolean generated,
        Optional<Function<Wish, String>> setting) {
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
     * What is to be set.
     *
     * @param registry empty: all
     * @param hosts the directory of registries
     * @param old whether this is containerd 1.x
     */
    record Wish(URI mirror, Optional<String> registry, Path hosts, boolean old) {}

    /** The one that runs here: by its sign, or because the operating system has its name. */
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
     * The program that knows what the files mean together.
     *
     * @param installed the one on the PATH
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
                Optional.of(wish -> DistributionSettings.rancher(name, restart, wish)));
    }

    private static Distribution managed(String name, String sign, String hosts, Function<Wish, String> setting) {
        return new Distribution(name, sign, CONFIG, hosts, Optional.empty(), true, Optional.of(setting));
    }
}
