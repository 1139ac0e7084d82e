package ringpull.catalog.signature;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.ImageName;

class VerifierWatchTest {
    private static final ImageName IMAGE = ImageName.parse("registry.test/app:v1");

    private Instant now = Instant.parse("2026-01-01T00:00:00Z");
    private final VerifierWatch watch = new VerifierWatch(() -> now, Duration.ofSeconds(15));

    @Test
    void aPullWithoutAQuestionIsAProblemUntilTheVerifierAsks() {
        watch.expect(IMAGE);
        assertThat(watch.problems()).isEmpty();
        now = now.plusSeconds(16);
        assertThat(watch.problems()).singleElement().asString().contains("not enforced", IMAGE.toString());

        watch.asked();
        watch.expect(IMAGE); // reported after its own question
        now = now.plusSeconds(16);
        assertThat(watch.problems()).isEmpty();
    }
}
