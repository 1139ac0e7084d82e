package ringpull.transport.rdma;

import com.ibm.disni.verbs.IbvMr;
import com.ibm.disni.verbs.IbvPd;
import com.ibm.disni.verbs.RdmaVerbs;
import com.ibm.disni.verbs.impl.NatObject;
import java.io.IOException;
import java.net.InetAddress;

/**
 * A local address on an RDMA device, with the receive memory registered on that device. Only the local device may write
 * to that memory; peers may not. This is impossible over iWARP, where {@link ReceiveKeys} registers a slot for each
 * READ instead. Thread-safe.
 */
final class Rail implements AutoCloseable {
    /**
     * {@code IBV_ACCESS_RELAXED_ORDERING}, which is ignored where it is not supported. It is safe here because data is used
     * only after its completion, and nothing polls the memory itself.
     */
    private static final int RELAXED_ORDERING = 1 << 20;

    private final int trafficClass;
    private final CmEndpoint anchor;
    private final Closing closing = new Closing();
    private final IbvPd domain;
    private final DevicePort port;
    private final int key;

    /**
     * @throws IOException if no device has this address, or the memory cannot be pinned
     */
    Rail(InetAddress address, int trafficClass, SlotMemory receiveSlots) throws IOException {
        this.trafficClass = trafficClass;
        try {
            // This endpoint keeps the device open while there are no connections.
            anchor = new CmEndpoint();
            closing.step("anchor", anchor::close);
            anchor.bind(address, 0);
            domain = domain(anchor, closing);
            port = DevicePort.of(anchor);
            // With several rails, the first one determines the NUMA node, because registered memory cannot move.
            boolean _ = Native.near(anchor.number(), receiveSlots.address(), receiveSlots.bytes());
            int[] keys = new int[2];
            if (!port.iwarp()) {
                long registration = register(
                        domain, receiveSlots.address(), receiveSlots.bytes(), IbvMr.IBV_ACCESS_LOCAL_WRITE, keys);
                closing.step("landing memory", () -> Native.deregister(registration));
            }
            key = keys[0];
        } catch (IOException | RuntimeException e) {
            closing.close();
            throw e;
        }
    }

    /** Allocates a protection domain on the device that an endpoint is bound to. */
    static IbvPd domain(CmEndpoint endpoint, Closing closing) throws IOException {
        IbvPd made = endpoint.id().getVerbs().allocPd();
        RdmaVerbs verbs = RdmaVerbs.open();
        closing.add("protection domain", () -> verbs.deallocPd(made));
        return made;
    }

    static long register(IbvPd domain, long address, long bytes, int access, int[] keys) throws IOException {
        try {
            return Native.register(((NatObject) domain).getObjId(), address, bytes, access | RELAXED_ORDERING, keys);
        } catch (IOException e) {
            throw new IOException(
                    e.getMessage() + " (" + (bytes >> 20)
                            + " MiB; is the limit of locked memory, LimitMEMLOCK= in the unit, high enough?)",
                    e);
        }
    }

    int trafficClass() {
        return trafficClass;
    }

    /** Whether the address has lost its device since the last call, as when a driver is reloaded. Not thread-safe. */
    boolean isRemoved() {
        try {
            anchor.refuseEnd();
            return false;
        } catch (IOException e) {
            return true;
        }
    }

    IbvPd domain() {
        return domain;
    }

    /** Returns the port's attributes at the time when this rail was created. */
    DevicePort port() {
        return port;
    }

    /** Returns the local key of the receive memory. Not valid over iWARP. */
    int key() {
        return key;
    }

    /** Must be called only when no connection uses this rail any more. */
    @Override
    public void close() {
        closing.close();
    }
}
