package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.LocalRing.MIB;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.OriginVerdict;
import ringpull.core.blob.PrivateNames;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.blob.TailedBlobs;
import ringpull.core.config.Config;
import ringpull.core.pki.RingSecret;
import ringpull.origin.hub.HubScope;
import ringpull.origin.hub.ModelHub;
import ringpull.store.NamedContent;
import ringpull.store.TagRecords;
import ringpull.store.TagRecords.TagRecord;
import ringpull.store.rocksdb.RocksBlobStore;

/**
 * Each {@link Migration}, on a state directory that its release has written.
 *
 * <p>To make the archives in {@code resources/stores} again, build the commit, do the following with its daemon, and pack {@code state}
 * without native libraries, logs and the member's identity. Then update {@link #WRITTEN}. Layers and weights consist of zeros.
 *
 * <ul>
 *   <li>0.1.0 (d25898db), with the file {@code secret} and the cluster "demo": request {@link #APP} and its blobs from the mirror, then
 *       {@link #UNTAGGED}, and {@link #PRIVATE} with a token. Pull {@link ModelHub}'s model, and add a folder. On the closed store, call
 *       {@code ImportedNames.note} with the manifest and the name {@link #IMPORTED}, as an import into containerd does.
 *   <li>0.3.0 (e5d7f86): pull {@link #APP}, and add a folder with {@code --name best}. On the closed store, call
 *       {@code SharedPoints.publish}, as the unpacker does.
 * </ul>
 */
class OldStoresTest extends LocalRingFixture {
    /** Just after the archives were made. */
    private static final Instant WRITTEN = Instant.parse("2027-01-05T16:00:00Z");

    private static final ImageName APP = ImageName.parse("registry.test/team/app:v1");
    private static final ImageName IMPORTED = ImageName.parse("imported.test/team/app:v1");
    private static final byte[] LAYER = new byte[100_000];
    private static final Repository UNTAGGED = new Repository("registry.test", "team/untagged");
    private static final byte[] PRIVATE = new byte[300_000];
    private static final String FOLDER = "sha256:fe8ceb75cb984ddfd92fcae75f2687eb0249c4dbc244bf3be3587b8bcd16635b";

    private Path directory() {
        return temp.resolve("old");
    }

    private Path state() {
        return directory().resolve("state");
    }

    private void unpack(String release) throws IOException {
        ring.skip(Duration.between(Instant.now(), WRITTEN));
        try (ZipInputStream zip = new ZipInputStream(
                Objects.requireNonNull(getClass().getResourceAsStream("/stores/" + release + ".zip")))) {
            for (ZipEntry entry = zip.getNextEntry(); entry != null; entry = zip.getNextEntry()) {
                Path file = directory().resolve(entry.getName());
                Files.createDirectories(file.resolveSibling(""));
                Files.copy(zip, file);
                Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
            }
        }
    }

    /** Opens the store without a daemon, which runs only the steps of the store itself. */
    private RocksBlobStore open() throws IOException {
        return RocksBlobStore.open(state(), Config.Store.UNLIMITED, InstantSource.fixed(WRITTEN));
    }

    private static Optional<TagRecord> access(RocksBlobStore store, Source repository) {
        return store.tags().find(new ImageName(repository, TagRecords.REPOSITORY));
    }

    @Test
    void aFileThatAPowerCutHasEmptiedIsRemoved() throws Exception {
        unpack("0.1.0");
        // The record is the release's. The damage is what its download of the same blob left after a power cut.
        byte[] added = "added\n".getBytes(StandardCharsets.UTF_8);
        Path file = state().resolve("blobs/sha256/" + Digest.of(added).hex());
        Files.delete(file);
        try (RandomAccessFile hole = new RandomAccessFile(file.toFile(), "rw")) {
            hole.setLength(added.length);
        }
        Files.setLastModifiedTime(file, FileTime.from(WRITTEN));

        try (RocksBlobStore store = open()) {
            assertThat(store.find(Digest.of(added))).isEmpty();
            assertThat(store.find(Digest.of(LAYER))).isPresent();
        }
    }

