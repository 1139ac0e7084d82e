package ringpull.cluster.ring;

import java.util.ArrayList;
import java.util.List;

/**
 * Tracks one member's inventory: the version known to this node and a log of the latest changes. The blobs themselves
 * are in the {@link HolderIndex}. A node that has missed more changes than the log holds receives the full inventory in
 * parts.
 */
final class Inventory {
    /** Capacity of the change log for other members' inventories, and for this node's own. */
    static final int CHANGES_REMEMBERED = 64;

    static final int OWN_CHANGES_REMEMBERED = 1_024;

    private static final int NO_SLOT = -1;
    private static final long[] NONE = {};

    private final int logCapacity;
    private long[] log = NONE;
    private boolean[] removals = {};
    /** The log contains all changes after this version. */
    private long logAfterVersion;

    private long version;
    /**
     * While a full inventory arrives in parts: the next segment expected, and the lowest version of any part so far.
     */
    private int nextSegment;

    private long partsVersion;
    private int count;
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
    Delta since(Rumor owner, HolderIndex index, long from, int max) {
        long to = Math.min(version, from + max);
        List<Change> changes = new ArrayList<>((int) (to - from));
        for (long v = from + 1; v <= to; v++) {
            int at = (int) (v % log.length);
            // A blob that is missing from the index (size -1) is sent as removed, never as a blob of 0 bytes.
            long size = removals[at] ? Change.REMOVED : index.sizeAt(slot, log[at]);
            changes.add(new Change(v, log[at], size));
        }
        return new Delta(owner.id(), owner.epoch(), from, to, changes);
    }

    Outcome apply(Delta delta, HolderIndex index, int owner) {
        if (delta.to() <= version) {
            return Outcome.KNOWN;
        }
        claimSlot(index, owner);
        return delta.isPart() ? applyPart(delta, index) : applyChanges(delta, index);
    }

    private Outcome applyChanges(Delta delta, HolderIndex index) {
        if (delta.from() > version) {
            return Outcome.GAP;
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
        if (count > 0) {
            count -= index.retain(slot, part.firstSegment(), part.endSegment(), part.changes());
        }
        for (Change blob : part.changes()) {
            if (count < RingLimits.BLOBS_PER_MEMBER) {
                count += index.add(slot, blob.blob(), blob.sizeBytes(), 0) ? 1 : 0;
            }
        }
        publishedCount = count;
        nextSegment = part.endSegment();
        if (nextSegment == Delta.SEGMENTS) {
            nextSegment = 0;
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

    private void change(HolderIndex index, Change change) {
        boolean wasHeld = index.remove(slot, change.blob());
        boolean isHeld = !change.removed()
                && count < RingLimits.BLOBS_PER_MEMBER
                && index.add(slot, change.blob(), change.sizeBytes(), change.version());
        count += (isHeld ? 1 : 0) - (wasHeld ? 1 : 0);
        publishedCount = count;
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
        removals[at] = change.removed();
        logAfterVersion = Math.max(logAfterVersion, version - log.length);
    }

    private void grow(int length) {
        long[] blobs = new long[length];
        boolean[] removed = new boolean[length];
        for (long v = logAfterVersion + 1; v <= version; v++) {
            blobs[(int) (v % length)] = log[(int) (v % log.length)];
            removed[(int) (v % length)] = removals[(int) (v % log.length)];
        }
        log = blobs;
        removals = removed;
    }
}
