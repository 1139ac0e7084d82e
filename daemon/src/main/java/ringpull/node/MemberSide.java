package ringpull.node;

import io.grpc.BindableService;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.LongConsumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.cli.CommandLineApp;
import ringpull.cluster.blame.ChunkStatements;
import ringpull.cluster.blame.Reputation;
import ringpull.cluster.blame.ReputationFilter;
import ringpull.cluster.home.HomeAnswers;
import ringpull.cluster.home.HomeClient;
import ringpull.cluster.home.HomeContent;
import ringpull.cluster.home.HomeNames;
import ringpull.cluster.home.HomeService;
import ringpull.cluster.home.SmallBlobs;
import ringpull.cluster.peer.BatchService;
import ringpull.cluster.peer.ChunkService;
import ringpull.cluster.peer.DataPaths;
import ringpull.cluster.peer.DiskLeaseService;
import ringpull.cluster.peer.DiskLeases;
import ringpull.cluster.peer.GeneratedData;
import ringpull.cluster.peer.GuardedSource;
import ringpull.cluster.peer.PeerSessions;
import ringpull.cluster.peer.PeerTransports;
import ringpull.cluster.peer.PrivateReads;
import ringpull.cluster.records.RecordPeers;
import ringpull.cluster.ring.Address;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.MemberVersion;
import ringpull.cluster.ring.Membership.MemberState;
import ringpull.cluster.ring.Restriction;
import ringpull.cluster.ring.wire.ControlPort;
import ringpull.cluster.ring.wire.Identity;
import ringpull.cluster.ring.wire.LadderService;
import ringpull.cluster.ring.wire.LadderSignatures;
import ringpull.cluster.ring.wire.LocalBlobs;
import ringpull.cluster.ring.wire.RememberedMembers;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.cluster.ring.wire.Roster;
import ringpull.cluster.swarm.SwarmEvent;
import ringpull.cluster.swarm.wire.SwarmNode;
import ringpull.core.blob.Digest;
import ringpull.core.config.Config;
import ringpull.core.limits.Periodic;
import ringpull.core.limits.Timeouts;
import ringpull.core.metrics.Meters;
import ringpull.core.text.Problem;
import ringpull.core.tls.PeerTls;
import ringpull.fetch.download.SwarmServices;
import ringpull.fetch.swarm.SwarmClient;
import ringpull.fetch.swarm.SwarmPulls;
import ringpull.host.os.HostAddress;
import ringpull.host.os.Ports;
import ringpull.host.os.Shortages;
import ringpull.jobs.load.Throttle;
import ringpull.jobs.pages.ServedPages;
import ringpull.jobs.prefetch.Place;
import ringpull.store.BlobStore;
import ringpull.store.BlobSummary;
import ringpull.store.StoredBlob;
import ringpull.store.rocksdb.RocksBlobStore;
import ringpull.transport.ChunkSource;
import ringpull.transport.FallbackTransport;
import ringpull.transport.Transport;
import ringpull.transport.UnpacedSource;
import ringpull.transport.rdma.RdmaTransport;
import ringpull.transport.session.HolderSessions;
import ringpull.transport.session.Sessions;
import ringpull.transport.tcp.ChunkServer;
import ringpull.transport.tcp.TcpTransport;

/**
 * Wires everything that faces other members: the peer ports, the ring, the swarms and the transports. Each port is bound once
 * its service can answer.
 */
final class MemberSide implements Place {
    private static final Logger log = LoggerFactory.getLogger(MemberSide.class);

    private static final Duration MEMBERS_SAVED = Duration.ofSeconds(10);

