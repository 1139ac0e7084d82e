package ringpull.host.setup;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.core.config.TestConfig;
import ringpull.core.text.ProblemType;

/** What {@code join} does with the site's own files in certs.d. */
class PrecedenceTest {
    private static final URI MIRROR = URI.create("http://127.0.0.1:330");
    private static final String SITE =
            "# ours\nserver = 'https://a.example'\n\n[host.'https://cache.example']\n  ca = 'cache.pem'\n";

    @TempDir
    Path temp;

    private Setup setup(String... daemon) throws IOException {
        return setup(Optional.empty(), daemon);
    }

    private Setup setup(Optional<String> registry, String... daemon) throws IOException {
        Path config = Files.writeString(
                temp.resolve("config.toml"),
                "version = 2\n[plugins.'io.containerd.grpc.v1.cri'.registry]\nconfig_path = '" + temp.resolve("certs.d")
                        + "'\n"
                        + "[plugins.'io.containerd.grpc.v1.cri'.registry.configs.'locked.example'.auth]\n"
                        + "username = 'u'\n");
        return new Setup(
                temp.resolve("certs.d"),
                config,
                Optional.empty(),
                registry,
                MIRROR,
                registry.isPresent(),
                false,
                Precedence.of(TestConfig.of(daemon)));
    }

    private void write(String file, String text) throws IOException {
        Path path = temp.resolve("certs.d").resolve(file);
        Files.createDirectories(path.resolveSibling(""));
        Files.writeString(path, text);
    }

    private Map<String, String> files() throws IOException {
        Map<String, String> files = new HashMap<>();
        try (Stream<Path> all = Files.walk(temp.resolve("certs.d"))) {
            for (Path file : all.filter(Files::isRegularFile).toList()) {
                files.put(temp.resolve("certs.d").relativize(file).toString(), Files.readString(file));
            }
        }
        return files;
    }

    @Test
    void theMirrorGoesFirstAndUndoRestoresEveryByte() throws Exception {
        write("a.example/hosts.toml", SITE);
        write("b.example:5000/ca.crt", "a CA");
        write("c.example/ca.crt", "a CA");
        write("c.example/hosts.toml", "server = 'https://c.example'\n");
        write("_default/hosts.toml", "[host.'https://cache.example']\n");
        Map<String, String> before = files();

        SetupOutcome outcome = setup().applyInFront();
        Map<String, String> joined = files();

        assertThat(outcome.findings()).isEmpty();
        assertThat(outcome.advice()).isEmpty();
        assertThat(joined.get("a.example/hosts.toml"))
                .containsSubsequence("server =", MIRROR.toString(), "cache.example");
        assertThat(joined.get("_default/hosts.toml")).containsSubsequence(MIRROR.toString(), "cache.example");
        assertThat(joined.get("b.example:5000/hosts.toml")).containsSubsequence("ca = [\"ca.crt\"]", MIRROR.toString());
        assertThat(joined.get("c.example/hosts.toml")).containsSubsequence("ca = [\"ca.crt\"]", MIRROR.toString());
        setup().applyInFront();
        assertThat(files()).isEqualTo(joined);
        setup().undo();
        assertThat(files()).isEqualTo(before);
    }

    @Test
    void clientCertificatesAndExcludedRegistriesAreLeftAlone() throws Exception {
        write("a.example/hosts.toml", SITE + "  client = [['us.cert', 'us.key']]\n");
        write("b.example/us.cert", "a certificate");
        write("b.example/us.key", "a key");
        write("never.example/hosts.toml", SITE);
        Map<String, String> before = files();

        SetupOutcome outcome = setup("mirror.exclude = ['never.example']").applyInFront();

        assertThat(files()).containsAllEntriesOf(before).hasSize(before.size() + 1);
        assertThat(outcome.advice())
                .hasSize(2)
                .allMatch(finding -> finding.remedy().contains("inherit_credentials"));

        setup("[[registry]]", "name = 'a.example'", "inherit_credentials = true")
                .applyInFront();
        assertThat(files().get("a.example/hosts.toml")).contains(MIRROR.toString());
    }

    @Test
    void forceKeepsACacheWithALoginUntilTheDaemonHasEndpointsOfItsOwn() throws Exception {
        write("a.example/hosts.toml", "[host.'https://locked.example']\n");
        Map<String, String> before = files();
        Optional<String> registry = Optional.of("a.example");

        assertThat(setup(registry).apply().findings())
                .extracting(SetupFinding::type)
                .containsExactly(ProblemType.SITE_RULE);
        assertThat(files()).isEqualTo(before);

        assertThat(setup(registry, "[[registry]]", "name = 'a.example'", "endpoints = ['https://locked.example']")
                        .apply()
                        .findings())
                .isEmpty();
        assertThat(files().get("a.example/hosts.toml")).contains(MIRROR.toString());
    }

    @Test
    void aSetupWithoutANameTakesTheMirrorOutOfFilesWhoseRulesItBreaks() throws Exception {
        String locked = "[host.'https://locked.example']\n";
        write("a.example/hosts.toml", locked);
        write("b.example/hosts.toml", SITE);
        setup("[[registry]]", "name = 'a.example'", "endpoints = ['https://locked.example']")
                .applyInFront();
        assertThat(files().get("a.example/hosts.toml")).contains(MIRROR.toString());

        assertThat(setup().apply().findings()).extracting(SetupFinding::type).containsExactly(ProblemType.SITE_RULE);

        assertThat(files().get("a.example/hosts.toml")).isEqualTo(locked);
        assertThat(files().get("b.example/hosts.toml")).contains(MIRROR.toString());
    }

    @Test
    void aNewDirectoryDoesNotHideTheSitesDefault() throws Exception {
        write("_default/hosts.toml", "server = 'https://blocked.invalid'\n");
        Map<String, String> before = files();

        assertThat(setup(Optional.of("a.example")).apply().findings())
                .extracting(SetupFinding::type)
                .containsExactly(ProblemType.SITE_RULE);
        assertThat(files()).isEqualTo(before);
    }

    @Test
    void registriesThatShareADirectoryKeepTheirOwnServers() throws Exception {
        write("a.example/ca.crt", "a CA");
        Files.createSymbolicLink(temp.resolve("certs.d/b.example"), Path.of("a.example"));
        Map<String, String> before = files();

        setup().applyInFront();

        assertThat(files().get("a.example/hosts.toml"))
                .contains("ca.crt", MIRROR.toString())
                .doesNotContain("server");
        setup().undo();
        assertThat(files()).isEqualTo(before);
        assertThat(temp.resolve("certs.d/b.example")).isSymbolicLink();
    }

    @Test
    void linksAndSettingsThatTheDaemonCannotUseAreLeftAlone() throws Exception {
        write("a.example/hosts.toml", SITE + "[host.'https://cache.example'.header]\n  x-key = 'secret'\n");
        write("b.example/hosts.toml", SITE);
        Files.setPosixFilePermissions(
                temp.resolve("certs.d/b.example/hosts.toml"), PosixFilePermissions.fromString("rw-------"));
        Path link = Files.createDirectory(temp.resolve("certs.d/c.example")).resolve("hosts.toml");
        Files.createSymbolicLink(link, Files.writeString(temp.resolve("managed.toml"), SITE));
        Map<String, String> before = files();

        SetupOutcome outcome = setup().applyInFront();

        assertThat(files()).containsAllEntriesOf(before);
        assertThat(link).isSymbolicLink();
        assertThat(outcome.advice().stream().map(SetupFinding::remedy).toList().toString())
                .containsSubsequence("inherit_credentials", "cannot read", "symbolic link");
    }
}
