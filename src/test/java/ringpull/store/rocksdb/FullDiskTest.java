package ringpull.store.rocksdb;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.junit.jupiter.api.Assertions.fail;
import static ringpull.store.TestBlob.CHUNK;

import com.google.common.io.MoreFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.BlobFile;
import ringpull.core.config.TestConfig;
import ringpull.host.os.Disk;
import ringpull.host.os.TestMount;
import ringpull.store.BlobSummary;
import ringpull.store.PartialBlob;
import ringpull.store.StoreFull;
import ringpull.store.TestBlob;

/** A file system of its own that is really full. */
class FullDiskTest extends MountedStore {
    private static final int MOUNTED_MIB = 48;

    @Override
    TestMount mount(Path at) throws IOException, InterruptedException {
        return TestMount.tmpfs(at, "size=" + MOUNTED_MIB + "m,nr_inodes=100");
    }

    @Test
    void theFileSystemLimitsTheQuota() throws IOException, StoreFull {
        try (RocksBlobStore store = open()) {
            assertThatExceptionOfType(StoreFull.class)
                    .isThrownBy(() -> store.receive(TestBlob.of(1, 1).digest(), MOUNTED_MIB * (long) CHUNK))
                    .withMessageContaining("free disk space");
            assertThat(store.usage().reservedBytes()).isZero();
            TestBlob fits = TestBlob.of(2, 2 * CHUNK);
            fits.store(store);
        }
    }

    @Test
    void whatWasEvictedMakesRoomOnTheDisk() throws IOException, StoreFull {
        try (RocksBlobStore store = open()) {
            int third = (int) (free() / 5 * 2);
            for (int seed = 10; seed < 14; seed++) {
                TestBlob.of(seed, third).store(store);
            }
            assertThat(store.blobs())
                    .extracting(BlobSummary::digest)
                    .containsExactlyInAnyOrder(
                            TestBlob.of(12, third).digest(),
                            TestBlob.of(13, third).digest());
        }
    }

    /** What was evicted keeps its room on disk for as long as somebody reads it: then more has to go. */
    @Test
    void aReaderOfWhatWasEvictedDoesNotMakeTheStoreFull() throws IOException, StoreFull {
        try (RocksBlobStore store = open()) {
            int third = (int) (free() / 5 * 2);
            TestBlob read = TestBlob.of(15, third);
            read.store(store);
            BlobFile reader = store.open(read.digest()).orElseThrow();
            TestBlob.of(16, third).store(store);

            TestBlob fresh = TestBlob.of(17, third);
            fresh.store(store);

            assertThat(store.blobs()).extracting(BlobSummary::digest).containsExactly(fresh.digest());
            try (reader) {
                assertThat(reader.read()).isEqualTo(read.bytes());
            }
        }
    }

    @Test
    void othersWhoFillTheDiskGetRoomWhileNobodyPulls() throws IOException, StoreFull {
        try (RocksBlobStore store = open(TestConfig.of("store.quota = '100 %'", "store.min_free = '12 MiB'")
                .store())) {
            for (int seed = 18; seed < 21; seed++) {
                TestBlob.of(seed, 8 * CHUNK).store(store);
            }
            store.makeRoom();
            assertThat(store.blobs()).as("nobody needs more").hasSize(3);

            assertThat(Disk.create(mountPoint.resolve("filler"), free() - 8 * CHUNK))
                    .isEqualTo(Disk.Allocation.ALLOCATED);
            store.makeRoom();

            assertThat(store.blobs())
                    .extracting(BlobSummary::digest)
                    .containsExactlyInAnyOrder(
                            TestBlob.of(19, 8 * CHUNK).digest(),
                            TestBlob.of(20, 8 * CHUNK).digest());
            assertThat(free()).isGreaterThanOrEqualTo(12 * CHUNK);
        }
    }

    @Test
    void aFileSystemWithoutInodesGetsNoReservation() throws IOException, StoreFull {
        try (RocksBlobStore store = open()) {
            Path crowd = Files.createDirectory(mountPoint.resolve("crowd"));
            fillInodes(crowd);
            TestBlob blob = TestBlob.of(3, CHUNK);
            assertThatExceptionOfType(StoreFull.class)
                    .isThrownBy(() -> store.receive(blob.digest(), blob.size()))
                    .withMessageContaining("free inodes on");
            assertThat(store.usage().reservedBytes()).isZero();
            assertThat(store.partials()).isEmpty();
            MoreFiles.deleteRecursively(crowd);
            blob.store(store);
            assertThat(store.find(blob.digest())).isPresent();
        }
    }

    private static void fillInodes(Path directory) throws IOException {
        try {
            for (int number = 0; number < 1000; number++) {
                Files.createFile(directory.resolve("" + number));
            }
        } catch (IOException e) {
            return;
        }
        fail("the file system takes more files than it should");
    }

