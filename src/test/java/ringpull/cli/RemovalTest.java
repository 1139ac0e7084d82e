package ringpull.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The script that runs when the package is removed. */
class RemovalTest {
    @Test
    void undoesTheSetupOfEveryClient() throws IOException {
        Path root = Path.of(System.getProperty("ringpull.root", "."));
        String loop = Files.readAllLines(root.resolve("packaging/preremove")).stream()
                .filter(line -> line.startsWith("for client in "))
                .findAny()
                .orElseThrow();
        List<String> clients = Ran.of("setup", "--help")
                .out()
                .lines()
                .dropWhile(line -> !line.startsWith("Commands"))
                .filter(line -> line.matches(" {2}[a-z]+ {2,}[A-Z].*"))
                .map(line -> line.strip().split(" ", 2)[0])
                .toList();

        assertThat(clients).contains("podman");
        assertThat(loop.split("[ ;]")).containsAll(clients);
    }
}
