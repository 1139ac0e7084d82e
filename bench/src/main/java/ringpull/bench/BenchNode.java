package ringpull.bench;

import java.io.FileOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.net.URI;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import ringpull.api.client.ControlClient;
import ringpull.cli.CommandLineApp;
import ringpull.core.blob.Digest;
import ringpull.demo.NodeConfig;
import ringpull.demo.NodeProcess;
import ringpull.v1.HoldersReply;
import ringpull.v1.TraceReply;

/** A daemon, in this or another network namespace, and a client that requests blobs from it as containerd does. */
final class BenchNode implements AutoCloseable {
    /** The origin's registry name. */
    static final String REGISTRY = "bench.test";

    private static final long WAIT_NANOS_MAX = 900_000_000_000L;
    private static final long POLL_MILLIS = 10;
    private static final long RETRY_MILLIS = 1_000;
    private static final int LAST_LOG_LINES = 5;

    private final Run run;
    private final NodeProcess process;
    private final List<String> enter;

    private BenchNode(Run run, NodeProcess process, List<String> enter) {
        this.run = run;
        this.process = process;
        this.enter = enter;
    }

    /** The configuration of a daemon on a lab host. Without certificates, it uses no TLS between nodes. */
    static NodeConfig config(Run run, Lab.Host host, CountedOrigin origin, Optional<BenchCertificates> certificates)
            throws IOException {
        NodeConfig config = NodeConfig.first(
                        run.file(host.name()), host.name(), List.of(NodeConfig.Registry.open(REGISTRY, origin.url())))
                .peer("address = \"" + host.address() + "\"", "insecure = " + certificates.isEmpty());
        if (certificates.isEmpty()) {
            return config;
        }
        NodeConfig.Certificates own = certificates.get().of(host.name(), host.address());
        return config.certificates(own.cert(), own.key(), own.ca());
    }

    /** @param enter the command prefix that enters the daemon's namespace or control group; may be empty */
    static BenchNode start(Run run, NodeConfig config, List<String> enter) throws IOException, InterruptedException {
        return start(run, config, enter, List.of());
    }

    static BenchNode start(Run run, NodeConfig config, List<String> enter, List<String> jvmFlags)
            throws IOException, InterruptedException {
        return new BenchNode(run, NodeProcess.start(config, enter, jvmFlags), enter);
    }

    /** Starts a daemon whose JVM reports this many processors, and sizes its pools for them. */
    static BenchNode start(Run run, NodeConfig config, List<String> enter, long cores)
            throws IOException, InterruptedException {
        return start(run, config, enter, List.of("-XX:ActiveProcessorCount=" + cores));
    }

    String name() {
        return process.name();
    }

    URI mirror() {
        return process.mirror();
    }

    Path socket() {
        return process.socket();
    }

    /** Returns the address at which other nodes can join. */
    String control() {
        return process.control();
    }

    long pid() {
        return process.pid();
    }

    /** Returns the CPU time used so far. */
    double cpuSeconds() throws IOException {
        return Measure.cpuSeconds(pid());
    }

    double residentMib() throws IOException {
        return Measure.mib(pid(), "VmRSS");
    }

    /** Returns the peak resident memory. */
    double peakMib() throws IOException {
        return Measure.mib(process.pid(), "VmHWM");
    }

    /** Fetches a blob from the origin. */
    void fetch(String blob) throws IOException, InterruptedException {
        cold(blob);
        sync(blob);
    }

    /** Returns the seconds until a client has a blob that may come from the origin. Does not sync, since the nodes share one disk. */
    double cold(String blob) throws IOException, InterruptedException {
        return get(blob, "?ns=" + REGISTRY);
    }

    /** Returns the seconds until a client has a blob from this node's store or from a peer. Does not sync. */
    double read(String blob) throws IOException, InterruptedException {
        return get(blob, "");
    }

    Path stored(String blob) {
        return process.config().directory().resolve("state/blobs/sha256/" + blob);
    }

    /** Returns the hex digests of the blobs in the store. */
    List<String> storedBlobs() throws IOException {
        try (Stream<Path> files = Files.list(stored(""))) {
            return files.map(file -> file.getFileName().toString()).toList();
        }
    }

