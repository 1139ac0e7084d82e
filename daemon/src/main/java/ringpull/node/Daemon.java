package ringpull.node;

import io.grpc.BindableService;
import io.grpc.Status;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.api.client.Reconnection;
import ringpull.api.control.ControlServer;
import ringpull.api.control.FileLoans;
import ringpull.api.control.MemberProblems;
import ringpull.api.control.StatusAnswer;
import ringpull.api.control.UserSocket;
import ringpull.api.early.EarlyMounts;
import ringpull.api.mirror.MirrorServer;
import ringpull.api.mirror.Watchdog;
import ringpull.api.mirror.exchange.AccessLog;
import ringpull.api.mirror.exchange.ExchangeContext;
import ringpull.api.mirror.exchange.WithoutLists;
import ringpull.api.mirror.hub.HubContext;
import ringpull.api.mirror.registry.ContainerdRequests;
import ringpull.api.mirror.registry.EarlyLayers;
import ringpull.api.mirror.registry.RecentNames;
import ringpull.api.mirror.registry.RegistryContext;
import ringpull.api.page.StatusPage;
import ringpull.api.pod.PodSockets;
import ringpull.catalog.grant.AccessMigration;
import ringpull.catalog.grant.ClientTags;
import ringpull.catalog.grant.HubGrants;
import ringpull.catalog.name.DerivedNames;
import ringpull.catalog.signature.Signatures;
import ringpull.cli.CommandLineApp;
import ringpull.cluster.blame.Reputation;
import ringpull.cluster.ring.wire.Identity;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.core.blob.PrivateNames;
import ringpull.core.config.Config;
import ringpull.core.config.HostAndPort;
import ringpull.core.files.FileProblem;
import ringpull.core.hash.Sha256;
import ringpull.core.limits.FailingJobs;
import ringpull.core.limits.IdleHeap;
import ringpull.core.limits.SpareCarriers;
import ringpull.core.limits.Timeouts;
import ringpull.core.metrics.MetricsPage;
import ringpull.core.metrics.ProblemList;
import ringpull.core.metrics.ProblemList.Kind;
import ringpull.core.pki.SecretCertificates;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.core.text.Quantities;
import ringpull.core.tls.CertificateWatch;
import ringpull.core.tls.NativeCrypto;
import ringpull.core.tls.PeerTls;
import ringpull.core.trace.Journal;
import ringpull.host.os.HeldPorts;
import ringpull.host.os.MemoryUse;
import ringpull.host.os.Ports;
import ringpull.host.os.Systemd;
import ringpull.jobs.local.AddPort;
import ringpull.origin.share.SharePort;
import ringpull.store.BlobStore;
import ringpull.store.Migration;
import ringpull.store.StartReserve;
import ringpull.store.rocksdb.RocksBlobStore;
import ringpull.v1.StatusReply;

/**
 * Creates and connects the components of a daemon. The mirror's port is bound last, so during startup containerd's
 * connections are refused and it falls back to the registry immediately, unless systemd holds the port.
 */
final class Daemon implements AutoCloseable {
    /** Limits the grace period of an in-process restart, during which systemd's watchdog gets no pings. */
    private static final Duration REPLACEMENT_GRACE_MAX = Duration.ofSeconds(5);

    private static final long USEFUL_STORE_BYTES = 1L << 30;

    /** Includes IPv6 if the host has it. */
    private static final String ANY_ADDRESS = "0.0.0.0";

    private final Config config;
    private final Closer parts;
    final FailingJobs failingJobs = FailingJobs.current();
    private final InstantSource clock;
    private final Systemd systemd = new Systemd(System.getenv());
    private final Optional<PeerTls> tls;
    private final BlobStore store;
    private final MetricsPage metrics;
    private final NodeContext node;
    private final MemberSide members;
    private final FetchSide fetching;
    private final UnpackSide unpack;
    private final JobSide jobs;
    private final HostWatch host;
    private final EarlyMounts earlyMounts;
    private final MirrorServer mirror;
    private final Optional<MirrorServer> hubPort;
    private final Instant readySince;

    /** From then on a command may fail because of the stop, so it is told to wait for the next daemon. */
    private volatile boolean isLeaving;

    /** The control socket opens before the mirror, so a request for the status waits for this. */
    private final CompletableFuture<Void> started = new CompletableFuture<>();

