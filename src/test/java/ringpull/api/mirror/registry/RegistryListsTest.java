package ringpull.api.mirror.registry;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.api.mirror.TestMirror;

/** Tags and referrers, which the registry lists and the mirror passes on. */
class RegistryListsTest {
    private static final String SUBJECT = "sha256:" + "ab".repeat(32);

    @TempDir
    Path directory;

    private TestMirror mirror;

    @BeforeEach
    void start() throws IOException {
        mirror = new TestMirror(directory);
    }

    @AfterEach
    void stop() {
        mirror.close();
    }

    private static String header(HttpResponse<?> response, String name) {
        return response.headers().firstValue(name).orElse("");
    }

    @Test
    void row29APageOfReferrersIsRelayedUnchanged() throws Exception {
        String path = "/v2/team/image/referrers/" + SUBJECT + "?ns=reg.test&artifactType=application%2Fvnd.x%2Bjson";
        mirror.lists.put(
                "reg.test/team/image/referrers/" + SUBJECT + "?artifactType=application%2Fvnd.x%2Bjson",
                "{\"manifests\":[]}",
                "");

        HttpResponse<byte[]> get = mirror.get(path);
        HttpResponse<byte[]> head = mirror.head(path);

        assertThat(get.statusCode()).isEqualTo(200);
        assertThat(TestMirror.text(get)).isEqualTo("{\"manifests\":[]}");
        assertThat(header(get, "Content-Type")).isEqualTo("application/vnd.oci.image.index.v1+json");
        assertThat(header(get, "OCI-Filters-Applied")).isEqualTo("artifactType");
        assertThat(header(get, "OCI-Namespace")).isEqualTo("reg.test");
        assertThat(header(get, "Link")).isEmpty();
        assertThat(head.statusCode()).isEqualTo(200);
        assertThat(mirror.answers(200, "ok")).isEqualTo(2);
    }

    @ParameterizedTest
    @CsvSource({
        "/v2/reg.test/team/image/tags/list?n=1, /v2/reg.test/team/image/tags/list?n=1&last=a%2Bb",
        "/v2/team/image/tags/list?n=1&ns=reg.test, /v2/team/image/tags/list?n=1&last=a%2Bb&ns=reg.test",
        "/v2/reg.test/team/image/tags/list?ns=reg.test&n=1,"
                + " /v2/reg.test/team/image/tags/list?n=1&last=a%2Bb&ns=reg.test",
    })
    void theLinkToTheNextPagePointsToTheMirror(String first, String second) throws Exception {
        mirror.lists.put("reg.test/team/image/tags/list?n=1", "{\"tags\":[\"a+b\"]}", "n=1&last=a%2Bb");
        mirror.lists.put("reg.test/team/image/tags/list?n=1&last=a%2Bb", "{\"tags\":[\"c\"]}", "");

        HttpResponse<byte[]> page = mirror.get(first);

        assertThat(header(page, "Link")).isEqualTo("<" + second + ">; rel=\"next\"");
        assertThat(TestMirror.text(mirror.get(second))).isEqualTo("{\"tags\":[\"c\"]}");
    }

    @Test
    void row29TheClientFallsBackIfTheRegistryIsUnreachable() throws Exception {
        HttpResponse<byte[]> get = mirror.get("/v2/team/image/referrers/" + SUBJECT + "?ns=reg.test");

        assertThat(get.statusCode()).isEqualTo(424);
        assertThat(TestMirror.text(get)).contains("unreachable").contains("reg.test does not answer");
        assertThat(mirror.lists.asked()).containsExactly("reg.test/team/image/referrers/" + SUBJECT);
    }
}
