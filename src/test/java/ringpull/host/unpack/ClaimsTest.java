package ringpull.host.unpack;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.Digest;

class ClaimsTest {
    @Test
    void imagesShareTheDiskButSnapshotsOnlyWithinANamespace() {
        List<Digest> base = List.of(Digest.of(new byte[1]));
        Claims claims = new Claims();
        try (Claims.Claim second = claims.open("a");
                Claims.Claim foreign = claims.open("b")) {
            try (Claims.Claim first = claims.open("a")) {
                assertThat(first.takeSnapshots(base)).isTrue();
                assertThat(second.takeSnapshots(base)).isFalse();
                assertThat(foreign.takeSnapshots(base)).isTrue();

                assertThat(first.reserve(60, 100)).isTrue();
                assertThat(foreign.reserve(60, 100)).isFalse();
                assertThat(first.reserve(50, 0)).as("it can always shrink").isTrue();
            }
            assertThat(second.takeSnapshots(base)).isTrue();
            assertThat(foreign.reserve(60, 100)).isTrue();
        }
    }
}
