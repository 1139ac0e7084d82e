package ringpull.cli.artifact;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.LongConsumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import ringpull.cli.artifact.ArtifactLayer.Form;
import ringpull.cli.artifact.ArtifactSource.Content;
import ringpull.cli.artifact.PlacedLayer.State;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.files.FileProblem;
import ringpull.core.manifest.ImagePart;
import ringpull.host.os.Descriptor;

/** Writes single layers into a folder. No file gets its name before it is verified, and only those of an earlier version are replaced. Used by one thread. */
final class LayerWriter {
    private static final int PRIVATE_MODE = 0600;

    private final TargetFolder target;

    private boolean ranOutOfSpace;
    private Map<String, Set<Digest>> earlier = Map.of();

    /** The digests that {@link #obstacle} has computed, by {@link #identity}, so that an update reads each file once. */
    private final Map<Map<String, Object>, Digest> checked = new HashMap<>();

    /** Downloads the layer. It is only called if the bytes are needed. */
    interface Download {
        Content get() throws IOException, InterruptedException;
    }

    LayerWriter(TargetFolder target) {
        this.target = target;
    }

    /** Whether {@link #write} is expected to download this layer. */
    boolean needs(ArtifactLayer layer) {
        try {
            Path there = target.shown().resolve(RelativePath.parse(layer.name()).toString());
            return layer.form() == Form.FILE
                    ? !Files.exists(there, LinkOption.NOFOLLOW_LINKS)
                    : layer.form() != Form.SKIPPED;
        } catch (IllegalArgumentException e) {
            return false;
        }
    }

    /** From now on, a file may be replaced if it has one of the digests of its path. */
    void mayReplace(Map<String, Set<Digest>> files) {
        earlier = files;
        checked.clear();
    }

    /** The path of the user's file, folder or link that keeps this layer from being written. Changes nothing. */
    Optional<String> obstacle(ArtifactLayer layer) throws IOException {
        List<String> names;
        try {
            names = RelativePath.parse(layer.name()).names();
        } catch (IllegalArgumentException e) {
            return Optional.empty(); // writing it reports that
        }
        for (int depth = 1; depth <= names.size(); depth++) {
            String path = String.join("/", names.subList(0, depth));
            Path there = target.shown().resolve(path);
            boolean isFile = depth == names.size() && layer.form() == Form.FILE;
            if (!Files.exists(there, LinkOption.NOFOLLOW_LINKS)) {
                break;
            }
            if (isFile || !Files.isDirectory(there, LinkOption.NOFOLLOW_LINKS)) {
                boolean isSame = isFile
                        && Files.isRegularFile(there, LinkOption.NOFOLLOW_LINKS)
                        && check(there).equals(layer.part().digest());
                return isSame || isEarlier(path) ? Optional.empty() : Optional.of(path);
            }
        }
        return Optional.empty();
    }

    /** Whether this is a file of an earlier version, or a folder that has only such files. */
    private boolean isEarlier(String path) throws IOException {
        Path there = target.shown().resolve(path);
        if (!Files.isDirectory(there, LinkOption.NOFOLLOW_LINKS)) {
            return earlier.containsKey(path)
                    && Files.isRegularFile(there, LinkOption.NOFOLLOW_LINKS)
                    && earlier.get(path).contains(check(there));
        }
        List<Path> children;
        try (Stream<Path> list = Files.list(there)) {
            children = list.toList();
        }
        for (Path child : children) {
            if (!isEarlier(path + "/" + child.getFileName())) {
                return false;
            }
        }
        return !children.isEmpty();
    }

    private Digest check(Path file) throws IOException {
        Map<String, Object> before = identity(file);
        Digest digest = digest(file);
        checked.put(before, digest);
        return digest;
    }

    /** Changes when the file is modified or replaced. */
    private static Map<String, Object> identity(Path file) throws IOException {
        return Files.readAttributes(file, "unix:dev,ino,size,lastModifiedTime,ctime", LinkOption.NOFOLLOW_LINKS);
    }

    /** Whether an earlier version has other content at this layer's path. */
    boolean mayBeOutdated(ArtifactLayer layer) {
        return earlier.getOrDefault(layer.name(), Set.of()).stream()
                .anyMatch(digest -> !digest.equals(layer.part().digest()));
    }

    /** Removes the selected files of earlier versions, and the folders that this leaves empty, except the current ones. */
    void removeEarlier(Predicate<String> selects, Set<String> current) throws IOException {
        for (Map.Entry<String, Set<Digest>> old : earlier.entrySet()) {
            RelativePath path;
            try {
                path = RelativePath.parse(old.getKey());
            } catch (IllegalArgumentException e) {
                continue; // it was never written
            }
            if (!selects.test(path.toString())
                    || !Files.isRegularFile(target.shown().resolve(path.toString()), LinkOption.NOFOLLOW_LINKS)) {
                continue;
            }
            try (Descriptor folder = target.enter(path.folders())) {
                Path there = folder.path().resolve(path.name());
                if (old.getValue().contains(digest(there))) {
                    Files.delete(there);
                    removeIfEmpty(path.parent(), current);
                }
            }
        }
    }

    private void removeIfEmpty(RelativePath path, Set<String> current) throws IOException {
        if (!path.names().isEmpty() && !current.contains(path.toString())) {
            try (Descriptor above = target.enter(path.folders())) {
                Files.delete(above.path().resolve(path.name()));
                removeIfEmpty(path.parent(), current);
            } catch (DirectoryNotEmptyException e) {
                // It has other files.
            }
        }
    }

