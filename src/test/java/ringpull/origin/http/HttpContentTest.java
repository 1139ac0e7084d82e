package ringpull.origin.http;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Map;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.blob.ByteRange;
import ringpull.origin.OriginContract;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;

/** The right bytes in every wrapping that servers put around them. */
class HttpContentTest extends HttpFixture {
    private static final byte[] LARGE = OriginContract.random(3_000_000);

    private byte[] read(HostileServer.Handler handler, long offset, OptionalLong known) throws Exception {
        try (OriginStream stream = endpoints(plain(handler).url()).open(offset, known)) {
            return OriginContract.readAll(stream);
        }
    }

    private byte[] read(HostileServer.Handler handler, long offset) throws Exception {
        return read(handler, offset, OptionalLong.empty());
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "Content-Encoding: aws-chunked",
                "Content-Encoding: x-gzip",
                "Content-Encoding: gzip",
                "Content-Encoding:",
                "Content-Type: a b c",
                "Content-Length: 100000",
                "Content-Length: 100000, 100000"
            })
    void headersThatSayNothingOfTheBytesDoNoHarm(String header) throws Exception {
        assertThat(read((request, out) -> HostileServer.send(out, 200, BYTES, header), 0))
                .isEqualTo(BYTES);
    }

    private static void sendChunked(OutputStream out, byte[] bytes, String... headers) throws IOException {
        HostileServer.head(out, 200, headers);
        out.write("Transfer-Encoding: chunked\r\n\r\n".getBytes(US_ASCII));
        for (int at = 0; at < bytes.length; at += 50_000) {
            int length = Math.min(50_000, bytes.length - at);
            out.write((Integer.toHexString(length) + "\r\n").getBytes(US_ASCII));
            out.write(bytes, at, length);
            out.write("\r\n".getBytes(US_ASCII));
        }
        out.write("0\r\n\r\n".getBytes(US_ASCII));
    }

    @Test
    void aSmallBlobNeedsNoLength() throws Exception {
        assertThat(read((request, out) -> sendChunked(out, BYTES), 0)).isEqualTo(BYTES);
        assertThat(read((request, out) -> sendChunked(out, BYTES), 70_000))
                .isEqualTo(OriginContract.tail(BYTES, 70_000));
    }

    @Test
    void theLengthOfALargeBlobComesFromTheManifestOrFromAHead() throws Exception {
        assertThat(read((request, out) -> sendChunked(out, LARGE), 0, OptionalLong.of(LARGE.length)))
                .isEqualTo(LARGE);
        assertThat(read(
                        (request, out) -> {
                            if (request.method().equals("HEAD")) {
                                HostileServer.head(out, 200, "Content-Length: " + LARGE.length, "");
                            } else {
                                sendChunked(out, LARGE);
                            }
                        },
                        0))
                .isEqualTo(LARGE);
        assertThatThrownBy(() -> read((request, out) -> sendChunked(out, LARGE), 0))
                .isInstanceOf(OriginException.Malformed.class)
                .hasMessageContaining("without its size");
    }

    @Test
    void whatAProxyCompressedIsWhatItWas() throws Exception {
        byte[] compressed = gzip(LARGE);
        assertThat(read(
                        (request, out) -> HostileServer.send(out, 200, compressed, "Content-Encoding: gzip"),
                        0,
                        OptionalLong.of(LARGE.length)))
                .isEqualTo(LARGE);
        assertThat(read(
                        (request, out) -> sendChunked(out, compressed, "Content-Encoding: gzip"),
                        1_000,
                        OptionalLong.of(LARGE.length)))
                .isEqualTo(OriginContract.tail(LARGE, 1_000));
        assertThat(read(
                        (request, out) -> HostileServer.send(out, 200, compressed, "Content-Encoding: gzip"),
                        0,
                        OptionalLong.of(compressed.length)))
                .as("a layer that is a .gz itself")
                .isEqualTo(compressed);
    }

    @Test
    void aRangeMaySayLess() throws Exception {
        byte[] rest = OriginContract.tail(BYTES, 10);
        assertThat(read((request, out) -> HostileServer.send(out, 206, rest, "Content-Range: bytes 10-99999/*"), 10))
                .isEqualTo(rest);
        assertThat(read((request, out) -> HostileServer.send(out, 206, rest), 10, OptionalLong.of(BYTES.length)))
                .isEqualTo(rest);
        assertThat(read(
                        (request, out) -> HostileServer.send(out, 206, BYTES, "Content-Range: bytes 0-99999/100000"),
                        0))
                .isEqualTo(BYTES);
    }

    @Test
    void aRangeThatEndsEarlyIsGoneOnWith() throws Exception {
        HostileServer server = plain((request, out) -> {
            int from =
                    Integer.parseInt(request.header("range").orElse("bytes=0-").replaceAll("[^0-9]", ""));
            int to = Math.min(from + 60_000, BYTES.length);
            HostileServer.send(
                    out,
                    206,
                    Arrays.copyOfRange(BYTES, from, to),
                    "Content-Range: bytes " + from + "-" + (to - 1) + "/" + BYTES.length);
        });
        Endpoints origin = endpoints(server.url());
        ByteBuffer into = ByteBuffer.allocate(BYTES.length);
        while (into.hasRemaining()) {
            try (OriginStream stream = origin.open(into.position())) {
                assertThat(stream.sizeBytes()).isEqualTo(BYTES.length);
                while (stream.read(into) >= 0) {}
            } catch (IOException e) {
                assertThat(into.position()).as(e.toString()).isEqualTo(60_000);
            }
        }
        assertThat(into.array()).isEqualTo(BYTES);
    }

    /** A strict server refuses a range whose end lies behind the blob's, or any that is open. */
    private static void sendStrictly(HostileServer.Request request, OutputStream out) throws IOException {
        if (request.header("range").isPresent()) {
            HostileServer.send(out, 416);
        } else {
            HostileServer.send(out, 200, BYTES);
        }
    }

    @Test
    void aRefusedRangeMakesNoBlobEmpty() throws Exception {
        assertThat(read(HttpContentTest::sendStrictly, 70_000)).isEqualTo(OriginContract.tail(BYTES, 70_000));
        Endpoints origin = endpoints(plain(HttpContentTest::sendStrictly).url());
        try (OriginStream stream = origin.openRun(new ByteRange(0, 1 << 20), Map.of())) {
            assertThat(stream.sizeBytes()).isEqualTo(BYTES.length);
            assertThat(OriginContract.readAll(stream)).isEqualTo(BYTES);
        }
    }

    @Test
    void aRunGoesOnWhereAllIsSentAnyway() throws Exception {
        Endpoints whole = endpoints(
                plain((request, out) -> HostileServer.send(out, 200, BYTES)).url());
        try (OriginStream stream = whole.openRun(new ByteRange(0, 1_000), Map.of())) {
            assertThat(OriginContract.readAll(stream)).isEqualTo(Arrays.copyOf(BYTES, 1_000));
        }
        try (OriginStream stream = whole.openRun(new ByteRange(0, 1_000), Map.of())) {
            assertThat(stream.goOn()).isTrue();
            assertThat(OriginContract.readAll(stream)).isEqualTo(BYTES);
        }
        Endpoints exact = endpoints(plain((request, out) ->
                        HostileServer.send(out, 206, Arrays.copyOf(BYTES, 1_000), "Content-Range: bytes 0-999/100000"))
                .url());
        try (OriginStream stream = exact.openRun(new ByteRange(0, 1_000), Map.of())) {
            assertThat(stream.goOn()).isFalse();
            assertThat(OriginContract.readAll(stream)).isEqualTo(Arrays.copyOf(BYTES, 1_000));
        }
    }

    @Test
    void aCompressedRefusalIsARefusal() throws Exception {
        byte[] page = gzip("no such blob".getBytes(US_ASCII));
        Endpoints origin =
                endpoints(plain((request, out) -> HostileServer.send(out, 404, page, "Content-Encoding: gzip"))
                        .url());
        assertThatThrownBy(() -> origin.openRun(new ByteRange(0, 10), Map.of()))
                .isInstanceOf(OriginException.NotFound.class);
    }
}
