package ringpull.swarm;

import java.util.List;
import org.jspecify.annotations.Nullable;
import ringpull.blob.Digest;
import ringpull.ring.MemberId;

/**
 * Where the pullers of one blob meet, as at a BitTorrent tracker: those of the whole ring, or of one rack. It answers their
 * reports, and keeps only what they say. A rack's home gets its work from the blob's home as a puller does, through
 * {@link RackPuller}.
 */
final class Home {
    /** Pullers that are asked at once which chunks they have, when others died. */
    private static final int ASKED_AT_ONCE = 256;

    private final SwarmContext context;
    private final PulledBlob blob;
    private final StreamBudget budget;
    private final @Nullable RackPuller rackPuller;
    private final Grants grants;
    private final LeaseGranter leases;

    /** Somebody is gone, or lost something, since it was last counted what they all have. */
    private boolean isRecountDue;

    /** Since the last tick a puller has reported that it got no further. */
    private boolean isAnyWaiting;

    private long orphansUntilNanos = SwarmLimits.NEVER;
    private long usedAtNanos;

    /** @param scope the rack whose home this is; empty: the blob's home */
    Home(SwarmContext context, Digest digest, String scope) {
        this.context = context;
        blob = new PulledBlob(digest, scope);
        budget = new StreamBudget(context, digest);
        rackPuller = scope.isEmpty() ? null : new RackPuller(context, blob);
        grants = new Grants(context, blob, rackPuller);
        leases = new LeaseGranter(context, blob, budget, rackPuller, grants);
        usedAtNanos = context.nowNanos();
    }

    boolean isOver() {
        return blob.pullers().isEmpty() && context.nowNanos() - usedAtNanos > SwarmLimits.LINGER_NANOS;
    }

    /** Whether somebody waits for chunks that no puller has. */
    boolean isUrgent() {
        LeaseBook book = blob.book();
        return !blob.pullers().isEmpty() && (book == null || !book.complete() || isRecountDue);
    }

    void report(PullMessage.Report report) {
        usedAtNanos = context.nowNanos();
        PullerRecord puller = blob.puller(report.puller());
        if (puller == null) {
            if (blob.pullers().size() >= SwarmLimits.PULLERS_PER_HOME) {
                return;
            }
            puller = new PullerRecord(report);
            blob.add(puller);
            if (report.isReregistering()) {
                leases.takeOver();
            }
        } else if (report.nonce() < puller.report.nonce()) {
            return;
        }
        boolean hasLost = report.heldChunks() < puller.report.heldChunks();
        boolean hasGained = report.heldChunks() > puller.report.heldChunks();
        puller.report = report;
        puller.askedAtNanos = SwarmLimits.NEVER;
        puller.reportedAtNanos = context.nowNanos();
        puller.isRefusedByOrigin |= report.trouble() == PullMessage.Trouble.REFUSED;
        if (report.trouble() == PullMessage.Trouble.BUSY && rackPuller == null) {
            budget.pause(report.pauseNanos());
        }
        sizeReported(report.sizeBytes());
        learn(puller, report);
        isRecountDue |= hasLost; // a rack's members died, and with them what only they had
        LeaseBook book = blob.book();
        isAnyWaiting |= !hasGained && book != null && report.heldChunks() < book.chunks();
        leases.lease(puller);
        grants.send(puller);
    }

    private void sizeReported(long bytes) {
        if (blob.sizeBytes() >= 0 || !blob.digest().canHave(bytes)) {
            return;
        }
        leases.sizeKnown(blob.sizeKnown(bytes));
        blob.pullers().forEach(puller -> learn(puller, puller.report));
        for (PullerRecord puller : List.copyOf(blob.pullers())) {
            leases.lease(puller);
            grants.send(puller);
        }
    }

    private void learn(PullerRecord puller, PullMessage.Report report) {
        LeaseBook book = blob.book();
        if (book == null) {
            leases.firstLeaseReported(puller, report);
        } else {
            book.learn(puller, report, context.nowNanos());
        }
    }

