package ringpull.api.control;

import io.grpc.BindableService;
import io.grpc.Status;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;
import ringpull.catalog.grant.TenantPull;
import ringpull.catalog.hub.ScriptedHub;
import ringpull.catalog.image.ContentPulls;
import ringpull.catalog.name.NameRecorder;
import ringpull.catalog.resolve.Abbreviations;
import ringpull.catalog.resolve.Catalog;
import ringpull.catalog.tag.LocalTags;
import ringpull.catalog.url.FirstRead;
import ringpull.catalog.url.UrlFiles;
import ringpull.cluster.blame.Reputation;
import ringpull.cluster.records.RecordPeers;
import ringpull.cluster.records.SharedRecords;
import ringpull.cluster.ring.Member;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.Grant;
import ringpull.core.blob.PrivateNames;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Verification;
import ringpull.core.config.PublishedPatterns;
import ringpull.core.config.TestConfig;
import ringpull.core.limits.Timeouts;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.Journal;
import ringpull.fetch.Sources;
import ringpull.fetch.TestFetchers;
import ringpull.fetch.service.Fetcher;
import ringpull.jobs.scrub.Damage;
import ringpull.jobs.scrub.Verifier;
import ringpull.origin.http.HttpEnvironment;
import ringpull.origin.memory.MemoryOrigin;
import ringpull.origin.share.Shares;
import ringpull.origin.url.UrlOrigin;
import ringpull.store.FileBlobStore;
import ringpull.store.PartialBlob;
import ringpull.store.StoreFull;
import ringpull.store.memory.MemoryBlobStore;
import ringpull.transport.memory.MemoryTransport;
import ringpull.v1.StatusReply;

/** A daemon as the command line sees it: the real fetcher, images and control service over the in-memory adapters. */
public final class TestDaemon implements AutoCloseable {
    public static final Repository REPOSITORY = new Repository("registry.example", "team/image");
    public static final long QUOTA_BYTES = 64 << 20;

    public final TestRing ring = new TestRing();
    public final MemoryOrigin origin = new MemoryOrigin();
    public final FileBlobStore store;
    public final Journal journal = new Journal(InstantSource.system());
    public final Path socket;
    public final ScriptedHub hub = new ScriptedHub();
    public final ContentPulls pulls;
    public final NameRecorder names;
    public final Catalog catalog;
    public volatile StatusReply status = StatusReply.newBuilder()
            .setVersion("1.2.3")
            .setReadySinceMs(Instant.parse("2026-01-02T03:04:05Z").toEpochMilli())
            .addPorts(StatusReply.Port.newBuilder().setName("mirror").setAddress("127.0.0.1:7745"))
            .setLastClientRequestAgeMs(4_000)
            .setHasher("java")
            .build();

    private final MemoryBlobStore neighbours = MemoryBlobStore.create();
    private final MemoryTransport transport = new MemoryTransport();
    private final LocalTags tags;
    private final Fetcher fetcher;
    private final Verifier verifier;
    private final ControlServer server;

    public TestDaemon(Path directory) throws IOException {
        this(directory, true);
    }

    TestDaemon(Path directory, boolean epoll) throws IOException {
        this(
                directory,
                epoll,
                MemoryBlobStore.create(TestConfig.quota(QUOTA_BYTES), InstantSource.system()),
                _ -> List.of());
    }

    /** With a store of the test's own, which is closed with the daemon. */
    public TestDaemon(Path directory, FileBlobStore store) throws IOException {
        this(directory, store, _ -> List.of());
    }

    /** @param services creates further services for the control socket */
    public TestDaemon(Path directory, FileBlobStore store, Function<TestDaemon, List<BindableService>> services)
            throws IOException {
        this(directory, true, store, services);
    }

