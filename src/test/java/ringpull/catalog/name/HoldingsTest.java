package ringpull.catalog.name;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.api.control.TestImages;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Source;
import ringpull.store.BlobSummary;
import ringpull.store.NamedContent;
import ringpull.store.PartialBlob;
import ringpull.store.PinOwner;
import ringpull.store.StoredBlob;
import ringpull.store.TestBlob;
import ringpull.store.WholeBlobs;
import ringpull.store.memory.MemoryBlobStore;
import ringpull.v1.NodeRemoval;

class HoldingsTest {
    private final MemoryBlobStore store = MemoryBlobStore.create();
    private final TestBlob base = TestBlob.of(1, 100);
    private final TestBlob own = TestBlob.of(2, 200);

    @AfterEach
    void closeStore() {
        store.close();
    }

    private NamedContent record(String name, String version, TestBlob... blobs) throws IOException {
        NamedContent content = new NamedContent(
                name,
                NamedContent.Kind.MODEL,
                version,
                Stream.of(blobs)
                        .map(blob -> new NamedContent.Part(
                                blob.digest(), blob.size(), blob.digest().hex(), ""))
                        .toList(),
                Instant.EPOCH);
        store.names().record(content);
        return content;
    }

    private NodeRemoval.Builder remove(String name) throws IOException {
        return new Removal(store, new Holdings(store), false, true).run(List.of(NamePattern.parse(name)), _ -> {});
    }

    @Test
    void aNameOfWhichOnlySharedBlobsAreLeftIsHiddenAndLaterForgotten() throws Exception {
        base.store(store);
        record("hf://a/old", "1", base, own);
        record("hf://a/new", "1", base);

        assertThat(new Holdings(store).listed())
                .map(entry -> entry.content().name())
                .containsExactly("hf://a/new");
        new Holdings(store).forgetObsolete(Instant.EPOCH.plusSeconds(60));
        assertThat(store.names().headers()).hasSize(2);
        new Holdings(store).forgetObsolete(Instant.EPOCH.plus(Duration.ofDays(1)));
        assertThat(store.names().headers()).map(NamedContent::name).containsExactly("hf://a/new");
    }

    @Test
    void rmTakesAllVersionsButNotWhatIsMountedOrInUse() throws Exception {
        base.store(store);
        own.store(store);
        store.pins().pin(PinOwner.Kind.MOUNT, "/mnt", record("hf://a/b", "1", base));
        record("hf://a/b", "2", base, own);

        try (PinOwner command = store.pinOwner()) {
            command.pin(Map.of(own.digest(), 200L));
            assertThat(remove("hf://a/b").getRefusalsList())
                    .satisfiesExactly(
                            why -> assertThat(why).contains("is mounted at /mnt"),
                            why -> assertThat(why).contains("a running download or command"));
        }
        assertThat(store.blobs()).hasSize(2);

        store.pins().release(store.pins().all().getFirst());
        assertThat(remove("hf://a/b").getFreedBytes()).isEqualTo(300);
        assertThat(store.blobs()).isEmpty();
        assertThat(store.names().headers()).isEmpty();
    }

    @Test
    void rmNamesEveryMountAndSaysHowToEndIt() throws Exception {
        base.store(store);
        NamedContent content = record("hf://a/b", "1", base);
        String volume = "/var/lib/kubelet/pods/%s/volumes/kubernetes.io~csi/%s/mount";
        for (String point : List.of(
                "/b", "/a", volume.formatted("u1", "x"), volume.formatted("u1", "y"), volume.formatted("u2", "x"))) {
            store.pins().pin(PinOwner.Kind.MOUNT, point, content);
        }

        assertThat(remove("hf://a/b").getRefusalsList())
                .containsExactly(
                        "hf://a/b is mounted at /a, /b and in 2 Pods (UID u1, u2): run ringpull unmount, which keeps"
                                + " the pin while a container still has the folder, and delete the Pods");
    }

    @Test
    void rmDiscardsAnInterruptedDownloadButNotARunningOne() throws Exception {
        TestBlob large = TestBlob.of(3, 2 * TestBlob.CHUNK);
        record("hf://a/b", "1", large);
        try (PartialBlob partial = store.receive(large.digest(), large.size())) {
            large.deliver(partial, 0);
            assertThat(remove("hf://a/b").getRefusalsList()).hasSize(1);
        }

        assertThat(remove("hf://a/b").getFreedBytes()).isEqualTo(TestBlob.CHUNK);
        assertThat(store.partials()).isEmpty();
    }

