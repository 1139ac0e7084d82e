package ringpull.transport.rdma;

import java.util.Arrays;
import java.util.stream.IntStream;

/**
 * Chooses the rail for a chunk. In any contiguous part of a blob, each rail gets a share of the chunks in proportion to
 * its link rate. The choice uses the fractional parts of multiples of the golden ratio, which are evenly distributed
 * over the unit interval (a Weyl sequence).
 */
final class RailChoice {
    /** 2^32 divided by the golden ratio. */
    private static final long STEP = 0x9E37_79B9L;

    private final long[] ends;

    /**
     * @param mbit the rate of each rail, or 0 if unknown; if any rate is unknown, all rails get equal shares
     */
    RailChoice(int... mbit) {
        boolean known = Arrays.stream(mbit).allMatch(rate -> rate > 0);
        ends = Arrays.stream(mbit).mapToLong(rate -> known ? rate : 1).toArray();
        Arrays.parallelPrefix(ends, Long::sum);
    }

    /**
     * @param chunk the chunk's index in the blob
     */
    int of(long chunk) {
        long fraction = (chunk * STEP) & 0xFFFF_FFFFL;
        long at = (fraction * ends[ends.length - 1]) >>> Integer.SIZE;
        return IntStream.range(0, ends.length)
                .filter(rail -> at < ends[rail])
                .findFirst()
                .orElseThrow();
    }
}
