package ringpull.store;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import ringpull.core.text.Quantities;

/**
 * How much the store can hold now, and which setting limits that.
 *
 * @param diskBytes the most that the store can hold while {@code minFreeBytes} stay free on its file system
 * @param freeBytes the free space of the file system
 * @param pinnedBytes the space that pins take or reserve, including those of running commands
 * @param defaultQuota empty if the quota is configured
 */
public record Capacity(
        long quotaBytes,
        long diskBytes,
        long minFreeBytes,
        long freeBytes,
        long pinnedBytes,
        Optional<DefaultQuota> defaultQuota,
        boolean hasKubelet) {
    private static final String UNUSED_IMAGES =
            ". kubelet keeps unused images until the disk is 85 % full. If they take the space, run crictl rmi"
                    + " --prune, and set kubelet's imageMaximumGCAge, or lower its imageGCHighThresholdPercent and"
                    + " imageGCLowThresholdPercent";

    /**
     * The quota that does not count {@linkplain PinOwner#exempt exempt} pins.
     *
     * @param ceilingBytes see {@link DiskLimits#ceilingBytes}
     */
    public record DefaultQuota(long bytes, long ceilingBytes) {}

    /** Whether content takes at most 5 % of the default quota, like an adapter beside a large model. It need not leave a quarter free. */
    boolean isSmall(long contentBytes) {
        return defaultQuota.filter(quota -> contentBytes <= quota.bytes / 20).isPresent();
    }

    /** The capacity for content that counts toward the default quota. */
    Capacity besideExempt(long exemptBytes) {
        return defaultQuota
                .map(quota -> with(quota.bytes + exemptBytes, diskBytes))
                .orElse(this);
    }

    /** @param irreplaceableBytes the unpinned blobs without an origin, which pins beyond the default quota must not displace */
    Capacity forExempt(long irreplaceableBytes) {
        return defaultQuota
                .map(quota -> with(
                        Math.max(quota.bytes, quota.ceilingBytes - irreplaceableBytes),
                        Math.min(diskBytes, Math.max(quota.bytes, diskBytes - irreplaceableBytes))))
                .orElse(this);
    }

    private Capacity with(long quota, long disk) {
        return new Capacity(quota, disk, minFreeBytes, freeBytes, pinnedBytes, defaultQuota, hasKubelet);
    }

    boolean exceedsDefaultQuota(long totalBytes) {
        return defaultQuota.filter(quota -> totalBytes > quota.bytes).isPresent();
    }

    /** Like {@link #bytes}, without what exempt pins add. */
    long cacheBytes() {
        return Math.min(bytes(), defaultQuota.map(DefaultQuota::bytes).orElse(quotaBytes));
    }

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
            throw new StoreFull("not enough disk space to unpack it: " + Quantities.bytes(neededBytes)
                    + " more are needed, and " + Quantities.bytes(leftBytes) + " are available. To make space, "
                    + diskAdvice() + imagesAdvice());
        }
    }

    private String imagesAdvice() {
        return hasKubelet ? UNUSED_IMAGES : "";
    }

    private String diskAdvice() {
        return "free disk space or lower [store] min_free, which keeps " + Quantities.bytes(minFreeBytes)
                + " free (the disk has " + Quantities.bytes(freeBytes) + " free)";
    }

    /** Says how to raise the limit that binds, and the other one if this total exceeds it too. */
    public String advice(long totalBytes) {
        long wantedBytes = Math.max(totalBytes, bytes() + 1);
        List<String> steps = new ArrayList<>();
        boolean isAboveCeiling =
                defaultQuota.filter(quota -> wantedBytes > quota.ceilingBytes).isPresent();
        if (wantedBytes > quotaBytes && defaultQuota.isPresent()) {
            steps.add("set [store] quota (only mounts, pins and rollouts may exceed its default of "
                    + Quantities.bytes(defaultQuota.get().bytes)
                    + ", if they fit beside added files and leave a quarter of the disk free)");
        } else if (wantedBytes > quotaBytes) {
            steps.add("raise [store] quota, which is " + Quantities.bytes(quotaBytes));
        }
        if (wantedBytes > diskBytes) {
            steps.add(diskAdvice());
        }
        return String.join(", and ", steps) + (isAboveCeiling || wantedBytes > diskBytes ? imagesAdvice() : "");
    }
}
