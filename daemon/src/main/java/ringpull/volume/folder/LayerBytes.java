package ringpull.volume.folder;

import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.function.LongConsumer;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.Verification;
import ringpull.core.manifest.ContentPart;
import ringpull.volume.disk.UnnamedFile;
import ringpull.volume.disk.VerifiedInput;
import ringpull.volume.folder.PlacedLayer.State;
import ringpull.volume.list.ArtifactLayer;
import ringpull.volume.list.ArtifactLayer.Form;
import ringpull.volume.list.ArtifactSource.Content;
import ringpull.volume.list.LentFile;

/** The ways to fill a new file with the verified bytes of a layer. */
final class LayerBytes {
    private LayerBytes() {}

    /** Has the kernel clone or copy the store's file. The result is always verified, because the store's disk can return wrong bytes. */
    static Optional<State> fromStore(UnnamedFile file, Content content, ContentPart part, LongConsumer progress)
            throws IOException, InterruptedException {
        try (LentFile lent = file.takesKernelCopy() ? content.borrow().orElse(null) : null) {
            if (lent == null) {
                // A clone of a small file saves little, and costs more calls than a copy.
                return !(content instanceof InMemory)
                                && content.stored().filter(file::share).isPresent()
                                && isBlob(file.read(), part)
                        ? Optional.of(State.SHARED)
                        : Optional.empty();
            }
            boolean isShared = file.share(lent.file());
            if (isShared ? file.matches(lent, progress) : file.copy(lent, progress)) {
                return Optional.of(isShared ? State.SHARED : State.COPIED);
            }
        }
        content.repair();
        return Optional.empty();
    }

    /** Returns the digest of the bytes, which it verifies. */
    static Digest stream(UnnamedFile file, Content content, ArtifactLayer layer, LongConsumer progress)
            throws IOException, DigestMismatch, InterruptedException {
        boolean isPlain = layer.form() == Form.FILE;
        if (isPlain && content instanceof InMemory small) {
            return write(file, ByteBuffer.wrap(small.bytes(), small.offset(), small.length()), layer.part());
        }
        try (VerifiedInput in = new VerifiedInput(content.open(), layer.part().digest());
                InputStream plain = isPlain ? in : Compression.decompress(in)) {
            file.write(plain, isPlain ? layer.part().sizeBytes() : UnnamedFile.UNKNOWN_SIZE, progress);
            return in.finish();
        } catch (DigestMismatch e) {
            content.repair(); // for the next pull
            throw e;
        }
    }

    private static Digest write(UnnamedFile file, ByteBuffer bytes, ContentPart part)
            throws IOException, DigestMismatch {
        if (bytes.remaining() != part.sizeBytes()) {
            throw new IOException("received " + bytes.remaining() + " bytes instead of " + part.sizeBytes());
        }
        Verification verification = VerifiedInput.verification(part.digest());
        verification.update(bytes.duplicate());
        Digest digest = verification.finish().digest();
        file.write(bytes);
        return digest;
    }

    private static boolean isBlob(InputStream file, ContentPart part) throws IOException {
        try (VerifiedInput in = new VerifiedInput(file, part.digest())) {
            in.finish();
            return true;
        } catch (DigestMismatch e) {
            return false;
        }
    }
}
