package ringpull.bench;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import ringpull.store.sim.CacheSimulation;
import ringpull.store.sim.Trace;
import ringpull.store.sim.Workload;

/**
 * Simulates a ring with full stores, and measures origin traffic and local cache hits.
 *
 * <p>The nodes evict with the daemon's own class, {@code EvictionOrder}. Each has a store of 200 GB, and starts a Pod
 * every ten minutes. An image has two of 40 base layers, and one to three of its own, with a median of 400 MB.
 * containerd keeps a third of the store's size, and requests only the layers that it lacks. A download reads from up to
 * 12 holders, which counts as a use on each, also with LRU. All blobs have an origin, and announcements arrive at once.
 * The first third of a run fills the stores, and is not counted. The same seed gives the same figures.
 *
 * <ul>
 *   <li>{@code zipf}: run images of a fixed catalogue, with Zipf popularity (exponent 0.9)
 *   <li>{@code rollouts}: belong to 200 services. Half of them are part of a rolling update, and one update in ten is a
 *       rollback
 *   <li>{@code mixed}: run an image that no other Pod uses. One in ten loads one of 100 models of 4 to 32 GB instead,
 *       always from the store
 *   <li>{@code churn}: are those of {@code zipf}. A node is replaced by an empty one after about three days, and a
 *       tenth of the nodes are silent
 * </ul>
 */
final class CacheSim {
    private static final long STORE_BYTES = 200_000_000_000L;
    private static final double TB = 1e12;

    private final int nodes;
    private final long seed;

    CacheSim(Run run) throws IOException {
        nodes = (int) run.number("--nodes", 50);
        seed = run.number("--seed", 1);
        if (nodes < 1) {
            throw new IOException("--nodes takes a number from 1");
        }
    }

    String measure() {
        Bench.print("%d nodes with stores of %d GB; figures in TB", nodes, STORE_BYTES / 1_000_000_000);
        Bench.print(
                "%-9s %9s %8s %12s %14s %11s %12s",
                "workload", "catalogue", "origin", "vs node LRU", "vs shared LRU", "local hits", "vs node LRU");
        List<String> rows = new ArrayList<>();
        for (Workload workload : Workload.values()) {
            rows.add(measure(workload));
        }
        return Bench.format("{\"nodes\":%d,\"seed\":%d,\"rows\":[%s]}", nodes, seed, String.join(",", rows));
    }

    private String measure(Workload workload) {
        Trace trace = workload.trace(nodes, STORE_BYTES, seed);
        CacheSimulation.Result lru = CacheSimulation.nodeLru(trace);
        long shared = CacheSimulation.sharedLruOriginBytes(trace);
        CacheSimulation.Result ours = CacheSimulation.ringpull(trace);
        Bench.print(
                "%-9s %9.1f %8.2f %12.3f %14.3f %11.2f %12.3f",
                workload,
                trace.catalogueBytes() / TB,
                ours.originBytes() / TB,
                (double) ours.originBytes() / lru.originBytes(),
                (double) ours.originBytes() / shared,
                ours.localBytes() / TB,
                (double) ours.localBytes() / lru.localBytes());
        return Bench.format(
                "{\"workload\":\"%s\",\"origin_bytes\":%d,\"origin_bytes_node_lru\":%d,\"origin_bytes_shared_lru\":%d,"
                        + "\"local_hits\":%d,\"local_hits_node_lru\":%d}",
                workload, ours.originBytes(), lru.originBytes(), shared, ours.localBytes(), lru.localBytes());
    }
}
