package ringpull.volume.squashfs;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ExitCode;
import ringpull.core.files.FileProblem;
import ringpull.core.files.WholeFile;
import ringpull.core.squashfs.Tables;
import ringpull.host.os.Descriptor;
import ringpull.volume.disk.UnnamedFile;

/**
 * The squashfs file while it is written. The size of a tar is known only at its end, so all layers reserve a range for each of their
 * files as they reach it. Thread-safe.
 */
final class ImageFile implements Tables.Output, AutoCloseable {
    /** The free space and the caller's limit are checked in steps of this size. */
    private static final long STEP_BYTES = 4 << 20;

    private final Path path;
    private final Descriptor folder;
    private final UnnamedFile file;
    private final FileChannel channel;
    private final SquashfsImage.Progress progress;
    private final BooleanSupplier isTooOpen;
    private final AtomicLong writtenBytes = new AtomicLong();
    private long sizeBytes = Tables.SUPERBLOCK_BYTES;
    private long allowedBytes;

    private ImageFile(
            Path path, Descriptor folder, UnnamedFile file, BooleanSupplier isTooOpen, SquashfsImage.Progress progress)
            throws IOException {
        this.path = path;
        this.folder = folder;
        this.file = file;
        this.isTooOpen = isTooOpen;
        this.progress = progress;
        channel = file.channel();
    }

    /**
     * @param mode the permissions, before the umask
     * @param isTooOpen whether the content has become too private for that mode. Every write then fails
     */
    static ImageFile create(Path path, int mode, BooleanSupplier isTooOpen, SquashfsImage.Progress progress)
            throws CommandFailed {
        if (Files.exists(path, LinkOption.NOFOLLOW_LINKS) && !Files.isRegularFile(path, LinkOption.NOFOLLOW_LINKS)) {
            throw new CommandFailed(ExitCode.FAILED, path + " exists, and is not a regular file: choose another name");
        }
        Descriptor folder = null;
        try {
            folder = Descriptor.openFolder(path.toAbsolutePath().resolveSibling("."));
            return new ImageFile(path, folder, UnnamedFile.in(folder, mode), isTooOpen, progress);
        } catch (IOException e) {
            if (folder != null) {
                folder.close();
            }
            throw failed(path, e);
        }
    }

    private static CommandFailed failed(Path path, IOException cause) {
        Path folder = path.toAbsolutePath().resolveSibling(".").normalize();
        return new CommandFailed(
                ExitCode.FAILED,
                String.valueOf(FileProblem.writing(folder, cause).getMessage()));
    }

    /** Returns the start of a new range at the end of the file. */
    synchronized long reserve(long bytes) throws IOException {
        long start = sizeBytes;
        if (bytes > allowedBytes - start) {
            long wantedBytes = start + bytes + STEP_BYTES;
            long unwrittenBytes = start + bytes - writtenBytes.get();
            progress.grows(wantedBytes, unwrittenBytes); // first, because the caller may free space
            try {
                file.checkSpace(unwrittenBytes);
            } catch (IOException e) {
                throw failed(path, e);
            }
            allowedBytes = wantedBytes;
        }
        sizeBytes += bytes;
        return start;
    }

    @Override
    public synchronized long sizeBytes() {
        return sizeBytes;
    }

    @Override
    public void append(ByteBuffer bytes) throws IOException {
        write(bytes, reserve(bytes.remaining()));
    }

    @Override
    public void write(ByteBuffer bytes, long offset) throws CommandFailed {
        if (isTooOpen.getAsBoolean()) {
            throw new CommandFailed(ExitCode.FAILED, "other users could read a private layer in " + path);
        }
        writtenBytes.addAndGet(bytes.remaining());

        try {
            long end = offset + bytes.remaining();
            while (bytes.hasRemaining()) {
                channel.write(bytes, end - bytes.remaining());
            }
        } catch (IOException e) {
            throw failed(path, e);
        }
        progress.advanced();
    }

    /** Syncs the file, and gives it its name. */
    void place() throws CommandFailed {
        progress.syncs();
        try {
            file.replace(String.valueOf(path.getFileName()));
            WholeFile.syncParent(path);
        } catch (IOException e) {
            throw failed(path, e);
        }
    }

    @Override
    public void close() throws IOException {
        try (folder) {
            file.close();
        }
    }
}
