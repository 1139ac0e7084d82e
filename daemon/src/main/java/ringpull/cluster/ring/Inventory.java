package ringpull.cluster.ring;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Tracks one member's inventory: the version known to this node and a log of the latest changes. The blobs themselves
 * are in the {@link HolderIndex}. A node that has missed more changes than the log holds receives the full inventory in
 * parts.
 */
final class Inventory {
    /** Capacity of the change log for other members' inventories, and for this node's own. */
    static final int CHANGES_REMEMBERED = 64;

    static final int OWN_CHANGES_REMEMBERED = 1_024;

    /** During a repair, new entries arrive before all outdated ones are removed. */
    static final int ENTRIES_MAX = 2 * RingLimits.BLOBS_PER_MEMBER;

    private static final int NO_SLOT = -1;
    private static final long[] NONE = {};

    private final int logCapacity;
    private long[] log = NONE;
    private long[] sizes = NONE;
    /** The log contains all changes after this version. */
    private long logAfterVersion;

    private long version;
    /**
     * While a full inventory arrives in parts: the next segment expected, and the lowest version of any part so far.
     */
    private int nextSegment;

    private long partsVersion;
    private int count;

    /** The segments in which the member has had entries. */
    private final BitSet segments = new BitSet(0);

    /** The highest version in any delta, including those that could not be applied in order. */
    private long heardVersion;

    /** The latest changes that were applied ahead of missing ones. */
    private @Nullable Delta ahead;

    /** Whether entries are missing because an index was full, here or at a member that passed the inventory on. */
    private volatile boolean isLossy;

    private boolean arePartsLossy;
    private volatile boolean isCurrent;
    private volatile boolean isComplete;

    private volatile int slot = NO_SLOT;
    private volatile int publishedCount;
    private volatile long publishedVersion;

    /** @param logCapacity the maximum number of changes in the log */
    Inventory(int logCapacity) {
        this.logCapacity = logCapacity;
    }

    enum Outcome {
        APPLIED,
        KNOWN,
        /** Earlier changes are missing. These were applied nevertheless, but the version stays. */
        AHEAD,
        /** The delta was not applied, because earlier changes or parts are missing. */
        GAP
    }

    long version() {
        return version;
    }

    /** Returns the next segment expected while a full inventory arrives in parts, otherwise 0. */
    int nextSegment() {
        return nextSegment;
    }

    /** Whether no change is known to be missing. Thread-safe. */
    boolean isCurrent() {
        return isCurrent;
    }

    /** Whether the member has no other blobs than the index lists. Thread-safe. */
    boolean isComplete() {
        return isComplete;
    }

    boolean isLossy() {
        return isLossy;
    }

    boolean hasEntriesIn(int segment) {
        return segments.get(segment);
    }

    @Nullable
    Delta ahead() {
        return ahead;
    }

    /** Makes anti-entropy request the whole inventory again. The entries stay until then. */
    void requestAgain() {
        version = 0;
        logAfterVersion = 0;
        nextSegment = 0;
        isLossy = false;
        isCurrent = false;
    }

    /** Returns the number of blobs that the member has announced. Thread-safe. */
    int blobCount() {
        return publishedCount;
    }

    /** Thread-safe. */
    long publishedVersion() {
        return publishedVersion;
    }

    /** Returns the slot in the {@link HolderIndex}, or -1 if none is assigned yet. Thread-safe. */
    int slot() {
        return slot;
    }

    /** Adds a blob to this node's own inventory. Returns false if it is already listed or the inventory is full. */
    boolean hold(HolderIndex index, int self, long blob, long sizeBytes) {
        claimSlot(index, self);
        if (count >= RingLimits.BLOBS_PER_MEMBER || index.sizeAt(slot, blob) == sizeBytes) {
            return false;
        }
        change(index, new Change(version + 1, blob, sizeBytes));
        return true;
    }

    /** Removes a blob from this node's own inventory. Returns false if it was not listed. */
    boolean drop(HolderIndex index, long blob) {
        if (index.sizeAt(slot, blob) < 0) {
            return false;
        }
        change(index, new Change(version + 1, blob, Change.REMOVED));
        return true;
    }

    /** Whether the log contains all changes after this version. */
    boolean remembers(long from) {
        return from >= logAfterVersion;
    }

    /** Returns up to {@code max} changes after version {@code from}. The peer gets the rest after applying these. */
    Delta since(Rumor owner, long from, int max) {
        long to = Math.min(version, from + max);
        List<Change> changes = new ArrayList<>((int) (to - from));
        for (long v = from + 1; v <= to; v++) {
            int at = (int) (v % log.length);
            changes.add(new Change(v, log[at], sizes[at]));
        }
        return new Delta(owner.id(), owner.epoch(), from, to, changes);
    }

