package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import ringpull.cli.Ran;
import ringpull.core.config.Config;
import ringpull.demo.Programs;

/** Runs {@code pull --squashfs} through the socket for ordinary users. */
abstract class SquashfsFixture extends LocalRingFixture {
    static final String USERS = "[users]\ngroups = ['*']\nshare = '100 %'\n";

    @Override
    LocalRing make(Path directory) throws IOException {
        return LocalRing.withSecret(directory);
    }

    /** Has no other file than {@link #file}. */
    Path folder() throws IOException {
        return Files.createDirectories(temp.resolve("out"));
    }

    Path file() throws IOException {
        return folder().resolve("image.sqsh");
    }

    Ran pull(LocalNode node, String name) throws IOException {
        return Ran.pull(
                Config.Users.socket(node.socket()),
                Map.of("HOME", temp.toString()),
                "--json",
                "--squashfs=" + file(),
                name);
    }

    void build(LocalNode node, String name) throws IOException {
        Ran ran = pull(node, name);
        assertThat(ran.exitCode()).as(ran.toString()).isZero();
        assertThat(ran.json().at("/squashfs/size_bytes").asLong()).isEqualTo(Files.size(file()));
    }

    Programs.Outcome run(Object... command) throws IOException, InterruptedException {
        List<String> words = new ArrayList<>();
        List.of(command).forEach(word -> words.add(word.toString()));
        return Programs.run(temp.resolve("output"), Duration.ofMinutes(3), words);
    }

    String output(Object... command) throws IOException, InterruptedException {
        Programs.Outcome outcome = run(command);
        assertThat(outcome.exit()).as(outcome.output()).isZero();
        return outcome.output();
    }

    /** Extracts the file into a new folder. */
    Path extract(Path image) throws IOException, InterruptedException {
        Path folder = Files.createTempDirectory(temp, "tree").resolve("root");
        output("unsquashfs", "-no-progress", "-processors", "1", "-d", folder, image);
        return folder;
    }
}
