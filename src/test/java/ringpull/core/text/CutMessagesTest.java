package ringpull.core.text;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.grpc.Status;
import org.junit.jupiter.api.Test;
import ringpull.api.members.MissReason;
import ringpull.api.members.OtherMembers;
import ringpull.cluster.rpc.CallFailures;
import ringpull.core.manifest.Platform;

/** The sinks recognize a password by the {@code @} behind it, so code that shortens a message must mask the password first. */
class CutMessagesTest {
    private static final String URL = "https://me:" + "secret".repeat(600) + "@files.example/a";

    @Test
    void theFailureOfAnotherNode() {
        assertThat(OtherMembers.missed("n1", MissReason.TIMEOUT, URL).getDetail())
                .isEqualTo("https://***@files.example/a");
    }

    @Test
    void theFailureOfACall() {
        Exception failure =
                Status.NOT_FOUND.withDescription(URL + " ".repeat(8_000)).asRuntimeException();

        assertThat(CallFailures.CONTROL.of(failure)).hasMessageContaining("https://***@");
    }

    @Test
    void aMisplacedArgument() {
        assertThatThrownBy(() -> Platform.parse(URL)).hasMessageNotContaining("secret");
    }
}
