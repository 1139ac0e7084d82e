package ringpull.swarm;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;
import ringpull.blob.Digest;
import ringpull.ring.MemberId;

/**
 * The reads of chunks from neighbours. Each goes to the neighbour that is least asked, for one of the rarest among a few
 * chunks. What a read that stands still should bring is asked for elsewhere.
 *
 * <p>A neighbour that is busy is left alone for tens of milliseconds only, although most questions after that are in vain,
 * too: a node that asks less often falls behind the others, has less to offer, and stays behind.
 */
final class NeighbourReads {
    private static final int CHUNKS_PER_READ = 8;

    /** Each read costs CPU, so a small mesh reads blobs of so many chunks two at a time. Elsewhere that makes a pull longer. */
    private static final int LONG_BLOB_CHUNKS = 256;

    /** Of the window, what may be in flight from other racks: their link is shared by all here, and may be a slow one. */
    private static final int CROSS_RACK_ONE_IN = 8;

    /** Chunks of which the rarest is read. */
    private static final int SAMPLES = 5;

    private static final long PAUSE_NANOS = 30 * SwarmLimits.MILLIS;
    private static final int PAUSE_DOUBLINGS_MAX = 1;
    private static final long PAUSE_MAX_NANOS = 5 * SwarmLimits.SECONDS;

    private final SwarmContext context;
    private final Digest digest;
    private final ChunkExchange exchange;
    private final Mesh mesh;

    /** Whether a chunk may be read from another rack. */
    private final IntPredicate mayCrossRacks;

    private final ReadWindow window = new ReadWindow();
    private final Map<Long, Read> reads = new LinkedHashMap<>();
    private int chunksInFlight;
    private int crossRackChunksInFlight;
    private int duplicateChunks;
    private long askedAtNanos;

    private static final class Read {
        final long id;
        final Neighbour from;
        final int end;
        final long askedAtNanos;
        int next;
        long progressedAtNanos;
        boolean hasBegun;
        boolean isDuplicated;

        Read(long id, Neighbour from, int first, int end, long nowNanos) {
            this.id = id;
            this.from = from;
            this.next = first;
            this.end = end;
            this.progressedAtNanos = nowNanos;
            this.askedAtNanos = nowNanos;
        }
    }

    NeighbourReads(SwarmContext context, Digest digest, ChunkExchange exchange, IntPredicate mayCrossRacks) {
        this.context = context;
        this.digest = digest;
        this.exchange = exchange;
        this.mesh = exchange.mesh();
        this.mayCrossRacks = mayCrossRacks;
    }

    /** Asks for as much as may be in flight. */
    void readMore() {
        int windowChunks = window.chunks(context.nowNanos());
        while (chunksInFlight < windowChunks) {
            if (!readOne(windowChunks)) {
                return;
            }
        }
    }

    private boolean readOne(int windowChunks) {
        int perNeighbour = Math.max(2, windowChunks / 4);
        int crossRackLeft = Math.max(1, windowChunks / CROSS_RACK_ONE_IN) - crossRackChunksInFlight;
        while (true) {
            Neighbour from = leastAsked(perNeighbour, crossRackLeft > 0);
            if (from == null) {
                return false;
            }
            int chunk = choose(from);
            if (chunk < 0) {
                from.isUninteresting = true;
            } else {
                int ownLeft = perNeighbour - from.chunksInFlight;
                int left = from.crossRack ? Math.min(crossRackLeft, ownLeft) : ownLeft;
                int share = Math.max(windowChunks / 8, mesh.isSmall() && exchange.chunks() >= LONG_BLOB_CHUNKS ? 2 : 1);
                int endMax = chunk + Math.clamp(Math.min(share, left), 1, CHUNKS_PER_READ);
                int end = chunk + 1;
                while (end < endMax && end < exchange.chunks() && isWanted(from, end)) {
                    end++;
                }
                read(from, chunk, end);
                return true;
            }
        }
    }

