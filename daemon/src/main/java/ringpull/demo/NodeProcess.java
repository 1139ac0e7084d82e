package ringpull.demo;

import java.io.IOException;
import java.net.URI;
import java.net.URISyntaxException;
import java.net.URL;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.CodeSource;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A Ringpull daemon that runs as a child process, with its configuration, state, socket and log in one directory. Its
 * addresses are read from its {@code ready:} line, so any port may be configured as 0. Thread-safe.
 */
public final class NodeProcess implements AutoCloseable {
    /** The launcher's JVM flags, which a test checks. They bound the daemon's memory and make it exit when it runs out. */
    private static final List<String> JVM_FLAGS = List.of(
            "-XX:+UseSerialGC",
            "-XX:+UnlockDiagnosticVMOptions",
            "-XX:ArchiveRelocationMode=0",
            "-XX:-AOTAdapterCaching",
            "-XX:CICompilerCount=2",
            "-Xms32m",
            "-Xmn8m",
            "-XX:-ShrinkHeapInSteps",
            "-XX:MinHeapFreeRatio=30",
            "-XX:MaxHeapFreeRatio=40",
            "-XX:TrimNativeHeapInterval=30000",
            "-XX:AsyncDeflationInterval=10000",
            "-Dio.netty.jfr.enabled=false",
            "-Xmx1g",
            "-XX:MaxDirectMemorySize=256m",
            "-XX:ReservedCodeCacheSize=64m",
            "-XX:-UsePerfData",
            "-Dio.netty.leakDetection.level=disabled",
            "-XX:+ExitOnOutOfMemoryError");

    /** Used when native libraries do the CPU-intensive work. The launcher explains why. */
    private static final List<String> ONE_COMPILER = List.of("-XX:TieredStopAtLevel=1");

    private static final List<String> BOTH_COMPILERS = List.of(
            "-XX:Tier4InvocationThreshold=50000",
            "-XX:Tier4MinInvocationThreshold=6000",
            "-XX:Tier4CompileThreshold=150000",
            "-XX:Tier4BackEdgeThreshold=400000",
            "-XX:CompileCommand=quiet",
            "-XX:CompileCommand=CompileThresholdScaling,com.sun.crypto.provider.*::*,0.01");

    /** System property through which the launcher passes the path of the daemon's AOT cache. */
    private static final String CACHE_PROPERTY = "ringpull.daemon.cache";

    /**
     * System property that names the jar for daemons when this program runs from class files. An AOT cache works only
     * with jars.
     */
    private static final String JAR_PROPERTY = "ringpull.daemon.jar";

    private static final String MAIN = "ringpull.Main";
    private static final String READY = "ready: ";
    private static final Duration READY_WAIT = Duration.ofMinutes(3);
    private static final Duration STOP_GRACE = Duration.ofSeconds(30);

    /**
     * The flag for recording an AOT cache. The JVM writes the cache on exit, which takes seconds, or minutes on a busy
     * machine.
     */
    private static final String RECORDS = "-XX:AOTCacheOutput=";

    private static final Duration RECORD_GRACE = Duration.ofMinutes(10);
    private static final Duration METRICS_WAIT = Duration.ofSeconds(60);
    private static final long POLL_MILLIS = 20;

    private final NodeConfig config;
    private final Path log;
    private final Process process;
    private final Map<String, String> addresses;
    private final List<String> enter;
    private final Duration grace;
    private final HttpClient http = HttpClient.newBuilder()
            .version(HttpClient.Version.HTTP_1_1)
            .connectTimeout(METRICS_WAIT)
            .build();

    private NodeProcess(
            NodeConfig config,
            Path log,
            Process process,
            Map<String, String> addresses,
            List<String> enter,
            Duration grace) {
        this.config = config;
        this.log = log;
        this.process = process;
        this.addresses = addresses;
        this.enter = List.copyOf(enter);
        this.grace = grace;
    }

    /**
     * Starts a daemon and waits until it is ready. If the directory is that of a stopped daemon, its state is reused.
     *
     * @throws IOException with the tail of the log, if the daemon exits or is not ready within three minutes
     */
    public static NodeProcess start(NodeConfig config) throws IOException, InterruptedException {
        return start(config, List.of(), List.of());
    }

