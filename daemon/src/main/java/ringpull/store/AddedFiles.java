package ringpull.store;

import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.security.SecureRandom;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Verification;
import ringpull.core.blob.VerifiedBlob;
import ringpull.core.limits.Caches;
import ringpull.host.os.Descriptor;

/**
 * Adds files whose digest is not known yet. Each is received under a random or provisional name, hashed once, and then renamed. The store's
 * own copy is hashed, so changes to the source file cannot alter the blob.
 */
final class AddedFiles {
    private static final int STEP_BYTES = 1 << 20;

    private static final int ADOPTED_MAX = 1_024;

    private final Map<Digest, CompletableFuture<Digest>> adopted = Caches.map(ADOPTED_MAX);
    private final SecureRandom random = new SecureRandom();
    private final StoreLayout layout;
    private final PartialFiles partials;
    private final CompleteBlobs complete;

    AddedFiles(StoreLayout layout, PartialFiles partials, CompleteBlobs complete) {
        this.layout = layout;
        this.partials = partials;
        this.complete = complete;
    }

    StoredBlob add(
            Descriptor source,
            long sizeBytes,
            PinOwner owner,
            FileBlobStore.AddProgress progress,
            FileBlobStore.MediaTypes types)
            throws IOException, StoreFull {
        return add(sizeBytes, owner, file -> fill(file, source, progress), progress, types);
    }

    StoredBlob add(long sizeBytes, PinOwner owner, FileBlobStore.Bytes source) throws IOException, StoreFull {
        return add(sizeBytes, owner, file -> fill(file, source), _ -> {}, _ -> Optional.empty());
    }

    private interface Filling {
        VerifiedBlob fill(PartialFile file) throws IOException;
    }

    private static VerifiedBlob fill(PartialFile file, FileBlobStore.Bytes source) throws IOException {
        Verification verification = Verification.unnamed();
        ByteBuffer step = ByteBuffer.allocate(STEP_BYTES);
        while (verification.hashedBytes() < file.sizeBytes()) {
            if (source.read(step.clear()
                            .limit((int) Math.min(STEP_BYTES, file.sizeBytes() - verification.hashedBytes())))
                    < 0) {
                throw new EOFException(
                        "it ends after " + verification.hashedBytes() + " of " + file.sizeBytes() + " bytes");
            }
            file.write(verification.hashedBytes(), step.flip());
            verification.update(step.flip());
        }
        return verification.name();
    }

    private StoredBlob add(
            long sizeBytes,
            PinOwner owner,
            Filling filling,
            FileBlobStore.AddProgress progress,
            FileBlobStore.MediaTypes types)
            throws IOException, StoreFull {
        if (sizeBytes > Chunk.BLOB_BYTES_MAX) {
            throw new IOException(
                    "it has " + sizeBytes + " bytes, and the limit for one file is " + Chunk.BLOB_BYTES_MAX);
        }
        byte[] name = new byte[Digest.SIZE_BYTES];
        random.nextBytes(name);
        PartialFile standIn = partials.open(Digest.ofBytes(name), sizeBytes);
        try {
            VerifiedBlob verification = filling.fill(standIn);
            return DownloadWait.after(
                    partials,
                    verification.digest(),
                    () -> progress.hashed(sizeBytes),
                    () -> keep(standIn, verification, owner, types));
        } finally {
            standIn.end();
            partials.drop(standIn);
        }
    }

    /** The partial files except those with a provisional name, which are neither recorded nor listed. */
    Stream<PartialFile> resumable() {
        return partials.list().stream().filter(file -> !file.digest().isProvisional());
    }

    /** Renames the whole file of a provisional name to its digest. The file is deleted if that fails. */
    StoredBlob adopt(Digest provisional, VerifiedBlob verification, PinOwner owner) throws IOException, StoreFull {
        PartialFile standIn = partials.list().stream()
                .filter(file -> file.digest().equals(provisional))
                .findFirst()
                .orElseThrow(() -> new IOException("the store is closed"));
        try {
            standIn.endVerified();
            return DownloadWait.after(
                    partials, verification.digest(), () -> {}, () -> rename(standIn, verification, owner));
        } finally {
            standIn.end();
            partials.drop(standIn);
        }
    }

