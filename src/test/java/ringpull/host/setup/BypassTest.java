package ringpull.host.setup;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BypassTest {
    private static final URI MIRROR = URI.create("http://127.0.0.1:7745");

    @TempDir
    Path directory;

    private Path containerd;
    private Path hosts;
    private Path config;

    /** A program that takes its file as it is. */
    @BeforeEach
    void containerdThatRuns() throws IOException {
        hosts = directory.resolve("certs.d");
        containerd = Files.writeString(
                directory.resolve("containerd"), "#!/bin/sh\ncat \"$2\" 2>/dev/null || echo 1.7.20\n");
        Files.setPosixFilePermissions(containerd, PosixFilePermissions.fromString("rwxr-xr-x"));
        config = Files.writeString(directory.resolve("config.toml"), """
            version = 2
            [grpc]
            address = "%s/socket"
            [plugins."io.containerd.grpc.v1.cri".registry]
            config_path = "%s"
            """.formatted(directory, hosts));
    }

    private Optional<String> find() {
        return Bypass.find(MIRROR, config, Optional.of(containerd), hosts);
    }

    @Test
    void countsOnlyWhereContainerdRuns() throws IOException, SetupFailed {
        assertThat(find()).isEmpty();

        Files.createFile(directory.resolve("socket"));
        assertThat(find())
                .hasValueSatisfying(problem ->
                        assertThat(problem).contains("not configured to use the mirror", "ringpull setup containerd"));

        new Setup(hosts, config, Optional.of(containerd), Optional.empty(), MIRROR, false, false).apply();
        assertThat(find()).isEmpty();

        Files.writeString(config, Files.readString(config).replace("config_path", "other_path"));
        assertThat(find()).hasValueSatisfying(problem -> assertThat(problem).contains("sets no config_path"));
    }
}
