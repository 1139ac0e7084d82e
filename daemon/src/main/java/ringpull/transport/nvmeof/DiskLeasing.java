package ringpull.transport.nvmeof;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.Optional;
import java.util.UUID;
import ringpull.core.blob.Digest;
import ringpull.transport.ChunkSource;
import ringpull.transport.session.Session;

/**
 * The requests that a reader sends to holders over the ring's control channel. Holders are identified by their data
 * addresses. Calls may block. Thread-safe.
 */
public interface DiskLeasing {
    /** Whether this holder announces NVMe-oF. */
    boolean offers(InetSocketAddress holder);

    /** Requests a session. The authentication key is derived from its secret. */
    Session admit(InetSocketAddress holder) throws IOException, InterruptedException;

    /**
     * Requests or renews a lease on a blob.
     *
     * @return empty if the holder does not have the complete blob
     * @throws ChunkSource.Busy if the holder is temporarily unable to export it
     * @throws IOException with a readable message, if the holder refuses or does not respond
     */
    Optional<DiskLease> lease(InetSocketAddress holder, Session session, Digest digest)
            throws IOException, InterruptedException;

    /** Releases a lease, without waiting for the holder's response. */
    void release(InetSocketAddress holder, Session session, UUID namespace);
}
