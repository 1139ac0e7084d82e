package ringpull.cli.artifact;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import ringpull.cli.artifact.ArtifactLayers.Entry;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Source;
import ringpull.core.files.FileProblem;
import ringpull.core.manifest.ImagePart;

/**
 * Writes the files of artifacts into a folder, one layer after the other as they arrive. Where the file system can, the files share
 * their blocks with the store until one of the two is changed. Used by one thread.
 */
public final class ArtifactCopy implements AutoCloseable {
    private static final int OBSTACLES_NAMED_MAX = 20;

    private final TargetFolder target;
    private final LayerWriter writer;

    /** Receives the progress of each layer. */
    public interface Progress {
        /** @param bytes written so far */
        void writes(ImagePart layer, long bytes);

        void ended(PlacedLayer layer);
    }

    /** @param path relative to the folder; not trusted */
    public record NamedFile(String path, ImagePart content) {}

    /** @param folder is created if it is missing */
    public ArtifactCopy(Path folder) throws IOException {
        try {
            target = TargetFolder.open(folder);
        } catch (IOException e) {
            throw FileProblem.writing(folder, e);
        }
        writer = new LayerWriter(target);
    }

    /**
     * Layers whose files exist already are compared with them, and not downloaded.
     *
     * @param store the daemon's folder of blobs
     * @throws IOException if the manifests cannot be read, or the files cannot fit on the target's file system
     */
    public List<PlacedLayer> run(ArtifactSource.Artifact artifact, ArtifactSource source, Path store, Progress progress)
            throws IOException, InterruptedException {
        return write(ArtifactLayers.of(artifact, source), source, store, progress);
    }

    /**
     * The same for a version of a published folder. Files of earlier versions are replaced, or removed at the end if this one lacks them.
     *
     * @param earlier the digests that each path has had. A file with other content is the user's, and stays
     * @param begins runs before the first change
     * @throws IOException before any change, if a file of the user is in the way
     */
    public List<PlacedLayer> update(
            ArtifactSource.Artifact artifact,
            Map<String, Set<Digest>> earlier,
            ArtifactSource source,
            Path store,
            Progress progress,
            Runnable begins)
            throws IOException, InterruptedException {
        writer.mayReplace(earlier);
        try {
            List<Entry> entries = ArtifactLayers.of(artifact, source);
            checkObstacles(entries);
            begins.run();
            Set<String> paths =
                    entries.stream().map(entry -> entry.layer().name()).collect(Collectors.toSet());
            Set<String> folders = paths.stream().flatMap(ArtifactCopy::folders).collect(Collectors.toSet());
            // A file has become a folder, or the reverse.
            writer.removeEarlier(
                    old -> !paths.contains(old)
                            && (folders.contains(old) || folders(old).anyMatch(paths::contains)),
                    Set.of());
            List<PlacedLayer> placed = write(entries, source, store, progress);
            if (placed.stream().noneMatch(layer -> layer.state().isFailure())) {
                Set<String> current = placed.stream().map(PlacedLayer::path).collect(Collectors.toSet());
                writer.removeEarlier(old -> !current.contains(old), current);
            }
            return placed;
        } finally {
            writer.mayReplace(Map.of());
        }
    }

    private void checkObstacles(List<Entry> entries) throws IOException {
        String unchanged = "nothing in " + target.shown() + " was changed: ";
        Set<String> paths = new TreeSet<>();
        for (Entry entry : entries) {
            try {
                writer.obstacle(entry.layer()).ifPresent(paths::add);
            } catch (IOException e) {
                throw new IOException(unchanged + entry.layer().name() + " cannot be read (" + e + ")", e);
            }
        }
        if (!paths.isEmpty()) {
            throw new IOException(unchanged
                    + paths.stream().limit(OBSTACLES_NAMED_MAX).collect(Collectors.joining(", "))
                    + (paths.size() > OBSTACLES_NAMED_MAX ? " and others" : "")
                    + (paths.size() == 1
                            ? " " + PlacedLayer.State.DIFFERS
                            : " exist with different content: remove them, or choose another folder"));
        }
    }

    /** The folders above a path. */
    private static Stream<String> folders(String path) {
        return IntStream.range(0, path.length())
                .filter(at -> path.charAt(at) == '/')
                .mapToObj(at -> path.substring(0, at));
    }

    /** The same for the files of a model. */
    public List<PlacedLayer> run(List<NamedFile> files, ArtifactSource source, Path store, Progress progress)
            throws IOException, InterruptedException {
        List<Entry> entries = files.stream()
                .map(file -> new Entry(
                        Source.RING_ONLY, new ArtifactLayer(file.content, ArtifactLayer.Form.FILE, file.path)))
                .toList();
        return write(entries, source, store, progress);
    }

    private List<PlacedLayer> write(List<Entry> entries, ArtifactSource source, Path store, Progress progress)
            throws IOException, InterruptedException {
        List<Entry> needed =
                entries.stream().filter(entry -> writer.needs(entry.layer())).toList();
        // On the store's file system the files may take no space, and the store frees space as they arrive.
        if (!target.sharesFileSystem(store)) {
            target.checkSpace(needed.stream()
                    .filter(entry -> entry.layer().form() == ArtifactLayer.Form.FILE)
                    .mapToLong(entry -> entry.layer().part().sizeBytes())
                    .sum());
        }
        source.expect(entries.stream()
                .filter(entry -> writer.needs(entry.layer()) || writer.mayBeOutdated(entry.layer()))
                .map(Entry::content)
                .toList());
        List<PlacedLayer> placed = new ArrayList<>();
        boolean isFull = false;
        for (Entry entry : entries) {
            ArtifactLayer layer = isFull
                    ? ArtifactLayer.skipped(entry.layer().part(), entry.layer().name(), "the disk is full")
                    : entry.layer();
            placed.add(write(layer, () -> source.get(entry.content()), progress));
            isFull |= writer.ranOutOfSpace();
        }
        return placed;
    }

    /**
     * Writes a single file that is not part of an artifact.
     *
     * @param file its digest may be {@link ImagePart#UNKNOWN_DIGEST}; the result then has the real one
     */
    public PlacedLayer run(ImagePart file, String name, ArtifactSource.Content content, Progress progress)
            throws InterruptedException {
        return write(new ArtifactLayer(file, ArtifactLayer.Form.FILE, name), () -> content, progress);
    }

    private PlacedLayer write(ArtifactLayer layer, LayerWriter.Download download, Progress progress)
            throws InterruptedException {
        PlacedLayer ended = writer.write(layer, download, bytes -> progress.writes(layer.part(), bytes));
        progress.ended(ended);
        return ended;
    }

    @Override
    public void close() {
        target.close();
    }
}
