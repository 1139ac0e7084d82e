package ringpull.volume.folder;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.util.concurrent.Uninterruptibles;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.FileVersion;
import ringpull.core.blob.Verification;
import ringpull.core.manifest.ContentPart;
import ringpull.host.os.Descriptor;
import ringpull.host.os.FileReads;
import ringpull.host.os.Mounts;
import ringpull.inprocess.KnownBlob;
import ringpull.transport.Await;
import ringpull.volume.folder.PlacedLayer.State;
import ringpull.volume.list.ArtifactLayers;
import ringpull.volume.list.ArtifactLayers.Entry;
import ringpull.volume.list.ArtifactSource;
import ringpull.volume.list.Bookkeeping;
import ringpull.volume.list.LentFile;
import ringpull.volume.list.Original;

/** Copies by the kernel, and the record that spares later pulls the reading. */
class ArtifactCopyTest implements ArtifactCopy.Progress {
    private static final KnownBlob BLOB = KnownBlob.random(1, (16 << 20) + 3);
    private static final ContentPart PART = ContentPart.file(BLOB.digest(), BLOB.sizeBytes());
    private static final Entry WEIGHTS = ArtifactLayers.file("weights", PART);

    @TempDir
    private Path temp;

    private Path stored;
    private Path to;
    private int streams;
    private int repairs;

    @BeforeEach
    void store() throws IOException {
        stored = Files.setLastModifiedTime(Files.write(temp.resolve("blob"), BLOB.bytes()), FileTime.fromMillis(0));
        to = temp.resolve("to");
    }

    @Override
    public void writes(ContentPart layer, long bytes) {}

    @Override
    public void ended(PlacedLayer layer) {}

    @Override
    public void waits() {}

    @Override
    public void note(String text) {}

    private class Stored implements ArtifactSource.Content {
        @Override
        public Optional<Path> stored() {
            return Optional.of(stored);
        }

        @Override
        public Optional<LentFile> borrow() {
            try {
                beforeCopy();
                return Optional.of(new LentFile(
                        Descriptor.open(stored),
                        PART,
                        Verification.of(BLOB.digest(), ByteBuffer.wrap(BLOB.bytes()))
                                .ladder()));
            } catch (IOException | DigestMismatch e) {
                throw new AssertionError(e);
            }
        }

        @Override
        public void repair() {
            repairs++;
        }

        void beforeCopy() throws IOException {}

        @Override
        public InputStream open() {
            streams++;
            return new ByteArrayInputStream(BLOB.bytes());
        }

        @Override
        public void close() {}
    }

    private State pull(Entry file, Stored content) throws IOException, InterruptedException {
        try (ArtifactCopy copy = new ArtifactCopy(to, temp, this)) {
            return copy.run(List.of(file), EntrySource.of(content)).getFirst().state();
        }
    }

    private boolean nextPullReads() throws IOException, InterruptedException {
        try (FileReads reads = new FileReads(List.of(to.resolve("weights")))) {
            assertThat(pull(WEIGHTS, new Stored())).isEqualTo(State.SAME);
            return !reads.files().isEmpty();
        }
    }

    private static void overwrite(Path file) throws IOException {
        Files.writeString(file, "other bytes", StandardOpenOption.WRITE);
    }

