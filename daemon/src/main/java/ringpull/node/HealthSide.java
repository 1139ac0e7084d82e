package ringpull.node;

import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import ringpull.api.health.MemberHealthService;
import ringpull.api.health.RingStatusService;
import ringpull.cluster.health.HealthMarkers;
import ringpull.cluster.health.Note;
import ringpull.cluster.health.RingHealth;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.core.metrics.ProblemList;
import ringpull.core.metrics.ProblemLog;
import ringpull.core.metrics.PublicProblem;
import ringpull.core.text.ProblemType;
import ringpull.host.kubernetes.ProblemEvents;
import ringpull.host.setup.Bypass;

/** Wires the readers of this node's problems: the log, the other members, and Kubernetes. */
final class HealthSide {
    /** Gossip does not pass on every further holder of a common marker, so a higher count may be far too low. */
    private static final int COUNTED_NODES_MAX = 16;

    final RingStatusService service;

    HealthSide(NodeContext node, MemberSide members, AdminSide admin, BooleanSupplier isMirrorUsed) throws IOException {
        RingNode ring = members.ring;
        ProblemList problems = node.meters().problems();
        HealthMarkers markers = new HealthMarkers(
                ring::mark,
                node.reputation(),
                Map.of(
                        Note.UPLOAD_LIMIT, members.limiters.upload(),
                        Note.DOWNLOAD_LIMIT, members.limiters.download(),
                        Note.ORIGIN_LIMIT, members.limiters.origin()));
        ProblemLog log = ProblemLog.start(
                problems,
                node.clock(),
                all -> markers.announce(all.stream().map(PublicProblem::type).toList()));
        node.parts().add("problem log", log);

        MemberHealthService own = new MemberHealthService(problems, isMirrorUsed, node.store(), admin.remote);
        members.serve(own);
        service = new RingStatusService(
                ring.self().id(), own, () -> new RingHealth(members.roster, ring, node.reputation()), admin.others);

        Map<String, String> environment = node.live().environment();
        if (Bypass.isSwitchedOff(environment)) {
            problems.watch(ProblemList.Kind.CLIENT, () -> List.of(Bypass.SWITCHED_OFF));
        }
        if (!environment.getOrDefault(ProblemEvents.VARIABLE, "").isEmpty()) {
            ProblemEvents events = node.parts()
                    .add("events", new ProblemEvents(environment, problems::forAnybody, type -> nodesWith(type, ring)));
            problems.watch(ProblemList.Kind.RING, events::problems);
            events.start(node.clock());
        }
    }

    private static int nodesWith(ProblemType type, RingNode ring) {
        int count = ring.announcing(HealthMarkers.of(type)).size();
        return count <= COUNTED_NODES_MAX ? count : ring.members().size();
    }
}
