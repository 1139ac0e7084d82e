package ringpull.node;

import java.io.IOException;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.function.ToDoubleFunction;
import java.util.stream.Collectors;
import ringpull.api.admin.AdminService;
import ringpull.api.admin.MemberAdminService;
import ringpull.api.admin.NodeAdmin;
import ringpull.api.admin.RemoteCommands;
import ringpull.api.admin.RosterExchange;
import ringpull.api.admin.RowDetails;
import ringpull.api.admin.Savings;
import ringpull.api.control.MountPinsService;
import ringpull.api.control.VolumeReports;
import ringpull.api.diagnose.DiagnoseService;
import ringpull.api.diagnose.SpeedCheckup;
import ringpull.api.early.EarlyMounts;
import ringpull.api.handover.CopyService;
import ringpull.api.handover.Cordon;
import ringpull.api.handover.CordonPins;
import ringpull.api.handover.Drain;
import ringpull.api.handover.Intake;
import ringpull.api.handover.RecordTransfer;
import ringpull.api.members.LabelGossip;
import ringpull.api.members.OtherMembers;
import ringpull.api.rollout.MemberRolloutService;
import ringpull.api.rollout.NodeTasks;
import ringpull.api.rollout.RolloutRemoval;
import ringpull.api.rollout.RolloutService;
import ringpull.api.rollout.TaskRunner;
import ringpull.catalog.publish.PublishedNames;
import ringpull.catalog.tag.OutageTags;
import ringpull.cluster.ring.Keepers;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.core.blob.Digest;
import ringpull.core.config.Config;
import ringpull.core.limits.Periodic;
import ringpull.core.metrics.Meters;
import ringpull.core.metrics.ProblemList;
import ringpull.host.kubernetes.CordonWatch;
import ringpull.jobs.pages.MountedPages;
import ringpull.jobs.pins.PinKeeper;
import ringpull.jobs.unpack.KeptImages;
import ringpull.store.EvictionOrder;
import ringpull.store.Evictions;
import ringpull.store.FileBlobStore;
import ringpull.store.Pins;
import ringpull.v1.VolumeReport;

/** Wires what operators do with stored content: listing, removing, pinning and handing it over. */
final class AdminSide {
    final AdminService service;
    final MountPinsService mounts;
    final CopyService copying;
    final RolloutService rollouts;

    final NodeAdmin node;
    final Savings savings;
    final DiagnoseService diagnose;
    final OtherMembers others;
    final RemoteCommands remote;

