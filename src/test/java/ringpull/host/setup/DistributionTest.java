package ringpull.host.setup;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.tomlj.Toml;

/** The files of each distribution, in a root of their own. */
class DistributionTest {
    private static final URI MIRROR = URI.create("http://127.0.0.1:330");
    private static final String STANZA = "[host.\"http://127.0.0.1:330\"]\n  capabilities = [\"pull\", \"resolve\"]\n";

    @TempDir
    private Path root;

    private Path write(String file, String text) throws IOException {
        Path path = root.resolve(file);
        Files.createDirectories(path.getParent());
        return Files.writeString(path, text);
    }

    private SetupOutcome setup(Optional<String> registry) throws SetupFailed {
        return setupOf(registry).apply(root);
    }

    private static Setup setupOf(Optional<String> registry) {
        return new Setup(
                Setup.HOSTS_DIRECTORY, Setup.CONTAINERD_CONFIG, Optional.empty(), registry, MIRROR, false, false);
    }

    /** The lines to write, without what comes before and after. */
    private static String lines(SetupOutcome outcome) {
        String remedy = outcome.findings().getFirst().remedy();
        int end = remedy.indexOf("\n\n" + (remedy.contains("\n\nthen") ? "then" : "on a node"));
        return remedy.substring(remedy.indexOf("\n\n") + 2, end < 0 ? remedy.length() : end);
    }

    @ParameterizedTest
    @CsvSource({
        "var/lib/rancher/k3s/agent/etc/containerd/config.toml,  k3s,  /etc/rancher/k3s/registries.yaml",
        "var/lib/rancher/rke2/agent/etc/containerd/config.toml, rke2, /etc/rancher/rke2/registries.yaml"
    })
    void k3sAndRke2HaveAFileForIt(String config, String name, String registries) throws IOException, SetupFailed {
        Path file = write(config, "version = 3\n[grpc]\naddress = \"/run/k3s/containerd/containerd.sock\"\n");

        SetupOutcome outcome = setup(Optional.empty());

        assertThat(outcome.written()).isEmpty();
        assertThat(outcome.findings()).singleElement().satisfies(finding -> {
            assertThat(finding.problem()).startsWith(name + " manages containerd's configuration");
            assertThat(finding.remedy()).contains("in " + registries, "systemctl restart " + name);
        });
        assertThat(lines(outcome)).isEqualTo("mirrors:\n  \"*\":\n    endpoint:\n      - \"http://127.0.0.1:330\"");

        // As it writes the file when it starts with that.
        Path hosts = Files.createDirectories(file.resolveSibling("certs.d/_default"));
        Files.writeString(hosts.resolve("hosts.toml"), STANZA.replace(":330", ":330/v2"));
        SetupOutcome after = setup(Optional.empty());
        assertThat(after.findings()).isEmpty();
        assertThat(after.socket()).hasValue(Path.of("/run/k3s/containerd/containerd.sock"));

        // Version 0.1.0 wrote a file that K3s does not read.
        Path old = root.resolve("etc/containerd/certs.d");
        new Setup(old, file, Optional.empty(), Optional.empty(), MIRROR, false, false).apply();
        assertThat(setupOf(Optional.empty()).undo(root).removed()).contains(old.resolve("_default/hosts.toml"));
        assertThat(hosts.resolve("hosts.toml")).exists();
    }

