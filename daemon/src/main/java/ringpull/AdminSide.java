package ringpull;

import java.util.Locale;
import ringpull.api.admin.AdminService;
import ringpull.api.admin.MemberAdminService;
import ringpull.api.admin.NodeAdmin;
import ringpull.api.admin.OtherMembers;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.core.config.Config;
import ringpull.core.metrics.Meters;
import ringpull.core.metrics.ProblemList;
import ringpull.jobs.pins.PinKeeper;
import ringpull.store.Evictions;
import ringpull.store.FileBlobStore;
import ringpull.store.Pins;

/** Wires what operators do with stored content: listing, removing and pinning it, here and on other members. */
final class AdminSide {
    private final AdminService service;
    private final PinKeeper keeper;

    AdminSide(Config config, FileBlobStore store, MemberSide members, FetchSide fetching, Meters meters, Closer parts) {
        RingNode ring = members.ring();
        store.evictions().askRing(digest -> !ring.holders(digest).isEmpty());
        NodeAdmin node = new NodeAdmin(store, fetching.names(), ring, ring);
        service = new AdminService(node, new OtherMembers(ring, config.peer().certified()));
        members.serve(new MemberAdminService(node, ring, config.ring().remoteCommands()));
        keeper = parts.add("pins", PinKeeper.start(store, fetching.images()));
        meters.problems().watch(ProblemList.Kind.STORE, keeper::problems);
        meters.gauge("ringpull.store.limit.bytes", store, s -> s.usage().quotaBytes());
        meters.gauge("ringpull.store.pinned.bytes", store.pins(), Pins::pinnedBytes);
        meters.gauge("ringpull.pins.incomplete", keeper, PinKeeper::incomplete);
        for (Evictions.Group group : Evictions.Group.values()) {
            meters.counter(
                    "ringpull.store.evicted.bytes",
                    store.evictions(),
                    evictions -> evictions.bytes(group),
                    group.name().toLowerCase(Locale.ROOT));
        }
    }

    /** The service for the control socket. */
    AdminService service() {
        return service;
    }
}
