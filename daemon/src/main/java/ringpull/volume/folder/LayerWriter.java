package ringpull.volume.folder;

import com.google.common.io.ByteSource;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.function.LongConsumer;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.files.FileProblem;
import ringpull.core.manifest.ImagePart;
import ringpull.host.os.Descriptor;
import ringpull.volume.folder.ArtifactLayer.Form;
import ringpull.volume.folder.ArtifactSource.Content;
import ringpull.volume.folder.PlacedLayer.State;

/** Writes single layers into a folder. No file gets its name before it is verified, and only those of an earlier version are replaced. Used by one thread. */
final class LayerWriter {
    private static final int PRIVATE_MODE = 0600;

    private final TargetFolder target;
    private final FileDigests digests = new FileDigests();

    private Map<RelativePath, Digest> replaceable = Map.of();
    private List<Path> reusable = List.of();

    /** Downloads the layer, or one layer of an image. It is only called if the bytes are needed. */
    interface Download {
        Content get(ImagePart blob) throws IOException, InterruptedException;
    }

    LayerWriter(TargetFolder target) {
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
            Optional<Path> there = target.find(path)
                    .filter(_ -> layer.form() == Form.FILE && !path.names().isEmpty());
            return there.isPresent()
                    && !digests.matches(there.get(), layer.part())
                    && !isReplaceable(path, there.get());
        } catch (IllegalArgumentException e) {
            return false;
        } catch (IOException e) {
            return true; // it cannot be compared
        }
    }

    private Optional<Path> findReusable(ArtifactLayer layer, RelativePath path) {
        for (Path folder : reusable) {
            Path file = folder.resolve(path.toString());
            try {
                if (layer.hasExecutableBitOf((int) Files.getAttribute(file, "unix:mode", LinkOption.NOFOLLOW_LINKS))
                        && digests.matches(file, layer.part())) {
                    return Optional.of(file);
                }
            } catch (IOException e) {
                // It is missing or unreadable, so it is downloaded.
            }
        }
        return Optional.empty();
    }

    private boolean reuse(ArtifactLayer layer, RelativePath path, Path there) {
        Optional<Path> file = findReusable(layer, path);
        try {
            if (file.isPresent()) {
                Files.createLink(there, file.get());
            }
            return file.isPresent();
        } catch (IOException e) {
            return false; // The file system has no hard links, or the file belongs to another user.
        }
    }

    /**
     * @param ranOutOfSpace whether the layer failed because the disk is too full
     * @param conflict an existing file that has other content
     */
    record Written(PlacedLayer layer, boolean ranOutOfSpace, Optional<String> conflict) {
        static Written of(PlacedLayer file) {
            return new Written(file, false, Optional.of(file.path()).filter(_ -> file.state() == State.DIFFERS));
        }

        static Written of(ImagePart part, RelativePath path, Unpacking unpacked) {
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
        ImagePart part = layer.part();
        return attempt(layer, () -> switch (layer.form()) {
            case SKIPPED -> Written.of(PlacedLayer.skipped(layer));
            case FILE, COMPRESSED_FILE -> Written.of(file(layer, download, progress));
            case ARCHIVE, RELATIVE_ARCHIVE -> archive(layer, download, progress);
            case IMAGE ->
                Written.of(part, RelativePath.TOP, new ImageUnpacking(target, layer, download, progress).run());
        });
    }

    /**
     * Reads a small file that {@link #needs} writing into memory, and returns the rest of its {@link #write}. The caller must run that, on any thread.
     */
    Callable<Written> prepare(ArtifactLayer layer, Download download) throws InterruptedException {
        try (Content content = download.get(layer.part());
                InputStream in = content.open()) {
            Content read = new InMemory(
                    content.stored(),
                    ByteSource.wrap(in.readNBytes((int) layer.part().sizeBytes() + 1)));
            RelativePath path = RelativePath.parse(layer.name());
            Descriptor folder = target.enter(path.folders());
            return () -> {
                try (folder) {
                    return attempt(layer, () -> Written.of(create(layer, path, folder, read, _ -> {}, NewFile::place)));
                }
            };
        } catch (IllegalArgumentException | IOException e) {
            return () -> failed(layer, e);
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
        ImagePart part = layer.part();
        RelativePath path = RelativePath.parse(layer.name());
        if (path.names().isEmpty()) {
            throw new IllegalArgumentException("the file name refers to the target folder itself");
        }
        try (Descriptor folder = target.enter(path.folders())) {
            Path there = folder.path().resolve(path.name());
            boolean exists = Files.exists(there, LinkOption.NOFOLLOW_LINKS);
            if (layer.form() == Form.FILE && !part.digest().equals(ImagePart.UNKNOWN_DIGEST)) {
                if (exists ? digests.matches(there, part) : reuse(layer, path, there)) {
                    TargetFolder.sync(there); // its writer may not have synced it
                    return placed(layer, path, part.digest(), State.SAME);
                }
                if (exists) {
                    return replace(layer, path, folder, download, progress);
                }
            }
            try (Content content = download.get(layer.part())) {
                return exists
                        ? compare(layer, path, there, content)
                        : create(layer, path, folder, content, progress, NewFile::place);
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
                file.replace(name);
            });
        }
    }

    private boolean isReplaceable(RelativePath path, Path there) throws IOException {
        return replaceable.containsKey(path)
                && Files.isRegularFile(there, LinkOption.NOFOLLOW_LINKS)
                && digests.of(there).equals(replaceable.get(path));
    }

    /** For a file whose own digest is not known. */
    private static PlacedLayer compare(ArtifactLayer layer, RelativePath path, Path there, Content content)
            throws IOException, DigestMismatch, InterruptedException {
        try (VerifiedInput in = new VerifiedInput(content.open(), layer.part().digest());
                InputStream plain = layer.form() == Form.FILE ? in : Compression.decompress(in)) {
            if (!Unpacking.hasContent(there, plain)) {
                return PlacedLayer.of(layer.part(), path.toString(), State.DIFFERS, "");
            }
            TargetFolder.sync(there);
            return placed(layer, path, in.finish(), State.SAME);
        }
    }

    private interface Naming {
        void give(NewFile file, String name) throws IOException;
    }

    private PlacedLayer create(
            ArtifactLayer layer,
            RelativePath path,
            Descriptor folder,
            Content content,
            LongConsumer progress,
            Naming naming)
            throws IOException, DigestMismatch, InterruptedException {
        ImagePart part = layer.part();
        boolean isPlain = layer.form() == Form.FILE;
        try (NewFile file = NewFile.in(folder, layer.mode())) {
            if (isPlain && content.stored().filter(file::share).isPresent() && isBlob(file.read(), part)) {
                target.checkLock();
                naming.give(file, path.name());
                return placed(layer, path, part.digest(), State.SHARED);
            }
            try (VerifiedInput in = new VerifiedInput(content.open(), part.digest());
                    InputStream plain = isPlain ? in : Compression.decompress(in)) {
                file.write(plain, isPlain ? part.sizeBytes() : NewFile.UNKNOWN_SIZE, progress);
                Digest digest = in.finish();
                target.checkLock();
                naming.give(file, path.name());
                return placed(layer, path, digest, isPlain ? State.COPIED : State.UNPACKED);
            }
        }
    }

    private static PlacedLayer placed(ArtifactLayer layer, RelativePath path, Digest digest, State state) {
        return new PlacedLayer(path.toString(), digest.toString(), layer.part().sizeBytes(), state, "", false);
    }

    private static boolean isBlob(InputStream file, ImagePart part) throws IOException {
        try (VerifiedInput in = new VerifiedInput(file, part.digest())) {
            in.finish();
            return true;
        } catch (DigestMismatch e) {
            return false;
        }
    }

    private Written archive(ArtifactLayer layer, Download download, LongConsumer progress)
            throws IOException, DigestMismatch, InterruptedException {
        ImagePart part = layer.part();
        RelativePath path = RelativePath.parse(layer.name());
        Unpacking unpacking = layer.form() == Form.ARCHIVE
                ? new Unpacking(target, path, RelativePath.TOP)
                : new Unpacking(target, path.parent(), path.parent());
        try (Content content = download.get(layer.part());
                VerifiedInput in = new VerifiedInput(content.open(), part.digest())) {
            if (content.stored().isPresent()) {
                unpacking.run(in);
            } else {
                // Its files get their names one by one, so the whole archive must be verified first.
                try (Descriptor folder = target.enter(RelativePath.TOP.names());
                        NewFile copy = NewFile.in(folder, PRIVATE_MODE)) {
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
