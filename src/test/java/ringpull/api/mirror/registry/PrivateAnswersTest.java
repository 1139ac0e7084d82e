package ringpull.api.mirror.registry;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.api.mirror.Content;
import ringpull.api.mirror.TestMirror;
import ringpull.catalog.grant.ScriptedAccess;
import ringpull.catalog.tag.Tags;
import ringpull.core.blob.Digest;
import ringpull.core.blob.PrivateSource;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Repository;
import ringpull.fetch.Delivery;
import ringpull.origin.Origin;
import ringpull.origin.RegistrySettings;

/** The mirror's responses for content that requires authentication at the registry. */
class PrivateAnswersTest {
    private static final String CHALLENGE =
            "Bearer realm=\"https://tokens.test/token\",service=\"reg.test\",scope=\"repository:team/app:pull\"";
    private static final Repository REPOSITORY = new Repository("reg.test", "team/app");
    private static final String TAG = "/v2/team/app/manifests/v1?ns=reg.test";
    private static final String[] TOKEN = {"Authorization", "Bearer ours"};

    private final Content layer = Content.random(1, 100_000);
    private final Content manifest = Content.manifest(",\"layers\":[]");

    @TempDir
    Path directory;

    private TestMirror mirror;

    @BeforeEach
    void start() throws IOException {
        mirror = new TestMirror(directory);
        mirror.access.accepted.add("Bearer ours");
        mirror.access.challenge = Optional.of(CHALLENGE);
        mirror.tags.put("reg.test/team/app:v1", () -> new Tags.TagOutcome.Unresolved(Reason.DENIED, "401"));
        mirror.access.put(
                REPOSITORY,
                "v1",
                new Origin.TagAnswer(manifest.digest(), Content.OCI_MANIFEST, manifest.bytes().length));
        keep(manifest, Content.OCI_MANIFEST);
        keep(layer, "application/octet-stream");
    }

    @AfterEach
    void stop() {
        mirror.close();
    }

    /** Stores a private blob as members do, only under its internal name. */
    private void keep(Content content, String mediaType) throws IOException {
        Digest digest = content.digest();
        int size = content.bytes().length;
        mirror.blobs.complete(directory, ScriptedAccess.NAMES.name(REPOSITORY.registry(), digest), content, "");
        mirror.blobs.put(digest, _ -> new Delivery.Nowhere(Reason.DENIED, "401"));
        mirror.access.put(REPOSITORY, digest.toString(), new Origin.TagAnswer(digest, mediaType, size));
    }

    private static String header(HttpResponse<?> response, String name) {
        return response.headers().firstValue(name).orElse("");
    }

    private String blob() {
        return "/v2/team/app/blobs/" + layer.digest() + "?ns=reg.test";
    }

    @Test
    void row10AClientWithoutCredentialsGetsTheRegistrysChallengeUnchanged() throws Exception {
        for (int i = 0; i < 2; i++) {
            HttpResponse<byte[]> answer = mirror.head(TAG);
            assertThat(answer.statusCode()).isEqualTo(401);
            assertThat(header(answer, "WWW-Authenticate")).isEqualTo(CHALLENGE);
        }
        assertThat(mirror.head(blob()).statusCode()).isEqualTo(401);
        assertThat(mirror.answers(401, "challenge")).isEqualTo(3);
    }

    @Test
    void aClientWithAValidTokenGetsTheContent() throws Exception {
        HttpResponse<byte[]> head = mirror.head(TAG, TOKEN);
        HttpResponse<byte[]> get = mirror.get(TAG, TOKEN);
        HttpResponse<byte[]> bytes = mirror.get(blob(), TOKEN);

        assertThat(header(head, "Docker-Content-Digest"))
                .isEqualTo(manifest.digest().toString());
        assertThat(header(head, "Content-Type")).isEqualTo(Content.OCI_MANIFEST);
        assertThat(header(head, "Content-Length")).isEqualTo("" + manifest.bytes().length);
        assertThat(get.body()).isEqualTo(manifest.bytes());
        assertThat(header(get, "Content-Type")).isEqualTo(Content.OCI_MANIFEST);
        assertThat(bytes.body()).isEqualTo(layer.bytes());
        assertThat(header(bytes, "Docker-Content-Digest"))
                .isEqualTo(layer.digest().toString());
    }

