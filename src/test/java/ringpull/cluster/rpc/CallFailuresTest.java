package ringpull.cluster.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.Metadata;
import io.grpc.Status;
import java.io.IOException;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.catalog.image.PullFailed;
import ringpull.core.blob.Reason;
import ringpull.store.StoreFull;

class CallFailuresTest {
    @ParameterizedTest
    @CsvSource(delimiter = ' ', textBlock = """
        CONTROL UNSIGNED PERMISSION_DENIED
        CONTROL NAME_INVALID INVALID_ARGUMENT
        CONTROL NOT_FOUND NOT_FOUND
        CONTROL NOT_HELD NOT_FOUND
        CONTROL NO_PLATFORM NOT_FOUND
        CONTROL hidden NOT_FOUND
        CONTROL DENIED FAILED_PRECONDITION
        CONTROL STORE_FULL FAILED_PRECONDITION
        CONTROL full RESOURCE_EXHAUSTED
        CONTROL interrupt ABORTED
        CONTROL argument INTERNAL
        ADMIN argument INVALID_ARGUMENT
        ADMIN full RESOURCE_EXHAUSTED
        ADMIN disk FAILED_PRECONDITION
        ADMIN interrupt ABORTED
        ADMIN defect INTERNAL
        PEER argument INVALID_ARGUMENT
        PEER disk FAILED_PRECONDITION
        PEER interrupt UNAVAILABLE
        PEER defect INTERNAL
        UNPACK NOT_FOUND FAILED_PRECONDITION
        UNPACK argument FAILED_PRECONDITION
        UNPACK interrupt CANCELLED
        MOUNT_PINS full FAILED_PRECONDITION
        MOUNT_PINS disk FAILED_PRECONDITION
        """)
    void releasedCodesStay(CallFailures services, String kind, Status.Code code) {
        Exception failure = switch (kind) {
            case "full" -> new StoreFull(kind);
            case "interrupt" -> new InterruptedException();
            case "argument" -> new IllegalArgumentException(kind);
            case "disk" -> new IOException(kind);
            case "defect" -> new IllegalStateException(kind);
            case "hidden" -> PullFailed.hidden(kind);
            default -> new PullFailed(Reason.valueOf(kind), kind);
        };

        assertThat(services.of(failure).getStatus().getCode()).isEqualTo(code);
    }

    @Test
    void aRolloutPassesOnTheReasonOfAFailedPull() {
        var sent = CallFailures.ADMIN.of(CallFailures.CONTROL.of(new PullFailed(Reason.DENIED, "x".repeat(9000))));

        assertThat(Objects.requireNonNull(sent.getTrailers())
                        .get(Metadata.Key.of(Reason.TRAILER, Metadata.ASCII_STRING_MARSHALLER)))
                .isEqualTo("denied");
        assertThat(sent.getStatus().getDescription()).hasSize(2000);
    }

    @Test
    void aPeerDoesNotGetTheTextOfADefect() {
        assertThat(CallFailures.PEER.of(new IllegalStateException("hf://org/gated")))
                .hasMessageNotContaining("gated");
    }
}