    /**
     * Starts a daemon; it is ready when this returns.
     *
     * @throws IOException if it cannot start; the message names the fix, and nothing is left running
     */
    static Daemon start(LiveConfig live, Timeouts timeouts, HeldPorts held) throws IOException {
        return start(live, timeouts, held, InstantSource.system());
    }

    /** @param clock dates the records. Certificates always use the system's */
    static Daemon start(LiveConfig live, Timeouts timeouts, HeldPorts held, InstantSource clock) throws IOException {
        Closer parts = new Closer();
        try {
            synchronized (live) { // a reload waits until all components follow it
                return new FailingJobs().collect(() -> new Daemon(live, timeouts, held, clock, parts));
            }
        } catch (IOException | RuntimeException e) {
            parts.close();
            throw e;
        }
    }

    private Daemon(LiveConfig live, Timeouts timeouts, HeldPorts held, InstantSource clock, Closer parts)
            throws IOException {
        this.clock = clock;
        this.config = live.started();
        this.parts = parts;
        StartReserve reserve = parts.add("reserve", StartReserve.release(state()));
        NativeCode nativeCode = NativeCode.ofStore(config.node().state());
        tls = certificates();
        NativeCode netty = NativeCode.ofNetty(config.node().state());
        PrivateNames privateNames = FetchSide.privateNames(config);
        Supplier<Config.Store> limits = () -> live.of(LiveConfig.Part.QUOTA).store();
        RocksBlobStore blobs =
                parts.add("store", RocksBlobStore.open(config.node().state(), limits, privateNames, clock));
        store = blobs;
        blobs.pages().limitBy(new MemoryUse(Path.of("/proc"))::left);
        blobs.migrate(Migration.REPOSITORY_ACCESS, () -> AccessMigration.run(blobs));
        blobs.migrate(Migration.NAMES, () -> DerivedNames.migrate(blobs, clock));
        Reputation reputation = Reputation.in(config.node().state(), clock);
        Journal journal = new Journal(clock);
        metrics = parts.add(
                "metrics page",
                Ports.bind(
                        "[metrics] port",
                        config.metrics().address(),
                        config.metrics().port(),
                        MetricsPage::bind));

        netty.await();
        node = new NodeContext(live, blobs, reputation, journal, metrics.meters(), clock, parts, timeouts);
        store.pins().onMount(metrics.meters().deliveries()::used);
        members = new MemberSide(node, tls);
        live.follow(
                LiveConfig.Part.SEEDS,
                parts,
                next -> members.ring.prepareSeeds(next.ring().seeds()));
        fetching = new FetchSide(node, members, privateNames);
        jobs = new JobSide(node, members, fetching);
        unpack = new UnpackSide(node, fetching, jobs.throttle);
        host = parts.add(
                "host watch", HostWatch.start(config, members.dataAddress().getAddress()));
        parts.add("idle heap", IdleHeap.start(fetching.fetcher::isBusy));
        parts.add("spare carriers", SpareCarriers.start());
        DaemonMeters.register(node, members, fetching, tls);
        earlyMounts = new EarlyMounts(node.state("early-mounts"), timeouts);
        AdminSide admin = new AdminSide(node, members, fetching, jobs, unpack.kept, earlyMounts);
        watchProblems(limits);
        problems().watch(Kind.CONFIG, nativeCode::problems);
        HealthSide health = new HealthSide(node, members, admin, this::isMirrorUsed);
        metrics.statusPage(statusPage(admin));
        tls.ifPresent(watched -> parts.add("certificate watch", CertificateWatch.start(watched)));

        FileLoans loans = new FileLoans(blobs, fetching.verifier);
        PodSockets pods = parts.add("sockets for Pods", podSockets(answers(loans), admin));
        parts.add("control socket", control(answers(loans), admin, health, pods));
        parts.add("socket for stored files", loans.listen(config.node().controlSocket(), config.users()));
        UserSocket users = parts.add(
                "socket for users",
                UserSocket.start(
                        config.node().controlSocket(), config.users(), answers(loans), problems()::forAnybody));
        problems().watch(Kind.CONFIG, users::problems);
        AutoCloseable abortWaiting = () -> started.cancel(false);
        parts.add("status requests", abortWaiting);
        AddPort.start(config.node().controlSocket(), blobs, journal)
                .ifPresent(port -> parts.add("socket for ringpull add", port));
        SharePort shares = parts.add(
                "socket for shared files",
                SharePort.start(
                        config.node().controlSocket(),
                        fetching.shares,
                        !config.users().groups().isEmpty()));
        problems().watch(Kind.CONFIG, shares::problems);
        problems().watch(Kind.ORIGIN, fetching.shares::stalls);
        nativeCode.await();
        reserve.keep(); // before the first request, which would count the reserve as free space
        readySince = clock.instant();
        AutoCloseable keepPorts = held::stoppedServing;
        parts.add("held ports", keepPorts);
        mirror = parts.add("mirror", mirror(held));
        hubPort = hubPort();
        hubPort.ifPresent(server -> parts.add("hub port", server));
        held.releaseUnserved();
        metrics.notReady(members::notReady);
        started.complete(null);
        systemd.ready("serving at " + Ports.text(mirror.address()));
        // The first pull needs these, but the start does not.
        tls.ifPresent(_ -> NativeCrypto.prepare());
        var _ = fetching.authorities.prepare();
        systemd.watchdogTimeout()
                .ifPresent(within -> parts.add("watchdog", new Watchdog(mirror, within, systemd::watchdog)));
    }

