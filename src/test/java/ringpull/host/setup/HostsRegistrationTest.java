package ringpull.host.setup;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.transport.Await;

class HostsRegistrationTest {
    private static final URI MIRROR = URI.create("http://127.0.0.1:330");
    private static final String NAMES_IT = "[host.\"http://127.0.0.1:330\"]";
    private static final String THEIRS = "server = \"https://cache.example\"\n\n[host.\"https://cache.example\"]\n";

    @TempDir
    private Path hosts;

    @Test
    void leavesADirectoryAsItWas() throws IOException {
        HostsRegistration pointing = new HostsRegistration(hosts.resolve("certs.d"), false);

        assertThat(pointing.begin(MIRROR, Precedence.NONE, Set.of(), List.of())).isEmpty();
        pointing.begin(MIRROR, Precedence.NONE, Set.of(), List.of());
        assertThat(hosts.resolve("certs.d/_default/hosts.toml"))
                .content()
                .startsWith("# Written by \"ringpull daemon --hosts-dir\"")
                .contains(NAMES_IT);

        pointing.end(MIRROR);
        assertThat(hosts.resolve("certs.d")).isEmptyDirectory();
    }

    @Test
    void undoReportsAForeignFileThatSendsOnlyBlobRequestsToTheMirror() throws IOException {
        write("docker.io/hosts.toml", NAMES_IT + "\n  capabilities = [\"pull\"]\n");
        HostsSetup directory =
                new HostsSetup(hosts, List.of(), new HostsToml(MIRROR, false), new HostsChanges(false), SiteRules.NONE);

        assertThat(directory.undo(Optional.empty()))
                .singleElement()
                .satisfies(finding -> assertThat(finding.problem()).contains("still sends containerd to this node"));
    }

    @Test
    void namesWhatOthersWroteAndLeavesIt() throws IOException {
        write("docker.io/hosts.toml", THEIRS);
        Map<Path, String> before = files();
        HostsRegistration pointing = new HostsRegistration(hosts, false);

        assertThat(pointing.begin(MIRROR, Precedence.NONE, Set.of(), List.of()))
                .singleElement()
                .satisfies(finding -> assertThat(finding.problem()).contains("docker.io"));
        assertThat(hosts.resolve("docker.io/hosts.toml")).hasContent(THEIRS);

        pointing.end(MIRROR);
        assertThat(files()).isEqualTo(before);
    }

