package ringpull.catalog.publish.keep;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.catalog.publish.keep.NameSite.CopyOrder;
import ringpull.catalog.publish.keep.NameSite.Purpose;
import ringpull.catalog.publish.keep.NameSite.VersionPin;
import ringpull.catalog.publish.record.NameRecord;
import ringpull.catalog.publish.record.NameVersion;
import ringpull.catalog.publish.record.Witnesses;
import ringpull.cluster.ring.Member;
import ringpull.core.blob.Digest;

/** Looks after one name, on a node that is its witness, has a copy, or is in doubt about it. Used by one thread at a time. */
final class NameWatch {
    /** Enough to replace every witness. */
    private static final int CHANGES_MAX = 2 * Witnesses.MAX;

    private final NameSite site;
    private final String name;
    private final Map<Digest, VersionWatch> versions = new HashMap<>();
    private Set<Digest> pinned = Set.of();

    /**
     * A kept version with too few copies.
     *
     * @param isDue whether this node must order a copy now
     * @param countedAt the uptime at which the census began
     */
    record Shortage(
            CopyOrder order,
            boolean isCurrent,
            List<Member> copies,
            int wanted,
            boolean isLost,
            boolean isDue,
            Duration countedAt) {
        String name() {
            return order.name();
        }

        Digest root() {
            return order.root();
        }
    }

    /**
     * @param nodes the names of the witnesses and holders. A change of one of them needs another check
     * @param isSettled false if the result may change at any time
     * @param awaited for how much longer an absent witness is waited for
     * @param isNeeded false if this node has nothing more to do with the name
     */
    record Findings(
            Optional<Quorum.Doubt> doubt,
            List<Shortage> shortages,
            Set<String> nodes,
            boolean isSettled,
            Optional<Duration> awaited,
            boolean isNeeded) {}

    NameWatch(NameSite site, String name) {
        this.site = site;
        this.name = name;
    }

    /** @param newHolders the names of nodes that have just taken a copy */
    Findings check(Stream<String> newHolders) throws IOException, InterruptedException {
        Inquiry census =
                Inquiry.census(site, name, Stream.concat(holders(), newHolders).toList());
        var _ = census.spread();
        tellWitnessesOfOwnPins(census);
        Retention.releasePins(site, name, census.quorum().doubt().isEmpty());
        WitnessChoice choice = new WitnessChoice(census, site.now());
        for (int i = 0; i < CHANGES_MAX && census.record().isKnown() && choice.isInCharge(); i++) {
            Optional<Witnesses> next = choice.next();
            if (next.isEmpty()) {
                break;
            }
            var _ = site.change(name, known -> known.with(next.get()));
            var _ = census.spread();
        }
        if (choice.isInCharge()
                && !census.record().witnesses().members().isEmpty()
                && census.quorum().isStored()) {
            Retention.countInherited(site, census);
        }
        Retention.releaseReplaced(site, census);

        Quorum quorum = census.quorum();
        NameRecord record = census.record();
        List<Shortage> shortages = count(
                census,
                choice.isInCharge() && quorum.isStored() && !quorum.witnesses().isEmpty());
        List<VersionPin> pins = site.pins(name);
        Witnesses witnesses = record.witnesses();
        Optional<Quorum.Doubt> doubt = quorum.doubt().filter(_ -> record.isKnown());
        return new Findings(
                doubt,
                quorum.isRefused() ? List.of() : shortages,
                Stream.concat(
                                Stream.concat(witnesses.members().stream(), witnesses.lost().stream())
                                        .map(Witnesses.Witness::name),
                                holders())
                        .collect(Collectors.toSet()),
                (quorum.isStored() || !record.isKnown())
                        && quorum.absentees().stream().map(quorum::absence).allMatch(census.ring()::isAwaited)
                        && versions.values().stream().allMatch(VersionWatch::isSettled),
                quorum.absentees().stream()
                        .map(witness -> census.ring()
                                .patience()
                                .minus(quorum.absence(witness).lasted()))
                        .min(Comparator.naturalOrder()),
                doubt.isPresent()
                        || !pins.isEmpty()
                        || witnesses.contains(census.ring().self().id()));
    }

    private Stream<String> holders() {
        return versions.values().stream().flatMap(version -> version.holders().stream());
    }

    /** A record that arrives makes a witness count the copies again. */
    private void tellWitnessesOfOwnPins(Inquiry census) throws InterruptedException {
        Set<Digest> before = pinned;
        Member self = census.ring().self();
        pinned = census.record().kept().stream()
                .map(NameVersion::root)
                .filter(root -> census.holders(root).stream()
                        .anyMatch(reply -> reply.member().id().equals(self.id())))
                .collect(Collectors.toSet());
        if (!pinned.equals(before)) {
            var _ = site.send(
                    census.quorum().voters().stream()
                            .map(NameReply::member)
                            .filter(member -> !member.id().equals(self.id()))
                            .toList(),
                    census.record());
        }
    }

    private List<Shortage> count(Inquiry census, boolean ordersCopies) throws IOException {
        NameRecord record = census.record();
        List<NameVersion> kept = record.kept();
        versions.keySet().retainAll(kept.stream().map(NameVersion::root).collect(Collectors.toSet()));
        List<Shortage> shortages = new ArrayList<>();
        for (NameVersion version : kept) {
            Digest root = version.root();
            VersionWatch watch = versions.computeIfAbsent(root, VersionWatch::new);
            int wanted = Retention.wantedCopies(census, version);
            List<Member> copies = census.copies(root);
            boolean isDue = watch.isRepairDue(census, wanted)
                    && ordersCopies
                    && census.ring().allowsCopies();
            if (copies.size() < wanted) {
                boolean isLost = census.holders(root).isEmpty();
                shortages.add(new Shortage(
                        new CopyOrder(name, root, List.of(), record.keptVersions(), false, Purpose.of(record)),
                        version.stamp() == record.stamp(),
                        copies,
                        wanted,
                        isLost,
                        isDue && !(isLost && site.cachers(root).isEmpty()),
                        census.ring().uptime()));
            }
            if (watch.isReleaseDue(census.ring(), isSurplus(census, version))) {
                for (VersionPin pin : site.pins(name)) {
                    if (pin.root().equals(root) && !pin.isBorrowed()) {
                        site.release(pin);
                    }
                }
            }
        }
        return shortages;
    }

    /** Only members that stay and own their pins are relied on. */
    private boolean isSurplus(Inquiry census, NameVersion version) {
        List<Member> reliable = census.holders(version.root()).stream()
                .filter(reply -> reply.isStaying() && !reply.borrowed().contains(version.root()))
                .map(NameReply::member)
                .toList();
        Member self = census.ring().self();
        return version.isPromised()
                && census.quorum().doubt().isEmpty()
                && reliable.stream().anyMatch(member -> member.id().equals(self.id()))
                && Placement.isSurplus(name, self, reliable, version.copies());
    }
}
