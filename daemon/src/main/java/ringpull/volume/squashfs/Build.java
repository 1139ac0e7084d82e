package ringpull.volume.squashfs;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionService;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorCompletionService;
import java.util.concurrent.ExecutorService;
import ringpull.api.client.CommandFailed;
import ringpull.core.blob.Digest;
import ringpull.core.layer.Declined;
import ringpull.core.layer.Input;
import ringpull.core.layer.LayerReader;
import ringpull.core.layer.LayerStream;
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

    /** Keeps the sums of sizes far from an overflow. */
    private static final long FILE_BYTES_MAX = 1L << 40;

    private final DaemonBlobs blobs;
    private final LayerReader reader;
    private final ImageFile file;
    private final boolean mayGuess;
    private final TreeBudget budget = new TreeBudget();

    private volatile boolean hasEnded;

    record Layer(ContentPart blob, Digest diffId) {}

    /** See {@link LayerStream#mayBeMisguessed}. The file may now have any bytes. */
    static final class Misguessed extends IOException {}

    Build(DaemonBlobs blobs, LayerReader reader, ImageFile file, boolean mayGuess) {
        this.blobs = blobs;
        this.reader = reader;
        this.file = file;
        this.mayGuess = mayGuess;
    }

    /** @param layers the lowest first, each blob once */
    SquashfsImage.Written run(List<Layer> layers, ImageConfig config, String imageName)
            throws IOException, InterruptedException {
        LayerTree top = config.addFiles(imageName, budget, file);
        List<LayerTree> trees = new ArrayList<>(readAll(layers));
        trees.add(top);
        int inodes = Tables.write(trees, file);
        return new SquashfsImage.Written(file.sizeBytes(), inodes, layers.size());
    }

    /** The first failure stops the other layers. */
    private List<LayerTree> readAll(List<Layer> layers) throws IOException, InterruptedException {
        Map<Layer, LayerTree> trees = new ConcurrentHashMap<>();
        try (ExecutorService threads = Pools.platform("layer", Pools.FILES_AT_ONCE)) {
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
                try (LayerStream tar = reader.open(untilEnd(blob), layer.diffId, mayGuess && isStored)) {
                    try {
                        return copy(tar);
                    } catch (IOException e) {
                        throw tar.mayBeMisguessed(e) ? new Misguessed() : e;
                    }
                }
            });
        } catch (Declined e) {
            // The stream wraps the failures of the daemon and of the disk.
            throw e.getCause() instanceof CommandFailed cause
                    ? cause
                    : new Declined(e.kind(), "in layer " + layer.blob.digest() + ", " + e.getMessage());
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
