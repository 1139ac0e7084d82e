package ringpull.catalog.publish.keep;

import io.grpc.Status;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import ringpull.catalog.publish.keep.NameSite.Copied;
import ringpull.catalog.publish.keep.NameSite.CopyOrder;
import ringpull.catalog.publish.keep.NameSite.Purpose;
import ringpull.catalog.publish.record.NameRecord;
import ringpull.catalog.publish.record.NameRecord.Setting;
import ringpull.catalog.publish.record.NameVersion;
import ringpull.catalog.publish.record.Witnesses;
import ringpull.cluster.ring.Member;
import ringpull.core.blob.Digest;
import ringpull.store.StoreFull;
import ringpull.v1.PublishRequest;
import ringpull.v1.PublishedVersion.Delta;

/** Moves a name to a version that is on this node: first the copies, then the record, and only then are older versions released. */
public final class NameMove {
    private final NameSite site;
    private final PublishRequest request;
    private final String name;

    /** Records the version on this node, and pins it unless the name keeps none. Returns when both are on disk. */
    public interface OwnPin {
        void set(int keep) throws IOException, StoreFull;
    }

    /**
     * @param record this node's, afterwards. Its current version may be a later one
     * @param holders the names of the nodes that have pinned the version, this one first
     * @param shortage why they are too few
     * @param unconfirmed why other nodes may still get the previous version
     */
    public record Moved(
            NameRecord record, List<String> holders, Optional<String> shortage, Optional<String> unconfirmed) {}

    /** @throws IllegalArgumentException if the request's numbers are invalid */
    public NameMove(NameSite site, PublishRequest request) {
        this.site = site;
        this.request = request;
        this.name = request.getName();
        if (request.getKeep() < 0) {
            throw new IllegalArgumentException("--keep must not be negative");
        }
        if (request.hasCopies() && (request.getCopies() < 1 || request.getCopies() > NameRecord.COPIES_MAX)) {
            throw new IllegalArgumentException("--copies must be between 1 and " + NameRecord.COPIES_MAX);
        }
    }

    /** The number of versions that the name will keep. */
    public int keep(NameRecord record) {
        int keep = request.hasKeep() ? request.getKeep() : record.keptVersions();
        if (keep == 0 && !request.getPod().isEmpty()) {
            throw new IllegalArgumentException(
                    name + " keeps no version, and a Pod's files need a pin: pass --keep 1 or more");
        }
        return keep;
    }

    /** Applies a lower number of versions before the publication, for a store that needs their space. The current version stays. */
    public void lowerKeep(Inquiry census, int jitter) throws IOException, InterruptedException {
        int keep = Math.max(1, keep(census.record()));
        if (keep < census.record().keptVersions() && !census.quorum().isRefused()) {
            var _ = site.change(name, known -> known.withKeep(new Setting(known.nextStamp(site.now(), jitter), keep)));
        }
        if (census.spread()) {
            Retention.releaseReplaced(site, census);
        }
        Retention.releasePins(site, name, false);
    }

