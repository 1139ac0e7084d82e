package ringpull.bench;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;
import ringpull.cluster.ring.Change;
import ringpull.cluster.ring.Delta;
import ringpull.cluster.ring.GossipMessage;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.Membership.Status;
import ringpull.cluster.ring.MessageBody;
import ringpull.cluster.ring.Ring;
import ringpull.cluster.ring.RingEvent;
import ringpull.cluster.ring.RingLimits;
import ringpull.cluster.ring.Rumor;
import ringpull.core.blob.Digest;

/** Measures the speed and memory use of holder lookups on a node that knows many members with many blobs. */
final class HoldersBench {
    private static final int HOLDERS_PER_BLOB = 10;
    private static final int LOOKUPS = 2_000_000;
    private static final int ROUNDS = 5;

    /** Layers are smaller than 2 GiB. One blob in {@link #SHARDS} is a model shard of up to 10 GiB. */
    private static final long LAYER_BYTES = 2L << 30;

    private static final int SHARDS = 20;

    private final int members;
    private final long postings;
    private final long blobs;
    private final SplittableRandom random = new SplittableRandom(1);
    private final Ring ring;
    private long clock;

    HoldersBench(Run run) throws IOException {
        members = (int) run.number("--members", 10_000);
        postings = run.number("--postings", 5_000_000);
        blobs = Math.max(1, postings / HOLDERS_PER_BLOB);
        ring = new Ring("bench", member(0), List.of(), RandomGenerator.of("L64X128MixRandom"));
    }

    private static Member member(int index) {
        String address = "10." + index / 62_500 + "." + index / 250 % 250 + "." + (1 + index % 250);
        MemberId id = new MemberId(String.format("%032x", 0xabc000L + index));
        return new Member(
                id,
                1_000,
                "node" + index,
                List.of(address),
                7746,
                7747,
                "rack" + index / 32,
                "",
                List.of("tcp", "v=0.9.0"));
    }

    String measure() {
        double before = heapMib();
        for (int i = 1; i <= members; i++) {
            addMember(i);
        }
        double mib = heapMib() - before;
        long known = ring.members().stream().mapToLong(state -> state.blobs()).sum();
        Bench.print(
                "%d members hold %d times one of %d blobs: %.0f MiB, %.1f bytes a posting",
                ring.members().size() - 1, known, blobs, mib, mib * (1 << 20) / Math.max(1, known));
        double best = 0;
        long[] nanos = {};
        for (int round = 0; round <= ROUNDS; round++) {
            best = Math.max(best, LOOKUPS / seconds());
            nanos = sample();
        }
        Arrays.sort(nanos);
        double p50 = nanos[nanos.length / 2] / 1e3;
        double p99 = nanos[(int) (nanos.length * 0.99)] / 1e3;
        Bench.print("%.0f look-ups/s on one core, p50 %.2f us, p99 %.2f us", best, p50, p99);
        return Bench.format(
                "{\"members\":%d,\"postings\":%d,\"lookups_per_s\":%.0f,\"p50_us\":%.3f,\"p99_us\":%.3f,\"memory_mib\":%.0f}",
                members, known, best, p50, p99, mib);
    }

    /** Adds a member, which sends its inventory in pages. */
    private void addMember(int index) {
        Rumor rumor = new Rumor(member(index), 0, Status.ALIVE);
        long count = postings * index / members - postings * (index - 1) / members;
        long version = 0;
        do {
            List<Change> page = new ArrayList<>();
            while (page.size() < Math.min(count, RingLimits.CHANGES_PER_MESSAGE) && version < count) {
                version++;
                long blob = blob(index, version);
                page.add(new Change(version, digest(blob), size(blob)));
            }
            long from = version - page.size();
            List<Delta> deltas = page.isEmpty()
                    ? List.of()
                    : List.of(new Delta(rumor.member().id(), 1_000, from, version, page));
            GossipMessage message = new GossipMessage("bench", 1, 0, rumor, List.of(), deltas, new MessageBody.Ping());
            ring.handle(new RingEvent.Asked(index, message), clock += 1_000);
        } while (version < count);
    }

    /** Returns a member's blob with this number. Every blob has about ten holders, spread over the members. */
    private long blob(int member, long number) {
        long first = postings * (member - 1) / members;
        return (first + number) * 0x9E3779B1L % blobs;
    }

    private static long size(long blob) {
        long random = blob * 0x9E3779B1L;
        return blob % SHARDS == 0 ? LAYER_BYTES + random % (4 * LAYER_BYTES) : 1 + random % LAYER_BYTES;
    }

    private static Digest digest(long number) {
        SplittableRandom bytes = new SplittableRandom(number);
        ByteBuffer buffer = ByteBuffer.allocate(Digest.SIZE_BYTES);
        while (buffer.hasRemaining()) {
            buffer.putLong(bytes.nextLong());
        }
        return Digest.ofBytes(buffer.array());
    }

    private double seconds() {
        Digest[] digests = digests(LOOKUPS / 10);
        long found = 0;
        long start = System.nanoTime();
        for (int i = 0; i < LOOKUPS; i++) {
            found += ring.holders(digests[i % digests.length]).size();
        }
        double elapsed = Measure.secondsSince(start);
        if (found < LOOKUPS) {
            throw new IllegalStateException("blobs without holders: " + found + " of " + LOOKUPS);
        }
        return elapsed;
    }

    private long[] sample() {
        Digest[] digests = digests(LOOKUPS / 10);
        long[] nanos = new long[digests.length];
        for (int i = 0; i < digests.length; i++) {
            long start = System.nanoTime();
            ring.holders(digests[i]);
            nanos[i] = System.nanoTime() - start;
        }
        return nanos;
    }

    private Digest[] digests(int count) {
        Digest[] digests = new Digest[count];
        Arrays.setAll(digests, i -> digest(random.nextLong(blobs)));
        return digests;
    }

    private static double heapMib() {
        System.gc();
        Runtime runtime = Runtime.getRuntime();
        return (runtime.totalMemory() - runtime.freeMemory()) / (double) (1 << 20);
    }
}
