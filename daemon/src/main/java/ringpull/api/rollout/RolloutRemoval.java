package ringpull.api.rollout;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.stream.Stream;
import ringpull.api.admin.NodeAdmin;
import ringpull.catalog.name.Holdings;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.jobs.unpack.KeptImages;
import ringpull.store.NamedContent;
import ringpull.v1.ListEntry;

/** Stops the rollouts of names that {@code rm} removes, so that nothing brings them back, and releases their snapshots. Thread-safe. */
public final class RolloutRemoval implements NodeAdmin.Listener {
    /** The relays of the commands that run on this node. */
    final Set<Relay> relays = ConcurrentHashMap.newKeySet();

    private final NodeTasks tasks;
    private final KeptImages unpacked;
    private final Function<Digest, Optional<Thread>> cancelDownload;
    private final Timeouts timeouts;

    /** @param cancelDownload stops a blob's download if nobody waits for it, and returns its thread */
    public RolloutRemoval(
            NodeTasks tasks,
            KeptImages unpacked,
            Function<Digest, Optional<Thread>> cancelDownload,
            Timeouts timeouts) {
        this.tasks = tasks;
        this.unpacked = unpacked;
        this.cancelDownload = cancelDownload;
        this.timeouts = timeouts;
    }

    @Override
    public ListEntry.Builder listed(ListEntry.Builder row) {
        return unpacked.describe(row);
    }

    @Override
    public void unpinned(NamedContent version) {
        unpacked.release(version);
    }

    @Override
    public void removing(Stream<Holdings.Entry> removed) {
        Map<String, NamedContent> versions = new HashMap<>();
        Set<Digest> missing = new HashSet<>();
        removed.forEach(entry -> {
            versions.put(entry.content().id(), entry.content().header());
            entry.missing().forEach(part -> missing.add(part.digest()));
        });
        List<Thread> workers = new ArrayList<>(tasks.cancel(versions.keySet()));
        relays.forEach(relay -> workers.addAll(relay.cancel(versions.keySet())));
        await(workers);
        versions.values().forEach(unpacked::release);
        // A download outlives the task that has started it.
        await(missing.stream()
                .flatMap(blob -> cancelDownload.apply(blob).stream())
                .toList());
    }

    /** If a thread takes longer, its blobs are still in use, and the removal reports that. */
    private void await(List<Thread> threads) {
        long endNanos = System.nanoTime() + timeouts.nanos(Wait.ROLLOUT_CANCEL);
        try {
            for (Thread thread : threads) {
                var _ = thread.join(Duration.ofNanos(endNanos - System.nanoTime()));
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
