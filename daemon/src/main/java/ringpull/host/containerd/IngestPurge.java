package ringpull.host.containerd;

import java.io.FileInputStream;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import ringpull.core.blob.Digest;

/**
 * Discards containerd's ingests of one blob if their content is wrong. They are compared with a reference file that is
 * hashed in the same pass, so the caller need not be trusted. Requires root. Thread-safe; calls run one at a time.
 */
public final class IngestPurge {
    /** Maximum number of ingests (unfinished downloads) to compare. A containerd namespace has one per blob. */
    private static final int INGESTS_MAX = 64;

    private static final int STEP_BYTES = 256 << 10;

    private final Path socket;
    private final Path root;

    /**
     * @param socket containerd's socket
     * @param root containerd's root directory
     */
    public IngestPurge(Path socket, Path root) {
        this.socket = socket;
        this.root = root;
    }

    /** The unverified reference file. */
    public interface Bytes {
        /** Fills the buffer with the bytes at this offset, up to the end of the file. */
        void read(ByteBuffer direct, long offset) throws IOException;
    }

    /** The comparison of one ingest. It stops at the first difference, or at the ingest's end. */
    private static final class Compared {
        private final ContentClient.Ingest ingest;
        private final InputStream bytes;
        private boolean differs;
        private boolean seen;

        Compared(ContentClient.Ingest ingest, InputStream bytes) {
            this.ingest = ingest;
            this.bytes = bytes;
        }

        void next(byte[] right, int length) throws IOException {
            if (differs || seen) {
                return;
            }
            byte[] its = bytes.readNBytes(length);
            differs = !Arrays.equals(its, 0, its.length, right, 0, its.length);
            seen = its.length < length;
        }

        /** Called at the end of the blob. An ingest that is longer differs. */
        void end() throws IOException {
            differs |= !seen && bytes.read() >= 0;
        }
    }

    /**
     * Compares the ingests with the file, and discards those that differ.
     *
     * @return the number of discarded ingests
     * @throws IllegalArgumentException if the blob has ingests, and the file does not match the digest
     * @throws IOException if containerd or a file cannot be read
     */
    public synchronized int run(Digest digest, Bytes file) throws IOException {
        List<Compared> all = new ArrayList<>();
        try (ContentClient containerd = ContentClient.open(socket)) {
            open(containerd, digest, all);
            if (all.isEmpty()) {
                return 0;
            }
            if (!hashOf(file, all).equals(digest)) {
                throw new IllegalArgumentException("the file is not " + digest);
            }
            int gone = 0;
            for (Compared each : all) {
                if (each.differs && containerd.abort(each.ingest.namespace(), each.ingest.ref())) {
                    gone++;
                }
            }
            return gone;
        } finally {
            for (Compared each : all) {
                each.bytes.close();
            }
        }
    }

    private void open(ContentClient containerd, Digest digest, List<Compared> to) throws IOException {
        IngestFiles files = IngestFiles.under(root);
        for (String namespace : containerd.namespaces()) {
            for (ContentClient.Ingest ingest : containerd.ingests(namespace)) {
                Optional<Path> data = files.data(ingest);
                if (ingest.digest().equals(Optional.of(digest)) && data.isPresent() && to.size() < INGESTS_MAX) {
                    try {
                        to.add(new Compared(
                                ingest, new FileInputStream(data.get().toFile())));
                    } catch (FileNotFoundException e) {
                        // The ingest has just finished.
                    }
                }
            }
        }
    }

    private static Digest hashOf(Bytes file, List<Compared> all) throws IOException {
        MessageDigest hash = Digest.hasher();
        ByteBuffer step = ByteBuffer.allocateDirect(STEP_BYTES);
        byte[] right = new byte[STEP_BYTES];
        for (long offset = 0; ; offset += step.limit()) {
            file.read(step.clear(), offset);
            int length = step.flip().limit();
            if (length == 0) {
                break;
            }
            step.get(right, 0, length);
            hash.update(right, 0, length);
            for (Compared each : all) {
                each.next(right, length);
            }
        }
        for (Compared each : all) {
            each.end();
        }
        return Digest.ofBytes(hash.digest());
    }
}
