package ringpull.cluster.swarm;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import ringpull.cluster.ring.MemberId;
import ringpull.core.limits.Wait;

/**
 * Determines whether a home that was reported as unresponsive is dead, by probing it directly and through two other
 * members. The next member in rank takes over only if no probe succeeds, and only for a limited time.
 */
final class Takeover {
    private static final int PROBE_HELPERS = 2;
    private static final int REPORTS_PER_PROBE_MAX = 1_024;
    private static final int PROBES_MAX = 256;

    private final SwarmContext context;
    private final Map<MemberId, HomeProbe> probes = new LinkedHashMap<>();
    private final Map<MemberId, Long> deadUntilNanos = new LinkedHashMap<>();

    /** A probe in progress, and the reports that are waiting for its result. */
    private static final class HomeProbe {
        final long nonce;
        final long untilNanos;
        final Map<MemberId, PullMessage.Report> reports = new LinkedHashMap<>();

        HomeProbe(long nonce, long untilNanos) {
            this.nonce = nonce;
            this.untilNanos = untilNanos;
        }
    }

    Takeover(SwarmContext context) {
        this.context = context;
    }

    boolean isProbing() {
        return !probes.isEmpty();
    }

    /** Returns whether a recent probe found the member dead. */
    boolean isDead(MemberId member) {
        return deadUntilNanos.containsKey(member);
    }

    /** Probes a member, and queues the report until the result is known. */
    void probe(MemberId member, PullMessage.Report report, List<MemberId> order) {
        HomeProbe probe = probes.get(member);
        if (probe == null) {
            if (probes.size() >= PROBES_MAX) {
                return;
            }
            probe = new HomeProbe(
                    context.random().nextLong(),
                    context.nowNanos() + context.timeouts().nanos(Wait.HOME_PROBE));
            probes.put(member, probe);
            PullMessage.Probe question = new PullMessage.Probe(member, context.self(), probe.nonce);
            context.send(member, question);
            order.stream()
                    .filter(other -> !other.equals(member) && !other.equals(context.self()))
                    .limit(PROBE_HELPERS)
                    .forEach(other -> context.send(other, question));
        }
        if (probe.reports.size() < REPORTS_PER_PROBE_MAX) {
            probe.reports.put(report.route().puller(), report);
        }
    }

    /**
     * Returns whether to delay the takeover until a second puller confirms the failure. A puller cannot distinguish a
     * dead home from saturation of its own link. If the home is dead, the puller's neighbours will report that too, and
     * it can read from them in the meantime.
     */
    private boolean waitsForWitness(HomeProbe probe) {
        PullMessage.Report own = probe.reports.get(context.self());
        return own != null
                && probe.reports.size() == 1
                && own.neighbours().count() > 1
                && context.nowNanos() < probe.untilNanos + context.timeouts().nanos(Wait.HOME_WITNESS);
    }

    /**
     * Responds to a probe of this member, or forwards a probe of a third member. The response to a forwarded probe is
     * sent both directly and through the forwarding member.
     */
    void probed(MemberId from, PullMessage.Probe probe) {
        if (probe.target().equals(context.self())) {
            PullMessage.Alive answer = new PullMessage.Alive(context.self(), probe.asker(), probe.nonce());
            context.send(probe.asker(), answer);
            if (!from.equals(probe.asker())) {
                context.send(from, answer);
            }
        } else if (!probe.asker().equals(context.self())) {
            context.send(probe.target(), probe);
        }
    }

    void alive(MemberId from, PullMessage.Alive alive) {
        if (from.equals(alive.target()) && !alive.asker().equals(context.self())) {
            context.send(alive.asker(), alive); // this member forwarded the probe
        }
        HomeProbe probe = probes.get(alive.target());
        if (probe != null && probe.nonce == alive.nonce()) {
            seenAlive(alive.target());
        }
    }

    /** Marks a member as alive after receiving a message from it, and forwards the queued reports to it. */
    void seenAlive(MemberId member) {
        deadUntilNanos.remove(member);
        HomeProbe probe = probes.remove(member);
        if (probe != null) {
            probe.reports.values().forEach(report -> {
                if (report.route().hops() < SwarmLimits.HOPS_MAX) {
                    context.send(member, report.onward());
                }
            });
        }
    }

    /**
     * Handles the ring's declaration that a member is dead.
     *
     * @return the reports queued for that member, which now go to the next in rank
     */
    List<PullMessage.Report> down(MemberId member) {
        HomeProbe probe = probes.remove(member);
        return probe == null ? List.of() : declareDead(member, probe);
    }

    /** @return the reports queued for members whose probes timed out, which now go to the next in rank */
    List<PullMessage.Report> tick() {
        deadUntilNanos.values().removeIf(untilNanos -> context.nowNanos() >= untilNanos);
        List<PullMessage.Report> reports = new ArrayList<>();
        for (Map.Entry<MemberId, HomeProbe> entry : new ArrayList<>(probes.entrySet())) {
            if (context.nowNanos() >= entry.getValue().untilNanos && !waitsForWitness(entry.getValue())) {
                probes.remove(entry.getKey());
                reports.addAll(declareDead(entry.getKey(), entry.getValue()));
            }
        }
        return reports;
    }

    private List<PullMessage.Report> declareDead(MemberId member, HomeProbe probe) {
        deadUntilNanos.put(member, context.nowNanos() + SwarmLimits.TAKEOVER_NANOS);
        return List.copyOf(probe.reports.values());
    }
}
