package ringpull.store;

import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.Stream;
import ringpull.core.config.Config;
import ringpull.core.limits.FoldedLog;

/** Limits how much of the file system blobs may take, and chooses what is evicted for a new one. */
final class Quota {
    private static final FoldedLog log = FoldedLog.of(Quota.class);

    /** If readers save the victims this often in a row, the store exceeds its limit until the next periodic check. */
    private static final int REPLACEMENT_ROUNDS_MAX = 8;

    /**
     * Space reserved for the index, regardless of the configured limits. A small file system reserves a fraction of its
     * size instead.
     */
    private static final long INDEX_BYTES = 64L << 20;

    private static final int INDEX_SHARE = 64;

    private final Path directory;
    private final FileStore fileSystem;
    private final Config.Store limits;

    Quota(Path directory, Config.Store limits) throws IOException {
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
    record Candidate(Instant lastUse, long freedBytes, boolean canWait, Eviction eviction) {}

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
     * Evicts the victims that were chosen for a new file of this size, and others in place of those that are kept.
     *
     * @param candidates lists what can be evicted at the time of the call
     */
    static void evictFor(long bytes, List<Candidate> victims, Supplier<Stream<Candidate>> candidates) {
        long wantedBytes = Math.min(
                bytes, victims.stream().mapToLong(Candidate::freedBytes).sum());
        long missingBytes = wantedBytes - evict(victims);
        for (int round = 0; missingBytes > 0 && round < REPLACEMENT_ROUNDS_MAX; round++) {
            missingBytes -= evict(longestUnused(missingBytes, candidates.get()));
        }
    }

    /** Returns the bytes that were freed. A failed eviction does not stop the others. */
    static long evict(List<Candidate> victims) {
        List<Candidate> evicted = new ArrayList<>();
        for (Candidate victim : victims) {
            try {
                if (victim.eviction.run()) {
                    evicted.add(victim);
                }
            } catch (IOException e) {
                log.warn("a blob cannot be removed: {}", e.toString());
            }
        }
        long bytes = evicted.stream().mapToLong(Candidate::freedBytes).sum();
        if (!evicted.isEmpty()) {
            log.info(
                    "evicted {} blobs ({} bytes) to free space; the most recent was last used at {}",
                    evicted.size(),
                    bytes,
                    evicted.getLast().lastUse);
        }
        return bytes;
    }

    /**
     * @param promisedBytes sizes of all files, whether their bytes have arrived or not
     * @param takenBytes what these files take of the file system already
     */
    record Load(long promisedBytes, long takenBytes) {}

    /** The current limit for reservations: the quota, or less if other programs fill the disk. */
    long limitBytes(Load load) throws IOException {
        long sizeBytes = fileSystem.getTotalSpace();
        long sparedBytes = load.takenBytes + fileSystem.getUsableSpace();
        long mostBytes = sparedBytes - minFreeBytes(sizeBytes, sparedBytes);
        return Math.max(0, Math.min(limits.quota().of(sizeBytes), mostBytes));
    }

    private long minFreeBytes(long sizeBytes, long sparedBytes) {
        return Math.max(limits.minFreeBytes(sizeBytes, sparedBytes), Math.min(INDEX_BYTES, sizeBytes / INDEX_SHARE));
    }

    /**
     * Chooses blobs to evict for this many bytes, least recently used first. Chooses none if all would not suffice.
     *
     * @throws StoreFull with the figures
     */
    List<Candidate> victims(String what, long bytes, Load load, Stream<Candidate> candidates)
            throws StoreFull, IOException {
        long limitBytes = limitBytes(load);
        long missingBytes = load.promisedBytes + bytes - limitBytes;
        List<Candidate> victims = longestUnused(missingBytes, candidates);
        missingBytes -= victims.stream().mapToLong(Candidate::freedBytes).sum();
        if (missingBytes <= 0) {
            return victims;
        }
        throw new StoreFull("not enough space for " + what + ", " + bytes + " bytes: " + load.promisedBytes
                + " bytes are used or reserved of the current limit of " + limitBytes
                + ", and after evicting all unused blobs " + missingBytes + " bytes would still be missing; "
                + figures(load));
    }

    /** Chooses blobs to evict because the store exceeds its limit, least recently used first, and all if necessary. */
    List<Candidate> excess(Load load, Stream<Candidate> candidates) throws IOException {
        return longestUnused(load.promisedBytes - limitBytes(load), candidates);
    }

    /** Assumes that each candidate frees its size, because many file systems report freed space with a delay. */
    private static List<Candidate> longestUnused(long bytes, Stream<Candidate> candidates) {
        List<Candidate> chosen = new ArrayList<>();
        long missingBytes = bytes;
        Iterator<Candidate> next =
                candidates.sorted(Comparator.comparing(Candidate::lastUse)).iterator();
        while (missingBytes > 0 && next.hasNext()) {
            Candidate candidate = next.next();
            chosen.add(candidate);
            missingBytes -= candidate.freedBytes;
        }
        return chosen;
    }

    /** The file system refused although the figures allowed it. */
    StoreFull refused(String what, long bytes, Load load) throws IOException {
        return new StoreFull(
                "not enough space for " + what + ", " + bytes + " bytes: the file system is full; " + figures(load));
    }

    private String figures(Load load) throws IOException {
        long size = fileSystem.getTotalSpace();
        long free = fileSystem.getUsableSpace();
        return "[store] quota is " + limits.quota().of(size) + " bytes, [store] min_free "
                + minFreeBytes(size, load.takenBytes + free) + ", and " + free + " of " + size
                + " bytes are free on "
                + directory + ": raise the quota, or free disk space";
    }
}