    private Path state() throws IOException {
        Path state = config.node().state();
        try {
            Files.createDirectories(state);
            if (!Files.isWritable(state)) {
                throw new AccessDeniedException(state.toString());
            }
            return state;
        } catch (IOException e) {
            throw new IOException(
                    "[node] state: " + FileProblem.writing(state, e).getMessage(), e);
        }
    }

    /** Loads this node's certificate, or derives it from the ring's secret. Empty if the ring has no certificates. */
    private Optional<PeerTls> certificates() throws IOException {
        Config.Peer peer = config.peer();
        if (!peer.certified()) {
            return Optional.empty();
        }
        Config.Secret secret = peer.secret().orElse(null);
        String cluster = config.ring().cluster();
        PeerTls certificates = secret == null
                ? PeerTls.of(peer.tls().orElseThrow(), InstantSource.system())
                : PeerTls.of(
                        SecretCertificates.of(
                                secret.file(),
                                secret.ca(),
                                cluster,
                                config.node().state(),
                                config.node().name()),
                        secret.revoked(),
                        InstantSource.system());
        Identity.checkCluster(certificates.identity(), cluster);
        return Optional.of(certificates);
    }

    /** Without certificates, no node can list or copy the content of another. */
    private PodSockets podSockets(ControlServer.Sources answers, AdminSide admin) {
        return new PodSockets(new PodSockets.Services(
                answers,
                node.store(),
                Stream.of(admin.service, fetching.published.commandService())
                        .map(BindableService::bindService)
                        .toList(),
                request ->
                        config.peer().certified() ? admin.service.listRing(request) : admin.node.list(request, false)));
    }

    private ControlServer control(ControlServer.Sources answers, AdminSide admin, HealthSide health, PodSockets pods)
            throws IOException {
        Path socket = config.node().controlSocket();
        try {
            return ControlServer.bind(
                    socket,
                    answers,
                    admin.service,
                    admin.mounts,
                    pods,
                    admin.copying,
                    admin.rollouts,
                    admin.diagnose,
                    health.service,
                    unpack.service,
                    fetching.published.commandService());
        } catch (FileSystemException e) {
            String problem = String.valueOf(
                    FileProblem.writing(socket.resolveSibling(""), e).getMessage());
            throw new IOException("[node] control_socket: " + problem, e);
        }
    }

    /** Whether a download, or a response to a client or a member, is running. */
    boolean hasTransfers() {
        return metrics.meters().runningTasks() + members.runningResponses() > 0;
    }

    /** Adds the components to the list of problems. {@link FetchSide} adds its own. */
    private void watchProblems(Supplier<Config.Store> limits) {
        ProblemList problems = problems();
        tls.ifPresent(files -> problems.watch(Kind.CERTIFICATE, () -> files.problems(Instant.now())));
        problems.watch(Kind.RING, host::problems);
        problems.watch(Kind.RING, members.ring::problems);
        problems.watch(Kind.RING, () -> MemberProblems.of(members.ring));
        problems.watch(Kind.STORE, () -> smallStore(limits.get()));
        problems.watch(Kind.STORE, () -> store.blobLimit().problems());
        problems.watch(Kind.TRANSPORT, members::problems);
        problems.watch(Kind.INTERNAL, failingJobs::problems);
    }

