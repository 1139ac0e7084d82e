package ringpull.cli.pull;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import ringpull.api.control.TestDaemon;
import ringpull.api.control.TestImages;
import ringpull.api.control.TestRing;
import ringpull.cli.Ran;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.config.TestConfig;
import ringpull.demo.LocalServer;
import ringpull.e2e.NeedsRoot;
import ringpull.host.os.TestMount;
import ringpull.store.memory.MemoryBlobStore;
import ringpull.v1.StatusReply;

/** {@code ringpull pull --to} with a small store. */
@Timeout(60)
class PullToTest {
    private static final int MIB = 1 << 20;
    private static final String RAW = "application/octet-stream";
    private static final String DOCKER = "application/vnd.docker.ai.";
    private static final String PACK = "application/vnd.cncf.model.";
    private static final String KIT = "application/vnd.kitops.modelkit.";

    @TempDir
    Path temp;

    private TestDaemon daemon;
    private LocalServer mirror;
    private Path to;

    @BeforeEach
    void start() throws IOException {
        to = temp.resolve("to");
        daemon = new TestDaemon(temp, MemoryBlobStore.create(TestConfig.quota(3 * MIB), InstantSource.system()));
        // Serves only what the store has at that moment, so an eviction cannot go unnoticed.
        mirror = LocalServer.start("/", exchange -> {
            String path = exchange.getRequestURI().getPath();
            byte[] bytes =
                    Files.readAllBytes(daemon.store.fileOf(Digest.parse(path.substring(path.lastIndexOf('/') + 1))));
            exchange.getResponseHeaders().set("Connection", "close");
            LocalServer.send(exchange, 200, bytes);
        });
        daemon.status = daemon.status.toBuilder()
                .setPorts(0, StatusReply.Port.newBuilder().setName("mirror").setAddress(mirror.host()))
                .build();
    }

    @AfterEach
    void stop() {
        mirror.close();
        daemon.close();
    }

    private String layer(String type, byte[] bytes, String name) {
        String title = name.isEmpty() ? "" : ",\"annotations\":{\"org.opencontainers.image.title\":\"" + name + "\"}";
        return "{\"mediaType\":\"%s\",\"digest\":\"%s\",\"size\":%d%s}"
                .formatted(type, daemon.publish(bytes), bytes.length, title);
    }

    private String push(String tag, String configType, String config, String... layers) {
        daemon.publish(tag, TestImages.manifest(layer(configType, utf8(config), ""), List.of(layers)));
        return TestDaemon.REPOSITORY + ":" + tag;
    }

    private Ran pull(String... layers) {
        return pullName(push("v1", RAW, "{}", layers));
    }

    private Ran pullName(String name) {
        return Ran.against(daemon.socket, "pull", "--to", to.toString(), name);
    }

