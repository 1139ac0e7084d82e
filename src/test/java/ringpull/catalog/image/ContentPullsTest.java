package ringpull.catalog.image;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import ringpull.api.control.TestImages;
import ringpull.api.control.TestImages.Entry;
import ringpull.api.mirror.ScriptedTags;
import ringpull.catalog.tag.Tags;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.limits.TestClock;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.manifest.ContentPart;
import ringpull.core.manifest.ManifestJson;
import ringpull.core.manifest.Platform;
import ringpull.core.trace.Journal;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Delivery;
import ringpull.fetch.Fetch;
import ringpull.fetch.PlainBlobs;
import ringpull.origin.OriginStream;

@Timeout(60)
class ContentPullsTest {
    private static final Optional<Platform> AMD64 = Optional.of(Platform.parse("linux/amd64"));
    private static final ImageName NAME = ImageName.parse("registry.example/team/image:tag");

    private static final byte[] EMPTY = "{}".getBytes(StandardCharsets.UTF_8);
    private static final Tags.Earlier EARLIER = new Tags.Earlier(Duration.ofHours(3), "n2", "it does not answer");

    @TempDir
    Path directory;

    private final Shelf shelf = new Shelf();
    private final Journal journal = new Journal(InstantSource.system());
    private final AtomicLong nanos = new AtomicLong();
    private final byte[] config = TestImages.bytes(20, 1);
    private final byte[] layer = TestImages.bytes(3000, 2);
    private final byte[] otherLayer = TestImages.bytes(4000, 3);

    private Tags.TagOutcome tag = new Tags.TagOutcome.Unresolved(Reason.NOT_FOUND, "no such tag");

    private ContentPulls images() {
        ScriptedTags tags = new ScriptedTags();
        tags.put(NAME.toString(), () -> tag);
        return new ContentPulls(tags, _ -> tag, shelf, journal, Grant::digest, TestClock.showing(nanos));
    }

    private Digest root(byte[] bytes) throws IOException {
        Digest digest = shelf.put(bytes);
        tag = new Tags.TagOutcome.Resolved(digest, "", bytes.length, Optional.empty());
        return digest;
    }

    @Test
    void imageIsItsManifestConfigAndLayersEachOnce() throws Exception {
        Digest root = root(TestImages.manifest(config, layer, otherLayer, layer));

        Image image = images().describe(NAME, AMD64);

        assertThat(image.root()).isEqualTo(root);
        assertThat(image.parts())
                .extracting(ContentPart::role)
                .containsExactly(
                        ContentPart.Role.MANIFEST,
                        ContentPart.Role.CONFIG,
                        ContentPart.Role.LAYER,
                        ContentPart.Role.LAYER);
        assertThat(shelf.asked).as("layers are not fetched to describe").containsExactly(root);
    }

    @Test
    void onlyTheWantedPlatformOfAnIndexIsTaken() throws Exception {
        byte[] amd = TestImages.manifest(config, layer);
        byte[] arm = TestImages.manifest(config, otherLayer);
        shelf.put(amd);
        shelf.put(arm);
        root(TestImages.index(List.of(Entry.of("linux/arm64/v8", arm), Entry.of("linux/amd64", amd))));

        assertThat(layersOf(images().describe(NAME, AMD64))).containsExactly(Digest.of(layer));
        assertThat(layersOf(images().describe(NAME, Optional.of(Platform.parse("linux/arm64")))))
                .containsExactly(Digest.of(otherLayer));
        assertThat(layersOf(images().describe(NAME, Optional.empty())))
                .containsExactlyInAnyOrder(Digest.of(layer), Digest.of(otherLayer));
    }

    @Test
    void missingPlatformNamesThoseThatThereAre() throws Exception {
        byte[] arm = TestImages.manifest(config, otherLayer);
        root(TestImages.index(List.of(Entry.of("linux/arm64", arm), Entry.of("linux/riscv64", arm))));

        assertThatThrownBy(() -> images().describe(NAME, AMD64))
                .isInstanceOfSatisfying(
                        PullFailed.class, e -> assertThat(e.notFound()).isTrue())
                .hasMessageContaining("linux/amd64")
                .hasMessageContaining("linux/arm64, linux/riscv64");
    }

    @Test
    void digestReferenceAsksForNoTag() throws Exception {
        Digest root = shelf.put(TestImages.manifest(config, layer));

        Image image = images().describe(ImageName.parse("registry.example/team/image@" + root), AMD64);

        assertThat(image.root()).isEqualTo(root);
    }

