package ringpull.store;

import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import ringpull.core.blob.Digest;
import ringpull.core.config.Config;
import ringpull.host.os.Disk;

/** Limits how much of the file system blobs may take, and chooses what is evicted for a new one. */
final class Quota {

    private final boolean hasKubelet = DiskLimits.findsKubelet();
    private final Path directory;
    private final FileStore fileSystem;
    private final Supplier<Config.Store> limits;
    private final Evictions evictions;
    private final BlobPins pins;

    Quota(Path directory, Supplier<Config.Store> limits, Evictions evictions, BlobPins pins) throws IOException {
        this.pins = pins;
        this.evictions = evictions;
        this.directory = directory;
        this.fileSystem = Files.getFileStore(directory);
        this.limits = limits;
    }

    /**
     * A blob that can be evicted.
     *
     * @param freedBytes the space that its eviction frees
     * @param canWait whether the eviction may be deferred when nothing waits for the space
     */
    record Candidate(
            Digest digest,
            Instant lastUse,
            long freedBytes,
            boolean canWait,
            boolean isPinned,
            EvictionOrder.Loss loss,
            BooleanSupplier isUnchanged,
            Eviction eviction)
            implements EvictionOrder.Entry {
        static Amount total(List<Candidate> candidates) {
            return new Amount(
                    candidates.size(),
                    candidates.stream().mapToLong(Candidate::freedBytes).sum());
        }
    }

    /** The candidates to evict before a new file is created, and those to evict afterwards. */
    record Victims(List<Candidate> first, List<Candidate> later) {
        /** The first group frees the space for the new file. The rest exceed limits that have since been lowered. */
        static Victims of(List<Candidate> all, long bytes) {
            List<Candidate> first = new ArrayList<>();
            List<Candidate> later = new ArrayList<>();
            long freedBytes = 0;
            for (Candidate candidate : all) {
                if (freedBytes < bytes || !candidate.canWait) {
                    freedBytes += candidate.freedBytes;
                    first.add(candidate);
                } else {
                    later.add(candidate);
                }
            }
            return new Victims(first, later);
        }
    }

    /** Evicts a candidate. */
    interface Eviction {
        /** Returns false if the candidate is kept, because it was used or pinned after it was chosen. */
        boolean run() throws IOException;
    }

    /**
     * @param promised all files, whether their bytes have arrived or not
     * @param taken what these files take of the file system already
     * @param pinnedBytes the space that pins take or reserve, or recently did
     */
    record Load(Amount promised, Amount taken, long pinnedBytes) {}

    /** The current limit for reservations: the quota, or less if other programs fill the disk. It grows with the pins. */
    Capacity forBlobs(Load load) throws IOException {
        return capacity(load, pins.outsideBytes.get(), disk -> disk.freeBesideCache(load.pinnedBytes))
                .besideExempt(pins.recentExemptBytes());
    }

    /** The current limit for pins, which may take more of the disk than cached blobs. */
    Capacity forPins(Load load) throws IOException {
        return capacity(load, pins.outsideBytes.get(), disk -> disk.freeBesideNewPin(load.pinnedBytes))
                .besideExempt(pins.exemptBytes());
    }

    private Capacity capacity(Load load, long reservedBytes, ToLongFunction<DiskLimits> minFree) throws IOException {
        Config.Store config = limits.get();
        long sizeBytes = fileSystem.getTotalSpace();
        long freeBytes = fileSystem.getUsableSpace();
        long sparedBytes = Math.max(0, load.taken.bytes() + freeBytes - reservedBytes);
        DiskLimits disk = new DiskLimits(config.minFree(), hasKubelet, sizeBytes, sparedBytes);
        long minFreeBytes = minFree.applyAsLong(disk);
        long quotaBytes = config.quota().of(sizeBytes);
        return new Capacity(
                quotaBytes,
                Math.max(0, sparedBytes - minFreeBytes),
                minFreeBytes,
                freeBytes,
                load.pinnedBytes,
                config.isQuotaDefault()
                        ? Optional.of(new Capacity.DefaultQuota(quotaBytes, disk.ceilingBytes()))
                        : Optional.empty(),
                hasKubelet);
    }

    /** The blobs that a new one may evict. */
    EvictionQueue queueFor(Digest digest, Capacity capacity) {
        boolean isBeyond = capacity.exceedsDefaultQuota(pins.pinnedBytes());
        if ((isBeyond && pins.isExempt(digest)) || pins.downloadedFor.containsKey(digest)) {
            return evictions.withOrigin;
        }
        // Pins have taken a part of the cache's space, so a blob bypasses the store before a last copy goes.
        return isBeyond && capacity.diskBytes() < capacity.quotaBytes() ? evictions.replaceable : evictions.unpinned;
    }

    /** The blobs that take the place of victims which were used after they were chosen from this queue. */
    EvictionQueue replacements(EvictionQueue queue, Capacity capacity, Load load) {
        return isCrowded(capacity, load) ? evictions.withOrigin : queue;
    }

    /** Whether exempt pins, present or released, are why the store lacks space. Blobs without an origin must not pay for that. */
    private static boolean isCrowded(Capacity capacity, Load load) {
        long totalBytes = load.promised.bytes();
        return capacity.exceedsDefaultQuota(totalBytes)
                && (totalBytes > capacity.quotaBytes() || capacity.diskBytes() < capacity.quotaBytes());
    }

