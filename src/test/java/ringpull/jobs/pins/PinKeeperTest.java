package ringpull.jobs.pins;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.EnumSet;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.api.control.TestDaemon;
import ringpull.api.control.TestImages;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.PrivateNames;
import ringpull.core.config.TestConfig;
import ringpull.core.limits.Background;
import ringpull.store.NamedContent;
import ringpull.store.PinOwner;
import ringpull.store.TestBlob;
import ringpull.store.rocksdb.RocksBlobStore;
import ringpull.transport.Await;

class PinKeeperTest {
    private static final Digest ABSENT = Digest.of(new byte[1]);

    @Test
    void aMissingBlobIsDownloadedAgainAndOneThatNobodyHasIsReported(@TempDir Path directory) throws Exception {
        byte[] layer = TestImages.bytes(3000, 1);
        try (TestDaemon daemon = new TestDaemon(directory);
                PinKeeper keeper = PinKeeper.start(
                        daemon.store, daemon.pulls, _ -> false, Background.ALWAYS, Duration.ofMillis(20))) {
            NamedContent.Part part = new NamedContent.Part(daemon.hold(layer), layer.length, "", TestDaemon.REPOSITORY);
            daemon.store
                    .pins()
                    .pin(
                            PinOwner.Kind.OPERATOR,
                            "key",
                            new NamedContent("app:1", NamedContent.Kind.IMAGE, "1", List.of(part), Instant.EPOCH));
            daemon.store.remove(part.digest());

            Await.until(
                    "the failure is reported",
                    () -> keeper.problems().toString().contains("unpin"));
            assertThat(keeper.problems())
                    .singleElement()
                    .asString()
                    .contains("the pinned app:1 is incomplete", "unpin");
            assertThat(keeper.incomplete()).isOne();

            daemon.publish(layer);
            Await.until("the blob is back", () -> keeper.incomplete() == 0);
            assertThat(keeper.problems()).isEmpty();
        }
    }

    @Test
    void aLostManifestIsRequestedAsOne(@TempDir Path directory) throws Exception {
        try (TestDaemon daemon = new TestDaemon(directory);
                PinKeeper keeper = PinKeeper.start(
                        daemon.store, daemon.pulls, _ -> false, Background.ALWAYS, Duration.ofMillis(20))) {
            Digest manifest = daemon.origin.put(
                    TestDaemon.REPOSITORY, ContentKind.MANIFEST, "application/json", new byte[] {'{', '}'});

            daemon.store.pins().pin(PinOwner.Kind.OPERATOR, "key", content(NamedContent.Kind.IMAGE, manifest, 2));

            Await.until("the manifest", () -> keeper.incomplete() == 0);
        }
    }

    private static NamedContent content(NamedContent.Kind kind, Digest digest, long sizeBytes) {
        NamedContent.Part part = new NamedContent.Part(digest, sizeBytes, "", TestDaemon.REPOSITORY);
        return new NamedContent("the-name", kind, "1", List.of(part), Instant.EPOCH);
    }

    private static PinKeeper idleKeeper(TestDaemon daemon) {
        return PinKeeper.start(daemon.store, daemon.pulls, _ -> false, Background.ALWAYS, Duration.ofDays(1));
    }

    @Test
    void aLostBlobOfAnyOwnerIsAProblemAtOnce(@TempDir Path directory) throws Exception {
        byte[] layer = TestImages.bytes(3000, 1);
        try (TestDaemon daemon = new TestDaemon(directory);
                PinKeeper keeper = idleKeeper(daemon)) {
            for (PinOwner.Kind owner : EnumSet.complementOf(EnumSet.of(PinOwner.Kind.COMMAND))) {
                Digest digest = daemon.hold(layer);
                daemon.store.pins().pin(owner, "key", content(NamedContent.Kind.IMAGE, digest, layer.length));
                assertThat(keeper.problems()).isEmpty();

                daemon.store.remove(digest);

                assertThat(keeper.problems()).singleElement().asString().contains("the-name");
                daemon.store.pins().release(daemon.store.pins().all().getFirst());
                assertThat(keeper.problems()).isEmpty();
            }
        }
    }

    @Test
    void pinsBeyondTheLimitAreAProblem(@TempDir Path directory) throws Exception {
        TestBlob blob = TestBlob.of(1, 2 << 20);
        Path state = directory.resolve("other");
        try (RocksBlobStore store = RocksBlobStore.open(state, TestConfig.quota(4 << 20), InstantSource.system())) {
            blob.store(store);
            store.pins()
                    .pin(PinOwner.Kind.OPERATOR, "key", content(NamedContent.Kind.FILES, blob.digest(), blob.size()));
        }
        try (TestDaemon daemon = new TestDaemon(directory);
                RocksBlobStore store = RocksBlobStore.open(state, TestConfig.quota(1 << 20), InstantSource.system());
                PinKeeper keeper = PinKeeper.start(store, daemon.pulls, _ -> false, Background.ALWAYS)) {
            assertThat(keeper.problems())
                    .singleElement()
                    .asString()
                    .contains("(2.0 MiB of 1.0 MiB)", "raise [store] quota")
                    .doesNotContain("min_free");
        }
    }

    @Test
    void aPrefetchThatHasNotFinishedIsNoProblem(@TempDir Path directory) throws Exception {
        try (TestDaemon daemon = new TestDaemon(directory);
                PinKeeper keeper = idleKeeper(daemon)) {
            daemon.store.pins().pin(PinOwner.Kind.PREFETCH, "key", content(NamedContent.Kind.IMAGE, ABSENT, 1));

            assertThat(keeper.incomplete()).isOne();
            assertThat(keeper.problems()).isEmpty();
        }
    }

    @Test
    void theProblemDoesNotNamePrivateContent(@TempDir Path directory) throws Exception {
        Digest hidden = new PrivateNames(new byte[PrivateNames.KEY_BYTES]).name("registry.test", ABSENT);
        try (TestDaemon daemon = new TestDaemon(directory);
                PinKeeper keeper = idleKeeper(daemon)) {
            for (NamedContent content : List.of(
                    content(NamedContent.Kind.FILES, ABSENT, 1),
                    content(NamedContent.Kind.URL, ABSENT, 1),
                    content(NamedContent.Kind.IMAGE, hidden, 1))) {
                daemon.store.pins().pin(PinOwner.Kind.MOUNT, "/the-name", content);

                assertThat(keeper.problems()).singleElement().asString().doesNotContain("the-name");
            }
        }
    }
}
