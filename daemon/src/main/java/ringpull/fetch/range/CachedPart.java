package ringpull.fetch.range;

import java.nio.ByteBuffer;
import java.util.List;
import ringpull.core.limits.MemoryBudget;

/**
 * A part of a blob in memory, which may be sent to one client: it was verified, came from an authenticated origin, or will be verified by
 * the client. Closing it returns the memory to the client's budget.
 *
 * @param sizeBytes of the whole blob
 * @param bytes in the blob's order
 */
public record CachedPart(long sizeBytes, List<ByteBuffer> bytes, MemoryBudget.Reservation memory)
        implements AutoCloseable {
    @Override
    public void close() {
        memory.close();
    }
}
