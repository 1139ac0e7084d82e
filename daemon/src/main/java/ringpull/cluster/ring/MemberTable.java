package ringpull.cluster.ring;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.ring.Membership.Status;

/**
 * Per-member state, stored in parallel arrays indexed by {@link MemberNumbers}. Takes about 30 bytes per member, plus
 * the {@link Member} object, which is shared with the message that delivered it. Only the ring thread writes; any
 * thread may read members and their states.
 *
 * <p>A member "counts", or is live, while it is alive or suspect.
 */
final class MemberTable {
    private static final char NO_MEMBER = Character.MAX_VALUE;
    private static final VarHandle STATE = MethodHandles.arrayElementVarHandle(long[].class);
    private static final VarHandle MEMBER = MethodHandles.arrayElementVarHandle(Member[].class);
    private static final List<Status> STATUSES = List.of(Status.ALIVE, Status.SUSPECT, Status.DEAD, Status.LEFT);
    private static final long STATUS = 3;
    private static final long ELIGIBLE = 4;

    /** Resolution of the last-heard timestamps. */
    private static final long HEARD_STEP_NANOS = 100 * Time.MILLIS;

    private final MemberNumbers numbers;
    private final char[] firstInBucket = new char[HashTree.BUCKETS];
    private char[] nextInBucket = {};
    private char[] liveMembers = {};
    private char[] liveIndex = {};
    private int liveCount;
    private int size;
    private volatile @Nullable Member[] members = {};
    /** From high to low bits: incarnation, eligible (1 bit), status (2 bits). */
    private volatile long[] states = {};

    private volatile int[] heardSteps = {};
    private volatile byte[] health = {};
    private volatile @Nullable Inventory[] inventories = {};

    MemberTable(MemberNumbers numbers) {
        this.numbers = numbers;
        Arrays.fill(firstInBucket, NO_MEMBER);
    }

    /** Returns the member's number, or {@link MemberNumbers#NONE} if it is not in this table. Thread-safe. */
    int find(MemberId id) {
        int ordinal = numbers.find(id);
        return ordinal != MemberNumbers.NONE && isKnown(ordinal) ? ordinal : MemberNumbers.NONE;
    }

    /** The member's group in a {@link HolderSearch}. It depends only on its id. */
    int group(int ordinal) {
        return bucket(ordinal) % HolderSearch.GROUPS;
    }

    boolean isKnown(int ordinal) {
        return memberOrNull(ordinal) != null;
    }

    /** Adds a member that is not in the table yet, and returns its number. */
    int add(Member member, long incarnation, Status status, boolean eligible) {
        int ordinal = numbers.acquire(member.id());
        if (ordinal >= NO_MEMBER) {
            numbers.release(ordinal);
            throw new IllegalStateException("too many members in the ring");
        }
        if (ordinal >= nextInBucket.length) {
            grow(ordinal + 1);
        }
        int bucket = bucket(ordinal);
        nextInBucket[ordinal] = firstInBucket[bucket];
        firstInBucket[bucket] = (char) ordinal;
        liveIndex[ordinal] = NO_MEMBER;
        health[ordinal] = 0;
        size++;
        set(ordinal, member, incarnation, status, eligible);
        return ordinal;
    }

    private void grow(int min) {
        int old = nextInBucket.length;
        int capacity = Math.max(min, old + old / 8 + 16);
        nextInBucket = Arrays.copyOf(nextInBucket, capacity);
        liveMembers = Arrays.copyOf(liveMembers, capacity);
        liveIndex = Arrays.copyOf(liveIndex, capacity);
        Arrays.fill(liveIndex, old, capacity, NO_MEMBER);
        states = Arrays.copyOf(states, capacity);
        heardSteps = Arrays.copyOf(heardSteps, capacity);
        health = Arrays.copyOf(health, capacity);
        inventories = inventories.length == 0 ? inventories : Arrays.copyOf(inventories, capacity);
        members = Arrays.copyOf(members, capacity);
    }

    void set(int ordinal, Member member, long incarnation, Status status, boolean eligible) {
        STATE.setRelease(states, ordinal, incarnation << 3 | (eligible ? ELIGIBLE : 0) | STATUSES.indexOf(status));
        MEMBER.setRelease(members, ordinal, member);
    }

    void remove(int ordinal) {
        setLive(ordinal, false);
        int bucket = bucket(ordinal);
        if (firstInBucket[bucket] == ordinal) {
            firstInBucket[bucket] = nextInBucket[ordinal];
        } else {
            int before = firstInBucket[bucket];
            while (nextInBucket[before] != ordinal) {
                before = nextInBucket[before];
            }
            nextInBucket[before] = nextInBucket[ordinal];
        }
        if (inventories.length > 0) {
            inventories[ordinal] = null;
        }
        MEMBER.setRelease(members, ordinal, (Member) null);
        size--;
        numbers.release(ordinal);
    }