    private final Config config;
    private final Timeouts timeouts;
    private final Optional<PeerTls> tls;
    private final Meters meters;
    private final Sessions sessions = new Sessions(System::nanoTime);
    final Throttle.Limiters limiters = new Throttle.Limiters();
    private final SwarmPulls pulls;
    private final GuardedSource guarded;
    private final ChunkSource served;
    private final ChunkServer data;
    private final ControlPort control;
    private final RdmaSide rdma;
    private final NvmeofSide nvmeof;
    private final PeerSessions peers;
    final RingNode ring;
    final Roster roster;
    final Shortages shortages = new Shortages(Path.of("/proc"));
    final SwarmNode swarm;
    final HomeClient homes;
    private final ChunkStatements statements;
    private final HostAddress host;
    private final DataPaths paths;
    private volatile boolean wasInRing;
    final Transport transport;

    MemberSide(NodeContext node, Optional<PeerTls> tls) throws IOException {
        this.timeouts = node.timeouts();
        this.config = node.config();
        this.tls = tls;
        this.meters = node.meters();
        RocksBlobStore store = node.store();
        Closer parts = node.parts();
        Config.Ring seeded = config.ring()
                .withSeeds(node.live().of(LiveConfig.Part.SEEDS).ring().seeds());
        this.pulls = new SwarmPulls(store);
        ServedPages pages = new ServedPages(pulls, store, meters.deliveries()::wasUsedRecently, System::nanoTime);
        parts.add("served pages", Periodic.platform("served-pages")).start(ServedPages.PERIOD, pages::sweep);
        this.guarded = new GuardedSource(pages, timeouts);
        this.served = new GeneratedData(PrivateReads.holder(guarded));
        host = HostAddress.choose(config.peer(), config.ring());
        host.warning().ifPresent(log::warn);
        Identity identity = Identity.load(config.node().state(), node.clock(), tls.map(PeerTls::identity));

        data = parts.add(
                "data port",
                Ports.bind("[peer] data_port", host.listening(), config.peer().dataPort(), this::bindData));
        data.mark(config.peer().dscp());
        control = parts.add(
                "control port",
                Ports.bind(
                        "[peer] control_port",
                        host.listening(),
                        config.peer().controlPort(),
                        address -> ControlPort.bind(
                                address,
                                host.behindBalancer(config.peer(), seeded),
                                tls,
                                new ChunkService(served, timeouts))));
        ChunkSource unpaced = new UnpacedSource(served, limiters.upload());
        rdma = parts.add("RDMA", new RdmaSide(config.peer().rdma(), unpaced, sessions, meters));
        if (PeerTransports.wantsSessions(config.peer())) {
            control.admit(member -> PeerSessions.make(sessions, member, rdma.places()));
            tls.ifPresent(certificates -> certificates.onChange(sessions::clear));
        }
        nvmeof = NvmeofSide.start(config, host.address(), unpaced, sessions, tls, meters, parts, timeouts);
        control.add(new BatchService(served, limiters.upload(), bytes -> meters.served("inline", bytes), timeouts));
        control.add(new DiskLeaseService(nvmeof.exports(), shortages::isShortOfCpu));

        ring = parts.add("ring", RingNode.start(control, self(identity), seeded, new StoredBlobs(store), timeouts));
        roster = rememberMembers(node);
        LadderSignatures signatures = new LadderSignatures(
                config.ring().cluster(), identity.id(), () -> ring.self().epoch(), tls.map(PeerTls::keys));
        control.add(new LadderService(store::ladderPage, store::growingLadderPage, signatures));
        swarm = parts.add("swarm", SwarmNode.start(ring, config.ring().cluster(), pulls::perform));
        homes = new HomeClient(ring, swarm, config.ring().cluster(), System::nanoTime);
        store.listen(new Announcer(ring, swarm));
        parts.add("notices", homes);
        statements = statements();
        tls.ifPresentOrElse(
                certificates -> certificates.onChange(statements::forget),
                () -> log.info("chunk checksums are unsigned, as this ring has no certificates:"
                        + " no member can be quarantined"));
        peers = new PeerSessions(ring);
        HolderSessions holders = new HolderSessions(peers, System::nanoTime);
        paths = new DataPaths(
                new TcpTransport(tls, config.peer().io(), holders, System::nanoTime, timeouts),
                ring,
                ring::address,
                System::nanoTime,
                timeouts);
        transport = parts.add("transport", PrivateReads.reader(transport(holders)));
    }

