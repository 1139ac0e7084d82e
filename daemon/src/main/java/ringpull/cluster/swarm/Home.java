package ringpull.cluster.swarm;

import java.util.List;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Wait;

/**
 * Coordinates the pullers of one blob, like a BitTorrent tracker, for either the whole ring or one rack. It replies to
 * their reports and derives all of its state from them. A rack's home obtains leases from the blob's home as a puller
 * does, through {@link RackPuller}.
 */
final class Home {
    /** Maximum number of pullers that are asked for a report at once, for example after other pullers died. */
    private static final int ASKED_AT_ONCE = 256;

    /** The wait for reports of lost chunks is this short if holders can send them again. */
    private static final long HOLDER_ORPHANS_NANOS = 100 * SwarmLimits.MILLIS;

    private final SwarmContext context;
    private final PulledBlob blob;
    private final StreamBudget budget;
    private final @Nullable RackPuller rackPuller;
    private final GrantSender grants;
    private final LeasePolicy policy;
    private final LeaseGranter leases;

    /** Whether a puller has left or lost chunks since the available chunks were last counted. */
    private boolean isRecountDue;

    /** Whether an unfinished puller has reported no progress since the last tick. */
    private boolean isAnyWaiting;

    private long orphanedAtNanos = SwarmLimits.NEVER;
    private long usedAtNanos;

    /** False while all pullers have read directly from holders, so that there is nothing to remember. */
    private boolean isNeeded;

    /** @param scope the rack that this home coordinates; empty for the blob's home */
    Home(SwarmContext context, Digest digest, String scope) {
        this.context = context;
        blob = new PulledBlob(digest, scope);
        budget = new StreamBudget(context, digest);
        rackPuller = scope.isEmpty() ? null : new RackPuller(context, blob);
        grants = new GrantSender(context, blob, budget, rackPuller);
        policy = new LeasePolicy(context, blob, budget, rackPuller);
        leases = new LeaseGranter(context, blob, policy, rackPuller, grants);
        usedAtNanos = context.nowNanos();
    }

    boolean isOver() {
        return blob.pullers().isEmpty() && (!isNeeded || context.nowNanos() - usedAtNanos > SwarmLimits.LINGER_NANOS);
    }

    /** Returns whether pullers may be waiting for chunks that none of them has. */
    boolean isUrgent() {
        LeaseBook book = blob.book();
        return blob.pullers().size() > blob.finished() && (book == null || !book.complete() || isRecountDue);
    }

    void report(PullMessage.Report report) {
        usedAtNanos = context.nowNanos();
        PullerRecord puller = blob.puller(report.route().puller());
        boolean isNew = puller == null;
        if (puller == null) {
            if (blob.pullers().size() >= SwarmLimits.PULLERS_PER_HOME) {
                return;
            }
            puller = new PullerRecord(report);
            blob.add(puller);
            if (report.registered().isReregistering()) {
                leases.takeOver();
            }
        } else if (puller.hasNewerReportThan(report)) {
            return;
        }
        boolean hasLost =
                report.progress().heldChunks() < puller.report.progress().heldChunks();
        boolean hasGained =
                report.progress().heldChunks() > puller.report.progress().heldChunks();
        boolean isReopened = puller.report.isFinished() && !report.isFinished();
        boolean hadSlowHolders = blob.hasSlowHolders();
        blob.update(puller, report);
        isNeeded |= !puller.readsDirectly();
        puller.askedAtNanos = SwarmLimits.NEVER;
        puller.reportedAtNanos = context.nowNanos();
        puller.isRefusedByOrigin |= report.upstream().trouble() == PullMessage.Trouble.REFUSED;
        if (hasGained) {
            blob.advanced(context.nowNanos());
        }
        report.upstream().pause().ifPresent(pause -> blob.paused(pause, context.nowNanos()));
        sizeReported(report.progress().sizeBytes());
        learn(puller, report);
        updateLagging(puller);
        isRecountDue |= hasLost; // for example, a rack lost the only members that had some chunks
        LeaseBook book = blob.book();
        isAnyWaiting |= !hasGained && book != null && report.progress().heldChunks() < book.chunks();
        boolean hasLeftHolders = blob.hasSlowHolders()
                && (!hadSlowHolders || (isNew && report.registered().isReregistering()));
        if (book != null && (blob.usesHolders() ? isNew || isReopened : hasLeftHolders)) {
            retireFinished(book, isReopened);
        } else if (book != null && (isNew || isReopened) && !report.usesHolders() && !blob.hasSlowHolders()) {
            recallRetired(book);
        }
        if (book != null) {
            policy.shortenOverlong(book, puller);
        }
        leases.lease(puller);
        grants.send(puller);
        grants.updateDirectReaders(puller);
        if (rackPuller != null && !report.leases().ended().isEmpty()) {
            rackPuller.tick();
        }
    }