    private StoredBlob rename(PartialFile standIn, VerifiedBlob verification, PinOwner owner)
            throws IOException, StoreFull {
        CompletableFuture<Digest> renamed = new CompletableFuture<>();
        adopted.put(standIn.digest(), renamed);
        try {
            StoredBlob blob = keep(standIn, verification, owner, _ -> Optional.empty());
            renamed.complete(blob.digest());
            return blob;
        } finally {
            renamed.complete(standIn.digest());
        }
    }

    /**
     * The digest of a recently adopted file, which slower members still read under its provisional name; otherwise the name itself.
     * Waits while the file is being renamed, since it cannot be opened under either name then.
     */
    Digest resolve(Digest name) {
        CompletableFuture<Digest> renamed = name.isPrivate() ? adopted.get(name) : null;
        return renamed == null ? name : renamed.join();
    }

    private StoredBlob keep(
            PartialFile standIn, VerifiedBlob verification, PinOwner owner, FileBlobStore.MediaTypes types)
            throws IOException, StoreFull {
        Digest digest = verification.digest();
        owner.pin(Map.of(digest, verification.sizeBytes()));
        Optional<BlobFile> stored = complete.inspect(digest); // removes a blob whose file is missing or cut
        if (stored.isPresent()) {
            stored.get().close();
        }
        boolean isNew = !complete.has(digest);
        Set<String> sources = complete.find(digest).map(StoredBlob::sources).orElse(Set.of());
        if (complete.isLinked(digest) && Files.notExists(layout.library(digest))) {
            complete.drop(digest); // containerd may delete its file
        }
        if (complete.find(digest).isEmpty()) {
            complete(standIn, verification, types);
            sources.forEach(source -> complete.noteSource(digest, source));
        }
        complete.noteUse(digest);
        if (isNew) {
            complete.summary(digest).ifPresent(blob -> owner.added.put(digest, blob));
        }
        return complete.find(digest)
                .orElseThrow(() -> new IOException("it was evicted from the store immediately: try again"));
    }

    private VerifiedBlob fill(PartialFile file, Descriptor source, FileBlobStore.AddProgress progress)
            throws IOException {
        boolean shared = share(file, source);
        Verification verification = Verification.unnamed();
        ByteBuffer step = ByteBuffer.allocateDirect((int) Math.min(STEP_BYTES, file.sizeBytes()));
        try (Descriptor own = Descriptor.open(layout.partial(file.digest()))) {
            while (verification.hashedBytes() < file.sizeBytes()) {
                int wanted = (int) Math.min(STEP_BYTES, file.sizeBytes() - verification.hashedBytes());
                // Not by its path: the daemon's user may not open it.
                if ((shared ? own : source).read(step.clear().limit(wanted), verification.hashedBytes()) == 0) {
                    throw changed();
                }
                if (!shared) {
                    file.write(verification.hashedBytes(), step.flip());
                }
                verification.update(step.flip());
                progress.hashed(verification.hashedBytes());
            }
        }
        if (source.sizeBytes() != file.sizeBytes() || !file.isIntact()) {
            throw changed();
        }
        return verification.name();
    }

    private static IOException changed() {
        return new IOException("its size changed while it was being read: add it again when nothing is writing to it");
    }

    /** Reflinks the source. False if the file system cannot, or the files are on different file systems. */
    private boolean share(PartialFile file, Descriptor source) {
        try (Descriptor own = Descriptor.openWritable(layout.partial(file.digest()))) {
            own.share(source, 0);
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    private void complete(PartialFile standIn, VerifiedBlob verification, FileBlobStore.MediaTypes types)
            throws IOException {
        String mediaType;
        try (BlobFile file = standIn.open()) {
            mediaType = types.of(file).orElse("");
        }
        try {
            partials.completeRenamed(standIn, verification, mediaType);
        } catch (AlreadyComplete e) {
            // Another download stored it in the meantime.
        }
    }
}
