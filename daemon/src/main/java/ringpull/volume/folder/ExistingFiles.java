package ringpull.volume.folder;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import ringpull.core.blob.Digest;
import ringpull.core.manifest.ContentPart;
import ringpull.host.os.FileStatus;
import ringpull.host.os.Inode;
import ringpull.volume.disk.TargetFolder;
import ringpull.volume.list.ArtifactLayer;
import ringpull.volume.list.ArtifactLayer.Form;
import ringpull.volume.list.RelativePath;
import ringpull.volume.record.FileDigests;

/** Compares layers with what a folder has, and with the files that it could link. It changes no file. Thread-safe. */
final class ExistingFiles {
    /** Programs compare the mtimes of sources and libraries. A larger file is data, whose time is not worth a second copy. */
    static final long TIMED_BYTES_MAX = 64L << 20;

    private final TargetFolder target;
    private final FileDigests digests;

    /** The first copy of each original, by its identity. */
    private final Map<String, Linkable> firstCopies = new ConcurrentHashMap<>();

    private volatile Map<RelativePath, Digest> replaceable = Map.of();
    private volatile List<Path> reusable = List.of();

    /** What the folder has at a layer's path. */
    enum Kind {
        SAME,
        /** The same content with another mtime. */
        OTHER_TIME,
        /** Nothing, but another file has the content. */
        LINKABLE,
        NOTHING,
        /** A file of an earlier version. */
        REPLACEABLE,
        /** Something that can be compared only after the download. */
        UNKNOWN,
        /** Something that is in the way, or cannot be read. */
        OTHER,
        /** The layer is skipped, or its name is invalid. */
        UNWRITABLE;

        boolean hasContent() {
            return this == SAME || this == OTHER_TIME;
        }

        boolean needsDownload() {
            return this == NOTHING || this == REPLACEABLE || this == UNKNOWN;
        }
    }

    /** @param digest that of the layer, which a record may have supplied */
    record Found(Kind kind, Digest digest) {}

    /** An existing file, and its digest. */
    record Linkable(Path file, Digest digest) {}

    ExistingFiles(TargetFolder target, FileDigests digests) {
        this.target = target;
        this.digests = digests;
    }

    /** From now on, these files may be replaced as long as they have these digests. */
    void mayReplace(Map<RelativePath, Digest> files) {
        replaceable = files;
    }

    /** From now on, a file that one of these folders has under the same path is linked instead of written. */
    void mayReuse(List<Path> folders) {
        reusable = folders;
    }

    static boolean hasDigest(ArtifactLayer layer) {
        return !layer.part().digest().equals(ContentPart.UNKNOWN_DIGEST);
    }

    /** Whether the layer may add something to the folder. It reads no file. */
    boolean lacks(ArtifactLayer layer) {
        Optional<RelativePath> path = RelativePath.ofEntry(layer.name());
        return (layer.isSingle() || layer.isEmptyFolder())
                ? path.isPresent() && target.find(path.get()).isEmpty()
                : layer.form() != Form.SKIPPED;
    }

    /** A file that is the same is durable afterwards. */
    Found compare(ArtifactLayer layer) {
        Optional<RelativePath> path = RelativePath.ofEntry(layer.name());
        try {
            if (layer.form() == Form.FILE && path.isPresent()) {
                return compareFile(layer, path.get());
            }
            return new Found(compareOther(layer, path), layer.part().digest());
        } catch (IOException e) {
            return new Found(Kind.OTHER, layer.part().digest());
        }
    }

    private Kind compareOther(ArtifactLayer layer, Optional<RelativePath> path) throws IOException {
        Optional<Path> there = path.flatMap(target::find);
        if (layer.form() == Form.SKIPPED || (layer.isSingle() && path.isEmpty())) {
            return Kind.UNWRITABLE;
        }
        if (layer.form() == Form.LINK && there.isPresent()) {
            target.visit(path.orElseThrow().parent());
            target.syncLinksLater();
            return isLink(there.get(), layer) ? Kind.SAME : Kind.OTHER;
        }
        if (layer.isEmptyFolder() && path.filter(target::isFolder).isPresent()) {
            target.visit(path.get());
            return Kind.SAME;
        }
        return layer.form() == Form.COMPRESSED_FILE && there.isPresent() ? Kind.UNKNOWN : Kind.NOTHING;
    }

