package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.io.MoreFiles;
import com.google.common.io.RecursiveDeleteOption;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.e2e.NeedsPrograms;
import ringpull.e2e.NeedsRoot;
import ringpull.host.os.Mounts;
import ringpull.host.os.TestMount;
import ringpull.transport.Await;

/** Whatever happens to a store's disk, clients get the right bytes, the node reports it, and it recovers without losing a pinned file. */
@NeedsRoot
@NeedsPrograms("cc")
class FailingStoreTest extends MountFixture {
    private static final Path ROOT =
            Path.of(System.getProperty("ringpull.root", ".")).toAbsolutePath().normalize();
    private static final KnownBlob ADDED = KnownBlob.random(1, 2 * LocalRing.MIB);
    private static final byte[] SHARD = KnownBlob.random(2, 5 * LocalRing.MIB).bytes();

    private static final int ENOENT = 2;
    private static final int EIO = 5;
    private static final int EACCES = 13;
    private static final int EXDEV = 18;
    private static final int EROFS = 30;

    @TempDir
    static Path programs;

    private @Nullable Process server;

    @SuppressWarnings("NullAway.Init") // each test starts it on its own disk
    private LocalNode peer;

    @SuppressWarnings("NullAway.Init") // each test starts it on its own disk
    private LocalNode node;

    /** @param spared the number of such calls that still succeed */
    record Fault(String call, int error, int spared) {}

    enum Client {
        LOADER,
        CONTAINERD,
        PULL_TO
    }

    @Override
    LocalRing make(Path directory) throws IOException {
        return LocalRing.secure(directory);
    }

    @BeforeAll
    static void buildServer() throws Exception {
        String source = ROOT + "/src/test/lab/faultyfs.c";
        assertThat(succeeds("cc", "-I/usr/include/fuse3", "-o", programs + "/faultyfs", source, "-lfuse3"))
                .as("the server builds, which needs libfuse3-dev")
                .isTrue();
    }

    @AfterEach
    void stopServer() throws Exception {
        if (server != null) {
            repair();
            node.kill();
            server.destroyForcibly().waitFor();
        }
    }

    private Path state() throws IOException {
        return Files.createDirectories(temp.resolve("node/state"));
    }

    /** The peer starts first, so that this process maps no native library from a disk that fails. */
    private void start() throws Exception {
        peer = grow(1).getFirst();
        node = ring.join(withHub(ring.config("node"), "published = ['acme/*']"));
        node.ringpull(
                "add",
                "--pin",
                Files.write(temp.resolve("added"), ADDED.bytes()).toString());
        peer.awaitHolder(node.name(), ADDED.digest());
    }

    private void startOnFuse() throws Exception {
        Path files = Files.createDirectories(temp.resolve("fuse/files"));
        Files.createFile(files.resolve("mounted"));
        server = new ProcessBuilder(programs + "/faultyfs", "-f", state().toString())
                .directory(temp.resolve("fuse").toFile())
                .start();
        Await.until("the disk is mounted", () -> Files.exists(state().resolve("mounted")));
        start();
    }

    private void fail(Fault fault) throws IOException {
        Files.writeString(temp.resolve("fuse/fault"), fault.call + " " + fault.error + " " + fault.spared);
    }

    private void repair() throws IOException {
        Files.deleteIfExists(temp.resolve("fuse/fault"));
    }

    private double problems() throws IOException, InterruptedException {
        return node.metric("ringpull_problems", Map.of("kind", "store"));
    }

    private void awaitProblem(String text) throws Exception {
        Await.until(
                "a problem with '" + text + "'",
                () -> node.view().problems().toString().contains(text));
    }

    private void assertRecovers() throws Exception {
        Await.until("the end of the problems", () -> problems() == 0);
        KnownBlob fresh = node.pull(ring.blob(100_000));
        assertThat(node.storedFile(fresh.digest())).hasBinaryContent(fresh.bytes());
    }

