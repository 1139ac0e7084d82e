package ringpull.store;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.Set;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Verification;
import ringpull.core.blob.VerifiedBlob;
import ringpull.core.files.WholeFile;
import ringpull.host.os.Descriptor;
import ringpull.host.os.IdlePriority;

/**
 * Blobs that are reflinks of other programs' files on the same file system. Copy-on-write keeps a blob intact when the original
 * changes. Like containerd's blobs they are linked: they take no space in the store and are never evicted.
 */
public final class LibraryBlobs {
    private static final int STEP_BYTES = 1 << 20;

    private final StoreLayout layout;
    private final PartialFiles partials;
    private final CompleteBlobs complete;
    private final BlobPins pins;

    LibraryBlobs(StoreLayout layout, PartialFiles partials, CompleteBlobs complete, BlobPins pins) {
        this.layout = layout;
        this.partials = partials;
        this.complete = complete;
        this.pins = pins;
    }

    /** The file system cannot let the store share a file's blocks. */
    public static final class NotShared extends IOException {
        private static final long serialVersionUID = 1;

        private NotShared(IOException cause) {
            super(cause.getMessage(), cause);
        }
    }

    /** All that are here. */
    public Set<Digest> list() throws IOException {
        return layout.inLibrary();
    }

    /**
     * Adds a file's current content as a blob, unless it is one already. Hashes on the calling thread; only one thread may
     * call.
     *
     * @param progress receives the number of hashed bytes, and may cancel by throwing
     * @throws NotShared if that would need a copy
     */
    public Digest take(Path file, FileBlobStore.AddProgress progress, FileBlobStore.MediaTypes types)
            throws IOException {
        Path ours = layout.newInLibrary();
        Files.deleteIfExists(ours);
        try {
            share(file, ours);
            VerifiedBlob verification;
            String mediaType;
            try (FileChannel channel = FileChannel.open(ours, StandardOpenOption.READ)) {
                verification = IdlePriority.call(() -> verify(channel, progress));
                mediaType = types.of(new BlobFile(verification.digest(), verification.sizeBytes(), channel))
                        .orElse("");
            }
            Digest digest = verification.digest();
            if (!complete.isLinked(digest)) {
                publish(
                        new StoredBlob(digest, verification.sizeBytes(), mediaType, Set.of(), Instant.EPOCH),
                        verification,
                        progress);
            }
            complete.noteSource(digest, StoredBlob.ADDED);
            return digest;
        } finally {
            Files.deleteIfExists(ours);
        }
    }

    private static void share(Path file, Path ours) throws IOException {
        try (Descriptor source = Descriptor.open(file);
                Descriptor copy = Descriptor.create(ours)) {
            copy.share(source, 0);
        } catch (IOException e) {
            throw Files.isReadable(file) ? new NotShared(e) : e;
        }
        try (FileChannel channel = FileChannel.open(ours, StandardOpenOption.WRITE)) {
            channel.force(true);
        }
        Files.setPosixFilePermissions(ours, PosixFilePermissions.fromString("r--------"));
    }

    private static VerifiedBlob verify(FileChannel channel, FileBlobStore.AddProgress progress) throws IOException {
        Verification verification = Verification.unnamed();
        ByteBuffer step = ByteBuffer.allocateDirect(STEP_BYTES);
        while (channel.read(step.clear(), verification.hashedBytes()) > 0) {
            verification.update(step.flip());
            progress.hashed(verification.hashedBytes());
        }
        return verification.name();
    }

    private void publish(StoredBlob blob, VerifiedBlob verification, FileBlobStore.AddProgress progress)
            throws IOException {
        Digest digest = blob.digest();
        Files.move(layout.newInLibrary(), layout.library(digest), StandardCopyOption.REPLACE_EXISTING);
        boolean published = false;
        try {
            WholeFile.syncParent(layout.library(digest));
            published = DownloadWait.after(partials, digest, () -> progress.hashed(blob.sizeBytes()), () -> {
                if (!partials.replace(
                        digest, () -> complete.link(blob, verification.ladder(), layout.library(digest)))) {
                    throw new BeingReceived(digest);
                }
                return true;
            });
        } finally {
            if (!published && !complete.isLinked(digest)) {
                Files.deleteIfExists(layout.library(digest));
            }
        }
    }

    /** Removes a blob that no library file contains any more. A pinned one stays, because it may be the only copy. */
    public void drop(Digest digest) throws IOException {
        if (complete.isLinked(digest) && pins.needsOwnFile(digest)) {
            return;
        }
        if (Files.deleteIfExists(layout.library(digest)) && complete.isLinked(digest)) {
            complete.drop(digest);
            complete.notifyListeners();
        }
    }

    boolean has(Digest digest) {
        return Files.exists(layout.library(digest));
    }
}
