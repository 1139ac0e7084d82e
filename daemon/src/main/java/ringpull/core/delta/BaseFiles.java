package ringpull.core.delta;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Digest;

/** The base of a delta: one or more open files, which are addressed as if they were concatenated. */
public record BaseFiles(List<BlobFile> files) implements AutoCloseable {
    /** Opens a blob; empty if it is not available. */
    public interface Blobs {
        Optional<BlobFile> open(Digest digest) throws IOException;
    }

    /** Empty unless all of these blobs are available. */
    public static Optional<BaseFiles> open(List<Digest> digests, Blobs blobs) throws IOException {
        List<BlobFile> files = new ArrayList<>();
        try {
            for (Digest digest : digests) {
                Optional<BlobFile> file = blobs.open(digest);
                if (file.isEmpty()) {
                    return Optional.empty();
                }
                files.add(file.get());
            }
            return Optional.of(new BaseFiles(files));
        } finally {
            if (files.size() < digests.size()) {
                new BaseFiles(files).close();
            }
        }
    }

    long sizeBytes() {
        return start(files.size());
    }

    /** The offset of the file at this position. */
    long start(int position) {
        long offset = 0;
        for (BlobFile file : files.subList(0, position)) {
            offset += file.sizeBytes();
        }
        return offset;
    }

    /** As {@link BlockBuffers#read}. Fails unless the range is inside one file. */
    ByteBuffer read(long offset, int length, ByteBuffer into) throws IOException {
        long inFile = offset;
        for (BlobFile file : files) {
            if (inFile >= 0 && inFile <= file.sizeBytes() - length) {
                return BlockBuffers.read(file, inFile, length, into);
            }
            inFile -= file.sizeBytes();
        }
        throw new IOException("the delta is invalid: a block spans two files of the base");
    }

    @Override
    public void close() throws IOException {
        IOException failure = null;
        for (BlobFile file : files) {
            try {
                file.close();
            } catch (IOException e) {
                failure = e;
            }
        }
        if (failure != null) {
            throw failure;
        }
    }
}
