package ringpull.volume.folder;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongConsumer;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.files.FileProblem;
import ringpull.core.manifest.ContentPart;
import ringpull.host.os.Descriptor;
import ringpull.host.os.FileStatus;
import ringpull.host.os.Inode;
import ringpull.volume.disk.FreeSpace;
import ringpull.volume.disk.TargetFolder;
import ringpull.volume.disk.UnnamedFile;
import ringpull.volume.disk.VerifiedInput;
import ringpull.volume.folder.PlacedLayer.State;
import ringpull.volume.folder.WriteQueue.Filled;
import ringpull.volume.list.ArtifactLayer;
import ringpull.volume.list.ArtifactLayer.Form;
import ringpull.volume.list.ArtifactSource.Content;
import ringpull.volume.list.RelativePath;
import ringpull.volume.record.CopyRecord;
import ringpull.volume.record.FileDigests;

/** Writes single layers into a folder. No file gets its name before it is verified, and only those of an earlier version are replaced. Several threads may write plain files. */
final class LayerWriter {
    private static final int PRIVATE_MODE = 0600;

    private final TargetFolder target;
    private final FileDigests digests;

    /** The first copy of each original, by its identity. */
    private final Map<String, FirstCopy> firstCopies = new ConcurrentHashMap<>();

    private record FirstCopy(RelativePath path, ContentPart content) {}

    private Map<RelativePath, Digest> replaceable = Map.of();
    private List<Path> reusable = List.of();

    /** Downloads the layer, or one layer of an image. It is only called if the bytes are needed. */
    interface Download {
        Content get(ContentPart blob) throws IOException, InterruptedException;
    }

    /** Keeps no record. */
    LayerWriter(TargetFolder target) {
        this(target, Optional.empty());
    }

    LayerWriter(TargetFolder target, Optional<CopyRecord> record) {
        digests = new FileDigests(record);
        this.target = target;
    }

    FileDigests digests() {
        return digests;
    }

    /** From now on, these files may be replaced as long as they have these digests. */
    void mayReplace(Map<RelativePath, Digest> files) {
        replaceable = files;
    }

    /** From now on, a file that one of these folders has under the same path is linked instead of written. */
    void mayReuse(List<Path> folders) {
        reusable = folders;
    }

    /** Whether {@link #write} is expected to download this layer for a file that does not exist yet. */
    boolean needs(ArtifactLayer layer) {
        try {
            RelativePath path = RelativePath.parse(layer.name());
            return switch (layer.form()) {
                case FILE ->
                    target.find(path).isEmpty() && findReusable(layer, path).isEmpty();
                case LINK -> target.find(path).isEmpty();
                default -> layer.form() != Form.SKIPPED && !(layer.isEmptyFolder() && target.isFolder(path));
            };
        } catch (IllegalArgumentException e) {
            return false;
        }
    }

    /** Whether {@link #write} is expected to replace a file with this layer. */
    boolean replaces(ArtifactLayer layer) {
        return !replaceable.isEmpty()
                && RelativePath.ofEntry(layer.name())
                        .map(replaceable::get)
                        .filter(old -> !old.equals(layer.identity()))
                        .isPresent();
    }

    /** What the folder has at a layer's path. */
    enum Found {
        /** {@link #write} would have nothing to do. */
        SAME,

        /** The same, but with another mtime. See {@link #adoptTime}. */
        OTHER_TIME,

        /** It is in the way. For archives and compressed files, only {@link #write} finds that out. */
        OTHER,

        /** See {@link #needs}. */
        NOTHING,

        /** {@link #write} replaces, links or compares it. */
        UNDECIDED;

        boolean hasContent() {
            return this == SAME || this == OTHER_TIME;
        }
    }

