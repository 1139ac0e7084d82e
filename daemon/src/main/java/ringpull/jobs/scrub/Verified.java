package ringpull.jobs.scrub;

import ringpull.core.blob.Digest;

/**
 * The result of verifying one stored blob.
 *
 * @param damagedChunks the number of corrupt chunks; all chunks count as corrupt if a damaged blob has no ladder
 * @param note the action taken for a damaged blob, or why the blob could not be verified; empty if it is intact
 */
public record Verified(Digest digest, long sizeBytes, Outcome outcome, int damagedChunks, String note) {
    /** The outcome of the verification. */
    public enum Outcome {
        SOUND,
        /** The blob is corrupt, and was removed from the inventory. */
        DAMAGED,
        FAILED,
        /** The blob is not stored on this node, or was removed during verification. */
        GONE
    }
}
