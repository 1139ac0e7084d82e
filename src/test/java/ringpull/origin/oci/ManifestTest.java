package ringpull.origin.oci;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.io.OutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.blob.ContentKind;
import ringpull.origin.Origin;
import ringpull.origin.OriginContract;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.http.HostileServer;

class ManifestTest extends HostileFixture {
    private static final String NAME = "registry.test";
    private static final String TYPED = "Content-Type: " + TYPE + "; charset=utf-8";

    private static void sendHead(OutputStream out, String... headers) throws IOException {
        HostileServer.head(out, 200, headers);
        out.write("\r\n".getBytes(UTF_8));
    }

    private Origin.TagAnswer resolve(HostileServer.Handler handler) throws Exception {
        return origin(registry(NAME, plain(handler).url())).resolve(repository(NAME), "v1");
    }

    @Test
    void oneHeadResolvesATagAndAcceptsEveryKindOfManifest() throws Exception {
        HostileServer server = plain(HostileFixture::sendManifest);
        assertThat(origin(registry(NAME, server.url())).resolve(repository(NAME), "v1"))
                .isEqualTo(new Origin.TagAnswer(MANIFEST_DIGEST, TYPE, MANIFEST.length));
        assertThat(server.requests()).hasSize(1);
        HostileServer.Request request = server.requests().getFirst();
        assertThat(request.method()).isEqualTo("HEAD");
        assertThat(request.target()).isEqualTo("/v2/team/image/manifests/v1");
        assertThat(request.header("accept-encoding")).contains("identity");
        assertThat(request.header("accept").orElseThrow())
                .contains(
                        "application/vnd.docker.distribution.manifest.v2+json",
                        "application/vnd.docker.distribution.manifest.list.v2+json",
                        "application/vnd.oci.image.manifest.v1+json",
                        "application/vnd.oci.image.index.v1+json");
    }

    /** What a HEAD may lack or say wrongly. */
    @ParameterizedTest
    @ValueSource(
            strings = {
                "Content-Type: TYPE|Content-Length: 19",
                "Content-Type: TYPE|Content-Length: 19|Docker-Content-Digest:",
                "Content-Type: TYPE|Content-Length: 19|Docker-Content-Digest: sha512:abc",
                "Content-Type: TYPE|Docker-Content-Digest: DIGEST",
                "Content-Length: 19|Docker-Content-Digest: DIGEST",
                "Content-Type: nonsense|Content-Length: 19|Docker-Content-Digest: DIGEST",
                "Content-Type: TYPE|Content-Length: 39|Docker-Content-Digest: DIGEST|Content-Encoding: gzip"
            })
    void aHeadThatSaysTooLittleIsFollowedByAGet(String head) throws Exception {
        String[] lines = head.replace("TYPE", TYPE)
                .replace("DIGEST", MANIFEST_DIGEST.toString())
                .split("\\|", -1);
        assertThat(resolve((request, out) -> {
                    if (request.method().equals("GET")) {
                        HostileServer.send(out, 200, MANIFEST, TYPED);
                    } else {
                        sendHead(out, lines);
                    }
                }))
                .isEqualTo(new Origin.TagAnswer(MANIFEST_DIGEST, TYPE, MANIFEST.length));
    }

    @ParameterizedTest
    @ValueSource(ints = {400, 401, 403, 404, 405, 501})
    void aRefusedHeadIsFollowedByAGet(int status) throws Exception {
        assertThat(resolve((request, out) -> {
                    if (request.method().equals("GET")) {
                        HostileServer.send(out, 200, MANIFEST, TYPED, "Docker-Content-Digest: sha512:abc");
                    } else {
                        HostileServer.send(out, status);
                    }
                }))
                .isEqualTo(new Origin.TagAnswer(MANIFEST_DIGEST, TYPE, MANIFEST.length));
    }