    /** Compares a layer with the folder. It changes no file, but one that is the same is then durable. Thread-safe. */
    Found compare(ArtifactLayer layer) {
        RelativePath path = RelativePath.ofEntry(layer.name()).orElse(null);
        try {
            Path there = path == null || !layer.isSingle()
                    ? null
                    : target.locate(path).orElse(null);
            if (path != null && there != null) {
                Optional<Instant> modified =
                        layer.form() == Form.LINK ? Optional.empty() : digests.keepIfSame(there, layer);
                if (modified.isPresent() || (layer.form() == Form.LINK && isLink(there, layer))) {
                    target.visit(path.parent());
                    return modified.map(layer.original()::hasTime).orElse(true) ? Found.SAME : Found.OTHER_TIME;
                }
                if (Inode.at(there).isPresent()) {
                    return isReplaceable(path, there) ? Found.UNDECIDED : Found.OTHER;
                }
            }
            return needs(layer) ? Found.NOTHING : Found.UNDECIDED;
        } catch (IOException e) {
            return Found.OTHER; // it cannot be compared
        }
    }

    /** Gives a file its layer's mtime, unless it has further names, which may be outside the folder. Thread-safe. */
    void adoptTime(ArtifactLayer layer) throws IOException {
        Optional<Path> there = target.find(RelativePath.parse(layer.name()));
        if (there.isPresent() && (int) Files.getAttribute(there.get(), "unix:nlink", LinkOption.NOFOLLOW_LINKS) == 1) {
            digests.adoptTime(there.get(), layer, layer.part().digest());
        }
    }

    /** The result for a layer that was found to be the same. */
    Written same(ArtifactLayer layer) {
        return Written.of(
                placed(layer, RelativePath.parse(layer.name()), layer.part().digest(), State.SAME));
    }

    private static boolean isLink(Path there, ArtifactLayer layer) throws IOException {
        return Files.isSymbolicLink(there) && Files.readSymbolicLink(there).equals(Path.of(layer.link()));
    }

    /** An existing file with the content of a layer. */
    private record Linkable(Path file, Digest digest) {}

    /** Finds a file to link: one of an earlier version, or another name of the same original. */
    private Optional<Linkable> findReusable(ArtifactLayer layer, RelativePath path) {
        return reusable.stream()
                .flatMap(folder -> TargetFolder.find(folder, path).stream())
                .flatMap(file -> linkable(layer, file, layer.part()).stream())
                .findFirst()
                .or(() -> layer.original()
                        .identity()
                        .map(firstCopies::get)
                        .flatMap(first ->
                                target.find(first.path).flatMap(file -> linkable(layer, file, first.content))));
    }

    /** A link shares its mtime with a version that may be in use. Only for a large file is that better than a new copy. */
    private Optional<Linkable> linkable(ArtifactLayer layer, Path file, ContentPart content) {
        try {
            return layer.hasExecutableBitOf((int) Files.getAttribute(file, "unix:mode", LinkOption.NOFOLLOW_LINKS))
                            && layer.original().allows(file, layer.mode())
                            && (!WriteQueue.isSmall(layer)
                                    || layer.original()
                                            .hasTime(Files.getLastModifiedTime(file)
                                                    .toInstant()))
                    ? identify(layer, file, content).map(digest -> new Linkable(file, digest))
                    : Optional.empty();
        } catch (IOException e) {
            return Optional.empty(); // It is missing or unreadable, so it is downloaded.
        }
    }

    /** Returns the digest of a file that has a layer's content. If the content's digest is unknown, only the record can show that. */
    private Optional<Digest> identify(ArtifactLayer layer, Path file, ContentPart content) throws IOException {
        Optional<Digest> recorded = layer.original().version().flatMap(version -> digests.recorded(file, version));
        if (content.digest().equals(ContentPart.UNKNOWN_DIGEST)) {
            return recorded;
        }
        Optional<Digest> wanted = Optional.of(content.digest());
        return recorded.equals(wanted) || digests.matches(file, content) ? wanted : Optional.empty();
    }

