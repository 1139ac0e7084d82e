package ringpull.cluster.swarm;

/**
 * A range of consecutive chunks of a blob.
 *
 * @param first index of the first chunk
 * @param end index after the last chunk
 */
public record ChunkRun(int first, int end) {
    public ChunkRun {
        if (first < 0 || end <= first) {
            throw new IllegalArgumentException("no such run of chunks: " + first + " to " + end);
        }
    }

    /** Returns the number of chunks. */
    public int count() {
        return end - first;
    }

    boolean overlaps(ChunkRun other) {
        return first < other.end && other.first < end;
    }
}
