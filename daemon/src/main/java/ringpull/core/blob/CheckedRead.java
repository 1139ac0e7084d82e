package ringpull.core.blob;

import java.io.IOException;

/** One client's read of a stored blob, which verifies the file and detects changes to it. Its methods block on the disk. */
public interface CheckedRead {
    /** Returns the end of intact bytes at the start of this range. If that is the start itself, the chunk there is damaged. */
    long verifiedEnd(ByteRange wanted) throws IOException, InterruptedException;

    /** Returns how the file has changed since the last call, or since the read began. A change voids all earlier results. */
    Change refresh() throws IOException;

    /** Takes a damaged blob out of the store. The next request for it joins the download that repairs it. */
    void repair() throws IOException, InterruptedException;

    /** Reports a failed read of the file. The blob is not served from the store until it can be read again. */
    void setAside(BlobFile.Unreadable failure);

    default boolean isIntact(ByteRange bytes) throws IOException, InterruptedException {
        long offset = bytes.offset();
        while (offset < bytes.end()) {
            long end = verifiedEnd(bytes.from(offset));
            if (end <= offset) {
                return false;
            }
            offset = end;
        }
        return true;
    }

    enum Change {
        NONE,
        /** Only the ctime is new: after a new hard link, an eviction, or a write that restored the mtime. */
        STATUS,
        /** The mtime is new. */
        CONTENT
    }
}
