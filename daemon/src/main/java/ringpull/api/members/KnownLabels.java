package ringpull.api.members;

import java.util.Comparator;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.v1.MemberLabels;

/** The last known labels of each member. They decide only whether a command reports a member that does not answer. Thread-safe. */
public final class KnownLabels {
    /** Longer labels count as unknown. */
    static final int ENTRY_BYTES_MAX = 8 << 10;

    private static final long BYTES_MAX = 8 << 20;

    /** The text breaks ties, so that all members choose the same entry. */
    private static final Comparator<MemberLabels> AGE = Comparator.comparingLong(MemberLabels::getVersion)
            .thenComparing(MemberLabels::getTooLong)
            .thenComparing(entry -> new TreeMap<>(entry.getLabelsMap()).toString());

    private final Map<MemberId, MemberLabels> entries = new ConcurrentHashMap<>();
    private Set<MemberId> strangers = Set.of();
    private long bytes;

    Optional<Map<String, String>> of(Member member) {
        return entry(member).filter(entry -> !entry.getTooLong()).map(MemberLabels::getLabelsMap);
    }

    Optional<MemberLabels> entry(Member member) {
        return Optional.ofNullable(entries.get(member.id()));
    }

    /** Whether the member has stated its labels since its last start. */
    private boolean isCurrent(Member member) {
        return entry(member)
                .filter(entry -> entry.getVersion() >= member.epoch())
                .isPresent();
    }

    /** Records what the member itself has just stated, which replaces any other entry. */
    synchronized void record(Member member, Map<String, String> labels) {
        MemberLabels before = entry(member).orElse(MemberLabels.getDefaultInstance());
        MemberLabels.Builder next = MemberLabels.newBuilder()
                .setMember(member.id().hex())
                .setVersion(Math.max(member.epoch(), before.getVersion() + 1))
                .putAllLabels(labels);
        if (next.build().getSerializedSize() > ENTRY_BYTES_MAX) {
            next.clearLabels().setTooLong(true);
        }
        if (!isCurrent(member)
                || next.getTooLong() != before.getTooLong()
                || !next.getLabelsMap().equals(before.getLabelsMap())) {
            merge(next.build());
        }
    }

    /** Keeps an entry if it is newer than the known one. Throws {@link IllegalArgumentException} if it is malformed. */
    public synchronized void merge(MemberLabels entry) {
        MemberId id = new MemberId(entry.getMember());
        if (entry.getSerializedSize() > ENTRY_BYTES_MAX) {
            throw new IllegalArgumentException("a member's labels have at most " + ENTRY_BYTES_MAX + " bytes");
        }
        MemberLabels before = entries.get(id);
        if (before != null && AGE.compare(entry, before) <= 0) {
            return;
        }
        long growth = entry.getSerializedSize() - (before == null ? 0L : before.getSerializedSize());
        if (bytes + growth <= BYTES_MAX) {
            entries.put(id, entry);
            bytes += growth;
        } else {
            forget(id);
        }
    }

    /** Forgets the members that were missing in the previous call too. Labels can arrive before the news of their member. */
    synchronized void retain(Set<MemberId> members) {
        strangers.stream().filter(id -> !members.contains(id)).forEach(this::forget);
        strangers =
                entries.keySet().stream().filter(id -> !members.contains(id)).collect(Collectors.toSet());
    }

    private void forget(MemberId id) {
        MemberLabels entry = entries.remove(id);
        bytes -= entry == null ? 0 : entry.getSerializedSize();
    }
}
