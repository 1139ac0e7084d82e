package ringpull.volume.folder;

import com.google.common.io.ByteSource;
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
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongConsumer;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.files.FileProblem;
import ringpull.core.manifest.ContentPart;
import ringpull.host.os.Descriptor;
import ringpull.host.os.FileStatus;
import ringpull.volume.folder.ArtifactLayer.Form;
import ringpull.volume.folder.ArtifactSource.Content;
import ringpull.volume.folder.PlacedLayer.State;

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
            return layer.form() == Form.FILE
                    ? target.find(path).isEmpty() && findReusable(layer, path).isEmpty()
                    : layer.form() != Form.SKIPPED;
        } catch (IllegalArgumentException e) {
            return false;
        }
    }

    /** Whether {@link #write} is expected to replace a file with this layer. */
    boolean replaces(ArtifactLayer layer) {
        try {
            Digest old = replaceable.get(RelativePath.parse(layer.name()));
            return old != null && !old.equals(layer.part().digest());
        } catch (IllegalArgumentException e) {
            return false;
        }
    }

    /** Whether an existing file is in the way of this layer. For packed layers, only {@link #write} finds that out. */
    boolean conflicts(ArtifactLayer layer) {
        try {
            RelativePath path = RelativePath.parse(layer.name());
            Optional<Path> there = target.find(path);
            return there.isPresent()
                    && layer.form() == Form.FILE
                    && !path.names().isEmpty()
                    && !digests.matches(there.get(), layer.part())
                    && !isReplaceable(path, there.get());
        } catch (IllegalArgumentException e) {
            return false;
        } catch (IOException e) {
            return true; // it cannot be compared
        }
    }

    /** An existing file with the content of a layer. */
    private record Found(Path file, Digest digest) {}

    /** Finds a file to link: one of an earlier version, or another name of the same original. */
    private Optional<Found> findReusable(ArtifactLayer layer, RelativePath path) {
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
    private Optional<Found> linkable(ArtifactLayer layer, Path file, ContentPart content) {
        try {
            return layer.hasExecutableBitOf((int) Files.getAttribute(file, "unix:mode", LinkOption.NOFOLLOW_LINKS))
                            && layer.original().allows(file, layer.mode())
                            && (!WriteQueue.isSmall(layer) || layer.original().hasTimeOf(file))
                    ? identify(layer, file, content).map(digest -> new Found(file, digest))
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
        Optional<Found> found = findReusable(layer, path);
        try {
            if (found.isPresent()) {
                Path file = found.get().file;
                digests.keep(file, layer);
                target.checkLock();
                digests.relink(file, () -> Files.createLink(there, file));
            }
            return found.map(Found::digest);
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

    private interface Step {
        Written run() throws IOException, DigestMismatch, InterruptedException;
    }

    /** @param progress receives the number of bytes written so far */
    Written write(ArtifactLayer layer, Download download, LongConsumer progress) throws InterruptedException {
        ContentPart part = layer.part();
        return attempt(layer, () -> switch (layer.form()) {
            case SKIPPED -> Written.of(PlacedLayer.skipped(layer));
            case FILE, COMPRESSED_FILE -> Written.of(file(layer, download, progress));
            case ARCHIVE, RELATIVE_ARCHIVE -> archive(layer, download, progress);
            case IMAGE ->
                Written.of(part, RelativePath.TOP, new ImageUnpacking(target, layer, download, progress).run());
        });
    }

    /**
     * Waits for the download of a plain file, and returns the rest of its {@link #write}. The caller must run that, on any thread. A small
     * file is read into memory now.
     */
    Callable<Written> prepare(ArtifactLayer layer, Download download, LongConsumer progress)
            throws InterruptedException {
        try {
            boolean isSmall = WriteQueue.isSmall(layer);
            Content content = isSmall ? read(layer, download) : download.get(layer.part());
            if (content.isIndependent() || isSmall) {
                return () -> writeAndClose(layer, content, isSmall ? _ -> {} : progress);
            }
            Written written = writeAndClose(layer, content, progress);
            return () -> written;
        } catch (IllegalArgumentException | IOException e) {
            return () -> failed(layer, e);
        }
    }

    private Written writeAndClose(ArtifactLayer layer, Content content, LongConsumer progress)
            throws InterruptedException {
        try (content) {
            return write(layer, _ -> content, progress);
        }
    }

    private static Content read(ArtifactLayer layer, Download download) throws IOException, InterruptedException {
        try (Content content = download.get(layer.part());
                InputStream in = content.open()) {
            return new InMemory(
                    content.stored(),
                    ByteSource.wrap(in.readNBytes((int) layer.part().sizeBytes() + 1)));
        }
    }

    private record InMemory(Optional<Path> stored, ByteSource bytes) implements Content {
        @Override
        public InputStream open() throws IOException {
            return bytes.openStream();
        }

        @Override
        public void close() {}
    }

    private Written attempt(ArtifactLayer layer, Step step) throws InterruptedException {
        try {
            return step.run();
        } catch (IllegalArgumentException | IOException | DigestMismatch e) {
            return failed(layer, e);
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

    private PlacedLayer file(ArtifactLayer layer, Download download, LongConsumer progress)
            throws IOException, DigestMismatch, InterruptedException {
        ContentPart part = layer.part();
        RelativePath path = RelativePath.parse(layer.name());
        if (path.names().isEmpty()) {
            throw new IllegalArgumentException("the file name refers to the target folder itself");
        }
        try (Descriptor folder = target.enter(path.folders())) {
            Path there = folder.path().resolve(path.name());
            boolean exists = Files.exists(there, LinkOption.NOFOLLOW_LINKS);
            if (exists && Files.isRegularFile(there, LinkOption.NOFOLLOW_LINKS) && !Files.isReadable(there)) {
                throw new IOException("it exists, but you may not read it: ask its owner, " + Files.getOwner(there)
                        + ", to allow that with chmod, or choose another folder");
            }
            if (layer.form() == Form.FILE) {
                Optional<Digest> same = exists ? identify(layer, there, part) : reuse(layer, path, there);
                if (same.isPresent()) {
                    digests.keep(there, layer);
                    digests.adoptTime(there, layer, same.get());
                    return placed(layer, path, same.get(), State.SAME);
                }
                if (exists && !part.digest().equals(ContentPart.UNKNOWN_DIGEST)) {
                    return replace(layer, path, folder, download, progress);
                }
            }
            try (Content content = download.get(layer.part())) {
                return exists
                        ? compare(layer, path, there, content)
                        : create(layer, path, folder, content, progress, UnnamedFile::place);
            }
        }
    }

    private PlacedLayer replace(
            ArtifactLayer layer, RelativePath path, Descriptor folder, Download download, LongConsumer progress)
            throws IOException, DigestMismatch, InterruptedException {
        Path there = folder.path().resolve(path.name());
        if (!isReplaceable(path, there)) {
            return PlacedLayer.of(layer.part(), path.toString(), State.DIFFERS, "");
        }
        try (Content content = download.get(layer.part())) {
            return create(layer, path, folder, content, progress, (file, name) -> {
                if (!isReplaceable(path, there)) { // the download may have taken long
                    throw new FileAlreadyExistsException(name);
                }
                digests.relink(there, () -> file.replace(name));
            });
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

    private interface Naming {
        void give(UnnamedFile file, String name) throws IOException;
    }

    private PlacedLayer create(
            ArtifactLayer layer,
            RelativePath path,
            Descriptor folder,
            Content content,
            LongConsumer progress,
            Naming naming)
            throws IOException, DigestMismatch, InterruptedException {
        ContentPart part = layer.part();
        boolean isPlain = layer.form() == Form.FILE;
        try (UnnamedFile file = UnnamedFile.in(folder, layer.original().modeIn(folder, layer.mode()))) {
            Optional<State> byKernel = isPlain ? fromStore(file, content, part, progress) : Optional.empty();
            Digest digest = byKernel.isPresent() ? part.digest() : stream(file, content, layer, progress);
            if (isPlain && !digest.equals(part.digest())) { // only now can an earlier version's file be recognized
                Path there = folder.path().resolve(path.name());
                if (reuse(layer.withDigest(digest), path, there).isPresent()) {
                    digests.adoptTime(there, layer, digest);
                    return placed(layer, path, digest, State.SAME);
                }
            }
            Optional<Instant> modified = layer.original().modified();
            Optional<FileStatus> complete =
                    isPlain && (digests.records() || modified.isPresent()) ? file.backdate(modified) : Optional.empty();
            target.checkLock();
            naming.give(file, path.name());
            if (complete.isPresent()) {
                beforeRead(folder.path().resolve(path.name()))
                        .filter(named -> CopyRecord.isUnwritten(complete.get(), named))
                        .ifPresent(named -> digests.add(named, layer, digest));
            }
            return placed(layer, path, digest, byKernel.orElse(isPlain ? State.COPIED : State.UNPACKED));
        }
    }

    /** Has the kernel clone or copy the store's file. The result is always verified, because the store's disk can return wrong bytes. */
    private static Optional<State> fromStore(UnnamedFile file, Content content, ContentPart part, LongConsumer progress)
            throws IOException, InterruptedException {
        try (LentFile lent = file.takesKernelCopy() ? content.borrow().orElse(null) : null) {
            if (lent == null) {
                return content.stored().filter(file::share).isPresent() && isBlob(file.read(), part)
                        ? Optional.of(State.SHARED)
                        : Optional.empty();
            }
            boolean isShared = file.share(lent.file());
            if (isShared ? file.matches(lent, progress) : file.copy(lent, progress)) {
                return Optional.of(isShared ? State.SHARED : State.COPIED);
            }
        }
        content.repair();
        return Optional.empty();
    }

    private static Digest stream(UnnamedFile file, Content content, ArtifactLayer layer, LongConsumer progress)
            throws IOException, DigestMismatch, InterruptedException {
        boolean isPlain = layer.form() == Form.FILE;
        try (VerifiedInput in = new VerifiedInput(content.open(), layer.part().digest());
                InputStream plain = isPlain ? in : Compression.decompress(in)) {
            file.write(plain, isPlain ? layer.part().sizeBytes() : UnnamedFile.UNKNOWN_SIZE, progress);
            return in.finish();
        } catch (DigestMismatch e) {
            content.repair(); // for the next pull
            throw e;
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

    private static boolean isBlob(InputStream file, ContentPart part) throws IOException {
        try (VerifiedInput in = new VerifiedInput(file, part.digest())) {
            in.finish();
            return true;
        } catch (DigestMismatch e) {
            return false;
        }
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
                try (Descriptor folder = target.enter(RelativePath.TOP.names());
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
