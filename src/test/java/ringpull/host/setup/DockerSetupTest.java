package ringpull.host.setup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.config.Config;
import ringpull.core.config.RegistryHosts;
import ringpull.core.config.TestConfig;

/** The files, for what the Docker of the end-to-end test is too old for, and for a Docker that is not running. */
class DockerSetupTest {
    private static final URI MIRROR = URI.create("http://127.0.0.1:330");

    @TempDir
    Path temp;

    private DockerPaths paths() {
        return new DockerPaths(temp, temp);
    }

    private List<SetupFinding> writeAll(List<String> insecureHosts, List<String> insecureNetworks) throws Exception {
        return new DockerHosts(paths().certs(), MIRROR, new HostsChanges(false), Precedence.NONE)
                .writeAll(
                        new DockerEngine.Info("29.0.0", true, List.of(), insecureHosts, insecureNetworks),
                        List.of("https://cache.example"));
    }

    private List<String> hosts(String registry) {
        Config config = TestConfig.of("mirror.port = 330", "mirror.certs_dirs = ['" + paths().certs() + "']");
        RegistryHosts hosts = new CertsDirectories(config.mirror(), InstantSource.system()).hosts(registry);
        return Stream.concat(hosts.mirrors().stream(), Stream.of(hosts.server()))
                .map(host ->
                        host.api().map(URI::toString).orElse("standard") + (host.skipVerify() ? " unverified" : ""))
                .toList();
    }

    @ParameterizedTest
    @CsvSource({
        "20.10.24+dfsg1, false, false",
        "27.5.1, true, false",
        "28.0.0, true, true",
        "29.7.2, false, false",
        "dev, true, false"
    })
    void onlyTheContainerdStoreOfNewVersionsReadsHosts(String version, boolean store, boolean reads) {
        assertThat(new DockerEngine.Info(version, store, List.of(), List.of(), List.of()).readsHosts())
                .isEqualTo(reads);
    }

    @Test
    void theSettingsThatHostsTomlOverridesAreRepeatedInIt() throws Exception {
        assertThat(writeAll(List.of("plain.example:5000"), List.of())).isEmpty();

        assertThat(hosts("docker.io")).containsExactly("https://cache.example/v2", "https://registry-1.docker.io/v2");
        assertThat(hosts("plain.example:5000"))
                .containsExactly("https://plain.example:5000/v2 unverified", "http://plain.example:5000/v2 unverified");
        assertThat(hosts("other.example")).containsExactly("standard");
        new DockerSetup(paths(), MIRROR, false).undo();
        assertThat(paths().certs()).isEmptyDirectory();
    }

    @ParameterizedTest
    @ValueSource(strings = {"cache.example/us.cert", "docker.io/us.cert", "docker.io/hosts.toml"})
    void aCacheThatTheDaemonWouldNotUseIsAnObstacleUntilItHasEndpoints(String name) throws Exception {
        Path file = paths().certs().resolve(name);
        Files.createDirectories(file.resolveSibling(""));
        Files.writeString(file, "# with a PRIVATE KEY-----\n");
        List<String> caches = List.of("https://cache.example");
        DockerHosts hosts = new DockerHosts(paths().certs(), MIRROR, new HostsChanges(true), Precedence.NONE);
        Precedence endpoints = Precedence.of(
                TestConfig.of("[[registry]]", "name = 'docker.io'", "endpoints = ['https://cache.example']"));

        assertThat(hosts.obstacle(caches, false)).isPresent();
        assertThat(hosts.obstacle(List.of(), false)).isEmpty();
        assertThat(new DockerHosts(paths().certs(), MIRROR, new HostsChanges(true), endpoints).obstacle(caches, false))
                .isEmpty();
    }

    @Test
    void dockersCaDoesNotHideTheCacheInContainerdsDefault() throws Exception {
        Path containerd = temp.resolve("containerd");
        Path file = Files.createDirectories(containerd.resolve("_default")).resolve("hosts.toml");
        Path ca = Files.writeString(
                Files.createDirectories(paths().certs().resolve("a.example")).resolve("ca.crt"), "a CA");
        CertsDirectories certs = new CertsDirectories(
                TestConfig.of(
                                "mirror.port = 330",
                                "mirror.certs_dirs = ['" + containerd + "', '" + paths().certs() + "']")
                        .mirror(),
                InstantSource.system());

        Files.writeString(file, "[host.'" + MIRROR + "']\n");
        assertThat(certs.hosts("a.example").server().authorities()).containsExactly(ca);
        Files.writeString(file, "[host.'" + MIRROR + "']\n[host.'https://cache.example']\n");
        assertThat(certs.hosts("a.example").mirrors()).hasSize(1);
    }

    @Test
    void anInsecureNetworkRulesOutTheDefault() throws Exception {
        writeAll(List.of(), List.of());

        assertThat(writeAll(List.of(), List.of("10.0.0.0/8"))).hasSize(1);
        assertThat(paths().certs().resolve("_default")).doesNotExist();
    }

    @Test
    void withoutARunningDockerNothingIsWritten() throws Exception {
        Files.writeString(
                temp.resolve("docker.pid"), "" + ProcessHandle.current().pid()); // left by a crash
        DockerSetup setup = new DockerSetup(paths(), MIRROR, false);

        assertThat(setup.apply(Precedence.of(TestConfig.of())).files().findings())
                .hasSize(1);
        assertThat(setup.undo().files()).isEqualTo(ClientOutcome.NONE);
        assertThat(setup.bypass(_ -> false)).isEmpty();
        assertThat(paths().config()).doesNotExist();
    }

    @Test
    void undoKeepsWhatTheOperatorAddedSince() throws Exception {
        Files.writeString(paths().record(), MIRROR + "\n");
        Files.writeString(
                paths().config(),
                "{\"debug\": true, \"registry-mirrors\": [\"" + MIRROR + "/\", \"https://cache.example\"]}");

        new DockerSetup(paths(), URI.create("http://127.0.0.1:0"), false).undo();

        assertThat(DockerConfig.read(paths().config()).json())
                .hasToString("{\"debug\":true,\"registry-mirrors\":[\"https://cache.example\"]}");
        assertThat(paths().record()).doesNotExist();
    }

    @ParameterizedTest
    @ValueSource(strings = {"{\"proxy\": s3cret}", "[]", "{} {}", "{\"registry-mirrors\": \"x\"}"})
    void aBrokenFileIsNamedAndNotQuoted(String text) throws IOException {
        Files.writeString(paths().config(), text);

        assertThatThrownBy(() -> DockerConfig.read(paths().config()))
                .hasMessageContaining("daemon.json")
                .hasMessageNotContaining("s3cret");
    }

    @Test
    void dockerHubKeepsItsCaBesideOtherMirrors() throws Exception {
        Path hub = Files.createDirectories(paths().certs().resolve("docker.io"));
        Files.writeString(hub.resolve("proxy.crt"), "a CA");

        assertThat(writeAll(List.of(), List.of())).isEmpty();

        assertThat(hub.resolve("hosts.toml")).content().containsSubsequence("ca = [\"proxy.crt\"]", "[host.");
    }
}
