package ringpull.api.control;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.InvalidProtocolBufferException;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.fuzz.Fuzz;
import ringpull.v1.ControlGrpc;
import ringpull.v1.FetchRequest;
import ringpull.v1.HoldersRequest;
import ringpull.v1.ReadRequest;
import ringpull.v1.ResolveRequest;
import ringpull.v1.TraceRequest;

/** What may come over the control socket: each call ends in a reason, and in none that means a defect. */
class ControlFuzzTest {
    private static final String DIGEST = "sha256:" + "0123456789abcdef".repeat(4);

    @TempDir
    Path directory;

    private interface Call {
        void make(ControlGrpc.ControlBlockingStub stub) throws InvalidProtocolBufferException;
    }

    @Test
    void holdersTracesAndPulls() throws IOException {
        try (TestDaemon daemon = new TestDaemon(directory);
                TestClient client = new TestClient(daemon.socket)) {
            for (String reference : new String[] {DIGEST, "docker.io/library/debian:12", "debian@" + DIGEST}) {
                byte[] holders = HoldersRequest.newBuilder()
                        .setReference(reference)
                        .setPlatform("linux/arm64/v8")
                        .build()
                        .toByteArray();
                new Fuzz("Control " + reference, InvalidProtocolBufferException.class)
                        .with(holders)
                        .inputs(150)
                        .longest(8 << 10)
                        .bytes(input -> {
                            end(client, s -> s.holders(HoldersRequest.parseFrom(input)));
                            end(client, s -> s.trace(TraceRequest.parseFrom(input)));
                            end(
                                    client,
                                    s -> s.resolve(ResolveRequest.parseFrom(input))
                                            .forEachRemaining(_ -> {}));
                            end(
                                    client,
                                    s -> s.fetch(FetchRequest.parseFrom(input)).forEachRemaining(_ -> {}));
                            end(
                                    client,
                                    s -> s.read(ReadRequest.parseFrom(input)).forEachRemaining(_ -> {}));
                        });
            }
        }
    }

    private static void end(TestClient client, Call call) throws InvalidProtocolBufferException {
        try {
            call.make(client.stub());
        } catch (StatusRuntimeException e) {
            assertThat(e.getStatus().getCode())
                    .as(e.getMessage())
                    .isIn(
                            Status.Code.NOT_FOUND,
                            Status.Code.INVALID_ARGUMENT,
                            Status.Code.FAILED_PRECONDITION,
                            Status.Code.RESOURCE_EXHAUSTED);
        }
    }
}
