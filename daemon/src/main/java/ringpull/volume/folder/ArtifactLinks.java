package ringpull.volume.folder;

import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongConsumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import ringpull.core.files.WeightFiles;
import ringpull.core.manifest.ContentPart;
import ringpull.core.text.Quantities;
import ringpull.host.os.Descriptor;
import ringpull.volume.disk.TargetFolder;
import ringpull.volume.list.ArtifactLayer;
import ringpull.volume.list.ArtifactLayers.Entry;
import ringpull.volume.list.ArtifactSource;
import ringpull.volume.list.RelativePath;

/**
 * Fills a folder with the files that {@link ArtifactCopy} would write, as hard links. The files become readable for all, so only the
 * folders that lead to them keep them private. Any problem with a layer is a failure. Used by one thread.
 */
public final class ArtifactLinks implements AutoCloseable {
    private static final int READABLE = 0444;
    private static final int EXECUTABLE = 0111;
    private static final int FOLDER_MODE = 0755;

    /** A mount may unpack this much, and a multiple of its packed layers. The files are charged to nobody. */
    private static final long UNPACKED_BYTES_FREE = 64L << 20;

    private static final long EXPANSION_MAX = 100;

    /** Programs compare the mtimes of sources. A larger file is data, whose time is not worth a second copy. */
    private static final long PACKED_TIMED_BYTES_MAX = 64L << 20;

    /** A tree without packs may be a data set, which would take twice its size. */
    private static final long TIMED_BYTES_MAX = 1L << 20;

    /** Each unpacked folder costs a sync and two calls to the daemon, so such files are copied in runs. */
    private static final int RUN_FILES_MEAN = 61;

    private static final int RUN_FILES_MAX = 256;

    private final TargetFolder target;
    private final ArtifactSource source;
    private final Originals originals;
    private long unpackableBytes = UNPACKED_BYTES_FREE;
    private long files;
    private long sizeBytes;

    /** Provides the files that the links lead to. The caller closes the results. */
    public interface Originals {
        /** The store's file of a blob; empty if the store has none of its own. */
        Optional<Descriptor> stored(ContentPart blob) throws IOException;

        /**
         * The folder of a blob that was unpacked in this way. It is filled first, unless another mount has done that.
         *
         * @throws IOException if this mount was not granted the blob
         */
        Descriptor unpacked(ContentPart blob, String way, Filler filler) throws IOException, InterruptedException;

        /** Reserves disk space for the next unpacked bytes, in place of the previous reservation. */
        void reserve(long bytes) throws IOException;
    }

    /** The disk has no space for the unpacked files. The store's quota is not the cause. */
    public static final class DiskTooFull extends IOException {
        public DiskTooFull(IOException cause) {
            super(cause.getMessage(), cause);
        }
    }

    /** Reserves disk space in growing steps, ahead of the writes. */
    private final class Reservation implements LongConsumer {
        private static final long STEP_BYTES_MAX = 64L << 20;

        private long totalBytes;
        private long leftBytes;
        private @Nullable IOException failure;

        @Override
        public void accept(long bytes) {
            try {
                if (bytes > leftBytes) {
                    long stepBytes = Math.max(bytes, Math.min(totalBytes / 8, STEP_BYTES_MAX));
                    originals.reserve(stepBytes);
                    leftBytes = stepBytes;
                }
            } catch (IOException e) {
                failure = e;
                throw new IllegalArgumentException(e.getMessage(), e);
            }
            leftBytes -= bytes;
            totalBytes += bytes;
        }
    }

    /** Writes files into an empty folder. */
    public interface Filler {
        void fill(Descriptor folder) throws IOException, InterruptedException;
    }

    public ArtifactLinks(Descriptor folder, ArtifactSource source, Originals originals) throws IOException {
        this.target = TargetFolder.open(folder.path());
        this.source = source;
        this.originals = originals;
    }

