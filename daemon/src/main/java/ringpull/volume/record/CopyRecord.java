package ringpull.volume.record;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.Optional;
import ringpull.core.blob.Digest;
import ringpull.host.os.Descriptor;
import ringpull.host.os.FileStatus;
import ringpull.host.os.Inode;
import ringpull.host.os.Mounts;
import ringpull.volume.disk.TargetFolder;
import ringpull.volume.list.Bookkeeping;

/**
 * Remembers which version of its source each file is a copy of, so that later pulls need not read it. A version is a digest, or a text from
 * the source's listing. An entry applies while the file keeps its inode, size, mtime and ctime. It gives no right to replace the file, and
 * losing it only costs a comparison. The record is a file in the user's {@link RecordDirectory}. Thread-safe.
 *
 * <p>Some files are compared at every pull: those of archives and images, a bucket's files of up to 256 KiB, direct
 * copies from a share until five minutes after their last change, and all files on a file system whose ctime is not
 * known to be reliable. A record cannot reveal damage by the disk, or a write through a mapping that was open during
 * the pull.
 */
public final class CopyRecord implements AutoCloseable {
    /** The largest listing fits. */
    private static final int ENTRIES_MAX = 300_000;

    /** An entry has the ctime, the digest's digits and the {@link #key}, with spaces between them. */
    private static final int DIGITS = 2 * Digest.SIZE_BYTES;

    private static final int KEY_CHARS = 32;

    /** A command that is killed may lose the last entries of files up to this size, which are quick to compare. */
    private static final int DEFERRED_BYTES_MAX = 256 << 10;

    private final TargetFolder home;
    private final RecordDirectory directory;
    private final RecordFile entries;

    private CopyRecord(TargetFolder home, RecordDirectory directory) throws IOException {
        this.home = home;
        this.directory = directory;
        entries = new RecordFile(directory.use(home.path()), ENTRIES_MAX);
        entries.load();
    }

    /** Opens the record of the files below a folder. Empty if their ctime is unreliable, or this user has no place for records. */
    public static Optional<CopyRecord> open(TargetFolder home) {
        removeOldCopyRecord(home.path());
        RecordDirectory directory = home.hasReliableCtime()
                ? RecordDirectory.open(RecordDirectory.parents(System.getenv())).orElse(null)
                : null;
        if (directory == null) {
            return Optional.empty();
        }
        try {
            return Optional.of(new CopyRecord(home, directory));
        } catch (IOException e) {
            directory.close();
            return Optional.empty();
        }
    }

    /** Release 0.5.0 kept each user's record in the folder, as empty directories. */
    private static void removeOldCopyRecord(Path folder) {
        Path record = folder.resolve(Bookkeeping.state("copies of " + Mounts.user()));
        try (Descriptor open = Descriptor.openFolderItself(record)) {
            for (String name : TargetFolder.names(open.path())) {
                Path entry = open.path().resolve(name);
                if (name.startsWith("copy-") && Files.isDirectory(entry, LinkOption.NOFOLLOW_LINKS)) {
                    Files.deleteIfExists(entry);
                }
            }
            Files.delete(record);
        } catch (IOException e) {
            // There is none, or this user can no longer change the folder.
        }
    }

    /** Reads the entries that other commands have added. */
    public synchronized void load() {
        entries.load();
    }

    /** Shows this command's entries to the others. */
    public synchronized void flush() {
        entries.flush();
    }

    /** Opens the file, so it fails unless this user may read it. */
    static Inode inode(Path file) throws IOException {
        try (Descriptor open = Descriptor.openItself(file)) {
            return Inode.of(open);
        }
    }

    /** Whether nothing but the ctime and the permissions differ, as after a new link. */
    public static boolean isUnwritten(FileStatus before, FileStatus after) {
        return before.inode() == after.inode()
                && before.sizeBytes() == after.sizeBytes()
                && before.modified().equals(after.modified());
    }

    private static String identity(FileStatus file) {
        return file.inode() + " " + file.sizeBytes() + " " + file.modified();
    }

    /** Also covers the digest, so a damaged entry matches nothing. */
    private static String key(FileStatus file, String version, String digits) {
        return Digest.of((identity(file) + " " + digits + " " + version).getBytes(StandardCharsets.UTF_8))
                .hex()
                .substring(0, KEY_CHARS);
    }

    /** The digits and the key of a file's entry, if that has its ctime. */
    private Optional<String> valid(FileStatus file) {
        Optional<String> found;
        synchronized (this) {
            found = entries.get(file.inode());
        }
        return found.flatMap(entry -> {
            String start = file.changed() + " ";
            return entry.startsWith(start) && entry.length() == start.length() + DIGITS + 1 + KEY_CHARS
                    ? Optional.of(entry.substring(start.length()))
                    : Optional.empty();
        });
    }

    /** The digest of a file, if it is an unchanged copy of this version. */
    public Optional<Digest> find(Inode file, String version) {
        return valid(file.status())
                .filter(entry -> home.sharesFileSystem(file)
                        && entry.endsWith(key(file.status(), version, entry.substring(0, DIGITS))))
                .flatMap(entry -> Digest.tryParse("sha256:" + entry.substring(0, DIGITS)));
    }

    /** Records a file whose content is durable. */
    public void add(FileStatus file, String version, Digest digest) {
        put(file, digest.hex() + " " + key(file, version, digest.hex()));
    }

    private void put(FileStatus file, String digitsAndKey) {
        String entry = file.changed() + " " + digitsAndKey;
        synchronized (this) {
            entries.put(file.inode(), entry);
            if (file.sizeBytes() > DEFERRED_BYTES_MAX) {
                entries.flush();
            }
        }
    }

    /** Adds or removes a name of a file. */
    public interface Relinking {
        void run() throws IOException;
    }

    /** Runs a step that changes a file's ctime but not its content. The entry follows, or ends with the file's last name. */
    public void relink(Path path, Relinking step) throws IOException {
        // NFS keeps a hidden name for a file that is removed while it is open, but only until it is closed.
        try (Descriptor file = isRecorded(path) ? Descriptor.openItself(path) : null) {
            if (file == null) {
                step.run();
                return;
            }
            FileStatus before = FileStatus.of(file);
            step.run();
            follow(file, before);
        }
    }

    private synchronized boolean isRecorded(Path path) throws IOException {
        return Files.isRegularFile(path, LinkOption.NOFOLLOW_LINKS)
                && entries.get((long) Files.getAttribute(path, "unix:ino", LinkOption.NOFOLLOW_LINKS))
                        .isPresent()
                && Files.isReadable(path);
    }

    private synchronized void follow(Descriptor file, FileStatus before) {
        Optional<String> entry = valid(before);
        try {
            if (entry.isPresent() && (int) Files.getAttribute(file.path(), "unix:nlink") > 0) {
                put(FileStatus.of(file), entry.get()); // the key covers the size and the mtime
                return;
            }
        } catch (IOException e) {
            // The file is gone.
        }
        entries.remove(before.inode());
    }

    @Override
    public void close() {
        flush();
        directory.close();
    }
}
