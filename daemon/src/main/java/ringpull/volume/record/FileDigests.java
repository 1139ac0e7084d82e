package ringpull.volume.record;

import java.io.IOException;
import java.nio.file.AccessMode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.manifest.ContentPart;
import ringpull.host.os.Descriptor;
import ringpull.host.os.FileStatus;
import ringpull.host.os.Inode;
import ringpull.volume.disk.TargetFolder;
import ringpull.volume.disk.UnnamedFile;
import ringpull.volume.disk.VerifiedInput;
import ringpull.volume.list.ArtifactLayer;

/** Knows the digests of existing files. It hashes a file only if neither this command nor the {@link CopyRecord} knows it. Thread-safe. */
public final class FileDigests {
    /** Two writes that are further apart have different times on every file system. */
    private static final Duration TICK_MAX = Duration.ofSeconds(2);

    private final Optional<CopyRecord> record;
    private final Map<Inode, Known> known = new ConcurrentHashMap<>();

    /** @param status the file's before it was read; empty if the digest must not be recorded */
    private record Known(Digest digest, Optional<FileStatus> status, boolean isRecorded) {}

    public FileDigests(Optional<CopyRecord> record) {
        this.record = record;
    }

    private static Optional<Inode> regular(Path file) {
        return Inode.at(file).filter(inode -> inode.status().isRegular());
    }

    /** Whether a path is a regular file with this digest. */
    public boolean has(Path file, Digest digest) throws IOException {
        Optional<Inode> inode = regular(file);
        return inode.isPresent() && identify(file, inode.get(), digest).digest.equals(digest);
    }

    private Known identify(Path file, Inode inode, Digest expected) throws IOException {
        Known found = known.get(inode);
        if (found == null) {
            Optional<Known> recorded = find(file, expected.toString());
            found = recorded.isPresent() ? recorded.get() : hash(file);
            known.put(inode, found);
        }
        return found;
    }

    private Known hash(Path file) throws IOException {
        file.getFileSystem().provider().checkAccess(file, AccessMode.READ); // for its type of exception
        try (Descriptor open = Descriptor.openItself(file);
                VerifiedInput in = new VerifiedInput(Files.newInputStream(open.path()), ContentPart.UNKNOWN_DIGEST)) {
            Optional<FileStatus> status = beforeRead(open);
            return new Known(in.finish(), status, false);
        } catch (DigestMismatch e) {
            throw new IllegalStateException("no digest was expected", e);
        }
    }

    /** The status under which a file can be recorded after it has been read. Empty if a write at this moment might not change it. */
    public Optional<FileStatus> beforeRead(Descriptor file) throws IOException {
        if (record.isEmpty()) {
            return Optional.empty();
        }
        return Optional.of(FileStatus.of(file)).filter(FileDigests::isSettled);
    }

    private static boolean isSettled(FileStatus status) {
        return !status.modified().equals(status.changed())
                || status.changed().plus(TICK_MAX).isBefore(Instant.now());
    }

    /** Whether a path is a regular file with the bytes of a blob. */
    public boolean matches(Path file, ContentPart blob) throws IOException {
        Optional<Inode> inode = Inode.at(file);
        return inode.isPresent() && matches(file, inode.get(), blob);
    }

    private boolean matches(Path file, Inode inode, ContentPart blob) throws IOException {
        return inode.status().isRegular()
                && inode.status().sizeBytes() == blob.sizeBytes()
                && identify(file, inode, blob.digest()).digest.equals(blob.digest());
    }

    /** If a file {@link #matches} a layer, makes it durable, records it, and returns true. */
    public boolean keepIfSame(Path file, Inode inode, ArtifactLayer layer) throws IOException {
        boolean isSame = matches(file, inode, layer.part());
        if (isSame) {
            keep(file, inode, layer);
        }
        return isSame;
    }

    /** The digest of a file that is recorded as a copy of this version, and that this user may read. */
    public Optional<Digest> recorded(Path file, String version) {
        return regular(file).flatMap(_ -> find(file, version)).map(Known::digest);
    }

    private Optional<Known> find(Path file, String version) {
        if (record.isEmpty()) {
            return Optional.empty();
        }
        try {
            Inode inode = CopyRecord.inode(file);
            return record.get()
                    .find(inode, version)
                    .map(digest -> new Known(digest, Optional.of(inode.status()), true));
        } catch (IOException e) {
            return Optional.empty();
        }
    }

    public boolean records() {
        return record.isPresent();
    }

    /** Syncs a file that {@link #matches} a layer, because its writer may not have done so, and records it. */
    public void keep(Path file, ArtifactLayer layer) throws IOException {
        keep(file, CopyRecord.inode(file), layer);
    }

    private void keep(Path file, Inode inode, ArtifactLayer layer) throws IOException {
        Known found = known.get(inode);
        if (found != null && found.isRecorded && layer.original().version().isEmpty()) {
            return;
        }
        TargetFolder.sync(file);
        if (found != null && found.digest.equals(layer.part().digest())) {
            found.status.ifPresent(status -> add(status, layer, found.digest));
        }
    }

    /** Gives an existing copy the mtime of its original, if this user may. Its entry follows. */
    public void adoptTime(Path file, ArtifactLayer layer, Digest digest) {
        Instant wanted = layer.original().modified().orElse(null);
        if (wanted == null) {
            return;
        }
        try (Descriptor open = Descriptor.openItself(file)) {
            Inode before = Inode.of(open);
            if (!layer.original().hasTime(before.status().modified())) {
                boolean isRecorded = record.flatMap(copies -> copies.find(before, version(layer, digest)))
                        .equals(Optional.of(digest));
                boolean isUnchanged = Inode.of(open).equals(before);
                Files.setLastModifiedTime(open.path(), FileTime.from(wanted));
                FileStatus after = FileStatus.of(open);
                open.sync();
                if (isRecorded && isUnchanged && after.modified().getEpochSecond() == wanted.getEpochSecond()) {
                    add(after, layer, digest);
                }
            }
        } catch (IOException e) {
            // It belongs to another user.
        }
    }

    private static String version(ArtifactLayer layer, Digest digest) {
        return layer.original().version().orElse(digest.toString());
    }

    /** Records a durable file. */
    public void add(FileStatus file, ArtifactLayer layer, Digest digest) {
        record.ifPresent(copies -> copies.add(file, version(layer, digest), digest));
    }

    /** Records a file that this command has written and named, unless it has changed since it had this status. */
    public void addWritten(UnnamedFile file, String name, FileStatus complete, ArtifactLayer layer, Digest digest) {
        try {
            if (record.isPresent()) {
                FileStatus named = file.status(name);
                if (CopyRecord.isUnwritten(complete, named) && isSettled(named)) {
                    add(named, layer, digest);
                }
            }
        } catch (IOException e) {
            // The next pull compares it.
        }
    }

    /** See {@link CopyRecord#relink}. */
    public void relink(Path file, CopyRecord.Relinking step) throws IOException {
        if (record.isPresent()) {
            record.get().relink(file, step);
        } else {
            step.run();
        }
    }

    /** Reads what other commands have recorded. */
    public void reload() {
        record.ifPresent(CopyRecord::load);
    }

    /** Shows other commands what this one has recorded. */
    public void flush() {
        record.ifPresent(CopyRecord::flush);
    }

    public void clear() {
        known.clear();
    }
}