    private void updateLagging(PullerRecord puller) {
        boolean wasLagging = puller.isLagging;
        puller.isLagging = context.nowNanos() - puller.leasedSinceNanos
                        > context.timeouts().nanos(Wait.SLOW_READ) / 2
                && blob.isLagging(puller);
        if (puller.isLagging && (!wasLagging || !puller.leases.isEmpty())) {
            leases.gone(puller);
            isRecountDue = true;
        }
    }

    /**
     * Stops counting the chunks of finished pullers, when a new puller arrives and all the others know holders too. The
     * finished ones are holders by then, and must be read under leases: otherwise all new pullers would read the same
     * chunks from them. The same applies when the swarm leaves slow holders for the origin, which needs leases too.
     *
     * @param isReopened whether the new puller is a rack that had finished
     */
    private void retireFinished(LeaseBook book, boolean isReopened) {
        if (blob.finished() == 0 && !isReopened) {
            return;
        }
        boolean isChanged = isReopened;
        for (PullerRecord puller : blob.pullers()) {
            isChanged |= puller.report.isFinished() && !puller.isRetired;
            puller.isRetired = puller.report.isFinished();
            if (puller.isRetired) {
                leases.gone(puller);
            }
        }
        if (isChanged) {
            recountAtOnce(book);
        }
    }

    /**
     * Counts the chunks of retired pullers again, for a new puller that their announcement has not reached yet. It would
     * otherwise read the blob from the origin. If others have leases already, it shares the work with them instead.
     * While finished pullers linger, the new one may therefore read from a paused member, or wait for one that it distrusts.
     */
    private void recallRetired(LeaseBook book) {
        if (blob.finished() > 0
                && book.leases().isEmpty()
                && blob.pullers().stream().anyMatch(puller -> puller.isRetired)) {
            blob.pullers().forEach(puller -> puller.isRetired = false);
            recountAtOnce(book);
        }
    }

    private void recountAtOnce(LeaseBook book) {
        isRecountDue = false;
        book.recount(blob.pullers());
        book.freeOrphans();
        if (rackPuller != null) {
            rackPuller.reportSoon();
        }
    }

