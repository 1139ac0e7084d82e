package ringpull.catalog.publish.keep;

import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import ringpull.catalog.publish.record.NameRecord;
import ringpull.catalog.publish.record.NameVersion;
import ringpull.catalog.publish.record.Witnesses;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Digest;
import ringpull.v1.NameState.Standing;

/** Asks the members that may know a name, and brings them up to date. Used by one thread, which it blocks. */
public final class Inquiry {
    /** A reply can name other witnesses, which are asked in the next round. */
    private static final int ROUNDS_MAX = 4;

    private final NameSite site;
    private final String name;
    private final RingPicture ring;
    private final List<Member> contacts = new ArrayList<>();
    private final Set<MemberId> asked = new HashSet<>();
    private final Map<MemberId, NameReply> replies = new LinkedHashMap<>();
    private boolean listsPins;
    private NameRecord record;

    private Inquiry(NameSite site, String name) {
        this.site = site;
        this.name = name;
        ring = site.ring();
        record = site.record(name);
        asked.add(ring.self().id());
        contacts.addAll(site.keepers(name));
        contacts.addAll(site.users(name));
    }

    /** Finds the newest version. The holders are asked only if the witnesses do not suffice. */
    public static Inquiry lookUp(NameSite site, String name) throws InterruptedException {
        Inquiry inquiry = new Inquiry(site, name);
        inquiry.gather();
        if (!inquiry.record.isKnown() || inquiry.quorum().doubt().isPresent()) {
            inquiry.contacts.addAll(site.announcedHolders(name));
            inquiry.gather();
        }
        return inquiry;
    }

    /** Also finds out who has pinned each version. */
    public static Inquiry census(NameSite site, String name) throws InterruptedException {
        return census(site, name, List.of());
    }

    /** @param holders the names of nodes that may have pins, but may not have announced them yet */
    static Inquiry census(NameSite site, String name, Collection<String> holders) throws InterruptedException {
        Inquiry inquiry = new Inquiry(site, name);
        inquiry.listsPins = true;
        inquiry.contacts.addAll(site.announcedHolders(name));
        inquiry.named(holders.stream()).forEach(inquiry.contacts::add);
        inquiry.gather();
        return inquiry;
    }

    /** Asks these members too. */
    void include(List<Member> members) throws InterruptedException {
        contacts.addAll(members);
        gather();
    }

    private void gather() throws InterruptedException {
        for (int round = 0; round < ROUNDS_MAX; round++) {
            List<Member> next = Stream.concat(contacts.stream(), inRecord())
                    .filter(member -> asked.add(member.id()))
                    .toList();
            take(next.isEmpty() ? List.of() : site.ask(next, name, listsPins));
            if (next.isEmpty() || inRecord().allMatch(member -> asked.contains(member.id()))) {
                return;
            }
        }
    }

    private Stream<Member> inRecord() {
        Witnesses witnesses = record.witnesses();
        Stream<String> holders = listsPins
                ? record.versions().stream()
                        .filter(NameVersion::isKept)
                        .flatMap(version -> Stream.concat(Stream.of(version.publisher()), version.holders().stream()))
                : Stream.empty();
        return Stream.concat(
                Stream.concat(witnesses.members().stream(), witnesses.lost().stream())
                        .flatMap(witness -> ring.live(witness.id()).stream()),
                named(holders));
    }

    private Stream<Member> named(Stream<String> names) {
        return names.distinct()
                .flatMap(node -> ring.named(node).stream())
                .filter(node -> node.absence().isLive())
                .map(RingPicture.Node::member);
    }

    private void take(List<NameReply> arrived) {
        arrived.forEach(reply -> replies.put(reply.member().id(), reply));
        NameReply own = site.reply(name, listsPins);
        replies.put(ring.self().id(), own);
        record = own.record();
    }

    /** Sends this node's record to the members that have replied with another. Returns whether enough of them have it on disk now. */
    public boolean spread() throws InterruptedException {
        take(List.of());
        for (int round = 0; round < ROUNDS_MAX && record.isKnown(); round++) {
            NameRecord sent = record;
            List<Member> behind = behind();
            if (!behind.isEmpty()) {
                take(site.send(behind, sent));
            }
            if (record.equals(sent)) {
                break;
            }
            gather();
        }
        return quorum().isStored();
    }

    /** The record after the last reply. */
    public NameRecord record() {
        return record;
    }

    public Quorum quorum() {
        return new Quorum(ring, record, Map.copyOf(replies));
    }

    /** The members that have replied, and do not have this node's record on disk. */
    public List<Member> behind() {
        return others().filter(reply -> record.isKnown() && !hasStored(reply))
                .map(NameReply::member)
                .toList();
    }

    /** Spreads the record. Returns whether another member that stays in the ring has it on disk. */
    public boolean handOver() throws InterruptedException {
        var _ = spread();
        return others().anyMatch(reply -> hasStored(reply) && !reply.isLeaving());
    }

    private boolean hasStored(NameReply reply) {
        return reply.isSaved() && reply.record().equals(record);
    }

    public RingPicture ring() {
        return ring;
    }

    /** Including this node's. */
    Collection<NameReply> replies() {
        return replies.values();
    }

    Stream<NameReply> others() {
        return replies.values().stream()
                .filter(reply -> !reply.member().id().equals(ring.self().id()));
    }

    /** Whether a node has said that it has no pin of this version. */
    boolean denies(String node, Digest root) {
        return replies.values().stream()
                .anyMatch(reply -> reply.member().name().equals(node)
                        && reply.standing() != Standing.UNKNOWN
                        && !reply.pinned().contains(root));
    }

    boolean hasAllReplies() {
        return replies.size() == asked.size();
    }

    /** The members that have confirmed a pin of this version. Only they can replace another pin. */
    List<NameReply> pinners(Digest root) {
        return holders(root).stream()
                .filter(reply -> reply.standing() != Standing.UNKNOWN)
                .toList();
    }

    /** The same, and the members of 0.9.0 that seem to have one. */
    List<NameReply> holders(Digest root) {
        return replies.values().stream()
                .filter(reply -> reply.pinned().contains(root))
                .toList();
    }

    /** Those of them that count as its copies. A drained node is about to be removed. */
    public List<Member> copies(Digest root) {
        return holders(root).stream()
                .filter(reply -> !reply.isDrained())
                .map(NameReply::member)
                .toList();
    }
}
