package ringpull.cluster.swarm;

import com.google.common.collect.Iterables;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Random;
import java.util.Set;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.swarm.PullMessage.Report;
import ringpull.core.blob.OriginPause;

/**
 * Represents a rack as one puller at the blob's home. It reports the rack's chunks, obtains leases for the rack, and
 * learns which chunks other racks have, so that each chunk enters the rack only once.
 */
final class RackPuller {
    private static final int CONTACTS_PER_REPORT = 8;
    private static final int CONTACTS_PER_GRANT = 4;
    private static final int CONTACTS_MAX = 16;

    private final SwarmContext context;
    private final PulledBlob blob;
    private final Registration registration;
    private final Map<Long, RackLease> leases = new LinkedHashMap<>();
    private final Set<Long> endedLeases = new LinkedHashSet<>();

    /** Members of other racks. */
    private final Set<MemberId> contacts = new LinkedHashSet<>();

    private List<ChunkRun> queriedRuns = List.of();
    private List<ChunkRun> otherLeases = List.of();
    private @Nullable ChunkBits leased;
    private @Nullable ChunkBits inOtherRacks;
    private boolean isRefusedByOrigin;
    private int reportedLeaseLimit;
    private StreamDemand reportedDemand = StreamDemand.NONE;

    /** A lease granted to the rack as a whole. */
    private static final class RackLease {
        RunLease lease;
        int coveredChunks;
        long progressedAtNanos;

        RackLease(RunLease lease, long nowNanos) {
            this.lease = lease;
            this.progressedAtNanos = nowNanos;
        }
    }

    /** @param blob the state of the blob at this rack's home */
    RackPuller(SwarmContext context, PulledBlob blob) {
        this.context = context;
        this.blob = blob;
        this.registration = new Registration(context, blob.digest(), "");
    }

    /** Returns the number of origin streams that the rack may open: one per lease from the blob's home. */
    int streams() {
        return leases.size();
    }

    /** Returns the run whose download discovers the blob's size. */
    ChunkRun firstRun() {
        RunLease first = leases.values().iterator().next().lease;
        return new ChunkRun(first.first(), first.end());
    }

    /** Returns what is left of the rack's first lease that has a free chunk. The blob's home has sized it for one stream. */
    int nextLeaseChunks(LeaseBook book) {
        return untilNext(leases.values().stream().mapToInt(held -> held.lease.end()), book.nextFree(leased(), 0))
                .orElse(1);
    }

    /** Returns the chunks from the first free one to the next end of another rack's lease, so that one member follows each lease. */
    int nextCrossRackChunks(LeaseBook book) {
        return untilNext(otherLeases.stream().mapToInt(ChunkRun::end), book.nextFree(inOtherRacks(), 0))
                .orElse(book.chunks());
    }

    private static OptionalInt untilNext(IntStream ends, int first) {
        return ends.map(end -> end - first).filter(chunks -> chunks > 0).min();
    }

    /** Returns the number of other racks in which the blob is being downloaded. */
    int otherRacks() {
        PullerCounts racks = registration.pullers();
        return racks == null ? 0 : Math.max(0, racks.downloading() - 1);
    }

    PullMessage.OriginAdvice advice() {
        return registration.advice();
    }

    boolean isRefusedByOrigin() {
        return isRefusedByOrigin;
    }

    /** Returns the chunks that this rack must download from the origin. */
    ChunkBits leased() {
        return leased == null ? none() : leased;
    }

    /** Returns the chunks that other racks have or are reading, except those that this rack must download from the origin. */
    ChunkBits inOtherRacks() {
        return inOtherRacks == null ? none() : inOtherRacks;
    }

    private ChunkBits none() {
        LeaseBook book = blob.book();
        return new ChunkBits(book == null ? 0 : book.chunks());
    }

    /**
     * Returns members of other racks for a puller: a small random sample, one of those in this zone, and one member of each rack that is new
     * to it. Larger samples would cause many hellos.
     */
    List<MemberId> contacts(PullerRecord puller) {
        List<MemberId> some = new ArrayList<>(contacts);
        Collections.shuffle(some, Random.from(context.random()));
        Set<MemberId> chosen = new LinkedHashSet<>();
        some.stream()
                .filter(member ->
                        Ranking.areInOneZone(blob.scope(), context.ranking().rackOf(member)))
                .limit(CONTACTS_PER_GRANT)
                .forEach(chosen::add);
        some.stream().limit(CONTACTS_PER_GRANT).forEach(chosen::add);
        for (MemberId member : Iterables.concat(List.copyOf(chosen), some)) {
            if (puller.namedRacks.size() < CONTACTS_MAX
                    && puller.namedRacks.add(context.ranking().rackOf(member))) {
                chosen.add(member);
            }
        }
        return List.copyOf(chosen);
    }

    /** Schedules an early report, because a puller is waiting for a lease and none is available. */
    void reportSoon() {
        registration.reportSoon();
    }

    void undelivered(MemberId member) {
        registration.homeLost(member);
    }

    void tick() {
        LeaseBook book = blob.book();
        if (book != null) {
            progress(book);
        }
        if ((reportedLeaseLimit == 0 && leaseLimit() > 0) || demand().streams() > reportedDemand.streams()) {
            registration.reportSoon();
        }
        registration.tick().ifPresent(home -> context.send(home, report()));
    }

    private StreamDemand demand() {
        LeaseBook book = blob.book();
        return book == null ? StreamDemand.NONE : book.demand();
    }

    private int leaseLimit() {
        return (int) blob.pullers().stream()
                .filter(puller -> !puller.readsDirectly() && !puller.isRetired)
                .limit(SwarmLimits.STREAMS_PER_BLOB)
                .count();
    }

