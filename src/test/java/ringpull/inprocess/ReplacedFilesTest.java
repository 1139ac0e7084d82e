package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.LocalRing.MIB;

import com.sun.net.httpserver.HttpExchange;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.cli.Ran;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.demo.LocalServer;
import ringpull.demo.NodeConfig;

/** A URL has other bytes of the same size than the ring has read from it. */
class ReplacedFilesTest extends LocalRingFixture {
    private static final KnownBlob OLD = KnownBlob.random(1, 12 * MIB);
    private static final KnownBlob NEW = KnownBlob.random(2, 12 * MIB);

    private final AtomicLong sentBytes = new AtomicLong();

    /** So many downloads break off, and replace the file. */
    private final AtomicInteger breaks = new AtomicInteger();

    private volatile KnownBlob file = OLD;
    private volatile Map<String, String> headers = Map.of();
    private volatile String checksum = "";

    @AutoClose
    private final LocalServer server = LocalServer.start("/", this::answer);

    private final String url = server.url() + "/data";

    @Override
    LocalRing make(Path directory) throws IOException {
        return LocalRing.withSecret(directory);
    }

    private void answer(HttpExchange exchange) throws IOException {
        if (exchange.getRequestURI().getPath().endsWith(".sha256")) {
            LocalServer.send(exchange, checksum.isEmpty() ? 404 : 200, checksum);
            return;
        }
        byte[] bytes = file.bytes();
        headers.forEach(exchange.getResponseHeaders()::set);
        String range = String.valueOf(exchange.getRequestHeaders().getFirst("Range"));
        ByteRange part = LocalServer.beginDownload(exchange, range, bytes.length);
        boolean isBroken = part.length() > 1 && breaks.getAndDecrement() > 0;
        sentBytes.addAndGet(part.length());
        exchange.getResponseBody().write(bytes, (int) part.offset(), (int) part.length() / (isBroken ? 2 : 1));
        if (isBroken) {
            file = NEW;
            throw new IOException("broken off");
        }
    }

    private NodeConfig allowingServer(NodeConfig config) {
        return config.more("[[registry]]\nname = '" + server.host() + "'");
    }

    private void assertPulls(LocalNode node, KnownBlob expected, String... arguments) throws Exception {
        Path to = Files.createTempDirectory(temp, "to");
        node.ringpull(Stream.concat(Stream.of("pull", "--to=" + to), Stream.of(arguments))
                .toArray(String[]::new));
        assertThat(Digest.of(Files.readAllBytes(to.resolve("data")))).isEqualTo(expected.digest());
        node.awaitIdle();
    }

    private void assertFails(LocalNode node, String from, String message) throws IOException {
        Path to = Files.createTempDirectory(temp, "to");
        Ran ran = node.run("pull", "--to=" + to, from);
        assertThat(ran.exitCode()).as(ran.toString()).isOne();
        assertThat(ran.out() + ran.err()).contains(message);
        assertThat(to).isEmptyDirectory();
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "?Signature=a"})
    void anEqualSizeConfirmsNothing(String query) throws Exception {
        List<LocalNode> nodes = ring.grow(2, this::allowingServer);
        assertPulls(nodes.getFirst(), OLD, url + query);

        file = NEW;

        assertPulls(nodes.getLast(), NEW, url + query);
        assertPulls(nodes.getFirst(), NEW, url + query);
        assertPulls(
                nodes.getFirst(), OLD, url + query, "--sha256=" + OLD.digest().hex());
    }

    @Test
    void aDownloadWithoutAVersionBeginsAgainAndIsNeverResumed() throws Exception {
        LocalNode node = ring.start(allowingServer(ring.config("n1")));
        breaks.set(1);
        assertPulls(node, NEW, url);

        breaks.set(Integer.MAX_VALUE);
        assertFails(node, url, "cannot be resumed");
    }

    @ParameterizedTest
    @ValueSource(strings = {"ETag", "Last-Modified", "X-Checksum-Sha256"})
    void aConfirmedVersionIsReadOnce(String header) throws Exception {
        LocalNode node = ring.start(allowingServer(ring.config("n1")));
        headers = Map.of(
                header,
                header.equals("Last-Modified")
                        ? "Thu, 01 Jan 2026 00:00:00 GMT"
                        : OLD.digest().hex());
        assertPulls(node, OLD, url);
        sentBytes.set(0);

        assertPulls(node, OLD, url);

        assertThat(sentBytes.get()).isLessThan(MIB);
    }

    @Test
    void usersShareNoRecordButPasswordsDo() throws Exception {
        LocalNode node = ring.start(allowingServer(ring.config("n1")));
        headers = Map.of("ETag", "\"same\"");
        assertPulls(node, OLD, url.replace("://", "://ada:first@"));

        file = NEW;

        assertPulls(node, NEW, url.replace("://", "://bob:first@"));
        assertPulls(node, OLD, url.replace("://", "://ada:second@"));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aChecksumFileSelectsNoBlob(boolean hasTag) throws Exception {
        LocalNode node = ring.start(allowingServer(ring.config("n1")));
        LocalNode small = ring.join(allowingServer(ring.config("small").quota("8 MiB")));
        node.add(OLD);
        small.awaitHolder(node.name(), OLD.digest());
        checksum = OLD.digest().hex();
        headers = hasTag ? Map.of("ETag", "\"old\"") : Map.of();
        assertPulls(small, OLD, url);
        assertPulls(node, OLD, url);

        file = NEW;
        headers = hasTag ? Map.of("ETag", "\"new\"") : Map.of();

        assertFails(small, url, checksum);
        assertFails(node, url, "data.sha256");
        assertFails(node, url.replace("/data", "/other/data"), "data.sha256");
    }
}
