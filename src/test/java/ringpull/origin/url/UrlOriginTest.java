package ringpull.origin.url;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Source;
import ringpull.core.limits.Timeouts;
import ringpull.demo.LocalServer;
import ringpull.origin.OriginContract;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.http.HostileServer;
import ringpull.origin.http.HttpEnvironment;
import ringpull.origin.http.HttpPool;
import ringpull.origin.http.HttpPools;
import ringpull.origin.http.HttpUrl;
import ringpull.origin.http.Reach;
import ringpull.origin.hub.ModelHub;
import ringpull.origin.oci.OciOrigin;
import ringpull.transport.Await;

/** Against a web server that sends readers of large files on to another one. */
class UrlOriginTest {
    private static final byte[] BYTES = OriginContract.random(300_000);
    private static final Digest DIGEST = Digest.of(BYTES);

    private final HttpPools pools =
            new HttpPools("[[registry]]", HttpEnvironment.real().with(Timeouts.STRETCHED));
    private ModelHub server;
    private String url;
    private UrlOrigin origin;

    @BeforeEach
    void open() throws IOException {
        server = new ModelHub().with("data.bin", BYTES);
        url = server.url() + "/" + ModelHub.MODEL + "/resolve/main/data.bin";
        origin = new UrlOrigin((_, _) -> pools.named(), HttpEnvironment.real().with(Timeouts.STRETCHED));
    }

    @AfterEach
    void close() {
        pools.close();
        server.close();
    }

    private WebFile file(String text) {
        return origin.file(new FileLink(text), Reach.PUBLIC, Optional.empty());
    }

    private static byte[] read(OriginStream stream) throws IOException {
        try (stream) {
            ByteBuffer bytes = ByteBuffer.allocate(BYTES.length);
            while (stream.read(bytes) >= 0) {
                // reads on
            }
            return Arrays.copyOf(bytes.array(), bytes.position());
        }
    }

    @Test
    void aFileComesWholeFromTheMiddleAndInParts() throws Exception {
        Source file = file(url + "?signature=abc").name();

        assertThat(file(url).version().sizeBytes()).isEqualTo(BYTES.length);
        assertThat(read(origin.open(file, ContentKind.BLOB, DIGEST, 0))).isEqualTo(BYTES);
        assertThat(read(origin.open(file, ContentKind.BLOB, DIGEST, 299_990)))
                .isEqualTo(Arrays.copyOfRange(BYTES, 299_990, 300_000));
        assertThat(read(origin.openRun(file, DIGEST, new ByteRange(7, 100))))
                .isEqualTo(Arrays.copyOfRange(BYTES, 7, 107));
    }

