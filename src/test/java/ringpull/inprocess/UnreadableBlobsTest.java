package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.cli.Ran;
import ringpull.transport.Await;

/** Commands that promise to save or to remove content also cover the blobs that cannot be read at the moment. */
class UnreadableBlobsTest {
    private static final KnownBlob ADDED = KnownBlob.random(1, LocalRing.MIB);

    @TempDir
    Path temp;

    private LocalRing ring;
    private LocalNode node;
    private LocalNode peer;

    @BeforeEach
    void start() throws Exception {
        ring = LocalRing.secure(temp);
        node = ring.join(ring.config("node"));
        peer = ring.join(ring.config("peer"));
        node.awaitEligible(2);
        peer.awaitEligible(2);
    }

    @AfterEach
    void stop() throws Exception {
        ring.close();
    }

    private String add(String option) throws Exception {
        String path = Files.write(temp.resolve("added"), ADDED.bytes()).toString();
        node.ringpull("add", option, path);
        peer.awaitHolder(node.name(), ADDED.digest());
        return path;
    }

    /** Puts a link to itself in the file's place, which cannot be opened. */
    private Path makeUnreadable() throws Exception {
        Path file = node.storedFile(ADDED.digest());
        replace(file, Files.createSymbolicLink(temp.resolve("loop"), file));
        var _ = node.run("verify", ADDED.digest().toString());
        Await.until("the problem", () -> node.view().problems().toString().contains("cannot be read"));
        return file;
    }

    private static void replace(Path file, Path with) throws IOException {
        Files.move(with, file, StandardCopyOption.ATOMIC_MOVE);
    }

    @ParameterizedTest
    @ValueSource(strings = {"--pin", "--no-pin"})
    void aDrainFailsUntilTheOnlyCopyCanBeRead(String option) throws Exception {
        var _ = add(option);
        Path file = makeUnreadable();

        Ran drain = node.run("drain");

        assertThat(drain.exitCode()).isNotZero();
        assertThat(drain.err()).contains("not saved: pinned or added blobs that cannot be read");

        replace(file, Files.write(temp.resolve("repaired"), ADDED.bytes()));
        node.checkStore();
        node.ringpull("drain");
        assertThat(peer.storedFile(ADDED.digest())).hasBinaryContent(ADDED.bytes());
    }

    @Test
    void aDrainHandsThePinToANodeThatHasACopy() throws Exception {
        String path = add("--pin");
        peer.pull(ADDED);
        node.awaitHolder(peer.name(), ADDED.digest());
        var _ = makeUnreadable();

        node.ringpull("drain");

        assertThat(peer.run("rm", path).err()).contains("is pinned");
    }

    @ParameterizedTest
    @ValueSource(strings = {"--pin", "--no-pin"})
    void rmDeletesTheFileOfAName(String option) throws Exception {
        String name = add(option);
        Path file = makeUnreadable();

        node.ringpull("rm", "--force", name);

        assertThat(Files.exists(file, LinkOption.NOFOLLOW_LINKS)).isFalse();
        assertThat(node.view().problems().toString()).doesNotContain("cannot be read");
    }
}