    /** However often a daemon comes and goes, no copies gather. */
    @Test
    void takesItselfOutOfWhatOthersWrote() throws IOException {
        write("_default/hosts.toml", THEIRS);
        write("docker.io/hosts.toml", THEIRS);
        write("registry.example_5000_/ca.crt", "a certificate");
        Map<Path, String> before = files();
        HostsRegistration pointing = new HostsRegistration(hosts, true);

        for (int i = 0; i < 2; i++) {
            assertThat(pointing.begin(MIRROR, Precedence.NONE, Set.of(), List.of()))
                    .isEmpty();
            assertThat(files().entrySet())
                    .filteredOn(file -> file.getKey().endsWith("hosts.toml"))
                    .hasSize(3)
                    .allSatisfy(file -> assertThat(file.getValue()).contains(NAMES_IT));
            pointing.end(MIRROR);
            assertThat(files()).isEqualTo(before);
        }
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
        [host.'https://cache.example'.rewrite]\\n'^(.*)' = 'proxy/$1' | rewrite rules
        [host.'https://cache.example'.header]\\nx-key = 'secret'       | inherit_credentials
        [host.'https://locked.example']                               | logs in to the cache locked.example
        capabilities = ['pull']                                       | capabilities
        """)
    void forceRetractsFromAFileThatGetsARuleWhichWouldNotHold(String rule, String reason) throws IOException {
        write("docker.io/hosts.toml", "");
        HostsRegistration pointing = new HostsRegistration(hosts, true);
        assertThat(pointing.begin(MIRROR, Precedence.NONE, Set.of("locked.example"), List.of()))
                .isEmpty();
        Path file = hosts.resolve("docker.io/hosts.toml");
        String site = rule.replace("\\n", "\n") + "\n";
        Files.writeString(file, site.startsWith("[") ? Files.readString(file) + site : site + Files.readString(file));

        assertThat(pointing.begin(MIRROR, Precedence.NONE, Set.of("locked.example"), List.of()))
                .singleElement()
                .satisfies(finding -> assertThat(finding.remedy()).contains(reason));
        assertThat(file).hasContent(site);
    }

    /** K3s writes its files for root alone, and lists the registry itself as a host. */
    @Test
    void aPrivateFileAndALoginForTheRegistryItselfAreNoObstacle() throws IOException {
        write("docker.io/hosts.toml", "[host.'https://registry-1.docker.io/v2']\n");
        Files.setPosixFilePermissions(
                hosts.resolve("docker.io/hosts.toml"), PosixFilePermissions.fromString("rw-------"));

        assertThat(new HostsRegistration(hosts, true)
                        .begin(MIRROR, Precedence.NONE, Set.of("registry-1.docker.io"), List.of()))
                .isEmpty();
        assertThat(hosts.resolve("docker.io/hosts.toml")).content().contains(NAMES_IT);
    }

    @Test
    void theDefaultDoesNotHideACaInTheNextDirectoryOfConfigPath() throws Exception {
        write("docker/a.example/ca.crt", "a CA");
        write(
                "config.toml",
                "version = 2\n[plugins.'io.containerd.grpc.v1.cri'.registry]\nconfig_path = '%1$s/certs.d:%1$s/docker'\n"
                        .formatted(hosts));
        Map<Path, String> before = files();
        KeptRegistration kept = KeptRegistration.start(
                new HostsRegistration(hosts.resolve("certs.d"), false), MIRROR, Precedence.NONE, Optional::empty);
        try {
            Await.until("the file", () -> Files.exists(hosts.resolve("certs.d/_default/hosts.toml")));

            assertThat(hosts.resolve("certs.d/a.example/hosts.toml")).content().contains("ca = [\"ca.crt\"]", NAMES_IT);
            assertThat(hosts.resolve("certs.d/a.example/ca.crt")).hasContent("a CA");
        } finally {
            kept.end();
        }
        assertThat(files()).isEqualTo(before);
    }

    @Test
    void aDirectoryThatTheSitesDefaultHidesStaysHidden() throws IOException {
        write("docker/a.example/ca.crt", "a CA");
        write("certs.d/_default/hosts.toml", THEIRS);

        new HostsRegistration(hosts.resolve("certs.d"), true)
                .begin(MIRROR, Precedence.NONE, Set.of(), List.of(hosts.resolve("docker")));

        assertThat(hosts.resolve("certs.d/a.example")).doesNotExist();
    }

    @Test
    void aDeletedFileIsWrittenAgainUntilTheEnd() throws Exception {
        Path file = hosts.resolve("_default/hosts.toml");
        KeptRegistration kept =
                KeptRegistration.start(new HostsRegistration(hosts, false), MIRROR, Precedence.NONE, Optional::empty);
        try {
            Await.until("the file", () -> Files.exists(file));
            Files.delete(file);
            Await.until("the file again", () -> Files.exists(file));

            write("docker.io/hosts.toml", THEIRS);
            Await.until(
                    "advice",
                    () -> kept.problems().stream()
                            .anyMatch(problem -> problem.text().contains("containerd.force=true")));
        } finally {
            kept.end();
        }
        assertThat(kept.problems()).isEmpty();
        assertThat(file).doesNotExist();
    }

    /** Both of EKS's templates have a list, and discard_unpacked_layers. */
    @ParameterizedTest
    @CsvSource({
        "2, io.containerd.grpc.v1.cri, '', 1",
        "2, io.containerd.grpc.v1.cri, max_concurrent_downloads = 8, 0",
        "3, io.containerd.cri.v1.images, discard_unpacked_layers = true, 0",
        "3, io.containerd.cri.v1.images, max_concurrent_downloads = 8, 0",
        "3, io.containerd.cri.v1.images, disable_snapshot_annotations = false, 0",
        "3, io.containerd.cri.v1.images, max_concurrent_downloads = 3, 1",
        "3, io.containerd.cri.v1.images, discard_unpacked_layers = false, 1"
    })
    void aListOfDirectoriesIsAProblemOnlyForTheTransferService(int version, String plugin, String setting, int problems)
            throws IOException {
        write("config.toml", """
            version = %d
            [plugins."%s"]
            %s
            [plugins."%s".registry]
            config_path = "/etc/containerd/certs.d:/etc/docker/certs.d"
            """.formatted(version, plugin, setting, plugin));

        assertThat(KeptRegistration.ofConfig(
                        hosts.resolve("config.toml"),
                        Setup.HOSTS_DIRECTORY,
                        _ -> {},
                        new DisprovedProblems(Optional::empty, Set.of())))
                .hasSize(problems);
    }

    private void write(String name, String text) throws IOException {
        Path file = hosts.resolve(name);
        Files.createDirectories(file.resolveSibling(""));
        Files.writeString(file, text);
    }

    private Map<Path, String> files() throws IOException {
        Map<Path, String> files = new TreeMap<>();
        try (Stream<Path> paths = Files.walk(hosts)) {
            for (Path path : paths.filter(Files::isRegularFile).toList()) {
                files.put(hosts.relativize(path), Files.readString(path));
            }
        }
        return files;
    }
}
