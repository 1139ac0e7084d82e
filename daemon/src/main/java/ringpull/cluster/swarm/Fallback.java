package ringpull.cluster.swarm;

import java.time.Duration;
import java.util.List;
import java.util.SequencedMap;
import java.util.SplittableRandom;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Digest;
import ringpull.core.blob.OriginReason;
import ringpull.core.limits.Wait;

/**
 * Decides when a puller gives up its sources: the holders in use for the others, all holders for the origin, and at last the swarm.
 *
 * <p>The origin never replaces holders that deliver more than 256 MiB/s. A rate limit or the node's own disk can
 * explain a low rate, so the holders are then replaced only if they deliver nearly nothing.
 */
final class Fallback {
    /** The waits of pullers differ by up to this factor, so that they do not all leave at once. */
    private static final double JITTER_MAX = 1.5;

    private final SwarmContext context;
    private final Digest digest;
    private final String source;
    private final HolderPool holders;
    private final Registration registration;
    private final OriginLeases leases;
    private final Consumer<List<MemberId>> disconnect;
    private final SpeedCheck speed;
    private final double jitter;
    private State state = State.FIRST_SOURCES;
    private OriginReason explained = OriginReason.NO_HOLDER;
    private boolean hasMeasuredOrigin;
    private SwarmEvent.@Nullable Totals latest;
    private long waitingSinceNanos = -SwarmLimits.NEVER;

    /** A puller only moves down this list. */
    private enum State {
        FIRST_SOURCES,
        /** The holders that were read first are slow. */
        OTHER_HOLDERS,
        /** The holders are slow, and the swarm reads from the origin. */
        ORIGIN,
        /** The origin has failed, so the slow holders are the best source. */
        HOLDERS_AGAIN,
        /** The download continues without the swarm. */
        ALONE
    }

    /** @param disconnect cancels the reads from these members */
    Fallback(
            SwarmContext context,
            SwarmEvent.Start start,
            HolderPool holders,
            Registration registration,
            OriginLeases leases,
            Consumer<List<MemberId>> disconnect) {
        this.context = context;
        this.holders = holders;
        this.registration = registration;
        this.leases = leases;
        this.disconnect = disconnect;
        digest = start.digest();
        source = start.source();
        jitter = new SplittableRandom(registration.nonce()).nextDouble(1, JITTER_MAX);
        speed = new SpeedCheck(context, source, jitter);
    }

    boolean isAlone() {
        return state == State.ALONE;
    }

    /** Returns what the home needs to know about this puller's sources. */
    PullMessage.Trouble trouble() {
        return state == State.ORIGIN && hasMeasuredOrigin && leases.trouble() == PullMessage.Trouble.NONE
                ? PullMessage.Trouble.SLOW_HOLDERS
                : leases.trouble();
    }

    void measured(SwarmEvent.Totals totals, long sizeBytes) {
        latest = totals;
        PullerCounts pullers = registration.pullers();
        PullMessage.OriginAdvice advice = registration.advice();
        int others = pullers == null ? 0 : pullers.downloading() - 1 + pullers.otherRacks();
        boolean checksHolders = !source.isEmpty() && mayLeaveHolders() && (others <= 0 || advice.allowsProbe());

        if (mayLeaveHolders() && context.comparison().areSlow(source, holders.usable(), context.nowNanos())) {
            hasMeasuredOrigin = true;
            leaveHolders(List.of());
        } else if (speed.measured(totals, checksHolders ? sizeBytes : 0, others, leases.isReading())) {
            slow();
        }
        boolean isAdvancing = advice == PullMessage.OriginAdvice.WAIT
                && !registration.isHomeless()
                && totals.idleNanos() < context.timeouts().nanos(Wait.SWARM_ADVANCING);
        // A request that waits for a slow origin would only be sent again outside the swarm.
        if (isAdvancing || (state != State.ORIGIN && leases.awaitsAnswer())) {
            waitingSinceNanos = context.nowNanos();
        }
        Duration limit = context.timeouts().of(Wait.SWARM_STALL);
        if (Math.min(totals.idleNanos(), context.nowNanos() - waitingSinceNanos)
                        > (long) (limit.toNanos() * (others > 1 ? jitter : 1))
                && holders.inUse().isEmpty()
                && !returnToHolders()) {
            leaveSwarm("the swarm delivered no data for " + limit.toSeconds() + " s", false);
        }
    }

