package ringpull.catalog.publish.record;

import java.util.List;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;

/**
 * The nodes of which more than half must store each publication of a name, and answer each lookup.
 *
 * @param serial counts the changes of the list
 * @param members empty until all nodes that keep the record are able to be witnesses
 * @param lost earlier witnesses that had vanished, and were replaced without a majority. They may have a newer version
 */
public record Witnesses(long serial, List<Witness> members, List<Witness> lost) {
    public static final Witnesses NONE = new Witnesses(0, List.of(), List.of());

    public static final int WANTED = 5;

    /** A new witness is added before the one that it replaces is removed. */
    public static final int MAX = WANTED + 1;

    public record Witness(MemberId id, String name) {
        public static Witness of(Member member) {
            return new Witness(member.id(), member.name());
        }
    }

    public Witnesses {
        members = List.copyOf(members);
        lost = List.copyOf(lost);
    }

    public boolean contains(MemberId id) {
        return members.stream().anyMatch(witness -> witness.id.equals(id));
    }

    public Witnesses next(List<Witness> nextMembers, List<Witness> nextLost) {
        return new Witnesses(serial + 1, nextMembers, nextLost);
    }

    /** Two nodes that have changed the same list get the same result. */
    Witnesses merge(Witnesses other) {
        if (serial != other.serial) {
            return serial > other.serial ? this : other;
        }
        return equals(other) || sortKey().compareTo(other.sortKey()) > 0 ? this : other;
    }

    private String sortKey() {
        return List.of(members, lost).stream()
                .map(list -> list.stream()
                        .map(witness -> witness.id.hex() + witness.name)
                        .toList())
                .toList()
                .toString();
    }
}
