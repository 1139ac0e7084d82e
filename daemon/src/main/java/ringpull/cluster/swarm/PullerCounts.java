package ringpull.cluster.swarm;

/**
 * The pullers of a blob that a home knows.
 *
 * @param all the pullers that report to this home
 * @param finished those of them that have the whole blob
 * @param otherRacks the number of other racks in which the blob is being downloaded; 0 unless this is a rack's home
 */
public record PullerCounts(int all, int finished, int otherRacks) {
    /** Returns the number of pullers at this home that still need chunks. */
    int downloading() {
        return Math.max(0, all - finished);
    }
}