    /** Reports a store that is too small for a typical layer, unless the configured quota is the reason. */
    private List<Problem> smallStore(Config.Store limits) {
        long spaceBytes = store.usage().quotaBytes();
        long wantedBytes = limits.quota() instanceof Config.Space.Bytes(long bytes)
                ? Math.min(bytes, USEFUL_STORE_BYTES)
                : USEFUL_STORE_BYTES;
        return spaceBytes >= wantedBytes
                ? List.of()
                : List.of(new Problem(
                        ProblemType.STORE_SMALL,
                        "the disk of " + config.node().state()
                                + " is small or nearly full, so the store may hold only " + Quantities.bytes(spaceBytes)
                                + " and few layers are cached: free some disk space, or set"
                                + " [node] state to a directory on another disk"));
    }

    private StatusPage statusPage(AdminSide admin) {
        return new StatusPage(
                new StatusPage.Sources(
                        members.roster,
                        members.ring,
                        node.reputation(),
                        store,
                        fetching.names,
                        admin.node,
                        admin.savings,
                        fetching.access,
                        fetching.registries::hasCredentials,
                        fetching.fetcher::downloads,
                        admin.mounts.volumes()::current,
                        metrics.meters(),
                        clock),
                config.metrics().pageNames());
    }

    /** The components that answer requests on the control socket. */
    private ControlServer.Sources answers(FileLoans loans) {
        RingNode ring = members.ring;
        return new ControlServer.Sources(
                members.roster,
                ring,
                ring,
                store,
                node.journal(),
                fetching.pulls,
                fetching.verifier,
                this::status,
                node.reputation(),
                fetching.urls,
                fetching.names,
                fetching.signatures,
                fetching.catalog,
                metrics.meters().deliveries(),
                loans);
    }

    private MirrorServer mirror(HeldPorts held) throws IOException {
        AccessLog accessLog = AccessLog.of(config.log(), config.node().state(), clock);
        problems().watch(Kind.STORE, accessLog::problems);
        MirrorServer.Context context = new MirrorServer.Context(
                new ExchangeContext(
                        new WithoutLists(fetching.blobs),
                        fetching.reads::open,
                        config.handoff(),
                        metrics.meters(),
                        node.journal(),
                        accessLog,
                        node.timeouts()),
                new RegistryContext(
                        new ClientTags(
                                fetching.images, fetching.privateImages.grants(), fetching.registries::hasOneEndpoint),
                        new RecentNames(fetching.fetcher::isListed, node.clock()),
                        fetching::isManifest,
                        fetching.registries,
                        fetching.privateImages,
                        fetching.names,
                        fetching.signatures.map(Signatures::images),
                        fetching::requestExcludes,
                        fetching.closed::declinesDocker,
                        unpack.pulls,
                        new EarlyLayers(
                                fetching.fetcher::smallLayers,
                                layer -> unpack.pulls
                                        .filter(pulls -> pulls.isUnpacked(layer))
                                        .isPresent())),
                new HubContext(
                                new HubGrants(fetching.hub, clock, node.timeouts()),
                                fetching.privateImages,
                                fetching.names,
                                fetching.signatures.map(Signatures::models),
                                () -> Math.max(
                                        0,
                                        store.usage().quotaBytes()
                                                - store.pins().pinnedBytes()))
                        .serving(fetching.catalog.publishedModels(), earlyMounts),
                held);
        return Ports.bind(
                "[mirror] port",
                config.mirror().address(),
                config.mirror().port(),
                address -> MirrorServer.bind(config.mirror(), context, clock));
    }

    /** Opens the hub port for clients on other hosts or in Pods, if {@code [hub] networks} allows any. */
    private Optional<MirrorServer> hubPort() throws IOException {
        Config.Hub hub = config.hub();
        if (hub.networks().isEmpty()) {
            return Optional.empty();
        }
        return Optional.of(Ports.bind(
                "[hub] port", ANY_ADDRESS, hub.port(), address -> mirror.bindHubPort(address, hub.networks())));
    }

    /** The listening addresses by name, on one line, for scripts and for configurations with port 0. */
    String addresses() {
        return ports().stream()
                        .map(port -> port.getName() + "=" + port.getAddress())
                        .collect(Collectors.joining(" ")) + " socket="
                + config.node().controlSocket();
    }

    ProblemList problems() {
        return metrics.meters().problems();
    }

    NodeContext context() {
        return node;
    }

    MemberSide members() {
        return members;
    }

    ContainerdRequests containerd() {
        return mirror.containerd();
    }

