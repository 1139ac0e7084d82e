package ringpull.origin.bucket;

import java.io.IOException;
import java.util.List;
import ringpull.core.blob.Reference;

/** One caller's credentials and connections for one provider. Its objects can sign their URLs until it is closed. Thread-safe. */
public interface BucketSession extends AutoCloseable {
    /** The store does not accept the credentials. */
    final class Refused extends IOException {
        public Refused(IOException cause) {
            super(cause.getMessage(), cause);
        }
    }

    /**
     * Returns one object, or all below a folder.
     *
     * @throws java.io.FileNotFoundException if there is none
     * @throws IllegalArgumentException if the name is malformed
     */
    List<BucketObject> list(Reference.Bucket name) throws IOException, InterruptedException;

    @Override
    void close();
}