    @Test
    void talosBottlerocketAndGkeHaveSettings() throws IOException, SetupFailed {
        write("etc/os-release", "NAME=\"Talos\"\nID=talos\n");
        assertThat(lines(setup(Optional.empty()))).isEqualTo("""
            apiVersion: v1alpha1
            kind: RegistryMirrorConfig
            name: "*"
            endpoints:
              - url: http://127.0.0.1:330\
            """);

        write("etc/os-release", "NAME=Bottlerocket\nID=bottlerocket\n");
        assertThat(Toml.parse(lines(setup(Optional.of("quay.io")))).toJson())
                .isEqualTo(Toml.parse("""
                    [[settings.container-registry.mirrors]]
                    registry = "quay.io"
                    endpoint = ["http://127.0.0.1:330"]
                    """).toJson());

        write("etc/os-release", "NAME=\"Container-Optimized OS\"\nID=cos\n");
        Files.createDirectories(root.resolve("home/kubernetes/bin"));
        assertThat(lines(setup(Optional.empty()))).contains("registryHosts:", "server: docker.io", "host: " + MIRROR);

        write("etc/containerd/hosts.d/docker.io/hosts.toml", STANZA);
        assertThat(setup(Optional.empty()).findings()).isEmpty();
        assertThat(setup(Optional.empty()).socket())
                .as("another registry would not be asked here")
                .isEmpty();
        assertThat(setup(Optional.of("docker.io")).socket()).isPresent();
    }

    /** It imports a file of its own, into which it puts what people write into {@code containerd.d}. */
    @Test
    void k0sTakesAFileMore() throws IOException, SetupFailed {
        Path hosts = root.resolve("etc/k0s/containerd.d/certs.d");
        Path cri = write("run/k0s/containerd-cri.toml", "version = 3\n");
        write("etc/k0s/containerd.toml", "# k0s_managed=true\nversion = 3\nimports = [\"" + cri + "\"]\n");

        SetupOutcome outcome = setup(Optional.empty());

        assertThat(outcome.written()).containsExactly(hosts.resolve("_default/hosts.toml"));
        assertThat(outcome.findings())
                .singleElement()
                .satisfies(finding -> assertThat(finding.remedy())
                        .startsWith("in /etc/k0s/containerd.d/ringpull.toml write:")
                        .endsWith("k0s stop && k0s start"));

        Files.writeString(cri, lines(outcome));
        assertThat(setup(Optional.empty()).findings()).isEmpty();

        Path other = root.resolve("etc/other");
        Files.writeString(cri, lines(outcome).replace(hosts.toString(), other.toString()));
        assertThat(setup(Optional.empty()).written()).containsExactly(other.resolve("_default/hosts.toml"));
        assertThat(setupOf(Optional.empty()).undo(root).removed())
                .contains(hosts.resolve("_default/hosts.toml"), other.resolve("_default/hosts.toml"));
    }

    /** nodeadm writes config.toml at each start of a node, with a list that containerd 2.1 and later take for one path. */
    @Test
    void eksTakesItFromTheUserData() throws IOException, SetupFailed {
        write("usr/bin/nodeadm", "");
        Path hosts = root.resolve("etc/containerd/certs.d");
        String config = "version = 3\n[plugins.\"io.containerd.cri.v1.images\".registry]\nconfig_path = \"%s\"\n";
        write("etc/containerd/config.toml", config.formatted(hosts + ":/etc/docker/certs.d"));

        SetupOutcome outcome = setup(Optional.empty());

        assertThat(hosts.resolve("_default/hosts.toml")).content().contains(STANZA);
        assertThat(lines(outcome)).contains("kind: NodeConfig", "        config_path = \"" + hosts + "\"");

        write("etc/containerd/config.toml", config.formatted(hosts));
        assertThat(setup(Optional.empty()).findings()).isEmpty();
    }

    /** As kubeadm and AKS have it. */
    @Test
    void othersHaveTheUsualFiles() throws IOException, SetupFailed {
        write("etc/os-release", "ID=ubuntu\n");
        Path hosts = root.resolve("etc/containerd/certs.d");
        write("etc/containerd/config.toml", """
            version = 2
            [plugins."io.containerd.grpc.v1.cri".registry]
            config_path = "%s"
            """.formatted(hosts));

        SetupOutcome outcome = setup(Optional.empty());

        assertThat(outcome.findings()).isEmpty();
        assertThat(outcome.written()).containsExactly(hosts.resolve("_default/hosts.toml"));
        assertThat(outcome.hostsDirectory()).isEqualTo(hosts);
    }
}
