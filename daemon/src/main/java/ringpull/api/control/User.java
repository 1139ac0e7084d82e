package ringpull.api.control;

import io.grpc.Attributes;
import io.grpc.ServerServiceDefinition;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import ringpull.catalog.image.ImageFailed;
import ringpull.core.blob.Reason;
import ringpull.core.limits.ClientShare;
import ringpull.core.metrics.PublicProblem;
import ringpull.store.UserShare;

/** One UID in the role for ordinary users, with the limits that all its connections share. Thread-safe. */
final class User {
    static final Attributes.Key<User> OF_CONNECTION = Attributes.Key.create("user");

    /** A job may run one command for each core. */
    static final int CONNECTIONS_MAX = 256;

    static final int CALLS_MAX = 512;

    /** Limit of the files and layers of all names that the user's commands have resolved. The daemon keeps them in memory. */
    private static final int GRANTED_MAX = 1 << 17;

    final Semaphore connections = new Semaphore(CONNECTIONS_MAX);
    final Semaphore calls = new Semaphore(CALLS_MAX);

    /** The size of the largest reply of each open call, in total. A reply stays in memory until the client reads it. */
    final AtomicLong replyBytes = new AtomicLong();

    final Set<Granted> granted = ConcurrentHashMap.newKeySet();

    /** Has queues of its own, so this user's pulls delay no other's. */
    final ServerServiceDefinition service;

    final ClientShare share;
    final UserShare store;
    final Supplier<List<PublicProblem>> problems;

    User(ServerServiceDefinition service, ClientShare share, UserShare store, Supplier<List<PublicProblem>> problems) {
        this.service = service;
        this.share = share;
        this.store = store;
        this.problems = problems;
    }

    /** Fails if the daemon must not remember another name for this user. */
    void checkGranted() throws ImageFailed {
        if (granted.stream().mapToLong(Granted::size).sum() >= GRANTED_MAX) {
            throw new ImageFailed(
                    Reason.OVERLOADED,
                    "your running commands have resolved more than " + GRANTED_MAX
                            + " files and layers: try again when some have ended");
        }
    }
}
