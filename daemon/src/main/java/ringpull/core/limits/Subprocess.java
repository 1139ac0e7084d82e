package ringpull.core.limits;

import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.stream.Stream;

/** Runs a program that ends soon and prints little. */
public final class Subprocess {
    private Subprocess() {}

    /** @param errors the beginning of the standard error; empty after a success */
    public record Result(int exitCode, String output, String errors) {}

    /** Finds a program on the PATH. Like Docker and Go, this takes nothing from a relative directory. */
    public static Optional<Path> find(String name, Map<String, String> environment) {
        return Stream.of(environment.getOrDefault("PATH", "").split(":", -1))
                .map(directory -> Path.of(directory, name))
                .filter(file -> file.isAbsolute() && Files.isRegularFile(file) && Files.isExecutable(file))
                .findFirst();
    }

    /**
     * Kills the program and its children if it exceeds a limit.
     *
     * @param environment all of the program's variables
     */
    public static Result run(
            List<String> command, Map<String, String> environment, String input, int outputBytesMax, Duration timeout)
            throws IOException {
        ProcessBuilder builder = new ProcessBuilder(command);
        if (!environment.equals(System.getenv())) { // a copy would corrupt values that are not in the locale's encoding
            builder.environment().clear();
            builder.environment().putAll(environment);
        }
        Process process = builder.start();
        try {
            return Tasks.within(
                            timeout, inBackground(() -> exchange(process, input, outputBytesMax)), Tasks::asIOException)
                    .orElseThrow(() -> new IOException("no answer within " + timeout.toSeconds() + " s"));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted");
        } finally {
            if (process.isAlive()) {
                List<ProcessHandle> children = process.descendants().toList();
                process.toHandle().destroyForcibly();
                children.forEach(ProcessHandle::destroyForcibly);
            }
        }
    }

    /** A read from a pipe cannot be interrupted, so it must not keep the command alive. */
    private static <T> Future<T> inBackground(Callable<T> work) {
        FutureTask<T> task = new FutureTask<>(work);
        Thread.ofPlatform().daemon().name("subprocess").start(task);
        return task;
    }

    private static Result exchange(Process process, String input, int bytesMax)
            throws IOException, InterruptedException, ExecutionException {
        Future<String> errors = inBackground(() -> {
            try (InputStream in = process.getErrorStream()) {
                String start = new String(in.readNBytes(bytesMax), StandardCharsets.UTF_8);
                in.transferTo(OutputStream.nullOutputStream());
                return start;
            }
        });
        try (OutputStream request = process.getOutputStream()) {
            request.write(input.getBytes(StandardCharsets.UTF_8));
        } catch (IOException e) {
            // The program has ended without reading its input.
        }
        byte[] output = process.getInputStream().readNBytes(bytesMax + 1);
        if (output.length > bytesMax) {
            throw new IOException("its output exceeds " + (bytesMax >> 10) + " KiB");
        }
        int exitCode = process.waitFor();
        // After a success, an agent that the program has started may keep the standard error open.
        return new Result(exitCode, new String(output, StandardCharsets.UTF_8), exitCode == 0 ? "" : errors.get());
    }
}
