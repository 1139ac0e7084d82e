package ringpull.demo;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/** Helpers to find, run and stop external programs. */
public final class Programs {
    private static final int TAIL_LINES = 20;
    private static final Duration KILL_WAIT = Duration.ofSeconds(10);

    private Programs() {}

    /** The exit code and combined output of a finished program. */
    public record Outcome(int exit, String output) {}

    /** Searches for a program on the PATH and in the standard system directories. */
    public static Optional<Path> find(String name) {
        String path = Optional.ofNullable(System.getenv("PATH")).orElse("") + ":/usr/bin:/usr/sbin:/bin:/sbin";
        return Stream.of(path.split(":"))
                .filter(directory -> !directory.isEmpty())
                .map(directory -> Path.of(directory, name))
                .filter(Files::isExecutable)
                .findFirst();
    }

    /** Whether this process runs as root. */
    public static boolean isRoot() {
        return "root".equals(System.getProperty("user.name"));
    }

    /**
     * Runs a program to completion. Its stdout and stderr go to one file, so that it cannot block on a full pipe.
     *
     * @throws IOException if the program cannot be started, or is still running after {@code ceiling}, in which case it
     *     is killed
     */
    public static Outcome run(Path outputFile, Duration ceiling, List<String> command)
            throws IOException, InterruptedException {
        Process process = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(outputFile.toFile())
                .start();
        try {
            if (!process.waitFor(ceiling.toMillis(), TimeUnit.MILLISECONDS)) {
                throw new IOException(
                        command.getFirst() + " did not end within " + ceiling.toSeconds() + " s:\n" + tail(outputFile));
            }
            return new Outcome(process.exitValue(), new String(Files.readAllBytes(outputFile), StandardCharsets.UTF_8));
        } finally {
            process.destroyForcibly();
        }
    }

    /** Sends SIGTERM, then SIGKILL after {@code grace}, or immediately if the calling thread is interrupted. */
    static void end(Process process, Duration grace) {
        process.destroy();
        try {
            if (!process.waitFor(grace.toMillis(), TimeUnit.MILLISECONDS)) {
                process.destroyForcibly().waitFor(KILL_WAIT.toMillis(), TimeUnit.MILLISECONDS);
            }
        } catch (InterruptedException e) {
            process.destroyForcibly();
            Thread.currentThread().interrupt();
        }
    }

    /** Returns the last lines of a log, for use in an error message. */
    static String tail(Path log) {
        try {
            List<String> lines = Files.exists(log) ? Files.readAllLines(log) : List.of();
            return String.join("\n", lines.subList(Math.max(0, lines.size() - TAIL_LINES), lines.size()));
        } catch (IOException e) {
            return "(" + log + " cannot be read: " + e.getMessage() + ")";
        }
    }
}
