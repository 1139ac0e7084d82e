package ringpull.api.mirror.registry;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.api.mirror.RawClient;
import ringpull.api.mirror.TestMirror;
import ringpull.catalog.tag.Tags;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.fetch.Delivery;

/** An error's status keeps the client's fallback, and hides neither the cause nor a signature. */
class RegistryRefusalsTest {
    private static final Digest DIGEST = Digest.of(new byte[1]);
    private static final String REFERRERS_TAG = "sha256-" + DIGEST.hex();
    private static final List<String> SIGNATURE_TAGS = List.of(REFERRERS_TAG, REFERRERS_TAG + ".sig");
    private static final String BLOB = path("blobs/" + DIGEST);

    private TestMirror mirror;

    @BeforeEach
    void start(@TempDir Path directory) throws IOException {
        mirror = new TestMirror(directory);
    }

    @AfterEach
    void stop() {
        mirror.close();
    }

    private static String path(String rest) {
        return "/v2/team/app/" + rest + "?ns=reg.test";
    }

    /** Docker cannot fall back for a name that begins with the mirror's address. */
    @ParameterizedTest
    @CsvSource({
        "docker/28.2.2, team/app/manifests/v1?ns=closed.test, false",
        "docker/28.2.2, closed.test/team/app/manifests/v1, true",
        "containerd/2.3.0, team/app/manifests/v1?ns=closed.test, true"
    })
    void aClosedFolderOfDockerDeclinesOnlyItsMirroredRequests(String agent, String path, boolean isAnswered)
            throws Exception {
        mirror.head("/v2/" + path, "User-Agent", agent);

        assertThat(mirror.tags.asked()).hasSize(isAnswered ? 1 : 0);
    }

    private void fail(Reason reason, String detail) {
        mirror.blobs.put(DIGEST, _ -> new Delivery.Nowhere(reason, detail));
        for (String tag : List.of("v1", SIGNATURE_TAGS.getFirst(), SIGNATURE_TAGS.getLast())) {
            mirror.tags.put("reg.test/team/app:" + tag, () -> new Tags.TagOutcome.Unresolved(reason, detail));
        }
    }

    @ParameterizedTest
    @CsvSource({
        "NOT_FOUND, 404, 404",
        "FORBIDDEN, 404, 424",
        "NOT_HELD, 404, 424",
        "OVERLOADED, 404, 424",
        "STORE_FULL, 404, 424",
        "STOPPED, 404, 424",
        "UNREACHABLE, 424, 424",
        "BUSY, 424, 424",
        "STALLED, 424, 424",
        "MALFORMED, 424, 424",
        "ORIGIN_INCONSISTENT, 424, 424",
        "STORE_FAILED, 424, 424"
    })
    void row10TheStatusFollowsTheReason(Reason reason, int status, int forSignatures) throws Exception {
        fail(reason, "the cause");

        for (String path : List.of(path("manifests/v1"), path("manifests/" + DIGEST), BLOB)) {
            HttpResponse<byte[]> get = mirror.get(path);
            assertThat(get.statusCode()).as(path).isEqualTo(status);
            assertThat(TestMirror.text(get)).contains("the cause");
            assertThat(mirror.head(path).statusCode()).as(path).isEqualTo(status);
        }
        for (String tag : SIGNATURE_TAGS) {
            assertThat(mirror.get(path("manifests/" + tag)).statusCode()).isEqualTo(forSignatures);
        }
    }

    @Test
    void row29AnExcludedRegistryKeepsItsSignatures() throws Exception {
        for (String rest : List.of("referrers/" + DIGEST, "manifests/" + REFERRERS_TAG)) {
            assertThat(mirror.get("/v2/team/app/" + rest + "?ns=a.never.test").statusCode())
                    .isEqualTo(424);
        }
        assertThat(mirror.get("/v2/referrers/app/manifests/v1?ns=a.never.test").statusCode())
                .isEqualTo(404);
    }

    @Test
    void theStatusLineOfAHeadHasTheCause() throws Exception {
        fail(Reason.UNREACHABLE, "no route to hôst\r\nSet-Cookie: a");

        try (RawClient client = mirror.connect()) {
            assertThat(client.request("HEAD", path("manifests/v1")).readThrough("\r\n"))
                    .matches("HTTP/1.1 424 Failed Dependency \\(Ringpull: no route to h\\?st.*Set-Cookie: a\\)\r\n");
        }
    }

    @Test
    void dockerGetsACodeThatItDoesNotRetry() throws Exception {
        fail(Reason.UNREACHABLE, "the cause");

        assertThat(TestMirror.text(mirror.get(BLOB, "User-Agent", "docker/20.10.24")))
                .contains("\"code\":\"UNSUPPORTED\"");
    }
}