    static Stream<Arguments> artifacts() {
        String config = "{\"mediaType\":\"application/vnd.oci.empty.v1+json\",\"digest\":\"" + Digest.of(EMPTY)
                + "\",\"size\":2}";
        String manifest = "{\"schemaVersion\":2,\"artifactType\":\"x/y\",\"config\":" + config;
        String artifact = "{\"mediaType\":\"application/vnd.oci.artifact.manifest.v1+json\"";
        String note = ",\"annotations\":{\"" + "k".repeat(1 << 20) + "\":\"" + "v".repeat(2 << 20) + "\"}}";
        return Stream.of(
                Arguments.of(manifest + ",\"layers\":null}", 2),
                Arguments.of(manifest + ",\"layers\":[]}", 2),
                Arguments.of(manifest + "}", 2),
                Arguments.of(manifest + note, 2),
                Arguments.of(artifact + ",\"blobs\":[" + config + "]}", 2),
                Arguments.of(artifact + ",\"blobs\":null}", 1),
                Arguments.of(artifact + "}", 1));
    }

    @ParameterizedTest
    @MethodSource("artifacts")
    void whatAnArtifactNamesIsFetched(String manifest, int parts) throws Exception {
        shelf.put(EMPTY);
        root(manifest.getBytes(StandardCharsets.UTF_8));

        assertThat(pull(part -> {}).parts())
                .hasSize(parts)
                .allSatisfy(part -> assertThat(part.state()).isEqualTo(PartProgress.State.HERE));
    }

    @Test
    void theImageIsTheOneThatContainerdTakes() throws Exception {
        byte[] newer = TestImages.manifest(config, layer);
        byte[] plain = TestImages.manifest(config, otherLayer);
        shelf.put(newer);
        shelf.put(plain);
        root(TestImages.index(List.of(Entry.of("linux/amd64/v3", newer), Entry.of("linux/amd64", plain))));

        assertThat(layersOf(images().describe(NAME, AMD64))).containsExactly(Digest.of(otherLayer));
    }

    static List<String> malformedManifests() {
        String digest = "sha256:" + "a".repeat(64);
        String fine = "{\"digest\":\"" + digest + "\",\"size\":1}";
        String nested = "[".repeat(2000) + "]".repeat(2000);
        String many = IntStream.range(0, 8193).mapToObj(i -> fine).collect(Collectors.joining(","));
        return List.of(
                "",
                "not json",
                "null",
                "[]",
                "{}",
                "{\"schemaVersion\":1,\"fsLayers\":[]}",
                "{\"config\":{}}",
                "{\"layers\":[" + fine + "]}",
                "{\"config\":" + fine + ",\"manifests\":[]}",
                "{\"config\":" + fine + ",\"layers\":[null]}",
                "{\"config\":" + fine + ",\"layers\":[{\"digest\":\"sha512:00\",\"size\":1}]}",
                "{\"config\":" + fine + ",\"layers\":[{\"digest\":\"" + digest + "\",\"size\":-1}]}",
                "{\"config\":" + fine + ",\"layers\":[{\"digest\":\"" + digest + "\",\"size\":4398046511105}]}",
                "{\"config\":" + fine + ",\"layers\":[{\"digest\":\"" + digest
                        + "\",\"size\":99999999999999999999999999999999999999}]}",
                "{\"config\":" + fine + ",\"layers\":[{\"digest\":\"" + digest + "\",\"size\":1.5}]}",
                "{\"config\":" + fine + ",\"layers\":[{\"digest\":\"" + digest + "\"}]}",
                "{\"config\":" + fine + ",\"layers\":[{\"digest\":\"" + digest + "\",\"size\":2}]}",
                "{\"config\":" + fine + ",\"layers\":[" + many + "]}",
                "{\"config\":" + fine + ",\"layers\":[],\"manifests\":[]}",
                "{\"manifests\":[{\"digest\":\"" + digest + "\",\"size\":5000000}]}",
                "{\"config\":" + fine + ",\"layers\":[]} and more",
                "{\"annotations\":" + nested + ",\"config\":" + fine + ",\"layers\":[]}");
    }

    @ParameterizedTest
    @MethodSource("malformedManifests")
    void malformedManifestIsRefusedWithItsName(String json) throws Exception {
        Digest root = root(json.getBytes(StandardCharsets.UTF_8));

        assertThatThrownBy(() -> images().describe(NAME, AMD64))
                .isInstanceOfSatisfying(
                        PullFailed.class, e -> assertThat(e.reason()).isEqualTo(Reason.MALFORMED))
                .hasMessageContaining(json.contains("\"size\":2}") ? "sha256:aaaa" : root.toString());
    }

