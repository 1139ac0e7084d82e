package ringpull.bench;

import java.io.IOException;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import ringpull.demo.NodeProcess;

/** One run of a scenario: its directory, its options and its start time. */
final class Run {
    static final String JAVA =
            Path.of(System.getProperty("java.home"), "bin", "java").toString();

    /** The program that starts a virtual machine. {@code bench/run} sets it for the scenarios that need one. */
    static final String VM = System.getenv("RINGPULL_TEST_VM");

    private static final Duration WAIT = Duration.ofMinutes(2);
    private static final long POLL_MILLIS = 20;

    private final Path directory;
    private final List<String> options;
    private final long startNanos = System.nanoTime();

    /** @param directory an empty, temporary directory. Its path must be short, because it holds Unix sockets */
    Run(Path directory, String... options) {
        this.directory = directory;
        this.options = Arrays.asList(options);
    }

    Path directory() {
        return directory;
    }

    /** Returns a run with the same options in a new folder, for a part whose files would collide with the others. */
    Run within(String name) throws IOException {
        return new Run(Files.createDirectory(file(name)), options.toArray(String[]::new));
    }

    Path file(String name) {
        return directory.resolve(name);
    }

    boolean has(String option) {
        return options.contains(option);
    }

    /** Returns the argument that follows the scenario's name, unless it is an option. */
    Optional<String> argument() {
        return options.stream().skip(1).findFirst().filter(word -> !word.startsWith("--"));
    }

    /** Returns the value of a numeric option, or the default. */
    long number(String option, long otherwise) throws IOException {
        int at = options.indexOf(option);
        if (at < 0) {
            return otherwise;
        }
        try {
            return Long.parseLong(options.get(at + 1));
        } catch (NumberFormatException | ArrayIndexOutOfBoundsException e) {
            throw new IOException(option + " takes a number", e);
        }
    }

    /** Returns the numbers that an option lists with commas, or the default. */
    List<Long> numbers(String option, long otherwise) throws IOException {
        try {
            return Arrays.stream(text(option, String.valueOf(otherwise)).split(",", -1))
                    .map(Long::valueOf)
                    .toList();
        } catch (NumberFormatException e) {
            throw new IOException(option + " takes numbers with commas between them", e);
        }
    }

    /** Returns the value of an option, or the default. */
    String text(String option, String otherwise) throws IOException {
        int at = options.indexOf(option);
        if (at < 0) {
            return otherwise;
        }
        if (at + 1 == options.size()) {
            throw new IOException(option + " takes a value");
        }
        return options.get(at + 1);
    }

    /** Returns the values that an option lists with commas, or all without the option. */
    List<String> choice(String option, List<String> all) throws IOException {
        List<String> chosen = List.of(text(option, String.join(",", all)).split(",", -1));
        if (!all.containsAll(chosen)) {
            throw new IOException(option + " takes one or more of " + String.join(",", all));
        }
        return all.stream().filter(chosen::contains).toList();
    }

    /** Returns the bytes of an option such as {@code 1TiB}, {@code 10GiB}, {@code 256MiB} or {@code 1000}. */
    long size(String option, String otherwise) throws IOException {
        String text = text(option, otherwise);
        for (String[] unit : new String[][] {{"TiB", "40"}, {"GiB", "30"}, {"MiB", "20"}, {"KiB", "10"}}) {
            if (text.endsWith(unit[0])) {
                return withoutUnit(text, unit[0]) << Integer.parseInt(unit[1]);
            }
        }
        return withoutUnit(text, "");
    }

    /** Returns the Mbit/s of an option such as {@code 200mbit} or {@code 25gbit}. */
    long mbit(String option, String otherwise) throws IOException {
        String text = text(option, otherwise);
        return text.endsWith("gbit") ? withoutUnit(text, "gbit") * 1_000 : withoutUnit(text, "mbit");
    }

    private static long withoutUnit(String text, String unit) throws IOException {
        try {
            return Long.parseLong(text.substring(0, text.length() - unit.length()));
        } catch (NumberFormatException | IndexOutOfBoundsException e) {
            throw new IOException("not a size or a rate: " + text, e);
        }
    }

    /** Returns {@code --rounds} rounds or the default number, or fewer if the run would last longer than {@code end}. */
    Rounds rounds(int otherwise, Duration end) throws IOException {
        return new Rounds((int) number("--rounds", otherwise), startNanos + end.toNanos());
    }

    /** Starts a program that writes to the run's log. */
    Process start(String... command) throws IOException {
        return new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(ProcessBuilder.Redirect.appendTo(log().toFile()))
                .start();
    }

    /** Runs a program and returns its duration. Throws if it fails. */
    double seconds(String... command) throws IOException, InterruptedException {
        long start = System.nanoTime();
        int exit = start(command).waitFor();
        double elapsed = Measure.secondsSince(start);
        if (exit != 0) {
            throw new IOException(String.join(" ", command) + " ended with " + exit + ": " + Files.readString(log()));
        }
        return elapsed;
    }

    /** Runs a measuring program and returns the last line of its output. Prints the other lines. */
    String measured(List<String> command) throws IOException, InterruptedException {
        Process process =
                new ProcessBuilder(command).redirectError(log().toFile()).start();
        List<String> lines;
        try (var out = process.inputReader()) {
            lines = out.lines().toList();
        }
        if (process.waitFor() != 0 || lines.isEmpty()) {
            throw new IOException(String.join("\n", lines) + "\n" + Files.readString(log()));
        }
        lines.subList(0, lines.size() - 1).forEach(System.out::println);
        return lines.getLast();
    }

    /** Polls until the condition holds, for at most two minutes. */
    void await(String what, NodeProcess.Condition condition) throws IOException, InterruptedException {
        long start = System.nanoTime();
        while (!condition.holds()) {
            if (Measure.secondsSince(start) > WAIT.toSeconds()) {
                throw new IOException("timed out waiting for " + what + ": " + Files.readString(log()));
            }
            Thread.sleep(POLL_MILLIS);
        }
    }

    /** Waits for the work that follows a pull, and until all children have ended, so that their CPU time is counted. */
    void awaitIdle(Iterable<Long> processes) throws IOException, InterruptedException {
        for (long pid : processes) {
            await("process " + pid + " to be idle", () -> {
                double before = Measure.cpuSeconds(pid);
                Thread.sleep(100);
                return Measure.cpuSeconds(pid) - before < 0.015
                        && ProcessHandle.of(pid)
                                .orElseThrow()
                                .children()
                                .findAny()
                                .isEmpty();
            });
        }
    }

    /** Returns the file with the output of all started programs. */
    Path log() {
        return file("programs.log");
    }

    static int freePort() throws IOException {
        try (ServerSocket socket = new ServerSocket(0)) {
            return socket.getLocalPort();
        }
    }
}