    private ChunkServer bindData(InetSocketAddress address) throws IOException {
        Config.Io io = config.peer().io();
        LongConsumer sent = bytes -> meters.served("tcp", bytes);
        return PeerTransports.wantsSessions(config.peer())
                ? ChunkServer.bindPlain(address, served, sessions, io, limiters.upload(), sent, timeouts)
                : ChunkServer.bind(address, served, tls, io, limiters.upload(), sent, timeouts);
    }

    private Member self(Identity identity) {
        return new Member(
                identity.id(),
                identity.epoch(),
                config.node().name(),
                host.announced(),
                control.address().getPort(),
                data.address().getPort(),
                config.node().rack(),
                config.node().zone(),
                MemberVersion.add(
                        PeerTransports.announced(
                                config, rdma.isOffered(), nvmeof.exports().isPresent()),
                        CommandLineApp.version()),
                config.ring().weight());
    }

    private Roster rememberMembers(NodeContext node) {
        RememberedMembers file = new RememberedMembers(config.node().state().resolve("members"));
        String settings = config.ring().cluster() + " " + tls.isPresent() + " "
                + node.live().of(LiveConfig.Part.SEEDS).ring().seeds();
        List<Address> known = file.read(settings);
        if (!known.isEmpty()) {
            ring.rejoinThrough(known);
        }
        Roster all = new Roster(ring, node.state("roster"), settings, node.clock());
        Runnable save = () -> {
            file.save(settings, ring);
            all.trySave();
        };
        node.parts().add("last list of members", save::run);
        node.parts().add("list of members", Periodic.virtual("save-members")).start(MEMBERS_SAVED, save::run);
        return all;
    }

    private record StoredBlobs(RocksBlobStore store) implements LocalBlobs {
        @Override
        public long count() {
            return store.total().blobs();
        }

        @Override
        public long sizeBytes(Digest digest) {
            return store.summary(digest).map(BlobSummary::sizeBytes).orElse(-1L);
        }

        @Override
        public boolean isPinned(Digest digest) {
            return store.hasLastingPin(digest);
        }

        @Override
        public List<Digest> latest(boolean pinned, int max) {
            return store.latest(pinned, max);
        }
    }

    /** Announces added and removed blobs to the ring. */
    private record Announcer(RingNode ring, SwarmNode swarm) implements BlobStore.Listener {
        @Override
        public void added(StoredBlob blob) {
            ring.hold(blob.digest(), blob.sizeBytes());
        }

        @Override
        public void removed(Digest digest) {
            ring.drop(digest);
            swarm.dropped(digest);
        }
    }

    /** Uses this member's current epoch, which the ring may raise. */
    private ChunkStatements statements() {
        return new ChunkStatements(
                config.ring().cluster(),
                ring.self().id(),
                () -> ring.self().epoch(),
                tls.map(PeerTls::keys),
                id -> swarm.member(id).or(() -> gone(id)).stream()
                        .mapToLong(Member::epoch)
                        .findFirst());
    }

    /** Also finds a dead member, whose earlier statements still count. */
    private Optional<Member> gone(MemberId id) {
        return ring.members().stream()
                .map(MemberState::member)
                .filter(member -> member.id().equals(id))
                .findFirst();
    }

    private Transport transport(HolderSessions holders) {
        return new FallbackTransport(
                nvmeof.preferred(new DiskLeases(ring, peers), rdma.start(holders), timeouts).stream()
                        .map(preferred -> preferred.except(peers::isLimited))
                        .toList(),
                paths,
                (name, bytes) -> {
                    if (!name.equals(RdmaTransport.NAME)) { // RDMA counts its own bytes, per rail
                        meters.carried(name, "", bytes);
                    }
                },
                meters::fellBack);
    }

