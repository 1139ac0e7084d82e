package ringpull.host.unpack;

import com.google.common.util.concurrent.Uninterruptibles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import ringpull.core.blob.Digest;
import ringpull.host.containerd.LeasedContent;
import ringpull.host.os.Descriptor;

/** Writes one compressed layer into containerd's content store, on a thread of its own. containerd verifies the digest. */
final class ContentWrite implements AutoCloseable {
    private static final Duration END_WAIT = Duration.ofSeconds(1);

    /** If the unpacker is killed, its lease keeps the partial blob for this long. */
    private static final Duration WRITE_MAX = Duration.ofHours(2);

    private final CompletableFuture<Boolean> result = new CompletableFuture<>();
    private final Thread thread;

    /** Takes ownership of the descriptor. */
    ContentWrite(Path containerd, String namespace, Digest manifest, Digest layer, Descriptor blob) {
        thread = Thread.ofPlatform().daemon().name("content").start(() -> {
            try {
                result.complete(write(containerd, namespace, manifest, layer, blob));
            } catch (IOException | InterruptedException | RuntimeException e) {
                result.completeExceptionally(e);
            }
        });
    }

    private static boolean write(Path containerd, String namespace, Digest manifest, Digest layer, Descriptor blob)
            throws IOException, InterruptedException {
        try (blob;
                LeasedContent content = LeasedContent.open(containerd, namespace, WRITE_MAX)) {
            try {
                boolean isNew =
                        content.write(layer, blob.sizeBytes(), () -> Files.newInputStream(blob.path()), _ -> {});
                content.handOver(layer, manifest);
                return isNew;
            } finally {
                var _ = Thread.interrupted(); // or the lease would keep the partial blob
            }
        }
    }

    /** Waits briefly, and returns whether containerd has the layer. */
    boolean hasEnded() throws IOException {
        try {
            var _ = Uninterruptibles.getUninterruptibly(result, END_WAIT);
            return true;
        } catch (TimeoutException e) {
            return false;
        } catch (ExecutionException e) {
            throw new IOException("cannot write a layer into containerd's content store: " + e.getCause(), e);
        }
    }

    @Override
    public void close() {
        thread.interrupt();
    }
}
