package ringpull.host.setup;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.config.RegistryHosts;
import ringpull.core.config.TestConfig;
import ringpull.core.text.Problem;
import ringpull.transport.Await;

class OldMirrorTest {
    private static final URI MIRROR = URI.create("http://127.0.0.1:330");
    private static final String SPEGEL = "[host.'http://10.0.0.7:30020']\ncapabilities = ['pull', 'resolve']\n";

    @TempDir
    private Path temp;

    private Path hosts() {
        return temp.resolve("certs.d");
    }

    private void write(String name, String text) throws IOException {
        Path file = hosts().resolve(name);
        Files.createDirectories(file.resolveSibling(""));
        Files.writeString(file, text);
    }

    private CertsDirectories certs() {
        return new CertsDirectories(
                TestConfig.of("mirror.port = 330", "mirror.certs_dirs = ['" + hosts() + "']")
                        .mirror(),
                InstantSource.system());
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
        [host.'http://10.0.0.7:30020'];[host.'http://10.0.0.7:30021']              | spegel    | a.example
        [host.'http://[fd00::7]:30020'.header];Authorization = 'Basic eDp4'        | spegel    | a.example
        [host.'http://10.0.0.7:31000'];dial_timeout = '200ms';[host.'http://10.0.0.9:5000'];dial_timeout = '200ms' | spegel | 10.0.0.9:5000 a.example
        [host.'http://127.0.0.1:4001'];[host.'https://cache.example']              | dragonfly | cache.example a.example
        [host.'http://127.0.0.1:4444'.header];X-Dragonfly-Registry = 'https://a.example' | dragonfly | a.example
        server = 'http://localhost:65001'                                          | dragonfly | a.example
        [host.'http://127.0.0.1:5000']                                             |           | 127.0.0.1:5000 a.example
        [host.'http://cache.example:30020'];[host.'http://10.0.0.9:4001']          |           | cache.example:30020 10.0.0.9:4001 a.example
        """)
    void anOldMirrorIsReportedAndNeverAskedButACacheIs(String file, String mirror, String asked) throws IOException {
        write("a.example/hosts.toml", file.replace(';', '\n') + "\n");
        Files.createDirectory(hosts().resolve("_backup"));

        List<SetupFinding> findings =
                new HostsRegistration(hosts(), true).begin(MIRROR, Precedence.NONE, Set.of(), List.of());

        assertThat(findings)
                .extracting(SetupFinding::subject)
                .isEqualTo(Stream.ofNullable(mirror).toList());
        assertThat(hosts().resolve("a.example/hosts.toml")).content().contains(MIRROR.toString());
        RegistryHosts upstream = certs().hosts("a.example");
        assertThat(Stream.concat(upstream.mirrors().stream(), Stream.of(upstream.server())))
                .extracting(host -> host.api().orElseThrow().getRawAuthority())
                .containsExactly(asked.split(" "));
    }

    @ParameterizedTest
    @ValueSource(strings = {"_default", "docker.io"})
    void aPodAdvisesToUninstallItAndNotToUseForce(String directory) throws IOException, InterruptedException {
        write(directory + "/hosts.toml", SPEGEL);
        write("quay.io/hosts.toml", SPEGEL);
        KeptRegistration kept =
                KeptRegistration.start(new HostsRegistration(hosts(), false), MIRROR, Precedence.NONE, Optional::empty);
        try {
            Await.until("the check", () -> !kept.problems().isEmpty());

            assertThat(kept.problems()).extracting(Problem::id).containsExactly("old-mirror:spegel");
            assertThat(kept.problems().getFirst().text()).contains("uninstall").doesNotContain("force");
            assertThat(hosts().resolve(directory + "/hosts.toml")).hasContent(SPEGEL);
        } finally {
            kept.end();
        }
    }

    @Test
    void setupNamesItToo() throws IOException, SetupFailed {
        write("_default/hosts.toml", SPEGEL);
        Path config = Files.writeString(
                temp.resolve("config.toml"),
                "version = 2\n[plugins.'io.containerd.grpc.v1.cri'.registry]\nconfig_path = '" + hosts() + "'\n");
        Setup setup = new Setup(hosts(), config, Optional.empty(), Optional.empty(), MIRROR, false, false);

        assertThat(setup.apply().findings()).containsExactly(OldMirror.SPEGEL.finding(hosts()));
        SetupOutcome joined = setup.applyInFront();
        assertThat(joined.findings()).isEmpty();
        assertThat(joined.advice()).containsExactly(OldMirror.SPEGEL.finding(hosts()));
    }

    @Test
    void spegelsBackupIsNoRegistry() throws IOException {
        write("_backup/a.example/ca.crt", "a CA");

        assertThat(new HostsRegistration(hosts(), true).begin(MIRROR, Precedence.NONE, Set.of(), List.of()))
                .isEmpty();
        assertThat(hosts().resolve("_backup/hosts.toml")).doesNotExist();
        assertThat(certs().registries()).isEmpty();
    }
}