    /** Starts serving blobs, taking part in swarms, and answering as the home of tags and blobs. */
    void answer(HomeNames names, HomeContent blobs, Predicate<Digest> isWithheld, Reputation reputation) {
        guarded.withhold(isWithheld);
        control.add(new HomeService(
                config.ring().cluster(),
                swarm,
                homes,
                new ReputationFilter(statements, reputation, System::nanoTime),
                names,
                blobs,
                System::nanoTime));
        reputation.onQuarantine(swarm::quarantined);
        homes.trustOnly(member -> !reputation.isQuarantined(member));
    }

    /** Offers a service to other members. */
    void serve(BindableService service) {
        control.add(service);
    }

    RecordPeers recordPeers() {
        return RecordPeers.of(ring, homes, config.peer().certified());
    }

    /** The services for downloading blobs together with other members. */
    SwarmServices swarmClient(SmallBlobs smallBlobs) {
        return new SwarmServices(new Others(swarm, ring, homes, paths, this::statements), pulls, smallBlobs);
    }

    /** The swarm, as the fetcher sees it. */
    private record Others(
            SwarmNode swarm, RingNode ring, HomeAnswers homes, DataPaths paths, Supplier<ChunkStatements> made)
            implements SwarmClient {
        @Override
        public void happened(SwarmEvent event) throws InterruptedException {
            swarm.happened(event);
        }

        @Override
        public boolean isPresent() {
            // Other pullers would wait in vain for the chunks that this node brings into the swarm.
            return swarm.canShare() && !paths.isOwnPortClosed() && !ring.has(Restriction.PAUSED);
        }

        @Override
        public MemberId self() {
            return ring.self().id();
        }

        @Override
        public boolean isAlone() {
            return !swarm.hasPeers();
        }

        @Override
        public Optional<Member> member(MemberId id) {
            return swarm.member(id);
        }

        @Override
        public Optional<MemberId> home(Digest digest) {
            return swarm.home(digest);
        }

        @Override
        public boolean isHome(Digest digest) {
            return swarm.isHome(digest);
        }

        @Override
        public ChunkStatements statements() {
            return made.get();
        }
    }

    int runningResponses() {
        return data.runningResponses();
    }

    InetSocketAddress dataAddress() {
        return new InetSocketAddress(host.address(), data.address().getPort());
    }

    InetSocketAddress controlAddress() {
        return new InetSocketAddress(host.address(), control.address().getPort());
    }

    @Override
    public Optional<String> notJoined() {
        if (ring.isDrained()) {
            return Optional.of("this node is drained");
        }
        List<MemberState> members = ring.members();
        boolean alone = members.stream().filter(m -> m.status().counts()).count() <= 1;
        MemberState self = members.stream()
                .filter(m -> m.member().id().equals(ring.self().id()))
                .findFirst()
                .orElseThrow();
        return (self.eligible() || ring.hasSteppedDown())
                        && (!alone || (self.problem().isEmpty() && !ring.isSeeking()))
                ? Optional.empty()
                : Optional.of(self.problem().isEmpty() ? "this node is joining its ring" : self.problem());
    }

    /** A node that has been in a ring stays ready when it is left alone. A DaemonSet deletes an unready Pod out of turn. */
    Optional<String> notReady() {
        Optional<String> why = notJoined();
        if (why.isEmpty() && ring.members().size() > 1) {
            wasInRing = true;
        }
        return wasInRing && !ring.isDrained() ? Optional.empty() : why;
    }

    @Override
    public boolean isAmong(int nodes, Digest digest) {
        return ring.order(digest, nodes).stream()
                .anyMatch(member -> member.id().equals(ring.self().id()));
    }

    /** The configured features that are not working, one sentence each. */
    List<Problem> problems() {
        List<Problem> failing = transport.parts().stream()
                .flatMap(part -> peers.problem(part).stream())
                .toList();
        return Stream.of(rdma.problems(), nvmeof.problems(), failing, paths.problems())
                .flatMap(List::stream)
                .toList();
    }

    /** Lets running reads finish within the grace. */
    void stopServing(Duration grace) throws InterruptedException {
        data.stop(grace);
    }
}
