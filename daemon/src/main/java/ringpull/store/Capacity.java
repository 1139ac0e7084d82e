package ringpull.store;

import java.util.ArrayList;
import java.util.List;
import ringpull.core.text.Quantities;

/**
 * How much the store can hold now, and which setting limits that.
 *
 * @param diskBytes the most that the store can hold while {@code minFreeBytes} stay free on its file system
 * @param freeBytes the free space of the file system
 * @param pinnedBytes the space that pins take or reserve, including those of running commands
 */
public record Capacity(long quotaBytes, long diskBytes, long minFreeBytes, long freeBytes, long pinnedBytes) {
    public long bytes() {
        return Math.min(quotaBytes, diskBytes);
    }

    /** How much more can be pinned or mounted. */
    public long availableBytes() {
        return Math.max(0, bytes() - pinnedBytes);
    }

    /** The key of {@code [store]} that sets {@link #bytes}. */
    public String key() {
        return quotaBytes <= diskBytes ? "quota" : "min_free";
    }

    /** Fails unless the disk has space for this many more bytes, whatever the quota is. */
    public void checkDisk(long neededBytes) throws StoreFull {
        long leftBytes = Math.max(0, diskBytes - pinnedBytes);
        if (neededBytes > leftBytes) {
            throw new StoreFull(
                    "not enough disk space to unpack it: " + Quantities.bytes(neededBytes) + " more are needed, and "
                            + Quantities.bytes(leftBytes) + " are available. To make space, " + diskAdvice());
        }
    }

    private String diskAdvice() {
        return "free disk space or lower [store] min_free, which keeps " + Quantities.bytes(minFreeBytes)
                + " free (the disk has " + Quantities.bytes(freeBytes) + " free)";
    }

    /** Says how to raise the limit that binds, and the other one if this total exceeds it too. */
    public String advice(long totalBytes) {
        long wantedBytes = Math.max(totalBytes, bytes() + 1);
        List<String> steps = new ArrayList<>();
        if (wantedBytes > quotaBytes) {
            steps.add("raise [store] quota, which is " + Quantities.bytes(quotaBytes));
        }
        if (wantedBytes > diskBytes) {
            steps.add(diskAdvice());
        }
        return String.join(", and ", steps);
    }
}
