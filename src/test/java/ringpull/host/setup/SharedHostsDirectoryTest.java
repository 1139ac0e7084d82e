package ringpull.host.setup;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.host.setup.HostsToml.Writer;

/** containerd and Docker read the same {@code certs.d}. */
class SharedHostsDirectoryTest {
    private static final URI MIRROR = URI.create("http://127.0.0.1:330");
    private static final String SITE_FILE = "[host.\"https://cache.example\"]\n";

    @TempDir
    Path temp;

    private Path certs() {
        return temp.resolve("certs.d");
    }

    private Setup containerd(Optional<String> registry) {
        return new Setup(certs(), temp.resolve("config.toml"), Optional.empty(), registry, MIRROR, true, false);
    }

    private void setUp(Writer writer) throws IOException, SetupFailed {
        switch (writer) {
            case SETUP -> containerd(Optional.empty()).apply();
            case DAEMON -> new HostsRegistration(certs(), true).begin(MIRROR, Precedence.NONE, Set.of(), List.of());
            case DOCKER ->
                new DockerHosts(certs(), MIRROR, new HostsChanges(false), Precedence.NONE)
                        .writeAll(new DockerEngine.Info("29.0.0", true, List.of(), List.of(), List.of()), List.of());
        }
    }

    private void undo(Writer writer) throws IOException, SetupFailed, InterruptedException {
        switch (writer) {
            case SETUP -> containerd(Optional.empty()).undo();
            case DAEMON -> new HostsRegistration(certs(), true).end(MIRROR);
            case DOCKER -> new DockerSetup(new DockerPaths(temp, temp), MIRROR, false).undo();
        }
    }

    @ParameterizedTest
    @CsvSource({
        "DOCKER, SETUP, false", "SETUP, DOCKER, false", "DOCKER, DAEMON, false", "DAEMON, DOCKER, false",
        "DOCKER, SETUP, true", "SETUP, DOCKER, true", "DOCKER, DAEMON, true", "DAEMON, DOCKER, true"
    })
    void theMirrorStaysUntilBothSetupsAreUndone(Writer first, Writer second, boolean isSiteFile) throws Exception {
        Path file = certs().resolve("_default/hosts.toml");
        if (isSiteFile) {
            Files.createDirectories(file.resolveSibling(""));
            Files.writeString(file, SITE_FILE);
        }
        setUp(first);
        String ofFirst = Files.readString(file);
        assertThat(ofFirst).contains(MIRROR.toString());

        undo(second);
        assertThat(file).hasContent(ofFirst);

        setUp(second);
        String ofBoth = Files.readString(file);
        setUp(first);
        assertThat(file).as("a repeated setup changes nothing").hasContent(ofBoth);
        undo(second);
        assertThat(file).hasContent(ofFirst);

        setUp(second);
        undo(first);
        assertThat(file).content().contains(MIRROR.toString());
        undo(second);
        if (isSiteFile) {
            assertThat(file).hasContent(SITE_FILE);
            assertThat(HostsDirectory.names(file.resolveSibling(""))).containsExactly("hosts.toml");
        } else {
            assertThat(certs()).isEmptyDirectory();
        }
    }

    @Test
    void setupDockerKeepsTheDockerHubFileOfContainerd() throws Exception {
        containerd(Optional.of("docker.io")).apply();

        new DockerHosts(certs(), MIRROR, new HostsChanges(false), Precedence.NONE).writeHub(List.of(), List.of());

        assertThat(certs().resolve("docker.io/hosts.toml")).content().contains(MIRROR.toString());
    }
}