    @Test
    void theServerSaysTheDigestInAFileBesideIt() throws Exception {
        assertThat(file(url).digest()).isEmpty();

        server.with("data.bin.sha256", (DIGEST.hex() + "  data.bin\n").getBytes(StandardCharsets.UTF_8));

        assertThat(file(url).digest()).contains(DIGEST);
        assertThat(file(url + "?signature=abc").digest()).isEmpty();
        assertThatThrownBy(() -> file(url + ".missing").digest()).isInstanceOf(OriginException.NotFound.class);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void filesWithoutAChecksumFileShareOneConnection(boolean isChunked) throws Exception {
        HttpPool pool = pools.named();
        origin = new UrlOrigin((_, _) -> pool, HttpEnvironment.real().with(Timeouts.STRETCHED));
        Set<InetSocketAddress> connections = ConcurrentHashMap.newKeySet();
        try (LocalServer bucket = LocalServer.start("/", exchange -> {
            connections.add(exchange.getRemoteAddress());
            if (exchange.getRequestURI().getPath().endsWith(".sha256")) {
                exchange.sendResponseHeaders(404, isChunked ? 0 : 10);
                exchange.getResponseBody().write(new byte[10]);
            } else {
                ByteRange part = LocalServer.beginDownload(exchange, LocalServer.range(exchange), BYTES.length);
                exchange.getResponseBody().write(BYTES, (int) part.offset(), (int) part.length());
            }
        })) {
            for (int number = 0; number < 5; number++) {
                assertThat(file(bucket.url() + "/" + number).digest()).isEmpty();
            }
        }

        assertThat(connections).hasSize(1);
    }

    @Test
    void eachServerHasItsOwnStreamLimits() {
        assertThat(file(url).name().server())
                .isEqualTo(file(url + "?other").name().server())
                .isNotEqualTo(file("http://127.0.0.1:1/data.bin").name().server());
    }

    @Test
    void aLongStreamFromASignedUrlGetsASpareResponse() throws Exception {
        server.with("data.bin", OriginContract.random(9 << 20));
        try (WebFile file = file(url + "?signature=abc");
                OriginStream _ = origin.open(file.name(), ContentKind.BLOB, DIGEST, 0)) {
            Await.until(
                    "a second request",
                    () -> server.requests().stream()
                                    .filter(request -> request.toString().contains("/resolve/"))
                                    .count()
                            > 1);
        }
    }

    @Test
    void messagesHaveNoSignature() {
        assertThatThrownBy(() -> file(url + ".missing?signature=abc").version())
                .isInstanceOf(OriginException.NotFound.class)
                .hasMessageContaining("data.bin.missing")
                .hasMessageNotContaining("abc");
    }

    @ParameterizedTest
    @CsvSource({
        "x-ms-resource-type: directory, is a directory",
        "x-ms-meta-hdi_isfolder: true, is a directory",
        "x-goog-stored-content-encoding: gzip|Content-Encoding: gzip, is compressed",
        "x-goog-stored-content-encoding: gzip,",
        "Content-Encoding: gzip,"
    })
    void aDirectoryOrACompressedUploadIsNotTakenForTheFile(String headers, @Nullable String refusal) throws Exception {
        try (HostileServer store =
                HostileServer.plain((_, out) -> HostileServer.send(out, 200, headers.split("\\|", -1)))) {
            WebFile file = file("http://127.0.0.1:" + store.port() + "/models/m?sig=a");
            if (refusal == null) {
                assertThat(file.version().sizeBytes()).isZero();
                return;
            }
            assertThatThrownBy(file::version).hasMessageContainingAll("/models/m, ", refusal);
            assertThatThrownBy(() -> origin.open(file.name(), ContentKind.BLOB, DIGEST, 0))
                    .isInstanceOf(OriginException.Malformed.class);
        }
    }

    @ParameterizedTest
    @CsvSource({
        "x-goog-stored-content-encoding: gzip, 1500000, stored with Content-Encoding",
        "Server: any, 900000, without its size"
    })
    void aLongerBodyIsNotCutToTheSizeThatHeadStates(String header, int statedBytes, String refusal) throws Exception {
        try (HostileServer store = HostileServer.plain((request, out) -> {
            HostileServer.head(out, 200, header, "Connection: close");
            boolean isHead = request.method().equals("HEAD");
            out.write(((isHead ? "Content-Length: " + statedBytes + "\r\n" : "") + "\r\n")
                    .getBytes(StandardCharsets.US_ASCII));
            out.write(new byte[isHead ? 0 : 2 << 20]);
            out.close();
        })) {
            WebFile file = file("http://127.0.0.1:" + store.port() + "/models/m?sig=a");

            assertThatThrownBy(file::version).hasMessageContaining(refusal);
        }
    }

    @Test
    void nobodyElseDecidesWhatIsAsked() throws IOException {
        try (OciOrigin none = new OciOrigin(List.of());
                UrlOrigin another =
                        new UrlOrigin(none::pool, HttpEnvironment.real().with(Timeouts.STRETCHED))) {
            assertThatThrownBy(() -> another.open(file(url).name(), ContentKind.BLOB, DIGEST, 0))
                    .isInstanceOf(OriginException.NotFound.class);
            assertThatThrownBy(() -> another.file(new FileLink(url), Reach.PUBLIC, Optional.empty())
                            .version())
                    .isInstanceOf(OriginException.Forbidden.class)
                    .hasMessageContaining("[[registry]]");
        }
        assertThat(server.requests()).isEmpty();
    }

    @Test
    void aUrlHasOneNameWhoeverHasSignedIt() {
        String file = "https://files.example/gr%C3%B6%C3%9Fe";

        assertThat(Stream.of(
                                "https://user:secret@FILES.example:443/größe#top",
                                file + "?X-Amz-Date=1&X-Amz-Signature=2",
                                file + "?sv=1&se=2&sig=3")
                        .map(UrlNames::latest))
                .containsOnly(UrlNames.latest(file));
        assertThat(Stream.of(file, file + "?versionId=1", file + "?versionId=2", file + "?se=2")
                        .map(UrlNames::latest))
                .doesNotHaveDuplicates();
    }

    @ParameterizedTest
    @CsvSource({
        "models.s3.us-east-1.amazonaws.com/a, models.s3.amazonaws.com/a",
        "s3.us-east-1.amazonaws.com/my.models/a, s3.amazonaws.com/my.models/a",
        "s3.us-east-1.amazonaws.com/models/a.bin, s3.us-east-1.amazonaws.com/models/a.bin",
        "models.s3.us-east-2.amazonaws.com/a, models.s3.us-east-2.amazonaws.com/a",
        "a.s3.us-east-1.amazonaws.com.example/a, a.s3.us-east-1.amazonaws.com.example/a"
    })
    void anObjectKeepsTheNameThatEarlierReleasesHaveRecorded(String address, String earlier) {
        String signed = "https://" + address + "?X-Amz-Signature=1";

        assertThat(UrlNames.of(signed, 1, "tag"))
                .isEqualTo(nameInDaemon(signed, Optional.of(Optional::empty)))
                .isEqualTo(nameInDaemon("https://" + earlier, Optional.empty()));
        assertThat(nameInDaemon(signed, Optional.empty()).equals(UrlNames.of(signed, 1, "tag")))
                .as("a typed URL keeps its own host")
                .isEqualTo(address.equals(earlier));
    }

    /** Sends no request. Only the URL of a bucket's object has a renewal. */
    private ImageName nameInDaemon(String text, Optional<WebFile.Renewal> renewal) {
        return new UrlRequests(new FileLink(text), pools.named(), HttpEnvironment.real(), renewal, _ -> true)
                .nameOf(new RemoteFile.Version(1, "tag"));
    }

    @ParameterizedTest
    @CsvSource({
        "?X-Amz-Date=20260102T030405Z&X-Amz-Expires=60, 2026-01-02T03:05:05Z",
        "?X-Goog-Date=20260102T030405Z&X-Goog-Expires=1, 2026-01-02T03:04:06Z",
        "?sig=a&se=2026-01-02T03%3A04%3A05Z, 2026-01-02T03:04:05Z",
        "?Expires=86400&Signature=a, 1970-01-02T00:00:00Z",
        "?X-Amz-Date=20260102T030405Z&X-Amz-Expires=60&X-Amz-Security-Token=a,",
        "?Expires=99999999999999999999,",
        "?token=a,"
    })
    void aSignatureStatesItsEndOrMayEndAtAnyTime(String query, @Nullable Instant end) {
        assertThat(UrlExpiry.of(HttpUrl.parse(url + query))).isEqualTo(end == null ? Instant.MIN : end);
    }
}
