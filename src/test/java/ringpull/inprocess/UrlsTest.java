package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.LocalRing.MIB;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.Slow;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Wait;
import ringpull.demo.NodeConfig;
import ringpull.origin.OriginContract;
import ringpull.transport.Await;

/** {@code ringpull pull} of files whose digest nobody knows, from a web server. */
@Slow
class UrlsTest extends LocalRingFixture {
    private final byte[] data = OriginContract.random(20 * MIB + 3);
    private WebServer server;
    private String url;
    private List<LocalNode> nodes = List.of();

    @BeforeEach
    void startServer() throws IOException {
        server = new WebServer();
        server.file = data;
        url = "http://" + server.host() + "/data.bin";
    }

    @AfterEach
    void stopServer() {
        server.close();
    }

    @Override
    LocalRing make(Path directory) throws IOException {
        return LocalRing.withSecret(directory);
    }

    private NodeConfig allowingServer(NodeConfig config) {
        return config.more("[[registry]]\nname = '" + server.host() + "'");
    }

    private Digest pull(LocalNode node, String from) throws IOException, InterruptedException {
        Path folder = Files.createTempDirectory(temp, "to");
        node.ringpull("pull", from, "--to", folder.toString());
        return Digest.of(Files.readAllBytes(folder.resolve("data.bin")));
    }

    private static void assertEnds(Ran ran, int exit, String message) {
        assertThat(ran.exitCode()).as(ran.toString()).isEqualTo(exit);
        assertThat(ran.out() + ran.err()).contains(message);
    }

    @Test
    void theRingDownloadsOneCopyInParallelRangesAndRecordsItsDigest() throws Exception {
        nodes = ring.grow(3, this::allowingServer);
        CountDownLatch ranges = new CountDownLatch(2);
        server.gate = _ -> {
            ranges.countDown();
            ranges.await();
            return true;
        };

        List<Digest> pulled = ring.atOnce(
                nodes.subList(0, 2), node -> pull(node, url + "?Expires=9999999999&Signature=" + node.name()));

        assertThat(pulled).containsOnly(Digest.of(data));
        assertThat(server.sentBytes.get()).isBetween((long) data.length, 2L * data.length - 1);
        Await.until(
                "the other private copy",
                () -> nodes.getFirst().run("holders", url).out().contains("n2 "));
        assertThat(nodes.getFirst().ringpull("trace", url).out())
                .startsWith(Digest.of(data).toString());
        assertEnds(nodes.get(2).run("pull", url + "?Signature=expired", "--to", temp.toString()), 1, "403");
        assertEnds(nodes.get(2).run("holders", url + "?other"), 5, "no node has a file from this URL");

        server.file = new byte[data.length];
        assertThat(pull(nodes.get(2), url)).isEqualTo(Digest.of(server.file));
        nodes.getFirst().ringpull("rm", url);
        Await.until(
                "another node that knows the public file",
                () -> nodes.getFirst().run("holders", url).out().contains("n3 "));
    }

    @Test
    void inARingWithoutASecretEachNodeDownloadsItAlone() throws Exception {
        try (LocalRing plain = LocalRing.plain(Files.createDirectory(temp.resolve("plain")))) {
            nodes = plain.grow(2, this::allowingServer);

            assertThat(plain.atOnce(nodes, node -> pull(node, url))).containsOnly(Digest.of(data));
            for (LocalNode node : nodes) {
                assertThat(node.fromPeers()).isZero();
            }
        }
    }

    @Test
    void anotherNodeTakesOverFromAReaderThatDies() throws Exception {
        nodes = ring.grow(2, this::allowingServer);
        CountDownLatch reading = new CountDownLatch(1);
        server.gate = _ -> {
            reading.countDown();
            new CountDownLatch(1).await();
            return true;
        };

        Future<Ran> first = ring.inBackground(() -> nodes.getFirst().run("pull", url, "--to", temp.toString()));
        reading.await();

        nodes.getFirst().kill();
        server.gate = _ -> true;
        ring.awaitSettled();
        ring.clock().advance(Wait.FIRST_READER);

        assertThat(pull(nodes.getLast(), url)).isEqualTo(Digest.of(data));
        assertThat(LocalRing.outcomeOf(first).exitCode()).isNotZero();
    }

