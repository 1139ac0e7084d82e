package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.Status.Code;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.BesideOthers;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Pools;
import ringpull.e2e.NeedsRoot;
import ringpull.transport.Await;
import ringpull.v1.kubelet.NodePublishVolumeRequest;

/** Which objects a volume of a bucket gets. */
@NeedsRoot
@BesideOthers
class CsiBucketsTest extends CsiFixture {
    private ObjectStore store;

    @BeforeEach
    void startStore() throws IOException {
        store = new ObjectStore();
        store.objects.putAll(Map.of("m/a", CONFIG, "m/b", WEIGHTS, "m-hf/c", CONFIG));
    }

    @AfterEach
    void stopStore() {
        store.close();
    }

    private LocalNode allow(String pattern) throws IOException, InterruptedException {
        LocalNode node = ring.join(ring.config("n1").more("[[registry]]\nname = '" + store.host() + "'"));
        drive(node, "team-a=" + pattern, "*=http://" + store.host());
        return node;
    }

    private NodePublishVolumeRequest.Builder volume(String pod) throws IOException {
        return kubelet.volume(pod, "s3://models/m").putVolumeContext("endpoint", "http://" + store.host());
    }

    @Test
    void anAllowedObjectDoesNotOpenTheFolderOfItsName() throws Exception {
        allow("s3://models/m");

        assertThat(publish(Code.PERMISSION_DENIED, volume("a"))).contains("s3://models/m/ in a volume");

        assertThat(store.requests).noneMatch(ObjectStore.Request::isDownload);
        store.objects.put("m", CONFIG);
        publish(Code.OK, volume("a"));
        assertThat(files(kubelet.target("a"))).containsExactly("m");
    }