    /** Waits until containerd has a blob, and the store has replaced its own copy with a link to that file. */
    void awaitLinked(String blob) throws IOException, InterruptedException {
        process.await(
                "containerd's file of " + blob,
                Duration.ofNanos(WAIT_NANOS_MAX),
                () -> Files.isSymbolicLink(stored(blob)));
    }

    /** A pull also succeeds if the unpacker declines a layer, but it is then not the one to be measured. */
    void checkUnpacked(Digest layer) throws IOException {
        try (ControlClient client = ControlClient.open(socket())) {
            String last = client.trace(layer.toString(), "").getEntriesList().stream()
                    .filter(entry -> entry.getEvent().equals("unpack"))
                    .map(TraceReply.Entry::getDetail)
                    .reduce("no event", (_, later) -> later);
            if (!last.startsWith("unpacked")) {
                throw new IOException(name() + " did not unpack " + layer + ": " + last);
            }
        }
    }

    double unpackedLayers() throws IOException, InterruptedException {
        return process.metric("ringpull_unpack_layers_total", Map.of("result", "unpacked"));
    }

    void kill() throws InterruptedException {
        process.kill();
    }

    /** Returns the total time that completely received blobs have waited for verification. */
    double verificationSeconds() throws IOException, InterruptedException {
        return process.metric("ringpull_proof_wait_seconds_total", Map.of());
    }

    double originBytes() throws IOException, InterruptedException {
        return process.metric("ringpull_origin_received_bytes_total", Map.of());
    }

    String lastLogLines() throws IOException {
        List<String> lines = Files.readAllLines(process.log());
        return String.join("\n", lines.subList(Math.max(0, lines.size() - LAST_LOG_LINES), lines.size()));
    }

    /** Waits until the daemon knows another member, which is when its readiness probe succeeds. */
    void awaitJoined() throws IOException, InterruptedException {
        try (ControlClient client = ControlClient.open(process.socket())) {
            process.await(
                    "the ring", Duration.ofMinutes(1), () -> client.status().getMembersAlive() > 1);
        }
    }

    /** Waits until the daemon sees this many members that are alive and eligible for swarms. */
    void awaitMembers(int count) throws IOException, InterruptedException {
        long deadline = System.nanoTime() + WAIT_NANOS_MAX;
        try (ControlClient client = ControlClient.open(process.socket())) {
            while (client.status().getMembersAlive() < count
                    || process.metric("ringpull_members_eligible", Map.of()) < count) {
                if (System.nanoTime() > deadline) {
                    throw new IOException(
                            process.name() + " does not find the others: " + Files.readString(process.log()));
                }
                Thread.sleep(POLL_MILLIS);
            }
        }
    }

    /** Returns the seconds until a blob from this many holders is verified, written and synced. */
    double pull(String blob, int holders) throws IOException, InterruptedException {
        awaitHolders(blob, holders);
        double seconds = get(blob, "");
        long start = System.nanoTime();
        sync(blob);
        return seconds + Measure.secondsSince(start);
    }

    /** Like {@link #pull}, with {@code ringpull pull} instead of a client that reads the blob. */
    double pullByCommand(String blob, int holders) throws IOException, InterruptedException {
        awaitHolders(blob, holders);
        List<String> command =
                NodeProcess.command(List.of("pull", "--socket", process.socket().toString(), "sha256:" + blob));
        long start = System.nanoTime();
        run.seconds(command.toArray(String[]::new));
        sync(blob);
        return Measure.secondsSince(start);
    }

    /** Runs a command in this process, so that no JVM starts beside a measurement. */
    void command(String name, String argument) throws IOException {
        if (!succeeds(run, name, "--socket", socket().toString(), argument)) {
            throw new IOException("ringpull " + name + " failed: " + Files.readString(run.log()));
        }
    }

    /** Runs one command at a time, with its output in the run's log. */
    private static synchronized boolean succeeds(Run run, String... arguments) throws IOException {
        PrintStream out = System.out;
        PrintStream err = System.err;
        try (PrintStream log =
                new PrintStream(new FileOutputStream(run.log().toFile(), true), true, StandardCharsets.UTF_8)) {
            System.setOut(log);
            System.setErr(log);
            return CommandLineApp.run(arguments, null) == 0; // only the command "daemon" needs a starter
        } finally {
            System.setOut(out);
            System.setErr(err);
        }
    }

