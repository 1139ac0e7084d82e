package ringpull.host.setup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class PodmanSetupTest {
    private static final URI MIRROR = URI.create("http://127.0.0.1:330");
    private static final String HUB = """

        [[registry]]
        prefix = "docker.io"
        location = "docker.io"

        [[registry.mirror]]
        location = "127.0.0.1:330/docker.io"
        insecure = true
        """;

    @TempDir
    private Path root;

    private Path etc;
    private Path containers;
    private Path directory;
    private Path file;

    @BeforeEach
    void paths() throws IOException {
        etc = root.resolve("etc");
        containers = Files.createDirectories(etc.resolve("containers"));
        directory = containers.resolve("registries.conf.d");
        file = directory.resolve("ringpull.conf");
    }

    private PodmanSetup setup(String... registries) {
        return new PodmanSetup(directory, List.of(registries), MIRROR, false);
    }

    @Test
    void writesAFileThatGrowsAndShrinks() throws SetupFailed {
        assertThat(setup("docker.io").apply().written()).containsExactly(file);
        assertThat(file).content().startsWith("# Written by").endsWith(HUB);

        setup("quay.io").apply();
        assertThat(file).content().contains(HUB, "location = \"127.0.0.1:330/quay.io\"");

        new PodmanSetup(directory, List.of(), URI.create("http://127.0.0.1:9"), false).apply();
        assertThat(file).content().contains("\"127.0.0.1:9/docker.io\"", "\"127.0.0.1:9/quay.io\"");

        assertThat(setup("quay.io").undo().written()).containsExactly(file);
        assertThat(file).content().endsWith(HUB.replace(":330", ":9"));
        assertThat(setup("docker.io").undo().removed()).containsExactly(file);
        assertThat(directory).isEmptyDirectory();
        assertThat(setup().undo().removed()).isEmpty();
    }

    @Test
    void dryRunChangesNothing() throws SetupFailed {
        PodmanSetup dry = new PodmanSetup(directory, List.of("docker.io"), MIRROR, true);

        assertThat(dry.apply().written()).containsExactly(file);
        assertThat(directory).doesNotExist();
        setup("docker.io").apply();
        assertThat(dry.undo().removed()).containsExactly(file);
        assertThat(file).exists();
    }

    /** podman would take ours in place of theirs, with all that they have set there. */
    @Test
    void doesNotReplaceATableOfSomebodyElse() throws IOException, SetupFailed {
        Path main = Files.writeString(
                containers.resolve("registries.conf"), "[[registry]]\nlocation = \"docker.io\"\ninsecure = true\n");

        ClientOutcome outcome = setup("docker.io", "quay.io").apply();

        assertThat(outcome.findings()).singleElement().satisfies(finding -> {
            assertThat(finding.problem()).contains(main.toString(), "docker.io");
            assertThat(finding.remedy()).endsWith(HUB.substring(HUB.indexOf("[[registry.mirror]]")));
        });
        assertThat(file).content().contains("quay.io").doesNotContain("docker.io");
        assertThat(main).content().contains("insecure = true");

        String remedy = outcome.findings().getFirst().remedy();
        Files.writeString(main, Files.readString(main) + remedy.substring(remedy.indexOf("[[")));
        assertThat(setup("docker.io").apply())
                .isEqualTo(new ClientOutcome(List.of(main, file), Set.of(), List.of(), List.of()));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
        containers/registries.conf          | [[registry]];prefix = '';location = 'a.example/';blocked = true | blocks it
        containers/registries.conf          | [registries.insecure];registries = ['a.example']                | table of its own
        containers/registries.conf.d/z.conf | [[registry]];prefix = '*.example';[[registry.mirror]];location = 'c' | endpoints
        containers/certs.d/a.example:5000/ca.crt | a CA                                                       | would then fail
        containers/registries.d/a.yaml      | docker:;  a.example/team:;    sigstore: https://s.example # old | lookaside
        containers/registries.d/a.yaml      | docker:;  "*.example":;    lookaside: "file:///s"               | lookaside
        containers/registries.d/a.yaml      | docker: {a.example: {lookaside: 'file:///s'}}                   | lookaside
        containers/registries.d/a.yaml      | docker:;  b.example: &b {lookaside: 'file:///s'};  a.example: *b | lookaside
        containers/registries.d/a.yaml      | docker:;  b.example: &b {lookaside: 'file:///s'};  a.example: {<<: *b} | lookaside
        containers/policy.json              | {"transports": {"docker": {"a.example": [{"type": "signedBy"}]}}} | GPG
        crio/policies/team.json             | {"transports": {"docker": {"*.example": [{"type": "signedBy"}]}}} | GPG
        containers/registries.conf | [[Registry]];Location = 'a.example';BLOCKED = true | blocks it
        containers/registries.conf | [Registries.Block];Registries = ['a.example'] | blocks it
        containers/registries.conf | [[registry]];location = 'a.example:5000/team' | a.example:5000, whose
        containers/registries.conf | unqualified-search-registries = ['a.example:5000'] | would then fail
        containers/registries.conf | [registries.search];registries = ['a.example:5000'] | would then fail
        containers/policy.json | {"transports": {"docker": {"a.example:5000/team": []}}} | would then fail
        containers/registries.rootful.conf.d/50.conf | [[registry]];location = 'a.example';blocked = true | blocks it
        containers/registries.rootless.conf.d/1000/50.conf | [[registry]];location = 'a.example';blocked = true | blocks it
        containers/registries.rootless.d/a.yaml | docker:;  a.example:;    lookaside: file:///s | lookaside
        ../usr/share/containers/registries.conf | [[registry]];location = 'a.example';blocked = true | blocks it
        ../usr/share/containers/registries.conf.d/50.conf | [[registry]];location = 'a.example';blocked = true | blocks it
        ../usr/share/containers/registries.d/a.yaml | docker:;  a.example:;    lookaside: file:///s | lookaside
        """)
    void aRuleThatAppearsLaterTakesItsRegistryOutOfTheFile(String name, String rule, String reason)
            throws IOException, SetupFailed {
        assertThat(setup("a.example", "docker.io").apply().findings()).isEmpty();
        write(name, rule.replace(';', '\n'));

        assertThat(setup().apply().findings())
                .singleElement()
                .satisfies(finding -> assertThat(finding.asProblem().text()).contains("a.example", reason));
        assertThat(file).content().endsWith(HUB).doesNotContain("a.example");
    }

    @ParameterizedTest
    @ValueSource(strings = {"docker: {a.example:", "docker:\n  a.example: *other", "- a", "docker: &a {a.example: *a}"})
    void invalidYamlMayHaveARule(String text) throws IOException, SetupFailed {
        write("containers/registries.d/a.yaml", text);

        assertThat(setup("a.example").apply().findings())
                .singleElement()
                .satisfies(finding -> assertThat(finding.asProblem().text()).contains("a.yaml is not valid: "));
        assertThat(file).doesNotExist();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "# nothing",
                "docker:",
                "docker: {b.example: {lookaside: 'file:///s'}, a.example: {lookaside: }}"
            })
    void yamlWithoutARuleForTheRegistryIsNoObstacle(String text) throws IOException, SetupFailed {
        write("containers/registries.d/a.yaml", text);

        assertThat(setup("a.example").apply().findings()).isEmpty();
        assertThat(file).content().contains("a.example");
    }

    @Test
    void settingsForAttachmentsAreRepeatedForTheMirror() throws IOException, SetupFailed {
        write("containers/registries.d/default.yaml", "# a comment\ndefault-docker:\n  sigstore-staging: file:///s\n");
        write("containers/registries.d/site.yaml", """
            docker:
                '*.example':
                    use-sigstore-attachments: true
                a.example/unsigned:
                    use-sigstore-attachments: false
                127.0.0.1:330/c.example:
                    use-sigstore-attachments: true
            """);
        Path own = containers.resolve("registries.d/ringpull.yaml");

        assertThat(setup("a.example", "b.example", "c.example", "docker.io")
                        .apply()
                        .findings())
                .isEmpty();
        assertThat(own).content().containsIgnoringWhitespaces("""
            docker:
              "127.0.0.1:330/a.example": use-sigstore-attachments: true
              "127.0.0.1:330/a.example/unsigned": use-sigstore-attachments: false
              "127.0.0.1:330/b.example": use-sigstore-attachments: true
            """).doesNotContain("c.example", "docker.io");

        new PodmanSetup(directory, List.of("a.example"), URI.create("http://127.0.0.1:0"), false).undo();
        assertThat(own).content().contains("docker:", "330/b.example").doesNotContain("a.example");
        assertThat(file).content().contains(HUB).doesNotContain("a.example");
        setup("b.example").undo();
        assertThat(own).doesNotExist();
    }

    @ParameterizedTest
    @ValueSource(strings = {"registries.conf", "registries.conf.d/50.conf"})
    void aFileOfTheAdministratorHidesTheVendors(String name) throws IOException, SetupFailed {
        write("../usr/share/containers/" + name, "[[registry]]\nlocation = 'docker.io'\nblocked = true\n");
        write("containers/" + name, "");

        assertThat(setup("docker.io").apply().findings()).isEmpty();
        assertThat(file).content().endsWith(HUB);
    }

    @ParameterizedTest
    @ValueSource(strings = {"registries.conf", "registries.conf.d/50.conf", "policy.json", "registries.rootful.d"})
    void aPodWritesNoTablesIfItCannotFollowALink(String name) throws IOException {
        assertThat(setup("docker.io").applyForDaemon().findings()).isEmpty();
        Path link = Files.createSymbolicLink(containers.resolve(name), root.resolve("not-mounted"));

        assertThat(setup("docker.io").applyForDaemon().findings())
                .singleElement()
                .satisfies(finding -> assertThat(finding.problem()).contains(link.toString(), "symbolic link"));
        assertThat(file).doesNotExist();
    }

    private void write(String name, String text) throws IOException {
        Path path = etc.resolve(name).normalize();
        Files.createDirectories(path.resolveSibling(""));
        Files.writeString(path, text);
    }

    @Test
    void leavesAFileThatIsNotOurs() throws IOException, SetupFailed {
        Files.createDirectories(directory);
        Files.writeString(file, "# mine\n");

        assertThat(setup("docker.io").apply().findings()).hasSize(1);
        assertThat(setup().undo().removed()).isEmpty();
        assertThat(file).hasContent("# mine\n");
    }

    @ParameterizedTest
    @ValueSource(strings = {"registry.example:5000", "https://docker.io", "docker.io/library", "a\"b"})
    void refusesWhatPodmanCannotTake(String registry) {
        assertThatThrownBy(() -> setup(registry).apply()).isInstanceOf(SetupFailed.class);
        assertThat(directory).doesNotExist();
    }

    @Test
    void needsANameAtFirst() {
        assertThatThrownBy(() -> setup().apply()).hasMessageContaining("name the registries");
    }
}
