package ringpull.api.mirror.registry;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.api.mirror.Content;
import ringpull.api.mirror.RawClient;
import ringpull.api.mirror.ScriptedFetch;
import ringpull.api.mirror.TestMirror;
import ringpull.catalog.tag.Tags;
import ringpull.core.blob.Reason;
import ringpull.fetch.Delivery;
import ringpull.transport.Await;

/** podman and CRI-O can turn to the registry only at their first manifest. */
class PodmanPullsTest {
    private static final String AGENT = "containers/5.23.1 (github.com/containers/image)";
    private static final String TAG = "/v2/reg.test/team/app/manifests/v1";
    private static final Duration WAIT = Duration.ofMillis(500);

    private final Content layer = Content.random(1, 3_000_000);
    private final Content manifest = json("""
        {"schemaVersion":2,"mediaType":"%s","config":%s,"layers":[%2$s]}\
        """.formatted(Content.OCI_MANIFEST, descriptor(layer)));
    private final Content index = json("{\"schemaVersion\":2,\"manifests\":[" + descriptor(manifest) + "]}");
    private final String layerPath = "/v2/reg.test/team/app/blobs/" + layer.digest();
    private final String manifestPath = "/v2/reg.test/team/app/manifests/" + manifest.digest();

    @TempDir
    Path directory;

    private TestMirror mirror;

    private static Content json(String text) {
        return Content.of(text.getBytes(StandardCharsets.UTF_8));
    }

    private static String descriptor(Content content) {
        return "{\"mediaType\":\"a/b\",\"digest\":\"%s\",\"size\":%d}"
                .formatted(content.digest(), content.bytes().length);
    }

    @BeforeEach
    void start() throws IOException {
        start(TestMirror.LONG);
    }

    private void start(Duration wait) throws IOException {
        mirror = new TestMirror(directory, wait, wait);
        mirror.blobs.complete(directory, index, "");
        mirror.blobs.complete(directory, manifest, Content.OCI_MANIFEST);
        mirror.tags.put("reg.test/team/app:v1", index, "");
    }

    @AfterEach
    void stop() {
        mirror.close();
    }

    private HttpResponse<byte[]> get(String path) throws IOException, InterruptedException {
        return mirror.get(path, "User-Agent", AGENT);
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1_000})
    void row22ALayerIsAwaitedAfterOtherClientsWereSentAway(int releasedBytes) throws Exception {
        mirror.close();
        start(WAIT);
        ScriptedFetch fetch = new ScriptedFetch(directory, layer);
        if (releasedBytes > 0) {
            fetch.sizeKnown("a/layer").release(releasedBytes);
        }
        mirror.blobs.arriving(fetch);

        try (RawClient podman = mirror.connect().get(layerPath, "User-Agent: " + AGENT)) {
            Await.until("podman waits", () -> fetch.listeners() > 0);
            try (RawClient other = mirror.connect().get(layerPath, "Connection: close")) {
                other.readRest();
            }
            assertThat(mirror.answers(releasedBytes > 0 ? 200 : 424, "stalled")).isOne();
            fetch.sizeKnown("a/layer").verify();

            assertThat(podman.readHead().status()).isEqualTo(200);
            assertThat(podman.read(layer.bytes().length)).isEqualTo(layer.bytes());
        }
    }

    @ParameterizedTest
    @EnumSource(names = {"OVERLOADED", "STORE_FULL"})
    void capacityIsAwaitedOnlyAfterTheFirstManifest(Reason reason) throws Exception {
        mirror.blobs.put(manifest.digest(), _ -> new Delivery.Nowhere(reason, "full"));
        assertThat(get(manifestPath).statusCode()).isEqualTo(404);
        assertThat(get(manifestPath).statusCode()).as("no pull has begun").isEqualTo(404);
        assertThat(get(TAG).statusCode()).isEqualTo(200);
        int before = mirror.blobs.requests().size();

        try (RawClient podman = mirror.connect().get(manifestPath, "User-Agent: " + AGENT)) {
            Await.until("a second attempt", () -> mirror.blobs.requests().size() > before + 1);
            mirror.blobs.complete(directory, manifest, Content.OCI_MANIFEST);

            assertThat(podman.readHead().status()).isEqualTo(200);
        }
    }

    @Test
    void aStoppingDaemonDeclinesNewPullsAndWaitsForRunningOnes() throws Exception {
        ScriptedFetch fetch = new ScriptedFetch(directory, layer);
        mirror.blobs.arriving(fetch);
        mirror.running().beginStop();

        assertThat(get(TAG).statusCode()).isEqualTo(404);
        assertThat(mirror.get(TAG, "User-Agent", "containerd/v2.3.7").statusCode())
                .isEqualTo(200);
        assertThat(mirror.running().hasLoad(TestMirror.LONG)).isFalse();
        try (RawClient podman = mirror.connect().get(layerPath, "User-Agent: " + AGENT)) {
            Await.until("podman waits", () -> fetch.listeners() > 0);
            assertThat(mirror.running().hasLoad(TestMirror.LONG)).isTrue();
            fetch.sizeKnown("a/layer").verify();
            assertThat(podman.readHead().status()).isEqualTo(200);
        }
    }

    @Test
    void inAnOutageOnlyACompleteImageIsBegun() throws Exception {
        Tags.Earlier earlier = new Tags.Earlier(Duration.ofMinutes(1), "", "reg.test does not answer");
        mirror.tags.put(
                "reg.test/team/app:v1",
                () -> new Tags.TagOutcome.Resolved(index.digest(), "", index.bytes().length, Optional.of(earlier)));

        HttpResponse<byte[]> declined = get(TAG);
        assertThat(declined.statusCode()).isEqualTo(424);
        assertThat(TestMirror.text(declined)).contains("reg.test does not answer");
        assertThat(mirror.get(TAG).statusCode()).as("for another client").isEqualTo(200);

        mirror.blobs.announced.add(layer.digest());
        assertThat(get(TAG).body()).isEqualTo(index.bytes());
    }
}
