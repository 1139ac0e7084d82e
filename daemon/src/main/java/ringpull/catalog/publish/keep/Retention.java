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

    /** The number of copies that a kept version must have. 0 if the record does not say. */
    public static int wantedCopies(Inquiry inquiry, NameVersion version) {
        return inquiry.record().copies().isGiven() || inquiry.ring().canHaveSecondCopy()
                ? version.copies()
                : Math.min(1, version.copies());
    }

    /** A version that 0.9.0 has published keeps the copies that it has, and the current one gets at least the name's number. */
    static void countInherited(NameSite site, Inquiry census) throws IOException, InterruptedException {
        NameRecord record = census.record();
        NameRecord counted = record.withFoundCopies(version -> {
            int found = version.isKept()
                    ? Math.min(
                            NameRecord.COPIES_MAX,
                            census.pinners(version.root()).size())
                    : 0;
            return found > 0 && version.stamp() == record.stamp() ? Math.max(found, record.wantedCopies()) : found;
        });
        if (!counted.equals(record)) {
            var _ = site.change(record.name(), _ -> counted);
            var _ = census.spread();
        }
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
            boolean isHeld = !inquiry.pinners(version.root()).isEmpty();
            // An absent holder of a version from 0.9.0 may remember a higher number of versions.
            if (version.isKept()
                    && newer >= record.keptVersions()
                    && (isHeld || version.isPromised() || record.keep().isGiven())) {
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
        long others = census.pinners(root).stream()
                .filter(reply -> !reply.isDrained()
                        && !reply.member().id().equals(census.ring().self().id()))
                .count();
        return census.record().kept().stream()
                .anyMatch(
                        version -> version.root().equals(root) && others < Math.max(1, wantedCopies(census, version)));
    }
}