    @Test
    void aReadGoesOnAfterABreakButNeverWithAnotherVersion() throws Exception {
        nodes = ring.grow(1, this::allowingServer);
        LocalNode node = nodes.getFirst();
        server.gate = firstByte -> firstByte > 0;
        assertThat(pull(node, url)).isEqualTo(Digest.of(data));

        server.gate = _ -> {
            server.file = new byte[data.length];
            return false;
        };
        assertEnds(node.run("pull", url + "?changing", "--to", temp.toString()), 1, "another version");
        assertThat(temp.resolve("data.bin")).doesNotExist();

        server.gate = _ -> true;
        server.knowsRanges = false;
        assertThat(pull(node, url + "?whole")).isEqualTo(Digest.of(new byte[data.length]));
    }

    /** No body ends before the node has asked for the whole rest of the file, and every request after that one is refused. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aDownloadOutlastsItsSignature(boolean hasDigest) throws Exception {
        server.file = OriginContract.random(44 * MIB);
        LocalNode node = ring.grow(2, this::allowingServer).getFirst();
        CountDownLatch expired = new CountDownLatch(1);
        AtomicInteger refused = new AtomicInteger();
        server.refusal = range -> {
            if (expired.getCount() == 0) {
                refused.incrementAndGet();
                return "403 AccessDenied";
            }
            if (range.equals("null") || range.endsWith("-")) {
                expired.countDown();
            }
            return "";
        };
        server.gate = _ -> {
            expired.await();
            return true;
        };
        Digest digest = Digest.of(server.file);

        node.ringpull("pull", url + "?Signature=a", "--to", temp + "/to", "--sha256=" + (hasDigest ? digest : ""));

        assertThat(Digest.of(Files.readAllBytes(temp.resolve("to/data.bin")))).isEqualTo(digest);
        assertThat(refused).hasPositiveValue();
    }

    @Test
    void aStoreThatSlowsDownIsWaitedForAndNoByteIsReadTwice() throws Exception {
        LocalNode node = ring.grow(1, this::allowingServer).getFirst();
        AtomicBoolean hasBroken = new AtomicBoolean();
        AtomicInteger refusals = new AtomicInteger(4);
        server.gate = _ -> hasBroken.getAndSet(true);
        server.refusal = _ -> hasBroken.get() && refusals.getAndDecrement() > 0 ? "503 SlowDown" : "";

        assertThat(pull(node, url)).isEqualTo(Digest.of(data));
        assertThat(refusals).hasNegativeValue();
        assertThat(node.fromOrigin()).isLessThanOrEqualTo(data.length + MIB); // but for the broken chunk

        server.refusal = _ -> "400 ExpiredToken";
        assertEnds(node.run("pull", url, "--to", temp.toString()), 1, "(ExpiredToken): check the credentials");
    }

    @Test
    void aFileLargerThanTheStoreIsWrittenButNotPulledIntoTheStore() throws Exception {
        LocalNode node = ring.start(allowingServer(ring.config("n1").quota("8 MiB")));
        String to = temp.resolve("to").toString();
        String digest = Digest.of(data).toString();

        assertEnds(node.run("pull", url, "--sha256", digest), 1, data.length + " bytes");
        assertThat(server.sentBytes.get()).isLessThan(10);
        assertEnds(node.run("pull", url, "--sha256", "1".repeat(64), "--to", to), 1, digest);
        assertThat(Path.of(to)).isEmptyDirectory();
        assertEnds(node.run("pull", url, "--to", to, "--json"), 0, "\"root\":\"" + digest);
        assertThat(Digest.of(Files.readAllBytes(Path.of(to, "data.bin")))).hasToString(digest);
        assertEnds(node.run("pull", url, "--to", to), 0, "already exists");
    }
}
