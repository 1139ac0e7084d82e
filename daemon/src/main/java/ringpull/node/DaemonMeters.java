package ringpull.node;

import java.util.Optional;
import ringpull.catalog.tag.SharedTags;
import ringpull.cli.CommandLineApp;
import ringpull.cluster.blame.Reputation;
import ringpull.cluster.ring.Membership;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.cluster.swarm.wire.SwarmNode;
import ringpull.core.limits.MemoryBudget;
import ringpull.core.metrics.Meters;
import ringpull.core.tls.PeerTls;
import ringpull.host.helper.WrongHandoffs;

/** Registers the metrics whose values other components maintain. */
final class DaemonMeters {
    private DaemonMeters() {}

    static void register(NodeContext node, MemberSide members, FetchSide fetching, Optional<PeerTls> tls) {
        Meters meters = node.meters();
        Reputation reputation = node.reputation();
        meters.gauge("ringpull.build.info", DaemonMeters.class, _ -> 1, CommandLineApp.version());
        RingNode ring = members.ring;
        meters.gauge("ringpull.members.live", ring, DaemonMeters::liveMembers);
        meters.gauge("ringpull.members.eligible", ring, DaemonMeters::eligibleMembers);
        meters.gauge("ringpull.members.quarantined", reputation, Reputation::quarantined);
        meters.counter("ringpull.handoff.recalled", fetching.wrongHandoffs, WrongHandoffs::droppedIngests);
        meters.counter("ringpull.faults", reputation, Reputation::faults);
        meters.counter("ringpull.quarantines", reputation, Reputation::quarantines);
        meters.gauge("ringpull.tags.waiting", fetching.tags, SharedTags::waiting);
        meters.gauge("ringpull.tasks.running", members, side -> meters.runningTasks() + side.runningResponses());
        meters.gauge("ringpull.swarm.messages.sent", members.swarm, SwarmNode::messagesSent);
        meters.gauge("ringpull.ring.messages.sent", ring, RingNode::messagesSent);
        meters.counter("ringpull.ring.messages.rejected", ring, RingNode::messagesRejected);
        meters.gauge("ringpull.buffers.used.bytes", MemoryBudget.PROCESS, MemoryBudget::usedBytes);
        meters.gauge("ringpull.store.used.bytes", node.store(), s -> s.usage().usedBytes());
        tls.ifPresent(certificates -> {
            meters.gauge(
                    "ringpull.certificate.expiry.timestamp.seconds",
                    certificates,
                    c -> c.validUntil().getEpochSecond());
            meters.gauge("ringpull.certificate.stale", certificates, c -> c.isStale() ? 1 : 0);
            meters.counter("ringpull.certificates.refused", certificates, PeerTls::refused);
        });
    }

    private static double liveMembers(RingNode ring) {
        return ring.members().stream().filter(m -> m.status().counts()).count();
    }

    private static double eligibleMembers(RingNode ring) {
        return ring.members().stream().filter(Membership.MemberState::eligible).count();
    }
}
