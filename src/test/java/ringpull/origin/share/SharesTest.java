package ringpull.origin.share;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.PrivateNames;
import ringpull.core.blob.Source;
import ringpull.core.files.MountInfo;
import ringpull.core.limits.TestClock;
import ringpull.core.limits.Timeouts;
import ringpull.host.os.Consistency;
import ringpull.host.os.Descriptor;
import ringpull.host.os.FileStatus;
import ringpull.host.os.RawDescriptors;
import ringpull.origin.OriginContract;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.http.HttpEnvironment;
import ringpull.origin.url.UrlOrigin;
import ringpull.transport.Await;

class SharesTest {
    private static final int MIB = 1 << 20;
    private static final ShareMount NFS = new ShareMount("0:41", "nfs", Consistency.COHERENT);
    private static final byte[] BYTES = OriginContract.random(6 * MIB + 5);

    /** By this clock, no file has just changed. */
    private static final InstantSource LATER = InstantSource.offset(InstantSource.system(), Duration.ofHours(1));

    @TempDir(factory = ShareFolder.class)
    private Path root;

    private final UrlOrigin origin = new UrlOrigin(
            (host, _) -> {
                throw new AssertionError(host);
            },
            HttpEnvironment.real());

    private Shares shares(Path root, InstantSource clock) {
        return new Shares(List.of(root), origin, clock, Timeouts.STANDARD);
    }

    private ShareFile open(Path path, InstantSource clock) throws IOException {
        Shares shares = shares(root, clock);
        return (ShareFile) shares.take(shares.admit(Descriptor.open(path), 0)).orElseThrow();
    }

    private Path file() throws IOException {
        return Files.write(root.resolve("weights"), BYTES);
    }

    /** Like rsync -t --inplace: the size and the mtime stay. */
    private static void overwrite(Path path) throws IOException, InterruptedException {
        FileTime modified = Files.getLastModifiedTime(path);
        Object changed = Files.getAttribute(path, "unix:ctime");
        Files.write(path, new byte[BYTES.length]);
        Await.until(
                "another ctime",
                () -> !changed.equals(Files.getAttribute(Files.setLastModifiedTime(path, modified), "unix:ctime")));
    }

    @Test
    void aDescriptorThatIsNotForReadingIsRefused() throws IOException {
        Path path = file();
        for (int flags : List.of(RawDescriptors.O_PATH, RawDescriptors.O_WRONLY, RawDescriptors.NO_ACCESS)) {
            try (Descriptor file = RawDescriptors.open(path, flags)) {
                assertThatThrownBy(() -> shares(root, LATER).admit(file, 0)).hasMessageContaining("for reading");
            }
        }
        try (Descriptor folder = Descriptor.openFolder(root)) {
            assertThatThrownBy(() -> shares(root, LATER).admit(folder, 0)).hasMessageContaining("not a regular file");
        }
    }

    @Test
    void aFileOfAnotherMountBelowTheShareIsRefused() throws IOException {
        try (Descriptor file = Descriptor.open(file())) {
            assertThatThrownBy(() -> shares(Path.of("/"), LATER).admit(file, 0))
                    .hasMessageContaining("each file system needs its own");
        }
    }

    @Test
    void theMountOfAShareIsTheLastOfTheDeepestAndNeverAUsersFuse() {
        String table = """
            20 1 8:1 / / rw - ext4 /dev/sda1 rw
            21 20 0:40 / /my\\040data rw shared:5 - autofs systemd-1 rw,fd=5
            22 21 0:41 / /my\\040data rw shared:6 master:1 - nfs4 server:/data rw,vers=4.2
            23 22 0:42 / /my\\040data/bob rw - fuse.sshfs x rw,user_id=1000,group_id=1000
            24 20 0:43 / /my rw - fuse.ceph x rw,user_id=0,group_id=0
            """;

        assertThat(ShareMount.in(MountInfo.parse(table), Path.of("/my data"))).contains(NFS);
        assertThat(ShareMount.in(MountInfo.parse(table), Path.of("/my data/bobby")))
                .contains(NFS);
        assertThat(ShareMount.in(MountInfo.parse(table), Path.of("/my data/bob/x")))
                .isEmpty();
        assertThat(ShareMount.in(MountInfo.parse(table), Path.of("/my")))
                .contains(new ShareMount("0:43", "fuse.ceph", Consistency.STALE_PAGES));
    }

    @Test
    void anotherFileAtTheSamePathWithTheSameSizeAndTimesIsAnotherVersion() throws IOException {
        Path path = file();
        try (Descriptor file = Descriptor.open(path)) {
            FileStatus real = FileStatus.of(file);
            FileStatus bound = new FileStatus(
                    real.inode() + 1,
                    real.owner(),
                    real.mode(),
                    real.sizeBytes(),
                    real.modified(),
                    real.changed(),
                    false);

            assertThat(real.inode()).isEqualTo(Files.getAttribute(path, "unix:ino"));
            assertThat(FileTime.from(real.changed())).isEqualTo(Files.getAttribute(path, "unix:ctime"));
            assertThat(ShareFile.version(root, NFS, path, bound))
                    .isNotEqualTo(ShareFile.version(root, NFS, path, real));
        }
    }