    private TestDaemon(
            Path directory, boolean epoll, FileBlobStore store, Function<TestDaemon, List<BindableService>> services)
            throws IOException {
        this.store = store;
        socket = directory.resolve("run").resolve("control.sock");
        tags = LocalTags.of(origin, store.tags(), Duration.ofHours(1), InstantSource.system());
        fetcher = TestFetchers.of(
                store, Sources.of(ring, transport, origin), journal, new Meters(new SimpleMeterRegistry()));
        pulls = new ContentPulls(tags, tags::resolve, fetcher, journal, Grant::digest, Timeouts.STRETCHED);

        verifier = new Verifier(store, new Damage(store, fetcher, journal), new Meters(new SimpleMeterRegistry()));
        names = NameRecorder.start(store, InstantSource.system());
        UrlFiles urls = urls(pulls);
        Supplier<TenantPull.Services> noTenants = () -> {
            throw Status.FAILED_PRECONDITION.asRuntimeException();
        };
        catalog = new Catalog(
                new Catalog.Services(
                        store,
                        ring,
                        pulls,
                        hub,
                        urls,
                        new Shares(List.of(), noWeb(), InstantSource.system(), Timeouts.STANDARD),
                        noTenants,
                        Optional.empty(),
                        () -> Duration.ZERO,
                        new PublishedPatterns(List.of())),
                new Abbreviations(store, journal, names, new Abbreviations.PublishedVersions() {
                    @Override
                    public List<String> of(String name) {
                        return List.of();
                    }

                    @Override
                    public boolean isRemoved(String name, Digest root) {
                        return false;
                    }
                }));
        boolean bound = false;
        try {
            server = ControlServer.bind(
                    socket,
                    new ControlServer.Sources(
                            ring,
                            ring,
                            ring,
                            store,
                            journal,
                            pulls,
                            verifier,
                            () -> status,
                            Reputation.inMemory(InstantSource.system()),
                            urls,
                            names,
                            Optional.empty(),
                            catalog,
                            new Meters(new SimpleMeterRegistry()).deliveries(),
                            new FileLoans(store, verifier)),
                    epoll,
                    services.apply(this).toArray(BindableService[]::new));
            bound = true;
        } finally {
            if (!bound) {
                closeParts();
            }
        }
    }

    /** The registry has these bytes, whatever they are asked for as. */
    public Digest publish(byte[] bytes) {
        origin.put(REPOSITORY, ContentKind.MANIFEST, "application/octet-stream", bytes);
        return origin.put(REPOSITORY, ContentKind.BLOB, "application/octet-stream", bytes);
    }

    /** The registry has these bytes, under a tag, too. */
    public Digest publish(String tag, byte[] manifest) {
        Digest digest = publish(manifest);
        origin.tag(REPOSITORY, tag, digest);
        return digest;
    }

    /** This node has these bytes. */
    public Digest hold(byte[] bytes) throws IOException {
        return put(store, bytes);
    }

    /** A neighbour holds these bytes, says so, and hands them out. */
    public Digest giveTo(Member neighbour, byte[] bytes) throws IOException {
        Digest digest = put(neighbours, bytes);
        transport.serve(
                new InetSocketAddress(neighbour.addresses().getFirst(), neighbour.dataPort()), neighbours::open);
        ring.hold(neighbour, digest, bytes.length);
        return digest;
    }

    private static Digest put(FileBlobStore store, byte[] bytes) throws IOException {
        Digest digest = Digest.of(bytes);
        Verification verification = new Verification(digest);
        verification.update(ByteBuffer.wrap(bytes));
        try (PartialBlob partial = store.receive(digest, bytes.length)) {
            partial.write(0, ByteBuffer.wrap(bytes));
            partial.received(new ByteRange(0, bytes.length));
            partial.complete(verification.finish(), "", "");
        } catch (StoreFull | DigestMismatch e) {
            throw new AssertionError(e);
        }
        return digest;
    }

    @Override
    public void close() {
        server.close();
        closeParts();
    }

    private void closeParts() {
        names.close();
        verifier.close();
        fetcher.close();
        tags.close();
        store.close();
        neighbours.close();
    }

    private static UrlOrigin noWeb() {
        return new UrlOrigin(
                (host, _) -> {
                    throw new IllegalArgumentException("this test has no web server " + host);
                },
                HttpEnvironment.real().with(Timeouts.STRETCHED));
    }

    private UrlFiles urls(ContentPulls pulls) {
        UrlOrigin web = noWeb();
        return new UrlFiles(
                web,
                new SharedRecords(
                        store,
                        store.tags(),
                        RecordPeers.NONE,
                        new PrivateNames(new byte[PrivateNames.KEY_BYTES]),
                        InstantSource.system()),
                store,
                ring,
                new FirstRead(fetcher, store, new PrivateNames(new byte[PrivateNames.KEY_BYTES]), journal),
                pulls);
    }
}
