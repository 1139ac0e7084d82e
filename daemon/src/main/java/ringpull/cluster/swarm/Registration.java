package ringpull.cluster.swarm;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Wait;

/**
 * Decides when a puller reports and to which home: the highest-ranked member, or the next one if that member does not
 * respond. A rack's home reports to the blob's home in the same way.
 */
final class Registration {
    private static final int ATTEMPTS_PER_HOME = 2;
    private static final long REPORT_SPACING_NANOS = 20 * SwarmLimits.MILLIS;

    /** The same after a lease was completed, because the puller idles until it has the next one. */
    private static final long LEASE_REPORT_SPACING_NANOS = 2 * SwarmLimits.MILLIS;

    private static final long RETRY_NANOS = 500 * SwarmLimits.MILLIS;

    /** Jitter range per puller of the previous home, which spreads out the reports to a new home. */
    private static final long JITTER_PER_PULLER_NANOS = 400_000;

    private static final long JITTER_MAX_NANOS = 4 * SwarmLimits.SECONDS;

    private final SwarmContext context;
    private final Digest digest;

    private final Set<MemberId> silentHomes = new LinkedHashSet<>();

    private String scope;
    private @Nullable MemberId home;
    private long nonce;
    private long grantedNonce;
    private long reportDueAtNanos;
    private long reportedAtNanos;
    private int attempts;
    private boolean isReregistering;
    private @Nullable PullerCounts pullers;
    private PullMessage.OriginAdvice advice = PullMessage.OriginAdvice.NONE;
    private long homelessSinceNanos;

    /** @param scope the rack whose home receives the reports; empty for the blob's home */
    Registration(SwarmContext context, Digest digest, String scope) {
        this.context = context;
        this.digest = digest;
        this.scope = scope;
        nonce = context.random().nextLong(1L << 60);
        grantedNonce = nonce;
        reportDueAtNanos = context.nowNanos();
        homelessSinceNanos = context.nowNanos();
    }

    String scope() {
        return scope;
    }

    /** Returns the nonce of the latest report. */
    long nonce() {
        return nonce;
    }

    PullMessage.Report.Registered state() {
        return new PullMessage.Report.Registered(nonce, isReregistering, List.copyOf(silentHomes));
    }

    /** Returns the counts from the latest grant, or null before the first. */
    @Nullable
    PullerCounts pullers() {
        return pullers;
    }

    PullMessage.OriginAdvice advice() {
        return advice;
    }

    /** Returns whether a grant is overdue by {@link Wait#HOME_SEARCH}, in addition to the jitter for a new home. */
    boolean isHomeless() {
        return context.nowNanos() - homelessSinceNanos
                > context.timeouts().nanos(Wait.HOME_SEARCH) + jitterRangeNanos();
    }

    private long jitterRangeNanos() {
        return Math.min(JITTER_MAX_NANOS, (pullers == null ? 0 : pullers.all()) * JITTER_PER_PULLER_NANOS);
    }

    /** Schedules an early report after a state change. */
    void reportSoon() {
        reportAfter(REPORT_SPACING_NANOS);
    }

    /** Schedules the report that asks for the next lease. */
    void reportCompletedLease() {
        reportAfter(LEASE_REPORT_SPACING_NANOS);
    }

    /** Makes a report due at once. */
    void reportNow() {
        reportAfter(0);
    }

    private void reportAfter(long spacingNanos) {
        reportDueAtNanos =
                Math.min(reportDueAtNanos, Math.max(context.nowNanos(), reportedAtNanos + context.paced(spacingNanos)));
    }

    /** Returns the home to report to now, or empty if no report is due or there is no home. */
    Optional<MemberId> tick() {
        if (attempts > 0
                && context.nowNanos() - reportedAtNanos > context.timeouts().nanos(Wait.GRANT)) {
            if (attempts >= ATTEMPTS_PER_HOME) {
                giveUp();
            }
            reportDueAtNanos = Math.min(reportDueAtNanos, context.nowNanos());
        }
        return context.nowNanos() >= reportDueAtNanos ? beginReport() : Optional.empty();
    }

    private Optional<MemberId> beginReport() {
        if (home == null) {
            home = choose();
        }
        reportedAtNanos = context.nowNanos();
        if (home == null) {
            silentHomes.clear();
            reportDueAtNanos = context.nowNanos() + RETRY_NANOS;
            return Optional.empty();
        }
        attempts++;
        nonce++;
        reportDueAtNanos = context.nowNanos() + SwarmLimits.REPORT_INTERVAL_MAX_NANOS;
        return Optional.of(home);
    }

    private @Nullable MemberId choose() {
        for (MemberId member : context.ranking().order(digest, scope, SwarmLimits.SILENT_HOMES + 1)) {
            if (!silentHomes.contains(member)) {
                return member;
            }
        }
        return null;
    }

    private void giveUp() {
        MemberId lost = home;
        if (lost != null && silentHomes.size() < SwarmLimits.SILENT_HOMES) {
            silentHomes.add(lost);
        }
        home = null;
        attempts = 0;
    }

    /**
     * Accepts a grant if it comes from a plausible home, responds to one of this puller's reports, and is not older
     * than the last accepted grant. Returns false otherwise.
     */
    boolean accept(MemberId from, PullMessage.Grant grant) {
        if (grant.nonce() < grantedNonce || grant.nonce() > nonce) {
            return false;
        }
        if (!from.equals(home) && !context.ranking().mayBeHome(from, digest, scope)) {
            return false;
        }
        grantedNonce = grant.nonce();
        home = from;
        attempts = grant.nonce() == nonce ? 0 : 1;
        silentHomes.clear();
        isReregistering = true;
        pullers = grant.pullers();
        advice = grant.advice();
        long intervalNanos = Math.clamp(
                grant.reportIntervalNanos(),
                SwarmLimits.REPORT_INTERVAL_MIN_NANOS,
                SwarmLimits.REPORT_INTERVAL_MAX_NANOS);
        reportDueAtNanos = Math.min(
                reportDueAtNanos,
                context.nowNanos()
                        + (grant.leases().isEmpty()
                                ? intervalNanos
                                : Math.min(intervalNanos, context.paced(SwarmLimits.REPORT_INTERVAL_MIN_NANOS))));
        homelessSinceNanos = context.nowNanos() + intervalNanos - SwarmLimits.REPORT_INTERVAL_MIN_NANOS;
        return true;
    }

    /**
     * Switches to the next home in rank if the given member is the current home. The next report is delayed by a random
     * jitter, so that the pullers do not all report at once.
     */
    void homeLost(MemberId member) {
        if (member.equals(home)) {
            giveUp();
            long spreadNanos = jitterRangeNanos();
            reportDueAtNanos = context.nowNanos()
                    + (spreadNanos == 0 ? 0 : context.random().nextLong(spreadNanos));
        }
    }

    /** Deregisters from the home. */
    void leave() {
        MemberId to = home;
        if (to != null) {
            context.send(to, new PullMessage.Bye(digest, true));
        }
    }

    /** Leaves the current home, and reports to the home of this rack from now on. */
    void moveTo(String rack) {
        leave();
        scope = rack;
        home = null;
        attempts = 0;
        silentHomes.clear();
        reportSoon();
    }
}