    /** Fails if these layers cannot become files, whatever their content is. */
    public static void check(List<Entry> entries) throws IOException {
        if (entries.stream().allMatch(entry -> entry.layer().isNameless())) {
            throw new IOException("no layer has a file name, and it is not an image for containers");
        }
        for (Entry entry : entries) {
            ArtifactLayer layer = entry.layer();
            try {
                if (layer.form() == ArtifactLayer.Form.SKIPPED) {
                    throw new IOException(layer.reason());
                }
                if (RelativePath.parse(layer.name()).isTop() && layer.form() == ArtifactLayer.Form.FILE) {
                    throw new IOException("the file name refers to the folder itself");
                }
            } catch (IOException | IllegalArgumentException e) {
                throw failure(layer, e);
            }
        }
    }

    /** The names of the files that are known before the layers are read. */
    public static List<String> fileNames(List<Entry> entries) {
        return entries.stream()
                .map(Entry::layer)
                .filter(layer -> layer.form() == ArtifactLayer.Form.FILE)
                .map(ArtifactLayer::name)
                .toList();
    }

    /** Returns the path that a file gets in the folder. Empty if its name is invalid. */
    public static Optional<Path> path(String name) {
        return RelativePath.ofEntry(name).map(path -> Path.of(path.text()));
    }

    /** The sizes of the layers, by digest, of the images that are unpacked whole. */
    public static Map<String, Long> wholeImageLayers(List<Entry> entries) {
        Map<String, Long> sizes = new HashMap<>();
        entries.stream()
                .map(Entry::layer)
                .filter(layer -> layer.form() == ArtifactLayer.Form.IMAGE
                        && RelativePath.parse(layer.name()).isTop())
                .flatMap(layer -> layer.blobs().stream())
                .forEach(blob -> sizes.put(blob.digest().toString(), blob.sizeBytes()));
        return sizes;
    }

    private static IOException failure(ArtifactLayer layer, Exception cause) {
        if (cause instanceof DiskTooFull full) {
            return full;
        }
        if (layer.form() == ArtifactLayer.Form.IMAGE) {
            return new IOException(cause.getMessage(), cause);
        }
        String name = layer.name().isEmpty() ? "the layer " + layer.part().digest() : layer.name();
        return new IOException(name + ": " + cause.getMessage(), cause);
    }

    /** The number of files that were added. */
    public long files() {
        return files;
    }

    public long sizeBytes() {
        return sizeBytes;
    }

    /** Adds the files of layers that have passed {@link #check}. The files of a pack are unpacked together, and so are runs of small files with times. */
    public void add(List<Entry> entries) throws IOException, InterruptedException {
        boolean isPacked =
                entries.stream().anyMatch(entry -> entry.layer().packOffset().isPresent());
        long timedBytesMax = isPacked ? PACKED_TIMED_BYTES_MAX : TIMED_BYTES_MAX;
        for (int start = 0, end = 1; start < entries.size(); start = end++) {
            while (end < entries.size()
                    && (isPacked
                            ? isInSamePack(
                                    entries.get(start).layer(), entries.get(end).layer())
                            : end - start < RUN_FILES_MAX && continuesRun(entries.get(end - 1), entries.get(end)))) {
                end++;
            }
            try {
                addTogether(entries.subList(start, end), timedBytesMax);
            } catch (IOException | IllegalArgumentException e) {
                throw failure(entries.get(start).layer(), e);
            }
        }
    }

    private static boolean isInSamePack(ArtifactLayer first, ArtifactLayer other) {
        return first.packOffset().isPresent()
                && other.packOffset().isPresent()
                && first.blobs().equals(other.blobs());
    }

    /** A run ends at a file that its name chooses, so that the mounts of two versions share most runs. */
    private static boolean continuesRun(Entry previous, Entry next) {
        return isSmallAddedFile(previous)
                && isSmallAddedFile(next)
                && next.name().hashCode() % RUN_FILES_MEAN != 0;
    }

    /** A registry's blob may be private, and is then only unpacked under its own grant. */
    private static boolean isSmallAddedFile(Entry entry) {
        ArtifactLayer layer = entry.layer();
        return entry.repository().known().isEmpty()
                && layer.form() == ArtifactLayer.Form.FILE
                && layer.original().modified().isPresent()
                && layer.part().sizeBytes() <= TIMED_BYTES_MAX;
    }

