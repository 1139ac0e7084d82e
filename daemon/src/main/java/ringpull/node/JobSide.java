package ringpull.node;

import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Locale;
import java.util.function.Supplier;
import ringpull.cluster.ring.Restriction;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.core.config.Config;
import ringpull.core.config.PrefetchConfig;
import ringpull.core.limits.FailingJobs;
import ringpull.core.limits.Periodic;
import ringpull.core.metrics.ProblemList;
import ringpull.core.metrics.ProblemList.Kind;
import ringpull.host.setup.CertsDirectories;
import ringpull.jobs.content.ContentSharing;
import ringpull.jobs.load.Pause;
import ringpull.jobs.load.Throttle;
import ringpull.jobs.local.Library;
import ringpull.jobs.prefetch.NodeLabels;
import ringpull.jobs.prefetch.Prefetch;
import ringpull.jobs.prefetch.Prefetched;
import ringpull.jobs.prefetch.StalledPrefetch;
import ringpull.jobs.prefetch.WantedNames;
import ringpull.jobs.scrub.Scrubber;
import ringpull.store.FileBlobStore;

/** Wires the background jobs that fill and check the store, and what holds them back. */
final class JobSide implements AutoCloseable {
    private static final Duration LISTS_POLL = Duration.ofSeconds(2);

    final Pause pause;
    final Throttle throttle;
    final OwnLabels labels;
    private final InstantSource clock;
    private final FailingJobs failingJobs = FailingJobs.current();
    private volatile Prefetch prefetch;
    private volatile StalledPrefetch stalled;
    private boolean isClosed;

    JobSide(NodeContext node, MemberSide members, FetchSide fetching) throws IOException {
        this.clock = node.clock();
        Config config = node.config();
        LiveConfig live = node.live();
        FileBlobStore store = node.store();
        Closer parts = node.parts();
        RingNode ring = members.ring;
        labels = new OwnLabels(node);
        pause = parts.add("pause", new Pause(node.state("paused"), ring, clock));
        throttle = parts.add(
                "throttle",
                Throttle.start(
                        () -> live.of(LiveConfig.Part.LIMITS).limits(),
                        members.limiters,
                        ring,
                        members.shortages,
                        clock));
        live.follow(LiveConfig.Part.LIMITS, parts, _ -> throttle::apply);
        for (Restriction restriction : List.of(Restriction.PAUSED, Restriction.PRESSURE, Restriction.CORDONED)) {
            node.meters().gauge("ringpull.restrained", ring, own -> own.has(restriction) ? 1 : 0, restriction.label());
        }
        ContentSharing content = parts.add(
                "containerd's content",
                ContentSharing.start(
                        config,
                        store,
                        fetching.records,
                        fetching.registries,
                        () -> live.of(LiveConfig.Part.REGISTRIES).registries().stream()
                                .map(Config.Registry::name)
                                .toList(),
                        new CertsDirectories(config.mirror(), clock)::registries,
                        fetching.names,
                        fetching.heldTags,
                        node.journal(),
                        throttle));
        Library library = parts.add("library", Library.start(config, store, node.journal(), throttle));
        WantedNames names = new WantedNames(config.node(), config.prefetch().file(), labels::get);
        Supplier<PrefetchConfig> current =
                () -> names.of(live.of(LiveConfig.Part.PREFETCH).prefetch());
        PrefetchConfig wanted = current.get();
        prefetch = Prefetch.start(
                wanted, fetching.pulls, fetching.catalog, store, members, throttle, fetching.fetcher::isBusy, clock);
        stalled = stalled(wanted);
        parts.add("prefetch", this);
        live.follow(LiveConfig.Part.PREFETCH, parts, _ -> () -> replace(current)); // also follows [node] labels
        if (config.prefetch().file().isPresent() || labels.areWatched()) {
            parts.add("prefetch lists", Periodic.virtual("prefetch lists")).start(LISTS_POLL, () -> replace(current));
        }
        for (Prefetched.State state : Prefetched.State.values()) {
            node.meters()
                    .gauge(
                            "ringpull.prefetch.names",
                            this,
                            jobs -> jobs.prefetched().stream()
                                    .filter(name -> name.state() == state)
                                    .count(),
                            state.name().toLowerCase(Locale.ROOT));
        }
        NodeLabels features =
                parts.add("node labels", NodeLabels.start(config.prefetch().labels(), this::prefetched, clock));
        if (config.store().scrub().isPositive()) {
            parts.add(
                    "scrubber",
                    Scrubber.start(
                            store,
                            fetching.verifier,
                            node.state("scrubbed"),
                            config.store().scrub(),
                            throttle));
        }
        ProblemList problems = node.meters().problems();
        problems.watch(Kind.RING, pause::problems);
        problems.watch(Kind.STORE, store::problems);
        problems.watch(Kind.SHARING, content::problems);
        problems.watch(Kind.SHARING, library::problems);
        problems.watch(Kind.PREFETCH, () -> prefetch.problems());
        problems.watch(Kind.PREFETCH, () -> stalled.problems());
        problems.watch(Kind.PREFETCH, names::problems);
        problems.watch(Kind.PREFETCH, features::problems);
    }

    private synchronized void replace(Supplier<PrefetchConfig> current) {
        PrefetchConfig settings = current.get();
        if (!isClosed && !settings.equals(prefetch.settings())) {
            prefetch = failingJobs.collect(() -> prefetch.restartWith(settings));
            stalled = stalled(settings);
        }
    }

    private StalledPrefetch stalled(PrefetchConfig settings) {
        return new StalledPrefetch(settings.hours(), () -> throttle.isPaused() ? List.of() : prefetched(), clock);
    }

    List<Prefetched> prefetched() {
        return prefetch.state();
    }

    @Override
    public synchronized void close() {
        isClosed = true;
        prefetch.close();
    }
}
