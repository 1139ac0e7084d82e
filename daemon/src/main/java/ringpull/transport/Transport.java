package ringpull.transport;

import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;

/** Reads chunks from other members. Thread-safe. */
public interface Transport extends AutoCloseable {
    /** The name of this transport, such as {@code tcp} or {@code memory}. */
    String name();

    /**
     * Reads a range of a blob from a holder into {@code sink}, and returns when every byte has been written. After
     * any exception, the bytes already written remain in place and form a prefix of the range.
     *
     * @throws TransferException if the range was not read completely; the subclass tells the caller how to proceed
     * @throws InterruptedException if the calling thread was interrupted; {@code sink} is not written to afterwards
     */
    void read(InetSocketAddress holder, Digest blob, ByteRange range, ReadSink sink)
            throws TransferException, InterruptedException;

    /**
     * Whether this holder has left all reads unanswered for about two seconds, so that another source should be asked too. Does
     * not block.
     */
    default boolean isSilent(InetSocketAddress holder) {
        return false;
    }

    /** Reports that bytes read from this holder differed from its stored blob: they were corrupted in transit. */
    default void reportCorruption(InetSocketAddress holder) {}

    /** Returns the holders for which this transport keeps failing, each with the cause. Does not block. */
    default Map<InetSocketAddress, String> faults() {
        return Map.of();
    }

    /** The transports among which this one chooses. */
    default List<Transport> parts() {
        return List.of(this);
    }

    @Override
    void close();
}