    @Test
    void aBlobThatCameFromABranchGetsNoVersionCalledMain() throws Exception {
        String commit = "ab".repeat(20);
        TestBlob ofBranch = TestBlob.of(101, 2 * TestBlob.CHUNK);
        TestBlob ofCommit = TestBlob.of(102, 2 * TestBlob.CHUNK);
        ofBranch.store(store);
        ofCommit.store(store);
        store.noteSource(ofBranch.digest(), new Source.Hub("a/b/resolve/main/model.bin").wireName());
        store.noteSource(ofCommit.digest(), new Source.Hub("a/b/resolve/" + commit + "/model.bin").wireName());

        try (NameRecorder names = NameRecorder.start(store, InstantSource.system())) {
            assertThat(names.holdings().listed())
                    .map(entry -> entry.content().version())
                    .containsExactly(commit);
        }
    }

    @Test
    void filesThatAreBeingAddedGetNoDerivedNameUntilTheNextStart() throws Exception {
        byte[] manifest = TestImages.manifest(base.bytes(), own.bytes());
        Digest root = Digest.of(manifest);
        try (NameRecorder names = NameRecorder.start(store, InstantSource.system())) {
            base.store(store);
            own.store(store);
            WholeBlobs.put(
                    store,
                    root,
                    ByteBuffer.wrap(manifest),
                    "application/vnd.oci.image.manifest.v1+json",
                    StoredBlob.ADDED);

            assertThat(names.holdings().listed()).isEmpty();
        }

        try (NameRecorder names = NameRecorder.start(store, InstantSource.system())) {
            assertThat(names.holdings().listed())
                    .map(entry -> entry.content().name())
                    .containsExactly(root.toString());
        }
    }

    @Test
    void filesBeyondTheLimitOnNamesAreRemovedWithTheirBucketAndDisplaceNoOtherName() throws Exception {
        base.store(store);
        record("hf://a/b", "1", base);
        try (NameRecorder names = NameRecorder.start(store, InstantSource.system())) {
            for (int i = 0; i < 4; i++) {
                TestBlob file = TestBlob.of(10 + i, 100);
                file.store(store);
                names.hidden("s3://bucket/data/" + i, file.digest(), file.size());
                new Holdings(store).forgetObsolete(Instant.EPOCH, 1);
            }
        }

        assertThat(store.names().headers()).map(NamedContent::name).hasSize(3).contains("hf://a/b", "s3://bucket/");
        assertThat(remove("s3://bucket/").getBlobs()).isEqualTo(4);
    }

    @Test
    void aCopyWithoutANameStaysIfItWasAdded() throws Exception {
        base.store(store);
        own.store(store);
        store.noteSource(own.digest(), StoredBlob.ADDED);

        var _ = new Removal(store, new Holdings(store), false, false)
                .ofUnnamed(List.of(), Set.of(base.digest(), own.digest()));

        assertThat(store.blobs()).map(BlobSummary::digest).containsExactly(own.digest());
    }

    private void hide(String url, TestBlob blob) throws Exception {
        blob.store(store);
        try (NameRecorder names = NameRecorder.start(store, InstantSource.system())) {
            names.hidden(url, blob.digest(), blob.size());
        }
    }

    @Test
    void aHiddenNameDoesNotKeepACopy() throws Exception {
        hide("s3://bucket/base", base);
        hide("s3://bucket/own", own);
        record("hf://a/b", "1", own);

        var _ = new Removal(store, new Holdings(store), false, false)
                .ofUnnamed(List.of(), Set.of(base.digest(), own.digest()));

        assertThat(store.blobs()).map(BlobSummary::digest).containsExactly(own.digest());
    }

    @ParameterizedTest
    @ValueSource(strings = {"s3://bucket/", "https://files.example/", "file:///"})
    void rmOfAFolderReportsFilesThatHaveLostTheirPaths(String server) throws Exception {
        hide(server + "dir/old", base);
        new Holdings(store).forgetObsolete(Instant.EPOCH, 0);
        hide(server + "other/new", own);

        assertThat(remove("s3://elsewhere/dir/").getRefusalsList()).isEmpty();
        assertThat(remove(server + "dir/").getRefusalsList())
                .singleElement()
                .asString()
                .contains(server + "@older");
        assertThat(remove(server + "@older").getRefusalsList()).isEmpty();
        assertThat(store.blobs()).map(BlobSummary::digest).containsExactly(own.digest());
    }
}