    void remove(String blob) throws IOException, InterruptedException {
        removeNamed("sha256:" + blob);
    }

    /** Runs {@code ringpull rm}. The daemon refuses until it has noticed the end of the command that pinned the content. */
    void removeNamed(String name) throws IOException, InterruptedException {
        process.await("the removal of " + name, Duration.ofMinutes(1), () -> removeIfPossible(name));
    }

    /** Removes a name and all blobs. A link to containerd's file stays until the daemon has noticed that the file is gone. */
    void empty(String name) throws IOException, InterruptedException {
        process.await("an empty store", Duration.ofMinutes(1), () -> {
            removeIfPossible(name);
            for (String blob : storedBlobs()) {
                removeIfPossible("sha256:" + blob);
            }
            return storedBlobs().isEmpty();
        });
    }

    private boolean removeIfPossible(String name) throws IOException {
        return succeeds(run, "rm", "--force", "--socket", socket().toString(), name);
    }

    /** Waits until the daemon knows of exactly one holder. */
    void awaitOnlyHolder(String blob) throws IOException, InterruptedException {
        awaitOnlyHolders(blob, 1);
    }

    void awaitOnlyHolders(String blob, int count) throws IOException, InterruptedException {
        try (ControlClient client = ControlClient.open(process.socket())) {
            process.await(
                    "exactly " + count + " holders",
                    Duration.ofMinutes(1),
                    () -> others(process, client, blob) == count);
        }
    }

    void sync(String blob) throws IOException {
        try (FileChannel file = FileChannel.open(stored(blob), StandardOpenOption.READ)) {
            file.force(true);
        }
    }

    /**
     * Requests the whole blob, as containerd does, and waits for its file. Retries if the mirror times out and refers the client to
     * the registry.
     */
    private double get(String blob, String query) throws IOException, InterruptedException {
        URI url = process.mirror().resolve("/" + RandomBlob.PATH + blob + query);
        List<String> command = new ArrayList<>(enter);
        command.addAll(List.of("curl", "-sSf", "-o", "/dev/null", url.toString()));
        Path stored = stored(blob);
        long start = System.nanoTime();
        Process client = run.start(command.toArray(String[]::new));
        while (client.isAlive() || !Files.exists(stored)) {
            if (System.nanoTime() - start > WAIT_NANOS_MAX) {
                client.destroy();
                throw new IOException(process.name() + " does not get the blob: " + Files.readString(run.log())
                        + Files.readString(process.log()));
            }
            boolean ended = client.waitFor(POLL_MILLIS, TimeUnit.MILLISECONDS);
            if (ended && client.exitValue() != 0) {
                awaitStored(stored);
                client = run.start(command.toArray(String[]::new));
            } else if (ended) {
                Thread.sleep(POLL_MILLIS);
            }
        }
        return Measure.secondsSince(start);
    }

    /** Waits before a retry, but returns early if the blob is stored meanwhile. */
    private static void awaitStored(Path stored) throws InterruptedException {
        for (long waited = 0; waited < RETRY_MILLIS && !Files.exists(stored); waited += POLL_MILLIS) {
            Thread.sleep(POLL_MILLIS);
        }
    }

    void awaitHolders(String blob, int count) throws IOException, InterruptedException {
        awaitHolders(process, blob, count);
    }

    /** Waits until a daemon knows this many other nodes that hold the complete blob. */
    static void awaitHolders(NodeProcess process, String blob, int count) throws IOException, InterruptedException {
        long deadline = System.nanoTime() + WAIT_NANOS_MAX;
        try (ControlClient client = ControlClient.open(process.socket())) {
            while (others(process, client, blob) < count) {
                if (System.nanoTime() > deadline) {
                    throw new IOException(
                            process.name() + " does not learn who holds the blob: " + Files.readString(process.log()));
                }
                Thread.sleep(POLL_MILLIS);
            }
        }
    }

    private static long others(NodeProcess process, ControlClient client, String blob) throws IOException {
        return client.holders("sha256:" + blob, "").getBlobsList().stream()
                .flatMap(row -> row.getHoldersList().stream())
                .filter(HoldersReply.Holder::getComplete)
                .filter(holder -> !holder.getMember().equals(process.name()))
                .count();
    }

    @Override
    public void close() {
        process.close();
    }
}
