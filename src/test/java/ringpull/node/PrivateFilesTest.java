package ringpull.node;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.core.config.ConfigFile;

class PrivateFilesTest {
    private static final String TEXT = """
        [peer]
        secret_file = "DIR/secret"
        [prefetch]
        token_file = "DIR/token"
        [[registry]]
        name = "one.example"
        username = "me"
        password = "one"
        [[registry]]
        name = "two.example"
        docker_config = "DIR/config.json"
        cert = "DIR/client.pem"
        key = "DIR/client.key"
        """;

    @TempDir
    Path directory;

    private LiveConfig live;

    @BeforeEach
    void start() throws IOException {
        Path file = Files.writeString(directory.resolve("ringpull.toml"), TEXT.replace("DIR", directory.toString()));
        for (String name : List.of("secret", "token", "config.json", "client.key")) {
            chmod(Files.createFile(directory.resolve(name)), "rw-------");
        }
        chmod(file, "rw-------");
        chmod(Files.createFile(directory.resolve("client.pem")), "rw-r--r--");
        chmod(directory, "rwxr-xr-x");
        live = new LiveConfig(file, false, ConfigFile.settings(file, false));
    }

    private static void chmod(Path file, String mode) throws IOException {
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString(mode));
    }

    @ParameterizedTest
    @CsvSource({
        "secret, rw-r--r--, the ring's secret",
        "secret, rw-----w-, the ring's secret",
        "token, rw-r--r--, a token",
        "ringpull.toml, rw-r--r--, a password",
        "config.json, rw-r--r--, passwords",
        "client.key, rw-r--r--, a private key"
    })
    void anOpenFileIsAProblemUntilItIsRestricted(String name, String mode, String content) throws IOException {
        Path open = directory.resolve(name);
        chmod(open, mode);

        assertThat(PrivateFiles.problems(live))
                .singleElement()
                .asString()
                .startsWith(open + " contains " + content)
                .contains("all users")
                .endsWith("chmod 0600 " + open);

        chmod(open, "rw-------");
        assertThat(PrivateFiles.problems(live)).isEmpty();
    }

    @Test
    void aFileInAClosedDirectoryIsNoProblem() throws IOException {
        chmod(directory.resolve("secret"), "rw-r--r--");
        chmod(directory, "rwx------");

        assertThat(PrivateFiles.problems(live)).isEmpty();
    }
}
