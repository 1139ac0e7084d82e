package ringpull.store;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.VerifiedBlob;
import ringpull.host.os.Descriptor;

/**
 * Adopts containerd's files in place. The store has symbolic links to them, which go through a descriptor of containerd's
 * folder that the root helper opened, because no other user can enter that folder.
 */
final class ContainerdFiles implements AutoCloseable {
    private final StoreLayout layout;
    private final CompleteBlobs complete;
    private final PartialFiles partials;
    private final BlobPins pins;
    private @Nullable Descriptor folder;

    ContainerdFiles(StoreLayout layout, CompleteBlobs complete, PartialFiles partials, BlobPins pins) {
        this.layout = layout;
        this.complete = complete;
        this.partials = partials;
        this.pins = pins;
    }

    /** @param opened closed with this object, or immediately if that folder is already open */
    synchronized void reach(Descriptor opened) throws IOException {
        Descriptor unused = opened;
        try {
            if (folder == null || !Files.isSameFile(folder.path(), opened.path())) {
                layout.openContainerdFolder(opened);
                unused = folder;
                folder = opened;
            }
        } finally {
            if (unused != null) {
                unused.close();
            }
        }
        for (Digest digest : complete.away()) {
            partials.replace(digest, () -> complete.restore(digest));
        }
    }

    /** Creates the link to containerd's folder again, after the state directory was emptied. */
    synchronized void relink() throws IOException {
        if (folder != null) {
            layout.openContainerdFolder(folder);
        }
    }

    boolean take(Digest digest, Set<String> sources, FileBlobStore.MediaTypes types)
            throws IOException, DigestMismatch {
        if (pins.needsOwnFile(digest)) {
            return false;
        }

        Path path = layout.containerdFile(digest);
        try (FileChannel channel = FileChannel.open(path, StandardOpenOption.READ)) {
            BlobFile file = new BlobFile(digest, channel.size(), channel);
            Optional<VerifiedBlob> verified = FileVerification.of(file, () -> Files.exists(path));
            if (verified.isEmpty()) {
                return false;
            }
            String mediaType = types.of(file).orElse("");
            StoredBlob blob = new StoredBlob(digest, file.sizeBytes(), mediaType, sources, Instant.EPOCH);
            return !pins.needsOwnFile(digest)
                    && partials.replace(
                            digest, () -> complete.link(blob, verified.get().ladder(), path));
        } catch (NoSuchFileException e) {
            return false;
        }
    }

    /** The blobs that are linked to containerd's files. */
    List<Digest> list() {
        return complete.linked().stream()
                .filter(digest -> Files.notExists(layout.library(digest)))
                .toList();
    }

    /** Removes all links to containerd's files. */
    void forget() throws IOException {
        for (Digest digest : list()) {
            complete.drop(digest);
        }
        for (Digest digest : complete.away()) {
            partials.replace(digest, () -> complete.drop(digest));
        }
        complete.notifyListeners();
    }

    @Override
    public synchronized void close() throws IOException {
        if (folder != null) {
            folder.close();
            layout.closeContainerdFolder();
        }
    }
}
