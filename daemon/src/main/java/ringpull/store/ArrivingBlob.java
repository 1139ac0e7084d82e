package ringpull.store;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Rungs;
import ringpull.core.blob.VerifiedBlob;

/** The writer's handle to a partial blob, valid until the blob is completed, discarded or closed. */
final class ArrivingBlob implements PartialBlob {
    private final PartialFile file;
    private final PartialFiles files;
    private final DiskThreads disk;

    /** @param files the collection that contains {@code file} */
    ArrivingBlob(PartialFile file, PartialFiles files, DiskThreads disk) {
        this.file = file;
        this.files = files;
        this.disk = disk;
    }

    @Override
    public Digest digest() {
        return file.digest();
    }

    @Override
    public long sizeBytes() {
        return file.sizeBytes();
    }

    @Override
    public void write(long offset, ByteBuffer bytes) throws IOException {
        try {
            file.write(offset, bytes);
        } catch (IOException e) {
            throw files.reported(e);
        }
    }

    @Override
    public void received(ByteRange range) throws IOException {
        file.received(range);
    }

    @Override
    public void bypassPageCache(boolean bypass) {
        file.bypassPageCache(bypass && !files.pages().allows(digest()));
    }

    @Override
    public ChunkBuffers buffers() {
        return files.buffers;
    }

    @Override
    public boolean has(int chunk) {
        return file.chunks().has(chunk);
    }

    @Override
    public long presentPrefixBytes() {
        return file.chunks().prefixBytes();
    }

    @Override
    public long presentBytes() {
        return file.chunks().presentBytes();
    }

    @Override
    public Rungs rungs() {
        return file.progress().rungs();
    }

    @Override
    public Optional<SavedVerification> savedVerification() {
        return file.progress().kept();
    }

    @Override
    public void keep(SavedVerification verification) {
        file.progress().keep(verification);
    }

    @Override
    public BlobFile open() throws IOException {
        return file.open();
    }

    @Override
    public StoredBlob complete(VerifiedBlob verification, String mediaType, String source) throws IOException {
        if (!verification.digest().equals(digest()) || verification.sizeBytes() != sizeBytes()) {
            throw new IllegalArgumentException("a verification of " + verification.sizeBytes() + " bytes of "
                    + verification.digest() + " cannot complete " + digest() + " of " + sizeBytes() + " bytes");
        }
        file.endVerified();
        return disk.call(() -> files.complete(file, verification.ladder(), mediaType, source));
    }

    @Override
    public void reset() throws IOException {
        disk.run(file::reset);
    }

    @Override
    public void discard() throws IOException {
        if (file.end()) {
            disk.run(() -> files.drop(file));
        }
    }

    @Override
    public void close() throws IOException {
        files.keep(file);
    }
}
