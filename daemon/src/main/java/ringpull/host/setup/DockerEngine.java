package ringpull.host.setup;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Future;
import java.util.function.Predicate;
import ringpull.core.files.TextFile;
import ringpull.core.limits.Subprocess;
import ringpull.core.limits.Tasks;
import ringpull.core.text.Mapper;

/** A running dockerd. */
record DockerEngine(long pid, Path socket) {
    private static final Duration TIMEOUT = Duration.ofSeconds(20);
    private static final Duration POLL = Duration.ofMillis(100);
    private static final int BYTES_MAX = 1 << 20;

    /** The first version whose containerd image store reads {@code hosts.toml}. */
    private static final int READS_HOSTS_FROM = 28;

    private static final Set<String> LOOPBACK = Set.of("127.0.0.0/8", "::1/128");

    /**
     * The settings in effect, from the configuration file and from the command line.
     *
     * @param insecureNetworks those of {@code insecure-registries}, without loopback
     */
    record Info(
            String version,
            boolean containerdStore,
            List<String> mirrors,
            List<String> insecureHosts,
            List<String> insecureNetworks) {
        boolean readsHosts() {
            String major = version.replaceFirst("\\..*", "");
            return containerdStore && major.matches("\\d{1,4}") && Integer.parseInt(major) >= READS_HOSTS_FROM;
        }

        static Info of(JsonNode info) {
            JsonNode registries = info.path("RegistryConfig");
            return new Info(
                    info.path("ServerVersion").asText(""),
                    info.path("DriverStatus").toString().contains("io.containerd.snapshotter"),
                    DockerConfig.urls(registries.path("Mirrors")),
                    registries.path("IndexConfigs").properties().stream()
                            .filter(index -> !index.getValue().path("Secure").asBoolean(true))
                            .map(Map.Entry::getKey)
                            .toList(),
                    DockerConfig.urls(registries.path("InsecureRegistryCIDRs")).stream()
                            .filter(network -> !LOOPBACK.contains(network))
                            .toList());
        }
    }

    static Optional<DockerEngine> find(DockerPaths paths) {
        try {
            long pid = Long.parseLong(TextFile.read(paths.pid(), BYTES_MAX).strip());
            return TextFile.read(Path.of("/proc/" + pid + "/comm"), BYTES_MAX)
                            .strip()
                            .equals("dockerd")
                    ? Optional.of(new DockerEngine(pid, paths.run().resolve("docker.sock")))
                    : Optional.empty();
        } catch (IOException | NumberFormatException e) {
            return Optional.empty();
        }
    }

    /** The values of an option on dockerd's command line. */
    List<String> option(String name) throws IOException {
        List<String> fields =
                List.of(new String(Files.readAllBytes(Path.of("/proc/" + pid + "/cmdline")), StandardCharsets.UTF_8)
                        .split("\0"));
        List<String> values = new ArrayList<>();
        for (int i = 1; i < fields.size(); i++) {
            if (fields.get(i - 1).equals(name)) {
                values.add(fields.get(i));
            } else if (fields.get(i).startsWith(name + "=")) {
                values.add(fields.get(i).substring(name.length() + 1));
            }
        }
        return values;
    }

    Info info() throws IOException, InterruptedException {
        Future<String> request = Tasks.start("docker-info", this::requestInfo);
        try {
            String[] response = Tasks.within(
                            TIMEOUT, request, e -> new IOException(socket + ": " + e + "; run this as root", e))
                    .orElseThrow(() -> new IOException(socket + " did not answer in " + TIMEOUT.toSeconds() + " s"))
                    .split("\r\n\r\n", 2);
            if (response.length < 2 || !response[0].matches("(?s)HTTP/1\\.\\d 200 .*")) {
                throw new IOException(
                        socket + " answered: " + response[0].lines().findFirst().orElse("nothing"));
            }
            return Info.of(Mapper.JSON.readTree(response[1]));
        } finally {
            request.cancel(true);
        }
    }

    /** With HTTP/1.0 the body is not chunked, and ends with the connection. */
    private String requestInfo() throws IOException {
        try (SocketChannel channel = SocketChannel.open(UnixDomainSocketAddress.of(socket))) {
            Channels.newOutputStream(channel)
                    .write("GET /info HTTP/1.0\r\nHost: docker\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
            return new String(Channels.newInputStream(channel).readNBytes(BYTES_MAX), StandardCharsets.UTF_8);
        }
    }

    /**
     * Makes dockerd read its configuration file again, as {@code systemctl reload} does. Containers keep running.
     *
     * @return whether its mirrors became the expected ones in time
     */
    boolean reload(Predicate<List<String>> expected) throws IOException, InterruptedException {
        if (expected.test(info().mirrors)) {
            return true;
        }
        if (Subprocess.run(List.of("sh", "-c", "kill -HUP " + pid), Map.of(), "", 0, TIMEOUT)
                        .exitCode()
                != 0) {
            return false;
        }
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        while (!expected.test(info().mirrors)) {
            if (System.nanoTime() - deadline > 0) {
                return false;
            }
            Thread.sleep(POLL);
        }
        return true;
    }
}
