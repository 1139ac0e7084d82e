package ringpull.host.setup;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class HostsRegistrationTest {
    private static final URI MIRROR = URI.create("http://127.0.0.1:330");
    private static final String NAMES_IT = "[host.\"http://127.0.0.1:330\"]";
    private static final String THEIRS = "server = \"https://cache.example\"\n\n[host.\"https://cache.example\"]\n";

    @TempDir
    private Path hosts;

    @Test
    void leavesADirectoryAsItWas() throws IOException {
        HostsRegistration pointing = new HostsRegistration(hosts.resolve("certs.d"), false);

        assertThat(pointing.begin(MIRROR)).isEmpty();
        pointing.begin(MIRROR);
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
        HostsDirectory directory =
                new HostsDirectory(hosts, List.of(), new HostsToml(MIRROR, false), new HostsChanges(false));

        assertThat(directory.undo(Optional.empty()))
                .singleElement()
                .satisfies(finding -> assertThat(finding.problem()).contains("still sends containerd to this node"));
    }

    @Test
    void namesWhatOthersWroteAndLeavesIt() throws IOException {
        write("docker.io/hosts.toml", THEIRS);
        Map<Path, String> before = files();
        HostsRegistration pointing = new HostsRegistration(hosts, false);

        assertThat(pointing.begin(MIRROR))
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
            assertThat(pointing.begin(MIRROR)).isEmpty();
            assertThat(files().entrySet())
                    .filteredOn(file -> file.getKey().endsWith("hosts.toml"))
                    .hasSize(3)
                    .allSatisfy(file -> assertThat(file.getValue()).contains(NAMES_IT));
            pointing.end(MIRROR);
            assertThat(files()).isEqualTo(before);
        }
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