    /** From a random one on, so that not all nodes ask the same; null if all have enough to do, or nothing of use. */
    private @Nullable Neighbour leastAsked(int chunksMax, boolean mayBeCrossRack) {
        List<Neighbour> neighbours = mesh.neighbours();
        Neighbour best = null;
        int at = neighbours.isEmpty() ? 0 : context.random().nextInt(neighbours.size());
        for (int i = 0; i < neighbours.size() && (best == null || best.chunksInFlight > 0); i++) {
            Neighbour neighbour = neighbours.get(at);
            at = at + 1 == neighbours.size() ? 0 : at + 1;
            if (!neighbour.isUninteresting
                    && (mayBeCrossRack || !neighbour.crossRack)
                    && neighbour.chunksInFlight < (best == null ? chunksMax : best.chunksInFlight)
                    && context.nowNanos() >= neighbour.pausedUntilNanos
                    && !hasEnoughReads(neighbour)) {
                best = neighbour;
            }
        }
        return best;
    }

    /**
     * While its own blob arrives, a member serves each reader only a few reads at a time, of all blobs together. One that has the whole
     * blob would serve more, but then all would read the same chunks from it, and none from each other. Among many neighbours
     * reads spread by themselves.
     */
    private boolean hasEnoughReads(Neighbour neighbour) {
        return mesh.isSmall()
                && context.readsFrom(neighbour.id) >= Uploads.READS_PER_READER
                && (!neighbour.has.full() || !mesh.isComplete());
    }

    /** When it last began a read. */
    long askedAtNanos() {
        return askedAtNanos;
    }

    private boolean isWanted(Neighbour from, int chunk) {
        return from.has.get(chunk)
                && !exchange.hereOrComing().get(chunk)
                && (!from.crossRack || mayCrossRacks.test(chunk));
    }

    /** One of the rarest chunks among a few that this neighbour has and we lack; -1 if there is none. */
    private int choose(Neighbour from) {
        if (from.crossRack) {
            for (int chunk = next(from, 0); chunk >= 0; chunk = next(from, chunk + 1)) {
                if (mayCrossRacks.test(chunk)) {
                    return chunk;
                }
            }
            return -1;
        }
        int best = -1;
        for (int i = 0; i < SAMPLES; i++) {
            int chunk = next(from, context.random().nextInt(exchange.chunks()));
            if (chunk < 0) {
                chunk = next(from, 0);
            }
            if (chunk < 0) {
                return -1;
            }
            if (best < 0 || mesh.copies(chunk) < mesh.copies(best)) {
                best = chunk;
            }
        }
        return best;
    }

    private int next(Neighbour from, int chunk) {
        return from.has.nextWithout(exchange.hereOrComing(), chunk);
    }

    private Read read(Neighbour from, int first, int end) {
        Read read = new Read(context.random().nextLong(), from, first, end, context.nowNanos());
        reads.put(read.id, read);
        context.readBegan(from.id);
        askedAtNanos = context.nowNanos();
        count(from, end - first);
        for (int chunk = first; chunk < end; chunk++) {
            exchange.hereOrComing().set(chunk);
        }
        context.emit(new SwarmEffect.ReadMember(digest, read.id, from.id, new ChunkRun(first, end)));
        return read;
    }

    /** False if there is no such read. */
    boolean progressed(long id) {
        Read read = reads.get(id);
        if (read != null) {
            read.progressedAtNanos = context.nowNanos();
            read.from.activeAtNanos = context.nowNanos();
        }
        return read != null;
    }

    boolean isCrossRack(long id) {
        Read read = reads.get(id);
        return read != null && read.from.crossRack;
    }

    /** A chunk has landed; false if it was here already, or was not asked for. */
    boolean landed(long id, int chunk) {
        Read read = reads.get(id);
        if (read == null || chunk < read.next || chunk >= read.end) {
            return false;
        }
        if (!read.hasBegun && !read.from.crossRack) {
            read.hasBegun = true; // its later chunks come right behind the first
            window.delayed(context.nowNanos() - read.askedAtNanos);
        }
        window.landed(context.nowNanos());
        arrivedUpTo(read, chunk + 1);
        progressed(id);
        boolean isNew = !exchange.here().get(chunk);
        exchange.landed(chunk);
        return isNew;
    }

    private void arrivedUpTo(Read read, int next) {
        int arrived = next - read.next;
        read.next = next;
        count(read.from, -arrived);
    }