    Outcome apply(Delta delta, HolderIndex index, int owner) {
        if (delta.to() <= version) {
            return Outcome.KNOWN;
        }
        claimSlot(index, owner);
        Outcome outcome = delta.isPart() ? applyPart(delta, index) : applyChanges(delta, index);
        heardVersion = Math.max(heardVersion, delta.to());
        if (ahead != null && ahead.to() <= version) {
            ahead = null;
        }
        isCurrent = version >= heardVersion;
        isComplete = isCurrent && !isLossy && index.sizeAt(slot, Change.UNANNOUNCED) < 0;
        return outcome;
    }

    /** The repair applies these changes again, in order. */
    private Outcome applyAhead(Delta delta, HolderIndex index) {
        if (delta.to() <= heardVersion) {
            return Outcome.GAP;
        }
        delta.changes().stream()
                .filter(change -> change.version() > heardVersion)
                .forEach(change -> update(index, change));
        ahead = delta.changes().size() <= CHANGES_REMEMBERED ? delta : null;
        return Outcome.AHEAD;
    }

    private Outcome applyChanges(Delta delta, HolderIndex index) {
        if (delta.from() > version) {
            return applyAhead(delta, index);
        }
        nextSegment = 0;
        for (Change change : delta.changes()) {
            if (change.version() > version) {
                change(index, change);
            }
        }
        advance(delta.to());
        return Outcome.APPLIED;
    }

    private Outcome applyPart(Delta part, HolderIndex index) {
        if (part.firstSegment() != nextSegment) {
            return Outcome.GAP;
        }
        partsVersion = nextSegment == 0 ? part.to() : Math.min(partsVersion, part.to());
        arePartsLossy &= nextSegment != 0;
        count -= index.retain(
                slot,
                IntStream.range(part.firstSegment(), part.endSegment())
                        .filter(segments::get)
                        .toArray(),
                part.changes());
        part.changes().forEach(blob -> add(index, blob));
        if (ahead != null && ahead.to() == heardVersion) {
            ahead.changes().stream()
                    .filter(change -> change.version() > part.to())
                    .forEach(change -> update(index, change));
        }
        publishedCount = count;
        nextSegment = part.endSegment();
        if (nextSegment == Delta.SEGMENTS) {
            nextSegment = 0;
            isLossy = arePartsLossy;
            if (partsVersion > version) {
                advance(partsVersion);
            }
        }
        return Outcome.APPLIED;
    }

    private void claimSlot(HolderIndex index, int owner) {
        if (slot == NO_SLOT) {
            slot = index.slotFor(owner);
        }
    }

    private void update(HolderIndex index, Change change) {
        count -= index.remove(slot, change.blob()) ? 1 : 0;
        if (!change.removed()) {
            add(index, change);
        }
        publishedCount = count;
    }

    private void add(HolderIndex index, Change blob) {
        if (!blob.isLossMarker() && count < ENTRIES_MAX && index.hasSpace(slot, blob)) {
            count += index.add(slot, blob.blob(), blob.sizeBytes(), blob.version()) ? 1 : 0;
            segments.set(Delta.segment(blob.blob()));
        } else if (index.sizeAt(slot, blob.blob()) < 0) {
            isLossy = true;
            arePartsLossy = true;
            index.noteLoss();
        }
    }

    private void change(HolderIndex index, Change change) {
        update(index, change);
        if (change.version() == version + 1) {
            remember(change);
            version++;
            publishedVersion = version;
        } else {
            advance(change.version());
        }
    }

    /** Skips to a version without knowing the changes in between, which empties the log. */
    private void advance(long to) {
        if (to > version) {
            version = to;
            publishedVersion = to;
            logAfterVersion = to;
        }
    }

    private void remember(Change change) {
        long version = change.version();
        long kept = version - 1 - logAfterVersion;
        if (kept >= log.length && log.length < logCapacity) {
            grow(Math.min(logCapacity, Math.max(4, 2 * log.length)));
        }
        int at = (int) (version % log.length);
        log[at] = change.blob();
        sizes[at] = change.sizeBytes();
        logAfterVersion = Math.max(logAfterVersion, version - log.length);
    }

    private void grow(int length) {
        long[] blobs = new long[length];
        long[] moreSizes = new long[length];
        for (long v = logAfterVersion + 1; v <= version; v++) {
            blobs[(int) (v % length)] = log[(int) (v % log.length)];
            moreSizes[(int) (v % length)] = sizes[(int) (v % log.length)];
        }
        log = blobs;
        sizes = moreSizes;
    }
}
