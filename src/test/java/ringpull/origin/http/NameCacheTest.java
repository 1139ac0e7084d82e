package ringpull.origin.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.EndToEnd;
import ringpull.transport.Await;

@EndToEnd
class NameCacheTest {
    private static final String HOSTS = "jdk.net.hosts.file";

    /** In a JVM of its own, which has looked up no name yet and asks no name server. */
    @Test
    void aNameThatResolvesAgainIsFoundSoon(@TempDir Path folder) throws IOException, InterruptedException {
        Process process = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-D" + HOSTS + "=" + Files.createFile(folder.resolve("hosts")),
                        "-cp",
                        System.getProperty("java.class.path"),
                        Outage.class.getName())
                .redirectErrorStream(true)
                .start();

        String output = new String(process.getInputStream().readAllBytes(), UTF_8);

        assertThat(process.waitFor()).as(output).isZero();
    }

    static final class Outage {
        private Outage() {}

        public static void main(String[] arguments) throws IOException, InterruptedException {
            NameCache.forgetFailuresSoon();
            if (resolves()) {
                throw new AssertionError("the name is known too early");
            }
            Files.writeString(Path.of(System.getProperty(HOSTS)), "127.0.0.1 registry.test\n");
            Await.until("the name resolves", Duration.ofSeconds(7), Outage::resolves);
        }

        private static boolean resolves() {
            try {
                return InetAddress.getAllByName("registry.test").length > 0;
            } catch (UnknownHostException e) {
                return false;
            }
        }
    }
}
