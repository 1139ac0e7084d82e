package ringpull.inprocess;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import ringpull.core.blob.Digest;
import ringpull.core.limits.TestClock;
import ringpull.core.limits.Timeouts;
import ringpull.core.pki.RingSecret;
import ringpull.core.tls.TestCertificates;
import ringpull.demo.NodeConfig;

/** Daemons in this process, each at a loopback address of its own, and their registry. */
public final class LocalRing implements AutoCloseable {
    /** The registry's name in image references. */
    public static final String REGISTRY = "registry.test";

    public static final String REPOSITORY = "team/app";

    /** The ring's name. */
    public static final String CLUSTER = "demo";

    public static final int MIB = 1 << 20;

    /** No working machine needs as long for anything that is waited for here. */
    public static final Duration CEILING = Duration.ofMinutes(1);

    private final Path directory;
    private final Optional<Path> secret;
    private final Optional<Path> registryCa;
    private final BlobRegistry registry;
    private final List<LocalNode> started = new CopyOnWriteArrayList<>();
    private final AtomicInteger addresses = new AtomicInteger();
    private final AtomicInteger names = new AtomicInteger();
    private final AtomicInteger blobs = new AtomicInteger();
    private final AtomicLong skippedMillis = new AtomicLong();
    private final TestClock clock = new TestClock(Timeouts.STRETCHED);
    private volatile Timeouts timeouts = clock.timeouts();
    private final ComparingClient client = new ComparingClient(REGISTRY);
    private final HttpClient http =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

    /** Platform threads, so that clients do not compete with the daemons for carriers. */
    private final ExecutorService threads = Executors.newCachedThreadPool();

    /** Something that a test does with one node. */
    @FunctionalInterface
    public interface Task<T> {
        T on(LocalNode node) throws Exception;
    }

    private LocalRing(Path directory, boolean withSecret, boolean registryTls) throws IOException {
        this.directory = directory;
        secret = withSecret ? Optional.of(directory.resolve("secret")) : Optional.empty();
        if (withSecret) {
            RingSecret.create().write(secret.orElseThrow());
        }
        Optional<TestCertificates> web =
                registryTls ? Optional.of(new TestCertificates(directory, "web")) : Optional.empty();
        registryCa = web.map(TestCertificates::ca);
        registry = new BlobRegistry(web.map(authority -> authority.issue("registry", "IP:127.0.0.1")));
    }

    /** No ring secret, and a registry with plain HTTP. Clients get a blob's bytes only after it is verified. */
    public static LocalRing plain(Path directory) throws IOException {
        return new LocalRing(directory, false, false);
    }

    /** A ring secret, and a registry with plain HTTP. */
    public static LocalRing withSecret(Path directory) throws IOException {
        return new LocalRing(directory, true, false);
    }

    /** A ring secret and a registry with TLS, as in production. */
    public static LocalRing secure(Path directory) throws IOException {
        return new LocalRing(directory, true, true);
    }

    /** Replaces {@link Timeouts#STRETCHED} for the daemons that start from now on. */
    public void useTimeouts(Timeouts others) {
        timeouts = others;
    }

    /** The clock by which all daemons measure silence, unless {@link #useTimeouts} has replaced it. */
    public TestClock clock() {
        return clock;
    }

    /** Advances the date of all daemons. Their timers do not notice. */
    public void skip(Duration time) {
        skippedMillis.addAndGet(time.toMillis());
    }

    public BlobRegistry registry() {
        return registry;
    }

    /** Adds a new blob to the registry. */
    public KnownBlob blob(int sizeBytes) {
        return registry.add(KnownBlob.random(blobs.incrementAndGet(), sizeBytes));
    }

    /** Adds a manifest for a config and layers to the registry, in this order, and returns it. */
    public KnownBlob image(String tag, List<KnownBlob> parts) {
        String layers = parts.stream()
                .skip(1)
                .map(layer -> descriptor("layer.v1.tar", layer))
                .collect(Collectors.joining(","));
        KnownBlob manifest =
                KnownBlob.manifest("{\"schemaVersion\":2,\"mediaType\":\"%s\",\"config\":%s,\"layers\":[%s]}"
                        .formatted(BlobRegistry.MANIFEST_TYPE, descriptor("config.v1+json", parts.getFirst()), layers));
        registry.tag(tag, manifest.bytes());
        return manifest;
    }

    private static String descriptor(String type, KnownBlob blob) {
        return "{\"mediaType\":\"application/vnd.oci.image.%s\",\"digest\":\"%s\",\"size\":%d}"
                .formatted(type, blob.digest(), blob.sizeBytes());
    }

    /** The configuration of a new member, without seeds. The lines are added to {@code [peer]}. */
    public NodeConfig config(String name, String... peer) {
        return config(name, registry.url(), peer);
    }

