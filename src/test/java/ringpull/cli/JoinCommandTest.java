package ringpull.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.core.pki.RingSecret;

/** What {@code ringpull join} refuses, and what it says then. */
class JoinCommandTest {
    @TempDir
    Path directory;

    @Test
    void withoutASecretTheWayToOneIsTold() {
        Ran ran = join("127.0.0.1");

        assertThat(ran.exitCode()).isEqualTo(2);
        assertThat(ran.err()).contains("this node has no secret", "--secret-file", "ringpull secret --file");
    }

    @Test
    void aSecretOnTheCommandLineIsRefusedAndNotRepeated() {
        String secret = RingSecret.create().text();

        Ran ran = join("127.0.0.1", "--secret", secret);

        assertThat(ran.exitCode()).isEqualTo(2);
        assertThat(ran.err()).contains("takes a file").doesNotContain(secret);
    }

    @Test
    void aBadSecretNamesItsFileAndTheCure() throws IOException {
        Path bad = Files.writeString(directory.resolve("bad"), "hunter2\n");

        Ran ran = join("127.0.0.1", "--secret-file", bad.toString());

        assertThat(ran.exitCode()).isEqualTo(1);
        assertThat(ran.err())
                .contains(bad + ":1", "64 hex digits", "ringpull secret")
                .doesNotContain("hunter2");
    }

    @Test
    void nothingIsChangedIfNoSeedWillDo() throws IOException {
        int port;
        try (ServerSocket gone = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            port = gone.getLocalPort();
        }
        Path secret = Files.writeString(
                directory.resolve("ring.secret"), RingSecret.create().text());

        Ran ran = join("127.0.0.1:" + port, "--secret-file", secret.toString());

        assertThat(ran.exitCode()).isEqualTo(1);
        assertThat(ran.out())
                .contains(
                        "seed 127.0.0.1:" + port + " does not answer",
                        "run \"ringpull join\" there first",
                        "to begin a ring, run this command first on");
        assertThat(ran.err()).contains("nothing was changed");
        assertThat(directory.resolve("ringpull.toml")).doesNotExist();
        assertThat(directory.resolve("secret")).doesNotExist();
    }

    @Test
    void aFileThatOnlyAPersonShouldChangeNeedsAction() throws IOException {
        Files.writeString(directory.resolve("ringpull.toml"), "ring = {weight = 2}\n");
        Path secret = Files.writeString(
                directory.resolve("ring.secret"), RingSecret.create().text());

        Ran ran = join("127.0.0.1", "--secret-file", secret.toString());

        assertThat(ran.exitCode()).isEqualTo(3);
        assertThat(ran.out())
                .contains("action needed: ", "run this command again", "    [ring]", "    seeds = [\"127.0.0.1\"]");
    }

    private Ran join(String... arguments) {
        List<String> all = new ArrayList<>(List.of("join", "--config", directory + "/ringpull.toml"));
        all.addAll(List.of(arguments));
        return Ran.of(all.toArray(String[]::new));
    }
}