    @Test
    void aVerifiedFileIsCopiedByTheKernelAndNotReadAgain() throws Exception {
        pull(WEIGHTS, new Stored());

        assertThat(streams).isZero();
        assertThat(Files.mismatch(to.resolve("weights"), stored)).isNegative();
        assertThat(nextPullReads()).isFalse();
        assertThat(to.toFile().list()).containsExactly("weights");
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 9 << 20, (16 << 20) + 2})
    void aWrongByteInTheStoreIsNotCopied(int offset) throws Exception {
        byte[] damaged = BLOB.bytes().clone();
        damaged[offset] ^= 1;
        Files.write(stored, damaged);

        pull(WEIGHTS, new Stored());

        assertThat(Digest.of(Files.readAllBytes(to.resolve("weights")))).isEqualTo(BLOB.digest());
        assertThat(repairs).isOne();
    }

    @Test
    void anEditThatRestoresTheTimeIsFoundAndKept() throws Exception {
        pull(WEIGHTS, new Stored());
        Path file = to.resolve("weights");
        FileVersion before = FileVersion.of(file);
        overwrite(file);
        Await.until(
                "the clock has ticked",
                () -> !FileVersion.of(Files.setLastModifiedTime(file, before.modified()))
                        .equals(before));

        assertThat(pull(WEIGHTS, new Stored())).isEqualTo(State.DIFFERS);
    }

    @Test
    void aFolderOfRelease050IsComparedOnceAndLosesThisUsersRecord() throws Exception {
        String ofOtherUser = Bookkeeping.state("copies of 60001");
        for (String record : List.of(Bookkeeping.state("copies of " + Mounts.user()), ofOtherUser)) {
            Files.createDirectories(to.resolve(record).resolve("copy-1"));
        }
        Files.copy(stored, to.resolve("weights"), StandardCopyOption.COPY_ATTRIBUTES);

        assertThat(nextPullReads()).isTrue();
        assertThat(nextPullReads()).isFalse();
        assertThat(to.toFile().list()).containsExactlyInAnyOrder("weights", ofOtherUser);
    }

    @Test
    void manySmallPrivateFilesAreNotReadAgain() throws Exception {
        byte[] picture = {1};
        List<Entry> files = IntStream.range(0, 1_100)
                .mapToObj(i -> ArtifactLayers.file(i + ".jpg", ContentPart.file(ContentPart.UNKNOWN_DIGEST, 1), 0600)
                        .copyOf(Original.UNLISTED.withVersion(Optional.of("v" + i))))
                .toList();
        ArtifactSource.Content content = new Stored() {
            @Override
            public InputStream open() {
                return new ByteArrayInputStream(picture);
            }

            @Override
            public Optional<Path> stored() {
                return Optional.empty();
            }
        };
        try (ArtifactCopy first = new ArtifactCopy(to, temp, this)) {
            assertThat(first.plan(files, EntrySource.of(content)).steps())
                    .noneMatch(step -> step.kind().hasContent());
            first.run(files, EntrySource.of(content));
        }

        try (ArtifactCopy next = new ArtifactCopy(to, temp, this)) {
            assertThat(next.plan(files, EntrySource.of(content)).isComplete()).isTrue();
        }
    }

    @ParameterizedTest
    @CsvSource({"0, 2775, 640", "1, 2775, 600", "0, 775, 600"})
    void onlyTheOriginalsGroupMayReadACopy(int otherGroup, String folderMode, String mode) throws Exception {
        Files.setAttribute(Files.createDirectory(to), "unix:mode", Integer.parseInt(folderMode, 8));
        OptionalInt group = OptionalInt.of((int) Files.getAttribute(to, "unix:gid") + otherGroup);

        pull(
                ArtifactLayers.file("weights", PART, 0640)
                        .copyOf(new Original(Optional.empty(), Optional.empty(), group, Optional.empty())),
                new Stored());

        assertThat((int) Files.getAttribute(to.resolve("weights"), "unix:mode") & 0777)
                .isEqualTo(Integer.parseInt(mode, 8));
    }

    @Test
    void aFileBehindALinkOfTheLastVersionIsNotReused() throws Exception {
        Path last = Files.createDirectory(temp.resolve("last"));
        Files.createSymbolicLink(last.resolve("lib"), temp);

        try (ArtifactCopy copy = new ArtifactCopy(to, temp, this).reusing(List.of(last))) {
            copy.run(List.of(ArtifactLayers.file("lib/blob", PART)), EntrySource.of(new Stored()));
        }

        assertThat(Files.isSameFile(to.resolve("lib/blob"), stored)).isFalse();
    }

    @Test
    void filesThatFitOnlyOnceOnTheStoresDiskAreNotWrittenInParallel() throws Exception {
        long shard = temp.toFile().getUsableSpace() / 9;
        try (ArtifactCopy beside = new ArtifactCopy(to, temp, this);
                ArtifactCopy elsewhere = new ArtifactCopy(to, Path.of("/proc"), this)) {
            assertThat(beside.fitsInParallel(List.of(PART.sizeBytes(), PART.sizeBytes())))
                    .isTrue();
            assertThat(beside.fitsInParallel(Collections.nCopies(8, shard))).isFalse();
            assertThat(elsewhere.fitsInParallel(Collections.nCopies(8, shard))).isTrue();
        }
    }

    @Test
    void largeFilesAreWrittenAtTheSameTime() throws Exception {
        AtomicInteger begun = new AtomicInteger();
        CountDownLatch both = new CountDownLatch(2);
        ArtifactSource.Content waiting = new Stored() {
            @Override
            void beforeCopy() {
                both.countDown();
                if (Uninterruptibles.awaitUninterruptibly(both, Duration.ofSeconds(30))) {
                    begun.incrementAndGet();
                }
            }
        };
        try (ArtifactCopy copy = new ArtifactCopy(to, temp, this)) {
            assertThat(copy.run(List.of(WEIGHTS, ArtifactLayers.file("second", PART)), EntrySource.of(waiting)))
                    .noneMatch(file -> file.state().isFailure());
        }
        assertThat(begun).hasValue(2);
    }
}