    private void assertAddedFileIsKept() throws Exception {
        peer.awaitHolder(node.name(), ADDED.digest());
        peer.pull(ADDED);
        assertThat(node.storedFile(ADDED.digest())).hasBinaryContent(ADDED.bytes());
        assertThat(listing(node)).contains(temp + "/added");
    }

    static Stream<Arguments> faults() {
        return Stream.of(
                        new Fault("stat", EIO, 0),
                        new Fault("statfs", EIO, 0),
                        new Fault("create", EROFS, 0),
                        new Fault("fallocate", EIO, 0),
                        new Fault("open", EACCES, 0),
                        new Fault("write", EIO, 0),
                        new Fault("write", EIO, 8),
                        new Fault("read", EIO, 0),
                        new Fault("read", EIO, 4),
                        new Fault("rename", EXDEV, 0),
                        new Fault("fsync", EIO, 0),
                        new Fault("fsyncdir", EIO, 0),
                        new Fault("unlink", EIO, 0))
                .flatMap(fault -> Stream.of(Client.values()).map(client -> Arguments.of(fault, client)));
    }

    @ParameterizedTest
    @MethodSource("faults")
    void eachKindOfCallFails(Fault fault, Client client) throws Exception {
        hub.with("shard.safetensors", SHARD);
        startOnFuse();
        KnownBlob cached = node.pull(ring.blob(1000));

        fail(fault);
        switch (client) {
            case LOADER -> snapshot(node);
            case CONTAINERD -> node.pullDespiteRefusals(ring.blob(SHARD.length));
            case PULL_TO -> assertPullsModel();
        }
        // A download neither syncs nor deletes.
        node.checkStore();
        var _ = node.run("rm", cached.digest().toString());

        Await.until("a problem", () -> problems() > 0 && readiness().contains("problem: store"));
        awaitProblem(node.config().directory() + "/state");
        node.pull(ring.blob(SHARD.length));

        repair();
        node.checkStore();
        node.checkStore();
        assertRecovers();
        assertAddedFileIsKept();
    }

    private void assertPullsModel() {
        Path folder = temp.resolve("model");
        node.ringpull("pull", "--to", folder.toString(), NAME);
        hub.files().forEach((path, bytes) -> assertThat(folder.resolve(path)).hasBinaryContent(bytes));
    }

