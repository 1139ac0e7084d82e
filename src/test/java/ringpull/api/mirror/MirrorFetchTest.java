package ringpull.api.mirror;

import static org.assertj.core.api.Assertions.assertThat;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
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
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Repository;
import ringpull.core.config.Config;
import ringpull.core.config.TestConfig;
import ringpull.core.limits.Timeouts;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.Journal;
import ringpull.fetch.Sources;
import ringpull.fetch.TestFetchers;
import ringpull.fetch.TestHolders;
import ringpull.fetch.service.Fetcher;
import ringpull.host.os.HeldPorts;
import ringpull.host.os.Systemd;
import ringpull.origin.memory.MemoryOrigin;
import ringpull.store.memory.MemoryBlobStore;
import ringpull.transport.memory.MemoryTransport;

/** The mirror with the real fetcher behind it: the requests that a response causes at peers and at the origin. */
class MirrorFetchTest {
    private static final int MEMBERS = 200;

    /** The number of holders that one fetch tries before it uses the origin. */
    private static final int ASKED_IN_VAIN_MAX = 12;

    private final Content layer = Content.random(1, 3 * Chunk.SIZE_BYTES);
    private final String path = "/v2/team/image/blobs/" + layer.digest() + "?ns=registry.test";
    private final MemoryBlobStore store = MemoryBlobStore.create();
    private final MemoryOrigin origin = new MemoryOrigin();
    private final MemoryTransport transport = new MemoryTransport();
    private final TestHolders ring = new TestHolders();
    private final Journal journal = new Journal(InstantSource.system());
    private final Meters meters = new Meters(new SimpleMeterRegistry());
    private final Fetcher fetcher =
            TestFetchers.of(store, Sources.of(ring, transport, origin), journal, meters, Timeouts.STRETCHED);
    private final AtomicInteger asked = new AtomicInteger();

    @AfterEach
    void close() {
        fetcher.close();
        store.close();
    }

    @Test
    void row9AnEmptyRingIsNotWaitedFor() throws Exception {
        try (MirrorServer mirror = mirror(TestMirror.LONG)) {
            assertThat(get(mirror)).isEqualTo("404 not_found");
        }
        assertThat(asked).hasValue(0);
    }

    @Test
    void row9StaleInventoriesOfAWholeRingCostAFewRequests() throws Exception {
        announceAll(MEMBERS);
        for (int member = 1; member <= MEMBERS; member++) {
            transport.serve(TestHolders.address(member), wanted -> {
                asked.incrementAndGet();
                return Optional.empty();
            });
        }

        try (MirrorServer mirror = mirror(TestMirror.LONG)) {
            assertThat(get(mirror)).isEqualTo("404 not_found");
        }
        assertThat(asked.get()).isBetween(1, ASKED_IN_VAIN_MAX);
    }

    @Test
    void row9OnlyAFewDeadMembersAreTriedTwiceEach() throws Exception {
        announceAll(MEMBERS);

        try (MirrorServer mirror = mirror(TestMirror.LONG)) {
            assertThat(get(mirror)).isEqualTo("404 not_found");
        }
        long tries = journal.of(layer.digest()).stream()
                .filter(entry -> entry.source().startsWith("node-"))
                .count();
        assertThat(tries).isBetween(1L, 2L * ASKED_IN_VAIN_MAX);
    }

    @Test
    void row9HangingHoldersDoNotDelayHeadersPastTheTimeout() throws Exception {
        announceAll(1);
        ring.announce(layer.digest(), TestHolders.member(2), 77);
        for (int member = 1; member <= 2; member++) {
            transport.serve(TestHolders.address(member), wanted -> hang());
        }

        try (MirrorServer mirror = mirror(Duration.ofMillis(300))) {
            // A manifest of unknown type: headers cannot be sent before its bytes arrive.
            String manifest = path.replace("/blobs/", "/manifests/");
            assertThat(get(mirror, manifest)).isEqualTo("424 stalled");
        }
    }

    /** Like containerd 2.1, each client requests an open range, and disconnects when it has its piece. */
    @Test
    void row18ClientsThatReadABlobInParallelPiecesCostNoMoreThanTheBlob() throws Exception {
        Content large = Content.random(2, 12 * Chunk.SIZE_BYTES);
        origin.put(new Repository("registry.test", "team/image"), ContentKind.BLOB, "a/layer", large.bytes());
        String wanted = "/v2/team/image/blobs/" + large.digest() + "?ns=registry.test";

        try (MirrorServer mirror = mirror(TestMirror.LONG)) {
            List<RawClient> clients = new ArrayList<>();
            for (int from = 0; from < large.bytes().length; from += Chunk.SIZE_BYTES) {
                clients.add(new RawClient(mirror.address()).get(wanted, "Range: bytes=" + from + "-"));
            }
            int from = 0;
            for (RawClient client : clients) {
                assertThat(client.readHead().status()).isEqualTo(206);
                assertThat(client.read(Chunk.SIZE_BYTES)).isEqualTo(large.slice(from, from + Chunk.SIZE_BYTES));
                client.disconnect();
                from += Chunk.SIZE_BYTES;
            }
        }

        assertThat(origin.bytesRead()).isLessThanOrEqualTo(large.bytes().length * 11L / 10);
    }

    private static Optional<BlobFile> hang() {
        try {
            Thread.sleep(TestMirror.LONG);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        return Optional.empty();
    }

    private void announceAll(int members) {
        for (int member = 1; member <= members; member++) {
            ring.announce(layer.digest(), TestHolders.member(member), layer.bytes().length);
        }
    }

    private MirrorServer mirror(Duration headerWait) throws IOException {
        Config.Handoff handoff = TestMirror.waits(headerWait, TestMirror.LONG);
        PrivateImages images = new ScriptedAccess().images(fetcher);
        InstantSource clock = InstantSource.system();
        MirrorServer.Context context = new MirrorServer.Context(
                new ExchangeContext(
                        fetcher, new ScriptedBlobs(), handoff, meters, journal, AccessLog.OFF, Timeouts.STRETCHED),
                new RegistryContext(
                        new ScriptedTags(),
                        new RecentNames((_, _) -> false, InstantSource.system()),
                        _ -> false,
                        new ScriptedLists(),
                        images,
                        new NoArrivals(),
                        Optional.empty(),
                        _ -> false,
                        _ -> false,
                        Optional.empty(),
                        EarlyLayers.NONE),
                new HubContext(
                        new HubGrants(new ScriptedHub(), clock, Timeouts.STRETCHED),
                        images,
                        new NoArrivals(),
                        Optional.empty(),
                        () -> 0),
                new HeldPorts(new Systemd(Map.of()), Duration.ZERO));
        return MirrorServer.bind(TestConfig.of("mirror.port = 0").mirror(), context, clock);
    }

    private String get(MirrorServer mirror) throws IOException {
        return get(mirror, path);
    }

    /** Returns the response's status and reason. */
    private static String get(MirrorServer mirror, String wanted) throws IOException {
        try (RawClient client = new RawClient(mirror.address())) {
            RawClient.Head head = client.get(wanted).readHead();
            String body =
                    new String(client.read(Integer.parseInt(head.header("content-length"))), StandardCharsets.UTF_8);
            return head.status() + " " + body.replaceAll("(?s).*\"reason\":\"([a-z_]+)\".*", "$1");
        }
    }
}
