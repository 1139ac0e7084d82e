package ringpull.host.setup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SnapshotterSetupTest {
    private static final URI MIRROR = URI.create("http://127.0.0.1:330");
    private static final String HUB = """
        [[resolver.host."docker.io".mirrors]]
        host = "127.0.0.1:330"
        insecure = true
        """;

    @TempDir
    private Path directory;

    private Path file;

    @BeforeEach
    void paths() {
        file = directory.resolve("containerd-stargz-grpc/config.toml");
    }

    private SnapshotterSetup setup(String... registries) {
        return new SnapshotterSetup(LazySnapshotter.STARGZ, file, List.of(registries), MIRROR, false);
    }

    private void present(String text) throws IOException {
        Files.createDirectories(file.resolveSibling(""));
        Files.writeString(file, text);
    }

    @Test
    void writesAFileThatGrowsAndShrinks() throws SetupFailed {
        assertThat(setup("docker.io").apply().written()).containsExactly(file);
        assertThat(file).content().contains(HUB);

        setup("registry.example:5000").apply();
        assertThat(file).content().contains(HUB, "[[resolver.host.\"registry.example:5000\".mirrors]]");
        assertThat(setup().apply().findings()).as("nothing has changed").isEmpty();

        new SnapshotterSetup(LazySnapshotter.STARGZ, file, List.of(), URI.create("http://127.0.0.1:9"), false).apply();
        assertThat(file).content().contains("\"127.0.0.1:9\"").doesNotContain("127.0.0.1:330");

        assertThat(setup("docker.io").undo().written()).containsExactly(file);
        assertThat(file).content().contains("registry.example:5000").doesNotContain("docker.io");
        assertThat(setup().undo().removed()).containsExactly(file);
        assertThat(file).doesNotExist();
        assertThat(setup().undo().removed()).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "no_background_fetch = true\n",
                "# without an end of line\n[blob]\nchunk_size = 9",
                "[resolver]\nrequest_timeout_sec = 9\n[[resolver.host.\"a.test\".mirrors]]\nhost = \"b.test\"\n"
            })
    void leavesAllElseAsItIs(String text) throws IOException, SetupFailed {
        present(text);

        setup("docker.io").apply();

        assertThat(file).content().startsWith(text).contains(HUB);
        setup().undo();
        assertThat(file).hasContent(text);
    }

    @Test
    void whatStandsBehindOursStays() throws IOException, SetupFailed {
        setup("docker.io").apply();
        Files.writeString(file, Files.readString(file) + "[blob]\nchunk_size = 9\n");

        setup("quay.io").apply();
        assertThat(file).content().contains("chunk_size = 9", "quay.io", "docker.io");
        setup().undo();
        assertThat(file).hasContent("[blob]\nchunk_size = 9\n");
    }

    @Test
    void dryRunChangesNothing() throws SetupFailed {
        SnapshotterSetup dry = new SnapshotterSetup(LazySnapshotter.STARGZ, file, List.of("docker.io"), MIRROR, true);

        assertThat(dry.apply().written()).containsExactly(file);
        assertThat(file).doesNotExist();
        setup("docker.io").apply();
        assertThat(dry.undo().removed()).containsExactly(file);
        assertThat(file).exists();
    }

    /** In which order they are asked is for their owner to say. */
    @Test
    void saysWhatToWriteAmongOtherMirrors() throws IOException, SetupFailed {
        String theirs = "[[resolver.host.\"docker.io\".mirrors]]\nhost = \"cache.test\"\n";
        present(theirs);

        assertThat(setup("docker.io").apply().findings()).singleElement().satisfies(finding -> {
            assertThat(finding.problem()).contains(file.toString(), "docker.io");
            assertThat(finding.remedy()).endsWith(HUB);
        });
        assertThat(file).hasContent(theirs);

        present(HUB + theirs);
        assertThat(setup("docker.io").apply().findings()).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"resolver = {host = {}}\n", "[resolver\n"})
    void refusesAFileThatCannotGrow(String text) throws IOException {
        present(text);

        assertThatThrownBy(() -> setup("docker.io").apply())
                .isInstanceOf(SetupFailed.class)
                .hasMessageContaining(file.toString());
        assertThat(file).hasContent(text);
    }

    @ParameterizedTest
    @ValueSource(strings = {"https://docker.io", "docker.io/library", "a\"b"})
    void refusesWhatIsNoRegistry(String registry) {
        assertThatThrownBy(() -> setup(registry).apply()).isInstanceOf(SetupFailed.class);
        assertThat(file).doesNotExist();
    }

    @Test
    void needsANameAtFirst() {
        assertThatThrownBy(() -> setup().apply()).hasMessageContaining("name the registries");
    }

    /** It names no registry in its requests, and would ask the registry itself without TLS if ours were called insecure. */
    @Test
    void sociFindsTheRegistryInThePath() throws IOException, SetupFailed {
        SnapshotterSetup soci = new SnapshotterSetup(LazySnapshotter.SOCI, file, List.of("docker.io"), MIRROR, false);

        assertThat(soci.apply().findings())
                .singleElement()
                .satisfies(finding -> assertThat(finding.remedy()).endsWith("systemctl restart soci-snapshotter"));

        assertThat(file).content().contains("""
            [[resolver.host."docker.io".mirrors]]
            host = "http://127.0.0.1:330/v2/docker.io"
            # End\
            """);
        assertThat(soci.apply().findings()).isEmpty();
        assertThat(soci.undo().removed()).containsExactly(file);
        URI elsewhere = URI.create("http://10.0.0.1:330");
        assertThatThrownBy(
                        () -> new SnapshotterSetup(LazySnapshotter.SOCI, file, List.of("docker.io"), elsewhere, false)
                                .apply())
                .hasMessageContaining("[mirror] address");
    }
}