    private void count(Neighbour from, int chunks) {
        from.chunksInFlight += chunks;
        chunksInFlight += chunks;
        crossRackChunksInFlight += from.crossRack ? chunks : 0;
    }

    /** A read is over; what it did not bring is asked for elsewhere. False if there is no such read. */
    boolean ended(long id, SwarmEvent.Outcome outcome, long pauseNanos) {
        Read read = reads.remove(id);
        if (read == null) {
            return false;
        }
        int missing = read.next;
        release(read);
        Neighbour from = read.from;
        switch (outcome) {
            case DONE -> from.busyAnswers = 0;
            case NOT_HELD -> {
                if (missing < read.end) {
                    mesh.lacks(from, missing);
                }
            }
            case BUSY -> {
                long pauseMinNanos = PAUSE_NANOS << Math.min(from.busyAnswers++, PAUSE_DOUBLINGS_MAX);
                from.pausedUntilNanos = context.nowNanos() + Math.clamp(pauseNanos, pauseMinNanos, PAUSE_MAX_NANOS);
            }
            case CUT -> from.pausedUntilNanos = context.nowNanos() + PAUSE_NANOS;
            case REFUSED -> from.pausedUntilNanos = context.nowNanos() + PAUSE_MAX_NANOS;
        }
        return true;
    }

    private void release(Read read) {
        context.readEnded(read.from.id);
        int first = read.next;
        arrivedUpTo(read, read.end);
        for (int chunk = first; chunk < read.end; chunk++) {
            if (!isComing(chunk)) {
                exchange.release(chunk);
            }
        }
    }

    /** Whether another read brings the chunk, too. */
    private boolean isComing(int chunk) {
        return duplicateChunks > 0
                && reads.values().stream().anyMatch(other -> chunk >= other.next && chunk < other.end);
    }

    void drop(MemberId member) {
        for (Read read : new ArrayList<>(reads.values())) {
            if (read.from.id.equals(member)) {
                cancel(read);
            }
        }
    }

    private void cancel(Read read) {
        reads.remove(read.id);
        release(read);
        context.emit(new SwarmEffect.Cancel(digest, read.id));
    }

    /** @return neighbours that let us wait for too long */
    List<MemberId> tick() {
        List<MemberId> slow = new ArrayList<>();
        for (Read read : new ArrayList<>(reads.values())) {
            long stalledNanos = context.nowNanos() - read.progressedAtNanos;
            long stallMaxNanos = read.from.crossRack
                    ? SwarmLimits.CROSS_RACK_STALL_NANOS
                    : Math.max(SwarmLimits.READ_STALL_NANOS, 4 * window.delayMeanNanos());
            if (exchange.here().nextClear(read.next) >= read.end) {
                // All came otherwise. If it came by this read, that ends in a moment, and keeps its connection.
                if (read.next < read.end || stalledNanos > window.patienceNanos()) {
                    cancel(read);
                }
            } else if (stalledNanos > stallMaxNanos) {
                slow.add(read.from.id);
            } else if (stalledNanos > window.patienceNanos() && !read.isDuplicated && !read.from.crossRack) {
                duplicate(read);
            }
        }
        return slow;
    }

    /** Asks for the chunk that a slow read owes from somebody else, too; at most one chunk in a hundred comes twice. */
    private void duplicate(Read slow) {
        int chunk = exchange.here().nextClear(slow.next);
        if (chunk >= slow.end || duplicateChunks >= Math.max(1, exchange.chunks() / 100)) {
            return;
        }
        Neighbour other = null;
        for (Neighbour neighbour : mesh.neighbours()) {
            if (neighbour != slow.from
                    && neighbour.has.get(chunk)
                    && !neighbour.crossRack // there each copy is dear
                    && (other == null || neighbour.chunksInFlight < other.chunksInFlight)) {
                other = neighbour;
            }
        }
        if (other != null) {
            slow.isDuplicated = true;
            duplicateChunks++;
            read(other, chunk, chunk + 1).isDuplicated = true;
        }
    }

    void cancelAll() {
        new ArrayList<>(reads.values()).forEach(this::cancel);
    }
}