    private Digest digest(Path file) throws IOException {
        Digest known = checked.get(identity(file));
        if (known != null) {
            return known;
        }
        try (VerifiedInput in =
                new VerifiedInput(Files.newInputStream(file, LinkOption.NOFOLLOW_LINKS), ImagePart.UNKNOWN_DIGEST)) {
            return in.finish();
        } catch (DigestMismatch e) {
            throw new IllegalStateException("no digest was expected", e);
        }
    }

    /** Whether the last layer failed because the disk is too full. */
    boolean ranOutOfSpace() {
        return ranOutOfSpace;
    }

    /** @param progress receives the number of bytes written so far */
    PlacedLayer write(ArtifactLayer layer, Download download, LongConsumer progress) throws InterruptedException {
        ImagePart part = layer.part();
        ranOutOfSpace = false;
        try {
            return switch (layer.form()) {
                case SKIPPED -> PlacedLayer.of(part, layer.name(), State.SKIPPED, layer.reason());
                case FILE, COMPRESSED_FILE -> file(layer, download, progress);
                case ARCHIVE, RELATIVE_ARCHIVE -> archive(layer, download, progress);
            };
        } catch (FileAlreadyExistsException e) {
            return PlacedLayer.of(part, layer.name(), State.DIFFERS, "it appeared while this one was written");
        } catch (FileSystemException e) {
            String why = String.valueOf(FileProblem.writing(target.shown(), e).getMessage());
            return PlacedLayer.of(part, layer.name(), State.FAILED, why);
        } catch (IllegalArgumentException | IOException | DigestMismatch e) {
            ranOutOfSpace = e instanceof FreeSpace.Exhausted;
            return PlacedLayer.of(part, layer.name(), State.FAILED, String.valueOf(e.getMessage()));
        }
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
            if (layer.form() == Form.FILE
                    && mayBeOutdated(layer)
                    && Files.isRegularFile(there, LinkOption.NOFOLLOW_LINKS)) {
                Digest now = digest(there);
                if (now.equals(part.digest())
                        || !earlier.getOrDefault(layer.name(), Set.of()).contains(now)) {
                    return PlacedLayer.of(
                            part, path.toString(), now.equals(part.digest()) ? State.SAME : State.DIFFERS, "");
                }
                try (Content content = download.get()) {
                    return create(layer, path, folder, content, progress, NewFile::replace);
                }
            }
            if (exists && layer.form() == Form.FILE && !part.digest().equals(ImagePart.UNKNOWN_DIGEST)) {
                boolean isSame = Files.isRegularFile(there, LinkOption.NOFOLLOW_LINKS)
                        && Files.size(there) == part.sizeBytes()
                        && (part.digest().equals(checked.get(identity(there)))
                                || isBlob(Files.newInputStream(there, LinkOption.NOFOLLOW_LINKS), part));
                return PlacedLayer.of(part, path.toString(), isSame ? State.SAME : State.DIFFERS, "");
            }
            try (Content content = download.get()) {
                return exists
                        ? compare(layer, path, there, content)
                        : create(layer, path, folder, content, progress, NewFile::place);
            }
        }
    }

    /** For a file whose own digest is not known. */
    private static PlacedLayer compare(ArtifactLayer layer, RelativePath path, Path there, Content content)
            throws IOException, DigestMismatch, InterruptedException {
        try (VerifiedInput in = new VerifiedInput(content.open(), layer.part().digest());
                InputStream plain = layer.form() == Form.FILE ? in : Compression.decompress(in)) {
            return Unpacking.hasContent(there, plain)
                    ? placed(layer, path, in.finish(), State.SAME)
                    : PlacedLayer.of(layer.part(), path.toString(), State.DIFFERS, "");
        }
    }

    private interface Naming {
        void give(NewFile file, String name) throws IOException;
    }

    private static PlacedLayer create(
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
                naming.give(file, path.name());
                return placed(layer, path, part.digest(), State.SHARED);
            }
            try (VerifiedInput in = new VerifiedInput(content.open(), part.digest());
                    InputStream plain = isPlain ? in : Compression.decompress(in)) {
                file.write(plain, isPlain ? part.sizeBytes() : NewFile.UNKNOWN_SIZE, progress);
                Digest digest = in.finish();
                naming.give(file, path.name());
                return placed(layer, path, digest, isPlain ? State.COPIED : State.UNPACKED);
            }
        }
    }

    private static PlacedLayer placed(ArtifactLayer layer, RelativePath path, Digest digest, State state) {
        return new PlacedLayer(path.toString(), digest.toString(), layer.part().sizeBytes(), state, "");
    }

    private static boolean isBlob(InputStream file, ImagePart part) throws IOException {
        try (VerifiedInput in = new VerifiedInput(file, part.digest())) {
            in.finish();
            return true;
        } catch (DigestMismatch e) {
            return false;
        }
    }

    private PlacedLayer archive(ArtifactLayer layer, Download download, LongConsumer progress)
            throws IOException, DigestMismatch, InterruptedException {
        ImagePart part = layer.part();
        RelativePath path = RelativePath.parse(layer.name());
        Unpacking unpacking = layer.form() == Form.ARCHIVE
                ? new Unpacking(target, path, RelativePath.TOP)
                : new Unpacking(target, path.parent(), path.parent());
        try (Content content = download.get();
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
        return PlacedLayer.of(part, path.toString(), unpacking.state(), unpacking.note());
    }
}
