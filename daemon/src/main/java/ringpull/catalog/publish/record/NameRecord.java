package ringpull.catalog.publish.record;

import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.function.ToIntFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import ringpull.catalog.publish.record.NameVersion.State;
import ringpull.core.blob.Digest;
import ringpull.v1.PublishedVersion.Delta;

/**
 * What the ring knows about a published name. Every change is a {@link #merge}, which gives the same result in any order.
 *
 * @param versions the newest first. That is the current one
 * @param deltas of the current version
 * @param removedUpTo the versions with this stamp or a lower one are removed, also those that arrive later
 */
public record NameRecord(
        String name,
        List<NameVersion> versions,
        List<Delta> deltas,
        Setting copies,
        Setting keep,
        long removedUpTo,
        Witnesses witnesses) {
    public static final int DEFAULT_COPIES = 2;
    public static final int DEFAULT_KEEP = 3;
    public static final int COPIES_MAX = 32;

    /** The current version and 1,000 earlier ones. */
    public static final int VERSIONS_MAX = 1_001;

    /** The number of versions whose publisher is recorded. */
    private static final int PUBLISHERS_MAX = 101;

    /** Without a limit, a member could set a stamp that no later version can exceed. */
    private static final Duration AHEAD_MAX = Duration.ofDays(1);

    /** A number that the name remembers. The later one wins, and then the higher one. */
    public record Setting(long stamp, int value) {
        public static final Setting UNSET = new Setting(0, 0);

        /** The stamp of a number that was found in a node's pins. Any command overrides it. */
        private static final long FOUND = 1;

        private static final Comparator<Setting> ORDER =
                Comparator.comparingLong(Setting::stamp).thenComparingInt(Setting::value);

        public boolean isGiven() {
            return stamp > FOUND;
        }

        int orElse(int fallback) {
            return stamp > 0 ? value : fallback;
        }

        Setting merge(Setting other) {
            return ORDER.compare(this, other) > 0 ? this : other;
        }
    }

    public NameRecord {
        List<NameVersion> sorted = new ArrayList<>(versions);
        sorted.sort(NameVersion.NEWEST_FIRST);
        versions = IntStream.range(0, Math.min(sorted.size(), VERSIONS_MAX))
                .mapToObj(age ->
                        age < PUBLISHERS_MAX ? sorted.get(age) : sorted.get(age).anonymous())
                .map(version -> version.stamp() <= removedUpTo ? version.atLeast(State.REMOVED) : version)
                .toList();
        deltas = List.copyOf(deltas);
    }

    /** The record of a name that this node has not heard of. */
    public static NameRecord unknown(String name) {
        return new NameRecord(name, List.of(), List.of(), Setting.UNSET, Setting.UNSET, 0, Witnesses.NONE);
    }

    public boolean isKnown() {
        return !versions.isEmpty();
    }

    /** The stamp of the newest version; 0 if there is none. */
    public long stamp() {
        return isKnown() ? versions.getFirst().stamp() : 0;
    }

    /** The version that the name resolves to. Empty if that was removed. */
    public Optional<NameVersion> current() {
        return versions.stream().findFirst().filter(version -> !version.isRemoved());
    }

    public Optional<NameVersion> find(Digest root) {
        return versions.stream().filter(version -> version.root().equals(root)).findFirst();
    }

    /** The versions that can be pulled under the name, the newest first. */
    public Stream<NameVersion> history() {
        return versions.stream().filter(version -> !version.isRemoved());
    }

    /** The versions that must stay pinned, the newest first. */
    public List<NameVersion> kept() {
        return versions.stream()
                .filter(NameVersion::isKept)
                .limit(keptVersions())
                .toList();
    }

    public int keptVersions() {
        return keep.orElse(DEFAULT_KEEP);
    }

    public int wantedCopies() {
        return copies.orElse(DEFAULT_COPIES);
    }

    /** Whether the record decides what is pinned. Until a node of 0.10.0 has published under the name, no pin is released for it. */
    public boolean ownsPins() {
        return keep.isGiven() || versions.stream().anyMatch(NameVersion::isPromised);
    }

    public NameRecord merge(NameRecord other) {
        if (equals(other)) {
            return this;
        }
        Map<Digest, NameVersion> all = new HashMap<>();
        Stream.concat(versions.stream(), other.versions.stream())
                .forEach(version -> all.merge(version.root(), version, NameVersion::merge));
        int order = isKnown() && other.isKnown()
                ? NameVersion.NEWEST_FIRST.compare(versions.getFirst(), other.versions.getFirst())
                : Boolean.compare(other.isKnown(), isKnown());
        boolean isNewer = order == 0 ? sizeBytes(deltas) > sizeBytes(other.deltas) : order < 0;
        return new NameRecord(
                name,
                List.copyOf(all.values()),
                isNewer ? deltas : other.deltas,
                copies.merge(other.copies),
                keep.merge(other.keep),
                Math.max(removedUpTo, other.removedUpTo),
                witnesses.merge(other.witnesses));
    }

    private static int sizeBytes(List<Delta> deltas) {
        return deltas.stream().mapToInt(Delta::getSerializedSize).sum();
    }

    /**
     * A stamp above all in this record, whatever the clock says.
     *
     * @param jitter less than a million. It separates two nodes that follow the same version with slow clocks
     */
    public long nextStamp(Instant now, int jitter) {
        return Math.max(micros(now), highestStamp() + VERSIONS_MAX + 1 + jitter);
    }

    /** Makes a version the current one. Its stamp must come from {@link #nextStamp}. */
    public NameRecord with(NameVersion version, List<Delta> itsDeltas) {
        return merge(
                new NameRecord(name, List.of(version), itsDeltas, Setting.UNSET, Setting.UNSET, 0, Witnesses.NONE));
    }

    public NameRecord with(Witnesses next) {
        return new NameRecord(name, versions, deltas, copies, keep, removedUpTo, next);
    }

    public NameRecord withCopies(Setting next) {
        return new NameRecord(name, versions, deltas, copies.merge(next), keep, removedUpTo, witnesses);
    }

    public NameRecord withKeep(Setting next) {
        return new NameRecord(name, versions, deltas, copies, keep.merge(next), removedUpTo, witnesses);
    }

    /** Adopts the number of versions that a node has remembered for itself. Of all nodes' numbers, the highest counts. */
    public NameRecord withKeepOfNode(int number) {
        return number == keptVersions() ? this : withKeep(new Setting(Setting.FOUND, number));
    }

    /** Sets the copies of the versions that were published without a number. */
    public NameRecord withFoundCopies(ToIntFunction<NameVersion> found) {
        List<NameVersion> counted = versions.stream()
                .map(version -> version.isPromised() ? version : recounted(version, found.applyAsInt(version)))
                .toList();
        return new NameRecord(name, counted, deltas, copies, keep, removedUpTo, witnesses);
    }

    /**
     * The first count can miss a holder that is restarting. A later one may include replaced copies, so it raises the number only up
     * to the name's.
     */
    private NameVersion recounted(NameVersion version, int found) {
        return version.withCopies(
                version.copies() == 0 ? found : Math.max(version.copies(), Math.min(found, wantedCopies())));
    }

    /** Moves the selected versions forward to a state. */
    public NameRecord marking(Predicate<NameVersion> isSelected, State state) {
        List<NameVersion> marked = versions.stream()
                .map(version -> isSelected.test(version) ? version.atLeast(state) : version)
                .toList();
        return new NameRecord(name, marked, deltas, copies, keep, removedUpTo, witnesses);
    }

    /** Removes all versions so far. The settings stay for the next one. */
    public NameRecord removed() {
        return new NameRecord(name, versions, deltas, copies, keep, Math.max(removedUpTo, stamp()), witnesses);
    }

    /** The date of the record, if that is so late that this node's clock or another one must be wrong. */
    public Optional<Instant> tooLate(Instant now) {
        return highestStamp() > micros(now.plus(AHEAD_MAX))
                ? Optional.of(Instant.EPOCH.plus(highestStamp(), ChronoUnit.MICROS))
                : Optional.empty();
    }

    /** Dates everything that is {@link #tooLate} just after the rest, so that it does not block the name for ever. */
    public NameRecord backdated(Instant now) {
        long limit = micros(now.plus(AHEAD_MAX));
        long last = 0;
        List<NameVersion> dated = new ArrayList<>();
        for (NameVersion version : versions.reversed()) {
            last = version.stamp() > limit ? last + 1 : version.stamp();
            dated.add(version.at(last));
        }
        long latest = Math.max(last, Setting.FOUND + 1);
        return new NameRecord(
                name,
                dated,
                deltas,
                copies.stamp > limit ? new Setting(latest, copies.value) : copies,
                keep.stamp > limit ? new Setting(latest, keep.value) : keep,
                removedUpTo > limit ? 0 : removedUpTo,
                witnesses);
    }

    private long highestStamp() {
        return Math.max(Math.max(stamp(), removedUpTo), Math.max(copies.stamp, keep.stamp));
    }

    private static long micros(Instant time) {
        return time.getEpochSecond() * 1_000_000 + time.getNano() / 1_000;
    }
}
