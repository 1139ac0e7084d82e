package ringpull.jobs.pages;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.config.Config;
import ringpull.host.os.Descriptor;
import ringpull.inprocess.KnownBlob;
import ringpull.store.NamedContent;
import ringpull.store.PinOwner;
import ringpull.store.rocksdb.RocksBlobStore;

class ServedPagesTest {
    private static final int BYTES = 1 << 20;

    @TempDir
    Path temp;

    private final Set<Digest> deliveries = new HashSet<>();
    private long nanos;
    private RocksBlobStore store;
    private ServedPages pages;

    @BeforeEach
    void open() throws IOException {
        store = RocksBlobStore.open(
                temp.resolve("state"), Config.Store.UNLIMITED, InstantSource.system(), Duration.ofDays(1));
        pages = new ServedPages(store::open, store, deliveries::contains, () -> nanos);
        assumeFalse(Files.getFileStore(temp).type().equals("tmpfs"), "tmpfs cannot drop pages");
    }

    @AfterEach
    void close() {
        store.close();
    }

    private void sweepAfter(Duration time) {
        nanos += time.toNanos();
        pages.sweep();
    }

    private Digest unsynced(int seed) throws Exception {
        try (PinOwner owner = store.pinOwner()) {
            var bytes = Channels.newChannel(new ByteArrayInputStream(
                    KnownBlob.random(83_000 + seed, BYTES).bytes()));
            return store.add(BYTES, owner, bytes::read).digest();
        }
    }

    private Digest stored(int seed) throws Exception {
        Digest digest = unsynced(seed);
        store.sync(List.of(digest));
        assertThat(Files.readAllBytes(store.fileOf(digest))).hasSize(BYTES);
        return digest;
    }

    private Digest served(int seed) throws Exception {
        return serve(stored(seed));
    }

    private Digest serve(Digest digest) throws Exception {
        try (BlobFile file = pages.serve(digest, new ByteRange(0, BYTES), new InetSocketAddress(0))
                .get()
                .orElseThrow()
                .file()) {
            assertThat(file.read()).hasSize(BYTES);
        }
        return digest;
    }

    private void mount(Digest digest) throws Exception {
        List<NamedContent.Part> parts = List.of(new NamedContent.Part(digest, BYTES, "", ""));
        store.pins()
                .pin(
                        PinOwner.Kind.MOUNT,
                        "/mnt",
                        new NamedContent("app", NamedContent.Kind.IMAGE, "1", parts, Instant.EPOCH));
    }

    private boolean isCached(Digest digest) throws IOException {
        try (Arena arena = Arena.ofConfined();
                FileChannel file = FileChannel.open(store.fileOf(digest))) {
            return file.map(FileChannel.MapMode.READ_ONLY, 0, BYTES, arena).isLoaded();
        }
    }

    @Test
    void dropsOnlyWhatNobodyHereUses() throws Exception {
        Digest forPeers = served(1);
        Digest delivered = served(2);
        Digest mounted = served(3);
        Digest linked = served(4);
        Digest inUse = served(5);
        deliveries.add(delivered);
        mount(mounted);
        Files.createLink(temp.resolve("link"), store.fileOf(linked));

        try (BlobFile _ = store.open(inUse).orElseThrow()) {
            pages.sweep();
            assertThat(isCached(forPeers)).as("peers may not be done").isTrue();
            sweepAfter(ServedPages.PERIOD);
        }

        assertThat(isCached(forPeers)).isFalse();
        assertThat(List.of(isCached(delivered), isCached(mounted), isCached(linked), isCached(inUse)))
                .containsOnly(true);
        pages.sweep();
        assertThat(isCached(inUse)).isFalse();
    }

    @Test
    void aBlobThatNoMemberHasReadIsDroppedTenMinutesAfterEachUse() throws Exception {
        Digest blob = stored(7);
        sweepAfter(ServedPages.KEPT.minusSeconds(1));
        assertThat(isCached(blob)).isTrue();
        sweepAfter(Duration.ofSeconds(1));
        assertThat(isCached(blob)).as("a client read it during its download").isFalse();

        for (int client = 0; client < 2; client++) {
            try (BlobFile file = store.open(blob).orElseThrow()) {
                assertThat(file.read()).hasSize(BYTES);
            }
            sweepAfter(ServedPages.KEPT.minusSeconds(1));
            assertThat(isCached(blob)).isTrue();
        }
        sweepAfter(Duration.ofSeconds(1));
        assertThat(isCached(blob)).isFalse();
    }

    @Test
    void theScrubDoesNotKeepABlobCached() throws Exception {
        Digest blob = served(8);

        try (BlobFile _ = store.inspect(blob).orElseThrow()) {
            sweepAfter(ServedPages.KEPT);
        }

        assertThat(isCached(blob)).isFalse();
    }

    @Test
    void dirtyPagesAreDroppedAfterTheirSync() throws Exception {
        Digest blob = serve(unsynced(9));
        try (FileChannel file = FileChannel.open(store.fileOf(blob), StandardOpenOption.WRITE)) {
            assertThat(file.write(ByteBuffer.wrap(Files.readAllBytes(store.fileOf(blob)))))
                    .isEqualTo(BYTES);
        }
        sweepAfter(ServedPages.PERIOD);
        store.sync(List.of(blob));
        // A fast disk may have written some pages before the first attempt reached them.
        assertThat(Files.readAllBytes(store.fileOf(blob))).hasSize(BYTES);

        sweepAfter(ServedPages.PERIOD);

        assertThat(isCached(blob)).isFalse();
    }

    @Test
    void filesOfRunningJobsStayAndAVolumeIsDroppedAfterItsEnd() throws Exception {
        Digest mounted = stored(10);
        Digest linked = stored(11);
        Digest mapped = stored(12);
        mount(mounted);
        Files.createLink(temp.resolve("link"), store.fileOf(linked));

        try (Arena arena = Arena.ofConfined();
                FileChannel file = FileChannel.open(store.fileOf(mapped))) {
            file.map(FileChannel.MapMode.READ_ONLY, 0, BYTES, arena).load();
            sweepAfter(Duration.ofDays(1));
        }
        assertThat(List.of(isCached(mounted), isCached(linked), isCached(mapped)))
                .containsOnly(true);

        store.pins().release(store.pins().all().getFirst());
        sweepAfter(ServedPages.KEPT.minusSeconds(1));
        assertThat(isCached(mounted)).as("for the next Pod").isTrue();
        sweepAfter(Duration.ofSeconds(1));
        assertThat(isCached(mounted)).isFalse();
    }

    @Test
    void dropsALayerInContainerdsFolder() throws Exception {
        Digest layer = served(6);
        Path content = Files.createDirectory(temp.resolve("content"));
        try (FileChannel copy = FileChannel.open(Files.copy(store.fileOf(layer), content.resolve(layer.hex())))) {
            copy.force(true);
        }
        store.openContainerdFolder(Descriptor.openFolder(content));
        assertThat(store.adoptContainerdFile(layer, Set.of(), _ -> Optional.empty()))
                .isTrue();
        assertThat(Files.readAllBytes(store.fileOf(layer))).hasSize(BYTES);

        sweepAfter(ServedPages.PERIOD);

        assertThat(isCached(layer)).isFalse();
    }
}