    private String readiness() throws IOException {
        try (InputStream in = URI.create("http://" + node.address("metrics") + "/readyz")
                .toURL()
                .openStream()) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8);
        }
    }

    /** The disk fails at each step between the download and the copy. */
    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3})
    void aCopyGetsAFileThatTheStoreHasJustLost(int sparedReads) throws Exception {
        startOnFuse();
        peer.ringpull("pull", NAME + "/config.json");
        node.awaitHolder(peer.name(), Digest.of(CONFIG));

        fail(new Fault("read", EIO, sparedReads));
        node.ringpull("pull", "--to", temp + "/model", NAME + "/config.json");

        assertThat(temp.resolve("model/config.json")).hasBinaryContent(CONFIG);
    }

    @Test
    void aPublishedModelComesFromItsHolders() throws Exception {
        startOnFuse();
        Path model = Files.createDirectories(temp.resolve("published"));
        Files.write(model.resolve("shard.safetensors"), SHARD);
        peer.ringpull("add", model.toString(), "--name", "acme/policy", "--copies=1");
        node.awaitHolder(peer.name(), Digest.of(SHARD));

        fail(new Fault("create", EROFS, 0));
        HttpResponse<byte[]> loaded = node.send("GET", "/acme/policy/resolve/main/shard.safetensors");
        node.ringpull("pull", "ring://acme/policy", "--to", temp + "/copy");

        assertThat(loaded.statusCode()).isEqualTo(200);
        assertThat(Digest.of(loaded.body())).isEqualTo(Digest.of(SHARD));
        assertThat(temp.resolve("copy/shard.safetensors")).hasBinaryContent(SHARD);
    }

    @Test
    void unreadableBlobsAreNotAnnouncedAndReturn() throws Exception {
        startOnFuse();
        node.ringpull("pin", NAME);

        fail(new Fault("read", EIO, 0));
        snapshot(node);

        Await.until(
                "a blob that nobody has asked for is withdrawn",
                () -> peer.view().holders(ADDED.digest()).isEmpty());
        assertThat(node.run("verify", ADDED.digest().toString()).exitCode()).isNotZero();
        assertThat(readiness()).doesNotContain(ADDED.digest().hex());

        repair();
        assertRecovers();
        assertAddedFileIsKept();
        assertThat(node.storedFile(Digest.of(WEIGHTS))).hasBinaryContent(WEIGHTS);
    }

    @Test
    void aReadErrorInTheMiddleOfAFileCostsNoChunk() throws Exception {
        startOnFuse();

        fail(new Fault("read", EIO, 1));
        assertThat(node.run("verify", ADDED.digest().toString()).exitCode()).isNotZero();
        awaitProblem("cannot be read");

        repair();
        assertRecovers();
        assertAddedFileIsKept();
    }

    /** As if the disk returned just after each attempt to open the file. */
    @Test
    void aFileThatOnlySeemsMissingIsKept() throws Exception {
        startOnFuse();

        fail(new Fault("open", ENOENT, 0));
        var _ = node.run("verify", ADDED.digest().toString());
        Await.until(
                "the blob is withdrawn",
                () -> peer.view().holders(ADDED.digest()).isEmpty());

        repair();
        assertThat(node.storedFile(ADDED.digest())).exists();
        assertRecovers();
        assertAddedFileIsKept();
    }

    @Test
    void aReadErrorDeletesNoName() throws Exception {
        startOnFuse();
        List<String> names = files(temp.resolve("fuse/files/names"));

        fail(new Fault("read", EIO, 0));
        var _ = node.run("ls");

        assertThat(files(temp.resolve("fuse/files/names"))).isNotEmpty().isEqualTo(names);
    }

    @Test
    void foldersOfAnotherUserAreFoundWithoutAPull() throws Exception {
        startOnFuse();

        fail(new Fault("access", EACCES, 0));

        awaitProblem("chown -R");
        repair();
        assertRecovers();
    }

    @Test
    void nothingIsWrittenInPlaceOfAnUnmountedDisk() throws Exception {
        Path disk = Files.createDirectory(temp.resolve("disk"));
        var _ = TestMount.tmpfs(disk, "size=2g");
        String[] mount = {"mount", "--bind", disk.toString(), state().toString()};
        assertThat(succeeds(mount)).isTrue();
        start();

        Mounts.detach(state());
        snapshot(node);
        assertThat(node.run("pin", NAME).exitCode()).isNotZero();

        awaitProblem("no longer mounted");
        Await.until(
                "the blob is withdrawn",
                () -> peer.view().holders(ADDED.digest()).isEmpty());
        try (Stream<Path> all = Files.list(state())) {
            assertThat(all.filter(Files::isDirectory)).isEmpty();
        }

        assertThat(succeeds(mount)).isTrue();
        assertRecovers();
        assertAddedFileIsKept();
    }

    @Test
    void anEmptiedStoreIsCreatedAgainWithItsPins() throws Exception {
        start();
        node.ringpull("pin", NAME);

        MoreFiles.deleteDirectoryContents(state(), RecursiveDeleteOption.ALLOW_INSECURE);
        snapshot(node);

        Await.until(
                "the store is back", () -> !node.view().problems().toString().contains("has failed"));
        awaitProblem("incomplete");
        KnownBlob fresh = node.pull(ring.blob(100_000));
        node.stop();
        node = ring.join(node.config());
        assertThat(listing(node)).contains(temp + "/added", NAME);
        ring.registry().stop();
        node.pull(fresh);
    }

    @Test
    void theCheckFindsBlobsOnAnotherFileSystem() throws Exception {
        var _ = TestMount.tmpfs(Files.createDirectory(state().resolve("blobs")), "size=1m");

        Ran check = Ran.of("daemon", "--check", "--config=" + LocalNode.write(ring.config("node")));

        assertThat(check.exitCode()).isOne();
        assertThat(check.err()).contains("different file systems");
    }
}
