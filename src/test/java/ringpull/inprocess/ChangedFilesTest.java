package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import ringpull.Slow;
import ringpull.api.mirror.RawClient;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.core.blob.FileVersion;
import ringpull.origin.OriginContract;
import ringpull.transport.Await;

/** A stored file changes while a client reads it. The file is larger than the buffers of a socket. */
@Slow
class ChangedFilesTest extends HubRingFixture {
    private static final byte[] LARGE = OriginContract.random(24 * LocalRing.MIB);
    private static final Digest DIGEST = Digest.of(LARGE);
    private static final String FILE = AT_COMMIT + "large";

    private LocalNode node;

    @TempDir
    Path links;

    enum Change {
        WRITE,
        HIDDEN_WRITE,
        WRITE_AND_REMOVE,
        TOUCH,
        LINK,
        REMOVE
    }

    @BeforeEach
    void start() throws IOException, InterruptedException {
        hub.with("large", LARGE);
        node = grow(1).getFirst();
    }

    private void apply(Change change, Digest digest, int offset) throws IOException, InterruptedException {
        Path file = node.storedFile(digest);
        Await.until("the blob is stored", () -> node.trace(digest).toString().contains("verified and stored"));
        FileVersion before = FileVersion.of(file);
        Await.until(
                "the file system's clock advances",
                () -> FileVersion.of(Files.writeString(links.resolve("clock"), "x"))
                                .changed()
                                .compareTo(before.changed())
                        > 0);
        if (Set.of(Change.WRITE, Change.HIDDEN_WRITE, Change.WRITE_AND_REMOVE).contains(change)) {
            try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
                channel.write(ByteBuffer.allocate(16), offset);
            }
        }
        switch (change) {
            case WRITE -> {}
            case HIDDEN_WRITE -> Files.setLastModifiedTime(file, before.modified());
            case TOUCH -> Files.setLastModifiedTime(file, FileTime.fromMillis(0));
            case LINK -> Files.createLink(links.resolve("link"), file);
            case REMOVE, WRITE_AND_REMOVE -> node.ringpull("rm", NAME);
        }
    }

    /** Returns the body of a response during which the file has changed. */
    private byte[] read(String path, Digest digest, Change change, int offset, String range)
            throws IOException, InterruptedException {
        try (RawClient client = new RawClient(
                new InetSocketAddress(node.mirror().getHost(), node.mirror().getPort()), 60_000, 64 << 10)) {
            assertThat(client.get(path, "Connection: close", "Range: " + range)
                            .readHead()
                            .status())
                    .isIn(200, 206);
            apply(change, digest, offset);
            return client.readRest().bytes();
        }
    }

    @ParameterizedTest
    @EnumSource(Change.class)
    void aRegistryClientGetsTheEndOnlyIfNothingWasWritten(Change change) throws Exception {
        node.ringpull("pull", NAME);

        byte[] body = read("/v2/any/blobs/" + DIGEST, DIGEST, change, 12 * LocalRing.MIB, "");

        if (change == Change.LINK || change == Change.REMOVE) {
            assertThat(Digest.of(body)).isEqualTo(DIGEST);
        } else {
            assertThat(body.length).isLessThan(LARGE.length);
        }
    }

    @Test
    void aResponseThatBeganDuringTheDownloadIsCheckedToo() throws Exception {
        KnownBlob blob = ring.blob(LARGE.length);

        byte[] body = read(
                blob.path(LocalRing.REPOSITORY) + "?ns=" + LocalRing.REGISTRY,
                blob.digest(),
                Change.WRITE,
                12 * LocalRing.MIB,
                "");

        assertThat(body.length).isLessThan(LARGE.length);
    }

    /** A loader would append to the bytes of an aborted response. The first offset is in the socket's buffers during the write. */
    @ParameterizedTest
    @CsvSource({"WRITE, 1000", "WRITE, 12000000", "HIDDEN_WRITE, 12000000", "WRITE_AND_REMOVE, 12000000", "LINK, 0"})
    void aLoaderGetsTheRightFile(Change change, int offset) throws Exception {
        assertThat(Digest.of(read(FILE, DIGEST, change, offset, ""))).isEqualTo(DIGEST);
    }

    @Test
    void aXorbIsNotCompleted() throws Exception {
        node.ringpull("pull", NAME);
        String route = header(node.send("HEAD", FILE, "User-Agent", "hf_hub/2.0.0"), "X-Xet-Refresh-Route");
        String token = header(node.send("GET", URI.create(route).getPath()), "X-Xet-Access-Token");
        JsonNode plan = new ObjectMapper()
                .readTree(node.send(
                                "GET",
                                "/hf/_xet/v1/reconstructions/" + DIGEST.hex(),
                                "Authorization",
                                "Bearer " + token)
                        .body());
        String xorb = URI.create(plan.findValue("url").asText()).getPath();
        int last = plan.findValue("url_range").path("end").asInt();

        assertThat(read(xorb, DIGEST, Change.WRITE, 12 * LocalRing.MIB, "bytes=0-" + last).length)
                .isEqualTo(last);
    }

    @Test
    void aCommandDoesNotFollowADamagedManifest() throws Exception {
        Path folder = Files.createDirectory(links.resolve("folder"));
        Files.writeString(folder.resolve("first"), "content");
        String name = "ring://team/folder";
        node.ringpull("add", folder.toString(), "--name", "team/folder");
        try (Stream<Path> files =
                Files.list(Objects.requireNonNull(node.storedFile(DIGEST).getParent()))) {
            for (Path file : files.toList()) {
                Files.writeString(
                        file,
                        Files.readString(file, StandardCharsets.ISO_8859_1).replace("first", "other"),
                        StandardCharsets.ISO_8859_1);
            }
        }

        Ran pull = node.run("pull", name);

        assertThat(pull.exitCode()).isNotZero();
        assertThat(pull.err()).contains("ringpull verify");
    }
}