    /** This rack's home hears from the blob's home. */
    void granted(MemberId from, PullMessage.Grant grant) {
        if (rackPuller == null || !rackPuller.accept(from, grant)) {
            return;
        }
        sizeReported(grant.sizeBytes());
        LeaseBook book = blob.book();
        if (book != null) {
            rackPuller.learnOtherRacks(book, grant.inOtherRacks());
            book.trim(rackPuller.leased(), context.nowNanos()).forEach(grants::send);
        }
        leases.leaseToAll();
    }

    /** The registry's home says how many streams this blob may have. */
    void allowed(PullMessage.Allow allow) {
        budget.handle(allow);
        leases.leaseToAll();
    }

    void tick() {
        if (rackPuller != null) {
            rackPuller.tick();
        }
        dropSilentPullers();
        leases.tick();
        LeaseBook book = blob.book();
        if (book != null) {
            tick(book, context.nowNanos());
        }
        leases.leaseToAll();
        if (rackPuller == null) {
            budget.tick(blob.source(), blob.wantsStreams());
        }
    }

    private void dropSilentPullers() {
        for (PullerRecord puller : List.copyOf(blob.pullers())) {
            long patienceNanos =
                    grants.reportIntervalNanos(puller) + 2 * grants.reportIntervalNanos() + SwarmLimits.SECONDS;
            long silentNanos = context.nowNanos() - (puller.isAsked() ? puller.askedAtNanos : puller.reportedAtNanos);
            if (silentNanos > (puller.leases.isEmpty() ? patienceNanos : SwarmLimits.LEASEHOLDER_SILENCE_NANOS)) {
                down(puller.id);
            }
        }
    }

    private void tick(LeaseBook book, long nowNanos) {
        if (isRecountDue) {
            recount(book);
        }
        if (isAnyWaiting) {
            isAnyWaiting = false;
            askThoseWhoAreDone(book, nowNanos);
        }
        for (GrantedLease stalled : book.stalled(nowNanos)) {
            book.end(stalled, nowNanos);
            grants.send(stalled.puller);
        }
        if (nowNanos >= orphansUntilNanos) {
            orphansUntilNanos = SwarmLimits.NEVER;
            book.freeOrphans();
        }
    }

    /** Nothing is leased while one of them counts as alive, so a dead one must not keep others waiting until its next report. */
    private void askThoseWhoAreDone(LeaseBook book, long nowNanos) {
        List<PullerRecord> done =
                blob.pullers().stream().filter(puller -> puller.isDone(book)).toList();
        if (done.stream().anyMatch(puller -> nowNanos - puller.reportedAtNanos < grants.reportIntervalNanos())) {
            return;
        }
        done.stream().limit(ASKED_AT_ONCE).filter(puller -> !puller.isAsked()).forEach(puller -> {
            puller.askedAtNanos = nowNanos;
            grants.send(puller);
        });
    }

    /** Counts what the pullers that are left have: once for all that died together, since it is much work. */
    private void recount(LeaseBook book) {
        isRecountDue = false;
        book.recount(blob.pullers());
        if (!book.orphans().isEmpty()) {
            orphansUntilNanos =
                    context.nowNanos() + SwarmLimits.REPORT_INTERVAL_MIN_NANOS + grants.reportIntervalNanos();
            blob.pullers().stream().limit(ASKED_AT_ONCE).forEach(grants::send);
        }
    }

    /** A message did not reach a member: a puller that was asked to report, or the blob's home, which this rack's home reports to. */
    void undelivered(MemberId member) {
        PullerRecord puller = blob.puller(member);
        if (puller != null && puller.isAsked()) {
            down(member);
        }
        if (rackPuller != null) {
            rackPuller.undelivered(member);
        }
    }

    /** A puller is gone, or takes no part any more. */
    void down(MemberId member) {
        PullerRecord puller = blob.puller(member);
        if (puller != null) {
            blob.remove(puller);
            leases.gone(puller);
            isRecountDue |= blob.book() != null && puller.report.heldChunks() > 0;
        }
    }
}
