package ringpull.catalog.signature;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;

class VerifierWatchTest {
    private Instant now = Instant.parse("2026-01-01T00:00:00Z");
    private final List<ImageName> unchecked = new ArrayList<>();
    private final VerifierWatch watch = new VerifierWatch(() -> now, (_, name, _) -> unchecked.add(name));

    private static ImageName image(int number) {
        return ImageName.parse("registry.test/app:" + number);
    }

    private static Digest digest(int number) {
        return Digest.parse("sha256:" + String.valueOf(number).repeat(64));
    }

    private void pull(int number) {
        watch.expect(image(number), digest(number));
    }

    private List<ImageName> uncheckedAfter(int seconds) {
        now = now.plusSeconds(seconds);
        assertThat(watch.problems()).isEmpty();
        return unchecked;
    }

    @Test
    void eachPullWithoutItsOwnQuestionIsRecordedOnce() {
        pull(1);
        pull(1); // the second request of the same pull
        pull(2);
        watch.asked(digest(2));
        watch.asked(digest(3));
        pull(3); // reported after its own question
        pull(4);
        assertThat(uncheckedAfter(14)).isEmpty();
        assertThat(uncheckedAfter(2)).containsExactly(image(1), image(4));

        pull(2);
        assertThat(uncheckedAfter(16)).containsExactly(image(1), image(4), image(2));
    }

    @Test
    void shutdownRecordsPullsUnlessTheirQuestionMayBeOnItsWay() {
        pull(1);
        now = now.plusSeconds(3);
        pull(2);
        watch.close();

        assertThat(unchecked).containsExactly(image(1));

        watch.client("containerd/1.7.0"); // asks no question
        watch.close();
        assertThat(unchecked).containsExactly(image(1), image(2));
    }

    @Test
    void aPullThatCannotBeRecordedIsAProblem() {
        VerifierWatch full = new VerifierWatch(() -> now, (_, _, _) -> {
            throw new IOException("No space left on device");
        });
        full.expect(image(1), digest(1));
        now = now.plusSeconds(16);

        assertThat(full.problems()).singleElement().asString().contains(image(1).toString(), "No space");
    }

    @ParameterizedTest
    @CsvSource({"1.6.20~ds1, 1", "v1.7.27-k3s1, 1", "2.0.5+unknown, 1", "v2.1.0, 0", "v2.10.1, 0", "3.0.0, 0"})
    void theLastVersionOfContainerdDecides(String version, int problems) {
        watch.client("containerd/1.5.0");
        watch.client("containerd/" + version);

        assertThat(watch.versionProblems()).hasSize(problems);
    }
}