    @Test
    void manifestOverTheLimitIsRefusedUnread() throws Exception {
        root(new byte[ManifestJson.BYTES_MAX + 1]);

        assertThatThrownBy(() -> images().describe(NAME, AMD64))
                .isInstanceOf(PullFailed.class)
                .hasMessageContaining("more than a manifest may have");
    }

    @Test
    void indexesInsideIndexesEnd() throws Exception {
        byte[] inner = TestImages.manifest(config, layer);
        for (int i = 0; i < 6; i++) {
            shelf.put(inner);
            inner = TestImages.index(List.of(Entry.of("", inner)));
        }
        root(inner);

        assertThatThrownBy(() -> images().describe(NAME, Optional.empty()))
                .isInstanceOf(PullFailed.class)
                .hasMessageContaining("too many indexes");
    }

    @Test
    void pullTellsOfEveryBlobHowItEndedAndSkipsForeignLayers() throws Exception {
        Digest here = shelf.put(config);
        Digest foreign = Digest.of(otherLayer);
        Digest missing = Digest.of(layer);
        root(TestImages.manifest(
                TestImages.descriptor(here, config.length, ""),
                List.of(
                        TestImages.descriptor(missing, layer.length, ""),
                        TestImages.descriptor(foreign, otherLayer.length, ",\"urls\":[\"https://far.example/x\"]"))));
        List<PartProgress> reported = new CopyOnWriteArrayList<>();

        ContentPulls.Pulled pulled = pull(reported::add);

        assertThat(pulled.parts())
                .extracting(PartProgress::state)
                .containsExactly(
                        PartProgress.State.HERE,
                        PartProgress.State.HERE,
                        PartProgress.State.FAILED,
                        PartProgress.State.SKIPPED);
        assertThat(pulled.parts().get(2).note()).contains(missing.toString()).contains("nobody has it");
        assertThat(pulled.parts().get(3).note()).contains("foreign");
        assertThat(reported).containsAll(pulled.parts());
        assertThat(shelf.asked).doesNotContain(foreign);
    }

    @Test
    void blobOfAnotherSizeThanTheManifestSaysFails() throws Exception {
        shelf.put(config);
        Digest shortLayer = shelf.put(layer);
        root(TestImages.manifest(
                TestImages.descriptor(Digest.of(config), config.length, ""),
                List.of(TestImages.descriptor(shortLayer, layer.length + 1, ""))));

        ContentPulls.Pulled pulled = pull(progress -> {});

        assertThat(pulled.parts().getLast().state()).isEqualTo(PartProgress.State.FAILED);
        assertThat(pulled.parts().getLast().note()).contains("3001 bytes").contains("3000");
    }

    @Test
    void transferThatStandsStillIsGivenUpByTheClock() throws Exception {
        shelf.put(config);
        Digest stuck = Digest.of(layer);
        StuckFetch fetch = new StuckFetch(stuck, layer.length, nanos);
        shelf.scripted.put(stuck, new Delivery.Arriving(fetch));
        root(TestImages.manifest(config, layer));

        ContentPulls.Pulled pulled = pull(progress -> {});

        assertThat(pulled.parts().getLast().state()).isEqualTo(PartProgress.State.FAILED);
        assertThat(pulled.parts().getLast().note()).contains("no byte for 16 min");
        assertThat(fetch.polls.get()).as("it was watched while it moved").isGreaterThan(StuckFetch.MOVES);
    }

    @Test
    void fullStoreFailsALayerButNotAManifest() throws Exception {
        byte[] manifest = TestImages.manifest(config, layer);
        shelf.put(config);
        Digest root = root(manifest);
        shelf.scripted.put(root, new Delivery.PassThrough(new ArrayStream(manifest)));
        shelf.scripted.put(Digest.of(layer), new Delivery.PassThrough(new ArrayStream(layer)));

        ContentPulls.Pulled pulled = pull(progress -> {});

        assertThat(pulled.parts().getFirst().state()).isEqualTo(PartProgress.State.DONE);
        assertThat(pulled.parts().getLast().note()).contains("[store] quota");
    }

    @Test
    void manifestThatBypassesStoreIsStillVerified() throws Exception {
        byte[] manifest = TestImages.manifest(config, layer);
        Digest root = root(manifest);
        byte[] flipped = manifest.clone();
        flipped[10] ^= 1;
        shelf.scripted.put(root, new Delivery.PassThrough(new ArrayStream(flipped)));

        assertThatThrownBy(() -> images().describe(NAME, AMD64))
                .isInstanceOfSatisfying(
                        PullFailed.class, e -> assertThat(e.reason()).isEqualTo(Reason.ORIGIN_INCONSISTENT));
    }