    private void sizeReported(long bytes) {
        if (blob.sizeBytes() >= 0 || !blob.digest().canHave(bytes)) {
            return;
        }
        LeaseBook book = blob.sizeKnown(bytes, context.nowNanos());
        leases.sizeKnown(book);
        book.recount(blob.pullers()); // before any reported lease is adopted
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
        } else if (!puller.isRetired) {
            book.learn(puller, report, context.nowNanos());
        }
    }

    /** Handles a grant from the blob's home to this rack's home. */
    void granted(MemberId from, PullMessage.Grant grant) {
        if (rackPuller == null || !rackPuller.accept(from, grant)) {
            return;
        }
        grant.pause().ifPresent(pause -> blob.paused(pause, context.nowNanos()));
        sizeReported(grant.sizeBytes());
        LeaseBook book = blob.book();
        if (book != null) {
            rackPuller.learnOtherRacks(book, grant);
            book.trim(rackPuller.leased(), context.nowNanos()).forEach(grants::send);
        }
        leases.leaseToAll();
        grants.updateDirectReaders(null);
    }

    /** Applies the stream limit that the registry's home has set for this blob. */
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
            if (book != null) {
                grants.updateRacks(book);
            }
        }
    }

    private void dropSilentPullers() {
        for (PullerRecord puller : List.copyOf(blob.pullers())) {
            long maxWaitNanos = grants.reportIntervalNanos(puller)
                    + 2 * grants.reportIntervalNanos()
                    + context.timeouts().nanos(Wait.GRANT);
            long silentNanos = context.nowNanos() - (puller.isAsked() ? puller.askedAtNanos : puller.reportedAtNanos);
            if (silentNanos
                    > (puller.leases.isEmpty()
                            ? maxWaitNanos
                            : context.timeouts().nanos(Wait.LEASEHOLDER_SILENCE))) {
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
        for (GrantedLease stalled : book.stalled(nowNanos, context.timeouts())) {
            book.end(stalled, nowNanos);
            grants.send(stalled.puller);
        }
        if (orphanedAtNanos != SwarmLimits.NEVER && nowNanos - orphanedAtNanos >= orphanWaitNanos()) {
            orphanedAtNanos = SwarmLimits.NEVER;
            book.freeOrphans();
        }
    }

    /** The wait becomes short as soon as pullers with holders arrive, also if there were none when the chunks were lost. */
    private long orphanWaitNanos() {
        return blob.usesHolders()
                ? HOLDER_ORPHANS_NANOS * context.timeouts().congestion().factor()
                : SwarmLimits.REPORT_INTERVAL_MIN_NANOS + grants.reportIntervalNanos();
    }

    /**
     * Asks finished pullers to report, unless one has done so recently. No chunk is leased while a finished puller is
     * considered alive, so a dead one would otherwise block the others until its next report is overdue.
     */
    private void askThoseWhoAreDone(LeaseBook book, long nowNanos) {
        List<PullerRecord> done = blob.pullers().stream()
                .filter(puller -> puller.isDone(book) && !puller.isRetired)
                .toList();
        if (done.stream().anyMatch(puller -> nowNanos - puller.reportedAtNanos < grants.reportIntervalNanos())) {
            return;
        }
        done.stream().limit(ASKED_AT_ONCE).filter(puller -> !puller.isAsked()).forEach(puller -> {
            puller.askedAtNanos = nowNanos;
            grants.send(puller);
        });
    }

    /** Recounts the chunks that the remaining pullers have. This is expensive, so it runs at most once per tick. */
    private void recount(LeaseBook book) {
        isRecountDue = false;
        book.recount(blob.pullers());
        if (!book.orphans().isEmpty()) {
            orphanedAtNanos = context.nowNanos();
            blob.pullers().stream().limit(ASKED_AT_ONCE).forEach(grants::send);
        }
    }

    /** Handles a failed delivery to a puller that was asked to report or, at a rack's home, to the blob's home. */
    void undelivered(MemberId member) {
        PullerRecord puller = blob.puller(member);
        if (puller != null && puller.isAsked()) {
            down(member);
        }
        if (rackPuller != null) {
            rackPuller.undelivered(member);
        }
    }

    /** A member that ends its own pull remains the home of its rack. */
    void bye(MemberId member) {
        PullerRecord puller = blob.puller(member);
        if (puller != null && !puller.isRack()) {
            down(member);
        }
    }

    /** Removes a puller that has died or left the swarm. */
    void down(MemberId member) {
        PullerRecord puller = blob.puller(member);
        if (puller != null) {
            blob.remove(puller);
            leases.gone(puller);
            isRecountDue |= blob.book() != null && !puller.readsDirectly() && !puller.isRetired;
        }
    }
}
