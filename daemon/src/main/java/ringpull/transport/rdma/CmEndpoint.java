package ringpull.transport.rdma;

import com.google.common.math.LongMath;
import com.ibm.disni.verbs.RdmaCm;
import com.ibm.disni.verbs.RdmaCmId;
import com.ibm.disni.verbs.RdmaEventChannel;
import com.ibm.disni.verbs.impl.NatObject;
import java.io.IOException;
import java.math.RoundingMode;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Optional;

/**
 * An RDMA connection manager (CM) id with its own event channel. Used by one thread.
 *
 * <p>Replaces DiSNI's endpoint classes, which wait without a timeout and lose errors.
 */
final class CmEndpoint implements AutoCloseable {
    private static final int RETRIES = 7;

    /** An ACK timeout is this time, multiplied by a power of two. */
    private static final long ACK_UNIT_NANOS = 4_096;

    private final Closing closing = new Closing();
    private final RdmaEventChannel channel;
    private final RdmaCmId id;
    private final CmEvent.Reader events;

    CmEndpoint() throws IOException {
        try {
            channel = RdmaEventChannel.createEventChannel();
            closing.add("event channel", channel::destroyEventChannel);
            id = channel.createId(RdmaCm.RDMA_PS_TCP);
            closing.add("connection", id::destroyId);
            events = new CmEvent.Reader(number(channel));
        } catch (IOException | RuntimeException e) {
            closing.close();
            throw e;
        }
    }

    /** The other end rejected the connection. */
    static final class Rejected extends IOException {
        private static final long serialVersionUID = 1;

        private final Optional<Handshake.Rejection> why;

        Rejected(String message, Optional<Handshake.Rejection> why) {
            super(message);
            this.why = why;
        }

        /** Returns the reason, or empty if no server of this protocol version listens at the address. */
        Optional<Handshake.Rejection> why() {
            return why;
        }
    }

    static long number(Object disni) {
        return ((NatObject) disni).getObjId();
    }

    RdmaCmId id() {
        return id;
    }

    long number() {
        return number(id);
    }

    long channelNumber() {
        return number(channel);
    }

    /** Binds a local address, which selects the device. */
    void bind(InetAddress address, int port) throws IOException {
        Native.bind(number(), address.getAddress(), port);
    }

    /** Must precede {@link #listen} or {@link #resolve}. With 0, the host's default applies. */
    void setTrafficClass(int trafficClass) throws IOException {
        if (trafficClass != 0) {
            Native.setTrafficClass(number(), trafficClass);
        }
    }

    /**
     * Lets the device finish its retransmissions within an operation's timeout. By default, it may wait for two seconds before the first
     * one. Must precede {@link #resolve} or {@link #accept}.
     */
    void retransmitWithin(Duration operation) throws IOException {
        Native.setAckTimeout(number(), ackExponent(operation));
    }

    /** Returns the exponent of the longest ACK timeout that fits. It is never 0, which would disable the timeout. */
    static int ackExponent(Duration operation) {
        long units = operation.toNanos() / (1 + RETRIES) / ACK_UNIT_NANOS;
        return LongMath.log2(Math.max(2, units), RoundingMode.FLOOR);
    }

    void listen(int backlog) throws IOException {
        id.listen(backlog);
    }

    int localPort() throws IOException {
        return Native.localPort(number());
    }

    /** Resolves the remote address and the route to it from a local address. */
    void resolve(InetAddress from, InetSocketAddress to, Deadline deadline) throws IOException {
        byte[] target = to.getAddress().getAddress();
        // The kernel may notice a new neighbour only when this timeout ends, so leave time for the other steps.
        Native.resolveAddress(number(), from.getAddress(), target, to.getPort(), deadline.millis() / 2 + 1);
        expect(CmEvent.ADDRESS_RESOLVED, deadline);
        id.resolveRoute(deadline.millis());
        expect(CmEvent.ROUTE_RESOLVED, deadline);
    }

    /** Connects, and returns the private data of the acceptance. The queue pair must already exist. */
    byte[] connect(byte[] request, Deadline deadline) throws IOException {
        Native.connect(number(), RETRIES, RETRIES, request);
        return expect(CmEvent.ESTABLISHED, deadline).privateData();
    }

    /** Takes over a connection request that arrived on another event channel. */
    void adopt(long request) throws IOException {
        Native.adopt(number(), request);
    }

    InetAddress remote() throws IOException {
        return InetAddress.getByAddress(Native.remoteAddress(number()));
    }

    void accept(byte[] acceptance, Deadline deadline) throws IOException {
        Native.accept(number(), RETRIES, RETRIES, acceptance);
        expect(CmEvent.ESTABLISHED, deadline);
    }

    private CmEvent expect(int type, Deadline deadline) throws IOException {
        Optional<CmEvent> next = Optional.empty();
        while (next.isEmpty()) {
            int left = deadline.millis();
            if (left == 0) {
                throw new RdmaTimeout("no answer within " + deadline.limit().toMillis() + " ms");
            }
            next = events.next(left);
        }
        CmEvent event = next.get();
        if (event.type() == CmEvent.REJECTED) {
            Optional<Handshake.Rejection> why = Handshake.rejectedFor(event.privateData());
            throw new Rejected(
                    why.map(w -> "connection refused: " + w).orElse("no RDMA server at this address: " + event), why);
        }
        if (event.type() != type) {
            throw event.status() == CmEvent.TIMED_OUT
                    ? new RdmaTimeout(event.toString())
                    : new IOException(event.toString());
        }
        return event;
    }

    /** Waits for the next event on a listening channel. Returns empty on a timeout or a wake-up. */
    Optional<CmEvent> next(int millis) throws IOException {
        return events.next(millis);
    }

    /** Consumes a pending event, if any, and throws if it ends the connection. */
    void refuseEnd() throws IOException {
        Optional<CmEvent> event = events.next(0);
        if (event.isPresent() && event.get().ends()) {
            throw new IOException(event.get().toString());
        }
    }

    /** Notifies the other end of the disconnect. The other end may already be gone. */
    void disconnect() throws IOException {
        id.disconnect();
    }

    /** Returns an action that wakes a thread blocked in {@link #next}. Any thread may run it. */
    Runnable waker() {
        long number = channelNumber();
        return () -> Native.wakeEvents(number);
    }

    @Override
    public void close() {
        closing.close();
    }
}
