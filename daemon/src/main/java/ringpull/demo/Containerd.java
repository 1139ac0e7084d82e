package ringpull.demo;

import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;

/**
 * A private containerd instance, separate from the system's, with its root, state, socket and hosts directory under one
 * directory. It runs in its own mount namespace, so that no mount outlives it. Requires root. Thread-safe.
 */
public final class Containerd implements AutoCloseable {
    /** Maximum length of a Unix socket path, which also limits containerd's socket. */
    private static final int SOCKET_PATH_MAX = 107;

    /** Without this option, newer releases of ctr pull the manifests of all platforms. */
    private static final String SKIP_METADATA = "--skip-metadata";

    private static final Duration START_WAIT = Duration.ofSeconds(60);
    private static final Duration PULL_WAIT = Duration.ofMinutes(15);
    private static final Duration STOP_GRACE = Duration.ofSeconds(10);
    private static final long POLL_MILLIS = 20;
    private static final int BUFFER = 1 << 20;

    private final Path directory;
    private final List<String> enter;
    private final Process process;
    private String snapshotter = "native";
    private boolean takesMetadata;

    private Containerd(Path directory, List<String> enter, Process process) {
        this.directory = directory;
        this.enter = enter;
        this.process = process;
    }

    /** Returns the reason why a private containerd cannot run here, or empty if it can. */
    public static Optional<String> unavailable() {
        for (String program : List.of("containerd", "ctr", "unshare")) {
            if (Programs.find(program).isEmpty()) {
                return Optional.of(program + " is not installed");
            }
        }
        return Programs.isRoot() ? Optional.empty() : Optional.of("containerd needs root");
    }

    /** Starts containerd without the CRI service and waits until it responds. */
    public static Containerd start(Path directory) throws IOException, InterruptedException {
        return start(directory, false, List.of());
    }

    /**
     * Starts containerd and waits until it responds.
     *
     * @param directory a new or empty directory, or that of a stopped instance; the socket path in it must fit in 107
     *     bytes
     * @param cri whether to also run the CRI service for kubelet, with the same hosts directory
     * @param enter command prefix that enters the environment in which containerd runs; empty for the current one
     * @throws IOException with the tail of the log, if containerd fails to start
     */
    public static Containerd start(Path directory, boolean cri, List<String> enter)
            throws IOException, InterruptedException {
        return start(directory, cri, enter, Path.of(program("containerd")), "");
    }

    /** @param moreConfig further tables of its configuration */
    public static Containerd start(Path directory, boolean cri, List<String> enter, Path program, String moreConfig)
            throws IOException, InterruptedException {
        Path socket = directory.resolve("c.sock");
        if (socket.toString().length() > SOCKET_PATH_MAX) {
            throw new IOException("the path is too long for a Unix socket; use a shorter directory: " + socket);
        }
        for (String name : List.of("hosts", "tmp", "cni")) {
            Files.createDirectories(directory.resolve(name));
        }
        Path config = Files.writeString(directory.resolve("config.toml"), config(directory, cri) + moreConfig);
        List<String> command = new ArrayList<>(enter);
        command.addAll(List.of(program("unshare"), "--mount", "--propagation", "private"));
        command.addAll(List.of(program.toString(), "--config", config.toString(), "--log-level", "info"));
        ProcessBuilder builder = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(ProcessBuilder.Redirect.appendTo(log(directory).toFile()));
        builder.environment().put("TMPDIR", directory.resolve("tmp").toString());
        builder.environment().remove("NOTIFY_SOCKET");
        Containerd containerd = new Containerd(directory, enter, builder.start());
        try {
            containerd.awaitReady();
        } catch (IOException | InterruptedException e) {
            containerd.close();
            throw e;
        }
        return containerd;
    }

    private static String config(Path directory, boolean cri) {
        List<String> disabled = new ArrayList<>(List.of(
                "io.containerd.internal.v1.opt",
                "io.containerd.internal.v1.restart",
                "io.containerd.tracing.processor.v1.otlp",
                "io.containerd.internal.v1.tracing",
                "io.containerd.snapshotter.v1.aufs",
                "io.containerd.snapshotter.v1.blockfile",
                "io.containerd.snapshotter.v1.btrfs",
                "io.containerd.snapshotter.v1.devmapper",
                "io.containerd.snapshotter.v1.zfs",
                "io.containerd.nri.v1.nri"));
        if (!cri) {
            disabled.addAll(List.of(
                    "io.containerd.grpc.v1.cri", "io.containerd.cri.v1.images", "io.containerd.cri.v1.runtime"));
        }
        String names = String.join(
                ", ", disabled.stream().map(name -> '"' + name + '"').toList());
        return """
            version = 2
            root = "%1$s/root"
            state = "%1$s/state"
            disabled_plugins = [%2$s]
            [grpc]
              address = "%1$s/c.sock"
            [plugins."io.containerd.grpc.v1.cri"]
              stream_server_address = "127.0.0.1"
              stream_server_port = "0"
              [plugins."io.containerd.grpc.v1.cri".cni]
                bin_dir = "%1$s/cni"
                conf_dir = "%1$s/cni"
              [plugins."io.containerd.grpc.v1.cri".registry]
                config_path = "%1$s/hosts"

                [plugins."io.containerd.image-verifier.v1.bindir"]
                  bin_dir = "%1$s/verifiers"
            """.formatted(directory, names);
    }

    private static String program(String name) throws IOException {
        return Programs.find(name)
                .orElseThrow(() -> new IOException(name + " is not installed"))
                .toString();
    }