    private Optional<Digest> reuse(ArtifactLayer layer, RelativePath path, Path there) {
        Optional<Linkable> found = findReusable(layer, path);
        try {
            if (found.isPresent()) {
                Path file = found.get().file;
                digests.keep(file, layer);
                target.checkLock();
                digests.relink(file, () -> Files.createLink(there, file));
            }
            return found.map(Linkable::digest);
        } catch (IOException e) {
            return Optional.empty(); // The file system has no hard links, or the file belongs to another user.
        }
    }

    /** Whether {@link #write} is expected to need none of a file's bytes. */
    boolean hasContent(ArtifactLayer layer) {
        try {
            RelativePath path = RelativePath.parse(layer.name());
            Optional<Path> there = target.find(path);
            return there.isPresent()
                    ? identify(layer, there.get(), layer.part()).isPresent()
                    : findReusable(layer, path).isPresent();
        } catch (IllegalArgumentException | IOException e) {
            return false;
        }
    }

    /**
     * @param ranOutOfSpace whether the layer failed because the disk is too full
     * @param conflict an existing file that has other content
     */
    record Written(PlacedLayer layer, boolean ranOutOfSpace, Optional<String> conflict) {
        static Written of(PlacedLayer file) {
            return new Written(
                    file, false, file.state() == State.DIFFERS ? Optional.of(file.path()) : Optional.empty());
        }

        static Written of(ContentPart part, RelativePath path, ArchiveExtraction unpacked) {
            return new Written(
                    PlacedLayer.of(part, path.toString(), unpacked.state(), unpacked.note()),
                    false,
                    unpacked.conflict());
        }
    }

    /** @param progress receives the number of bytes written so far */
    Written write(ArtifactLayer layer, Download download, LongConsumer progress) throws InterruptedException {
        try (Filled<Written> filled = fill(layer, download, progress)) {
            return filled.finish();
        }
    }

    /** Does all of {@link #write}, except that a new file does not get its name yet. */
    private Filled<Written> fill(ArtifactLayer layer, Download download, LongConsumer progress)
            throws InterruptedException {
        try {
            return switch (layer.form()) {
                case SKIPPED -> done(PlacedLayer.skipped(layer));
                case FILE, COMPRESSED_FILE -> file(layer, download, progress);
                case LINK -> done(link(layer, download));
                case ARCHIVE, RELATIVE_ARCHIVE -> done(archive(layer, download, progress));
                case IMAGE ->
                    done(Written.of(
                            layer.part(),
                            RelativePath.TOP,
                            new ImageUnpacking(target, layer, download, progress).run()));
            };
        } catch (IllegalArgumentException | IOException | DigestMismatch e) {
            return done(failed(layer, e));
        }
    }

    private static Filled<Written> done(PlacedLayer placed) {
        return done(Written.of(placed));
    }

    private static Filled<Written> done(Written written) {
        return () -> written;
    }

    /** Waits for the download of a plain file, and leaves the rest of its {@link #write} to a queue. A small file is read into memory now. */
    void enqueue(ArtifactLayer layer, Download download, LongConsumer progress, WriteQueue<Written> queue)
            throws InterruptedException {
        try {
            if (WriteQueue.isSmall(layer)) {
                try (Content content = download.get(layer.part())) {
                    InMemory bytes = content instanceof InMemory read ? read : InMemory.read(content, layer.part());
                    queue.addSmall(() -> fill(layer, _ -> bytes, _ -> {}));
                }
                return;
            }
            queue.startGroup(); // the download may take long
            Content content = download.get(layer.part());
            if (content.isIndependent()) {
                queue.addLarge(() -> done(writeAndClose(layer, content, progress)));
            } else {
                queue.report(writeAndClose(layer, content, progress));
            }
        } catch (IllegalArgumentException | IOException e) {
            queue.report(failed(layer, e));
        }
    }

    private Written writeAndClose(ArtifactLayer layer, Content content, LongConsumer progress)
            throws InterruptedException {
        try (content) {
            return write(layer, _ -> content, progress);
        }
    }

