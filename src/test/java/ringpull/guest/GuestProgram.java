package ringpull.guest;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;

/** Runs a program of {@link Scenarios} in a guest. */
public final class GuestProgram {
    private GuestProgram() {}

    /**
     * Runs the {@code main} of a class there, as root, with this JVM's class path; it runs {@link Scenarios}. Skips the test,
     * and says why in one line, if the launcher cannot run.
     *
     * @return a test for each scenario
     */
    public static Stream<DynamicTest> run(Class<?> program, Duration ceiling) throws IOException, InterruptedException {
        return run(program, selected(), ceiling);
    }

    /** Runs only the scenarios whose names contain this text. */
    public static Stream<DynamicTest> run(Class<?> program, String only, Duration ceiling)
            throws IOException, InterruptedException {
        return run(program, Guest.Kernel.USER_MODE, only, ceiling);
    }

    private static String selected() {
        return System.getenv().getOrDefault(Scenarios.ONLY, "");
    }

    /** The same on Debian's kernel, with all that systemd wants, interpreted: some ten times slower. */
    public static Stream<DynamicTest> runOnStockKernel(Class<?> program, Duration ceiling)
            throws IOException, InterruptedException {
        return run(program, Guest.Kernel.STOCK, selected(), ceiling);
    }

    private static Stream<DynamicTest> run(Class<?> program, Guest.Kernel kernel, String only, Duration ceiling)
            throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(Guest.launcher(kernel, ceiling.plusMinutes(1)));
        if (kernel == Guest.Kernel.STOCK) {
            // systemd makes the kernel patch its own code. In QEMU before 8.1, a second CPU can miss that, and panic.
            command.addAll(List.of("-c", "1"));
        }
        command.addAll(List.of("-e", "RINGPULL_TEST_SCALE", "--"));
        // A program that hangs prints its threads' stacks. If the output has none, the guest's kernel has hung.
        command.addAll(List.of("timeout", "--signal=QUIT", "--kill-after=20", Long.toString(ceiling.toSeconds())));
        // A guest is slow at starting Java, and at compiling: so for each that is started in it.
        command.addAll(List.of(
                "env", Scenarios.ONLY + "=" + only, "JAVA_TOOL_OPTIONS=-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"));
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        command.add("-Xmx768m");
        command.addAll(List.of("--enable-native-access=ALL-UNNAMED", "-Djava.io.tmpdir=/run"));
        command.add("-Dringpull.root="
                + Path.of(System.getProperty("ringpull.root", ".")).toAbsolutePath());
        command.addAll(Guest.daemonFlags());
        command.addAll(List.of("-cp", System.getProperty("java.class.path"), program.getName()));
        Path output = Files.createTempFile("guest", ".log");
        try {
            Process process = new ProcessBuilder(command)
                    .redirectErrorStream(true)
                    .redirectOutput(output.toFile())
                    .start();
            try {
                process.waitFor();
            } finally {
                process.destroyForcibly();
            }
            return tests(new String(Files.readAllBytes(output), StandardCharsets.UTF_8), process.exitValue());
        } finally {
            Files.delete(output);
        }
    }

    private static Stream<DynamicTest> tests(String output, int status) {
        List<Scenarios.Outcome> outcomes = Scenarios.parse(output);
        if (status != 0 || outcomes.isEmpty()) {
            outcomes.add(new Scenarios.Outcome("the guest ran to its end", "exit status " + status + ":\n" + output));
        }
        return outcomes.stream()
                .map(outcome -> DynamicTest.dynamicTest(outcome.name(), () -> {
                    if (!outcome.failure().isEmpty()) {
                        throw new AssertionError(outcome.failure());
                    }
                }));
    }
}
