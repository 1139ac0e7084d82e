package ringpull.fetch.download;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.VerifiedBlob;
import ringpull.core.limits.FoldedLog;
import ringpull.core.trace.BlobTrace;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Recipe;
import ringpull.fetch.Recipes;
import ringpull.fetch.verify.VerificationResult;
import ringpull.store.AlreadyComplete;
import ringpull.store.PartialBlob;
import ringpull.store.StoreFull;

/**
 * Tries to put a blob together from a {@link Recipe} before it is downloaded. Neither clients nor members get a rebuilt byte before
 * the digest matches. A failure therefore leaves only an empty partial file, and nobody is blamed for it. Used by the download thread.
 */
final class Rebuild implements AutoCloseable {
    private static final FoldedLog log = FoldedLog.of(Rebuild.class);

    private final BlobRequest request;
    private final List<Recipes> known;
    private final PartialDownload blob;
    private final BlobTrace trace;
    private @Nullable Recipe recipe;

    Rebuild(BlobRequest request, List<Recipes> known, PartialDownload blob, BlobTrace trace) {
        this.request = request;
        this.known = known;
        this.blob = blob;
        this.trace = trace;
    }

    /** Returns the verified blob that the partial file now contains; empty if the blob must be downloaded. */
    Optional<VerifiedBlob> run() throws IOException, InterruptedException {
        Optional<VerifiedBlob> verified = Optional.empty();
        Writer writer = null;
        try {
            Recipe found = find();
            if (found != null && !blob.isHalfPresent()) {
                writer = new Writer(blob.openWithAnnouncedSize(found.sizeBytes()));
                Optional<Recipe.Reuse> reuse = found.write(writer);
                if (reuse.isPresent()) {
                    verified = Optional.of(verify(writer, reuse.get()));
                }
            }
        } catch (AlreadyComplete e) {
            throw e;
        } catch (IOException | StoreFull | DigestMismatch e) {
            if (Thread.interrupted()) {
                throw new InterruptedException();
            }
            trace.fallback("rebuild", "downloading the whole blob: " + e.getMessage());
        } catch (RuntimeException e) {
            log.error("internal error while rebuilding {}", trace.digest(), e);
            trace.fallback("rebuild", "downloading the whole blob: " + e);
        } finally {
            if (verified.isEmpty() && writer != null && writer.hasBegun) {
                blob.forget();
            }
        }
        return verified;
    }

    private @Nullable Recipe find() throws IOException, InterruptedException {
        for (Recipes recipes : known) {
            recipe = recipes.find(request, trace).orElse(null);
            if (recipe != null) {
                break;
            }
        }
        return recipe;
    }

    private VerifiedBlob verify(Writer writer, Recipe.Reuse reuse)
            throws DigestMismatch, IOException, InterruptedException {
        if (writer.offset != writer.partial.sizeBytes() || !blob.isWhole()) {
            throw new IOException("the rebuilt blob ends at byte " + writer.offset);
        }
        return switch (blob.verdict(trace.meters()::waitedForVerification)) {
            case VerificationResult.Refuted(DigestMismatch failure) -> throw failure;
            case VerificationResult.Unreadable(IOException failure) -> throw failure;
            case VerificationResult.Verified(VerifiedBlob verified) -> {
                trace.reused(reuse.base(), reuse.bytes());
                yield verified;
            }
        };
    }

    private final class Writer implements Recipe.Output {
        private final PartialBlob partial;
        private volatile boolean hasBegun;
        private volatile long offset;

        Writer(PartialBlob partial) {
            this.partial = partial;
        }

        @Override
        public void write(ByteBuffer bytes) throws IOException {
            if (!hasBegun && partial.presentBytes() > 0) {
                blob.forget(); // chunks of an earlier attempt, which may be hashed already
            }
            hasBegun = true;
            long from = offset;
            long end = from + bytes.remaining();
            if (end > partial.sizeBytes()) {
                throw new IOException("the rebuilt blob is longer than " + partial.sizeBytes() + " bytes");
            }
            partial.write(from, bytes);
            offset = end;
            long chunkStart = from - from % Chunk.SIZE_BYTES;
            if (end - chunkStart >= Chunk.SIZE_BYTES || (end == partial.sizeBytes() && end > from)) {
                partial.received(new ByteRange(chunkStart, end - chunkStart));
                blob.received();
            }
        }
    }

    /** Reports that the blob is in the store, whether it was rebuilt or downloaded. */
    void stored() {
        for (Recipes recipes : known) {
            recipes.stored(trace.digest());
        }
    }

    @Override
    public void close() {
        try {
            if (recipe != null) {
                recipe.close();
            }
        } catch (IOException e) {
            log.warn("closing the base of {}: {}", trace.digest(), e.toString());
        }
    }
}