    void probed(SwarmEvent.OriginProbed result) {
        if (latest != null && speed.probed(result, latest)) {
            slow();
        }
    }

    private void slow() {
        if (!mayLeaveHolders() || leases.isReading()) {
            if (speed.isTrickle()) {
                if (!holders.isEmpty()) {
                    explain(OriginReason.SLOW_HOLDER, holders.inUse());
                }
                // The home is not to blame for the time that was spent on holders which have failed since.
                leaveSwarm(
                        "the origin is faster than the swarm",
                        speed.areToBlame() && holders.unused().isEmpty());
            }
            return;
        }
        holders.inUse().forEach(holder -> context.emit(new SwarmEffect.Outpaced(digest, holder)));
        if (state == State.FIRST_SOURCES && !speed.isTrickle() && holders.demoteTried()) {
            enter(State.OTHER_HOLDERS);
        } else {
            hasMeasuredOrigin = true;
            if (!source.isEmpty()
                    && speed.appliesToNode()
                    && context.timeouts().congestion().slowdown() == 1) {
                context.comparison().foundSlow(source, holders.usable(), context.nowNanos());
            }
            leaveHolders(speed.areToBlame() ? holders.inUse() : List.of());
        }
    }

    /** Follows the home's advice. Only for a puller that reads under leases: its rate is that of the whole swarm. */
    void followHome() {
        if (registration.advice() == PullMessage.OriginAdvice.USE && !source.isEmpty() && mayLeaveHolders()) {
            leaveHolders(List.of());
        }
    }

    private boolean mayLeaveHolders() {
        return (state == State.FIRST_SOURCES || state == State.OTHER_HOLDERS) && !holders.isEmpty();
    }

    private void leaveHolders(List<MemberId> blamed) {
        enter(State.ORIGIN);
        context.emit(new SwarmEffect.LeftHolders(digest, blamed));
        disconnect.accept(holders.suspendAll());
    }

    /** Returns to the holders if the origin, which has replaced them, refuses this node. */
    void checkOrigin() {
        if (leases.trouble() == PullMessage.Trouble.REFUSED) {
            var _ = returnToHolders();
        }
    }

    /** Returns to the holders if the origin, which has replaced them, keeps failing. */
    void originPaused(long nanos) {
        speed.originPaused(nanos);
        if (nanos > context.timeouts().nanos(Wait.ORIGIN_PAUSE) * 3 / 2) {
            var _ = returnToHolders();
        }
    }

    private boolean returnToHolders() {
        if (state != State.ORIGIN) {
            return false;
        }
        enter(State.HOLDERS_AGAIN);
        holders.resume();
        return true;
    }

    /** Leaves the swarm, which cannot reach the origin, unless holders can still deliver the blob. */
    void noOrigin(String reason) {
        if (holders.isEmpty() && holders.inUse().isEmpty()) {
            leaveSwarm(reason, false);
        }
    }

    private void leaveSwarm(String reason, boolean blamesHome) {
        if (!isAlone()) {
            enter(State.ALONE);
            explain();
            context.emit(new SwarmEffect.Alone(digest, reason, blamesHome));
        }
    }

    /** Reports why the origin is read. A puller without holders of its own takes the reason from its home. */
    void explain() {
        SequencedMap<MemberId, OriginReason> unused = holders.unused();
        if (!unused.isEmpty()) {
            OriginReason latest = unused.lastEntry().getValue();
            unused.values().removeIf(reason -> reason != latest);
            explain(latest, List.copyOf(unused.keySet()));
        } else if (registration.advice() == PullMessage.OriginAdvice.USE) {
            explain(OriginReason.SLOW_HOLDER, List.of());
        }
    }

    private void explain(OriginReason reason, List<MemberId> concerned) {
        if (reason != explained) {
            explained = reason;
            context.emit(new SwarmEffect.WhyOrigin(digest, reason, concerned));
        }
    }

    private void enter(State next) {
        state = next;
        waitingSinceNanos = context.nowNanos();
    }
}
