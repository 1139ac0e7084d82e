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
import java.util.Optional;
import java.util.function.LongConsumer;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.files.FileProblem;
import ringpull.core.manifest.ContentPart;
import ringpull.host.os.Descriptor;
import ringpull.host.os.FileStatus;
import ringpull.host.os.Mounts;
import ringpull.volume.disk.FreeSpace;
import ringpull.volume.disk.TargetFolder;
import ringpull.volume.disk.UnnamedFile;
import ringpull.volume.disk.VerifiedInput;
import ringpull.volume.folder.ExistingFiles.Found;
import ringpull.volume.folder.ExistingFiles.Kind;
import ringpull.volume.folder.PlacedLayer.State;
import ringpull.volume.folder.WriteQueue.Filled;
import ringpull.volume.list.ArtifactLayer;
import ringpull.volume.list.ArtifactLayer.Form;
import ringpull.volume.list.ArtifactLayers;
import ringpull.volume.list.ArtifactSource.Content;
import ringpull.volume.list.RelativePath;
import ringpull.volume.record.CopyRecord;
import ringpull.volume.record.FileDigests;

/** Writes single layers into a folder. No file gets its name before it is verified, and only those of an earlier version are replaced. Several threads may write plain files. */
final class LayerWriter {
    private static final int PRIVATE_MODE = 0600;

    private final TargetFolder target;
    private final FileDigests digests;
    private final ExistingFiles existing;

    /** Downloads the layer, or one layer of an image. It is only called if the bytes are needed. */
    interface Download {
        Content get(ContentPart blob) throws IOException, InterruptedException;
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

    /** Keeps no record. */
    LayerWriter(TargetFolder target) {
        this(target, Optional.empty());
    }

    LayerWriter(TargetFolder target, Optional<CopyRecord> record) {
        this.target = target;
        digests = new FileDigests(record);
        existing = new ExistingFiles(target, digests);
    }

    FileDigests digests() {
        return digests;
    }

    ExistingFiles existing() {
        return existing;
    }

    /** @param progress receives the number of bytes written so far */
    Written write(ArtifactLayer layer, Download download, LongConsumer progress) throws InterruptedException {
        return write(layer, existing.compare(layer), download, progress);
    }

    /** For a layer that has just been compared. */
    Written write(ArtifactLayer layer, Found found, Download download, LongConsumer progress)
            throws InterruptedException {
        return WriteQueue.<Written>run(List.of(() -> fill(layer, found, download, progress)))
                .getFirst();
    }

    /** Like {@link #write} for a plain file, in a queue. It waits for the download, and reads a small file into memory. */
    void enqueue(ArtifactLayer layer, Download download, LongConsumer progress, WriteQueue<Written> queue)
            throws InterruptedException {
        enqueue(layer, existing.compare(layer), download, progress, queue);
    }

    void enqueue(ArtifactLayer layer, Found found, Download download, LongConsumer progress, WriteQueue<Written> queue)
            throws InterruptedException {
        try {
            if (found.kind() == Kind.OTHER_TIME) { // each needs a sync
                queue.addSmall(() -> fill(layer, found, download, progress));
            } else if (!found.kind().needsDownload()) {
                queue.report(write(layer, found, download, progress));
            } else if (WriteQueue.isSmall(layer)) {
                try (Content content = download.get(layer.part())) {
                    InMemory bytes = content instanceof InMemory read ? read : InMemory.read(content, layer.part());
                    queue.addSmall(() -> fill(layer, found, _ -> bytes, _ -> {}));
                }
            } else {
                queue.startGroup(); // the download may take long
                Content content = download.get(layer.part());
                if (content.isIndependent()) {
                    queue.addLarge(() -> done(writeAndClose(layer, found, content, progress)));
                } else {
                    queue.report(writeAndClose(layer, found, content, progress));
                }
            }
        } catch (IllegalArgumentException | IOException e) {
            queue.report(failed(layer, e));
        }
    }

    private Written writeAndClose(ArtifactLayer layer, Found found, Content content, LongConsumer progress)
            throws InterruptedException {
        try (content) {
            return write(layer, found, _ -> content, progress);
        }
    }