    @Test
    void theIndexWorksAgainOnceADiskThatWasFullHasRoom() throws IOException, StoreFull {
        Path filler = mountPoint.resolve("filler");
        TestBlob first = TestBlob.of(20, CHUNK);
        try (RocksBlobStore store = open()) {
            first.store(store);
            TestBlob reserved = TestBlob.of(21, 2 * CHUNK);
            PartialBlob partial = store.receive(reserved.digest(), reserved.size());
            PartialBlob noise = recordedPartial(store);
            assertThat(Disk.create(filler, free())).isEqualTo(Disk.Allocation.ALLOCATED);
            assertThat(free()).isZero();

            // Its room was reserved: it can be written whatever the others do.
            for (int chunk = 0; chunk < 2; chunk++) {
                reserved.deliver(partial, chunk);
            }
            // RocksDB's log may need room that nobody has now; if it fails, it fails whole.
            exhaustIndex(noise, filler);
            boolean completed;
            try {
                partial.complete(reserved.verification(), "", "");
                completed = true;
            } catch (IOException e) {
                completed = false;
            }
            assertThat(store.find(reserved.digest()).isPresent()).isEqualTo(completed);

            Files.delete(filler);
            noise.close();
            assertThat(store.partials()).isEmpty();
            if (!completed) {
                reserved.store(store);
            }
            TestBlob.of(22, 5).store(store);
        }
        try (RocksBlobStore store = open()) {
            assertThat(store.blobs())
                    .extracting(BlobSummary::digest)
                    .contains(
                            TestBlob.of(21, 2 * CHUNK).digest(),
                            TestBlob.of(22, 5).digest())
                    .isSubsetOf( // the first may have made room
                            first.digest(),
                            TestBlob.of(21, 2 * CHUNK).digest(),
                            TestBlob.of(22, 5).digest());
        }
    }

    /** Nobody frees the disk: what lies in the store makes room for what comes, and for the index. */
    @Test
    void aFullDiskDoesNotLockTheStore() throws IOException, StoreFull {
        TestBlob old = TestBlob.of(24, 4 * CHUNK);
        TestBlob fresh = TestBlob.of(25, CHUNK);
        Path filler = mountPoint.resolve("filler");
        try (RocksBlobStore store = open()) {
            TestBlob unfinished = TestBlob.of(26, CHUNK + 1);
            try (PartialBlob partial = store.receive(unfinished.digest(), unfinished.size())) {
                unfinished.deliver(partial, 0);
            }
            old.store(store);
            store.recordAll();
            PartialBlob noise = recordedPartial(store);
            assertThat(Disk.create(filler, free())).isEqualTo(Disk.Allocation.ALLOCATED);
            exhaustIndex(noise, filler);

            assertThat(store.ladder(old.digest()))
                    .as("while the index is read-only")
                    .isPresent();
            fresh.store(store);

            assertThat(store.blobs()).extracting(BlobSummary::digest).containsExactly(fresh.digest());
            noise.close();
            assertThat(store.partials()).isEmpty();
        }
        try (RocksBlobStore store = open()) {
            assertThat(store.blobs()).extracting(BlobSummary::digest).containsExactly(fresh.digest());
            assertThat(store.partials()).isEmpty();
        }
    }

    @Test
    void anotherVersionOfTheLibraryTakesTheSpaceOfTheOldOne() throws IOException {
        NativeLibrary library = new NativeLibrary(mountPoint.resolve("native"));
        Path file = library.unpack();
        long sizeBytes = Files.size(file);
        Files.write(file, new byte[1], StandardOpenOption.APPEND);
        assertThat(Disk.create(mountPoint.resolve("filler"), free())).isEqualTo(Disk.Allocation.ALLOCATED);

        assertThat(library.unpack()).hasSize(sizeBytes);
    }

    /** One that the index knows, so that each reset is a write to the index. */
    private static PartialBlob recordedPartial(RocksBlobStore store) throws IOException, StoreFull {
        TestBlob blob = TestBlob.of(23, 2 * CHUNK);
        try (PartialBlob first = store.receive(blob.digest(), blob.size())) {
            blob.deliver(first, 0);
        }
        return store.receive(blob.digest(), blob.size());
    }

    /** Writes to the index, and takes whatever room it gives back, until it has none left. */
    private void exhaustIndex(PartialBlob partial, Path filler) {
        assertThatExceptionOfType(IOException.class)
                .isThrownBy(() -> {
                    for (int round = 0; round < 200_000; round++) {
                        partial.reset();
                        if (round % 100 == 0 && free() > 0) {
                            Files.write(filler, new byte[(int) free()], StandardOpenOption.APPEND);
                        }
                    }
                })
                .withMessageContaining("No space left");
    }
}
