package ringpull.host.helper;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.core.blob.Digest;
import ringpull.core.trace.Journal;
import ringpull.transport.Await;

/** The helper is asked to make containerd forget wrong bytes, once for each time that a client got some. */
class WrongHandoffsTest {
    private static final Digest DIGEST = Digest.of(new byte[] {1});

    @TempDir
    Path directory;

    @Test
    void advisesToRepairContainerdOnlyForALayer() {
        try (WrongHandoffs handoffs = new WrongHandoffs(
                directory.resolve("h"),
                _ -> Optional.empty(),
                new Journal(InstantSource.system()),
                InstantSource.system())) {
            handoffs.add(DIGEST);

            assertThat(handoffs.problems())
                    .singleElement()
                    .asString()
                    .contains("if it is a model's file, delete any partial download of it, and load it again.")
                    .containsPattern("If it is a layer .*ringpull repair containerd");
        }
    }

    @Test
    void aBlobThatIsReportedAgainWhileTheHelperWorksOnItIsGivenToItAgain() throws Exception {
        Path blob = Files.write(directory.resolve("blob"), new byte[] {1});
        AtomicInteger asked = new AtomicInteger();
        try (WillingHelper helper = new WillingHelper(directory.resolve("h"));
                WrongHandoffs handoffs = new WrongHandoffs(
                        directory.resolve("h"),
                        digest -> Optional.of(blob),
                        new Journal(InstantSource.system()),
                        InstantSource.system())) {
            helper.whileItWorks(() -> {
                if (asked.getAndIncrement() == 0) {
                    handoffs.add(DIGEST);
                }
            });

            handoffs.add(DIGEST);

            Await.until(
                    "the second report is dealt with",
                    () -> handoffs.droppedIngests() == 2 && handoffs.problems().isEmpty());
            assertThat(asked).hasValue(2);
        }
    }
}