    /**
     * Chooses blobs to evict for this many bytes. Chooses none if all would not suffice.
     *
     * @throws StoreFull with the figures
     */
    List<Candidate> victims(
            Digest what, long bytes, Capacity capacity, Load load, EvictionQueue queue, List<Candidate> partials)
            throws StoreFull {
        long limitBytes = capacity.bytes();
        long totalBytes = load.promised.bytes() + bytes;
        long wantedBytes = totalBytes - limitBytes;
        long neededBytes = wantedBytes;
        boolean isExempt = pins.isExempt(what) && capacity.exceedsDefaultQuota(totalBytes);
        if (isExempt) {
            long ceilingBytes = capacity.forExempt(0).bytes();
            if (pins.pinnedBytes() <= ceilingBytes) { // otherwise no eviction can free the quarter
                wantedBytes = Math.max(wantedBytes, totalBytes - ceilingBytes);
            }
            neededBytes = totalBytes - capacity.diskBytes();
        } else if (capacity.defaultQuota().isPresent() && bytes <= limitBytes) {
            // A new blob frees its own space, but need not remove what released pins have left beyond the quota.
            neededBytes = Math.max(Math.min(bytes, wantedBytes), totalBytes - capacity.diskBytes());
        }
        long missingBytes = neededBytes - queue.total(partials).bytes();
        if (missingBytes <= 0) {
            if (isExempt && neededBytes <= evictions.withOrigin.total(partials).bytes()) {
                return evictions.withOrigin.choose(new Amount(0, wantedBytes), partials);
            }
            return queue == evictions.unpinned && (isExempt || isCrowded(capacity, load))
                    ? evictions.chooseSparingly(wantedBytes, neededBytes, partials)
                    : queue.choose(new Amount(0, wantedBytes), partials);
        }
        throw new StoreFull("not enough space for " + what + ", " + bytes + " bytes: " + load.promised.bytes()
                + " bytes are used or reserved of the current limit of " + limitBytes
                + ", and after evicting all unused blobs " + missingBytes + " bytes would still be missing: "
                + capacity.advice(limitBytes + missingBytes)
                + (pins.keepsVersions()
                        ? ". Published versions are pinned: release some with ringpull rm, or publish with a lower"
                                + " --keep"
                        : ""));
    }

    /**
     * Chooses blobs to evict so that the store can take one more file.
     *
     * @param chosen the victims that are evicted anyway
     */
    List<Candidate> victimsForFile(Load load, List<Candidate> chosen, EvictionQueue queue, List<Candidate> partials)
            throws StoreFull, IOException {
        long limit = blobsMax(load);
        long excess = load.promised.blobs() + 1 - limit;
        if (excess - chosen.size() > queue.total(partials).blobs()) {
            throw new StoreFull(
                    "not enough space for another blob: " + blobLimit(load, 0).advice());
        }
        return beside(chosen, excess, queue, partials);
    }

    /** @param keptBlobs those that this limit cannot evict, including those that pins reserve */
    BlobLimit blobLimit(Load load, long keptBlobs) throws IOException {
        long max = blobsMax(load);
        return new BlobLimit(
                max,
                Math.max(0, max - keptBlobs),
                max == limits.get().maxBlobs() ? "raise [store] max_blobs" : "free inodes on " + directory);
    }

    /** Chooses further victims, so that there are this many in all. */
    private static List<Candidate> beside(
            List<Candidate> chosen, long count, EvictionQueue queue, List<Candidate> partials) {
        if (count <= chosen.size()) {
            return List.of();
        }
        Set<Digest> digests = chosen.stream().map(Candidate::digest).collect(Collectors.toSet());
        return queue.choose(new Amount(count, 0), partials).stream()
                .filter(victim -> !digests.contains(victim.digest))
                .limit(count - chosen.size())
                .toList();
    }

    /** The current limit for the number of blobs: {@code max_blobs}, or less if the file system lacks inodes. */
    private long blobsMax(Load load) throws IOException {
        Disk.Inodes inodes = Disk.inodes(directory);
        return Math.min(
                limits.get().maxBlobs(),
                DiskLimits.filesMax(inodes.total(), inodes.free() + load.taken.blobs(), hasKubelet));
    }

    /** Chooses blobs to evict because the store exceeds its limits, and all if necessary. */
    List<Candidate> excess(Load load, List<Candidate> partials) throws IOException {
        Capacity capacity = forBlobs(load);
        long excessBytes = load.promised.bytes() - capacity.bytes();
        List<Candidate> victims = new ArrayList<>(
                isCrowded(capacity, load)
                        ? evictions.chooseSparingly(excessBytes, 0, partials)
                        : evictions.unpinned.choose(new Amount(0, excessBytes), partials));
        victims.addAll(beside(victims, load.promised.blobs() - blobsMax(load), evictions.replaceable, partials));
        return victims;
    }

    /** Chooses blobs to evict because the file system has less than {@code min_free}, whatever the quota. */
    List<Candidate> overMinFree(Load load, Supplier<List<Candidate>> oldestFirst) throws IOException {
        // Reservations outside the store are left out, because they also count the part of a file that is written
        // already.
        long excessBytes = load.promised.bytes()
                - capacity(load, 0, DiskLimits::freeBesidePins).diskBytes();
        if (excessBytes <= 0) {
            return List.of();
        }
        List<Candidate> candidates = oldestFirst.get();
        return evictions.choose(
                new Amount(0, excessBytes),
                candidates.iterator(),
                Candidate.total(candidates).bytes(),
                evictions.copies());
    }

    /** The file system refused although the figures allowed it. */
    StoreFull refused(String what, long bytes) throws IOException {
        return new StoreFull(
                "not enough space for " + what + ", " + bytes + " bytes: the file system is full, although it reports "
                        + fileSystem.getUsableSpace() + " free bytes: free disk space or inodes on " + directory);
    }

    Evictions evictions() {
        return evictions;
    }
}
