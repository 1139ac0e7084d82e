package ringpull.cluster.ring;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** Sends the inventory data that a peer lacks: either the changes it missed, or the full inventory in parts. */
final class Inventories {
    /** Maximum number of full inventories collected in one pass over the index. */
    static final int WHOLE_INVENTORIES_AT_ONCE = 64;

    private final Peers peers;
    private final MemberTable table;
    private final HolderIndex index;

    Inventories(Peers peers) {
        this.peers = peers;
        table = peers.table();
        index = peers.index();
    }

    /**
     * Fills the bundle for a peer that has these versions. Returns this node's versions of the inventories in which the
     * peer is ahead.
     */
    List<Version> give(List<Version> known, Bundle bundle) {
        List<Version> lacking = new ArrayList<>();
        List<Integer> wholes = new ArrayList<>();
        int segment = 0;
        for (Version theirs : known) {
            int member = table.find(theirs.member());
            boolean current = member != MemberNumbers.NONE
                    && table.counts(member)
                    && table.member(member).epoch() == theirs.epoch();
            if (!current) {
                continue; // membership must be repaired first
            }
            Inventory inventory = table.inventory(member);
            if (inventory.version() < theirs.inventory()) {
                lacking.add(peers.version(member));
            } else if (inventory.version() > theirs.inventory()) {
                if (theirs.segment() == 0 && inventory.remembers(theirs.inventory())) {
                    bundle.add(peers.rumor(member), inventory, theirs.inventory());
                } else if (wholes.isEmpty()
                        || (theirs.segment() == segment && wholes.size() < WHOLE_INVENTORIES_AT_ONCE)) {
                    segment = theirs.segment();
                    wholes.add(member);
                }
            }
        }
        if (!wholes.isEmpty()) {
            giveParts(wholes, segment, bundle);
        }
        return lacking;
    }

    /** Adds parts of these members' inventories, covering as many whole segments from {@code first} as fit. */
    private void giveParts(List<Integer> members, int first, Bundle bundle) {
        int[] places = new int[index.slots()];
        Arrays.fill(places, -1);
        List<List<Change>> parts = new ArrayList<>();
        for (int member : members) {
            int slot = table.inventory(member).slot();
            if (slot >= 0) {
                places[slot] = parts.size();
            }
            parts.add(new ArrayList<>());
            if (table.inventory(member).isLossy()) {
                parts.getLast().add(Change.lossMarker(first));
            }
        }
        int room = Math.min(
                RingLimits.CHANGES_PER_MESSAGE / 2,
                (bundle.bytesLeft() - members.size() * Delta.FIXED_BYTES_MAX) / Change.ENCODED_BYTES_MAX);
        int end = first;
        int[] found = {0};
        while (end < Delta.SEGMENTS && (end == first || found[0] < room)) {
            int segment = end++;
            if (members.stream().anyMatch(member -> table.inventory(member).hasEntriesIn(segment))) {
                index.visit(segment, (blob, bytes, slot) -> {
                    int place = places[slot];
                    if (place >= 0) {
                        parts.get(place).add(new Change(0, blob, bytes));
                        found[0]++;
                    }
                });
            }
        }
        for (int i = 0; i < members.size(); i++) {
            Rumor owner = peers.rumor(members.get(i));
            long version = table.inventory(members.get(i)).version();
            bundle.add(new Delta(owner.id(), owner.epoch(), 0, version, parts.get(i), first, end));
        }
    }
}
