package ringpull.inprocess;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicBoolean;
import ringpull.cli.Ran;
import ringpull.cluster.ring.Membership;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Timeouts;
import ringpull.demo.NodeConfig;
import ringpull.demo.NodeProcess;
import ringpull.node.EmbeddedDaemon;
import ringpull.node.SlowLinks;
import ringpull.store.FileBlobStore;
import ringpull.transport.Await;

/** One daemon of a {@link LocalRing}. Tests reach it as users do: through its ports and its command line. */
public final class LocalNode {
    private static final String RECEIVED = "ringpull_received_bytes_total";

    private final NodeConfig config;
    private final EmbeddedDaemon daemon;
    private final Map<String, String> addresses;
    private final RingView view;
    private final HttpClient http;
    private final ComparingClient client;
    private final AtomicBoolean alive = new AtomicBoolean(true);

    LocalNode(NodeConfig config, Timeouts timeouts, InstantSource calendar, HttpClient http, ComparingClient client)
            throws IOException {
        this.config = config;
        this.http = http;
        this.client = client;
        Files.createDirectories(config.directory());
        daemon = new EmbeddedDaemon(write(config, timeouts), timeouts, calendar);
        addresses = daemon.addresses();
        view = new RingView(socket());
    }

    /** Writes the configuration file, which {@code ringpull reload} reads. */
    public static Path write(NodeConfig config) throws IOException {
        return write(config, Timeouts.STRETCHED);
    }

    private static Path write(NodeConfig config, Timeouts timeouts) throws IOException {
        String limits = "[limits]\nback_off = false\n"; // other tests put this host under pressure
        String text =
                config.toml().contains("[limits]") ? config.toml().replace("[limits]", limits) : config.toml() + limits;
        // NodeConfig writes [mirror] itself, so a test adds a key to it as a line "mirror.key = value".
        text = text.replaceFirst("(?s)(\\[mirror]\n)(.*?\n)mirror\\.([^\n]*\n)", "$1$3$2");

        if (timeouts.factor() > 1 && !text.contains("[handoff]")) {
            text += "[handoff]\nheader_wait = '30 s'\n";
        }
        return Files.writeString(config.directory().resolve("ringpull.toml"), text + isolation(config));
    }

    /** Keeps the daemon away from this host's root helper and from the public hub. */
    private static String isolation(NodeConfig config) {
        String helper = "[helper]\nsocket = '" + config.directory().resolve("no-helper.sock") + "'\n";
        return helper + (config.more().contains("[hub]") ? "" : "[hub]\nendpoints = ['http://127.0.0.1:9']");
    }

    public String name() {
        return config.name();
    }

    public NodeConfig config() {
        return config;
    }

    /** @param port {@code control}, {@code data}, {@code mirror} or {@code metrics} */
    public String address(String port) {
        return Objects.requireNonNull(addresses.get(port), port);
    }

    /** The address to use as a seed. */
    public String control() {
        return address("control");
    }

    public URI mirror() {
        return URI.create("http://" + address("mirror"));
    }

    public Path socket() {
        return Path.of(address("socket"));
    }

    /** For tests that call other members as this one. */
    RingNode ring() {
        return daemon.ring();
    }

    void delayMessages(SlowLinks links) {
        daemon.delayMessages(links);
    }

    FileBlobStore store() {
        return daemon.store();
    }

    /** Runs the periodic eviction now. */
    void evict() {
        daemon.evict();
    }

    void checkStore() {
        daemon.checkStore();
    }

    public RingView view() {
        return view;
    }

    public Path storedFile(Digest blob) {
        return config.directory().resolve("state/blobs/sha256").resolve(blob.hex());
    }

    /**
     * Downloads a blob through the mirror, compares every byte, and calls {@link #awaitIdle}. A response that breaks off is
     * resumed. A refusal fails the test, because containerd would bypass the ring. Other members may not know of the blob yet.
     */
    public KnownBlob pull(KnownBlob blob) throws InterruptedException {
        return pull(blob, Duration.ZERO);
    }

    /** The same for tests of faults, but it asks again where a real client would turn to the registry. */
    public KnownBlob pullDespiteRefusals(KnownBlob blob) throws InterruptedException {
        return pull(blob, LocalRing.CEILING);
    }

    private KnownBlob pull(KnownBlob blob, Duration retryFor) throws InterruptedException {
        long deadline = System.nanoTime() + retryFor.toNanos();
        client.take(this::mirror, LocalRing.REPOSITORY, blob, 0, blob.sizeBytes(), new ComparingClient.Witness() {
            @Override
            public void refused(KnownBlob blob, String reason, String detail) {
                if (!isAlive() || System.nanoTime() - deadline >= 0) {
                    throw new AssertionError(name() + " has refused " + blob + ": " + detail);
                }
            }

            @Override
            public void wrong(KnownBlob blob, int offset, long bytes) {
                throw new AssertionError(name() + " sent " + bytes + " wrong bytes of " + blob + " after " + offset);
            }
        });
        awaitIdle();
        return blob;
    }

