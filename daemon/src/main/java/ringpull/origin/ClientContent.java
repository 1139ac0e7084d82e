package ringpull.origin;

import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;

/**
 * Downloads with one client's credentials. An authorization is the value of the client's Authorization header. Blocks; called
 * on virtual threads.
 */
public interface ClientContent {
    /** As {@link Origin#open}. */
    OriginStream open(Repository repository, ContentKind kind, Digest digest, long offsetBytes, String authorization)
            throws OriginException, InterruptedException;

    /** As {@link Origin#openRun}. */
    OriginStream openRun(Repository repository, ContentKind kind, Digest digest, ByteRange run, String authorization)
            throws OriginException, InterruptedException;
}
