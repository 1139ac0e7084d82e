package ringpull.cluster.swarm;

import com.google.common.collect.Comparators;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.ring.MemberId;

/** Builds and sends a home's grants. Each grant carries the puller's full state, so a lost one does no harm. */
final class GrantSender {
    private static final long REPORT_INTERVAL_PER_PULLER_NANOS = SwarmLimits.MILLIS;

    /** Minimum number of refused pullers before the home gives up on the origin; all of them in a smaller swarm. */
    private static final int REFUSALS_TO_GIVE_UP = 3;

    private static final int SMALL_BLOB_CHUNKS = 16;
    private static final int NEIGHBOURS_MIN = 4;

    private final SwarmContext context;
    private final PulledBlob blob;
    private final StreamBudget budget;
    private final @Nullable RackPuller rackPuller;

    /** The number of pullers at which those that read directly from holders were last updated. */
    private int updatedAt;

    private long leasesAnnounced;

    /** @param rackPuller null unless this is a rack's home */
    GrantSender(SwarmContext context, PulledBlob blob, StreamBudget budget, @Nullable RackPuller rackPuller) {
        this.context = context;
        this.blob = blob;
        this.budget = budget;
        this.rackPuller = rackPuller;
    }

    /** Replies to a puller's latest report. */
    void send(PullerRecord puller) {
        context.send(puller.id, grant(puller));
    }

    /**
     * Sends the current counts to the pullers that read directly from holders, if the number of pullers has grown by a
     * quarter. They may have to change to leases.
     *
     * @param answered a puller that has just been sent the counts
     */
    void updateDirectReaders(@Nullable PullerRecord answered) {
        PullerCounts counts = counts();
        int now = counts.downloading() + counts.otherRacks();
        if (4 * now > 5 * updatedAt) {
            updatedAt = now;
            blob.pullers().stream()
                    .filter(puller -> puller != answered && puller.readsDirectly())
                    .forEach(this::send);
        }
        updatedAt = Math.min(updatedAt, now);
    }

    /** Tells the racks of new leases, so that they are ready to read each chunk as soon as another rack has it. */
    void updateRacks(LeaseBook book) {
        if (book.leasesGranted() != leasesAnnounced) {
            leasesAnnounced = book.leasesGranted();
            blob.pullers().stream()
                    .filter(puller -> puller.isRack() && !puller.report.isFinished())
                    .forEach(this::send);
        }
    }

    private PullerCounts counts() {
        return new PullerCounts(
                blob.pullers().size(), blob.finished(), rackPuller == null ? 0 : rackPuller.otherRacks());
    }

    private PullMessage.Grant grant(PullerRecord puller) {
        LeaseBook book = blob.book();
        List<RunLease> leases = puller.leases.values().stream()
                .limit(SwarmLimits.LEASES_PER_PULLER)
                .map(GrantedLease::message)
                .toList();
        return new PullMessage.Grant(
                blob.digest(),
                blob.scope(),
                puller.report.registered().nonce(),
                blob.sizeBytes(),
                leases,
                neighbours(puller),
                counts(),
                reportIntervalNanos(puller),
                book == null ? List.of() : book.orphans(),
                book == null ? List.of() : inOtherRacks(puller, book),
                isRefusedByOrigin(),
                book == null || !puller.isRack() ? List.of() : leasedToOthers(puller, book),
                advice(puller),
                blob.pause(context.nowNanos()));
    }

    /** The first puller that still reads from holders compares them with the origin, so that the origin gets one probe for the swarm. */
    private PullMessage.OriginAdvice advice(PullerRecord puller) {
        PullMessage.OriginAdvice own = rackPuller == null ? PullMessage.OriginAdvice.PROBE : rackPuller.advice();
        if (blob.hasSlowHolders()) {
            return PullMessage.OriginAdvice.USE;
        }
        boolean isFirst = puller.report.usesHolders()
                && blob.pullers().stream()
                        .takeWhile(other -> other != puller)
                        .noneMatch(other -> other.report.usesHolders() && !other.report.isFinished());
        // Another rack may just have a bad path to the holders, so each rack measures for itself.
        if (isFirst && own.allowsProbe()) {
            return PullMessage.OriginAdvice.PROBE;
        }
        LeaseBook book = blob.book();
        return own == PullMessage.OriginAdvice.WAIT
                        || budget.isQueued()
                        || (book == null ? blob.isFirstLeaseAlive : book.isAdvancing(context.timeouts()))
                ? PullMessage.OriginAdvice.WAIT
                : PullMessage.OriginAdvice.NONE;
    }

    /** Returns the report interval for pullers without leases. It grows with their number to limit the home's load. */
    long reportIntervalNanos() {
        return Math.clamp(
                blob.pullers().size() * REPORT_INTERVAL_PER_PULLER_NANOS,
                context.paced(SwarmLimits.REPORT_INTERVAL_MIN_NANOS),
                SwarmLimits.REPORT_INTERVAL_MAX_NANOS);
    }

    /** Returns the report interval for one puller: the maximum if it has finished and was not asked to report. */
    long reportIntervalNanos(PullerRecord puller) {
        LeaseBook book = blob.book();
        boolean isQuiet = book != null && puller.isDone(book) && !puller.isAsked();
        return isQuiet ? SwarmLimits.REPORT_INTERVAL_MAX_NANOS : reportIntervalNanos();
    }