    /** See {@link Await#idle}. A stopped daemon is idle. */
    public void awaitIdle() throws InterruptedException {
        try {
            Await.idle(name(), this::metric);
        } catch (IOException e) {
            if (isAlive()) {
                throw new AssertionError(name() + " does not report its metrics", e);
            }
        }
    }

    /** Sends one GET for a blob or manifest of the ring's registry. */
    public HttpResponse<byte[]> get(KnownBlob blob, String... headers) throws IOException, InterruptedException {
        return send("GET", blob.path(LocalRing.REPOSITORY) + "?ns=" + LocalRing.REGISTRY, headers);
    }

    /** Sends one GET for a tag of the ring's registry. */
    public HttpResponse<byte[]> resolve(String tag) throws IOException, InterruptedException {
        return send("GET", "/v2/" + LocalRing.REPOSITORY + "/manifests/" + tag + "?ns=" + LocalRing.REGISTRY);
    }

    /** Sends one request to the mirror. The headers are names and values in turn. */
    public HttpResponse<byte[]> send(String method, String path, String... headers)
            throws IOException, InterruptedException {
        HttpRequest.Builder request = HttpRequest.newBuilder(mirror().resolve(path))
                .timeout(LocalRing.CEILING)
                .method(method, HttpRequest.BodyPublishers.noBody());
        if (headers.length > 0) {
            request.headers(headers);
        }
        return http.send(request.build(), HttpResponse.BodyHandlers.ofByteArray());
    }

    /** Runs a command against this daemon, whatever its exit code. */
    public Ran run(String... arguments) {
        return Ran.against(socket(), arguments);
    }

    /** Runs a command that must succeed. */
    public Ran ringpull(String... arguments) {
        Ran ran = run(arguments);
        if (ran.exitCode() != 0) {
            throw new AssertionError(ran.toString());
        }
        return ran;
    }

    /** Runs {@code ringpull add --no-pin} on a file with the blob's bytes. */
    public void add(KnownBlob blob) throws IOException {
        Path file = Files.write(config.directory().resolve(blob.digest().hex()), blob.bytes());
        ringpull("add", "--no-pin", file.toString());
    }

    /** The entries of {@code ringpull trace --json}. */
    public List<JsonNode> trace(Digest blob) {
        return ringpull("trace", "--json", blob.toString())
                .json()
                .path("entries")
                .valueStream()
                .toList();
    }

    /** The sum of the series with this name and these labels; 0 if there is none. */
    public double metric(String name, Map<String, String> labels) throws IOException, InterruptedException {
        HttpRequest page = HttpRequest.newBuilder(URI.create("http://" + address("metrics") + "/metrics"))
                .build();
        return NodeProcess.sum(
                http.send(page, HttpResponse.BodyHandlers.ofString()).body(), name, labels);
    }

    /** Bytes since this daemon started, as are {@link #fromPeers} and {@link #toPeers}. */
    public long fromOrigin() throws IOException, InterruptedException {
        return (long) metric(RECEIVED, Map.of("source", "origin"));
    }

    public long fromPeers() throws IOException, InterruptedException {
        return (long) metric(RECEIVED, Map.of("source", "peer"));
    }

    public long toPeers() throws IOException, InterruptedException {
        return (long) metric("ringpull_transport_served_bytes_total", Map.of());
    }

    /** Waits until exactly so many members can be homes in this daemon's view, including itself. */
    public void awaitEligible(int members) throws IOException, InterruptedException {
        Await.until(
                name() + " to know " + members + " eligible members",
                () -> ring().members().stream()
                                .filter(Membership.MemberState::eligible)
                                .count()
                        == members);
    }

    /** Waits until this daemon knows that a member has the whole blob. */
    public void awaitHolder(String holder, Digest blob) throws IOException, InterruptedException {
        Await.until(
                name() + " to know that " + holder + " holds " + blob,
                () -> view.holders(blob).contains(holder));
    }

    public void awaitStanding(String member, String standing) throws IOException, InterruptedException {
        Await.until(
                name() + " to consider " + member + " " + standing,
                () -> view.standing(member).equals(standing));
    }

    public boolean isAlive() {
        return alive.get();
    }

    /** Stops without notice to other members. The state directory stays. */
    public void kill() throws InterruptedException {
        if (alive.getAndSet(false)) {
            view.close();
            daemon.kill();
        }
    }

    /** Finishes running responses and leaves the ring. */
    public void stop() throws InterruptedException {
        if (alive.getAndSet(false)) {
            view.close();
            daemon.stop();
        }
    }

    @Override
    public String toString() {
        return name();
    }
}