    @Test
    void aPrivateBlobGetsItsCurrentNameAndLosesItsPublicOne() throws Exception {
        unpack("0.1.0");
        byte[] key = RingSecret.read(directory().resolve("secret"))
                .getFirst()
                .key("private-names", LocalRing.CLUSTER, PrivateNames.KEY_BYTES);
        PrivateNames names = new PrivateNames(key);
        Digest old = Digest.of(TailedBlobs.of(PRIVATE, key, LocalRing.REGISTRY));
        Path oldFile = state().resolve("blobs/sha256/" + old.hex());
        assertThat(oldFile).exists();

        try (RocksBlobStore store = RocksBlobStore.open(
                        state(), () -> Config.Store.UNLIMITED, names, InstantSource.fixed(WRITTEN));
                BlobFile file = store.open(names.name(LocalRing.REGISTRY, Digest.of(PRIVATE)))
                        .orElseThrow()) {
            assertThat(file.read()).isEqualTo(PRIVATE);
            assertThat(store.find(old)).isEmpty();
            assertThat(store.find(Digest.of(PRIVATE))).isEmpty();
            assertThat(oldFile).doesNotExist();
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"0.1.0", "0.3.0"})
    void aManifestCountsAsServedByItsRepository(String release) throws Exception {
        unpack(release);

        try (RocksBlobStore store = open()) {
            Digest manifest = store.tags().find(APP).orElseThrow().digest();

            assertThat(store.tags().find(new ImageName(APP.source(), manifest.toString())))
                    .isPresent();
        }
    }

    @Test
    void aMarkerBlobBecomesTheRecordOfAnImport() throws Exception {
        unpack("0.1.0");
        open().close();

        try (RocksBlobStore store = open()) {
            assertThat(store.tags().find(TagRecords.imported(IMPORTED)))
                    .isPresent()
                    .isEqualTo(store.tags().find(IMPORTED));
            assertThat(store.tags().find(TagRecords.imported(APP))).isEmpty();
        }
    }

    @Test
    void theRecordsOfRestartPointsAreRemoved() throws Exception {
        unpack("0.3.0");
        open().close();

        try (RocksBlobStore store = open()) {
            assertThat(store.tags().all().keySet())
                    .contains(APP, ImageName.parse("ring://best"))
                    .noneMatch(key -> key.reference().equals("points1"));
        }
    }

    /** No client has asked the daemon anything. */
    @Test
    void theStartRecordsTheNamesAndTheReadableRepositories() throws Exception {
        unpack("0.1.0");

        ring.start(ring.config("old")).stop();

        try (RocksBlobStore store = open()) {
            assertThat(store.names().headers())
                    .map(NamedContent::name)
                    .containsExactlyInAnyOrder(APP.toString(), IMPORTED.toString(), "hf://" + ModelHub.MODEL);
            Source model = HubScope.ofFile(new Source.Hub(ModelHub.MODEL + "/resolve/" + ModelHub.COMMIT + "/weights"))
                    .orElseThrow();
            for (Source repository : List.of(APP.source(), UNTAGGED, model)) {
                assertThat(access(store, repository).map(TagRecord::verdict))
                        .as("%s", repository)
                        .contains(OriginVerdict.FOUND);
            }
            assertThat(access(store, IMPORTED.source())).isEmpty();
            assertThat(access(store, new Repository("registry.test", "team/private")))
                    .isEmpty();
        }
    }

    /** Its list has neither a source nor a media type, so it gets no name. */
    @Test
    void anAddedFolderOpensByItsDigest() throws Exception {
        unpack("0.1.0");
        Path to = temp.resolve("to");

        ring.join(ring.config("old")).ringpull("pull", FOLDER, "--to", to.toString());

        assertThat(to.resolve("file")).hasContent("added\n");
    }

    @Test
    void recordedNamesAndPinsStayAsTheyAre() throws Exception {
        unpack("0.3.0");

        LocalNode node = ring.join(ring.config("old"));

        assertThat(NamesTest.names(node)).containsExactlyInAnyOrder(APP.toString(), "ring://best");
        assertThat(node.ringpull("ls", "ring://best").out()).contains("pinned");
    }

    /** The file list of such a model is put together from the recorded pages. */
    @Test
    void aModelLoadsDuringAnOutageOfTheHub() throws Exception {
        unpack("0.1.0");
        try (ModelHub hub = new ModelHub()) {
            hub.refuse(503, Integer.MAX_VALUE, 0);
            LocalNode node = ring.join(ring.config("old").more("[hub]\nendpoints = ['" + hub.url() + "']"));
            String files = "/hf/" + ModelHub.MODEL + "/resolve/main/";

            assertThat(node.send("GET", files + "config.json").body())
                    .asString()
                    .isEqualTo("{}");
            assertThat(node.send("GET", files + "weights").body()).isEqualTo(new byte[MIB + 1]);
            assertThat(node.send("GET", files + "missing").statusCode()).isEqualTo(404);
        }
    }
}