    @ParameterizedTest
    @CsvSource({
        "lustre, a@tcp:/b, COHERENT",
        "nfs4, s3fs, COHERENT",
        "fuse.juicefs, JuiceFS:a, STALE_PAGES",
        "unknown, '', STALE_PAGES",
        "fuse.gcsfuse, bucket, NO_CTIME",
        "fuse, mountpoint-s3, NO_CTIME",
        "fuse, blobfuse2, NO_CTIME"
    })
    void aFileSystemIsKnownByItsTypeOrItsProgram(String type, String source, Consistency expected) {
        assertThat(ShareMount.in(MountInfo.parse("20 1 0:9 / / rw - " + type + " " + source + " rw"), root)
                        .map(ShareMount::consistency))
                .contains(expected);
    }

    @Test
    void earlierReleasesHaveTheSameVersionOnlyIfTheirCachedReadsAreSafe() {
        FileStatus status = new FileStatus(1, 2, 0, 3, Instant.EPOCH, Instant.EPOCH, false);
        String text = "share nfs 1 2 3 1970-01-01T00:00:00Z 1970-01-01T00:00:00Z /s\0/s/w";
        Digest released = Digest.of(text.getBytes(StandardCharsets.UTF_8));
        ShareMount stale = new ShareMount("0:41", "nfs", Consistency.STALE_PAGES);

        assertThat(ShareFile.version(Path.of("/s"), NFS, Path.of("/s/w"), status))
                .isEqualTo(released);
        assertThat(ShareFile.version(Path.of("/s"), stale, Path.of("/s/w"), status))
                .isNotEqualTo(released);
    }

    @Test
    void uncachedReadsNeedNoAlignment(@TempDir Path disk) throws IOException {
        try (Descriptor file = Descriptor.open(Files.write(disk.resolve("weights"), BYTES))) {
            for (int offset : List.of(0, 7, MIB - 1, BYTES.length - 70_001)) {
                ByteBuffer read = ByteBuffer.allocate(70_001);
                file.fillUncached(read, offset);
                assertThat(read.flip()).isEqualTo(ByteBuffer.wrap(BYTES, offset, 70_001));
            }
        }
    }

    @Test
    void aTicketWorksOnce() throws IOException {
        Shares shares = shares(root, LATER);
        String ticket = shares.admit(Descriptor.open(file()), 0);

        shares.take(ticket).orElseThrow().close();

        assertThat(shares.take(ticket)).isEmpty();
    }

    @Test
    void theNamesOfAFileAndOfItsPartsEndWithThePull() throws IOException, OriginException, InterruptedException {
        ByteRange first = new ByteRange(0, 1);
        Digest any = Digest.of(BYTES);
        List<Source> names;
        try (ShareFile file = open(file(), LATER)) {
            names = List.of(file.name(), file.part(first).orElseThrow().name());
            for (Source name : names) {
                origin.openRun(name, any, first).close();
            }
        }

        for (Source name : names) {
            assertThatThrownBy(() -> origin.openRun(name, any, first)).isInstanceOf(OriginException.NotFound.class);
        }
    }

    @Test
    void aRangeEndsWithTheFile() throws IOException, OriginException, InterruptedException {
        try (ShareFile file = open(file(), LATER);
                OriginStream stream = file.openRun(new ByteRange(MIB, 8 * MIB))) {
            ByteBuffer read = stream.fill(ByteBuffer.allocate(8 * MIB)).flip();

            assertThat(read).isEqualTo(ByteBuffer.wrap(Arrays.copyOfRange(BYTES, MIB, BYTES.length)));
        }
    }

    @Test
    void aChangeWithTheSameSizeAndTimeWithholdsTheLastBytes()
            throws IOException, OriginException, InterruptedException {
        Path path = file();
        try (ShareFile file = open(path, LATER);
                OriginStream stream = file.open(0)) {
            stream.fill(ByteBuffer.allocate(MIB));
            overwrite(path);

            ByteBuffer rest = ByteBuffer.allocate(BYTES.length - MIB);
            assertThatThrownBy(() -> stream.fill(rest)).hasMessageContaining(path + " changed");
            assertThat(rest.hasRemaining()).isTrue();
            assertThatThrownBy(file::confirmRead).isInstanceOf(OriginException.class);
            try (ShareFile now = open(path, LATER)) {
                assertThat(now.versionName()).isNotEqualTo(file.versionName());
            }
        }
    }

    @Test
    void aNewFileIsReadAfterTwoSecondsEvenIfTheServersClockIsAMinuteBehind()
            throws IOException, OriginException, InterruptedException {
        Path path = file();
        long start = System.nanoTime();
        try (ShareFile file = open(path, InstantSource.offset(InstantSource.system(), Duration.ofMinutes(1)))) {
            var _ = file.version();
        }

        assertThat(Duration.ofNanos(System.nanoTime() - start)).isGreaterThan(Duration.ofMillis(1_999));
    }