    @Test
    void reportsUseOfRecordInsteadOfOrigin() throws Exception {
        byte[] manifest = TestImages.manifest(config, layer);
        tag = new Tags.TagOutcome.Resolved(shelf.put(manifest), "", manifest.length, Optional.of(EARLIER));

        assertThat(images().describe(NAME, AMD64).earlier()).contains(EARLIER);
    }

    private static List<Digest> layersOf(Image image) {
        return image.parts().stream()
                .filter(part -> part.role() == ContentPart.Role.LAYER)
                .map(ContentPart::digest)
                .toList();
    }

    /** Has blobs as files, or what a test scripts instead. */
    private final class Shelf extends PlainBlobs {
        final Map<Digest, Delivery> scripted = new ConcurrentHashMap<>();
        final List<Digest> asked = new CopyOnWriteArrayList<>();

        Digest put(byte[] bytes) throws IOException {
            Digest digest = Digest.of(bytes);
            Files.write(directory.resolve(digest.hex()), bytes);
            return digest;
        }

        @Override
        public Delivery deliver(BlobRequest request) {
            asked.add(request.digest());
            Path file = directory.resolve(request.digest().hex());
            Delivery delivery = scripted.get(request.digest());
            if (delivery != null) {
                return delivery;
            }
            if (!Files.exists(file)) {
                return new Delivery.Nowhere(Reason.NOT_FOUND, "nobody has it");
            }
            try {
                return new Delivery.Complete(
                        new BlobFile(request.digest(), Files.size(file), FileChannel.open(file)), "");
            } catch (IOException e) {
                throw new AssertionError(e);
            }
        }
    }

    /** Moves a few times, then never again; each look takes half of the patience that is allowed. */
    private static final class StuckFetch implements Fetch {
        static final int MOVES = 5;
        final AtomicInteger polls = new AtomicInteger();
        private final Digest digest;
        private final long sizeBytes;
        private final AtomicLong nanos;

        StuckFetch(Digest digest, long sizeBytes, AtomicLong nanos) {
            this.digest = digest;
            this.sizeBytes = sizeBytes;
            this.nanos = nanos;
        }

        @Override
        public boolean isSizeSure() {
            return true;
        }

        @Override
        public boolean isVerified() {
            return false;
        }

        @Override
        public Digest digest() {
            return digest;
        }

        @Override
        public OptionalLong sizeBytes() {
            polls.incrementAndGet();
            nanos.addAndGet(Timeouts.STANDARD.nanos(Wait.FETCH_STALL) / 2 + 1);
            return OptionalLong.of(sizeBytes);
        }

        @Override
        public long releasedEnd(long offset) {
            return offset;
        }

        @Override
        public boolean handOff() {
            return true;
        }

        @Override
        public void want(long offset) {}

        @Override
        public long receivedBytes() {
            return Math.min(polls.get(), MOVES);
        }

        @Override
        public State state() {
            return State.RUNNING;
        }

        @Override
        public Reason failureReason() {
            return Reason.OK;
        }

        @Override
        public String failureDetail() {
            return "";
        }

        @Override
        public String mediaType() {
            return "";
        }

        @Override
        public BlobFile open() throws IOException {
            throw new IOException("not here");
        }

        @Override
        public Subscription onChange(Runnable callback) {
            return () -> {};
        }
    }

    private static final class ArrayStream implements OriginStream {
        private final ByteBuffer bytes;

        ArrayStream(byte[] bytes) {
            this.bytes = ByteBuffer.wrap(bytes);
        }

        @Override
        public long sizeBytes() {
            return bytes.capacity();
        }

        @Override
        public String mediaType() {
            return "";
        }

        @Override
        public boolean authentic() {
            return true;
        }

        @Override
        public String endpoint() {
            return "https://registry.example";
        }

        @Override
        public int read(ByteBuffer into) {
            if (!bytes.hasRemaining()) {
                return -1;
            }
            int length = Math.min(into.remaining(), bytes.remaining());
            into.put(bytes.slice(bytes.position(), length));
            bytes.position(bytes.position() + length);
            return length;
        }

        @Override
        public void close() {}
    }

    private ContentPulls.Pulled pull(Consumer<PartProgress> progress) throws PullFailed, InterruptedException {
        ContentPulls pulls = images();
        return pulls.pullLayers(pulls.pullManifests(NAME, AMD64, progress), progress);
    }
}
