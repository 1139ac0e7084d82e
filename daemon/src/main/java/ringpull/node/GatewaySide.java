package ringpull.node;

import io.grpc.Channel;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import ringpull.cluster.attest.AnonymousAnswers;
import ringpull.cluster.attest.AttestClient;
import ringpull.cluster.attest.AttestService;
import ringpull.cluster.attest.Attestations;
import ringpull.cluster.blame.Reputation;
import ringpull.cluster.gateway.GatewayPolicy;
import ringpull.cluster.gateway.GatewayRing;
import ringpull.cluster.gateway.GatewaySearch;
import ringpull.cluster.gateway.GatewayService;
import ringpull.cluster.gateway.RoutedOrigin;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.config.Config;
import ringpull.core.config.GatewayConfig;
import ringpull.core.config.RegistryHosts;
import ringpull.core.limits.RateLimiter;
import ringpull.core.limits.Timeouts;
import ringpull.core.metrics.Meters;
import ringpull.host.setup.CertsDirectories;
import ringpull.origin.Origin;
import ringpull.origin.PublicContent;
import ringpull.origin.RateLimitedOrigin;
import ringpull.origin.http.HttpEnvironment;
import ringpull.origin.hub.HubPath;
import ringpull.origin.oci.OciOrigin;

/** Wires the downloads through other members, and those for them. Both need a ring with certificates. */
final class GatewaySide implements GatewayPolicy, GatewayRing {
    private final Config config;
    private final MemberSide members;
    private final Reputation reputation;
    private final OciOrigin own;
    private final OciOrigin lent;
    private final Origin registries;
    private final Origin hub;
    private final GatewaySearch search;

    /** This node's own routes, by whether they lead to registries or to the hub. */
    private final Map<Boolean, RoutedOrigin> routed = new ConcurrentHashMap<>();

    /**
     * @param own this node's client for registries
     */
    GatewaySide(NodeContext node, MemberSide members, OciOrigin own, Origin hub, HttpEnvironment http)
            throws IOException {
        this.config = node.config();
        this.members = members;
        this.reputation = node.reputation();
        this.own = own;
        this.lent =
                forMembers(config, node.live().of(LiveConfig.Part.REGISTRIES).registries(), own, http);
        RateLimiter limiter = members.limiters.origin();
        this.registries = new RateLimitedOrigin(lent, limiter);
        this.hub = new RateLimitedOrigin(hub, limiter);
        this.search = new GatewaySearch(this, System::nanoTime);
    }

    /**
     * The client for other members' requests, which shares no token or connection with this node's own. Only a table lets it reach
     * private addresses or use the settings in {@code certs.d}.
     */
    private static OciOrigin forMembers(
            Config config, List<Config.Registry> tables, OciOrigin own, HttpEnvironment http) throws IOException {
        CertsDirectories certs = new CertsDirectories(config.mirror(), http.clock());
        return new OciOrigin(
                lent(config, tables),
                new OciOrigin.Site(
                        false,
                        own::isExcluded,
                        registry -> own.isConfigured(registry) ? certs.hosts(registry) : RegistryHosts.NONE),
                http);
    }

    private static List<Config.Registry> lent(Config config, List<Config.Registry> tables) {
        if (!config.peer().certified() || config.gateway().serve() == GatewayConfig.Serving.OFF) {
            return List.of();
        }
        return tables.stream()
                .map(table -> config.gateway().lendsCredentials() ? table : table.withoutCredentials())
                .toList();
    }

    /** See {@link OciOrigin#prepare}. */
    Runnable prepare(List<Config.Registry> tables) throws IOException {
        return lent.prepare(lent(config, tables));
    }

    /** Starts answering other members. */
    GatewaySide serve(Meters meters, Closer parts) {
        parts.add("registries for other members", registries);
        if (config.peer().certified()) {
            members.serve(new GatewayService(
                    this, search, this, members.limiters.upload(), bytes -> meters.served("gateway", bytes)));
        }
        return this;
    }