    /** Does all of {@link #write}, except that a new file does not get its name yet. */
    private Filled<Written> fill(ArtifactLayer layer, Found found, Download download, LongConsumer progress)
            throws InterruptedException {
        try {
            return switch (layer.form()) {
                case SKIPPED -> done(PlacedLayer.skipped(layer));
                case FILE, COMPRESSED_FILE -> file(layer, found, download, progress);
                case LINK -> done(link(layer, found, download));
                case ARCHIVE, RELATIVE_ARCHIVE ->
                    found.kind() == Kind.SAME
                            ? done(PlacedLayer.of(layer.part(), layer.name(), State.SAME, ""))
                            : done(archive(layer, download, progress));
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

    private PlacedLayer link(ArtifactLayer layer, Found found, Download download)
            throws IOException, InterruptedException {
        RelativePath path = RelativePath.parse(layer.name());
        State state = State.SAME;
        if (found.kind() != Kind.SAME) {
            download.get(layer.part()).close(); // with the empty blob, this node has the whole list
            try (Descriptor folder = target.enter(path.parent())) {
                Path there = folder.path().resolve(path.name());
                try {
                    target.checkLock();
                    target.createLink(there, Path.of(layer.link()));
                    state = State.COPIED;
                } catch (FileAlreadyExistsException e) {
                    state = ExistingFiles.isLink(there, layer) ? State.SAME : State.DIFFERS;
                }
            }
        }
        return PlacedLayer.of(layer.part(), path.toString(), state, "a link to " + layer.link());
    }

    private Filled<Written> file(ArtifactLayer layer, Found found, Download download, LongConsumer progress)
            throws IOException, DigestMismatch, InterruptedException {
        RelativePath path = RelativePath.parse(layer.name());
        if (path.isTop()) {
            throw new IllegalArgumentException("the file name refers to the target folder itself");
        }
        if (found.kind() == Kind.OTHER) {
            return done(differs(layer, path));
        }
        if (found.kind() == Kind.OTHER_TIME) {
            return adoptTime(layer.withDigest(found.digest()), path, progress);
        }
        if (found.kind() == Kind.SAME || (found.kind() == Kind.LINKABLE && reuse(layer, path))) {
            return done(placed(layer, path, found.digest(), State.SAME));
        }
        try (Content content = download.get(layer.part())) {
            Optional<ContentPart> learned = content.learned().filter(_ -> !ExistingFiles.hasDigest(layer));
            ArtifactLayer known = learned.map(part -> ArtifactLayers.file(layer.name(), part, layer.mode())
                            .layer()
                            .copyOf(layer.original()))
                    .orElse(layer);
            if (learned.isPresent() && ExistingFiles.hasDigest(known)) {
                return file(known, existing.compare(known), _ -> content, progress);
            }
            boolean isCache = Bytecode.isCache(path) && known.part().sizeBytes() <= InMemory.BYTES_MAX;
            Content bytes = content;
            if (found.kind() == Kind.UNKNOWN) {
                bytes = isCache ? InMemory.read(content, known.part()) : content; // it may be needed twice
                PlacedLayer compared = compare(known, path, bytes);
                if (!isCache || compared.state() == State.SAME) {
                    return done(compared);
                }
            }
            return create(
                    known,
                    path,
                    bytes,
                    progress,
                    (_, there) -> (found.kind() == Kind.REPLACEABLE || isCache) && existing.isReplaceable(path, there));
        }
    }

    /** Decides whether a new file may take the place of an existing one. */
    private interface Replacing {
        boolean allows(UnnamedFile file, Path there) throws IOException;
    }

    private PlacedLayer differs(ArtifactLayer layer, RelativePath path) throws IOException {
        Optional<Path> there = target.find(path).filter(file -> Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS));
        if (there.isPresent() && !Files.isReadable(there.get())) {
            throw new IOException("it exists, but you may not read it: ask its owner, " + Files.getOwner(there.get())
                    + ", to allow that with chmod, or choose another folder");
        }
        if (there.isPresent() && ExistingFiles.hasDigest(layer) && digests.matches(there.get(), layer.part())) {
            throw new IOException("it exists, but it cannot be synced: check the disk, and run the command again");
        }
        return PlacedLayer.of(layer.part(), path.toString(), State.DIFFERS, "");
    }

    /** A file's other names may be outside the folder, and must keep their time. So such a file is replaced with a copy of itself, if that can have the same permissions. */
    private Filled<Written> adoptTime(ArtifactLayer layer, RelativePath path, LongConsumer progress)
            throws IOException, DigestMismatch, InterruptedException {
        Digest digest = layer.part().digest();
        try (Descriptor folder = target.enter(path.parent())) {
            Path there = folder.path().resolve(path.name());
            // The names of one original of a share have one time.
            if (layer.original().identity().isPresent()
                    || (int) Files.getAttribute(there, "unix:nlink", LinkOption.NOFOLLOW_LINKS) == 1) {
                digests.adoptTime(there, layer, digest);
            } else if (Files.isWritable(folder.path())
                    && layer.part().sizeBytes() <= ExistingFiles.TIMED_BYTES_MAX
                    && isOwnWithoutAcl(there)) {
                ArtifactLayer copy = ArtifactLayers.file(layer.name(), layer.part(), PRIVATE_MODE)
                        .layer()
                        .copyOf(layer.original());
                return create(copy, path, contentOf(there), progress, (file, old) -> {
                    if (!digests.has(old, digest)) {
                        return false;
                    }
                    for (String attribute : List.of("unix:gid", "unix:mode")) {
                        Files.setAttribute(
                                file.path(), attribute, Files.getAttribute(old, attribute, LinkOption.NOFOLLOW_LINKS));
                    }
                    return true;
                });
            }
        }
        return done(placed(layer, path, digest, State.SAME));
    }

    private static boolean isOwnWithoutAcl(Path file) throws IOException {
        try (Descriptor open = Descriptor.openItself(file)) {
            return FileStatus.of(open).owner() == Mounts.user() && !open.hasAcl();
        }
    }

    private static Content contentOf(Path file) {
        return new Content() {
            @Override
            public Optional<Path> stored() {
                return Optional.empty();
            }

            @Override
            public InputStream open() throws IOException {
                return Files.newInputStream(file, LinkOption.NOFOLLOW_LINKS);
            }

            @Override
            public void close() {}
        };
    }

    /** Links a file that has the layer's content. Returns false if there is none, or if it cannot be linked. */
    private boolean reuse(ArtifactLayer layer, RelativePath path) {
        ExistingFiles.Linkable found = existing.findLinkable(layer, path).orElse(null);
        if (found == null) {
            return false;
        }
        try (Descriptor folder = target.enter(path.parent())) {
            Path there = folder.path().resolve(path.name());
            digests.keep(found.file(), layer);
            target.checkLock();
            digests.relink(found.file(), () -> Files.createLink(there, found.file()));
            digests.adoptTime(there, layer, found.digest());
            return true;
        } catch (IOException e) {
            return false; // The file system has no hard links, or the file belongs to another user.
        }
    }

    /** For a file whose own digest is not known. */
    private PlacedLayer compare(ArtifactLayer layer, RelativePath path, Content content)
            throws IOException, DigestMismatch, InterruptedException {
        try (Descriptor folder = target.enter(path.parent());
                VerifiedInput in =
                        new VerifiedInput(content.open(), layer.part().digest());
                InputStream plain = layer.form() == Form.FILE ? in : Compression.decompress(in)) {
            Path there = folder.path().resolve(path.name());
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
            ArtifactLayer layer, RelativePath path, Content content, LongConsumer progress, Replacing replacing)
            throws IOException, DigestMismatch, InterruptedException {
        ContentPart part = layer.part();
        boolean isPlain = layer.form() == Form.FILE;
        PendingFile file = PendingFile.in(target, path.parent(), layer.mode(), layer.original());
        try {
            Optional<State> byKernel =
                    isPlain ? LayerBytes.fromStore(file.content(), content, part, progress) : Optional.empty();
            Digest digest =
                    byKernel.isPresent() ? part.digest() : LayerBytes.stream(file.content(), content, layer, progress);
            // Only now can an earlier version's file be recognized.
            if (isPlain && !digest.equals(part.digest()) && reuse(layer.withDigest(digest), path)) {
                file.close();
                return done(placed(layer, path, digest, State.SAME));
            }
            Optional<Instant> modified = layer.original().modified();
            Optional<FileStatus> complete = isPlain && (digests.records() || modified.isPresent())
                    ? file.content().backdate(modified)
                    : Optional.empty();
            return file.then(
                    () -> name(file, path, replacing),
                    () -> {
                        complete.ifPresent(
                                before -> digests.addWritten(file.content(), path.name(), before, layer, digest));
                        return Written.of(
                                placed(layer, path, digest, byKernel.orElse(isPlain ? State.COPIED : State.UNPACKED)));
                    },
                    e -> failed(layer, e));
        } catch (IOException | DigestMismatch | InterruptedException | RuntimeException e) {
            file.close();
            throw e;
        }
    }

    /** The download may have taken long, so an old file is checked again. */
    private void name(PendingFile file, RelativePath path, Replacing replacing) throws IOException {
        Path there = file.folder().path().resolve(path.name());
        if (replacing.allows(file.content(), there)) {
            digests.relink(there, () -> file.content().replace(path.name()));
        } else {
            file.content().place(path.name());
        }
    }

    private PlacedLayer placed(ArtifactLayer layer, RelativePath path, Digest digest, State state) {
        existing.remember(layer, path, digest);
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
