package ringpull.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import ringpull.api.client.ControlClient;
import ringpull.api.client.PullStream;
import ringpull.api.control.TestDaemon;
import ringpull.api.control.TestImages;
import ringpull.core.blob.Digest;
import ringpull.core.config.TestConfig;
import ringpull.jobs.local.AddPort;
import ringpull.store.PinOwner;
import ringpull.store.StoreFull;
import ringpull.store.memory.MemoryBlobStore;
import ringpull.v1.FetchRequest;
import ringpull.v1.ResolveRequest;

/** What {@code pull} and {@code add} put into the store stays there until they end. */
@Timeout(60)
class PinnedCommandsTest {
    private static final int KIB = 1 << 10;
    private static final int QUOTA_BYTES = 1000 * KIB;

    @TempDir
    Path temp;

    private TestDaemon daemon;
    private AddPort port;

    @BeforeEach
    void start() throws IOException {
        daemon = new TestDaemon(temp, MemoryBlobStore.create(TestConfig.quota(QUOTA_BYTES), InstantSource.system()));
        port = AddPort.start(daemon.socket, daemon.store, daemon.journal).orElseThrow();
    }

    @AfterEach
    void stop() {
        port.close();
        daemon.close();
    }

    private static byte[] blob(int seed) {
        return TestImages.bytes(400 * KIB, seed);
    }

    private String image(String tag, byte[]... layers) {
        byte[] config = "{\"os\":\"linux\",\"architecture\":\"s390x\"}".getBytes(StandardCharsets.UTF_8);
        daemon.publish(config);
        for (byte[] layer : layers) {
            daemon.publish(layer);
        }
        daemon.publish(tag, TestImages.manifest(config, layers));
        return TestDaemon.REPOSITORY + ":" + tag;
    }

    private Ran ringpull(String... arguments) {
        return Ran.against(daemon.socket, arguments);
    }

    private void assertNoPins() throws Exception {
        try (PinOwner probe = daemon.store.pinOwner()) {
            assertThat(probe.availableBytes()).isEqualTo(QUOTA_BYTES);
        }
    }

    @Test
    void anImageThatCannotFitIsRefusedBeforeItsLayersAreDownloaded() {
        Ran ran = ringpull("pull", image("a", blob(1), blob(2), blob(3)));

        assertThat(ran.exitCode()).isEqualTo(1);
        assertThat(ran.err()).contains("1.2 MiB", QUOTA_BYTES + " bytes", "[store] quota");
        assertThat(daemon.origin.bytesRead()).isLessThan(10 * KIB);
    }

    @Test
    void aLaterNameDoesNotEvictAnEarlierOne() throws Exception {
        String second = image("b", blob(3));

        Ran ran = ringpull("pull", image("a", blob(1), blob(2)), second);

        assertThat(ran.exitCode()).isEqualTo(1);
        assertThat(ran.err()).contains(second + ": ", "this command already uses");
        assertThat(daemon.store.find(Digest.of(blob(1)))).isPresent();
        assertThat(daemon.store.find(Digest.of(blob(2)))).isPresent();
        assertNoPins();
        assertThat(ringpull("pull", second).exitCode()).isZero();
    }

    @Test
    void otherClientsEvictNothingUntilTheConnectionCloses() throws Exception {
        ResolveRequest request = ResolveRequest.newBuilder()
                .setName(image("a", blob(1), blob(2)))
                .build();
        try (ControlClient client = ControlClient.open(daemon.socket);
                PullStream call = client.fetch(
                        FetchRequest.newBuilder()
                                .setId(client.resolve(request, _ -> {}).getId())
                                .build(),
                        _ -> {})) {
            assertThat(call.await()).isEmpty();

            assertThatThrownBy(() -> daemon.store.receive(Digest.of(blob(3)), 400 * KIB))
                    .isInstanceOf(StoreFull.class);
            assertThat(ringpull("pull", image("b", blob(3))).err()).contains("other running commands use");
            assertThat(ringpull("pull", request.getName()).exitCode()).isZero();
        }
        assertNoPins();
        assertThat(daemon.store.find(daemon.hold(blob(3)))).isPresent();
    }

    @Test
    void aPinReservesSpaceBeforeTheDownloadBegins() throws Exception {
        try (PinOwner owner = daemon.store.pinOwner()) {
            owner.pin(Map.of(Digest.of(blob(1)), 400L * KIB, Digest.of(blob(2)), 400L * KIB));

            assertThatThrownBy(() -> daemon.store.receive(Digest.of(blob(3)), 400 * KIB))
                    .isInstanceOf(StoreFull.class);
            assertThat(daemon.store.find(daemon.hold(blob(1)))).isPresent();
        }
    }

    @Test
    void anImageWithoutAnIndexMustHaveTheRequestedPlatform() {
        String image = image("a", blob(1));

        assertThat(ringpull("pull", "--platform", "linux/arm64", image).err()).contains("it has: linux/s390x");
        assertThat(ringpull("pull", "--platform", "linux/s390x", image).exitCode())
                .isZero();
    }

    @Test
    void aFolderThatCannotFitIsRefusedBeforeAnythingIsAdded() throws IOException {
        Path folder = Files.createDirectory(temp.resolve("model"));
        for (int i = 0; i < 3; i++) {
            Files.write(folder.resolve(i + ".bin"), blob(i));
        }

        Ran ran = ringpull("add", folder.toString());

        assertThat(ran.exitCode()).isEqualTo(1);
        assertThat(ran.err()).contains("1.2 MiB", QUOTA_BYTES + " bytes");
        assertThat(daemon.store.blobs().toList()).isEmpty();
    }
}