    private Written failed(ArtifactLayer layer, Exception failure) {
        String why = switch (failure) {
            case FileAlreadyExistsException _ -> "it appeared while this one was written";
            case FileSystemException e ->
                FileProblem.writing(target.displayPath(), e).getMessage();
            default -> failure.getMessage();
        };
        State state = failure instanceof FileAlreadyExistsException ? State.DIFFERS : State.FAILED;
        return new Written(
                PlacedLayer.of(layer.part(), layer.name(), state, String.valueOf(why)),
                failure instanceof FreeSpace.Exhausted,
                Optional.empty());
    }

    private PlacedLayer link(ArtifactLayer layer, Download download) throws IOException, InterruptedException {
        RelativePath path = RelativePath.parse(layer.name());
        download.get(layer.part()).close(); // with the empty blob, this node has the whole list
        try (Descriptor folder = target.enter(path.parent())) {
            Path there = folder.path().resolve(path.name());
            State state = State.COPIED;
            try {
                target.checkLock();
                Files.createSymbolicLink(there, Path.of(layer.link()));
            } catch (FileAlreadyExistsException e) {
                state = isLink(there, layer) ? State.SAME : State.DIFFERS;
            }
            return PlacedLayer.of(layer.part(), path.toString(), state, "a link to " + layer.link());
        }
    }

    private Filled<Written> file(ArtifactLayer layer, Download download, LongConsumer progress)
            throws IOException, DigestMismatch, InterruptedException {
        ContentPart part = layer.part();
        RelativePath path = RelativePath.parse(layer.name());
        if (path.isTop()) {
            throw new IllegalArgumentException("the file name refers to the target folder itself");
        }
        try (Descriptor folder = target.enter(path.parent())) {
            Path there = folder.path().resolve(path.name());
            boolean exists = Inode.at(there).isPresent();
            if (exists && Files.isRegularFile(there, LinkOption.NOFOLLOW_LINKS) && !Files.isReadable(there)) {
                throw new IOException("it exists, but you may not read it: ask its owner, " + Files.getOwner(there)
                        + ", to allow that with chmod, or choose another folder");
            }
            boolean isKnown = layer.form() == Form.FILE && !part.digest().equals(ContentPart.UNKNOWN_DIGEST);
            if (layer.form() == Form.FILE) {
                Optional<Digest> same = exists ? identify(layer, there, part) : reuse(layer, path, there);
                if (same.isPresent()) {
                    if (exists) {
                        digests.keep(there, layer);
                    }
                    digests.adoptTime(there, layer, same.get());
                    return done(placed(layer, path, same.get(), State.SAME));
                }
            }
            if (exists && isKnown && !isReplaceable(path, there)) {
                return done(PlacedLayer.of(part, path.toString(), State.DIFFERS, ""));
            }
            try (Content content = download.get(part)) {
                return exists && !isKnown
                        ? done(compare(layer, path, there, content))
                        : create(layer, path, content, progress, exists);
            }
        }
    }

    private boolean isReplaceable(RelativePath path, Path there) throws IOException {
        Digest old = replaceable.get(path);
        return old != null && digests.has(there, old);
    }

    /** For a file whose own digest is not known. */
    private PlacedLayer compare(ArtifactLayer layer, RelativePath path, Path there, Content content)
            throws IOException, DigestMismatch, InterruptedException {
        try (VerifiedInput in = new VerifiedInput(content.open(), layer.part().digest());
                InputStream plain = layer.form() == Form.FILE ? in : Compression.decompress(in)) {
            Optional<FileStatus> status = layer.form() == Form.FILE ? beforeRead(there) : Optional.empty();
            if (!ArchiveExtraction.hasContent(there, plain)) {
                return PlacedLayer.of(layer.part(), path.toString(), State.DIFFERS, "");
            }
            TargetFolder.sync(there);
            Digest digest = in.finish();
            status.ifPresent(file -> digests.add(file, layer, digest));
            digests.adoptTime(there, layer, digest);
            return placed(layer, path, digest, State.SAME);
        }
    }