    static boolean isLink(Path there, ArtifactLayer layer) throws IOException {
        return Files.isSymbolicLink(there) && Files.readSymbolicLink(there).equals(Path.of(layer.link()));
    }

    private Found compareFile(ArtifactLayer layer, RelativePath path) throws IOException {
        Digest digest = layer.part().digest();
        Path there = target.locate(path).orElse(null);
        Inode inode = there == null ? null : Inode.at(there).orElse(null);
        if (there == null || inode == null) {
            return findLinkable(layer, path)
                    .map(file -> new Found(Kind.LINKABLE, file.digest))
                    .orElse(new Found(Kind.NOTHING, digest));
        }
        Optional<Digest> same = recorded(layer, there);
        if (same.isPresent() || (hasDigest(layer) && digests.keepIfSame(there, inode, layer))) {
            target.visit(path.parent());
            return new Found(
                    layer.original().hasTime(inode.status().modified()) ? Kind.SAME : Kind.OTHER_TIME,
                    same.orElse(digest));
        }
        if (!hasDigest(layer) && inode.status().isRegular() && Files.isReadable(there)) {
            return new Found(Kind.UNKNOWN, digest);
        }
        return new Found(isReplaceable(path, there) ? Kind.REPLACEABLE : Kind.OTHER, digest);
    }

    /** The digest of a file that is recorded as a copy of the layer's original. */
    private Optional<Digest> recorded(ArtifactLayer layer, Path file) {
        return layer.original()
                .version()
                .flatMap(version -> digests.recorded(file, version))
                .filter(digest ->
                        !hasDigest(layer) || digest.equals(layer.part().digest()));
    }

    boolean isReplaceable(RelativePath path, Path there) throws IOException {
        Digest old = replaceable.get(path);
        return (Bytecode.isCache(path) && Bytecode.isCacheOrFolder(path, there))
                || (old != null && digests.has(there, old));
    }

    /** Notes a complete file, so that further names of its original are linked to it. */
    void remember(ArtifactLayer layer, RelativePath path, Digest digest) {
        layer.original()
                .identity()
                .ifPresent(identity -> firstCopies.putIfAbsent(identity, new Linkable(Path.of(path.text()), digest)));
    }

    /** Finds a file with the layer's content: one of an earlier version, or another name of the same original. */
    Optional<Linkable> findLinkable(ArtifactLayer layer, RelativePath path) {
        for (Path folder : reusable) {
            Optional<Linkable> found = TargetFolder.find(folder, path).flatMap(file -> linkable(layer, file));
            if (found.isPresent()) {
                return found;
            }
        }
        return layer.original()
                .identity()
                .map(firstCopies::get)
                .flatMap(first -> target.find(new RelativePath(first.file.toString()))
                        .flatMap(file -> linkable(layer.withDigest(first.digest), file)));
    }

    private static boolean needsOwnTime(ArtifactLayer layer) {
        return layer.original().identity().isPresent()
                ? WriteQueue.isSmall(layer)
                : layer.part().sizeBytes() <= TIMED_BYTES_MAX;
    }

    /** A link shares its mtime with a version that may be in use. Only for a large file is that better than a new copy. */
    private Optional<Linkable> linkable(ArtifactLayer layer, Path file) {
        try {
            FileStatus status = Inode.at(file)
                    .map(Inode::status)
                    .filter(FileStatus::isRegular)
                    .orElse(null);
            if (status == null
                    || !layer.hasExecutableBitOf(status.mode())
                    || !layer.original().allows(file, layer.mode())
                    || (needsOwnTime(layer) && !layer.original().hasTime(status.modified()))) {
                return Optional.empty();
            }
            Optional<Digest> digest = recorded(layer, file);
            if (digest.isEmpty() && hasDigest(layer) && digests.matches(file, layer.part())) {
                digest = Optional.of(layer.part().digest());
            }
            return digest.map(known -> new Linkable(file, known));
        } catch (IOException e) {
            return Optional.empty(); // It is unreadable, so it is downloaded.
        }
    }
}
