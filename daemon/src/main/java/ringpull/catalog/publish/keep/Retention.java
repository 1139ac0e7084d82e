package ringpull.catalog.publish.keep;

import java.io.IOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import ringpull.catalog.publish.keep.NameSite.VersionPin;
import ringpull.catalog.publish.record.NameRecord;
import ringpull.catalog.publish.record.NameVersion;
import ringpull.core.blob.Digest;

/** Decides which versions a name releases, and makes a node's pins agree with the record. It never deletes a file. */
public final class Retention {
    /** A version is copied before the name moves to it. After this time, its command is assumed to have failed. */
    static final Duration UNPUBLISHED_KEPT = Duration.ofHours(1);

    private Retention() {}

    /** The number of copies that a kept version must have. 0 if the record does not say, and none is restored. */
    public static int wantedCopies(Inquiry inquiry, NameVersion version) {
        NameRecord record = inquiry.record();
        int copies = version.copies() > 0
                ? version.copies()
                : version.stamp() == record.stamp()
                                && !record.witnesses().members().isEmpty()
                        ? record.wantedCopies()
                        : 0;
        return record.copies().isGiven() || inquiry.ring().canHaveSecondCopy() ? copies : Math.min(1, copies);
    }

    /**
     * Releases the versions that enough newer ones have replaced, on all nodes. Only a version with a confirmed holder replaces another,
     * and only if the witnesses have stored it. The inquiry must be a census, and must have spread the record.
     */
    static void releaseReplaced(NameSite site, Inquiry inquiry) throws IOException, InterruptedException {
        NameRecord record = inquiry.record();
        if (!record.ownsPins() || !inquiry.quorum().isStored()) {
            return;
        }
        Set<NameVersion> replaced = new HashSet<>();
        int newer = 0;
        for (NameVersion version : record.versions()) {
            boolean isHeld = !inquiry.holders(version.root()).isEmpty();
            // An absent holder of a version from 0.9.0 may remember a higher number of versions.
            if (version.isKept()
                    && newer >= record.keptVersions()
                    && (isHeld || version.copies() > 0 || record.keep().isGiven())) {
                replaced.add(version);
            }
            newer += version.isKept() && isHeld ? 1 : 0;
        }
        if (!replaced.isEmpty()) {
            var _ = site.change(record.name(), _ -> record.marking(replaced::contains, NameVersion.State.RELEASED));
            releasePins(site, record.name(), false);
            var _ = inquiry.spread();
        }
    }

    /**
     * Releases this node's pins of the versions that its record no longer keeps.
     *
     * @param isUpToDate whether the record has every publication. Only then is a copy given up that was never published
     */
    public static void releasePins(NameSite site, String name, boolean isUpToDate) throws IOException {
        for (VersionPin pin : site.pins(name)) {
            NameRecord record = site.record(name);
            boolean isEnded = isUnpublished(record, pin)
                    ? isUpToDate && pin.pinnedAt().plus(UNPUBLISHED_KEPT).isBefore(site.now())
                    : record.find(pin.root())
                            .filter(version -> !version.isKept())
                            .isPresent();
            if (isEnded) {
                site.release(pin);
            }
        }
    }

    /** Whether a pin was made for a publication that the record does not have. */
    static boolean isUnpublished(NameRecord record, VersionPin pin) {
        if (pin.awaits().isEmpty()) {
            return false;
        }
        long before = pin.awaits().getAsLong();
        Optional<NameVersion> version = record.find(pin.root());
        return version.isPresent()
                ? !version.get().isKept() && version.get().stamp() <= before
                : record.versions().size() < NameRecord.VERSIONS_MAX
                        || record.versions().getLast().stamp() <= before;
    }

    /** Whether the name keeps a version, and the other members have too few copies without this node's. */
    public static boolean needsOwnCopy(Inquiry census, Digest root) {
        long others = census.copies(root).stream()
                .filter(member -> !member.id().equals(census.ring().self().id()))
                .count();
        return census.record().kept().stream()
                .anyMatch(
                        version -> version.root().equals(root) && others < Math.max(1, wantedCopies(census, version)));
    }
}
