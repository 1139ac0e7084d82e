package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.Status.Code;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import ringpull.BesideOthers;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.demo.NodeConfig;
import ringpull.e2e.NeedsRoot;
import ringpull.fetch.verify.LadderSearch;
import ringpull.host.os.CachedPages;
import ringpull.host.os.MemoryUse;
import ringpull.host.os.Mounts;
import ringpull.host.os.TestMount;
import ringpull.origin.OriginContract;
import ringpull.transport.Await;

/** What mounts, volumes and copies leave in the page cache of a node that gets a model from another. */
@NeedsRoot
@BesideOthers
class MountPagesTest extends CsiFixture {
    /** A blob without a ladder never bypasses the cache. */
    private static final byte[] SHARD = OriginContract.random((int) LadderSearch.BLOB_BYTES_MIN);

    private static final Digest DIGEST = Digest.of(SHARD);

    /** A slow disk may get a part of a download through the cache, and the store reads the first page of a file that it opens. */
    private static final long UNCACHED_BYTES_MAX = SHARD.length / 2;

    private LocalNode node;
    private volatile long spareBytes = 1L << 30;

    @BeforeEach
    void holdModelElsewhere() throws Exception {
        hub.with("shard", SHARD);
        ring.join(withHub(ring.config("holder").quota("64 MiB"), "")).ringpull("pull", NAME);
        Path disk = Files.createDirectories(ring.config("n1").directory());
        var _ = TestMount.ext4(disk, temp.resolve("image"), 128);
        start(withHub(ring.config("n1").quota("64 MiB"), ""));
        node.awaitHolder("holder", DIGEST);
    }

    /** Runs before the disk is detached. */
    @AfterEach
    void stopNode() throws InterruptedException {
        if (node != null) {
            node.kill();
        }
    }

    private void start(NodeConfig config) throws Exception {
        node = ring.join(config);
        node.store().pages().limitBy(() -> new MemoryUse.Left(spareBytes, spareBytes));
    }

    private long cachedBytes() throws IOException {
        return CachedPages.bytes(node.storedFile(DIGEST));
    }

    private void awaitCached() throws IOException, InterruptedException {
        Await.until("the read-ahead", () -> cachedBytes() == SHARD.length);
    }

    private Ran mount(int exitCode, String... options) {
        String[] arguments =
                Stream.concat(Stream.of(NAME, temp + "/m"), Stream.of(options)).toArray(String[]::new);
        Ran ran = Ran.mount(node.socket(), Map.of("HOME", temp.toString()), arguments);
        assertThat(ran.exitCode()).as(ran.toString()).isEqualTo(exitCode);
        return ran;
    }

    /** The bytes that the node's disk has read. */
    private long readBytes() throws IOException {
        long device = (long) Files.getAttribute(node.config().directory(), "unix:dev");
        Path stat = Path.of("/sys/dev/block/7:" + ((device & 0xff) | (device >> 12 & 0xfff00)), "stat");
        return 512 * Long.parseLong(Files.readString(stat).strip().split(" +", -1)[2]);
    }

    private void assertBypassed() throws IOException {
        assertThat(node.store().pages().allows(DIGEST)).isFalse();
        assertThat(cachedBytes()).isLessThan(UNCACHED_BYTES_MAX);
    }

    @Test
    void aMountIsNotReadBackFromTheDisk() throws Exception {
        long before = readBytes();
        mount(0);
        assertThat(temp.resolve("m/shard")).hasBinaryContent(SHARD);
        assertThat(readBytes() - before).isLessThan(UNCACHED_BYTES_MAX);
    }

    @Test
    void aCopyIsNotReadBackFromTheDisk() throws Exception {
        long before = readBytes();
        node.ringpull("pull", NAME, "--to", temp + "/copy");
        assertThat(temp.resolve("copy/shard")).hasBinaryContent(SHARD);
        assertThat(readBytes() - before).isLessThan(UNCACHED_BYTES_MAX);
    }

    @Test
    void aPullBypassesTheCacheAndALaterMountIsReadAhead() throws Exception {
        node.ringpull("pull", NAME);
        assertBypassed();

        mount(0);
        awaitCached();
    }

    @Test
    void aModelThatDoesNotFitIsCachedOnlyWithWarm() throws Exception {
        spareBytes = 2L * SHARD.length - 1;
        mount(0);
        assertBypassed();

        node.ringpull("unmount", temp + "/m");
        mount(0, "--warm");
        assertThat(cachedBytes()).isEqualTo(SHARD.length);
    }

    @Test
    void aLoaderWithDirectIoDeclines() throws Exception {
        assertThat(mount(2, "--warm", "--no-warm").err()).contains("either");
        mount(0, "--no-warm");
        assertBypassed();

        drive(node);
        assertThat(publish(Code.INVALID_ARGUMENT, kubelet.volume("a", NAME).putVolumeContext("warm", "no")))
                .contains("warm must");
        publish(Code.OK, kubelet.volume("a", NAME).putVolumeContext("warm", "false"));
        assertBypassed();
    }

    @Test
    void aVolumeIsReadAheadAfterAReboot() throws Exception {
        drive(node);
        publish(Code.OK, kubelet.volume("a", NAME));
        awaitCached();
        kubelet.unpublish("none"); // waits for the sync
        Mounts.detach(kubelet.target("a"));
        CachedPages.drop(node.storedFile(DIGEST));

        publishAgain(kubelet.volume("a", NAME));
        awaitCached();
    }

    @Test
    void pagesAreGivenBackWhenMemoryIsShortAlsoAfterARestart() throws Exception {
        mount(0);
        node.store().sync(List.of(DIGEST));
        assertGivenBack();

        spareBytes = 0;
        node.stop();
        start(node.config());
        assertGivenBack();
    }

    private void assertGivenBack() throws Exception {
        assertThat(temp.resolve("m/shard")).hasBinaryContent(SHARD);
        spareBytes = -1;
        Await.until("the pages to be dropped", () -> cachedBytes() < UNCACHED_BYTES_MAX);
        // What a job reads from now on is its own.
        Await.until("the end of the drops", () -> !node.store().pages().cached().contains(DIGEST));
    }

    @Test
    void pagesThatALoaderHasMappedAreGivenBackAfterItsLoad() throws Exception {
        mount(0);
        node.store().sync(List.of(DIGEST));
        try (Arena load = Arena.ofConfined();
                FileChannel shard = FileChannel.open(temp.resolve("m/shard"))) {
            shard.map(FileChannel.MapMode.READ_ONLY, 0, SHARD.length, load).load();
            AtomicInteger checks = new AtomicInteger();
            node.store().pages().limitBy(() -> {
                checks.incrementAndGet();
                return new MemoryUse.Left(-1, -1);
            });
            Await.until("a second attempt", () -> checks.get() > 1);
            assertThat(cachedBytes()).isEqualTo(SHARD.length);
        }

        Await.until("the pages to be dropped", () -> cachedBytes() < UNCACHED_BYTES_MAX);
    }
}
