package ringpull.guest;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import ringpull.demo.Programs;

/** A temporary virtual machine with this machine's files. {@code src/test/lab/vm-run} starts it, or the program in {@code RINGPULL_TEST_VM}. */
final class Guest {
    private static final Path ROOT =
            Path.of(System.getProperty("ringpull.root", ".")).toAbsolutePath().normalize();
    private static final Path LIBRARIES = ROOT.resolve(Path.of("daemon/target/native", System.getProperty("os.arch")));
    private static final Duration CEILING = Duration.ofMinutes(45);

    private static final String NETWORK = """
        modprobe -a dummy rdma_rxe siw rdma_ucm ib_uverbs || true
        ip link add d0 type dummy
        for i in 1 2 3; do ip addr add 10.8.0.$i/24 dev d0; ip addr add fd00:8::$i/64 dev d0 nodad; done
        ip link set lo up
        ip link set d0 mtu 9000 up
        export RINGPULL_TEST_RDMA=10.8.0
        # A guest is slow at compiling, and at giving memory that was not used before: so for each Java in it.
        export JAVA_TOOL_OPTIONS='-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Xmn16m'
        mkdir -p /run/tmp
        """;

    /** One Soft-RoCE device with three addresses. What goes from one to the other takes no route. */
    static final String SOFT_ROCE = NETWORK + "rdma link add rxe0 type rxe netdev d0\n";

    /** The exit code of a guest whose kernel lacks soft iWARP, as Debian's does. */
    private static final int NO_IWARP = 77;

    /** One soft iWARP device with three addresses, between which packets take the kernel's routes. */
    static final String SOFT_IWARP =
            NETWORK + "modprobe siw || exit " + NO_IWARP + "\nrdma link add siw0 type siw netdev d0\n";

    /** A warning from {@code rxe_completer} explains wrong bytes: Soft-RoCE has reported a failed READ as a success. */
    private static final String KERNEL_WARNINGS = "trap '[ $? = 0 ] || dmesg | grep WARNING: || true' EXIT\n";

    private final Path log;
    private final Kernel kernel;

    /** The kernel to ask the launcher for. The project's own launcher has only Debian's. */
    enum Kernel {
        /** User-Mode Linux, which runs code at full speed without hardware virtualization. */
        USER_MODE("uml"),

        /** Debian's kernel in QEMU, which is about ten times slower without KVM. */
        STOCK("tcg");

        private final String name;

        Kernel(String name) {
            this.name = name;
        }
    }

    Guest(Path log, Kernel kernel) {
        this.log = log;
        this.kernel = kernel;
    }

    /** Skips the test if libdisni was not built. */
    static void assumeRdma() {
        assume(Files.exists(LIBRARIES.resolve("libdisni.so")), "libdisni was not built");
    }

    /** Returns the launcher with its options, or skips the test if the launcher cannot run here. */
    static List<String> launcher(Kernel kernel, Duration timeout) {
        String named = System.getenv().getOrDefault("RINGPULL_TEST_VM", "");
        if (named.isEmpty() || kernel == Kernel.STOCK) {
            assume(Programs.find("qemu-system-x86_64").isPresent(), "QEMU is missing (Debian: qemu-system-x86)");
            assume(Programs.isRoot(), "only root can share this machine's files with QEMU");
        }
        String program = named.isEmpty() ? ROOT.resolve("src/test/lab/vm-run").toString() : named;
        return List.of(program, "-a", kernel.name, "-m", "3072", "-t", Long.toString(timeout.toSeconds()));
    }

    private static void assume(boolean condition, String otherwise) {
        if (!condition) {
            System.out.println("a test in a virtual machine does not run: " + otherwise);
        }
        assumeTrue(condition, otherwise);
    }

    /** Runs a script in the guest. */
    Programs.Outcome run(String script) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(launcher(kernel, CEILING.minusMinutes(1)));
        for (String variable : List.of("RINGPULL_TEST_SCALE", "CI")) {
            if (System.getenv(variable) != null) {
                command.addAll(List.of("-e", variable));
            }
        }
        command.addAll(List.of("--", "bash", "-c", "set -e\n" + KERNEL_WARNINGS + script));
        Programs.Outcome outcome = Programs.run(log, CEILING, command);
        assume(outcome.exit() != NO_IWARP, "the guest's kernel has no soft iWARP");
        return outcome;
    }

    /** Has the daemons that a JVM in a guest starts begin as fast as those that this one starts. */
    static List<String> daemonFlags() {
        return Stream.of("ringpull.daemon.jar", "ringpull.daemon.cache")
                .filter(name -> System.getProperty(name) != null)
                .map(name -> "-D" + name + "=" + System.getProperty(name))
                .toList();
    }

    /** The command line of a JVM with these flags and these tests' classes. */
    static String java(String flags, String main, String... arguments) {
        return String.join(
                " ",
                System.getProperty("java.home") + "/bin/java",
                "-Xmx700m -ea -da:org.tomlj...",
                flags,
                "--enable-native-access=ALL-UNNAMED --add-opens=java.base/sun.nio.ch=ALL-UNNAMED",
                "-Djava.io.tmpdir=/run/tmp",
                "-Djava.library.path=" + LIBRARIES,
                "-Dringpull.root=" + ROOT,
                String.join(" ", daemonFlags()),
                "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
                "-cp",
                System.getProperty("java.class.path"),
                main,
                String.join(" ", Arrays.asList(arguments)));
    }
}
