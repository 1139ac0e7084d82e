package ringpull.store.rocksdb;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.config.Config;
import ringpull.core.config.TestConfig;
import ringpull.host.os.Descriptor;
import ringpull.store.BlobStore;
import ringpull.store.BlobSummary;
import ringpull.store.EvictionOrder.Copies;
import ringpull.store.Evictions;
import ringpull.store.ImportedBlobs;
import ringpull.store.NamedContent;
import ringpull.store.PinOwner;
import ringpull.store.Pins;
import ringpull.store.StoreFull;
import ringpull.store.StoredBlob;
import ringpull.store.TestBlob;
import ringpull.v1.StoredName;

/** Lasting pins and the order of eviction, in a store on disk. */
class PinsTest {
    private static final int MIB = 1 << 20;
    private static final Source REPOSITORY = new Repository("registry.test", "app");

    private final TestBlob a = TestBlob.of(1, MIB);
    private final TestBlob b = TestBlob.of(2, MIB);
    private final TestBlob c = TestBlob.of(3, MIB);
    private final TestBlob d = TestBlob.of(4, MIB);
    private final TestBlob e = TestBlob.of(5, MIB);
    private final AtomicLong seconds = new AtomicLong();
    private final InstantSource clock = () -> Instant.ofEpochSecond(seconds.incrementAndGet());

    @TempDir
    Path state;

    private RocksBlobStore open(long quotaBytes) throws IOException {
        return RocksBlobStore.open(state, TestConfig.quota(quotaBytes), clock);
    }

    private static NamedContent named(String name, TestBlob... blobs) {
        return new NamedContent(
                name,
                NamedContent.Kind.IMAGE,
                "1",
                Stream.of(blobs)
                        .map(blob -> new NamedContent.Part(blob.digest(), blob.size(), "", ""))
                        .toList(),
                Instant.EPOCH);
    }

    private static void put(BlobStore store, TestBlob... blobs) throws Exception {
        for (TestBlob blob : blobs) {
            blob.store(store);
        }
    }

    private static void assertHolds(BlobStore store, TestBlob... blobs) {
        assertThat(store.blobs().map(BlobSummary::digest))
                .containsExactlyInAnyOrderElementsOf(
                        Stream.of(blobs).map(TestBlob::digest).toList());
    }

    /** Another member is the keeper of these blobs. */
    private static void keepElsewhere(RocksBlobStore store, TestBlob... blobs) {
        List<Digest> kept = Stream.of(blobs).map(TestBlob::digest).toList();
        store.evictions()
                .askRing(kept::contains, () -> digest -> kept.contains(digest) ? new Copies(9, 1, false) : Copies.NONE);
    }

    @Test
    void aColdSpareCopyIsEvictedBeforeAnOlderLastCopyAndARecentOneIsNot() throws Exception {
        try (RocksBlobStore store = open(4L * MIB)) {
            keepElsewhere(store, b, d);
            put(store, a, b, c, d, e);
            assertHolds(store, a, c, d, e);

            put(store, b);
            assertHolds(store, c, d, e, b);
            assertThat(Stream.of(Evictions.Group.values()).map(store.evictions()::bytes))
                    .containsExactly((long) MIB, (long) MIB, 0L);
        }
    }

    @Test
    void aColdLastCopyWithoutAnOriginIsEvictedLastUntilItIsSuperseded() throws Exception {
        try (RocksBlobStore store = open(4L * MIB)) {
            put(store, a, b, c, d);
            store.noteSource(a.digest(), StoredBlob.ADDED);
            Stream.of(a, b, c).forEach(blob -> store.noteSource(blob.digest(), REPOSITORY.wireName()));
            store.evictions().supersede(List.of(a.digest()));
            store.evictions().reinstate(List.of(a.digest()));
            put(store, e);
            assertHolds(store, a, c, d, e);

            store.evictions().supersede(List.of(a.digest()));
            put(store, b);
            assertHolds(store, c, d, e, b);
        }
    }

    @Test
    void aPinSurvivesARestartAndALowerQuotaUntilItsLastOwnerReleasesIt() throws Exception {
        try (RocksBlobStore store = open(3L * MIB)) {
            put(store, a, b);
            store.pins().pin(PinOwner.Kind.OPERATOR, "key", named("app", a, b));
            store.pins().pin(PinOwner.Kind.PREFETCH, "key", named("base", a));
        }
        try (RocksBlobStore store = open(MIB)) {
            store.makeRoom();
            assertHolds(store, a, b);
            assertThat(store.pins().pinnedBytes()).isEqualTo(2L * MIB);
            assertThat(store.discard(a.digest())).isFalse();

            store.pins().release(store.pins().of(PinOwner.Kind.OPERATOR).getFirst());
            store.makeRoom();
            assertHolds(store, a);
        }
        try (RocksBlobStore store = open(MIB)) {
            assertThat(store.pins().all())
                    .containsExactly(new Pins.Pin(PinOwner.Kind.PREFETCH, "key", named("base", a)));
        }
    }

    @Test
    void aVersionThatDoesNotFitLeavesTheEarlierPinInPlace() throws Exception {
        try (RocksBlobStore store = open(2L * MIB)) {
            put(store, a);
            store.pins().pin(PinOwner.Kind.PREFETCH, "key", named("app", a));

            assertThatThrownBy(() -> store.pins().pin(PinOwner.Kind.PREFETCH, "key", named("app", b, c, d)))
                    .isInstanceOf(StoreFull.class);
            put(store, b, c);
            assertHolds(store, a, c);
        }
    }

    private RocksBlobStore openOnFullDisk() throws IOException {
        Config.Store noSpace =
                new Config.Store(new Config.Space.Share(1), Optional.of(new Config.Space.Share(1)), Duration.ZERO);
        return RocksBlobStore.open(state, noSpace, clock);
    }

