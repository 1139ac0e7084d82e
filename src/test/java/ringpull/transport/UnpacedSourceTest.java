package ringpull.transport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.limits.RateLimiter;

class UnpacedSourceTest {
    @Test
    void servesOnlyWithoutAnUploadLimit(@TempDir Path folder) throws Exception {
        TestBlobs blobs = new TestBlobs(folder);
        Digest digest = Digest.of(blobs.add(100, 1));
        ByteRange range = new ByteRange(0, 100);
        InetSocketAddress reader = new InetSocketAddress(InetAddress.getLoopbackAddress(), 1);
        RateLimiter upload = new RateLimiter(1 << 20, () -> 0);
        ChunkSource source = new UnpacedSource(blobs, upload);

        assertThat(source.open(digest)).isEmpty();
        assertThatThrownBy(source.serve(digest, range, reader)::join).hasCauseExactlyInstanceOf(IOException.class);

        upload.setLimit(0);
        source.open(digest).orElseThrow().close();
        source.serve(digest, range, reader).join().orElseThrow().file().close();
        assertThat(blobs.opened()).isEqualTo(2);
    }
}