    /** Returns the runs that other racks have if the recipient is a rack's home, otherwise an empty list. */
    private List<ChunkRun> inOtherRacks(PullerRecord puller, LeaseBook book) {
        if (rackPuller != null || puller.report.route().rack().isEmpty()) {
            return List.of();
        }
        ChunkBits others = new ChunkBits(book.chunks());
        for (PullerRecord other : blob.pullers()) {
            if (other != puller) {
                other.have().forEach(others::setAll);
                other.leases.values().stream()
                        .filter(lease -> lease.next > lease.first)
                        .forEach(lease -> others.setAll(new ChunkRun(lease.first, lease.next)));
            }
        }
        return others.longestRuns(SwarmLimits.RUNS_PER_REPORT, List.of());
    }

    /** Returns the rest of the other pullers' leases, in order and without overlaps, as a message requires. */
    private static List<ChunkRun> leasedToOthers(PullerRecord puller, LeaseBook book) {
        List<GrantedLease> leases = book.leases().stream()
                .filter(lease -> lease.puller != puller)
                .sorted(Comparator.comparingInt(lease -> lease.next))
                .limit(SwarmLimits.RUNS_PER_REPORT)
                .toList();
        List<ChunkRun> runs = new ArrayList<>();
        for (GrantedLease lease : leases) {
            int first = runs.isEmpty()
                    ? lease.next
                    : Math.max(lease.next, runs.getLast().end());
            if (first < lease.end) {
                runs.add(new ChunkRun(first, lease.end));
            }
        }
        return runs;
    }

    /** Returns whether the origin has refused every puller that could download from it. */
    private boolean isRefusedByOrigin() {
        if (rackPuller != null && rackPuller.isRefusedByOrigin()) {
            return true;
        }
        int refused = 0;
        for (PullerRecord puller : blob.pullers()) {
            if (puller.isRefusedByOrigin && !puller.report.usesHolders()) {
                refused++;
            } else if (!puller.report.upstream().source().isEmpty()) {
                return false;
            }
        }
        LeaseBook book = blob.book();
        boolean isWhole = book != null && book.complete();
        return refused > 0
                && !isWhole
                && refused >= Math.min(REFUSALS_TO_GIVE_UP, blob.pullers().size());
    }

    private List<MemberId> neighbours(PullerRecord puller) {
        List<PullerRecord> pullers = blob.pullers();
        if (puller.isRetired || (puller.report.isFinished() && !puller.isRack())) {
            return List.of();
        }
        if (rackPuller == null && !puller.report.route().rack().isEmpty()) {
            return oneOfEachRack(puller);
        }
        if (blob.finished() > 0 && puller.report.neighbours().count() < SwarmLimits.NEIGHBOURS_WANTED) {
            pullers = pullers.stream().filter(other -> !other.isRetired).toList();
        }
        int most = neighboursWanted();
        int wanted =
                Math.min(most, pullers.size() - 1) - puller.report.neighbours().count();
        Set<MemberId> chosen = new LinkedHashSet<>();
        if (rackPuller != null
                && (puller.report.neighbours().count() < SwarmLimits.NEIGHBOURS_WANTED || !puller.leases.isEmpty())) {
            chosen.addAll(rackPuller.contacts(puller));
        }
        boolean takesAll = wanted > 0 && pullers.size() <= most + 1;
        // Beside the contacts, a grant may not have room for all.
        int first = takesAll && !chosen.isEmpty() ? context.random().nextInt(pullers.size()) : 0;
        if (wanted > 0 && !takesAll && !puller.hasUsualNeighbours) {
            puller.hasUsualNeighbours = true;
            pullers = usualNeighbours(puller, pullers, wanted);
            takesAll = true;
        }
        int draws = takesAll ? pullers.size() : 2 * wanted;
        for (int i = 0; i < draws && chosen.size() < SwarmLimits.MEMBERS_PER_MESSAGE; i++) {
            PullerRecord other = pullers.get(
                    takesAll ? (first + i) % draws : context.random().nextInt(pullers.size()));
            List<MemberId> contacts = other.report.neighbours().contacts();
            if (other != puller && !contacts.isEmpty()) {
                chosen.add(contacts.get(context.random().nextInt(contacts.size())));
            }
        }
        chosen.remove(puller.id);
        return chosen.stream().limit(SwarmLimits.MEMBERS_PER_MESSAGE).toList();
    }

    /** Each neighbour costs messages, so a small blob and an overloaded ring get few. Pullers connect only when they know the size. */
    private int neighboursWanted() {
        LeaseBook book = blob.book();
        if (book == null) {
            return 0;
        }
        int useful =
                book.chunks() <= SMALL_BLOB_CHUNKS ? NEIGHBOURS_MIN + book.chunks() / 2 : SwarmLimits.NEIGHBOURS_WANTED;
        return Math.max(NEIGHBOURS_MIN, useful / context.timeouts().congestion().slowdown());
    }

    /** Picks the same pairs for every blob, so that their connections are reused. Random pullers replace those that refuse. */
    private static List<PullerRecord> usualNeighbours(PullerRecord puller, List<PullerRecord> pullers, int count) {
        return pullers.stream()
                .filter(other -> other != puller)
                .collect(Comparators.least(
                        count,
                        Comparator.comparingLong(other -> Ranking.mix(other.id.hashCode() ^ puller.id.hashCode(), 0))));
    }

    /** Picks a random contact in each other rack, or in as many as a grant holds, for a rack's home. */
    private List<MemberId> oneOfEachRack(PullerRecord puller) {
        List<PullerRecord> racks = new ArrayList<>(blob.pullers());
        Collections.shuffle(racks, context.random());
        return racks.stream()
                .filter(other -> other != puller
                        && !other.isRetired
                        && !other.report.neighbours().contacts().isEmpty())
                .limit(SwarmLimits.MEMBERS_PER_MESSAGE)
                .map(other -> other.report
                        .neighbours()
                        .contacts()
                        .get(context.random()
                                .nextInt(other.report.neighbours().contacts().size())))
                .toList();
    }
}