    /**
     * @param before a census of the name
     * @param jitter see {@link NameRecord#nextStamp}
     */
    public Moved run(Inquiry before, List<Delta> deltas, OwnPin own, int jitter)
            throws IOException, StoreFull, InterruptedException {
        Digest root = Digest.parse(request.getRoot());
        Member self = before.ring().self();
        int keep = keep(before.record());
        int asked = request.hasCopies() ? request.getCopies() : before.record().wantedCopies();
        boolean isPinned = keep > 0 || (request.getPin() && request.hasCopies());
        Purpose purpose = request.hasCopies() ? Purpose.DEMANDED : Purpose.of(before.record());
        CopyOrder order = new CopyOrder(name, root, deltas, keep, request.getPin() && request.hasCopies(), purpose);

        List<Member> others = before.copies(root).stream()
                .filter(member -> !member.id().equals(self.id()))
                .toList();
        boolean isCopied =
                isPinned && (purpose == Purpose.DEMANDED || before.ring().allowsCopies());
        Copied copied = copy(order, List.of(self), others, isCopied ? asked - 1 : 0);
        if (copied.failure().isPresent() && keep < before.record().keptVersions()) {
            lowerKeep(before, jitter);
            copied = copy(order, List.of(self), others, asked - 1);
        }
        // The copies may have taken so long that the first ones were given up.
        Inquiry inquiry = Inquiry.census(site, name, copied.holders());
        copied = replaceReleased(order, inquiry, copied);
        if (purpose == Purpose.DEMANDED && copied.failure().isPresent()) {
            throw Status.FAILED_PRECONDITION
                    .withDescription(
                            name + " was not changed: " + copied.failure().get())
                    .asRuntimeException();
        }
        own.set(keep);
        List<String> holders = withSelf(self, copied.holders());
        Optional<Witnesses> first = new WitnessChoice(inquiry, site.now()).first();
        var _ = site.change(name, known -> {
            long stamp = known.nextStamp(site.now(), jitter);
            int promised = known.find(root)
                    .filter(NameVersion::isKept)
                    .map(kept -> kept.copies() > 0
                            ? kept.copies()
                            : before.pinners(root).size())
                    .orElse(0);
            NameVersion version = new NameVersion(
                    root,
                    stamp,
                    self.name(),
                    request.getPod(),
                    Math.min(NameRecord.COPIES_MAX, Math.max(asked, promised)),
                    true,
                    holders,
                    keep > 0 ? NameVersion.State.KEPT : NameVersion.State.RELEASED);
            return known.with(version, deltas)
                    .withCopies(request.hasCopies() ? new Setting(stamp, asked) : Setting.UNSET)
                    .withKeep(request.hasKeep() ? new Setting(stamp, keep) : Setting.UNSET)
                    .with(first.orElse(known.witnesses()));
        });
        var _ = inquiry.spread();
        Optional<String> unconfirmed = inquiry.quorum().unconfirmed();

        // Another command may have released a pin before the name moved.
        if (inquiry.record().kept().stream().anyMatch(version -> version.root().equals(root))) {
            if (site.pins(name).stream().noneMatch(pin -> pin.root().equals(root))) {
                own.set(keep);
            }
            copied = replaceReleased(order, inquiry, copied);
        }
        Retention.releaseReplaced(site, inquiry);
        boolean isExcused = purpose == Purpose.DEFAULT && !inquiry.ring().canHaveSecondCopy();
        return new Moved(
                inquiry.record(),
                isPinned ? withSelf(self, copied.holders()) : List.of(),
                copied.failure().filter(_ -> !isExcused),
                unconfirmed);
    }

    private static List<String> withSelf(Member self, List<String> others) {
        return Stream.concat(Stream.of(self.name()), others.stream()).toList();
    }

    /** Makes the copies again that their holders no longer confirm. */
    private Copied replaceReleased(CopyOrder order, Inquiry census, Copied made) throws InterruptedException {
        List<String> left = made.holders().stream()
                .filter(holder -> order.keep() == 0 || !census.denies(holder, order.root()))
                .toList();
        List<Member> placed = withSelf(census.ring().self(), left).stream()
                .flatMap(holder -> census.ring().named(holder).stream())
                .map(RingPicture.Node::member)
                .toList();
        Copied again = copy(order, placed, List.of(), made.holders().size() - left.size());
        return new Copied(
                Stream.concat(left.stream(), again.holders().stream()).toList(),
                made.refusers(),
                made.failure().or(again::failure));
    }

    /** @param first members that have the version already, and only confirm it */
    private Copied copy(CopyOrder order, List<Member> holders, List<Member> first, int count)
            throws InterruptedException {
        if (count <= 0) {
            return new Copied(List.of(), List.of(), Optional.empty());
        }
        List<Member> placed = Stream.concat(holders.stream(), first.stream()).toList();
        List<Member> further = Placement.choose(
                site.takers(name), placed, site.cachers(order.root()), Math.max(1, count - first.size()));
        return site.copy(order, Stream.concat(first.stream(), further.stream()).toList(), count);
    }
}
