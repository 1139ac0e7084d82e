package ringpull.volume.folder;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import ringpull.core.limits.Tasks;
import ringpull.core.manifest.ImagePart;

/**
 * Writes small new files on several threads, because creating and syncing each takes longer than its bytes. The results keep their
 * order. Used by one thread, which also reads the files from their source.
 */
final class SmallFileWriters implements AutoCloseable {
    private static final int FILE_BYTES_MAX = 256 << 10;
    private static final int THREADS = 8;
    private static final int PENDING_MAX = 4 * THREADS;

    private final TargetFolder target;
    private final Consumer<Written> ended;
    private final ExecutorService threads = Executors.newFixedThreadPool(
            THREADS, Thread.ofPlatform().daemon().name("write-", 0).factory());
    private final Queue<Future<Written>> pending = new ArrayDeque<>();

    record Written(PlacedLayer layer, boolean ranOutOfSpace) {}

    private record Buffered(Optional<Path> stored, InputStream open) implements ArtifactSource.Content {
        @Override
        public void close() {}
    }

    SmallFileWriters(TargetFolder target, Consumer<Written> ended) {
        this.target = target;
        this.ended = ended;
    }

    static boolean isSmallFile(ArtifactLayer layer) {
        return layer.form() == ArtifactLayer.Form.FILE && layer.part().sizeBytes() <= FILE_BYTES_MAX;
    }

    void write(ArtifactLayer layer, LayerWriter.Download download) throws InterruptedException {
        LayerWriter.Download buffered = read(layer.part(), download);
        pending.add(threads.submit(() -> {
            LayerWriter writer = new LayerWriter(target);
            return new Written(writer.write(layer, buffered, _ -> {}), writer.ranOutOfSpace());
        }));
        while (pending.size() > PENDING_MAX
                || (!pending.isEmpty() && pending.element().isDone())) {
            awaitFirst();
        }
    }

    /** The writer verifies the bytes, and reports a failed download. */
    private static LayerWriter.Download read(ImagePart part, LayerWriter.Download download)
            throws InterruptedException {
        try (ArtifactSource.Content content = download.get(part);
                InputStream in = content.open()) {
            Buffered bytes =
                    new Buffered(content.stored(), new ByteArrayInputStream(in.readNBytes(FILE_BYTES_MAX + 1)));
            return _ -> bytes;
        } catch (IOException | IllegalArgumentException e) {
            return _ -> {
                throw e;
            };
        }
    }

    void awaitAll() throws InterruptedException {
        while (!pending.isEmpty()) {
            awaitFirst();
        }
    }

    private void awaitFirst() throws InterruptedException {
        Tasks.results(List.of(pending.remove()), e -> new IllegalStateException("writing a file", e))
                .forEach(ended);
    }

    @Override
    public void close() {
        threads.close();
    }
}
