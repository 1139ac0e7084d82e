package ringpull.transport.rdma;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Optional;

/**
 * An event from the RDMA connection manager.
 *
 * @param type a value of {@code rdma_cm_event_type}
 * @param id the native handle of the connection
 * @param status 0, or an error code from the kernel or the fabric
 * @param privateData the private data sent by the other end, possibly padded with zeros
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
record CmEvent(int type, long id, int status, byte[] privateData) {
    static final int ADDRESS_RESOLVED = 0;
    static final int ROUTE_RESOLVED = 2;
    static final int CONNECT_REQUEST = 4;
    static final int REJECTED = 8;
    static final int ESTABLISHED = 9;
    static final int DISCONNECTED = 10;
    static final int DEVICE_REMOVAL = 11;
    static final int ADDRESS_CHANGE = 14;
    static final int TIMEWAIT_EXIT = 15;

    /** The status {@code -ETIMEDOUT}. */
    static final int TIMED_OUT = -110;

    private static final String[] NAMES = {
        "address resolved", "no such address", "route resolved", "no route", "connection requested",
                "connection answered",
        "connection failed", "unreachable", "rejected", "established", "disconnected", "device removed",
        "multicast joined", "multicast failed", "address changed", "time-wait over"
    };

    /** Reads the events of one channel. Used by one thread. */
    static final class Reader {
        private final long channel;
        private final ByteBuffer buffer =
                ByteBuffer.allocateDirect(Native.eventBytes()).order(ByteOrder.nativeOrder());
        private final long address = SlotMemory.address(buffer);

        /**
         * @param channel the channel's native handle
         */
        Reader(long channel) {
            this.channel = channel;
        }

        /** Waits for the next event. Returns empty on a timeout or a wake-up. */
        Optional<CmEvent> next(int millis) throws IOException {
            if (!Native.nextEvent(channel, millis, address)) {
                return Optional.empty();
            }
            byte[] data = new byte[buffer.getInt(32)];
            buffer.get(36, data);
            return Optional.of(new CmEvent(buffer.getInt(16), buffer.getLong(8), buffer.getInt(20), data));
        }
    }

    /** Whether this event ends the connection. */
    boolean ends() {
        return switch (type) {
            case DISCONNECTED, DEVICE_REMOVAL, ADDRESS_CHANGE, TIMEWAIT_EXIT -> true;
            default -> false;
        };
    }

    @Override
    public String toString() {
        String name = type >= 0 && type < NAMES.length ? NAMES[type] : "event " + type;
        return status == 0 ? name : name + " (" + status + ")";
    }
}
