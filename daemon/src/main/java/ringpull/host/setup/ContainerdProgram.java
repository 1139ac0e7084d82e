package ringpull.host.setup;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.tomlj.Toml;
import org.tomlj.TomlParseResult;
import ringpull.core.limits.Subprocess;

/**
 * The installed containerd binary. Only it knows how the configuration files combine: 1.x takes a plugin's entire table
 * from the last file that has one, and 2.x merges them.
 *
 * @param version such as {@code 1.6.20}; empty if unknown
 */
record ContainerdProgram(Path path, String version) {
    private static final Pattern VERSION = Pattern.compile("\\bv?(\\d+\\.\\d+\\.\\d+)");
    private static final long SECONDS_MAX = 30;

    /** Finds the binary on the PATH, or in the usual directories. */
    static Optional<Path> find() {
        String path = Optional.ofNullable(System.getenv("PATH")).orElse("") + ":/usr/local/bin:/usr/bin";
        return Stream.of(path.split(":"))
                .filter(directory -> !directory.isEmpty())
                .map(directory -> Path.of(directory, "containerd"))
                .filter(Files::isRegularFile)
                .filter(Files::isExecutable)
                .findFirst();
    }

    static ContainerdProgram at(Path path) throws IOException {
        Matcher version = VERSION.matcher(output(List.of(path.toString(), "--version")));
        return new ContainerdProgram(path, version.find() ? version.group(1) : "");
    }

    /** Returns whether the version is at least {@code major.minor}. */
    boolean isFrom(int major, int minor) {
        String[] numbers = (version.isEmpty() ? "2.0" : version).split("\\.", -1);
        int own = Integer.parseInt(numbers[0]);
        return own > major || (own == major && Integer.parseInt(numbers[1]) >= minor);
    }

    /**
     * Returns the effective configuration for this file, from {@code containerd config dump}.
     *
     * @throws IOException with containerd's message, if it rejects the file
     */
    TomlParseResult effective(Path config) throws IOException {
        return Toml.parse(output(List.of(path.toString(), "--config", config.toString(), "config", "dump")));
    }

    private static String output(List<String> command) throws IOException {
        Subprocess.Result result =
                Subprocess.run(command, System.getenv(), "", 16 << 20, Duration.ofSeconds(SECONDS_MAX));
        if (result.exitCode() != 0) {
            throw new IOException(result.errors()
                    .strip()
                    .lines()
                    .reduce("it exited with code " + result.exitCode(), (_, last) -> last));
        }
        return result.output();
    }
}
