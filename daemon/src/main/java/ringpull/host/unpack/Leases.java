package ringpull.host.unpack;

import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import ringpull.core.blob.Digest;
import ringpull.host.containerd.Snapshotter;
import ringpull.host.containerd.Snapshotter.Lease;

/**
 * The unpacker's leases in containerd. That of a pull or an import ends as soon as the image refers to its snapshots, or the pull has
 * failed, so snapshots live no longer than containerd's own. All expire, in case the unpacker never runs again. Thread-safe.
 */
final class Leases {
    private static final String CONFIG = "ringpull/config";
    private static final String KEY = "ringpull/key";
    private static final String PROCESS = "ringpull/process";
    private static final Duration PULL_MAX = Duration.ofHours(2);
    private static final Duration KEEP_MAX = Duration.ofDays(90);

    /** {@code ctr} 1.x stores all layers before it looks for snapshots. */
    private static final Duration SETTLE_MAX = Duration.ofMinutes(10);

    private static final int SETTLING_MAX = 256;

    private final String process = UUID.randomUUID().toString();

    /** The leases of finished images, with their deadlines on the monotonic clock. */
    private final Map<Lease, Long> settling = new ConcurrentHashMap<>();

    private volatile boolean adopted;

    Lease forConfig(Snapshotter containerd, String namespace, Digest config) throws IOException {
        return containerd.lease(namespace, Map.of(CONFIG, config.toString(), PROCESS, process), PULL_MAX);
    }

    Lease forKey(Snapshotter containerd, String namespace, Digest key, Duration lifetime) throws IOException {
        Duration bounded = lifetime.compareTo(KEEP_MAX) < 0 ? lifetime : KEEP_MAX;
        return containerd.lease(namespace, Map.of(KEY, key.toString()), bounded.plus(PULL_MAX));
    }

    /** Called when no more snapshots are added to a lease. One with a key replaces the others with that key. */
    void finish(Snapshotter containerd, Lease lease) throws IOException {
        String key = lease.labels().get(KEY);
        if (key != null) {
            release(containerd, lease.namespace(), Digest.parse(key), lease.id());
        } else if (settling.size() < SETTLING_MAX) {
            settling.put(lease, System.nanoTime() + SETTLE_MAX.toNanos());
        } else {
            containerd.delete(lease);
        }
    }

    /** @param except the ID of a lease that stays */
    void release(Snapshotter containerd, String namespace, Digest key, String except) throws IOException {
        for (Lease lease : containerd.leases(namespace)) {
            if (key.toString().equals(lease.labels().get(KEY)) && !lease.id().equals(except)) {
                containerd.delete(lease);
            }
        }
    }

    boolean hasAdopted() {
        return adopted;
    }

    boolean isIdle() {
        return adopted && settling.isEmpty();
    }

    /** Takes over the leases of earlier processes. Their pulls may still be running. */
    void adopt(Snapshotter containerd) throws IOException {
        for (String namespace : containerd.namespaces()) {
            for (Lease lease : containerd.leases(namespace)) {
                if (config(lease).isPresent() && !process.equals(lease.labels().get(PROCESS))) {
                    finish(containerd, lease);
                }
            }
        }
        adopted = true;
    }

    /** Deletes the leases that are no longer needed. */
    void settle(Snapshotter containerd) throws IOException {
        for (Map.Entry<Lease, Long> entry : Map.copyOf(settling).entrySet()) {
            Lease lease = entry.getKey();
            Digest config = config(lease).orElseThrow();
            // The ingest is checked first, because it turns into the config.
            if (entry.getValue() - System.nanoTime() < 0
                    || (containerd.ingestStart(lease.namespace(), config).isEmpty()
                            && containerd
                                    .refersToSnapshot(lease.namespace(), config)
                                    .orElse(true))) {
                containerd.delete(lease);
                settling.remove(lease);
            }
        }
    }

    private static Optional<Digest> config(Lease lease) {
        return Digest.tryParse(lease.labels().getOrDefault(CONFIG, ""));
    }
}
