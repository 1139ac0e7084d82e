package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.e2e.NeedsPrograms;
import ringpull.e2e.NeedsRoot;
import ringpull.transport.Await;

/** Shares on a FUSE file system that keeps the pages of a rewritten file. */
@NeedsRoot
@NeedsPrograms("cc")
class FuseSharesTest extends MountFixture {
    private static final Path ROOT =
            Path.of(System.getProperty("ringpull.root", ".")).toAbsolutePath().normalize();
    private static final byte[] OLD = KnownBlob.random(1, 300_001).bytes();
    private static final byte[] NEW = KnownBlob.random(2, OLD.length).bytes();

    private @Nullable Process server;
    private Path export;
    private Path share;

    @BeforeEach
    void createFolders() throws IOException {
        export = Files.createDirectory(temp.resolve("export"));
        share = Files.createDirectory(temp.resolve("share"));
        write(OLD);
    }

    private LocalNode nodeWithShare(String subtype) throws Exception {
        String program = temp + "/stalefs";
        assertThat(succeeds("cc", "-I/usr/include/fuse3", "-o", program, ROOT + "/src/test/lab/stalefs.c", "-lfuse3"))
                .as("the server builds, which needs libfuse3-dev")
                .isTrue();
        server = new ProcessBuilder(program, "-f", "-o", "ro,subtype=" + subtype, share.toString())
                .directory(export.toFile())
                .start();
        Await.until("the share is mounted", () -> Files.exists(share.resolve("weights")));
        assertThat(share.resolve("weights")).hasBinaryContent(OLD);
        return ring.join(withHub(ring.config("n1"), "[[share]]\npath = '" + share + "'"));
    }

    @AfterEach
    void stopServer() throws InterruptedException {
        if (server != null) {
            server.destroyForcibly().waitFor();
        }
    }

    private void write(byte[] bytes) throws IOException {
        Files.setLastModifiedTime(Files.write(export.resolve("weights"), bytes), FileTime.fromMillis(0));
    }

    @Test
    void theDaemonReadsPastOldPagesThatAJobHasMapped() throws Exception {
        LocalNode node = nodeWithShare("other");
        try (Arena job = Arena.ofConfined();
                FileChannel file = FileChannel.open(share.resolve("weights"))) {
            file.map(FileChannel.MapMode.READ_ONLY, 0, OLD.length, job).load();
            write(NEW);
            assertThat(share.resolve("weights")).hasBinaryContent(OLD);

            node.ringpull("pull", "--to", temp + "/to", "file://" + share);
        }

        assertThat(temp.resolve("to/weights")).hasBinaryContent(NEW);
    }

    @Test
    void aFileSystemThatRefusesDirectReadsGivesTheNewBytes() throws Exception {
        LocalNode node = nodeWithShare("other");
        Files.createFile(export.resolve("buffered"));
        write(NEW);

        node.ringpull("pull", "--to", temp + "/to", "file://" + share + "/weights");

        assertThat(temp.resolve("to/weights")).hasBinaryContent(NEW);
    }

    @Test
    void addDoesNotPublishOldPages() throws Exception {
        LocalNode node = nodeWithShare("other");
        write(NEW);

        assertThat(node.ringpull("add", share.toString()).out())
                .contains(Digest.of(NEW).toString());
    }

    @Test
    void aFileSystemWithoutCtimeIsCopiedAndNeverShared() throws Exception {
        LocalNode node = nodeWithShare("rclone");
        String name = "file://" + share;
        node.ringpull("pull", "--atomic", "--to", temp + "/atomic", name);
        write(NEW);

        node.ringpull("pull", "--atomic", "--to", temp + "/atomic", name);
        assertThat(node.ringpull("pull", "--to", temp + "/plain", name).err()).contains("copies its files directly");

        assertThat(temp.resolve("atomic/weights")).hasBinaryContent(NEW);
        assertThat(temp.resolve("plain/weights")).hasBinaryContent(NEW);
        for (Ran refused : List.of(node.run("pull", name), node.run("mount", name, temp + "/mounted"))) {
            assertThat(refused.exitCode()).isOne();
            assertThat(refused.err()).contains("fuse.rclone", "pull --to");
        }
        assertThat(node.run("pull", "--to", temp + "/other", "--sha256", "0".repeat(64), name + "/weights")
                        .exitCode())
                .isEqualTo(2);
        assertThat(node.fromOrigin()).isZero();
    }

    @Test
    void aFolderThatGainsAFileIsNotMounted() throws Exception {
        LocalNode node = nodeWithShare("other");
        Files.writeString(export.resolve("grows"), "yes");

        Ran ran = node.run("mount", "file://" + share, temp + "/mounted");

        assertThat(ran.exitCode()).isOne();
        assertThat(ran.err()).contains(share + " changed");
        assertThat(temp.resolve("mounted/weights")).doesNotExist();
    }
}
