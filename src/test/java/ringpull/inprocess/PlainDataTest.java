package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.LocalRing.MIB;

import java.io.IOException;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.config.Config;
import ringpull.core.tls.TestCertificates;

/** Daemons with certificates whose data ports speak plain text. */
class PlainDataTest extends LocalRingFixture {
    private static final String PLAIN = "data = 'plain'";
    private static final int SIZE = 3 * MIB + 17;

    @Override
    LocalRing make(Path directory) throws IOException {
        return LocalRing.withSecret(directory);
    }

    @ParameterizedTest
    @ValueSource(strings = {PLAIN, ""})
    void membersReadFromEachOtherWhateverTheOther(String otherData) throws Exception {
        LocalNode first = ring.join(ring.config("a", PLAIN));
        LocalNode second = ring.join(ring.config("b", otherData));
        KnownBlob one = ring.blob(SIZE);
        KnownBlob two = ring.blob(SIZE);
        first.pull(one);
        second.pull(two);
        ring.awaitHolder(first, one);
        ring.awaitHolder(second, two);
        ring.registry().clear();

        assertThat(withoutRegistry(second, one).body()).isEqualTo(one.bytes());
        assertThat(withoutRegistry(first, two).body()).isEqualTo(two.bytes());
        assertThat(first.fromPeers()).isEqualTo(SIZE);
        assertThat(second.fromPeers()).isEqualTo(SIZE);
    }

    @Test
    void aStrangerWithAPlainSocketLearnsNothing() throws Exception {
        LocalNode member = ring.join(ring.config("a", PLAIN));
        Config.Tls files = new TestCertificates(temp, "elsewhere").member(LocalRing.CLUSTER, "c", Instant.now());
        LocalNode stranger = ring.start(ring.config("c")
                .certificates(files.cert(), files.key(), files.ca())
                .peer(PLAIN)
                .joining(member.control()));
        KnownBlob held = ring.blob(SIZE);
        member.pull(held);

        assertThat(askDataPort(member, held))
                .startsWith("HTTP/1.1 401 ")
                .isEqualTo(askDataPort(member, ring.blob(SIZE)));
        assertThat(withoutRegistry(stranger, held).statusCode()).isEqualTo(404);
        assertThat(member.toPeers()).isZero();
    }

    private static HttpResponse<byte[]> withoutRegistry(LocalNode node, KnownBlob blob)
            throws IOException, InterruptedException {
        return node.send("GET", blob.path(LocalRing.REPOSITORY));
    }

    private static String askDataPort(LocalNode node, KnownBlob blob) throws IOException {
        URI port = URI.create("http://" + node.address("data"));
        try (Socket socket = new Socket(port.getHost(), port.getPort())) {
            socket.setSoTimeout((int) LocalRing.CEILING.toMillis());
            String request = "GET /v1/blobs/" + blob.digest() + " HTTP/1.1\r\nHost: h\r\nRange: bytes=0-0\r\n\r\n";
            socket.getOutputStream().write(request.getBytes(StandardCharsets.US_ASCII));
            return new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        }
    }
}
