package ringpull.origin.bucket;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

class RenewingTest {
    private Instant now = Instant.EPOCH;
    private int issued;
    private boolean isDown;
    private final Renewing<Integer> token = new Renewing<>(
            () -> {
                if (isDown) {
                    throw new IOException("down");
                }
                return new Renewing.Issued<>(++issued, Duration.ofSeconds(100));
            },
            () -> now);

    private int at(int second) throws IOException {
        now = Instant.ofEpochSecond(second);
        return token.get();
    }

    @Test
    void aTokenIsRenewedEarlyAndOutlastsAnOutageUntilItExpires() throws IOException {
        assertThat(List.of(at(0), at(49), at(50))).containsExactly(1, 1, 2);
        isDown = true;
        assertThat(at(149)).isEqualTo(2);
        assertThatThrownBy(() -> at(150)).hasMessage("down");
    }

    @Test
    void severalRefusalsOfOneTokenCauseOneRenewal() throws IOException {
        token.refused(at(0));
        assertThat(at(1)).isEqualTo(2);
        token.refused(1);
        assertThat(at(2)).isEqualTo(2);
    }
}
