package ringpull.swarm;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import ringpull.blob.Digest;

/**
 * Who is being served chunks of blobs that are still arriving: few at a time, so that a chunk soon has more than one
 * holder, and the next waits in line. No reader has more than half, and no blob waits for another. Not safe for use by many threads.
 *
 * <p>The line is short on purpose. In a long one a new chunk would wait behind old ones, while others could already pass
 * it on; without a line readers would ask again and again, which costs more CPU than the bytes.
 */
public final class Uploads {
    /** Reads served at a time. */
    public static final int READS_AT_ONCE = 4;

    /** Reads that wait, so that the link is never idle; who comes in vain asks somebody else, who may have the chunk by then. */
    public static final int WAITING_MAX = 1;

    static final int READS_PER_READER = READS_AT_ONCE / 2;

    private final Map<Object, Integer> byReader = new HashMap<>();
    private final Map<Digest, Integer> byBlob = new HashMap<>();
    private final Deque<Waiting> line = new ArrayDeque<>();
    private int running;

    private record Waiting(Object reader, Digest blob, Runnable turn) {}

    /**
     * A read asks for its turn.
     *
     * @param turn one of {@link #next}, at once or later; then {@link #end} must follow
     * @return false if too many wait, or this reader has its share
     */
    public boolean ask(Object reader, Digest blob, Runnable turn) {
        if (byReader.getOrDefault(reader, 0) >= READS_PER_READER || (line.size() >= WAITING_MAX && !hasRoom(blob))) {
            return false;
        }
        line.add(new Waiting(reader, blob, turn));
        return true;
    }

    /** Those whose turn it is now, for the caller to run. */
    public List<Runnable> next() {
        List<Runnable> turns = new ArrayList<>();
        for (Iterator<Waiting> waiting = line.iterator(); waiting.hasNext(); ) {
            Waiting first = waiting.next();
            if (begin(first.reader, first.blob)) {
                waiting.remove();
                turns.add(first.turn);
            }
        }
        return turns;
    }

    private boolean hasRoom(Digest blob) {
        return running < READS_AT_ONCE || !byBlob.containsKey(blob);
    }

    private boolean begin(Object reader, Digest blob) {
        if (byReader.getOrDefault(reader, 0) >= READS_PER_READER || !hasRoom(blob)) {
            return false;
        }
        running++;
        byReader.merge(reader, 1, Integer::sum);
        byBlob.merge(blob, 1, Integer::sum);
        return true;
    }

    public void end(Object reader, Digest blob) {
        running--;
        byReader.computeIfPresent(reader, (r, count) -> count == 1 ? null : count - 1);
        byBlob.computeIfPresent(blob, (b, count) -> count == 1 ? null : count - 1);
    }
}