    /** Returns the number of known members, including this node and those that died or left. */
    int size() {
        return size;
    }

    /** Returns an exclusive upper bound of the member numbers in use. Thread-safe. */
    int capacity() {
        return members.length;
    }

    /** Thread-safe. */
    @Nullable
    Member memberOrNull(int ordinal) {
        @Nullable Member[] all = members;
        return ordinal < all.length ? (Member) MEMBER.getAcquire(all, ordinal) : null;
    }

    Member member(int ordinal) {
        Member member = memberOrNull(ordinal);
        if (member == null) {
            throw new IllegalStateException("no member " + ordinal);
        }
        return member;
    }

    private long state(int ordinal) {
        return (long) STATE.getAcquire(states, ordinal);
    }

    Status status(int ordinal) {
        return status(state(ordinal));
    }

    private static Status status(long state) {
        return STATUSES.get((int) (state & STATUS));
    }

    boolean counts(int ordinal) {
        return status(ordinal).counts();
    }

    boolean countsAndIsEligible(int ordinal) {
        long state = state(ordinal);
        return (state & ELIGIBLE) != 0 && status(state).counts();
    }

    boolean eligible(int ordinal) {
        return (state(ordinal) & ELIGIBLE) != 0;
    }

    long incarnation(int ordinal) {
        return state(ordinal) >>> 3;
    }

    long fingerprint(int ordinal) {
        return numbers.fingerprint(ordinal);
    }

    int bucket(int ordinal) {
        return HashTree.bucket(fingerprint(ordinal));
    }

    /** Returns all members in a bucket or group of the {@link HashTree}, including those that died or left. */
    int[] inBucket(int number, boolean wide) {
        int[] found = new int[16];
        int count = 0;
        for (int bucket = Bucket.firstBucket(number, wide); bucket < Bucket.endBucket(number, wide); bucket++) {
            for (char member = firstInBucket[bucket]; member != NO_MEMBER; member = nextInBucket[member]) {
                if (count == found.length) {
                    found = Arrays.copyOf(found, 2 * count);
                }
                found[count++] = member;
            }
        }
        return Arrays.copyOf(found, count);
    }

    void setLive(int ordinal, boolean isLive) {
        if (isLive == (liveIndex[ordinal] != NO_MEMBER)) {
            return;
        }
        if (isLive) {
            liveMembers[liveCount] = (char) ordinal;
            liveIndex[ordinal] = (char) liveCount;
            liveCount++;
        } else {
            liveCount--;
            char last = liveMembers[liveCount];
            liveMembers[liveIndex[ordinal]] = last;
            liveIndex[last] = liveIndex[ordinal];
            liveIndex[ordinal] = NO_MEMBER;
        }
    }

    /** Returns the number of members, other than this node, that are alive or suspect. */
    int liveCount() {
        return liveCount;
    }

    /** Returns the live member at a zero-based index below {@link #liveCount()}. */
    int live(int index) {
        return liveMembers[index];
    }

    void markHeard(int ordinal, long nowNanos) {
        heardSteps[ordinal] = (int) (nowNanos / HEARD_STEP_NANOS);
    }

    /** Thread-safe. */
    long heardAtNanos(int ordinal) {
        return heardSteps[ordinal] * HEARD_STEP_NANOS;
    }

    void health(int ordinal, int score) {
        health[ordinal] = (byte) score;
    }

    /** Thread-safe. */
    int health(int ordinal) {
        return health[ordinal];
    }

    /** Thread-safe. */
    @Nullable
    Inventory inventoryOrNull(int ordinal) {
        @Nullable Inventory[] all = inventories;
        return ordinal < all.length ? all[ordinal] : null;
    }

    Inventory inventory(int ordinal) {
        return inventory(ordinal, Inventory.CHANGES_REMEMBERED);
    }

    /** @param logCapacity the capacity of the change log, if the inventory has to be created */
    Inventory inventory(int ordinal, int logCapacity) {
        if (inventories.length == 0) {
            inventories = new Inventory[nextInBucket.length];
        }
        Inventory known = inventories[ordinal];
        if (known == null) {
            known = new Inventory(logCapacity);
            inventories[ordinal] = known;
        }
        return known;
    }

    void forgetInventory(int ordinal) {
        inventories[ordinal] = null;
    }
}
