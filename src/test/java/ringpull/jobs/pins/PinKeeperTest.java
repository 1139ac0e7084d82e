package ringpull.jobs.pins;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.api.control.TestDaemon;
import ringpull.api.control.TestImages;
import ringpull.core.limits.Background;
import ringpull.store.NamedContent;
import ringpull.store.PinOwner;
import ringpull.transport.Await;

class PinKeeperTest {
    @Test
    void aMissingBlobIsDownloadedAgainAndOneThatNobodyHasIsReported(@TempDir Path directory) throws Exception {
        byte[] layer = TestImages.bytes(3000, 1);
        try (TestDaemon daemon = new TestDaemon(directory);
                PinKeeper keeper =
                        PinKeeper.start(daemon.store, daemon.images, Background.ALWAYS, Duration.ofMillis(20))) {
            NamedContent.Part part = new NamedContent.Part(daemon.hold(layer), layer.length, "", TestDaemon.REPOSITORY);
            daemon.store
                    .pins()
                    .pin(
                            PinOwner.Kind.OPERATOR,
                            "key",
                            new NamedContent("app:1", NamedContent.Kind.IMAGE, "1", List.of(part), Instant.EPOCH));
            daemon.store.remove(part.digest());

            Await.until("the problem is reported", () -> !keeper.problems().isEmpty());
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
}
