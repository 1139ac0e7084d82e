package ringpull.transport.nvmeof;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.SequencedMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Digest;
import ringpull.host.os.Descriptor;
import ringpull.host.os.FileSystem;
import ringpull.transport.ChunkSource;

/**
 * Creates the copies of blobs that are exported to readers. The kernel's NVMe target lets every reader write to an
 * export, so the stored blob itself is never exported. If the file system supports reflinks, each reader gets a file
 * that shares the blob's blocks. Otherwise all readers share one sealed in-memory file. One thread creates copies; any
 * thread may close them.
 */
final class Copies implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(Copies.class);

    private final Path directory;
    private final boolean overlay;
    private final boolean sharing;
    private final long memoryBytesMax;
    private final MemoryFiles memoryFiles;
    private long memoryUsedBytes;

    /** The sealed in-memory files, from least to most recently used. */
    private final SequencedMap<Digest, InMemory> inMemory = new LinkedHashMap<>(16, 0.75f, true);

    /** Creates empty in-memory files. */
    interface MemoryFiles {
        Descriptor create(String name) throws IOException;
    }

    private static final class InMemory {
        final Descriptor file;
        final long bytes;
        int users;

        InMemory(Descriptor file, long bytes) {
            this.file = file;
            this.bytes = bytes;
        }
    }

    /**
     * @param directory holds the reflink copies; existing files in it are deleted
     * @param memoryBytesMax limit on the total size of in-memory copies; 0 disables them
     */
    Copies(Path directory, long memoryBytesMax) throws IOException {
        this(directory, memoryBytesMax, Descriptor::inMemory);
    }

    Copies(Path directory, long memoryBytesMax, MemoryFiles memoryFiles) throws IOException {
        this.memoryFiles = memoryFiles;
        this.directory = Files.createDirectories(directory);
        this.memoryBytesMax = memoryBytesMax;
        try (DirectoryStream<Path> left = Files.newDirectoryStream(directory)) {
            for (Path file : left) {
                Files.delete(file);
            }
        }
        this.overlay = FileSystem.isOverlay(this.directory);
        this.sharing = !overlay && canShare();
    }

    /** Tests whether the directory's file system supports reflinks. */
    private boolean canShare() throws IOException {
        Path first = directory.resolve("probe-1");
        Path second = directory.resolve("probe-2");
        try (Descriptor source = Descriptor.create(first);
                Descriptor target = Descriptor.create(second);
                FileChannel channel = source.channel()) {
            channel.write(ByteBuffer.wrap(new byte[DiskLayout.BLOCK_BYTES]));
            target.share(source, 0);
            return true;
        } catch (IOException e) {
            log.debug("no shared blocks in {}: {}", directory, e.getMessage());
            return false;
        } finally {
            Files.deleteIfExists(first);
            Files.deleteIfExists(second);
        }
    }

    /** Describes how copies are made, for the log. Empty if this node cannot make any. */
    String how() {
        return sharing ? "blocks shared on disk" : memoryBytesMax > 0 ? "files in memory" : "";
    }

    /**
     * Explains why copies cannot be made on disk. On overlayfs, reflinks may work, but the kernel would export the
     * files as empty disks.
     */
    String whyNotOnDisk() {
        return overlay
                ? directory
                        + " is on overlayfs, whose files the kernel would export as disks of size 0: put [node] state"
                        + " on a volume (XFS with reflinks, or Btrfs)"
                : directory + " is on a file system that cannot share blocks between files (XFS and Btrfs can)";
    }

    /** A copy for one reader. Closing it is idempotent. */
    interface Copy extends AutoCloseable {
        Descriptor file();

        @Override
        void close();
    }

    /**
     * Creates a copy, or reuses an in-memory one.
     *
     * @throws ChunkSource.Busy if the memory limit leaves no space for it now
     */
    Copy of(BlobFile blob) throws IOException {
        return sharing ? shared(blob) : inMemory(blob);
    }

    private Copy shared(BlobFile blob) throws IOException {
        Path name = Files.createTempFile(directory, "export-", "");
        Files.delete(name);
        Descriptor file = Descriptor.create(name);
        try {
            // Unlink now, so that the file is freed once this process and the kernel close it, even after a crash.
            Files.delete(name);
            fill(file, blob);
        } catch (IOException | RuntimeException e) {
            file.close();
            throw e;
        }
        return new Copy() {
            @Override
            public Descriptor file() {
                return file;
            }

            @Override
            public void close() {
                file.close();
            }
        };
    }

    private Copy inMemory(BlobFile blob) throws IOException {
        long bytes = DiskLayout.diskBytes(blob.sizeBytes());
        synchronized (this) {
            InMemory known = inMemory.get(blob.digest());
            if (known != null) {
                return use(known);
            }
            makeRoom(bytes);
            memoryUsedBytes += bytes;
        }
        boolean kept = false;
        Descriptor file = null;
        try {
            file = memoryFiles.create("ringpull " + blob.digest());
            fill(file, blob);
            file.seal();
            synchronized (this) {
                InMemory made = new InMemory(file, bytes);
                inMemory.put(blob.digest(), made);
                kept = true;
                return use(made);
            }
        } finally {
            if (!kept) {
                synchronized (this) {
                    memoryUsedBytes -= bytes;
                }
                if (file != null) {
                    file.close();
                }
            }
        }
    }

    private void makeRoom(long bytes) throws ChunkSource.Busy {
        var unused = inMemory.values().iterator();
        while (memoryUsedBytes + bytes > memoryBytesMax && unused.hasNext()) {
            InMemory oldest = unused.next();
            if (oldest.users == 0) {
                oldest.file.close();
                memoryUsedBytes -= oldest.bytes;
                unused.remove();
            }
        }
        if (memoryUsedBytes + bytes > memoryBytesMax) {
            throw new ChunkSource.Busy("not enough space for " + bytes + " bytes in memory: [nvmeof] memory");
        }
    }

    private Copy use(InMemory one) {
        one.users++;
        return new Copy() {
            private boolean closed;

            @Override
            public Descriptor file() {
                return one.file;
            }

            @Override
            public void close() {
                synchronized (Copies.this) {
                    if (!closed) {
                        closed = true;
                        one.users--;
                    }
                }
            }
        };
    }

    /** Copies the blob inside the kernel, which shares blocks if the file system supports it. */
    private static void fill(Descriptor file, BlobFile blob) throws IOException {
        try (FileChannel to = file.channel()) {
            to.write(ByteBuffer.wrap(new byte[1]), DiskLayout.diskBytes(blob.sizeBytes()) - 1);
            to.position(DiskLayout.LEAD_BYTES);
            long done = 0;
            while (done < blob.sizeBytes()) {
                long moved = blob.channel().transferTo(done, blob.sizeBytes() - done, to);
                if (moved <= 0) {
                    throw new IOException("the file of " + blob.digest() + " ends early");
                }
                done += moved;
            }
        }
    }

    synchronized long memoryUsedBytes() {
        return memoryUsedBytes;
    }

    @Override
    public synchronized void close() {
        Map<Digest, InMemory> all = new HashMap<>(inMemory);
        inMemory.clear();
        all.values().forEach(one -> one.file.close());
        memoryUsedBytes = 0;
    }
}
