package ringpull.api.mirror.hub;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import ringpull.core.blob.Digest;

class EarlierResponsesTest {
    @Test
    void restartsCountAlthoughEachResponseSeemsComplete() {
        EarlierResponses earlier = new EarlierResponses();
        Digest file = Digest.of(new byte[1]);

        for (int round = 0; round < 1024; round++) {
            earlier.completed(file);
            earlier.restarted(file);
        }

        assertThat(earlier.cuts(file)).isEqualTo(8);
        assertThat(earlier.cuts(Digest.of(new byte[2]))).isZero();
    }
}