    private static void evictAll(RocksBlobStore store) {
        for (int round = 0; round < 4; round++) {
            store.makeRoom();
        }
    }

    private static NamedContent from(Source source, TestBlob blob) {
        return named("app").with(List.of(new NamedContent.Part(blob.digest(), blob.size(), "", source)));
    }

    @ParameterizedTest
    @EnumSource(names = "COMMAND", mode = EnumSource.Mode.EXCLUDE)
    void minFreeNeverEvictsPinnedBlobsThatTheDaemonCannotDownloadAgain(PinOwner.Kind owner) throws Exception {
        try (RocksBlobStore store = open(5L * MIB)) {
            put(store, a, b, c, d, e);
            store.pins().pin(owner, "added", from(Source.RING_ONLY, a));
            store.pins().pin(owner, "url", from(new Source.Url("abc"), b));
            store.noteSource(c.digest(), StoredBlob.ADDED);
            store.pins().pin(owner, "imported", from(REPOSITORY, c));
            store.pins().pin(PinOwner.Kind.OPERATOR, "image", from(REPOSITORY, d));
            store.pins().pin(owner, "also a file", from(Source.RING_ONLY, d));
        }
        try (RocksBlobStore store = openOnFullDisk()) {
            evictAll(store);

            assertHolds(store, a, b, c, d);
        }
    }

    @Test
    void minFreeEvictsPinnedBlobsWithAnOriginLastAndMountedOnesNever() throws Exception {
        Source hub = new Source.Hub("org/model/resolve/main/file");
        try (RocksBlobStore store = open(5L * MIB)) {
            put(store, a, b, c, d);
            store.pins().pin(PinOwner.Kind.OPERATOR, "image", from(REPOSITORY, a));
            store.pins().pin(PinOwner.Kind.PREFETCH, "model", from(hub, b));
            store.pins().pin(PinOwner.Kind.MOUNT, "/mnt", from(REPOSITORY, c));
        }
        try (RocksBlobStore store = openOnFullDisk()) {
            store.makeRoom();
            assertHolds(store, a, b, c);

            evictAll(store);
            assertHolds(store, c);
            assertThat(store.evictions().bytes(Evictions.Group.PINNED)).isEqualTo(2L * MIB);
            assertThat(store.pins().all()).hasSize(3);
        }
    }

    @Test
    void aMountedBlobIsInUseUntilItIsUnmounted() throws Exception {
        try (RocksBlobStore store = open(2L * MIB)) {
            put(store, a, b);
            store.pins().pin(PinOwner.Kind.MOUNT, "/mnt", named("mounted", a));
            store.pins().release(store.pins().all().getFirst());

            put(store, c);

            assertHolds(store, a, c);
        }
    }

    private RocksBlobStore openBesideContainerd(Path containerd, TestBlob blob) throws IOException {
        Files.write(containerd.resolve(blob.digest().hex()), blob.bytes());
        RocksBlobStore store = open(2L * MIB);
        store.openContainerdFolder(Descriptor.openFolder(containerd));
        return store;
    }

    private static boolean adopt(RocksBlobStore store, TestBlob blob) throws Exception {
        return store.adoptContainerdFile(blob.digest(), Set.of(), _ -> Optional.of("application/x"));
    }

    @Test
    void containerdsFileNeverReplacesAPinnedBlobWithoutAnOrigin(@TempDir Path containerd) throws Exception {
        try (RocksBlobStore store = openBesideContainerd(containerd, a)) {
            put(store, a);
            store.noteSource(a.digest(), StoredBlob.ADDED);
            for (PinOwner.Kind owner : EnumSet.complementOf(EnumSet.of(PinOwner.Kind.COMMAND))) {
                store.pins().pin(owner, "key", named("added", a));
                assertThat(adopt(store, a)).as("pinned by %s", owner).isFalse();
                store.pins().release(store.pins().all().getFirst());
            }
            assertThat(adopt(store, a)).isTrue();
        }
    }

    @Test
    void aPinnedImportSurvivesItsRemovalFromContainerd(@TempDir Path containerd) throws Exception {
        try (RocksBlobStore store = openBesideContainerd(containerd, a)) {
            assertThat(adopt(store, a)).isTrue();
            store.pins().pin(PinOwner.Kind.OPERATOR, "key", from(REPOSITORY, a));

            assertThat(ImportedBlobs.copy(store, from(REPOSITORY, a))).isTrue();
            Files.delete(containerd.resolve(a.digest().hex()));

            assertThat(store.fileOf(a.digest())).hasBinaryContent(a.bytes());
            assertThat(store.find(a.digest()).orElseThrow().mediaType()).isEqualTo("application/x");
            assertThat(ImportedBlobs.copy(store, from(REPOSITORY, a))).isFalse();
        }
    }

    @Test
    void aDamagedRecordIsRemovedAndOneFromALaterReleaseIsKept() throws Exception {
        open(MIB).close();
        Path damaged = Files.write(state.resolve("pins/damaged"), new byte[] {-1, -1});
        Path empty = Files.write(state.resolve("names/empty"), new byte[0]);
        Path later = Files.write(
                state.resolve("pins/later"),
                StoredName.newBuilder()
                        .setName("app")
                        .setKind("IMAGE")
                        .setOwner("NEW")
                        .build()
                        .toByteArray());

        try (RocksBlobStore store = open(MIB)) {
            assertThat(store.pins().all()).isEmpty();
            assertThat(store.names().headers()).isEmpty();
        }
        assertThat(damaged).doesNotExist();
        assertThat(empty).doesNotExist();
        assertThat(later).exists();
    }
}