    /** Returns an origin that falls back to gateways, if the configuration allows that. */
    Origin routed(Origin direct) {
        if (!config.peer().certified() || !config.gateway().use()) {
            return direct;
        }
        RoutedOrigin.Settings settings = new RoutedOrigin.Settings(
                source -> isPublic(source) && members.swarm.hasPeers(),
                source -> own.credentialId(source, true),
                config.handoff().mode() != Config.HandoffMode.VERIFIED);
        RoutedOrigin origin = new RoutedOrigin(direct, this, search, settings, System::nanoTime);
        routed.put(direct instanceof OciOrigin, origin);
        return origin;
    }

    /** Starts to record and share the registries' anonymous answers. Call it after {@link #routed}. */
    Attestations attestations(NodeContext node) {
        RoutedOrigin origin = routed.get(true);
        boolean isCertified = config.peer().certified();
        Predicate<MemberId> isTrusted = id -> trusted(id).isPresent();
        Attestations attestations = new Attestations(
                origin == null ? own : origin.routed(own),
                new AnonymousAnswers(node.store().tags(), node.clock()),
                new AttestClient(members.ring, () -> isCertified && members.swarm.hasPeers(), isTrusted),
                config.mirror().tagStaleMax());
        own.observe(attestations);
        lent.observe(attestations);
        if (isCertified) {
            members.serve(new AttestService(attestations, isTrusted, timeouts()));
        }
        return attestations;
    }

    boolean usesGateway(Repository repository) throws InterruptedException {
        RoutedOrigin origin = routed.get(true);
        return origin != null && origin.usesGateway(repository);
    }

    @Override
    public PublicContent publicContent() {
        return lent;
    }

    /** Whether a source names content in a registry or a hub, and has nothing of a client in it. */
    private static boolean isPublic(Source source) {
        return source instanceof Repository
                ? !source.wireHost().endsWith(".invalid") // no registry has such a name, and other sources use them
                : HubPath.of(source).filter(HubPath::isSharable).isPresent();
    }

    @Override
    public Optional<String> refusal(Source source) {
        if (!isPublic(source)) {
            return Optional.of("nodes download only images and public models for each other");
        }
        String prefix = "if this node has no route out, another can download for it, but ";
        if (config.gateway().serve() == GatewayConfig.Serving.OFF) {
            return Optional.of(prefix + self().name() + " has [gateway] serve = \"off\"");
        }
        boolean isAllowed = config.gateway().serve() == GatewayConfig.Serving.ANY
                || !(source instanceof Repository)
                || own.isConfigured(source.wireHost());
        return isAllowed
                ? Optional.empty()
                : Optional.of(prefix + "needs a [[registry]] table for " + source.wireHost()
                        + ", or [gateway] serve = \"any\"");
    }

    @Override
    public Origin origin(Source source) {
        return source instanceof Repository ? registries : hub;
    }

    @Override
    public boolean hasLostRoute(Source source) {
        RoutedOrigin origin = routed.get(source instanceof Repository);
        return origin != null && origin.hasLostRoute(source);
    }

    @Override
    public String credentialId(Source source) {
        return lent.credentialId(source, true);
    }

    @Override
    public Timeouts timeouts() {
        return members.ring.timeouts();
    }

    @Override
    public Member self() {
        return members.ring.self();
    }

    @Override
    public Optional<Member> trusted(MemberId id) {
        return reputation.isQuarantined(id) ? Optional.empty() : members.swarm.member(id);
    }

    @Override
    public List<Member> order(Digest key, int limit) {
        return members.ring.orderOfEquals(key, limit);
    }

    @Override
    public Channel channel(Member member) {
        return members.ring.bulkChannel(member);
    }

    @Override
    public void discard(Channel channel) {
        members.ring.discard(channel);
    }
}