    /** Where clients on this host find the mirror. */
    URI mirrorUrl() {
        InetSocketAddress address = mirror.address();
        return HostAndPort.urlHere(address.getAddress().getHostAddress(), address.getPort());
    }

    private List<StatusReply.Port> ports() {
        Stream<StatusReply.Port> usual = Stream.of(
                port("mirror", mirror.address()),
                port("control", members.controlAddress()),
                port("data", members.dataAddress()),
                port("metrics", metrics.address()));
        return Stream.concat(usual, hubPort.stream().map(server -> port("hub", server.address())))
                .toList();
    }

    private static StatusReply.Port port(String name, InetSocketAddress address) {
        return StatusReply.Port.newBuilder()
                .setName(name)
                .setAddress(Ports.text(address))
                .build();
    }

    private boolean isMirrorUsed() {
        return started.state() == Future.State.SUCCESS && lastClientRequest().isPresent();
    }

    private List<MirrorServer> clientPorts() {
        return Stream.concat(Stream.of(mirror), hubPort.stream()).toList();
    }

    private Optional<Instant> lastClientRequest() {
        return clientPorts().stream()
                .flatMap(server -> server.lastRequest().stream())
                .max(Comparator.naturalOrder());
    }

    private StatusReply status() {
        started.join();
        if (isLeaving) {
            throw Status.UNAVAILABLE.asRuntimeException();
        }
        Instant now = clock.instant();
        Function<Instant, Long> ageMs = at -> Duration.between(at, now).toMillis();
        StatusReply.Builder reply = StatusReply.newBuilder()
                .setVersion(CommandLineApp.version())
                .setReadySinceMs(readySince.toEpochMilli())
                .addAllPorts(ports());
        lastClientRequest().map(ageMs).ifPresent(reply::setLastClientRequestAgeMs);
        containerd().lastMirrorRequest().map(ageMs).ifPresent(reply::setLastContainerdRequestAgeMs);
        containerd().lastVerifierRequest().map(ageMs).ifPresent(reply::setLastVerifierRequestAgeMs);
        reply.setHasher(Sha256.fastest().name())
                .addAllTransports(StatusAnswer.transports(metrics.meters().recentlyCarried()))
                .addAllProblems(problems().all())
                .addAllFillingMounts(earlyMounts.filling())
                .addAllDownloads(DownloadList.of(fetching.fetcher.downloads()));
        jobs.prefetched().forEach(item -> reply.addPrefetch(StatusAnswer.prefetched(item)));
        unpack.unpacking.status().ifPresent(reply::setUnpacker);
        return reply.build();
    }

    /** Shuts down gracefully, and closes all components. */
    void stop() throws InterruptedException {
        GracefulStop stop =
                new GracefulStop(node, members, clientPorts(), config.node().stopGrace());
        systemd.stopping("finishing requests, for " + stop.limit().toSeconds() + " s at most");
        end(stop, this::markRestart);
    }

    /** Tells new commands to wait, before the control socket disappears. systemd removes the file after a stop, and after the next start. */
    private void markRestart() {
        Path marker = config.node().controlSocket().resolveSibling(Reconnection.MARKER);
        if (marker.resolveSibling("").toString().equals(System.getenv("RUNTIME_DIRECTORY"))) {
            try {
                Files.writeString(marker, "");
            } catch (IOException e) {
                // The unit creates it when this process has ended.
            }
        }
    }

    /** Waits for a change of the host that requires a restart, and returns its description. */
    String awaitHostChange() throws InterruptedException {
        return host.awaitChange();
    }

    /**
     * Like {@link #stop}, but for an in-process restart: the grace period is shorter, and systemd is not told of a
     * stop.
     */
    void stopForRestart(String why) throws InterruptedException {
        systemd.status("restarting: " + why);
        systemd.watchdog();
        Duration grace = config.node()
                .stopGrace()
                .filter(set -> set.compareTo(REPLACEMENT_GRACE_MAX) < 0)
                .orElse(REPLACEMENT_GRACE_MAX);
        end(new GracefulStop(node, members, clientPorts(), Optional.of(grace)), () -> {});
        systemd.watchdog();
    }

    private void end(GracefulStop stop, Runnable beforeLeaving) throws InterruptedException {
        metrics.notReady(() -> Optional.of("the daemon is stopping"));
        try {
            stop.run(() -> {
                fetching.published.beforeStop();
                beforeLeaving.run();
                isLeaving = true;
            });
        } finally {
            close();
        }
    }

    @Override
    public void close() {
        parts.close();
    }
}
