package ringpull.host.setup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SetupTest {
    private static final URI MIRROR = URI.create("http://127.0.0.1:7745");
    private static final String OURS =
            "# Written by \"ringpull setup containerd\", which replaces it; delete this file to undo that.\n";
    private static final String STANZA =
            "\n[host.\"http://127.0.0.1:7745\"]\n  capabilities = [\"pull\", \"resolve\"]\n";

    private static final String ADDED = "# Added by \"ringpull setup containerd\", whose --undo removes it:" + STANZA
            + "# End of what ringpull added.\n\n";

    /** What has a password in it. */
    private static final Set<PosixFilePermission> READABLE = PosixFilePermissions.fromString("rw----r--");

    private static final Set<PosixFilePermission> FOR_ROOT = PosixFilePermissions.fromString("rw-------");

    @TempDir
    private Path directory;

    private Path hosts;
    private Path config;

    @BeforeEach
    void containerdThatReadsHostsDirectory() throws IOException {
        hosts = directory.resolve("certs.d");
        config = Files.writeString(directory.resolve("config.toml"), """
            version = 2
            [plugins."io.containerd.grpc.v1.cri".registry]
            config_path = "%s/"
            """.formatted(hosts));
    }

    @Test
    void writesForAllRegistries() throws SetupFailed, IOException {
        SetupOutcome outcome = setup(Optional.empty(), false).apply();

        Path file = hosts.resolve("_default/hosts.toml");
        assertThat(outcome.written()).containsExactly(file);
        assertThat(outcome.backups()).isEmpty();
        assertThat(outcome.findings()).isEmpty();
        assertThat(file).hasContent(OURS + STANZA);
        assertThat(Files.getPosixFilePermissions(file)).isEqualTo(PosixFilePermissions.fromString("rw-r--r--"));
        try (Stream<Path> entries = Files.list(hosts.resolve("_default"))) {
            assertThat(entries).as("no temporary file stays").containsExactly(file);
        }
    }

    @Test
    void writesForOneRegistryWithItsServer() throws SetupFailed {
        setup(Optional.of("docker.io"), false).apply();
        setup(Optional.of("registry.example:5000"), false).apply();
        setup(Optional.of("localhost:5000"), false).apply();

        assertThat(hosts.resolve("docker.io/hosts.toml"))
                .hasContent(OURS + "server = \"https://registry-1.docker.io\"\n" + STANZA);
        assertThat(hosts.resolve("registry.example:5000/hosts.toml"))
                .hasContent(OURS + "server = \"https://registry.example:5000\"\n" + STANZA);
        assertThat(hosts.resolve("localhost:5000/hosts.toml"))
                .as("containerd chooses plain HTTP there by itself")
                .hasContent(OURS + STANZA);
    }

    @Test
    void writesToDirectoryThatContainerdReadsFirst() throws SetupFailed, IOException {
        Files.createDirectories(hosts.resolve("registry.example_5000_"));

        assertThat(setup(Optional.of("registry.example:5000"), false).apply().written())
                .containsExactly(hosts.resolve("registry.example_5000_/hosts.toml"));
    }

    @Test
    void goesOnTrustingTheCertificatesThatWereThere() throws SetupFailed, IOException {
        Path registry = Files.createDirectories(hosts.resolve("registry.example"));
        for (String name : List.of("ca.crt", "client.cert", "client.key")) {
            Files.createFile(registry.resolve(name));
        }

        setup(Optional.of("registry.example"), false).apply();

        assertThat(registry.resolve("hosts.toml")).content().contains("""
            server = "https://registry.example"
            ca = ["ca.crt"]
            client = [["client.cert", "client.key"]]
            """);
    }

    @Test
    void doneAgainChangesNothingAndFollowsTheMirror() throws SetupFailed, IOException {
        SetupOutcome first = setup(Optional.empty(), false).apply();
        Path file = first.written().getFirst();
        Object inode = Files.getAttribute(file, "unix:ino");

        SetupOutcome second = setup(Optional.empty(), false).apply();

        assertThat(first.changed()).containsExactly(file);
        assertThat(second.changed()).isEmpty();
        assertThat(second.after(first)).isEqualTo(first);
        assertThat(Files.getAttribute(file, "unix:ino")).isEqualTo(inode);

        URI moved = URI.create("http://127.0.0.1:9000/");
        assertThat(new Setup(hosts, config, Optional.empty(), Optional.empty(), moved, false, false).apply())
                .isEqualTo(first);
        assertThat(file).content().contains("[host.\"http://127.0.0.1:9000\"]").doesNotContain("7745");
    }

    @Test
    void neverLosesAForeignFile() throws SetupFailed, IOException {
        Path file = Files.createDirectories(hosts.resolve("_default")).resolve("hosts.toml");
        String foreign = "[host.\"https://cache.example\"]\n";
        Files.writeString(file, foreign);

        SetupOutcome refused = setup(Optional.empty(), false).apply();
        assertThat(refused.written()).isEmpty();
        assertThat(file).hasContent(foreign);
        assertThat(refused.findings()).singleElement().satisfies(finding -> {
            assertThat(finding.problem()).contains(file.toString(), "not written by Ringpull");
            assertThat(finding.remedy()).contains(STANZA.strip(), "--force");
        });

        SetupOutcome forced = setup(Optional.empty(), true).apply();
        assertThat(forced.findings()).isEmpty();
        assertThat(forced.backups())
                .singleElement()
                .satisfies(copy -> assertThat(copy).hasContent(foreign));
        assertThat(file).hasContent(ADDED + foreign);

        Files.writeString(file, "# another one\n");
        assertThat(setup(Optional.empty(), true).apply().backups()).doesNotContainAnyElementsOf(forced.backups());
        assertThat(forced.backups().getFirst()).hasContent(foreign);
    }

    /** What people have there: another address, an authority, headers, another mirror. */
    @Test
    void keepsEverythingElseInAForeignFile() throws SetupFailed, IOException {
        Path file = Files.createDirectories(hosts.resolve("registry.example")).resolve("hosts.toml");
        String head = "server = \"http://10.0.0.5:5000\"\nskip_verify = true\nca = [\n  \"a.crt\",\n]\n";
        String tables = "[header]\n  x-team = \"a\"\n[host.\"https://cache.example\"]\n  capabilities = [\"pull\"]";
        Files.writeString(file, head + tables);
        Files.setPosixFilePermissions(file, FOR_ROOT);

        assertThat(withEndpoints(Optional.of("registry.example")).apply().findings())
                .isEmpty();
        assertThat(file).hasContent(head + ADDED + tables);
        assertThat(Files.getPosixFilePermissions(file)).isEqualTo(FOR_ROOT);

        setup(Optional.of("registry.example"), false).undo();
        assertThat(file).hasContent(head + tables);
        assertThat(Files.getPosixFilePermissions(file)).isEqualTo(FOR_ROOT);
    }

    @Test
    void dryRunChangesNothingAndUndoRemovesAll() throws SetupFailed, IOException {
        Path file = hosts.resolve("_default/hosts.toml");
        Setup dry = new Setup(hosts, config, Optional.empty(), Optional.empty(), MIRROR, false, true);

        assertThat(dry.apply().written()).containsExactly(file);
        assertThat(hosts).doesNotExist();

        setup(Optional.empty(), false).apply();
        assertThat(dry.undo().removed()).containsExactly(file, file.getParent());
        assertThat(file).exists();
        assertThat(setup(Optional.empty(), false).undo().removed()).containsExactly(file, file.getParent());
        assertThat(hosts).isEmptyDirectory();
    }

    /** What an earlier release replaced. */
    @Test
    void row26UndoBringsBackACopy() throws SetupFailed, IOException {
        setup(Optional.empty(), false).apply();
        Path file = hosts.resolve("_default/hosts.toml");
        Path copy = Files.writeString(file.resolveSibling("hosts.toml.before-ringpull"), "# theirs\n");
        Files.setPosixFilePermissions(copy, FOR_ROOT);

        setup(Optional.empty(), false).undo();

        assertThat(file).hasContent("# theirs\n");
        assertThat(Files.getPosixFilePermissions(file)).isEqualTo(FOR_ROOT);
        assertThat(file.resolveSibling("hosts.toml.before-ringpull")).doesNotExist();
    }

    @Test
    void undoLeavesTheLinksThatOthersMade() throws SetupFailed, IOException {
        Path registry = Files.createDirectories(hosts.resolve("registry.example"));
        Path authority = Files.writeString(registry.resolve("ca-2026.pem"), "x");
        Path link = Files.createSymbolicLink(registry.resolve("ca.crt"), authority);

        setup(Optional.of("registry.example"), false).apply();
        setup(Optional.of("registry.example"), false).undo();

        assertThat(registry).isDirectoryNotContaining("glob:**/hosts.toml");
        assertThat(link).isSymbolicLink().hasContent("x");
    }

    /** containerd stops at the first directory that has anything for a registry, and _default has something for all. */
    @Test
    void defaultDoesNotHideAuthoritiesInTheNextDirectory() throws SetupFailed, IOException {
        Path docker = directory.resolve("docker");
        Path plain = Files.createDirectories(docker.resolve("plain.example:5000"));
        Files.writeString(plain.resolve("ca.crt"), "x");
        Path own = Files.createDirectories(docker.resolve("own.example"));
        Files.writeString(own.resolve("hosts.toml"), "server = \"https://own.example\"\nca = \"a.pem\"\n");
        Files.setPosixFilePermissions(own.resolve("hosts.toml"), FOR_ROOT);
        Files.writeString(own.resolve("a.pem"), "x");
        Files.writeString(config, """
            version = 2
            [plugins."io.containerd.grpc.v1.cri".registry]
            config_path = "%s:%s"
            """.formatted(hosts, docker));

        assertThat(setup(Optional.empty(), false).apply().findings())
                .extracting(SetupFinding::subject)
                .containsExactly("own.example");
        assertThat(hosts.resolve("own.example/hosts.toml"))
                .content()
                .contains("ca = \"a.pem\"")
                .doesNotContain(STANZA.strip());

        Files.setPosixFilePermissions(own.resolve("hosts.toml"), READABLE);
        SetupOutcome outcome = setup(Optional.of("own.example"), false).apply();

        assertThat(outcome.findings()).isEmpty();
        assertThat(hosts.resolve("plain.example:5000/hosts.toml"))
                .content()
                .startsWith(OURS)
                .contains("server = \"https://plain.example:5000\"", "ca = [\"ca.crt\"]", STANZA);
        assertThat(hosts.resolve("plain.example:5000/ca.crt")).hasContent("x");
        assertThat(hosts.resolve("own.example/hosts.toml")).content().contains("ca = \"a.pem\"", STANZA.strip());
        assertThat(hosts.resolve("own.example/a.pem")).hasContent("x");
        assertThat(Files.getPosixFilePermissions(hosts.resolve("own.example/hosts.toml")))
                .isEqualTo(READABLE);

        Files.writeString(config, Files.readString(config).replace(":" + docker, ""));
        assertThat(setup(Optional.empty(), false).apply().findings()).isEmpty();
        Path again = hosts.resolve("own.example/hosts.toml");
        String before = Files.readString(again);
        assertThat(setup(Optional.of("own.example"), false).apply().written()).containsExactly(again);
        assertThat(again).hasContent(before);

        setup(Optional.empty(), false).undo();
        assertThat(hosts).isEmptyDirectory();
        assertThat(own.resolve("a.pem")).exists();
    }

    /** Adds a second directory to config_path. */
    private Path second() throws IOException {
        Path docker = directory.resolve("docker");
        Files.writeString(config, Files.readString(config).replace(hosts + "/", hosts + ":" + docker));
        return docker;
    }

    private static Path write(Path file, String text) throws IOException {
        Files.createDirectories(file.resolveSibling(""));
        return Files.setPosixFilePermissions(Files.writeString(file, text), READABLE);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aRegistryDoesNotHideTheDefaultCacheOfEitherDirectory(boolean inFirst) throws SetupFailed, IOException {
        Path docker = second();
        Path cache = (inFirst ? hosts : docker).resolve("_default");
        write(cache.resolve("hosts.toml"), "[host.\"https://cache.example\"]\n");
        if (inFirst) {
            write(docker.resolve("a.example/ca.crt"), "x");
        }

        assertThat(setup(Optional.of("a.example"), false).apply().findings())
                .singleElement()
                .satisfies(finding -> assertThat(finding.problem()).contains("would hide", cache.toString()));
        assertThat(hosts.resolve("a.example")).doesNotExist();
    }

    @Test
    void anAdoptedFileKeepsItsRelativePaths() throws SetupFailed, IOException {
        Path docker = second();
        write(docker.resolve("a.example/hosts.toml"), "ca = ['../shared/ca.crt', \"tls/ca.pem\"]\n");
        write(docker.resolve("shared/ca.crt"), "shared");
        Path own = write(docker.resolve("a.example/tls/ca.pem"), "own");

        assertThat(setup(Optional.of("a.example"), false).apply().findings()).isEmpty();

        Path file = hosts.resolve("a.example/hosts.toml");
        assertThat(HostsFile.parse(file, Files.readString(file)).getLast().authorities())
                .map(Files::readString)
                .containsExactly("shared", "own");
        setup(Optional.empty(), false).undo();
        assertThat(hosts).isEmptyDirectory();
        assertThat(own).exists();
    }

    @Test
    void anAdoptedFileThatCannotBeExtendedKeepsItsHosts() throws SetupFailed, IOException {
        String text = "[host.\"https://cache.example\"]\n" + STANZA.replace(", \"resolve\"", "");
        write(second().resolve("a.example/hosts.toml"), text);

        assertThat(setup(Optional.of("a.example"), false).apply().findings())
                .singleElement()
                .satisfies(finding -> assertThat(finding.problem()).contains("cannot be added"));
        assertThat(hosts.resolve("a.example/hosts.toml")).content().endsWith(text);
    }

    @Test
    void namesACertificateWithItsKeyInOneFile() throws SetupFailed, IOException {
        Path registry = Files.createDirectories(hosts.resolve("registry.example"));
        Files.writeString(registry.resolve("client.cert"), "-----BEGIN EC PRIVATE KEY-----\n");
        Files.writeString(registry.resolve("lost.cert"), "-----BEGIN CERTIFICATE-----\n");

        setup(Optional.of("registry.example"), false).apply();

        assertThat(registry.resolve("hosts.toml"))
                .content()
                .contains("client = [[\"client.cert\", \"client.cert\"]]\n");
    }

    /** Its parser takes no brackets in the name of a table, and newer ones see no other form. */
    @Test
    void writesAnIpv6AddressAsEachContainerdReadsIt() {
        URI mirror = URI.create("http://[::1]:7745");
        String old = new HostsToml(mirror, true).stanza();
        String now = new HostsToml(mirror, false).stanza();

        assertThat(old).startsWith("[host]\n  \"http://[::1]:7745\" = {");
        assertThat(now).startsWith("[host.\"http://[::1]:7745\"]\n");
        assertThat(new HostsToml(mirror, true).asks(old)).isTrue();
        assertThat(new HostsToml(mirror, true).asks(now)).isFalse();
        assertThat(new HostsToml(mirror, false).asks(now)).isTrue();
        assertThat(new HostsToml(mirror, false).asks(old)).isFalse();
    }

    /** Ours or not, saved again with Notepad: containerd would drop it. */
    @Test
    void writesAFileAnewThatContainerdCannotRead() throws SetupFailed, IOException {
        setup(Optional.empty(), false).apply();
        Path file = hosts.resolve("_default/hosts.toml");
        Files.writeString(file, "\uFEFF" + OURS + STANZA, StandardCharsets.UTF_16LE);

        setup(Optional.empty(), false).apply();

        assertThat(file).hasContent(OURS + STANZA);
    }

    @Test
    void leavesAForeignFileThatNamesTheMirror() throws SetupFailed, IOException {
        Path file = Files.createDirectories(hosts.resolve("_default")).resolve("hosts.toml");
        String foreign = "server = \"https://x.example\"\n" + STANZA + "[host.\"https://cache.example\"]\n";
        Files.writeString(file, foreign);

        SetupOutcome outcome = setup(Optional.empty(), true).apply();
        assertThat(outcome.written()).containsExactly(file);
        assertThat(outcome.backups()).isEmpty();
        assertThat(outcome.findings()).isEmpty();
        assertThat(file).hasContent(foreign);

        Files.writeString(file, foreign.replace(", \"resolve\"", ""));
        assertThat(setup(Optional.empty(), false).apply().findings())
                .as("without resolve, tags go upstream")
                .hasSize(1);
    }

    @Test
    void row27FindsDirectoriesThatHideTheDefault() throws SetupFailed, IOException {
        Files.createDirectories(hosts.resolve("bare.example_5000_"));
        Files.createDirectories(hosts.resolve("other.example"));
        Files.writeString(hosts.resolve("other.example/hosts.toml"), "server = \"https://other.example\"\n");
        Files.writeString(hosts.resolve("README"), "");
        setup(Optional.of("ours.example"), false).apply();

        List<SetupFinding> findings = setup(Optional.empty(), false).apply().findings();

        assertThat(findings).hasSize(2);
        assertThat(findings.get(0).problem()).contains("bare.example_5000_ has no hosts.toml");
        assertThat(findings.get(0).remedy()).isEqualTo("ringpull setup containerd bare.example:5000");
        assertThat(findings.get(1).problem()).contains("other.example/hosts.toml does not name the mirror");

        setup(Optional.of("bare.example:5000"), false).apply();
        assertThat(setup(Optional.empty(), false).apply().findings()).hasSize(1);
    }

    @ParameterizedTest
    @ValueSource(strings = {"../x", "https://a", "a/b", "", ".", "a b", "a:b:c", "a:", "_default"})
    void refusesWhatIsNoRegistry(String registry) {
        assertThatThrownBy(() -> setup(Optional.of(registry), true).apply())
                .isInstanceOf(SetupFailed.class)
                .hasMessageContaining("is not a registry name");
        assertThat(hosts).doesNotExist();
    }

    @ParameterizedTest
    @ValueSource(strings = {"https://127.0.0.1:7745", "http://127.0.0.1", "http://127.0.0.1:7745/v2", "a:1", "x"})
    void refusesWhatIsNoMirror(String mirror) {
        assertThatThrownBy(() -> new Setup(
                                hosts, config, Optional.empty(), Optional.empty(), URI.create(mirror), false, false)
                        .apply())
                .isInstanceOf(SetupFailed.class)
                .hasMessageContaining("is not a valid mirror URL");
    }

    /** For a daemon that does not depend on the site's files. */
    private Setup withEndpoints(Optional<String> registry) {
        return new Setup(
                hosts,
                config,
                Optional.empty(),
                registry,
                MIRROR,
                true,
                false,
                new Precedence(_ -> false, _ -> false, _ -> true));
    }

    private Setup setup(Optional<String> registry, boolean force) {
        return new Setup(hosts, config, Optional.empty(), registry, MIRROR, force, false);
    }
}
