package ringpull.volume.folder;

import java.io.IOException;
import java.nio.file.AccessMode;
import java.nio.file.Files;
import java.nio.file.LinkOption;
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

/** Knows the digests of existing files. It hashes a file only if neither this command nor the {@link CopyRecord} knows it. Thread-safe. */
final class FileDigests {
    /** Changes when the file is modified or replaced. */
    private static final String IDENTITY = "unix:dev,ino,size,lastModifiedTime,ctime";

    /** Two writes that are further apart have different times on every file system. */
    private static final Duration TICK_MAX = Duration.ofSeconds(2);

    private final Optional<CopyRecord> record;
    private final Map<Map<String, Object>, Known> known = new ConcurrentHashMap<>();

    /** @param status the file's before it was read; empty if the digest must not be recorded */
    private record Known(Digest digest, Optional<FileStatus> status) {}

    FileDigests(Optional<CopyRecord> record) {
        this.record = record;
    }

    private static Map<String, Object> identity(Path file) throws IOException {
        return Files.readAttributes(file, IDENTITY, LinkOption.NOFOLLOW_LINKS);
    }

    /** Whether a path is a regular file with this digest. */
    boolean has(Path file, Digest digest) throws IOException {
        if (!Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)) {
            return false;
        }
        Map<String, Object> identity = identity(file);
        Known found = known.get(identity);
        if (found == null) {
            Optional<Digest> recorded = recorded(file, digest.toString());
            found = recorded.isPresent() ? new Known(recorded.get(), Optional.of(CopyRecord.status(file))) : hash(file);
            known.put(identity, found);
        }
        return found.digest.equals(digest);
    }

    private Known hash(Path file) throws IOException {
        file.getFileSystem().provider().checkAccess(file, AccessMode.READ); // for its type of exception
        try (Descriptor open = Descriptor.openItself(file);
                VerifiedInput in = new VerifiedInput(Files.newInputStream(open.path()), ContentPart.UNKNOWN_DIGEST)) {
            Optional<FileStatus> status = beforeRead(open);
            return new Known(in.finish(), status);
        } catch (DigestMismatch e) {
            throw new IllegalStateException("no digest was expected", e);
        }
    }

    /** The status under which a file can be recorded after it has been read. Empty if a write at this moment might not change it. */
    Optional<FileStatus> beforeRead(Descriptor file) throws IOException {
        if (record.isEmpty()) {
            return Optional.empty();
        }
        return Optional.of(FileStatus.of(file))
                .filter(status -> !status.modified().equals(status.changed())
                        || status.changed().plus(TICK_MAX).isBefore(Instant.now()));
    }

    /** Whether a path is a regular file with the bytes of a blob. */
    boolean matches(Path file, ContentPart blob) throws IOException {
        return Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)
                && Files.size(file) == blob.sizeBytes()
                && has(file, blob.digest());
    }

    /** The digest of a file that is recorded as a copy of this version, and that this user may read. */
    Optional<Digest> recorded(Path file, String version) {
        try {
            return record.isPresent() && Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)
                    ? record.get().find(file, CopyRecord.status(file), version)
                    : Optional.empty();
        } catch (IOException e) {
            return Optional.empty();
        }
    }

    boolean records() {
        return record.isPresent();
    }

    /** Syncs a file that {@link #matches} a layer, because its writer may not have done so, and records it. */
    void keep(Path file, ArtifactLayer layer) throws IOException {
        TargetFolder.sync(file);
        Known found = known.get(identity(file));
        if (found != null && found.digest.equals(layer.part().digest())) {
            found.status.ifPresent(status -> add(status, layer, found.digest));
        }
    }

    /** Gives an existing copy the mtime of its original, if this user may. Its entry follows. */
    void adoptTime(Path file, ArtifactLayer layer, Digest digest) {
        Instant wanted = layer.original().modified().orElse(null);
        if (wanted == null) {
            return;
        }
        try (Descriptor open = Descriptor.openItself(file)) {
            FileStatus before = FileStatus.of(open);
            if (!layer.original().hasTimeOf(open.path())) {
                boolean isRecorded = record.flatMap(copies -> copies.find(file, before, version(layer, digest)))
                        .equals(Optional.of(digest));
                boolean isUnchanged = FileStatus.of(open).equals(before);
                Files.setLastModifiedTime(open.path(), FileTime.from(wanted));
                FileStatus after = FileStatus.of(open);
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
    void add(FileStatus file, ArtifactLayer layer, Digest digest) {
        record.ifPresent(copies -> copies.add(file, version(layer, digest), digest));
    }

    /** See {@link CopyRecord#relink}. */
    void relink(Path file, CopyRecord.Relinking step) throws IOException {
        if (record.isPresent()) {
            record.get().relink(file, step);
        } else {
            step.run();
        }
    }

    /** Reads what other commands have recorded. */
    void reload() {
        record.ifPresent(CopyRecord::load);
    }

    void clear() {
        known.clear();
    }
}
