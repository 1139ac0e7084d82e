package ringpull.core.blob;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import ringpull.core.hash.Sha256;

/**
 * Gathers whole chunks from all reads, and hashes them side by side, because one SHA-256 computation leaves most of a core idle.
 * A thread that needs a result hashes the chunks of others
 * along with its own. It waits briefly for the lanes to fill, and only while some read is about to add more. Thread-safe.
 */
public final class HashLanes {
    /** With this wait for each lane, all lanes fill from about 4 Gbit/s on. */
    private static final Duration WAIT_PER_LANE = Duration.ofMillis(2);

    private static final ThreadLocal<ByteBuffer> VALUES =
            ThreadLocal.withInitial(() -> ByteBuffer.allocateDirect(LadderVerification.LANES * Sha256.VALUE_BYTES));

    private final int width;
    private final long waitNanos;
    private final Pass pass;
    private final Deque<Lane> queue = new ArrayDeque<>();
    private int feeders;

    /** One call of {@link Sha256#compressEach}. */
    public interface Pass {
        void compressEach(ByteBuffer values, List<ByteBuffer> data, int blocks);
    }

    /** Creates up to {@link LadderVerification#LANES} lanes. */
    public HashLanes(int width, Duration wait, Pass pass) {
        this.width = width;
        this.waitNanos = wait.toNanos();
        this.pass = pass;
    }

    /** Returns the lanes that all downloads of this process share. */
    public static HashLanes shared() {
        return Shared.LANES;
    }

    private static final class Shared {
        static final Sha256 HASHER = Sha256.fastest();
        static final HashLanes LANES =
                new HashLanes(HASHER.lanes(), WAIT_PER_LANE.multipliedBy(HASHER.lanes()), HASHER::compressEach);
    }

    public int width() {
        return width;
    }

    /** Changes the number of reads that are about to add chunks. */
    public synchronized void addFeeders(int count) {
        feeders += count;
        if (feeders == 0) {
            notifyAll();
        }
    }

    /**
     * Queues a whole chunk in a direct buffer, without blocking. Neither the chain nor the buffer may change until
     * {@link Lane#await} or {@link Lane#cancel} has returned.
     */
    public synchronized Lane add(Chain chain, ByteBuffer chunk) {
        Lane lane = new Lane(chain, chunk);
        queue.addLast(lane);
        if (queue.size() == width) {
            notifyAll();
        }
        return lane;
    }

    /** One chunk on its way into one chain. */
    public final class Lane {
        private final Chain chain;
        private final ByteBuffer chunk;
        private final long dueNanos = System.nanoTime() + waitNanos;
        private final CompletableFuture<Boolean> isHashed = new CompletableFuture<>();
        private boolean isTaken;

        private Lane(Chain chain, ByteBuffer chunk) {
            this.chain = chain;
            this.chunk = chunk;
        }

        /** Returns when the chunk is hashed. Call it on a platform thread. */
        public void await() throws InterruptedException {
            List<Lane> group = gather(this);
            if (!group.isEmpty()) {
                hash(group);
            }
            if (!isHashed.join()) {
                throw new IllegalStateException("the chunk was not hashed");
            }
        }

        /** Returns when no thread reads the buffer any more. */
        public void cancel() {
            synchronized (HashLanes.this) {
                if (queue.remove(this)) {
                    isTaken = true;
                    isHashed.complete(false);
                }
            }
            var _ = isHashed.join();
        }
    }

    /** Takes this lane and the oldest others, or nothing if another thread takes it first. */
    private synchronized List<Lane> gather(Lane own) throws InterruptedException {
        while (!own.isTaken && queue.size() < width && feeders > 0 && own.dueNanos - System.nanoTime() > 0) {
            TimeUnit.NANOSECONDS.timedWait(this, own.dueNanos - System.nanoTime());
        }
        List<Lane> group = new ArrayList<>();
        if (!own.isTaken) {
            queue.remove(own);
            group.add(own);
            while (group.size() < width && !queue.isEmpty()) {
                group.add(queue.removeFirst());
            }
            group.forEach(lane -> lane.isTaken = true);
            notifyAll();
        }
        return group;
    }

    private void hash(List<Lane> group) {
        boolean isDone = false;
        try {
            ByteBuffer states = VALUES.get().clear();
            group.forEach(lane -> states.put(lane.chain.value()));
            pass.compressEach(
                    states.flip(),
                    group.stream().map(lane -> lane.chunk).toList(),
                    Chunk.SIZE_BYTES / Sha256.BLOCK_BYTES);
            for (int i = 0; i < group.size(); i++) {
                group.get(i).chain.skipChunk(states, i * Sha256.VALUE_BYTES);
            }
            isDone = true;
        } finally {
            for (Lane lane : group) {
                lane.isHashed.complete(isDone);
            }
        }
    }
}