    @Test
    void theRecordOfANewFileEndsWhenItHasSettledButItsBlobStays() throws Exception {
        Path path = file();
        PrivateNames names = new PrivateNames(new byte[PrivateNames.KEY_BYTES]);
        Digest digest = Digest.of(BYTES);
        ByteRange part = new ByteRange(0, MIB);
        try (ShareFile first = open(path, InstantSource.system());
                ShareFile second = open(path, InstantSource.system());
                ShareFile settled = open(path, LATER)) {
            ImageName early = first.versionName();

            assertThat(early).isEqualTo(second.versionName()).isNotEqualTo(settled.versionName());
            assertThat(first.part(part).orElseThrow().versionName())
                    .isNotEqualTo(settled.part(part).orElseThrow().versionName());
            assertThat(names.ofRecord(early, digest))
                    .isEqualTo(names.name(settled.versionName().wireName(), digest));
        }
    }

    @Test
    void aChangeFarInTheFutureIsRefused() throws IOException {
        Shares behind = shares(root, InstantSource.offset(InstantSource.system(), Duration.ofHours(-1)));
        try (Descriptor file = Descriptor.open(file())) {
            assertThatThrownBy(() -> behind.admit(file, 0)).hasMessageContaining("synchronize the clocks");
        }
    }

    @Test
    void aStreamOfAStalledShareEndsAndTheNextWaitsForTheServer() throws Exception {
        Path path = file();
        TestClock clock = new TestClock(Timeouts.STANDARD);
        BlockingQueue<Runnable> calls = new LinkedBlockingQueue<>();
        try (Descriptor file = Descriptor.open(path)) {
            OpenFile open = new OpenFile(
                    file,
                    new Share(root, clock.timeouts()),
                    calls::add,
                    path,
                    FileStatus.of(file),
                    Consistency.COHERENT);
            FutureTask<Integer> read =
                    new FutureTask<>(() -> new ShareStream(open, MIB, 0, MIB).read(ByteBuffer.allocate(1)));
            Thread.startVirtualThread(read);
            Await.until("the stream to end", () -> {
                clock.advance(Duration.ofHours(1));
                return read.isDone();
            });
            assertThat(read.exceptionNow()).hasMessageContaining(root + " does not answer");

            CountDownLatch reported = new CountDownLatch(1);
            open.onStall(reported::countDown);
            FutureTask<OriginStream> next =
                    new FutureTask<>(() -> new ShareFile(open, Digest.of(BYTES), false, 0, origin).open(0));
            Thread.startVirtualThread(next);
            reported.await();
            assertThat(calls).hasSize(1);
            calls.take().run();
            calls.take().run();

            next.get().close();
            assertThat(open.isStalled(1)).isFalse();
        }
    }

    @Test
    void oneUsersStuckCallsAreLimitedAndDelayNoOtherUser() throws Exception {
        Share share = new Share(root, Timeouts.STANDARD);
        Semaphore stuck = new Semaphore(0);
        CountDownLatch other = new CountDownLatch(1);
        int calls = Share.THREADS_PER_USER + Share.QUEUED_PER_USER_MAX;
        try {
            for (int i = 0; i < calls; i++) {
                share.threads(1001).execute(stuck::acquireUninterruptibly);
            }
            assertThatThrownBy(() -> share.threads(1001)).hasMessageContaining("your earlier pulls");
            share.threads(1002).execute(other::countDown);

            assertThat(other.await(1, TimeUnit.MINUTES)).isTrue();
            Await.until("the limit", () -> stuck.getQueueLength() == Share.THREADS_PER_USER);
        } finally {
            stuck.release(calls);
        }
    }

    @Test
    void aPathWithALinkIsAProblem(@TempDir Path other) throws IOException, InterruptedException {
        Path link = Files.createSymbolicLink(other.resolve("scratch"), root);
        Shares shares = shares(link, LATER);

        shares.probe();

        Await.until("the problem", () -> !shares.pathProblems().isEmpty());
        assertThat(shares.pathProblems().getFirst().text()).contains(link.toString(), "path to " + root);
    }

    @Test
    void closingAStreamEndsAReadThatTheShareDoesNotAnswer() throws IOException, InterruptedException {
        Path path = file();
        CountDownLatch asked = new CountDownLatch(1);
        CountDownLatch failed = new CountDownLatch(1);
        try (Descriptor file = Descriptor.open(path)) {
            Share hung = new Share(root, Timeouts.STRETCHED);
            ShareStream stream = new ShareStream(
                    new OpenFile(file, hung, _ -> asked.countDown(), path, FileStatus.of(file), Consistency.COHERENT),
                    MIB,
                    0,
                    MIB);
            Thread reader = Thread.startVirtualThread(() -> {
                try {
                    stream.read(ByteBuffer.allocate(1));
                } catch (IOException e) {
                    failed.countDown();
                }
            });
            asked.await();

            stream.close();

            assertThat(reader.join(Duration.ofMinutes(1))).isTrue();
            assertThat(failed.getCount()).isZero();
        }
    }
}
