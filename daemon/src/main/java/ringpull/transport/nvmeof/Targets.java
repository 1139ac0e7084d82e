package ringpull.transport.nvmeof;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.UUID;
import ringpull.host.helper.HelperRequest;
import ringpull.host.helper.NvmeofEndpoint;

/** Connects to the NVMe targets of other nodes. Calls block, and are made on platform threads. */
interface Targets {
    TargetConnection connect(NvmeofEndpoint endpoint, HelperRequest.Session session, HelperRequest.Key key)
            throws IOException;

    /** A connection to one target. */
    interface TargetConnection extends AutoCloseable {
        /** Opens the namespace with this UUID. */
        Disk open(UUID namespace) throws IOException;

        /** Disconnects. Reads in progress fail. */
        @Override
        void close();
    }

    /** A disk of a target. */
    interface Disk extends AutoCloseable {
        /**
         * Reads with direct I/O, bypassing the page cache. The buffer, offset and length must be block-aligned.
         *
         * @return the number of bytes read, which is less than requested if the disk has been removed
         */
        int read(ByteBuffer direct, long offset) throws IOException;

        /** Must be called only after the last read has finished. */
        @Override
        void close();
    }
}
