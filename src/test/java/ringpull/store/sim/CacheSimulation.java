package ringpull.store.sim;

import java.time.Instant;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Stream;
import ringpull.cluster.ring.Keepers;
import ringpull.store.Amount;
import ringpull.store.EvictionOrder;

/** Replays a trace on a ring of stores. A node reads a blob from its store, from other holders, or else from the origin. */
public final class CacheSimulation {
    /** A download reads from this many holders at once, and is a use of the blob for each of them. */
    private static final int HOLDERS_READ_MAX = 12;

    private final Trace trace;
    private final Policy policy;
    private final Random random = new Random(1);

    /** Each node's blobs, the least recently used first. */
    private final List<Map<Integer, Copy>> stores;

    private final long[] usedBytes;
    private final List<BitSet> holders;
    private final BitSet silent = new BitSet();
    private final long[] nodeFingerprints;
    private final long[] blobFingerprints;
    private long originBytes;
    private long localBytes;

    private record Copy(int blob, long freedBytes, Instant lastUse) implements EvictionOrder.Entry {}

    private interface Policy {
        List<Copy> choose(CacheSimulation ring, Trace.Step step, long bytes);
    }

    /** The bytes that the origin sent, and those that clients got from their own node's store, after the warm-up. */
    public record Result(long originBytes, long localBytes) {}

    private CacheSimulation(Trace trace, Policy policy) {
        this.trace = trace;
        this.policy = policy;
        stores = Stream.<Map<Integer, Copy>>generate(LinkedHashMap::new)
                .limit(trace.nodes())
                .toList();
        usedBytes = new long[trace.nodes()];
        holders = Stream.generate(BitSet::new).limit(trace.sizes().size()).toList();
        Random fingerprints = new Random(2);
        nodeFingerprints = fingerprints.longs(trace.nodes()).toArray();
        blobFingerprints = fingerprints.longs(trace.sizes().size()).toArray();
    }

    /** Each node evicts in the daemon's {@link EvictionOrder}. */
    public static Result ringpull(Trace trace) {
        return new CacheSimulation(trace, CacheSimulation::inEvictionOrder).run();
    }

    /** Each node evicts its least recently used blobs. */
    public static Result nodeLru(Trace trace) {
        return new CacheSimulation(trace, CacheSimulation::leastRecentlyUsed).run();
    }

    /** The bytes that the origin sends to one LRU cache of half the ring's size, which all nodes use and which never fails. */
    public static long sharedLruOriginBytes(Trace trace) {
        Lru cache = new Lru(trace.ringBytes() / 2);
        long bytes = 0;
        for (int i = 0; i < trace.steps().size(); i++) {
            Trace.Step step = trace.steps().get(i);
            long sizeBytes = trace.sizes().get(step.blob());
            if (step.kind() == Trace.Kind.REQUEST && !cache.use(step.blob(), sizeBytes) && i >= trace.warmUpSteps()) {
                bytes += sizeBytes;
            }
        }
        return bytes;
    }

    private List<Copy> leastRecentlyUsed(Trace.Step step, long bytes) {
        List<Copy> victims = new ArrayList<>();
        long missingBytes = bytes;
        for (Copy copy : stores.get(step.node()).values()) {
            if (missingBytes <= 0) {
                break;
            }
            victims.add(copy);
            missingBytes -= copy.freedBytes;
        }
        return victims;
    }

    private List<Copy> inEvictionOrder(Trace.Step step, long bytes) {
        var stored = stores.get(step.node()).values();
        return EvictionOrder.choose(
                new Amount(0, bytes),
                stored.stream()
                        .sorted(Comparator.comparing(EvictionOrder.Entry::lastUse))
                        .iterator(),
                stored.stream().mapToLong(EvictionOrder.Entry::freedBytes).sum(),
                step.time(),
                _ -> EvictionOrder.Loss.DOWNLOAD,
                copy -> copies(step.node(), copy.blob));
    }

    private EvictionOrder.Copies copies(int node, int blob) {
        BitSet all = holders.get(blob);
        long ownScore = Keepers.score(blobFingerprints[blob], nodeFingerprints[node]);
        int count = 0;
        boolean isKeeper = true;
        for (int other = all.nextSetBit(0); other >= 0; other = all.nextSetBit(other + 1)) {
            if (other != node && !silent.get(other)) {
                count++;
                isKeeper &= Keepers.score(blobFingerprints[blob], nodeFingerprints[other]) <= ownScore;
            }
        }
        return new EvictionOrder.Copies(trace.nodes() - 1 - silent.cardinality(), count, isKeeper);
    }

    private Result run() {
        trace.steps().subList(0, trace.warmUpSteps()).forEach(this::replay);
        originBytes = 0;
        localBytes = 0;
        trace.steps().subList(trace.warmUpSteps(), trace.steps().size()).forEach(this::replay);
        return new Result(originBytes, localBytes);
    }

    private void replay(Trace.Step step) {
        switch (step.kind()) {
            case REQUEST -> request(step);
            case REPLACED ->
                evict(step.node(), List.copyOf(stores.get(step.node()).values()));
            case SILENT -> silent.set(step.node());
            case BACK -> silent.clear(step.node());
        }
    }

    private void request(Trace.Step step) {
        int node = step.node();
        Copy used = new Copy(step.blob(), trace.sizes().get(step.blob()), step.time());
        if (holders.get(used.blob).get(node)) {
            localBytes += used.freedBytes;
            use(node, used);
            return;
        }
        List<Integer> sources = new ArrayList<>(holders.get(used.blob).stream()
                .filter(holder -> !silent.get(holder))
                .boxed()
                .toList());
        Collections.shuffle(sources, random);
        sources.stream().limit(HOLDERS_READ_MAX).forEach(holder -> use(holder, used));
        originBytes += sources.isEmpty() ? used.freedBytes : 0;
        long missingBytes = usedBytes[node] + used.freedBytes - trace.storeBytes();
        if (missingBytes > 0) {
            evict(node, policy.choose(this, step, missingBytes));
        }
        use(node, used);
        holders.get(used.blob).set(node);
        usedBytes[node] += used.freedBytes;
        if (usedBytes[node] > trace.storeBytes()) {
            throw new IllegalStateException("the policy freed too little space");
        }
    }

    private void use(int node, Copy copy) {
        stores.get(node).remove(copy.blob);
        stores.get(node).put(copy.blob, copy);
    }

    private void evict(int node, List<Copy> victims) {
        for (Copy victim : victims) {
            stores.get(node).remove(victim.blob);
            holders.get(victim.blob).clear(node);
            usedBytes[node] -= victim.freedBytes;
        }
    }
}
