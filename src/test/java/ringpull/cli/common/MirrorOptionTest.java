package ringpull.cli.common;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.api.client.CommandFailed;
import ringpull.cli.Ran;
import ringpull.core.config.TestConfig;

class MirrorOptionTest {
    @ParameterizedTest
    @CsvSource({
        "127.0.0.1, http://127.0.0.1:330",
        "::1,       http://[::1]:330",
        "0.0.0.0,   http://127.0.0.1:330",
        "::,        http://[::1]:330",
        "10.1.0.7,  http://10.1.0.7:330"
    })
    void isWhereTheConfigurationSays(String address, String url) throws CommandFailed {
        assertThat(MirrorOption.urlOf(TestConfig.of("mirror.address = '" + address + "'", "mirror.port = 330")
                        .mirror()))
                .hasToString(url);
    }

    @Test
    void aPortThatChangesIsNoAddress() {
        assertThatThrownBy(() ->
                        MirrorOption.urlOf(TestConfig.of("mirror.port = 0").mirror()))
                .hasMessageContaining("--mirror");
    }

    /** As a user has it who changed the port. */
    @Test
    void setupWritesTheConfiguredPort(@TempDir Path directory) throws IOException {
        Path config = Files.writeString(directory.resolve("ringpull.toml"), "[mirror]\nport = 330\n");
        Path hosts = directory.resolve("certs.d");

        Ran.of(
                "setup",
                "containerd",
                "--config=" + config,
                "--hosts-dir=" + hosts,
                "--containerd-config=" + directory.resolve("none"));
        assertThat(hosts.resolve("_default/hosts.toml")).content().contains("[host.\"http://127.0.0.1:330\"]");

        Ran.of(
                "setup",
                "containerd",
                "--config=" + config,
                "--mirror=http://127.0.0.1:9",
                "--hosts-dir=" + hosts,
                "--containerd-config=" + directory.resolve("none"));
        assertThat(hosts.resolve("_default/hosts.toml")).content().contains("[host.\"http://127.0.0.1:9\"]");
    }

    @Test
    void setupRefusesAHighPortUnlessItIsStated(@TempDir Path directory) throws IOException {
        Path config = Files.writeString(directory.resolve("ringpull.toml"), "");
        Path hosts = directory.resolve("certs.d");
        String[] setup = {
            "setup",
            "containerd",
            "--config=" + config,
            "--hosts-dir=" + hosts,
            "--containerd-config=" + directory.resolve("none")
        };

        Ran refused = Ran.of(setup);

        assertThat(refused.exitCode()).isEqualTo(2);
        assertThat(refused.err()).contains("port = 330");
        assertThat(hosts).doesNotExist();
        Files.writeString(config, "[mirror]\nport = 7745\n");
        Ran.of(setup);
        assertThat(hosts.resolve("_default/hosts.toml")).content().contains("127.0.0.1:7745");
    }

    /** As when a package is removed. */
    @Test
    void undoReportsAFileThatStillNamesTheMirror(@TempDir Path directory) throws IOException {
        Path file = Files.createDirectories(directory.resolve("quay.io")).resolve("hosts.toml");
        Files.writeString(file, "[host.\"http://127.0.0.1:7745\"]\ncapabilities = [\"pull\", \"resolve\"]\n");

        Ran ran = Ran.of(
                "setup",
                "containerd",
                "--undo",
                "--mirror=http://127.0.0.1:7745",
                "--hosts-dir=" + directory,
                "--containerd-config=" + directory.resolve("none"));

        assertThat(ran.exitCode()).as(ran.err()).isEqualTo(3);
        assertThat(ran.out()).contains(file.toString());
    }

    @Test
    void undoNeedsNoConfiguration(@TempDir Path directory) throws IOException {
        Path damaged = Files.writeString(directory.resolve("ringpull.toml"), "[mirror\n");
        Path hosts = directory.resolve("certs.d");
        String none = "--containerd-config=" + directory.resolve("none");
        Ran.of("setup", "containerd", "--mirror=http://127.0.0.1:330", "--hosts-dir=" + hosts, none);

        Ran undone = Ran.of("setup", "containerd", "--undo", "--config=" + damaged, "--hosts-dir=" + hosts, none);

        assertThat(undone.exitCode()).as(undone.err()).isZero();
        assertThat(hosts).isEmptyDirectory();
    }
}