    /**
     * Like {@link #start(NodeConfig)}, with a command prefix and extra JVM flags.
     *
     * @param enter command prefix such as {@code ip netns exec NAME}; it must exec the daemon
     * @param jvmFlags flags that are appended to the default ones and can override them
     */
    public static NodeProcess start(NodeConfig config, List<String> enter, List<String> jvmFlags)
            throws IOException, InterruptedException {
        // Libraries extract native code into the temporary directory, and a killed JVM leaves it behind.
        Path temporary = Files.createDirectories(config.directory().resolve("tmp"));
        Path file = Files.writeString(config.directory().resolve("ringpull.toml"), config.toml());
        List<String> arguments = List.of("daemon", "--config", file.toString());
        Path log = config.directory().resolve("daemon.log");
        long before = Files.exists(log) ? Files.size(log) : 0;
        List<String> flags = new ArrayList<>(jvmFlags);
        flags.add("-Djava.io.tmpdir=" + temporary);
        Stream.of(System.getenv().getOrDefault("RINGPULL_JAVA_OPTS", "").split(" ", -1))
                .filter(flag -> !flag.isEmpty())
                .forEach(flags::add);
        List<String> command = new ArrayList<>(enter);
        command.addAll(command(flags, arguments));
        ProcessBuilder daemon = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(ProcessBuilder.Redirect.appendTo(log.toFile()));
        daemon.environment().put("MALLOC_ARENA_MAX", "2");
        Process process = daemon.start();
        try {
            Duration grace = jvmFlags.stream().anyMatch(flag -> flag.startsWith(RECORDS)) ? RECORD_GRACE : STOP_GRACE;
            return new NodeProcess(config, log, process, awaitReady(process, log, before), enter, grace);
        } catch (IOException | InterruptedException e) {
            process.destroyForcibly();
            throw e;
        }
    }

    /** Returns the command line that runs this program with the given arguments, on the same Java runtime. */
    public static List<String> command(List<String> arguments) throws IOException {
        return command(List.of(), arguments);
    }

    private static List<String> command(List<String> flags, List<String> arguments) throws IOException {
        List<String> command = new ArrayList<>();
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        command.addAll(JVM_FLAGS);
        @Nullable String named = System.getProperty(JAR_PROPERTY);
        Path jar = named == null ? jar() : Path.of(named);
        Path libraries = jar.resolveSibling(Path.of("native", System.getProperty("os.arch")));
        boolean complete = Stream.of("libringpull.so", "libamazonCorrettoCryptoProvider.so")
                .allMatch(library -> Files.exists(libraries.resolve(library)));
        command.addAll(complete ? ONE_COMPILER : BOTH_COMPILERS);
        command.addAll(flags);
        Optional.ofNullable(System.getProperty(CACHE_PROPERTY))
                .ifPresent(cache -> command.add("-XX:AOTCache=" + cache));
        // DiSNI loads libdisni from this path, and the native ciphers are loaded from it too.
        command.add("-Djava.library.path=" + libraries);
        if (Files.isRegularFile(jar)) {
            command.addAll(List.of("-jar", jar.toString()));
        } else {
            command.addAll(List.of(
                    "--enable-native-access=ALL-UNNAMED",
                    "--add-opens=java.base/sun.nio.ch=ALL-UNNAMED",
                    "-cp",
                    System.getProperty("java.class.path"),
                    MAIN));
        }
        command.addAll(arguments);
        return command;
    }

    /** Returns the jar or class directory from which this class was loaded. */
    private static Path jar() throws IOException {
        CodeSource source = NodeProcess.class.getProtectionDomain().getCodeSource();
        @Nullable URL location = source == null ? null : source.getLocation();
        if (location == null) {
            throw new IOException("the JVM does not report the location of this program, which happens with an AOT"
                    + " cache that was recorded in"
                    + " another directory: remove the files *.aot beside ringpull.jar, and run \"ringpull train\"");
        }
        try {
            return Path.of(location.toURI());
        } catch (URISyntaxException e) {
            throw new IOException("the location of this program is not a path: " + location, e);
        }
    }

    private static Map<String, String> awaitReady(Process process, Path log, long from)
            throws IOException, InterruptedException {
        long deadline = System.nanoTime() + READY_WAIT.toNanos();
        while (true) {
            boolean ended = process.waitFor(POLL_MILLIS, TimeUnit.MILLISECONDS);
            Optional<Map<String, String>> ready = parseReady(tailFrom(log, from));
            if (ready.isPresent()) {
                return ready.get();
            }
            if (ended) {
                throw new IOException(
                        "the daemon ended with exit code " + process.exitValue() + ":\n" + Programs.tail(log));
            }
            if (System.nanoTime() > deadline) {
                throw new IOException(
                        "the daemon was not ready within " + READY_WAIT.toSeconds() + " s:\n" + Programs.tail(log));
            }
        }
    }

    private static String tailFrom(Path log, long from) throws IOException {
        byte[] bytes = Files.readAllBytes(log);
        return new String(bytes, (int) from, bytes.length - (int) from, StandardCharsets.UTF_8);
    }

    /** Parses the {@code key=value} pairs of the {@code ready:} line. Returns empty until that line is complete. */
    public static Optional<Map<String, String>> parseReady(String log) {
        int start = log.indexOf(READY);
        int end = start < 0 ? -1 : log.indexOf('\n', start);
        if (end < 0) {
            return Optional.empty();
        }
        Map<String, String> addresses = new HashMap<>();
        for (String word : log.substring(start + READY.length(), end).trim().split("\\s+", -1)) {
            int equals = word.indexOf('=');
            if (equals > 0) {
                addresses.put(word.substring(0, equals), word.substring(equals + 1));
            }
        }
        return Optional.of(addresses);
    }