    private static byte[] utf8(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    /** A tar archive in which every file has these bytes. */
    private byte[] tar(byte[] bytes, String option, String... names) throws IOException, InterruptedException {
        Path folder = Files.createTempDirectory(temp, "tar");
        for (String name : names) {
            Files.createDirectories(folder.resolve(name).resolveSibling(""));
            Files.write(folder.resolve(name), bytes);
        }
        List<String> command = new ArrayList<>(List.of("tar", "-C", folder.toString(), option));
        command.addAll(List.of(names));
        Process tar = new ProcessBuilder(command).start();
        byte[] archive = tar.getInputStream().readAllBytes();
        assertThat(tar.waitFor()).isZero();
        return archive;
    }

    private byte[] tar(String... names) throws IOException, InterruptedException {
        return tar(utf8("x"), "-c", names);
    }

    private List<String> written() throws IOException {
        try (Stream<Path> files = Files.walk(to)) {
            return files.filter(Files::isRegularFile)
                    .map(file -> to.relativize(file).toString())
                    .toList();
        }
    }

    private static void assertExit(Ran ran, int exitCode) {
        assertThat(ran.exitCode()).as(ran.out() + ran.err()).isEqualTo(exitCode);
    }

    @Test
    void aModelLargerThanTheStoreIsDownloadedOnce() {
        List<byte[]> files = Stream.of(0, 1, 2, 3, 4, 5)
                .map(i -> TestImages.bytes(i == 3 ? 4 * MIB + 7 : MIB, i))
                .toList();
        String[] layers = Stream.of(0, 1, 2, 3, 4, 5)
                .map(i -> layer(RAW, files.get(i), i + ".bin"))
                .toArray(String[]::new);

        assertExit(pull(layers), 0);
        assertExit(pull(layers), 0);

        for (int i = 0; i < files.size(); i++) {
            assertThat(Digest.of(read(i + ".bin"))).isEqualTo(Digest.of(files.get(i)));
        }
        assertThat(daemon.origin.bytesRead()).isLessThan(9 * MIB + 20_000);
        assertThat(daemon.store.find(Digest.of(files.getLast()))).isPresent();
    }

    private byte[] read(String name) {
        try {
            return Files.readAllBytes(to.resolve(name));
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }

    @Test
    void aFileLargerThanTheStoreComesFromAPeerOrResumesAtTheOrigin() throws IOException {
        byte[] held = TestImages.bytes(5 * MIB + 1, 1);
        byte[] other = TestImages.bytes(4 * MIB, 2);
        Digest digest = daemon.giveTo(TestRing.member("node-b", 'b', "r2", ""), held);
        daemon.origin.breakOffAfter(MIB + 5);

        Ran ran = pullName(digest.toString());

        assertExit(ran, 0);
        assertThat(ran.out()).contains("from node-b");
        assertThat(Digest.of(read(digest.hex()))).isEqualTo(digest);
        assertExit(pull(layer(RAW, other, "other")), 0);
        assertThat(Digest.of(read("other"))).isEqualTo(Digest.of(other));
    }

    @Test
    void bytesThatBypassTheStoreGetNoNameUnlessTheyAreRight() throws Exception {
        byte[] large = TestImages.bytes(4 * MIB, 1);
        byte[] archive = tar(large, "-c", "packed");
        String[] layers = {layer(RAW, large, "file"), layer(DOCKER + "dir.tar", archive, "")};
        daemon.origin.put(TestDaemon.REPOSITORY, ContentKind.BLOB, Digest.of(large), RAW, new byte[large.length]);
        daemon.origin.put(
                TestDaemon.REPOSITORY,
                ContentKind.BLOB,
                Digest.of(archive),
                RAW,
                tar(new byte[large.length], "-c", "packed"));

        assertExit(pull(layers), 1);
        assertThat(to).isEmptyDirectory();

        daemon.publish(large);
        daemon.publish(archive);
        assertExit(pull(layers), 0);
        assertThat(written()).containsExactlyInAnyOrder("file", "packed");
    }

    @Test
    void layersOfDockerModelRunnerGetItsNames() throws Exception {
        Ran ran = pull(
                layer(DOCKER + "gguf.v3", utf8("1"), ""),
                layer(DOCKER + "gguf.v3", utf8("2"), ""),
                layer(DOCKER + "mmproj", utf8("p"), ""),
                layer(DOCKER + "chat.template.jinja", utf8("t"), ""),
                layer(DOCKER + "license", utf8("l"), ""),
                layer(DOCKER + "vllm.config.tar", tar("config.json"), "vllm-config-81.tar"),
                layer(DOCKER + "dir.tar", tar("pooling/config.json"), ""));

        assertExit(ran, 0);
        assertThat(ran.out()).containsPattern("config +sha256:");
        assertThat(written())
                .containsExactlyInAnyOrder(
                        "model-00001-of-00002.gguf",
                        "model-00002-of-00002.gguf",
                        "model.mmproj",
                        "template.jinja",
                        "LICENSE",
                        "config.json",
                        "pooling/config.json");
    }

    @Test
    void aModelKitGetsItsBaseModelAndItsFolders() throws Exception {
        String config = KIT + "config.v1+json";
        String base = push(
                "base",
                config,
                "{\"model\":{\"path\":\"weights/model.gguf\"},\"docs\":[{\"path\":\"README\"}]}",
                layer(KIT + "model.v1.tar", tar("model.gguf"), ""),
                layer(KIT + "docs.v1.tar", tar("README"), ""));
        String tuned = push(
                "tuned",
                config,
                "{\"model\":{\"path\":\"" + base + "\",\"parts\":[{\"path\":\"lora/a.gguf\",\"digest\":\"any\"}]}}",
                layer(KIT + "modelpart.v1.tar", tar("lora/a.gguf"), ""));

        assertExit(pullName(tuned), 0);
        assertThat(written()).containsExactlyInAnyOrder("weights/model.gguf", "lora/a.gguf");

        Ran loop = pullName(push(
                "loop",
                config,
                "{\"model\":{\"path\":\"" + TestDaemon.REPOSITORY
                        + ":loop\"},\"datasets\":[{\"path\":\"data\",\"remotePath\":\"s3://b/k\"}]}"));
        assertExit(loop, 1);
        assertThat(loop.err()).contains("refer to each other", "s3://b/k");
    }

    private String pushModelPack(String tag, String kitfile, String... layers) {
        daemon.publish(tag, utf8("""
            {"schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json", "config": %s,
             "layers": [%s], "annotations": {"ml.kitops.modelkit.kitfile": "%s"}}
            """.formatted(
                        layer(PACK + "config.v1+json", utf8("{}"), ""),
                        String.join(",", layers),
                        kitfile.replace("'", "\\\""))));
        return TestDaemon.REPOSITORY + ":" + tag;
    }

    @Test
    void aKitInModelPackFormatGetsItsBaseModelAndReportsRemoteDatasets() throws Exception {
        String base = pushModelPack(
                "base",
                "{'model':{'path':'llama:8b.gguf','digest':'any'}}",
                layer(PACK + "weight.v1.tar", tar("./llama:8b.gguf"), ""),
                layer(PACK + "doc.v1.tar", tar("README"), ""));
        String model = "'model':{'path':'" + base + "','parts':[{'path':'lora.gguf','digest':'any'}]}";
        String part = layer(PACK + "weight.v1.tar", tar("lora.gguf"), "");

        assertExit(pullName(pushModelPack("tuned", "{" + model + "}", part)), 0);
        assertThat(written()).containsExactlyInAnyOrder("llama:8b.gguf", "lora.gguf");

        Ran remote = pullName(pushModelPack("data", "{'datasets':[{'path':'d','remotePath':'s3://b/k'}]}", part));
        assertExit(remote, 1);
        assertThat(remote.err()).contains("s3://b/k");
        assertExit(pullName(pushModelPack("damaged", "{'model'", part)), 1);
    }

    @Test
    void internalRegistryNamesAreRejected() throws IOException {
        Digest file = daemon.hold(utf8("a"));
        Digest manifest =
                daemon.hold(TestImages.manifest(layer(RAW, utf8("a"), ""), List.of(layer(RAW, utf8("a"), "a"))));

        for (String registry : List.of("hub.invalid", "URL.invalid", "ring.invalid", "a.private.invalid")) {
            String name = registry + "/x@" + manifest;
            assertExit(pullName(name), 2);
            assertExit(Ran.against(daemon.socket, "holders", name), 2);
            assertThat(Ran.against(daemon.socket, "trace", name).err()).contains("reserved");
        }
        assertThat(to).doesNotExist();
        assertExit(pullName("ring.invalid/blobs@" + manifest), 0);
        assertExit(pullName(file.toString()), 0);
    }

    @Test
    void everySkippedLayerIsNamedAndFailsTheCommand() throws IOException {
        String foreign = layer(RAW, utf8("f"), "far").replaceFirst("\\{", "{\"urls\":[\"https://far.example/f\"],");

        Ran ran = pull(layer(RAW, utf8("a"), "a"), layer("application/x-unknown", utf8("b"), ""), foreign);

        assertExit(ran, 1);
        assertThat(ran.err()).contains(Digest.of(utf8("b")).toString(), "application/x-unknown", "far was skipped");
        assertThat(written()).containsExactly("a");
    }

    @Test
    void noLayerIsAddedToAFileOfAnotherVersion() throws Exception {
        assertExit(pull(layer(RAW, utf8("old"), "b")), 0);
        String later = layer(RAW, utf8("later"), "later");

        assertExit(pull(layer(RAW, utf8("a"), "a"), layer(RAW, utf8("new"), "b"), later), 1);
        assertThat(written()).containsExactly("b");

        assertExit(pull(layer(DOCKER + "dir.tar", tar("a", "b", "c"), ""), later), 1);
        assertThat(written()).containsExactly("b");
    }

    @Test
    void partFilesOfAKilledPullAreRemovedEvenIfNothingIsWritten() throws IOException {
        String file = layer(RAW, utf8("a"), "sub/a");
        assertExit(pull(file), 0);
        Files.write(to.resolve(".ringpull-" + UUID.randomUUID() + ".part"), new byte[9]);
        Files.write(to.resolve("sub/.ringpull-" + UUID.randomUUID() + ".part"), new byte[9]);

        assertExit(pull(file), 0);

        assertThat(written()).containsExactly("sub/a");
    }

    @Test
    @NeedsRoot
    void theTargetDiskIsNotFilled() throws Exception {
        byte[] bomb = tar(new byte[3 * MIB], "-cz", "a/1", "a/2", "a/3");
        try (TestMount _ = TestMount.tmpfs(Files.createDirectory(to), "size=8m")) {
            Ran unpacked = pull(layer(DOCKER + "dir.tar", bomb, ""), layer(RAW, utf8("later"), "later"));
            long before = daemon.origin.bytesRead();
            Ran copied = pull(layer(RAW, new byte[9 * MIB], "large"));

            assertExit(unpacked, 1);
            assertExit(copied, 1);
            assertThat(unpacked.err()).contains("not enough free space", "later was skipped");
            assertThat(copied.err()).contains("9.0 MiB are needed and 8.0 MiB are free");
            assertThat(daemon.origin.bytesRead() - before).isLessThan(MIB);
            assertThat(to).isEmptyDirectory();
        }
    }
}
