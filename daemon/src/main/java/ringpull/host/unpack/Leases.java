package ringpull.host.unpack;

import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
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
    private static final String RENEWER = "ringpull/renewer";
    private static final String TOP = "ringpull/top";
    private static final String PROCESS = "ringpull/process";
    private static final Duration PULL_MAX = Duration.ofHours(2);
    private static final Duration KEEP_MAX = Duration.ofDays(90);

    /** {@code ctr} 1.x stores all layers before it looks for snapshots. */
    private static final Duration SETTLE_MAX = Duration.ofMinutes(10);

    private static final int SETTLING_MAX = 256;
    private static final int KEYS_MAX = 256;

    private final String process = UUID.randomUUID().toString();

    /** The leases of finished images, with their deadlines on the monotonic clock. */
    private final Map<Lease, Long> settling = new ConcurrentHashMap<>();

    private volatile boolean adopted;

    Lease forConfig(Snapshotter containerd, String namespace, Digest config) throws IOException {
        return containerd.lease(namespace, Map.of(CONFIG, config.toString(), PROCESS, process), PULL_MAX);
    }

    /**
     * Replaces the lease of a key. It gets only committed snapshots, so an unpacker that is killed leaves no others under it. It keeps
     * the image's last snapshot from the moment of its commit.
     */
    synchronized Lease forKey(
            Snapshotter containerd,
            String namespace,
            Digest key,
            Duration lifetime,
            Optional<Digest> renewer,
            Instant since,
            ImageCommit image)
            throws IOException {
        List<Lease> others = containerd.leases(namespace).stream()
                .filter(lease -> key(lease).filter(other -> !other.equals(key)).isPresent())
                .toList();
        if (others.size() >= KEYS_MAX) {
            // The images of one command must not displace each other.
            containerd.delete(others.stream()
                    .filter(lease -> isOfPull(lease) && lease.created().isBefore(since))
                    .min(Comparator.comparing(Lease::created))
                    .orElseThrow(() ->
                            new IOException("the unpacker keeps at most " + KEYS_MAX + " images: unpin or rm others")));
        }
        Duration bounded = lifetime.compareTo(KEEP_MAX) < 0 ? lifetime : KEEP_MAX;
        Map<String, String> labels =
                new HashMap<>(Map.of(KEY, key.toString(), TOP, image.last().toString()));
        renewer.ifPresent(daemon -> labels.put(RENEWER, daemon.toString()));
        Lease lease = containerd.lease(namespace, labels, bounded.plus(PULL_MAX));
        containerd.add(lease, image.last().toString());
        Optional<Digest> top = image.top();
        if (top.isPresent()) {
            var _ = containerd.retain(lease, top.get());
        }
        release(containerd, namespace, key, lease.id());
        return lease;
    }

    /** Called when no more snapshots are added to the lease of a config. */
    void finish(Snapshotter containerd, Lease lease) throws IOException {
        if (settling.size() < SETTLING_MAX) {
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

    static Optional<Digest> key(Lease lease) {
        return label(lease, KEY);
    }

    /** Whether this is the lease of a {@code pull --unpack}. */
    static boolean isOfPull(Lease lease) {
        return key(lease).isPresent()
                && label(lease, RENEWER).isEmpty()
                && lease.lifetime()
                                .minus(PULL_MAX)
                                .minus(KeptLease.AFTER_PULL)
                                .abs()
                                .toMinutes()
                        < 5;
    }

    /** Lists the leases of all keys. */
    static List<KeptLease> kept(Snapshotter containerd, String namespace) throws IOException {
        List<KeptLease> kept = new ArrayList<>();
        for (Lease lease : containerd.leases(namespace)) {
            Optional<Digest> top = label(lease, TOP);
            boolean isComplete = top.isPresent() && containerd.exists(namespace, top.get());
            key(lease).ifPresent(key -> kept.add(new KeptLease(key, label(lease, RENEWER), isComplete)));
        }
        return kept;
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
            if (entry.getValue() - System.nanoTime() < 0 || hasServed(containerd, lease)) {
                containerd.delete(lease);
                settling.remove(lease);
            }
        }
    }

    private static boolean hasServed(Snapshotter containerd, Lease lease) throws IOException {
        Digest config = config(lease).orElseThrow();
        if (containerd.ingestStart(lease.namespace(), config).isPresent()) {
            return false;
        }
        Optional<Boolean> refers = containerd.refersToSnapshot(lease.namespace(), config);
        if (refers.isPresent()) {
            return refers.get();
        }
        // The pull has failed, or containerd is committing the config: until that is synced, it reports neither.
        containerd.awaitChanges(lease);
        return containerd.refersToSnapshot(lease.namespace(), config).orElse(true);
    }

    private static Optional<Digest> config(Lease lease) {
        return label(lease, CONFIG);
    }

    private static Optional<Digest> label(Lease lease, String name) {
        return Digest.tryParse(lease.labels().getOrDefault(name, ""));
    }
}
