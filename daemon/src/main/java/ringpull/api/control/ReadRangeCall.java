package ringpull.api.control;

import com.google.protobuf.UnsafeByteOperations;
import java.io.IOException;
import ringpull.catalog.image.PullFailed;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.store.BlobStore;
import ringpull.v1.ReadRangeReply;
import ringpull.v1.ReadRangeRequest;

/** Answers {@code ReadRange}. */
final class ReadRangeCall {
    private static final int BYTES_MAX = 256 << 10;

    private ReadRangeCall() {}

    static ReadRangeReply of(BlobStore store, Granted granted, ReadRangeRequest request) throws PullFailed {
        Digest name = granted.checkReadable(request.getDigest()).digest();
        if (request.getOffset() < 0 || request.getLength() <= 0) {
            throw ControlService.invalid("a range needs a positive length, and an offset that is not negative");
        }
        try (BlobFile file = store.open(name)
                .orElseThrow(() -> new PullFailed(
                        Reason.NOT_HELD, request.getDigest() + " is no longer in the store: run the command again"))) {
            long length = Math.min(Math.min(request.getLength(), BYTES_MAX), file.sizeBytes() - request.getOffset());
            byte[] bytes = length <= 0 ? new byte[0] : file.read(new ByteRange(request.getOffset(), length));
            return ReadRangeReply.newBuilder()
                    .setData(UnsafeByteOperations.unsafeWrap(bytes))
                    .build();
        } catch (IOException e) {
            throw new PullFailed(Reason.STORE_FAILED, "cannot read " + request.getDigest() + ": " + e.getMessage());
        }
    }
}
