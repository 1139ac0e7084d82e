package ringpull.transport.rdma;

import java.io.IOException;
import java.util.Optional;

/**
 * The functions that libdisni provides in addition to DiSNI's own. Objects are identified by the handles that DiSNI's
 * {@code getObjId()} returns; a stale handle causes an IOException. The native methods may be called only after
 * {@link #problem} has returned empty.
 */
final class Native {
    /** Flags in the result of {@link #await}. */
    static final int EVENT = 1;

    static final int COMPLETION = 2;

    /** {@code NATIVE_VERSION} in {@code native/disni/jni_ringpull.c}. */
    static final int VERSION = 6;

    private static final Optional<String> PROBLEM = load();

    private Native() {}

    /** Returns why this process cannot use RDMA, or empty if the libraries were loaded. */
    static Optional<String> problem() {
        return PROBLEM;
    }

    private static Optional<String> load() {
        try {
            // Loads from java.library.path, as DiSNI's classes do.
            System.loadLibrary("disni");
            return version() == VERSION
                    ? Optional.empty()
                    : Optional.of("libdisni.so has version " + version() + " and not " + VERSION
                            + ": install the one that was built with this jar");
        } catch (LinkageError e) {
            return Optional.of("libdisni.so cannot be loaded (" + e.getMessage()
                    + "): it needs libibverbs1 and librdmacm1, and is built where their headers are");
        }
    }

    static native int version();

    /** Returns the number of live native objects in this process. */
    static native int handles();

    /** Returns the size of the event record that {@link #nextEvent} writes. */
    static native int eventBytes();

    /** Waits for a connection event and writes it to {@code out}. Returns false on a timeout or a wake-up. */
    static native boolean nextEvent(long eventChannel, int millis, long out) throws IOException;

    /** Waits on both channels. Returns {@link #EVENT} and {@link #COMPLETION} flags, or 0 on a timeout or wake-up. */
    static native int await(long completionChannel, long eventChannel, int millis) throws IOException;

    static native void wakeCompletions(long completionChannel);

    static native void wakeEvents(long eventChannel);

    static native void bind(long id, byte[] ip, int port) throws IOException;

    static native void resolveAddress(long id, byte[] source, byte[] target, int port, int millis) throws IOException;

    static native void setTrafficClass(long id, int trafficClass) throws IOException;

    static native void setAckTimeout(long id, int exponent) throws IOException;

    static native int localPort(long id) throws IOException;

    static native byte[] remoteAddress(long id) throws IOException;

    static native void connect(long id, int retries, int rnrRetries, byte[] data) throws IOException;

    static native void accept(long id, int retries, int rnrRetries, byte[] data) throws IOException;

    static native void reject(long request, byte[] data) throws IOException;

    /** Moves the connection of a request to a newly created id, and to that id's event channel. */
    static native void adopt(long id, long request) throws IOException;

    /** Destroys a connection request that was not adopted. Returns 0, or a negative errno. */
    static native int destroyRequest(long request);

    /**
     * Returns the port's state, active MTU, link layer, rate in Mbit/s, maximum RDMA READs in flight, GID index, GID
     * type, and whether it is iWARP, in this order.
     */
    static native int[] port(long id) throws IOException;

    /** Registers memory of any length, and stores {@code {lkey, rkey}} in {@code keys}. */
    static native long register(long pd, long address, long bytes, int access, int[] keys) throws IOException;

    static native void deregister(long registration) throws IOException;

    /** Maps anonymous memory that does not count against the JVM's limits. Takes no reserved huge pages. */
    static native long map(long bytes) throws IOException;

    /**
     * Places memory on the NUMA node of the device that an id is bound to, as far as that node has space. Returns false
     * if the kernel does not report the node, or cannot set the policy.
     */
    static native boolean near(long id, long address, long bytes);

    static native void unmap(long address, long bytes);
}