    @ParameterizedTest
    @CsvSource({"bytes=-3, 99997, 100000", "bytes=99990-, 99990, 100000", "bytes=5-9, 5, 10"})
    void rangesOfAPrivateBlobAreServed(String range, int from, int to) throws Exception {
        HttpResponse<byte[]> answer = mirror.get(blob(), "Authorization", "Bearer ours", "Range", range);

        assertThat(answer.statusCode()).isEqualTo(206);
        assertThat(answer.body()).isEqualTo(layer.slice(from, to));
        assertThat(header(answer, "Content-Range")).isEqualTo("bytes " + from + "-" + (to - 1) + "/100000");
    }

    @ParameterizedTest
    @CsvSource({"Bearer wrong", "Basic dXNlcjpwYXNz", "Bearer"})
    void row10AClientWithInvalidCredentialsIsSentToTheRegistryWithoutAChallenge(String credentials) throws Exception {
        assertThat(mirror.head(TAG, "Authorization", credentials).statusCode()).isEqualTo(403);
        assertThat(mirror.get(blob(), "Authorization", credentials).statusCode())
                .isEqualTo(403);
    }

    @Test
    void clientsAreSentToARegistryThatHasNoChallenge() throws Exception {
        mirror.access.challenge = Optional.empty();

        assertThat(mirror.head(TAG).statusCode()).isEqualTo(404);
        assertThat(mirror.answers(404, "denied")).isEqualTo(1);

        mirror.blobs.put(layer.digest(), _ -> new Delivery.Nowhere(Reason.DENIED, "the storage answers 403"));
        HttpResponse<byte[]> get = mirror.get(blob());
        assertThat(get.statusCode()).isEqualTo(403);
        assertThat(TestMirror.text(get)).contains("the storage answers 403");
    }

    @Test
    void theStatusDoesNotShowThatTheRingHasAWithdrawnBlob() throws Exception {
        mirror.access.challenge = Optional.empty();
        mirror.blobs.announced.add(layer.digest());

        for (String query : new String[] {"", "?ns=other.test"}) {
            assertThat(mirror.get("/v2/a/b/blobs/" + layer.digest() + query).statusCode())
                    .isEqualTo(404);
        }
    }

    @Test
    void aTokenThatExpiresAfterItsGrantIsRenewed() throws Exception {
        mirror.blobs.put(ScriptedAccess.NAMES.name(REPOSITORY.registry(), layer.digest()), request -> {
            if (request.source().orElseThrow() instanceof PrivateSource source) {
                source.grants().forEach(mirror.access.grants::refused);
            }
            return new Delivery.Nowhere(Reason.DENIED, "401");
        });

        HttpResponse<byte[]> answer = mirror.get(blob(), TOKEN);

        assertThat(answer.statusCode()).isEqualTo(401);
        assertThat(header(answer, "WWW-Authenticate")).isEqualTo(CHALLENGE + ",error=\"invalid_token\"");
    }

    @ParameterizedTest
    @CsvSource({
        "docker/20.10.24 go/go1.19.8, app, docker.io",
        "docker/29.0.0, team/app, docker.io",
        "docker/29.0.0, reg.test/team/app, reg.test",
        "containerd/1.7.0, team/app, ''"
    })
    void onlyForDockerANameWithoutARegistryMeansDockerHub(String agent, String name, String registry) throws Exception {
        HttpResponse<byte[]> answer = mirror.head("/v2/" + name + "/manifests/v2", "User-Agent", agent);

        assertThat(header(answer, ApiRequest.NAMESPACE_HEADER)).isEqualTo(registry);
    }

    @Test
    void aRequestFromAnotherDaemonsCertsDirectoryIsRefused() throws Exception {
        assertThat(mirror.get(blob(), "Authorization", "Bearer ours", RegistrySettings.FORWARDED, "1")
                        .statusCode())
                .isEqualTo(404);
    }

    @Test
    void nothingIsServedUnderTheNameOfAnExcludedRegistry() throws Exception {
        mirror.blobs.complete(directory, layer.digest(), layer, "");
        String path = "/v2/team/app/blobs/" + layer.digest() + "?ns=";

        assertThat(mirror.get(path + "other.test").statusCode()).isEqualTo(200);
        assertThat(mirror.get(path + "A.never.test").statusCode()).isEqualTo(404);
        assertThat(mirror.answers(404, "forbidden")).isEqualTo(1);
    }
}
