package ringpull.cluster.peer;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.grpc.ManagedChannel;
import io.grpc.Server;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.netty.NettyServerBuilder;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.cluster.ring.BatchReader;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Digest;
import ringpull.core.limits.RateLimiter;
import ringpull.core.limits.Timeouts;
import ringpull.transport.ChunkSource;
import ringpull.v1.BatchRequest;
import ringpull.v1.BatchesGrpc;

class BatchServiceTest {
    private static final ByteString DIGEST = ByteString.copyFrom(new byte[Digest.SIZE_BYTES]);

    private final RateLimiter upload = new RateLimiter(0, System::nanoTime);
    private Server server;
    private ManagedChannel channel;

    @BeforeEach
    void start(@TempDir Path directory) throws IOException {
        Path file = Files.write(directory.resolve("blob"), new byte[400_000]);
        ChunkSource source = digest -> Optional.of(new BlobFile(digest, Files.size(file), FileChannel.open(file)));
        server = NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
                .addService(new BatchService(source, upload, _ -> {}, Timeouts.STRETCHED))
                .build()
                .start();
        channel = NettyChannelBuilder.forAddress(server.getListenSockets().getFirst())
                .usePlaintext()
                .build();
    }

    @AfterEach
    void stop() {
        channel.shutdownNow();
        server.shutdownNow();
    }

    private List<ByteString> read(List<ByteString> digests) {
        return BatchesGrpc.newBlockingStub(channel)
                .read(BatchRequest.newBuilder().addAllDigests(digests).build())
                .getBlobsList();
    }

    @Test
    void eachResponseIsBoundedAndReleasesItsTurn() {
        for (int i = 0; i <= BatchService.RESPONSES_MAX; i++) {
            assertThat(read(Collections.nCopies(3, DIGEST)))
                    .map(ByteString::size)
                    .containsExactly(400_000, 400_000, 0);
        }
    }

    @Test
    void invalidRequestsAreRefused() {
        assertThatThrownBy(() -> read(Collections.nCopies(BatchReader.BLOBS_MAX + 1, DIGEST)))
                .hasMessageContaining("INVALID_ARGUMENT");
        assertThatThrownBy(() -> read(List.of(DIGEST.substring(1)))).hasMessageContaining("INVALID_ARGUMENT");
    }

    @Test
    void batchesDoNotBypassTheUploadLimit() {
        upload.setLimit(1 << 20);

        assertThatThrownBy(() -> read(List.of(DIGEST))).hasMessageContaining("RESOURCE_EXHAUSTED");
    }
}
