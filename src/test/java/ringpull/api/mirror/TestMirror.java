package ringpull.api.mirror;

import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import ringpull.api.mirror.exchange.AccessLog;
import ringpull.api.mirror.exchange.ExchangeContext;
import ringpull.api.mirror.hub.HubContext;
import ringpull.api.mirror.registry.EarlyLayers;
import ringpull.api.mirror.registry.RecentNames;
import ringpull.api.mirror.registry.RegistryContext;
import ringpull.catalog.grant.HubGrants;
import ringpull.catalog.grant.PrivateImages;
import ringpull.catalog.grant.ScriptedAccess;
import ringpull.catalog.hub.ScriptedHub;
import ringpull.catalog.name.NoArrivals;
import ringpull.core.config.Config;
import ringpull.core.config.TestConfig;
import ringpull.core.limits.Congestion;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.Journal;
import ringpull.host.os.HeldPorts;
import ringpull.host.os.Systemd;
import ringpull.transport.Await;

/** A mirror on a free loopback port, with scripted blobs, tags, lists and hub. */
public final class TestMirror implements AutoCloseable {
    public static final long STORE_LIMIT_BYTES = 1L << 30;
    public static final Duration LONG = Duration.ofMinutes(5);

    public final ScriptedBlobs blobs = new ScriptedBlobs();
    public final ScriptedTags tags = new ScriptedTags();
    public final ScriptedLists lists = new ScriptedLists();
    public final ScriptedHub hub = new ScriptedHub();
    public final ScriptedAccess access = new ScriptedAccess();
    public final AtomicReference<Instant> now = new AtomicReference<>(Instant.parse("2026-01-01T00:00:00Z"));
    public final Congestion congestion = new Congestion(() -> 0);
    public final Journal journal = new Journal(now::get);
    /** The scripted store and origin answer at once, but their threads may start late on a busy machine. */
    private final Timeouts timeouts = Timeouts.STANDARD
            .with(Wait.CLIENT_CALL_MIN, Duration.ofSeconds(5))
            .with(Wait.HUB_SILENCE, Duration.ofSeconds(3))
            .with(congestion);

    public final Path directory;
    final MirrorServer.Context context;
    final MirrorServer server;
    private final SimpleMeterRegistry registry = new SimpleMeterRegistry();
    private final Meters meters = new Meters(registry);
    private final HttpClient http =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

    public TestMirror(Path directory) throws IOException {
        this(directory, LONG, LONG, true);
    }

    public TestMirror(Path directory, Duration headerWait, Duration bodyWait) throws IOException {
        this(directory, headerWait, bodyWait, true);
    }

    public TestMirror(Path directory, Duration headerWait, Duration bodyWait, boolean epoll) throws IOException {
        this(directory, waits(headerWait, bodyWait), ClientConnection.Limits.STANDARD, epoll);
    }

    public TestMirror(Path directory, Config.Handoff handoff) throws IOException {
        this(directory, handoff, ClientConnection.Limits.STANDARD, true);
    }

    TestMirror(Path directory, ClientConnection.Limits limits, boolean epoll) throws IOException {
        this(directory, waits(LONG, LONG), limits, epoll);
    }

    private TestMirror(Path directory, Config.Handoff handoff, ClientConnection.Limits limits, boolean epoll)
            throws IOException {
        this.directory = directory;
        ExchangeContext shared = new ExchangeContext(blobs, blobs, handoff, meters, journal, AccessLog.OFF, timeouts);
        Config.Mirror settings = TestConfig.of("mirror.port = 0", "mirror.exclude = ['*.never.test']")
                .mirror();
        PrivateImages images = access.images(blobs);
        context = new MirrorServer.Context(
                shared,
                new RegistryContext(
                        tags,
                        new RecentNames((_, _) -> false, now::get),
                        _ -> false,
                        lists,
                        images,
                        new NoArrivals(),
                        Optional.empty(),
                        settings::excludes,
                        "closed.test"::equals,
                        Optional.empty(),
                        EarlyLayers.NONE),
                new HubContext(
                        new HubGrants(hub, now::get, timeouts),
                        images,
                        new NoArrivals(),
                        Optional.empty(),
                        () -> STORE_LIMIT_BYTES),
                new HeldPorts(new Systemd(Map.of()), Duration.ZERO));
        server = MirrorServer.bind(settings, context, now::get, limits, epoll);
    }

    /** Returns timeouts without the range checks of the configuration. */
    public static Config.Handoff waits(Duration headerWait, Duration bodyWait) {
        return new Config.Handoff(Config.HandoffMode.AUTO, headerWait, bodyWait);
    }

    public InetSocketAddress address() {
        return server.address();
    }

    public RunningRequests running() {
        return server.running();
    }

    public RawClient connect() throws IOException {
        return new RawClient(address());
    }

    public HttpResponse<byte[]> get(String path, String... headers) throws IOException, InterruptedException {
        return request("GET", path, headers);
    }

    public HttpResponse<byte[]> head(String path, String... headers) throws IOException, InterruptedException {
        return request("HEAD", path, headers);
    }

    public HttpResponse<byte[]> request(String method, String path, String... headers)
            throws IOException, InterruptedException {
        HttpRequest.Builder request = HttpRequest.newBuilder(
                        URI.create("http://127.0.0.1:" + address().getPort() + path))
                .timeout(Duration.ofSeconds(30))
                .method(method, HttpRequest.BodyPublishers.noBody());
        if (headers.length > 0) {
            request.headers(headers);
        }
        return http.send(request.build(), HttpResponse.BodyHandlers.ofByteArray());
    }

    /** How many answers had this status and reason. */
    public double answers(int status, String reason) {
        Counter counter = registry.find("ringpull.mirror.answers")
                .tags("status", Integer.toString(status), "reason", reason)
                .counter();
        return counter == null ? 0 : counter.count();
    }

    /** The body as text. */
    public static String text(HttpResponse<byte[]> response) {
        return new String(response.body(), StandardCharsets.UTF_8);
    }

    /** See {@link Await#idle}. */
    public void awaitIdle() throws IOException, InterruptedException {
        Await.idle("the mirror", (_, _) -> meters.runningTasks());
    }

    @Override
    public void close() {
        http.close();
        server.close();
    }
}