    /** The same, for a member that reaches the registry at another address. */
    public NodeConfig config(String name, URI endpoint, String... peer) {
        List<String> lines = new ArrayList<>(List.of(peer));
        lines.add("address = '127.0.0." + (1 + addresses.incrementAndGet()) + "'");
        secret.ifPresent(file -> lines.add("secret_file = '" + file + "'"));
        NodeConfig.Registry named =
                new NodeConfig.Registry(REGISTRY, List.of(endpoint), Optional.empty(), Optional.empty(), registryCa);
        return NodeConfig.first(directory.resolve(name), name, List.of(named))
                .quota("90 %")
                .peer(lines.toArray(String[]::new));
    }

    /** Starts a daemon with exactly this configuration, and does not wait for it to join anything. */
    public LocalNode start(NodeConfig config) throws IOException {
        LocalNode node =
                new LocalNode(config, timeouts, () -> Instant.now().plusMillis(skippedMillis.get()), http, client);
        started.add(node);
        return node;
    }

    /** Starts a member, or a stopped one again with its {@link LocalNode#config}, and waits for {@link #awaitSettled}. */
    public LocalNode join(NodeConfig config) throws IOException, InterruptedException {
        LocalNode node = start(seeded(config));
        awaitSettled();
        return node;
    }

    /** Adds members n1, n2, … and waits for {@link #awaitSettled}. Returns the new ones. */
    public List<LocalNode> grow(int count) throws IOException, InterruptedException {
        return grow(count, UnaryOperator.identity());
    }

    /** The same, with a change to each configuration. */
    public List<LocalNode> grow(int count, UnaryOperator<NodeConfig> change) throws IOException, InterruptedException {
        List<LocalNode> added = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            added.add(start(seeded(change.apply(config("n" + names.incrementAndGet())))));
        }
        awaitSettled();
        return List.copyOf(added);
    }

    /** The same configuration, with a running member as its seed. */
    NodeConfig seeded(NodeConfig config) {
        return config.joining(nodes().stream().limit(1).map(LocalNode::control).toArray(String[]::new));
    }

    /** The running daemons, oldest first. */
    public List<LocalNode> nodes() {
        return started.stream().filter(LocalNode::isAlive).toList();
    }

    public LocalNode node(String name) {
        return nodes().stream()
                .filter(node -> node.name().equals(name))
                .findFirst()
                .orElseThrow();
    }

    /** The home of a digest, in the oldest daemon's view. */
    public LocalNode home(Digest digest) throws IOException {
        return node(nodes().getFirst().view().home(digest));
    }

    /** Waits until each running daemon counts as many eligible members as are running. */
    public void awaitSettled() throws IOException, InterruptedException {
        for (LocalNode node : nodes()) {
            node.awaitEligible(nodes().size());
        }
    }

    /** Calls {@link LocalNode#awaitIdle} for all running daemons. */
    public void awaitIdle() throws InterruptedException {
        for (LocalNode node : nodes()) {
            node.awaitIdle();
        }
    }

    /** Waits until all running daemons know that this one has the blob. */
    public void awaitHolder(LocalNode holder, KnownBlob blob) throws IOException, InterruptedException {
        for (LocalNode node : nodes()) {
            node.awaitHolder(holder.name(), blob.digest());
        }
    }

    public <T> Future<T> inBackground(Callable<T> task) {
        return threads.submit(task);
    }

    /** Starts a task on each of these nodes at once. */
    public <T> List<Future<T>> begin(List<LocalNode> nodes, Task<T> task) {
        return nodes.stream().map(node -> threads.submit(() -> task.on(node))).toList();
    }

    /** Runs a task on each of these nodes at once, and returns the results in their order. */
    public <T> List<T> atOnce(List<LocalNode> nodes, Task<T> task) throws InterruptedException {
        return outcomesOf(begin(nodes, task));
    }

    /** Runs a task that has to wait for a silent source. See {@link TestClock#advanceUntil}. */
    public <T> T whileTimePasses(Callable<T> task) throws InterruptedException {
        Future<T> running = inBackground(task);
        clock.advanceUntil("the end of the task", running::isDone);
        return outcomeOf(running);
    }

    public static <T> List<T> outcomesOf(List<Future<T>> tasks) throws InterruptedException {
        List<T> results = new ArrayList<>();
        for (Future<T> task : tasks) {
            results.add(outcomeOf(task));
        }
        return results;
    }

    public static <T> T outcomeOf(Future<T> task) throws InterruptedException {
        try {
            return task.get(2 * CEILING.toMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException e) {
            throw new AssertionError(e.getCause());
        } catch (TimeoutException e) {
            throw new AssertionError("not done within " + CEILING.multipliedBy(2), e);
        }
    }

    /** Every running daemon's {@code ringpull trace} of a blob, for the message of a failed assertion. */
    public String traces(KnownBlob blob) {
        return nodes().stream()
                .map(node -> "\n" + node.name() + ": "
                        + node.run("trace", blob.digest().toString()).out())
                .collect(Collectors.joining());
    }

    @Override
    public void close() {
        try {
            atOnce(nodes(), node -> {
                node.kill();
                return node;
            });
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            threads.shutdownNow();
            client.close();
            http.shutdownNow();
            registry.close();
        }
    }
}