    private String address(String name) {
        @Nullable String address = addresses.get(name);
        if (address == null) {
            throw new IllegalStateException("the daemon's ready line names no " + name + ": " + addresses);
        }
        return address;
    }

    /** Returns the daemon's member name. */
    public String name() {
        return config.name();
    }

    public URI statusPage() {
        return URI.create("http://" + address("metrics") + "/");
    }

    /** Base URL of the mirror. */
    public URI mirror() {
        return URI.create("http://" + address("mirror"));
    }

    /** Returns the peer control address as {@code host:port}, which other daemons can use as a seed. */
    public String control() {
        return address("control");
    }

    /** Returns the Unix socket that the CLI connects to. */
    public Path socket() {
        return Path.of(address("socket"));
    }

    public NodeConfig config() {
        return config;
    }

    /** Returns the file that receives the stdout and stderr of the process. */
    public Path log() {
        return log;
    }

    public long pid() {
        return process.pid();
    }

    public boolean isAlive() {
        return process.isAlive();
    }

    /**
     * Returns the sum of all series on the metrics page with the given name and labels. The result is 0 if there is
     * none, because a counter appears only after its first event.
     *
     * @param name the name as shown on the page, such as {@code ringpull_received_bytes_total}
     */
    public double metric(String name, Map<String, String> labels) throws IOException, InterruptedException {
        URI page = URI.create("http://" + address("metrics") + "/metrics");
        return sum(enter.isEmpty() ? fetch(page) : fetchThere(page), name, labels);
    }

    private String fetch(URI page) throws IOException, InterruptedException {
        HttpResponse<String> answer = http.send(
                HttpRequest.newBuilder(page).timeout(METRICS_WAIT).build(), HttpResponse.BodyHandlers.ofString());
        if (answer.statusCode() != 200) {
            throw new IOException(page + " answers " + answer.statusCode());
        }
        return answer.body();
    }

    /** Fetches the page with curl inside the daemon's network namespace, which has its own loopback interface. */
    private String fetchThere(URI page) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(enter);
        // The daemon closes a request after ten seconds, which a slow virtual machine can need.
        command.addAll(List.of("curl", "-sSf", "--retry", "3", "--retry-all-errors", page.toString()));
        Path output = Files.createTempFile(config.directory(), "metrics", ".txt");
        try {
            Programs.Outcome outcome = Programs.run(output, METRICS_WAIT, command);
            if (outcome.exit() != 0) {
                throw new IOException(page + " cannot be read where the daemon is:\n" + outcome.output());
            }
            return outcome.output();
        } finally {
            Files.delete(output);
        }
    }

    /** Sums the matching series of a page in the Prometheus text format. */
    public static double sum(String page, String name, Map<String, String> labels) {
        return page.lines()
                .filter(line -> line.startsWith(name + "{") || line.startsWith(name + " "))
                .filter(line -> labels.entrySet().stream()
                        .allMatch(label -> line.contains(label.getKey() + "=\"" + label.getValue() + "\"")))
                .mapToDouble(line -> Double.parseDouble(line.substring(line.lastIndexOf(' ') + 1)))
                .sum();
    }

    /** A condition for {@link #await} to poll. */
    @FunctionalInterface
    public interface Condition {
        boolean holds() throws IOException, InterruptedException;
    }

    /**
     * Polls until the condition is true.
     *
     * @param what description for the error message, which starts with "waited for …"
     * @throws IOException if {@code ceiling} elapses or the daemon exits first
     */
    public void await(String what, Duration ceiling, Condition condition) throws IOException, InterruptedException {
        long deadline = System.nanoTime() + ceiling.toNanos();
        while (!condition.holds()) {
            boolean ended = process.waitFor(POLL_MILLIS, TimeUnit.MILLISECONDS);
            if (ended || System.nanoTime() > deadline) {
                String why = ended ? name() + " ended" : ceiling.toSeconds() + " s passed";
                throw new IOException("waited for " + what + ", but " + why + ":\n" + Programs.tail(log));
            }
        }
    }

    /** Sends SIGKILL and waits for the process to exit. */
    public void kill() throws InterruptedException {
        process.destroyForcibly().waitFor();
    }

    /**
     * Sends SIGTERM and waits for the process to exit.
     *
     * @return the exit code
     * @throws IOException if the process is still running after 30 seconds (ten minutes if it records an AOT cache), in
     *     which case it is killed
     */
    public int stop() throws IOException, InterruptedException {
        process.destroy();
        if (!process.waitFor(grace.toMillis(), TimeUnit.MILLISECONDS)) {
            process.destroyForcibly();
            throw new IOException(
                    name() + " did not end within " + grace.toSeconds() + " s of SIGTERM:\n" + Programs.tail(log));
        }
        return process.exitValue();
    }

    /** Stops the process, with SIGKILL if necessary, and keeps its files. */
    @Override
    public void close() {
        http.shutdownNow();
        Programs.end(process, grace);
    }
}
