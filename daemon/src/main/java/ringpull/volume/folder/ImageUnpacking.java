package ringpull.volume.folder;

import com.google.common.io.CountingInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.LongConsumer;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.files.PartFiles;
import ringpull.core.manifest.ContentPart;
import ringpull.core.tar.TarEntry;
import ringpull.core.tar.TarReader;
import ringpull.volume.disk.TargetFolder;
import ringpull.volume.disk.VerifiedInput;
import ringpull.volume.folder.ImageTree.File;
import ringpull.volume.folder.ImageTree.Node;
import ringpull.volume.list.ArtifactLayer;
import ringpull.volume.list.ArtifactSource;
import ringpull.volume.list.RelativePath;

/**
 * Writes one folder of an image. While the layers are read, the files below that folder become part files. They get their names when all
 * layers are verified. A layer is read again only if a link leads to another of its files. Used once.
 */
final class ImageUnpacking {
    /** A layer may inflate to this size, plus more than gzip can reach. This bounds the time for files that are not written. */
    private static final long INFLATED_BYTES_FREE = 1L << 30;

    private static final long INFLATION_MAX = 1_100;
    private static final long PROGRESS_STEP_BYTES = 1 << 20;

    private final TargetFolder target;
    private final List<ContentPart> layers;
    private final RelativePath top;
    private final LayerWriter.Download download;
    private final LongConsumer progress;
    private final ArchiveExtraction output;
    private final ImageTree tree = new ImageTree();

    /** The files whose content is in the target folder. */
    private final Map<File, Copy> copies = new HashMap<>();

    private final List<String> parts = new ArrayList<>();
    private long readBytes;
    private long reportedBytes;

    /** @param path relative to the target folder */
    private record Copy(String path, boolean isPart, int mode) {}

    /** A file that the first reading has not copied, and one of its paths. */
    private record Wanted(File file, String path) {}

    private interface EntryHandler {
        void handle(TarEntry entry, InputStream content, Runnable onProgress) throws IOException, InterruptedException;
    }

    /** @param progress receives the number of the layers' bytes that were read */
    ImageUnpacking(TargetFolder target, ArtifactLayer image, LayerWriter.Download download, LongConsumer progress) {
        this.target = target;
        this.layers = image.blobs();
        this.top = RelativePath.parse(image.name());
        this.download = download;
        this.progress = progress;
        this.output = new ArchiveExtraction(target, RelativePath.TOP, RelativePath.TOP);
    }

    /** If this fails, or an existing file differs, everything that it has created is removed again. */
    ArchiveExtraction run() throws IOException, DigestMismatch, InterruptedException {
        boolean isComplete = false;
        try (ArchiveFiles files = new ArchiveFiles(target, _ -> {})) {
            for (int index = layers.size() - 1; index >= 0; index--) {
                readFirst(index, files);
            }
            readAgain(files);
            files.flush();
            target.checkLock();
            ImageFolder.walk(tree, top, (path, node) -> {
                if (node instanceof File file && !copies.containsKey(file)) {
                    output.differs(path);
                }
            });
            if (output.conflict().isEmpty()) {
                ImageFolder.walk(tree, top, this::place);
            }
            isComplete = output.conflict().isEmpty();
            return output;
        } finally {
            if (!isComplete) {
                output.undo();
            }
            for (String part : parts) {
                Files.deleteIfExists(target.path().resolve(part));
            }
        }
    }

    private void readFirst(int index, ArchiveFiles files) throws IOException, DigestMismatch, InterruptedException {
        read(index, (entry, content, onProgress) -> {
            ImageTree.Found found = tree.add(entry, index);
            if (entry.type() == TarEntry.Type.FILE && found.node() instanceof File file && !tree.hides(found.names())) {
                Optional<RelativePath> path = belowTop(found.names());
                if (path.isPresent()) {
                    copy(file, path.get(), files, entry, content, onProgress);
                }
            }
        });
        tree.finishLayer();
    }

