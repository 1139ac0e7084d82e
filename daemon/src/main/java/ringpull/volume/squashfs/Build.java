package ringpull.volume.squashfs;

import com.google.common.io.ByteStreams;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionService;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorCompletionService;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.atomic.AtomicInteger;
import ringpull.api.client.CommandFailed;
import ringpull.core.blob.Digest;
import ringpull.core.layer.Declined;
import ringpull.core.layer.Input;
import ringpull.core.layer.LayerReader;
import ringpull.core.layer.LayerStream;
import ringpull.core.layer.RestartPoint;
import ringpull.core.limits.Pools;
import ringpull.core.limits.Tasks;
import ringpull.core.manifest.ContentPart;
import ringpull.core.squashfs.LayerTree;
import ringpull.core.squashfs.Tables;
import ringpull.core.squashfs.TreeBudget;
import ringpull.core.tar.TarEntry;
import ringpull.core.tar.TarReader;

/** One attempt to fill a file. Each layer is read as soon as it has arrived, while others still download. */
final class Build {
    /** A connection has 16 calls, and the reads need some of them. */
    private static final int LAYERS_AT_ONCE = 8;

    /** Keeps the sums of sizes far from an overflow. */
    private static final long FILE_BYTES_MAX = 1L << 40;

    private final DaemonBlobs blobs;
    private final LayerReader reader;
    private final ImageFile file;
    private final boolean mayUsePoints;
    private final TreeBudget budget = new TreeBudget();
    private final AtomicInteger layersWithPoints = new AtomicInteger();
    private volatile boolean hasTriedPoints;
    private volatile boolean hasEnded;

    record Layer(ContentPart blob, Digest diffId) {}

    /** A layer did not verify with its restart points, or they may have caused the failure. The file may now have any bytes. */
    static final class WrongPoints extends IOException {}

    Build(DaemonBlobs blobs, LayerReader reader, ImageFile file, boolean mayUsePoints) {
        this.blobs = blobs;
        this.reader = reader;
        this.file = file;
        this.mayUsePoints = mayUsePoints;
    }

    /** @param layers the lowest first, each blob once */
    SquashfsImage.Written run(List<Layer> layers, ImageConfig config, String imageName)
            throws IOException, InterruptedException {
        LayerTree top = config.addFiles(imageName, budget, file);
        List<LayerTree> trees = new ArrayList<>(readAll(layers));
        trees.add(top);
        int inodes = Tables.write(trees, file);
        return new SquashfsImage.Written(file.sizeBytes(), inodes, layers.size(), layersWithPoints.get());
    }

    /** The first failure stops the other layers. */
    private List<LayerTree> readAll(List<Layer> layers) throws IOException, InterruptedException {
        Map<Layer, LayerTree> trees = new ConcurrentHashMap<>();
        try (ExecutorService threads = Pools.platform("layer", LAYERS_AT_ONCE)) {
            try {
                CompletionService<Void> ended = new ExecutorCompletionService<>(threads);
                for (Layer layer : largestFirst(layers)) {
                    var _ = ended.submit(() -> {
                        trees.put(layer, read(layer));
                        return null;
                    });
                }
                for (int i = 0; i < layers.size(); i++) {
                    Tasks.result(ended.take(), Tasks::asIOException);
                }
            } catch (Declined e) {
                // The layers share the budget, so wrong points of one layer can exhaust it for another.
                throw hasTriedPoints && e.kind() == Declined.Kind.LIMIT ? new WrongPoints() : e;
            } finally {
                hasEnded = true;
                threads.shutdownNow();
            }
        }
        return layers.stream().map(trees::get).toList();
    }

    private static List<Layer> largestFirst(List<Layer> layers) {
        return layers.stream()
                .sorted(Comparator.comparingLong(layer -> -layer.blob.sizeBytes()))
                .toList();
    }

    private LayerTree read(Layer layer) throws IOException, InterruptedException {
        try {
            return blobs.use(layer.blob, (blob, isStored) -> {
                long pointBytesMax = isStored && layer.blob.mediaType().endsWith("gzip")
                        ? RestartPoint.sharedBytesMax(layer.blob.sizeBytes())
                        : 0;
                Optional<Digest> points =
                        mayUsePoints && pointBytesMax > 0 ? blobs.findPoints(layer.blob) : Optional.empty();
                return points.isPresent()
                        ? readWithPoints(layer, blob, points.get())
                        : readAndShare(layer, blob, pointBytesMax);
            });
        } catch (Declined e) {
            // The stream wraps the failures of the daemon and of the disk.
            throw e.getCause() instanceof CommandFailed cause
                    ? cause
                    : new Declined(e.kind(), "in layer " + layer.blob.digest() + ", " + e.getMessage());
        }
    }

    private LayerTree readWithPoints(Layer layer, Input blob, Digest points) throws IOException {
        hasTriedPoints = true;
        try (LayerStream tar = reader.restart(untilEnd(blob), layer.diffId, untilEnd(blobs.open(points)))) {
            try {
                LayerTree tree = copy(tar);
                layersWithPoints.incrementAndGet();
                return tree;
            } catch (IOException e) {
                throw hasWrongBytes(tar) ? new WrongPoints() : e;
            }
        }
    }

    /** Entries are used before they are verified, so only the rest of the layer shows whether a refused entry is genuine. */
    private static boolean hasWrongBytes(LayerStream tar) {
        try {
            tar.verify();
            return false;
        } catch (IOException e) {
            return e instanceof Declined declined && declined.kind() != Declined.Kind.FAILED;
        }
    }

    /** The points that this records replace any wrong ones, also if there are none. */
    private LayerTree readAndShare(Layer layer, Input blob, long pointBytesMax)
            throws IOException, InterruptedException {
        try (FileChannel points = file.scratch();
                LayerStream tar = reader.record(
                        untilEnd(blob), layer.diffId, (bytes, offset) -> file.write(points, bytes, offset))) {
            LayerTree tree = copy(tar);
            if (pointBytesMax > 0) {
                blobs.sharePoints(layer.blob, ByteStreams.limit(Channels.newInputStream(points), pointBytesMax));
            }
            return tree;
        }
    }

    private Input untilEnd(Input input) {
        return (direct, offset) -> {
            if (hasEnded) {
                throw new InterruptedIOException("another layer has failed");
            }
            return input.read(direct, offset);
        };
    }

    /** Returns when the data of all files is written, and has matched the diffID. */
    private LayerTree copy(LayerStream tar) throws IOException {
        LayerTree tree = new LayerTree(budget);
        TarReader entries = TarReader.strict(tar);
        for (Optional<TarEntry> next = next(entries); next.isPresent(); next = next(entries)) {
            TarEntry entry = next.get();
            if (entry.sizeBytes() > FILE_BYTES_MAX) {
                throw new Declined(Declined.Kind.LIMIT, "a file has " + entry.sizeBytes() + " bytes");
            }
            if (!LayerTree.isOmitted(entry)) {
                long start = file.reserve(entry.sizeBytes());
                tree.add(entry, start);
                if (entry.sizeBytes() > 0) {
                    long shift = start - entry.offset();
                    tar.copy(entry.sizeBytes(), (bytes, offset) -> file.write(bytes, offset + shift));
                    entries.contentWasRead();
                }
            }
        }
        tar.verify();
        return tree;
    }

    private static Optional<TarEntry> next(TarReader entries) throws Declined {
        try {
            return entries.next();
        } catch (IOException e) {
            throw Declined.of(Declined.Kind.MALFORMED, e);
        }
    }
}
