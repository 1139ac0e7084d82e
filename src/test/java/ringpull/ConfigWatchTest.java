package ringpull;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.core.config.ConfigFile;

class ConfigWatchTest {
    private static final String TEXT = """
        [hub]
        networks = ["10.0.0.0/8"]
        [[registry]]
        name = "registry.example"
        username = "me"
        password = "one"
        """;

    @TempDir
    Path directory;

    @Test
    void onlyAChangedSettingIsAProblem() throws Exception {
        Path file = Files.writeString(directory.resolve("ringpull.toml"), TEXT);
        ConfigWatch watch = new ConfigWatch(file, ConfigFile.load(file), false);
        assertThat(watch.problems()).isEmpty();

        Files.writeString(file, "# a comment\n" + TEXT);
        assertThat(watch.problems()).isEmpty();

        Files.writeString(file, "# a comment\n" + TEXT.replace("one", "two"));
        assertThat(watch.problems()).singleElement().asString().contains(file + " was edited");

        Files.writeString(file, TEXT.replace("username", "usrname"));
        assertThat(watch.problems()).singleElement().asString().contains("will not start");

        Files.delete(file);
        assertThat(watch.problems()).singleElement().asString().contains("will not start");

        Files.writeString(file, TEXT);
        assertThat(watch.problems()).isEmpty();
    }

    @Test
    void aDaemonThatStartedWithoutAFileNoticesANewOne() throws IOException {
        Path file = directory.resolve("ringpull.toml");
        ConfigWatch watch = new ConfigWatch(file, ConfigFile.defaults(), true);
        assertThat(watch.problems()).isEmpty();

        Files.writeString(file, TEXT);
        assertThat(watch.problems()).hasSize(1);
    }
}