    private Optional<RelativePath> belowTop(List<String> names) {
        try {
            return new RelativePath(names).isBelow(top)
                    ? Optional.of(RelativePath.parse(
                            String.join("/", names.subList(top.names().size(), names.size()))))
                    : Optional.empty();
        } catch (IllegalArgumentException e) {
            return Optional.empty(); // The name is refused later, unless its own layer replaces it.
        }
    }

    private void readAgain(ArchiveFiles files) throws IOException, DigestMismatch, InterruptedException {
        copies.entrySet().removeIf(copy -> copy.getValue().mode() != copy.getKey().mode); // a hard link has changed it
        Map<Integer, Map<Long, Wanted>> wanted = new TreeMap<>();
        ImageFolder.walk(tree, top, (path, node) -> {
            if (node instanceof File file && !copies.containsKey(file)) {
                wanted.computeIfAbsent(file.layer, _ -> new HashMap<>())
                        .putIfAbsent(file.offset, new Wanted(file, path.toString()));
            }
        });
        for (Map.Entry<Integer, Map<Long, Wanted>> layer : wanted.entrySet()) {
            read(layer.getKey(), (entry, content, onProgress) -> {
                Wanted next = layer.getValue().get(entry.offset());
                if (next != null) {
                    copy(next.file(), RelativePath.parse(next.path()), files, entry, content, onProgress);
                }
            });
        }
    }

    private void read(int index, EntryHandler handler) throws IOException, DigestMismatch, InterruptedException {
        ContentPart layer = layers.get(index);
        long limitBytes = INFLATED_BYTES_FREE + INFLATION_MAX * layer.sizeBytes();
        try (ArtifactSource.Content content = download.get(layer);
                CountingInputStream counted = new CountingInputStream(content.open());
                VerifiedInput packed = new VerifiedInput(counted, layer.digest());
                InputStream plain = Compression.decompress(packed)) {
            TarReader archive = TarReader.strict(plain);
            Runnable onProgress = () -> report(readBytes + counted.getCount());
            for (Optional<TarEntry> entry = archive.next(); entry.isPresent(); entry = archive.next()) {
                if (Thread.interrupted()) {
                    throw new InterruptedException();
                }
                if (entry.get().sizeBytes() > limitBytes - entry.get().offset()) {
                    throw new IOException("the layer " + layer.digest() + " inflates to more than " + INFLATION_MAX
                            + " times its size");
                }
                handler.handle(entry.get(), archive.content(), onProgress);
                onProgress.run();
            }
            packed.finish();
        }
        readBytes += layer.sizeBytes();
    }

    private void report(long bytes) {
        if (bytes - reportedBytes >= PROGRESS_STEP_BYTES) {
            reportedBytes = bytes;
            progress.accept(bytes);
        }
    }

    /** An existing file is compared instead. */
    private void copy(
            File file, RelativePath path, ArchiveFiles files, TarEntry entry, InputStream content, Runnable onProgress)
            throws IOException, InterruptedException {
        Optional<Path> there = target.find(path);
        if (there.isPresent()) {
            if (ArchiveExtraction.hasContent(there.get(), content)) {
                copies.put(file, new Copy(path.toString(), false, file.mode));
            }
            return;
        }
        parts.add(PartFiles.newName());
        files.add(new RelativePath(parts.getLast()), file.mode, entry.sizeBytes(), content, _ -> onProgress.run());
        copies.put(file, new Copy(parts.getLast(), true, file.mode));
    }

    private void place(RelativePath path, Node node) throws IOException {
        switch (node) {
            case ImageTree.Folder _ -> output.folder(path);
            case ImageTree.Link(String link) -> output.symbolicLink(path, link);
            case ImageTree.Special _ -> output.skip(path, "is a device or a pipe: choose a path without it");
            case File file -> {
                Copy copy = Objects.requireNonNull(copies.get(file));
                if (!copy.isPart()) {
                    output.hardLink(path, RelativePath.parse(copy.path()));
                } else if (output.rename(target.path().resolve(copy.path()), path)) {
                    copies.put(file, new Copy(path.toString(), false, file.mode));
                }
            }
        }
    }
}
