package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.NamesTest.assertEnds;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.cli.Ran;
import ringpull.core.config.Config;
import ringpull.core.tls.TestCertificates;
import ringpull.demo.NodeConfig;

/** {@code daemon --check}, and the same check in {@code reload}. */
class StartCheckTest extends LocalRingFixture {
    @Override
    LocalRing make(Path directory) throws IOException {
        return LocalRing.withSecret(directory);
    }

    private static Ran check(Path file) {
        return Ran.of("daemon", "--check", "--config=" + file);
    }

    private List<Path> files() throws IOException {
        try (Stream<Path> all = Files.walk(temp)) {
            return all.sorted().toList();
        }
    }

    @Test
    void aCheckCreatesNothing() throws Exception {
        NodeConfig config = ring.config("new");
        Files.createDirectories(config.directory());
        Path file = LocalNode.write(config);
        List<Path> before = files();

        assertEnds(check(file), 0, file + " is valid");

        assertThat(files()).isEqualTo(before);
    }

    @Test
    void thePortsOfTheRunningDaemonCountAsFree() throws Exception {
        LocalNode node = ring.grow(1).getFirst();

        assertEnds(check(LocalNode.write(node.config().mirrorPort(node.mirror().getPort()))), 0, "is valid");

        node.pull(ring.blob(100));
    }

    @Test
    void whatWouldFailTheStartFailsTheCheckAndTheReload() throws Exception {
        LocalNode node = ring.grow(1).getFirst();
        Path file = node.config().directory().resolve("ringpull.toml");
        String good = Files.readString(file);
        Path text = Files.writeString(temp.resolve("text"), "no secret");
        try (ServerSocket other = new ServerSocket(0, 0, InetAddress.getLoopbackAddress())) {
            Map<String, String> bad = Map.of(
                    "[mirror] port",
                    good.replace("[mirror]\nport = 0", "[mirror]\nport = " + other.getLocalPort()),
                    "[metrics] address",
                    good.replace("[metrics]", "[metrics]\naddress = '192.0.2.1'"),
                    "[peer] address",
                    good.replaceFirst("address = '.*'", "address = 'no-such-interface'"),
                    "[peer] secret_file",
                    good.replaceFirst("secret_file = .*", "secret_file = '" + text + "'"),
                    "[peer] revoked",
                    good.replace("[peer]", "[peer]\nrevoked = '" + text + "'"),
                    "[node] state",
                    good.replaceFirst("state = .*", "state = '" + text + "/state'"),
                    "none.pem",
                    good + "\n[[registry]]\nname = 'other.test'\nca = '" + temp + "/none.pem'",
                    "quota?",
                    good.replace("quota", "qouta"));

            for (Map.Entry<String, String> edit : bad.entrySet()) {
                Files.writeString(file, edit.getValue());

                assertEnds(check(file), 1, edit.getKey());
                assertEnds(node.run("reload"), 1, "nothing has changed", edit.getKey());
            }
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"blobs", "blobs/sha256", "pins", "published"})
    void aFileInPlaceOfAFolderOfTheStoreFailsTheCheck(String folder) throws Exception {
        NodeConfig config = ring.config("new");
        Path file = config.directory().resolve("state").resolve(folder);
        Files.createDirectories(file.resolveSibling(""));
        Files.createFile(file);

        assertEnds(check(LocalNode.write(config)), 1, file + " is not a directory");
    }

    @Test
    void aCertificateOfAnotherRingFailsTheCheck() throws Exception {
        Config.Tls files = TestCertificates.in(temp).member("other", "a", Instant.now());
        NodeConfig config = NodeConfig.first(Files.createDirectory(temp.resolve("a")), "a", List.of())
                .certificates(files.cert(), files.key(), files.ca());

        assertEnds(check(LocalNode.write(config)), 1, "[ring] cluster");
    }
}