    @Test
    void aCompressedManifestIsWhatItWas() throws Exception {
        byte[] compressed = gzip(MANIFEST);
        HostileServer server =
                plain((request, out) -> HostileServer.send(out, 200, compressed, TYPED, "Content-Encoding: gzip"));
        Origin origin = origin(registry(NAME, server.url()));
        assertThat(origin.resolve(repository(NAME), "v1"))
                .isEqualTo(new Origin.TagAnswer(MANIFEST_DIGEST, TYPE, MANIFEST.length));
        try (OriginStream stream = origin.open(repository(NAME), ContentKind.MANIFEST, MANIFEST_DIGEST, 0)) {
            assertThat(OriginContract.readAll(stream)).isEqualTo(MANIFEST);
        }
    }

    @Test
    void anotherManifestThanWasAskedForIsLeftForTheNextEndpoint() throws Exception {
        HostileServer cache = plain((request, out) -> HostileServer.send(out, 200, new byte[19], TYPED));
        HostileServer server = plain(HostileFixture::sendManifest);
        try (OriginStream stream = origin(registry(NAME, cache.url(), server.url()))
                .open(repository(NAME), ContentKind.MANIFEST, MANIFEST_DIGEST, 0)) {
            assertThat(OriginContract.readAll(stream)).isEqualTo(MANIFEST);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"Content-Length: five", "Content-Length: 4194305"})
    void aBadLengthIsMalformed(String bad) {
        assertThatThrownBy(() -> resolve((request, out) -> sendHead(out, bad)))
                .isInstanceOf(OriginException.Malformed.class);
    }

    @Test
    void aManifestThatIsNotItsDigestIsMalformed() {
        assertThatThrownBy(() -> resolve((request, out) -> {
                    if (request.method().equals("HEAD")) {
                        HostileServer.send(out, 405);
                    } else {
                        HostileServer.send(out, 200, MANIFEST, TYPED, "Docker-Content-Digest: " + DIGEST);
                    }
                }))
                .isInstanceOf(OriginException.Malformed.class)
                .hasMessageContaining("Docker-Content-Digest");
    }

    @Test
    void aManifestWithoutLengthIsReadWhole() throws Exception {
        HostileServer server = plain((request, out) -> {
            HostileServer.head(out, 200, TYPED, "");
            out.write(MANIFEST);
        });
        try (OriginStream stream =
                origin(registry(NAME, server.url())).open(repository(NAME), ContentKind.MANIFEST, MANIFEST_DIGEST, 0)) {
            assertThat(stream.sizeBytes()).isEqualTo(MANIFEST.length);
            assertThat(stream.mediaType()).isEqualTo(TYPE);
            assertThat(OriginContract.readAll(stream)).isEqualTo(MANIFEST);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "Content-Length: 99999999999\r\n", "Transfer-Encoding: chunked\r\n"})
    void anEndlessManifestIsCutOff(String framing) throws Exception {
        HostileServer server = plain((request, out) -> {
            HostileServer.head(out, 200, TYPED);
            out.write((framing + "\r\n").getBytes(UTF_8));
            byte[] piece = "4\r\n1234\r\n".repeat(1000).getBytes(UTF_8);
            while (true) {
                out.write(piece);
            }
        });
        Origin origin = origin(registry(NAME, server.url()));
        assertThatThrownBy(() -> origin.open(repository(NAME), ContentKind.MANIFEST, MANIFEST_DIGEST, 0))
                .isInstanceOf(OriginException.Malformed.class)
                .hasMessageContaining("4194304");
    }

    @Test
    void aManifestThatBreaksOffIsTriedAgain() throws Exception {
        HostileServer server = plain((request, out) -> {
            if (pauses.isEmpty()) {
                HostileServer.head(out, 200, TYPED, "Content-Length: " + MANIFEST.length, "");
                out.write(MANIFEST, 0, 5);
            } else {
                sendManifest(request, out);
            }
        });
        try (OriginStream stream =
                origin(registry(NAME, server.url())).open(repository(NAME), ContentKind.MANIFEST, MANIFEST_DIGEST, 0)) {
            assertThat(OriginContract.readAll(stream)).isEqualTo(MANIFEST);
        }
        assertThat(server.requests()).hasSize(2);
    }
}