    @Test
    void anAllowedFolderDoesNotOpenTheObjectOfItsName() throws Exception {
        store.objects.put("m", CONFIG);
        allow("s3://models/m/*");

        publish(Code.OK, volume("a"));

        assertThat(files(kubelet.target("a"))).containsExactlyInAnyOrder("a", "b");
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "403 AccessDenied"})
    void anEmptyOrForbiddenObjectStandsForTheFolder(String refusal) throws Exception {
        store.objects.put("m", new byte[0]);
        store.rule = request -> request.key().equals("m") ? refusal : "";
        allow("s3://models/*");

        publish(Code.OK, volume("a"));

        assertThat(files(kubelet.target("a"))).containsExactlyInAnyOrder("a", "b");
    }

    @Test
    void volumesWithKeysShareOnePrivateCopy() throws Exception {
        List<LocalNode> nodes = ring.grow(2, config -> config.more("[[registry]]\nname = '" + store.host() + "'"));
        for (LocalNode node : nodes) {
            drive(node, "team-a=s3://models/*", "*=http://" + store.host());
            publish(
                    Code.OK,
                    volume(node.name())
                            .putSecrets("AWS_ACCESS_KEY_ID", node.name())
                            .putSecrets("AWS_SECRET_ACCESS_KEY", "s"));

            assertThat(kubelet.target(node.name()).resolve("b")).hasBinaryContent(WEIGHTS);
            assertThat(node.send("GET", "/v2/any/blobs/" + Digest.of(WEIGHTS)).statusCode())
                    .isEqualTo(404);
            // No command names a private blob, but members announce in order.
            node.awaitIdle();
            KnownBlob later = ring.blob(1_000);
            node.add(later);
            ring.awaitHolder(node, later);
        }

        assertThat(nodes.getLast().fromOrigin()).isZero();
    }

    @Test
    void aVolumeHasTheEmptyFolders() throws Exception {
        store.objects.put("m/ensemble/1/", new byte[0]);
        allow("s3://models/*");

        publish(Code.OK, volume("a"));

        assertThat(kubelet.target("a").resolve("ensemble/1")).isEmptyDirectory();
    }

    @Test
    void aVolumeDemandsTheVersionThatIsListed() throws Exception {
        LocalNode node = allow("s3://models/*");
        publish(Code.OK, volume("a"));
        List<String> versions = NamesTest.ls(node).stream()
                .filter(entry -> entry.path("name").asText().equals("s3://models/m/"))
                .map(entry -> entry.path("version").asText())
                .toList();
        assertThat(versions).hasSize(1);
        String version = versions.getFirst().substring(0, 12);

        publish(Code.OK, volume("b").putVolumeContext("version", version).putVolumeContext("exclude", "b"));
        store.objects.put("m/a", WEIGHTS);
        store.requests.clear();

        assertThat(publish(Code.FAILED_PRECONDITION, volume("c").putVolumeContext("version", version)))
                .contains("instead of " + version);
        assertThat(store.requests).noneMatch(ObjectStore.Request::isDownload);
        publish(Code.INVALID_ARGUMENT, kubelet.volume("c", NAME).putVolumeContext("version", version));
    }

    /** 0.5.0 recorded a digest of the blobs' list, or of a folder's only file. */
    @Test
    void theRecordOfAnEarlierReleaseStillIdentifiesTheFiles() throws Exception {
        allow("s3://models/*");
        Digest both = Digest.of(Stream.of(CONFIG, WEIGHTS)
                .map(Digest::of)
                .sorted()
                .toList()
                .toString()
                .getBytes(StandardCharsets.UTF_8));
        Path record = record("both", both);
        record("one", Digest.of(CONFIG));
        record("late", both);

        publish(Code.OK, volume("both"));
        publish(Code.OK, volume("one").putVolumeContext("include", "a"));
        store.objects.put("m/a", new byte[1]);

        assertThat(publish(Code.FAILED_PRECONDITION, volume("late"))).contains("has changed since this Pod started");
        assertThat(record).content().as("for a rollback").startsWith("team-a\n" + both + "\n");
    }

    private Path record(String pod, Digest version) throws IOException {
        return Files.writeString(
                Files.createDirectories(temp.resolve("k/pods/" + pod + "/plugins/ringpull"))
                        .resolve("model"),
                "team-a\n" + version + "\n");
    }

    @Test
    void aSecretThatWouldBeIgnoredIsAnError() throws Exception {
        kubelet.environment = Map.of("HTTPS_PROXY", store.host());
        allow("*");

        for (NodePublishVolumeRequest.Builder volume : List.of(
                volume("a").putSecrets("accessKey", "value"),
                volume("b").putSecrets("AWS_ACCESS_KEY_ID", "value").putVolumeContext("identity", "pod"),
                kubelet.volume("c", "gs://models/m/").putSecrets("key.json", "value"),
                kubelet.volume("d", "az://models/m")
                        .putSecrets("AZURE_STORAGE_ACCOUNT_NAME", "team")
                        .putSecrets("AZURE_STORAGE_ACCOUNT_KEY", "value"))) {
            assertThat(publish(Code.FAILED_PRECONDITION, volume)).contains("nodePublishSecretRef cannot be used");
        }

        assertThat(store.requests).isEmpty();
        publish(Code.OK, volume("e").putSecrets("AWS_ACCESS_KEY_ID", "\n"));
    }

    @Test
    void aRenewedSecretTakesOver() throws Exception {
        allow("s3://models/*");
        CountDownLatch renewed = new CountDownLatch(1);
        store.rule = request -> {
            if (request.isDownload()) {
                renewed.await();
            }
            return renewed.getCount() == 0 && request.text().contains("credential=old/") ? "400 ExpiredToken" : "";
        };
        NodePublishVolumeRequest.Builder volume = volume("a").putSecrets("AWS_SECRET_ACCESS_KEY", "s");
        publishBriefly(volume.putSecrets("AWS_ACCESS_KEY_ID", "old"));
        Await.until("a download", () -> store.requests.stream().anyMatch(ObjectStore.Request::isDownload));
        publishBriefly(volume.putSecrets("AWS_ACCESS_KEY_ID", "new"));
        renewed.countDown();

        publishAgain(volume);

        assertThat(kubelet.target("a").resolve("b")).hasBinaryContent(WEIGHTS);
    }

    @Test
    void aVolumeDownloadsEightFilesInOneTurn() throws Exception {
        CountDownLatch together = new CountDownLatch(Pools.FILES_AT_ONCE);
        for (int i = 0; i < Pools.FILES_AT_ONCE; i++) {
            store.objects.put("m/" + i, new byte[100 + i]);
        }
        store.rule = request -> {
            if (request.isDownload()) {
                together.countDown();
                together.await();
            }
            return "";
        };
        allow("s3://models/*");

        publish(Code.OK, volume("a"));

        assertThat(store.requests.stream()
                        .filter(ObjectStore.Request::isDownload)
                        .limit(Pools.FILES_AT_ONCE)
                        .map(ObjectStore.Request::key))
                .doesNotHaveDuplicates();
    }
}