    private void progress(LeaseBook book) {
        for (RackLease held : List.copyOf(leases.values())) {
            int covered = 0;
            int end = Math.min(held.lease.end(), book.chunks());
            int next = Math.max(held.lease.first(), end); // a lease may start past the assumed end of the blob
            for (int chunk = end - 1; chunk >= held.lease.first(); chunk--) {
                if (book.covered().get(chunk)) {
                    covered++;
                } else {
                    next = chunk;
                }
            }
            if (covered != held.coveredChunks || isProgressing(book, held.lease)) {
                held.coveredChunks = covered;
                held.progressedAtNanos = context.nowNanos();
            }
            held.lease = new RunLease(
                    held.lease.id(),
                    held.lease.kind(),
                    held.lease.first(),
                    next,
                    held.lease.end(),
                    context.nowNanos() - held.progressedAtNanos);
            if (next >= end) {
                leases.remove(held.lease.id());
                endedLeases.add(held.lease.id());
                registration.reportCompletedLease();
            }
        }
        updateLeased(book);
    }

    private boolean isProgressing(LeaseBook book, RunLease lease) {
        return book.leases().stream()
                .anyMatch(other -> other.first < lease.end()
                        && lease.first() < other.end
                        && context.nowNanos() - other.progressedAtNanos < SwarmLimits.REPORT_INTERVAL_MIN_NANOS);
    }

    private Report report() {
        LeaseBook book = blob.book();
        List<PullerRecord> pullers = blob.pullers();
        Set<MemberId> some = new LinkedHashSet<>();
        for (int i = 0; i < CONTACTS_PER_REPORT && !pullers.isEmpty(); i++) {
            PullerRecord contact = pullers.get(context.random().nextInt(pullers.size()));
            if (!contact.isRetired) {
                some.add(contact.id);
            }
        }
        Optional<OriginPause> pause = blob.pause(context.nowNanos())
                .filter(latest -> latest.remaining().isPositive());
        PullMessage.Trouble trouble = pause.isPresent()
                ? PullMessage.Trouble.BUSY
                : blob.hasSlowHolders() ? PullMessage.Trouble.SLOW_HOLDERS : PullMessage.Trouble.NONE;
        boolean isRefused = !pullers.isEmpty();
        for (PullerRecord puller : pullers) {
            isRefused &= (puller.isRefusedByOrigin && !puller.report.usesHolders())
                    || puller.report.upstream().source().isEmpty();
        }
        reportedDemand = demand();
        reportedLeaseLimit = Math.max(leaseLimit(), reportedDemand.streams());
        return new Report(
                blob.digest(),
                new Report.Route("", context.self(), blob.scope(), 0),
                registration.state(),
                new Report.Progress(
                        blob.sizeBytes(),
                        book == null ? 0 : book.covered().count(),
                        book == null
                                ? List.of()
                                : book.covered().longestRuns(SwarmLimits.RUNS_PER_REPORT, queriedRuns)),
                new Report.Leases(
                        leases.values().stream().map(held -> held.lease).toList(),
                        List.copyOf(endedLeases),
                        reportedLeaseLimit,
                        reportedDemand),
                new Report.Upstream(blob.source(), isRefused ? PullMessage.Trouble.REFUSED : trouble, pause),
                new Report.Neighbours(contacts.size(), List.copyOf(some)));
    }

    /** Applies a grant from the blob's home. Returns false if it is stale or does not match a report of this rack. */
    boolean accept(MemberId from, PullMessage.Grant grant) {
        if (!registration.accept(from, grant)) {
            return false;
        }
        endedLeases.removeIf(id -> grant.leases().stream().noneMatch(lease -> lease.id() == id));
        Map<Long, RackLease> known = new LinkedHashMap<>(leases);
        leases.clear();
        for (RunLease lease : grant.leases()) {
            if (!endedLeases.contains(lease.id())) {
                RackLease held = known.getOrDefault(lease.id(), new RackLease(lease, context.nowNanos()));
                held.lease = new RunLease(
                        lease.id(), lease.kind(), lease.first(), lease.next(), lease.end(), held.lease.stalledNanos());
                leases.put(lease.id(), held);
            }
        }
        if (!grant.neighbours().isEmpty()) {
            while (contacts.size() > CONTACTS_MAX) {
                contacts.remove(contacts.iterator().next());
            }
            grant.neighbours().stream()
                    .filter(member -> !context.ranking().rackOf(member).equals(blob.scope()))
                    .forEach(contacts::add);
        }
        queriedRuns = grant.queriedRuns();
        isRefusedByOrigin = grant.isRefusedByOrigin();
        if (!queriedRuns.isEmpty()) {
            registration.reportSoon();
        }
        return true;
    }

    void learnOtherRacks(LeaseBook book, PullMessage.Grant grant) {
        ChunkBits others = new ChunkBits(book.chunks());
        otherLeases = grant.leasedToOtherRacks();
        grant.inOtherRacks().forEach(others::setAll);
        otherLeases.forEach(others::setAll);
        inOtherRacks = others;
        updateLeased(book);
    }

    /** Recomputes the chunks that this rack downloads from the origin, and excludes them from cross-rack reads. */
    private void updateLeased(LeaseBook book) {
        ChunkBits own = new ChunkBits(book.chunks());
        leases.values().forEach(held -> own.setAll(new ChunkRun(held.lease.first(), held.lease.end())));
        leased = own;
        ChunkBits others = inOtherRacks;
        if (others != null) {
            for (int chunk = own.nextSet(0); chunk < own.size(); chunk = own.nextSet(chunk + 1)) {
                others.clear(chunk);
            }
        }
    }
}