    private void addTogether(List<Entry> entries, long timedBytesMax) throws IOException, InterruptedException {
        ArtifactLayer layer = entries.getFirst().layer();
        if (layer.form() == ArtifactLayer.Form.LINK) {
            addLink(layer.name(), Path.of(layer.link()));
            return;
        }
        if (layer.form() == ArtifactLayer.Form.FILE && !needsCopy(layer, timedBytesMax) && linkStored(layer)) {
            return;
        }
        List<ContentPart> blobs = layer.blobs();
        StringBuilder way = new StringBuilder(
                entries.stream().map(entry -> describe(entry.layer())).collect(Collectors.joining("\n")));
        if (layer.form() == ArtifactLayer.Form.IMAGE) {
            for (ContentPart blob : blobs) {
                originals.stored(blob).ifPresent(Descriptor::close); // fails unless this mount was granted the layer
                way.append("\n" + blob.digest() + " " + blob.sizeBytes());
            }
        }
        try (Descriptor unpacked =
                originals.unpacked(blobs.getLast(), way.toString(), folder -> unpack(entries, folder))) {
            linkAll(unpacked, RelativePath.TOP);
        }
    }

    /** Has all that decides what is written from a blob. */
    private static String describe(ArtifactLayer layer) {
        String time = layer.original()
                .modified()
                .map(modified -> modified.getEpochSecond() + " " + layer.part().digest() + " ")
                .orElse("");
        return time + layer.form() + " " + layer.mode() + " " + layer.name();
    }

    private void addLink(String name, Path link) throws IOException {
        RelativePath path = LinksAndFolders.parse(name);
        try (Descriptor folder = enter(path.parent())) {
            copySymbolicLink(link, folder, path);
        }
    }

    /** Call it after the last file. */
    public void add(LinksAndFolders entries) throws IOException {
        for (String name : entries.folders()) {
            enter(LinksAndFolders.parse(name)).close();
        }
        for (Map.Entry<String, Path> link : entries.links()) {
            addLink(link.getKey(), link.getValue());
        }
    }

    /**
     * A link has the mode and the mtime of the stored blob, which other mounts share. So a file that needs its own is copied. Weights are
     * executable only by accident, as after {@code chmod -R 777}, and are too large to copy.
     */
    private static boolean needsCopy(ArtifactLayer layer, long timedBytesMax) {
        return layer.packOffset().isPresent()
                || (layer.original().modified().isPresent() && layer.part().sizeBytes() <= timedBytesMax)
                || (layer.isExecutable() && !WeightFiles.matches(layer.name()));
    }

    private boolean linkStored(ArtifactLayer layer) throws IOException {
        RelativePath path = RelativePath.parse(layer.name());

        Optional<Descriptor> stored = originals.stored(layer.part());
        if (stored.isPresent()) {
            try (Descriptor file = stored.get();
                    Descriptor folder = enter(path.parent())) {
                link(file, folder, path);
            }
        }
        return stored.isPresent();
    }

    private void unpack(List<Entry> entries, Descriptor folder) throws IOException, InterruptedException {
        entries.forEach(
                entry -> unpackableBytes += EXPANSION_MAX * entry.layer().part().sizeBytes());
        long limitBytes = unpackableBytes;
        Reservation reservation = new Reservation();
        try (TargetFolder into = TargetFolder.open(folder.path())) {
            into.limit(
                    limitBytes,
                    "its files exceed " + Quantities.bytes(limitBytes) + ": a mount may unpack " + EXPANSION_MAX
                            + " times the size of its layers, plus 64 MiB. Use pull --to instead",
                    reservation);
            List<PlacedLayer> placed = entries.size() > 1
                            || entries.getFirst().layer().packOffset().isPresent()
                    ? writePack(entries, into)
                    : List.of(write(entries.getFirst(), into));
            unpackableBytes -= into.spentBytes();
            if (reservation.failure != null) {
                throw reservation.failure;
            }
            originals.reserve(0);
            for (PlacedLayer result : placed) {
                if (result.state().isFailure()) {
                    throw new IOException("it cannot be unpacked: " + result.note());
                }
            }
            into.sync();
        }
    }

