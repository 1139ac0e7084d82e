package ringpull.api.mirror;

import java.io.IOException;
import java.security.MessageDigest;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.fetch.Fetch;

/**
 * The bytes that one Xet download has received before their blob was verified. Its client checks nothing and never starts over, so
 * it gets the end of the file only when all of these are known to be right, and no more of them afterwards. Thread-safe.
 */
final class EarlyXorbs {
    private final Deque<Sent> sent = new ArrayDeque<>();
    private boolean closed;

    /** @param hash of the bytes as they were sent */
    record Sent(ByteRange bytes, Digest hash, Fetch from) {
        /** A download that has handed off bytes is verified with these bytes, or not at all. Others are compared. */
        boolean agreesWith(BlobFile verified) throws IOException {
            if (from.isVerified()) {
                return true;
            }
            MessageDigest hasher = Digest.hasher();
            for (long at = bytes.offset(); at < bytes.end(); at += Xorbs.FRAME_BYTES) {
                hasher.update(verified.read(new ByteRange(at, Math.min(Xorbs.FRAME_BYTES, bytes.end() - at))));
            }
            return Digest.ofBytes(hasher.digest()).equals(hash);
        }
    }

    /** Records bytes before their response is completed. Returns false if it must not be completed. */
    synchronized boolean add(Sent early) {
        if (!closed) {
            sent.add(early);
        }
        return !closed || early.from.isVerified();
    }

    synchronized boolean isOpen() {
        return !closed;
    }

    /** Accepts no more bytes, and returns the first that are not yet known to be right. */
    synchronized Optional<Sent> closeAndPeek() {
        closed = true;
        return Optional.ofNullable(sent.peek());
    }

    synchronized void confirm(Sent right) {
        sent.remove(right);
    }

    synchronized int count() {
        return sent.size();
    }
}
