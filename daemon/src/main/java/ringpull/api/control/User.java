package ringpull.api.control;

import io.grpc.Attributes;
import io.grpc.ServerServiceDefinition;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import ringpull.catalog.image.PullFailed;
import ringpull.core.blob.Reason;
import ringpull.core.limits.ClientShare;
import ringpull.core.limits.Pools;
import ringpull.core.metrics.PublicProblem;
import ringpull.store.UserShare;

/** One UID in the role for ordinary users, with the limits that all its connections share. Thread-safe. */
final class User {
    static final Attributes.Key<User> OF_CONNECTION = Attributes.Key.create("user");

    /** A job may run one command for each core. */
    static final int CONNECTIONS_MAX = 256;

    static final int CALLS_MAX = 64 * Pools.SMALL_FILES_AT_ONCE;

    /** Limits of the memory for resolved names, and for replies that the client has not read. All users together get twice as much. */
    private static final long GRANTED_BYTES_MAX = 24 << 20;

    private static final long REPLY_BYTES_MAX = 32 << 20;

    final Semaphore connections = new Semaphore(CONNECTIONS_MAX);
    private final Usage own = new Usage(1);
    private final Usage all;

    /** Has queues of its own, so this user's pulls delay no other's. */
    final ServerServiceDefinition service;

    final ClientShare share;
    final UserShare store;
    final Supplier<List<PublicProblem>> problems;

    /** The calls and the memory of one user, or of all. */
    static final class Usage {
        private final int factor;
        private final Semaphore calls;
        private final AtomicLong replyBytes = new AtomicLong();
        private final Set<Granted> granted = ConcurrentHashMap.newKeySet();

        private Usage(int factor) {
            this.factor = factor;
            calls = new Semaphore(factor * CALLS_MAX);
        }

        static Usage ofAll() {
            return new Usage(2);
        }

        private boolean addReply(long bytes, long callBytes) {
            long totalBytes = replyBytes.addAndGet(bytes);
            return totalBytes == callBytes || totalBytes <= factor * REPLY_BYTES_MAX;
        }

        private boolean isFull() {
            // One long list must not lock out all other users.
            return granted.stream()
                            .mapToLong(names -> Math.min(GRANTED_BYTES_MAX, names.memoryBytes()))
                            .sum()
                    >= factor * GRANTED_BYTES_MAX;
        }
    }

    User(
            Usage all,
            ServerServiceDefinition service,
            ClientShare share,
            UserShare store,
            Supplier<List<PublicProblem>> problems) {
        this.all = all;
        this.service = service;
        this.share = share;
        this.store = store;
        this.problems = problems;
    }

    void connected(Granted granted) {
        own.granted.add(granted);
        all.granted.add(granted);
    }

    void disconnected(Granted granted) {
        own.granted.remove(granted);
        all.granted.remove(granted);
    }

    /** Returns false if too many calls are open. */
    boolean beginCall() {
        if (!own.calls.tryAcquire()) {
            return false;
        }
        boolean isFree = all.calls.tryAcquire();
        if (!isFree) {
            own.calls.release();
        }
        return isFree;
    }

    /**
     * Counts more bytes of a call's replies. Returns false if they exceed a limit, unless no other call has any.
     *
     * @param callBytes all that is counted for this call, including these
     */
    boolean addReply(long bytes, long callBytes) {
        boolean fitsOwn = own.addReply(bytes, callBytes);
        return all.addReply(bytes, callBytes) && fitsOwn;
    }

    void endCall(long callBytes) {
        for (Usage usage : List.of(own, all)) {
            usage.replyBytes.addAndGet(-callBytes);
            usage.calls.release();
        }
    }

    /** Fails if the daemon must not remember another name for this user. */
    void checkGranted() throws PullFailed {
        if (own.isFull() || all.isFull()) {
            throw new PullFailed(
                    Reason.OVERLOADED,
                    "running commands have resolved too many names and files: try again when some have ended");
        }
    }
}