    private PlacedLayer write(Entry entry, TargetFolder into) throws InterruptedException {
        AtomicLong written = new AtomicLong();
        boolean isImage = entry.layer().form() == ArtifactLayer.Form.IMAGE; // its progress is in packed bytes
        return new LayerWriter(into)
                .write(
                        entry.layer(),
                        blob -> source.get(entry.content(blob)),
                        bytes -> into.spend(isImage ? 0 : bytes - written.getAndSet(bytes)))
                .layer();
    }

    private List<PlacedLayer> writePack(List<Entry> entries, TargetFolder into) throws InterruptedException {
        List<PlacedLayer> placed = new ArrayList<>();
        LayerWriter writer = new LayerWriter(into);
        PackReader packs = new PackReader(source);
        try (WriteQueue<LayerWriter.Written> queue = new WriteQueue<>(
                Math.clamp(entries.size() / WriteQueue.THREADS, 1, WriteQueue.GROUP_FILES_MAX),
                written -> placed.add(written.layer()))) {
            into.spend(entries.stream()
                    .mapToLong(entry -> entry.layer().part().sizeBytes())
                    .sum());
            for (Entry entry : entries) {
                writer.enqueue(entry.layer(), packs.download(entry), _ -> {}, queue);
            }
            queue.flush();
        } catch (IllegalArgumentException e) {
            placed.add(PlacedLayer.of(
                    entries.getFirst().layer().part(), "", PlacedLayer.State.FAILED, String.valueOf(e.getMessage())));
        }
        return placed;
    }

    private void linkAll(Descriptor from, RelativePath path) throws IOException {
        try (Descriptor to = enter(path);
                DirectoryStream<Path> entries = Files.newDirectoryStream(from.path())) {
            for (Path entry : entries) {
                RelativePath below = path.resolve(
                        new RelativePath(List.of(entry.getFileName().toString())));
                if (Files.isSymbolicLink(entry)) {
                    copySymbolicLink(Files.readSymbolicLink(entry), to, below);
                    continue;
                }
                try (Descriptor next = Descriptor.openItself(entry)) {
                    if (next.isFile()) {
                        link(next, to, below);
                    } else {
                        linkAll(next, below);
                    }
                }
            }
        }
    }

    private static void copySymbolicLink(Path link, Descriptor folder, RelativePath path) throws IOException {
        Path there = folder.path().resolve(path.name());
        if (!Files.exists(there, LinkOption.NOFOLLOW_LINKS)) {
            Files.createSymbolicLink(there, link);
        } else if (!Files.isSymbolicLink(there)
                || !Files.readSymbolicLink(there).equals(link)) {
            throw twice(path);
        }
    }

    /** The owner keeps its right to write, because the daemon repairs damaged chunks in place. */
    private void link(Descriptor file, Descriptor folder, RelativePath path) throws IOException {
        int mode = (int) Files.getAttribute(file.path(), "unix:mode") & 07777;
        int opened = (mode & FOLDER_MODE) | READABLE | ((mode & EXECUTABLE) == 0 ? 0 : EXECUTABLE);
        if (opened != mode) {
            Files.setAttribute(file.path(), "unix:mode", opened);
        }
        Path there = folder.path().resolve(path.name());
        try {
            file.link(there);
            files++;
            sizeBytes += file.sizeBytes();
        } catch (FileAlreadyExistsException e) {
            if (!Files.isRegularFile(there, LinkOption.NOFOLLOW_LINKS) || Files.mismatch(there, file.path()) >= 0) {
                throw twice(path);
            }
        }
    }

    private static IOException twice(RelativePath path) {
        return new IOException("the source has " + path + " twice, with different content");
    }

    /** New folders are open to all, whatever the umask is. */
    private Descriptor enter(RelativePath path) throws IOException {
        List<RelativePath> created = new ArrayList<>();
        target.enter(path, created::add).close();
        for (RelativePath each : created) {
            try (Descriptor folder = target.enter(each)) {
                Files.setAttribute(folder.path(), "unix:mode", FOLDER_MODE);
            }
        }
        return target.enter(path);
    }

    @Override
    public void close() {
        target.close();
    }
}
