package ringpull.cli.content;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.api.control.TestDaemon;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.core.config.TestConfig;
import ringpull.store.rocksdb.RocksBlobStore;

/** {@code ringpull verify} against the control service over a store of files. */
class VerifyTest {
    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path directory;

    @SuppressWarnings("NullAway.Init")
    private Path state;

    @SuppressWarnings("NullAway.Init")
    private TestDaemon daemon;

    private final byte[] content = new byte[3 << 20];

    @BeforeEach
    void start() throws IOException {
        state = directory.resolve("state");
        daemon = new TestDaemon(
                directory,
                RocksBlobStore.open(state, TestConfig.quota(TestDaemon.QUOTA_BYTES), InstantSource.system()));
        new Random().nextBytes(content);
    }

    @AfterEach
    void stop() {
        daemon.close();
    }

    private Ran ringpull(String... arguments) {
        return Ran.against(daemon.socket, arguments);
    }

    @Test
    void allBlobsAreIntact() throws IOException {
        daemon.hold(content);
        daemon.hold(new byte[0]);

        Ran ran = ringpull("verify", "--all");

        assertThat(ran.exitCode()).isZero();
        assertThat(ran.out()).startsWith("2 blobs verified, 3.0 MiB sound, in ").contains("(");
        JsonNode json = ringpull("verify", "--all", "--json").json();
        assertThat(json.get("blobs").asInt()).isEqualTo(2);
        assertThat(json.get("bytes").asLong()).isEqualTo(content.length);
        assertThat(json.get("damaged").asInt()).isZero();
        assertThat(json.get("findings")).isEmpty();
        assertThat(json.get("hasher").asText()).isNotEmpty();
    }

    @Test
    void aMissingOrTruncatedFileIsNoSuccess() throws IOException {
        Digest deleted = daemon.hold(new byte[1]);
        Digest truncated = daemon.hold(content);
        Files.delete(state.resolve("blobs/sha256/" + deleted.hex()));
        Files.write(state.resolve("blobs/sha256/" + truncated.hex()), new byte[1]);

        assertThat(ringpull("verify", deleted.toString()).exitCode()).isEqualTo(1);
        Ran all = ringpull("verify", "--all");

        assertThat(all.exitCode()).isEqualTo(3);
        assertThat(all.out()).contains(truncated.toString(), "0 blobs verified");
    }

    @Test
    void oneThatRottedIsNamedAndFetchedAgain() throws IOException {
        daemon.publish(content);
        Digest digest = daemon.hold(content);
        rot(digest);

        Ran ran = ringpull("verify", digest.toString());

        assertThat(ran.exitCode()).isEqualTo(1);
        assertThat(ran.out())
                .contains(digest + "  damaged: 1 of 3 chunks on disk are corrupt; ")
                .contains("1 damaged, 0 unreadable");
    }

    @Test
    void whatRottedIsInTheJsonToo() throws IOException {
        Digest digest = daemon.hold(content);
        rot(digest);

        JsonNode json = ringpull("verify", "--all", "--json").json();

        assertThat(json.get("damaged").asInt()).isEqualTo(1);
        assertThat(json.at("/findings/0/digest").asText()).isEqualTo(digest.toString());
        assertThat(json.at("/findings/0/state").asText()).isEqualTo("damaged");
        assertThat(json.at("/findings/0/damaged_chunks").asInt()).isEqualTo(1);
        assertThat(daemon.store.find(digest)).isEmpty();
    }

    @Test
    void whatIsNotHereIsNotFound() {
        Ran ran = ringpull("verify", "sha256:" + "ab".repeat(32));

        assertThat(ran.exitCode()).isEqualTo(5);
        assertThat(ran.err()).contains("is not complete on this node");
    }

    @Test
    void somethingMustBeNamedAndBeADigest() {
        assertThat(ringpull("verify").exitCode()).isEqualTo(2);
        assertThat(ringpull("verify", "--all", "sha256:" + "ab".repeat(32)).exitCode())
                .isEqualTo(2);
        assertThat(ringpull("verify", "debian:12").exitCode()).isEqualTo(2);
        assertThat(ringpull("verify", "").exitCode()).as("not all").isEqualTo(2);
        assertThat(ringpull("verify", " ").exitCode()).isEqualTo(2);
    }

    /** Flips a bit in the second chunk of what lies on disk. */
    private void rot(Digest digest) throws IOException {
        Path file = state.resolve("blobs/sha256").resolve(digest.hex());
        try (RandomAccessFile bytes = new RandomAccessFile(file.toFile(), "rw")) {
            bytes.seek(1 << 20);
            int was = bytes.read();
            bytes.seek(1 << 20);
            bytes.write(was ^ 1);
        }
    }
}