    private void awaitReady() throws IOException, InterruptedException {
        long deadline = System.nanoTime() + START_WAIT.toNanos();
        while (true) {
            Programs.Outcome plugins = ctr(START_WAIT, "plugins", "ls");
            if (plugins.exit() == 0) {
                boolean overlay = plugins.output().lines().anyMatch(Containerd::isWorkingOverlay);
                snapshotter = overlay ? "overlayfs" : "native";
                takesMetadata =
                        ctr(START_WAIT, "images", "pull", "--help").output().contains(SKIP_METADATA);
                return;
            }
            boolean ended = process.waitFor(POLL_MILLIS, TimeUnit.MILLISECONDS);
            if (ended || System.nanoTime() > deadline) {
                throw new IOException("containerd does not answer:\n" + Programs.tail(log(directory)));
            }
        }
    }

    private static boolean isWorkingOverlay(String line) {
        List<String> words = List.of(line.trim().split("\\s+"));
        return words.contains("overlayfs") && words.getLast().equals("ok");
    }

    /**
     * Writes a registry's {@code hosts.toml} with the mirror first and the origin as fallback. It takes effect at the
     * next pull.
     *
     * @param registry the registry name as written in image references
     */
    public void mirror(String registry, URI mirror, URI origin) throws IOException {
        hosts(
                registry,
                "server = \"" + origin + "\"\n\n[host.\"" + mirror + "\"]\n  capabilities = [\"pull\", \"resolve\"]\n");
    }

    /** Writes a registry's {@code hosts.toml} so that containerd pulls directly from the given origin. */
    public void direct(String registry, URI origin) throws IOException {
        hosts(
                registry,
                "server = \"" + origin + "\"\n\n[host.\"" + origin + "\"]\n  capabilities = [\"pull\", \"resolve\"]\n");
    }

    private void hosts(String registry, String toml) throws IOException {
        Path hosts = Files.createDirectories(hosts().resolve(registry));
        Files.writeString(hosts.resolve("hosts.toml"), toml);
    }

    /**
     * Pulls and unpacks an image for this host's platform with {@code ctr}, which gets the options.
     *
     * @throws IOException with the output of ctr, if the pull fails
     */
    public void pull(ImageName image, String... options) throws IOException, InterruptedException {
        Programs.Outcome outcome = tryPull(image, options);
        if (outcome.exit() != 0) {
            throw new IOException("ctr could not pull " + image + ":\n" + outcome.output());
        }
    }

    /** Like {@link #pull}, but returns the exit code and output if the pull fails. */
    public Programs.Outcome tryPull(ImageName image, String... options) throws IOException, InterruptedException {
        List<String> words = new ArrayList<>(List.of("images", "pull", "--snapshotter", snapshotter));
        words.addAll(List.of("--hosts-dir", hosts().toString()));
        if (takesMetadata) {
            words.add(SKIP_METADATA);
        }
        words.addAll(List.of(options));
        words.add(image.toString());
        return ctr(PULL_WAIT, words.toArray(String[]::new));
    }

    /**
     * Runs {@code ctr} against this containerd.
     *
     * @throws IOException if ctr is still running after {@code ceiling}, in which case it is killed
     */
    public Programs.Outcome ctr(Duration ceiling, String... arguments) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(enter);
        command.addAll(List.of(program("ctr"), "--address", socket().toString()));
        command.addAll(List.of(arguments));
        Path output = Files.createTempFile(directory.resolve("tmp"), "ctr", ".out");
        try {
            return Programs.run(output, ceiling, command);
        } finally {
            Files.delete(output);
        }
    }

    /**
     * Verifies every blob in the content store.
     *
     * @return the digest and size of each blob
     * @throws IOException if a blob does not match the digest in its file name
     */
    public Map<Digest, Long> verifiedContent() throws IOException {
        Map<Digest, Long> verified = new LinkedHashMap<>();
        Path store = contentStore();
        if (!Files.isDirectory(store)) {
            return verified;
        }
        try (Stream<Path> files = Files.list(store)) {
            for (Path file : files.sorted().toList()) {
                Digest name = Digest.parse("sha256:" + file.getFileName());
                try {
                    Digest found = hash(file);
                    if (!found.equals(name)) {
                        throw new IOException(file + " is " + found);
                    }
                    verified.put(name, Files.size(file));
                } catch (NoSuchFileException e) {
                    // containerd has just garbage-collected this blob, which belonged to a replaced image.
                }
            }
        }
        return verified;
    }

    private static Digest hash(Path file) throws IOException {
        MessageDigest hash = Digest.hasher();
        byte[] buffer = new byte[BUFFER];
        try (InputStream in = Files.newInputStream(file)) {
            for (int read = in.read(buffer); read >= 0; read = in.read(buffer)) {
                hash.update(buffer, 0, read);
            }
        }
        return Digest.ofBytes(hash.digest());
    }

    /** Returns the directory of complete blobs, which are named by their hex digests. */
    public Path contentStore() {
        return directory.resolve("root/io.containerd.content.v1.content/blobs/sha256");
    }

    /** The gRPC socket. */
    public Path socket() {
        return directory.resolve("c.sock");
    }

    /** The hosts directory, for {@code config_path} and {@code --hosts-dir}. */
    public Path hosts() {
        return directory.resolve("hosts");
    }

    private static Path log(Path directory) {
        return directory.resolve("containerd.log");
    }

    public long pid() {
        return process.pid();
    }

    /** Sends SIGKILL and waits for the process to exit. */
    public void kill() throws InterruptedException {
        process.destroyForcibly().waitFor();
    }

    /** Stops the process and keeps its files. */
    @Override
    public void close() {
        Programs.end(process, STOP_GRACE);
    }
}