    private Optional<FileStatus> beforeRead(Path there) {
        try (Descriptor file = Descriptor.openItself(there)) {
            return digests.beforeRead(file);
        } catch (IOException e) {
            return Optional.empty(); // the comparison reports it
        }
    }

    private Filled<Written> create(
            ArtifactLayer layer, RelativePath path, Content content, LongConsumer progress, boolean replaces)
            throws IOException, DigestMismatch, InterruptedException {
        ContentPart part = layer.part();
        boolean isPlain = layer.form() == Form.FILE;
        PendingFile file = PendingFile.in(target, path.parent(), layer.mode(), layer.original());
        try {
            Path there = file.folder().path().resolve(path.name());
            Optional<State> byKernel =
                    isPlain ? LayerBytes.fromStore(file.content(), content, part, progress) : Optional.empty();
            Digest digest =
                    byKernel.isPresent() ? part.digest() : LayerBytes.stream(file.content(), content, layer, progress);
            // Only now can an earlier version's file be recognized.
            if (isPlain
                    && !digest.equals(part.digest())
                    && reuse(layer.withDigest(digest), path, there).isPresent()) {
                digests.adoptTime(there, layer, digest);
                file.close();
                return done(placed(layer, path, digest, State.SAME));
            }
            Optional<Instant> modified = layer.original().modified();
            Optional<FileStatus> complete = isPlain && (digests.records() || modified.isPresent())
                    ? file.content().backdate(modified)
                    : Optional.empty();
            return file.then(
                    () -> {
                        name(file.content(), path, there, replaces);
                        complete.flatMap(before -> beforeRead(there).filter(now -> CopyRecord.isUnwritten(before, now)))
                                .ifPresent(named -> digests.add(named, layer, digest));
                        return Written.of(
                                placed(layer, path, digest, byKernel.orElse(isPlain ? State.COPIED : State.UNPACKED)));
                    },
                    e -> failed(layer, e));
        } catch (IOException | DigestMismatch | InterruptedException | RuntimeException e) {
            file.close();
            throw e;
        }
    }

    private void name(UnnamedFile file, RelativePath path, Path there, boolean replaces) throws IOException {
        target.checkLock();
        if (!replaces) {
            file.place(path.name());
        } else if (isReplaceable(path, there)) { // the download may have taken long
            digests.relink(there, () -> file.replace(path.name()));
        } else {
            throw new FileAlreadyExistsException(path.name());
        }
    }

    private PlacedLayer placed(ArtifactLayer layer, RelativePath path, Digest digest, State state) {
        layer.original()
                .identity()
                .ifPresent(identity -> firstCopies.putIfAbsent(
                        identity,
                        new FirstCopy(
                                path, ContentPart.file(digest, layer.part().sizeBytes()))));
        return new PlacedLayer(path.toString(), digest.toString(), layer.part().sizeBytes(), state, "", false);
    }

    private Written archive(ArtifactLayer layer, Download download, LongConsumer progress)
            throws IOException, DigestMismatch, InterruptedException {
        ContentPart part = layer.part();
        RelativePath path = RelativePath.parse(layer.name());
        ArchiveExtraction unpacking = layer.form() == Form.ARCHIVE
                ? new ArchiveExtraction(target, path, RelativePath.TOP)
                : new ArchiveExtraction(target, path.parent(), path.parent());
        try (Content content = download.get(layer.part());
                VerifiedInput in = new VerifiedInput(content.open(), part.digest())) {
            if (content.isVerified()) {
                unpacking.run(in);
            } else {
                // Its files get their names one by one, so the whole archive must be verified first.
                try (Descriptor folder = target.enter(RelativePath.TOP);
                        UnnamedFile copy = UnnamedFile.in(folder, PRIVATE_MODE)) {
                    copy.write(in, part.sizeBytes(), progress);
                    in.finish();
                    try (VerifiedInput verified = new VerifiedInput(copy.read(), part.digest())) {
                        unpacking.run(verified);
                    }
                }
            }
        }
        return Written.of(part, path, unpacking);
    }
}