    AdminSide(
            NodeContext context,
            MemberSide members,
            FetchSide fetching,
            JobSide jobs,
            KeptImages unpacked,
            EarlyMounts early)
            throws IOException {
        Config config = context.config();
        FileBlobStore store = context.store();
        Meters meters = context.meters();
        RingNode ring = members.ring;
        store.evictions().askRing(digest -> !ring.confirmed(digest).isEmpty(), () -> copies(ring));
        others = new OtherMembers(
                members.roster,
                ring,
                ring.timeouts(),
                jobs.labels::get,
                () -> {
                    Optional<String> why = members.notReady();
                    return ring.isDrained() ? Optional.empty() : why;
                },
                config.peer().certified());
        if (config.peer().certified()) {
            context.parts().add("label gossip", LabelGossip.start(members.roster, others));
        }
        remote = new RemoteCommands(ring, config.ring().remoteCommands());
        savings = new Savings(meters.traffic(), ring, others);
        context.parts().add("traffic figures", TrafficFile.start(context.state("traffic"), meters.traffic()));
        Supplier<PublishedNames> published = fetching.published::names;
        RecordTransfer records = new RecordTransfer(store, fetching.records, fetching.access, context.clock());
        Drain drain = new Drain(
                context.state("drained"),
                store,
                fetching.names,
                published,
                records,
                ring,
                others,
                fetching.blobs::isWithheld);
        meters.problems().watch(ProblemList.Kind.RING, drain::problems);
        Cordon cordon = cordon(context, drain, ring);
        context.parts().add("pins of cordons", new CordonPins(store.pins(), ring, others, cordon));
        RosterExchange roster = context.parts()
                .add(
                        "roster",
                        new RosterExchange(members.roster, others, config.peer().certified()));
        roster.start(() -> drain.isFinished() || cordon.isFinished());
        Intake intake = new Intake(store, fetching.pulls, ring, published, records, cordon);
        copying = new CopyService(store, ring, others, intake, published);
        fetching.published.start(members, copying, meters);
        MountedPages pages = context.parts().add("read-ahead", new MountedPages(store));
        context.parts()
                .add("mounted pages", Periodic.platform("mounted-pages"))
                .start(MountedPages.PERIOD, pages::dropIfShort);
        mounts = new MountPinsService(store, fetching.names, early, pages::readAhead);
        meters.problems().watch(ProblemList.Kind.VOLUME, early::problems);
        VolumeReports volumes = mounts.volumes();
        meters.problems().watch(ProblemList.Kind.VOLUME, volumes::problems);
        Map.<String, ToDoubleFunction<VolumeReport>>of(
                        "mounted",
                        VolumeReport::getMounted,
                        "waiting",
                        VolumeReport::getWaiting,
                        "failing",
                        VolumeReport::getFailing)
                .forEach((state, count) ->
                        meters.gauge("ringpull.volumes", volumes, v -> count.applyAsDouble(v.current()), state));
        meters.gauge("ringpull.volumes.wait.seconds", volumes, v -> v.current().getLongestWaitMs() / 1e3);
        TaskRunner runner = new TaskRunner(
                store,
                fetching.catalog,
                fetching.pulls,
                fetching.signatures,
                intake,
                ring,
                meters.deliveries(),
                unpacked,
                context.clock());
        NodeTasks tasks = context.parts().add("rollout tasks", new NodeTasks(runner, ring.timeouts()));
        RolloutRemoval removal = new RolloutRemoval(tasks, unpacked, fetching.fetcher::cancelIfUnused, ring.timeouts());
        node = new NodeAdmin(
                store,
                fetching.names,
                ring,
                ring,
                () -> arriving(fetching),
                content -> fetching.signatures
                        .map(policies -> policies.label(content))
                        .orElse(""),
                published,
                removal,
                new RowDetails(
                        new OutageTags(
                                fetching.tags.records(),
                                config.mirror().tagStaleMax(),
                                config.mirror().tagStaleLimit().isPresent()),
                        () -> volumes.current().getVolumesList()));
        service = new AdminService(node, savings, drain, cordon, jobs.pause, context.live()::reload, others, roster);
        members.serve(new MemberAdminService(node, savings, intake, cordon, others, remote, roster));
        rollouts = new RolloutService(runner, tasks, node, others, removal);
        members.serve(new MemberRolloutService(tasks, intake, remote));
        diagnose = new DiagnoseService(
                ring,
                context.journal(),
                others,
                new SpeedCheckup(
                        ring,
                        ring,
                        members.transport,
                        members.limiters.download(),
                        store,
                        config.peer().certified(),
                        context.timeouts()));
        members.serve(diagnose.forMembers(remote));
        PinKeeper keeper =
                context.parts().add("pins", PinKeeper.start(store, fetching.pulls, early::isFilling, jobs.throttle));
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

    private static Map<Digest, Long> arriving(FetchSide fetching) {
        return fetching.fetcher.downloads().stream()
                .collect(Collectors.toMap(
                        one -> one.fetch().digest(), one -> one.fetch().receivedBytes(), Math::max));
    }

    private static Cordon cordon(NodeContext context, Drain drain, RingNode ring) throws IOException {
        Map<String, String> environment = context.live().environment();
        boolean isWatched = !environment.getOrDefault(CordonWatch.VARIABLE, "").isEmpty();
        Cordon cordon = context.parts().add("cordon", new Cordon(context.state("cordoned"), drain, ring, isWatched));
        if (isWatched) {
            CordonWatch watch = context.parts().add("cordon watch", new CordonWatch(environment, cordon::set));
            context.meters().problems().watch(ProblemList.Kind.RING, watch::problems);
            context.meters().problems().watch(ProblemList.Kind.RING, cordon::problems);
        }
        return cordon;
    }

    private static Function<Digest, EvictionOrder.Copies> copies(RingNode ring) {
        Keepers keepers = new Keepers(ring, ring);
        return digest -> {
            Keepers.Rank rank = keepers.rank(digest);
            return new EvictionOrder.Copies(keepers.members(), rank.holders(), rank.isKeeper());
        };
    }
}
