package ringpull.node;

import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Optional;
import ringpull.catalog.grant.AccessGrants;
import ringpull.catalog.grant.PrivateImages;
import ringpull.catalog.grant.PublicBlobs;
import ringpull.catalog.grant.PublicHomeAnswers;
import ringpull.catalog.grant.TenantPull;
import ringpull.catalog.hub.HubAccess;
import ringpull.catalog.hub.HubRecords;
import ringpull.catalog.hub.HubStore;
import ringpull.catalog.hub.SharedHub;
import ringpull.catalog.image.ContentPulls;
import ringpull.catalog.image.LocalHomeAnswers;
import ringpull.catalog.image.ManifestReader;
import ringpull.catalog.name.NameRecorder;
import ringpull.catalog.resolve.Abbreviations;
import ringpull.catalog.resolve.Catalog;
import ringpull.catalog.signature.SignatureSources;
import ringpull.catalog.signature.Signatures;
import ringpull.catalog.tag.HeldTags;
import ringpull.catalog.tag.PinRecords;
import ringpull.catalog.tag.PinnedNames;
import ringpull.catalog.tag.PinnedTags;
import ringpull.catalog.tag.RecordedOrigin;
import ringpull.catalog.tag.RecordedTags;
import ringpull.catalog.tag.RegistryTags;
import ringpull.catalog.tag.RepositoryAccess;
import ringpull.catalog.tag.ServedManifests;
import ringpull.catalog.tag.SharedTags;
import ringpull.catalog.tag.StoredGrantors;
import ringpull.catalog.tag.Verdicts;
import ringpull.catalog.url.FirstRead;
import ringpull.catalog.url.UrlFiles;
import ringpull.cluster.attest.Attestations;
import ringpull.cluster.blame.PendingEvidence;
import ringpull.cluster.home.HomeAnswers;
import ringpull.cluster.home.SmallBlobs;
import ringpull.cluster.peer.BatchClient;
import ringpull.cluster.peer.ChunkRereads;
import ringpull.cluster.records.SharedRecords;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.PrivateNames;
import ringpull.core.config.Config;
import ringpull.core.config.PrivateAddresses;
import ringpull.core.config.PublishedPatterns;
import ringpull.core.limits.Periodic;
import ringpull.core.limits.RateLimiter;
import ringpull.core.limits.Wait;
import ringpull.core.manifest.ManifestType;
import ringpull.core.metrics.Meters;
import ringpull.core.metrics.ProblemList;
import ringpull.core.metrics.ProblemList.Kind;
import ringpull.core.pki.RingSecret;
import ringpull.core.trace.Journal;
import ringpull.fetch.Sources;
import ringpull.fetch.chunked.ChunkedLayers;
import ringpull.fetch.service.Fetcher;
import ringpull.host.helper.WrongHandoffs;
import ringpull.host.setup.CertsDirectories;
import ringpull.host.setup.ClosedDirectories;
import ringpull.host.setup.Precedence;
import ringpull.jobs.scrub.Damage;
import ringpull.jobs.scrub.ReadGuard;
import ringpull.jobs.scrub.Verifier;
import ringpull.origin.ClientLogins;
import ringpull.origin.Origin;
import ringpull.origin.Origins;
import ringpull.origin.Pauses;
import ringpull.origin.WatchedOrigin;
import ringpull.origin.http.Authorities;
import ringpull.origin.http.HttpEnvironment;
import ringpull.origin.hub.HubOrigin;
import ringpull.origin.oci.OciOrigin;
import ringpull.origin.share.Shares;
import ringpull.origin.url.UrlOrigin;
import ringpull.store.NodeKey;
import ringpull.store.TagRecords;
import ringpull.store.rocksdb.RocksBlobStore;

/** Wires the download side: origins, blobs, tags and images. */
final class FetchSide {
    private final NodeContext node;
    private final MemberSide members;
    private final WatchedOrigin origin;
    final SharedRecords records;
    final Fetcher fetcher;
    final RepositoryAccess access;

    /** The blobs that clients get without a grant. */
    final PublicBlobs blobs;

    final WrongHandoffs wrongHandoffs;
    final SharedTags tags;

    /** The names of images, as clients and commands resolve them. */
    final RegistryTags images;

    /** The registries, without gateways or limits. */
    final OciOrigin registries;

    final Authorities authorities;

    final SharedHub hub;
    final UrlFiles urls;
    final Shares shares;
    final ClosedDirectories closed;
    final HeldTags heldTags;
    final NameRecorder names;
    final PrivateImages privateImages;
    final PublishSide published;
    final ContentPulls pulls;
    final Optional<Signatures> signatures;
    final Catalog catalog;
    final Verifier verifier;
    final ReadGuard reads;

    FetchSide(NodeContext node, MemberSide members, PrivateNames privateNames) throws IOException {
        this.node = node;
        this.members = members;
        Config config = node.config();
        LiveConfig live = node.live();
        RocksBlobStore store = node.store();
        Journal journal = node.journal();
        Meters meters = node.meters();
        InstantSource clock = node.clock();
        Closer parts = node.parts();
        List<Config.Registry> tables = live.of(LiveConfig.Part.REGISTRIES).registries();
        boolean tls = config.peer().certified();
        Pauses pauses = members.homes.pauses();
        HttpEnvironment http = HttpEnvironment.real().with(node.timeouts()).with(pauses);
        authorities = http.authorities();
        CertsDirectories certs = new CertsDirectories(config.mirror(), clock);
        closed = new ClosedDirectories(certs, () -> Precedence.of(live.of(LiveConfig.Part.REGISTRIES)), clock);
        meters.problems().watch(ProblemList.Kind.CLIENT, closed::problems);
        registries = new OciOrigin(tables, site(config.mirror(), certs, closed, store.tags(), clock), http);
        pauses.identifyRoutesWith(registries::route);

        records = new SharedRecords(store, store.tags(), members.recordPeers(), privateNames, clock);
        access = access(tls);
        HubAccess hubAccess = new HubAccess(access);
        HubOrigin models =
                new HubOrigin(live.of(LiveConfig.Part.HUB).hub().endpoints(), http, hubAccess, new HubStore(store));
        ClientLogins logins = new ClientLogins(clock);
        AccessGrants grants = new AccessGrants(registries, logins, access, clock, node.timeouts());
        UrlOrigin web = new UrlOrigin(registries::pool, http, config.urls().arePrivate());
        shares = new Shares(config.shares(), web, clock, node.timeouts());
        RateLimiter limiter = members.limiters.origin();
        GatewaySide gateways = new GatewaySide(node, members, registries, models, http);
        Origin recorded = new RecordedOrigin(gateways.serve(meters, parts).routed(registries), access);
        Attestations attestations = gateways.attestations(node);
        Origins origins = new Origins(recorded, gateways.routed(models), web, grants::refused);
        origin = parts.add(
                "origin", new WatchedOrigin(origins, limiter, members.limiters.streams(), registries, logins, clock));
        SmallBlobs smallBlobs = new SmallBlobs(store, origin, journal, meters);
        wrongHandoffs = new WrongHandoffs(
                config.helper().socket(), digest -> store.find(digest).map(_ -> store.fileOf(digest)), journal, clock);
        Sources sources = new Sources(
                members.ring,
                members.ring.ladders(),
                members.transport,
                members.limiters.download(),
                origin,
                new BatchClient(members.ring));
        fetcher = parts.add(
                "fetcher",
                new Fetcher(
                        store,
                        sources,
                        new PendingEvidence(
                                node.reputation(),
                                new ChunkRereads(members.ring::channel, members.ring.timeouts(), tls),
                                journal),
                        members.swarmClient(smallBlobs),
                        config.handoff().mode() != Config.HandoffMode.VERIFIED,
                        digest -> wrongHandoffs.add(digest.content()),
                        journal,
                        meters,
                        node.timeouts()));
        fetcher.rebuildWith(new ChunkedLayers(new ChunkedLayers.Node(
                fetcher, store, sources, records, privateNames, System::nanoTime, node.timeouts())));
        privateImages = new PrivateImages(grants, privateNames, fetcher, node.timeouts());
        parts.add("wrong handoffs", wrongHandoffs);
        tags = tags(config);
        blobs = new PublicBlobs(fetcher, store, origin, access, registries::isConfigured, clock, node.timeouts());
        var home = new LocalHomeAnswers(fetcher, smallBlobs, store, meters, members.limiters.upload(), node.timeouts());
        members.answer(tags, new PublicHomeAnswers(home, blobs), blobs::isWithheld, node.reputation());
        PinRecords.start(store, records, HubRecords::pinnedVersions);
        PinnedNames pins = new PinnedNames(
                records, access, store, fetcher::isHeld, config.mirror().tagStaleLimit(), clock);
        PinnedTags pinnedTags =
                new PinnedTags(tags.records(), pins, (name, root) -> isInRing(name, root, pins), store::hasLastingPin);
        images = new RegistryTags(tags, pinnedTags, node.timeouts());
        heldTags = new HeldTags(
                origin, tags.records(), root -> members.ring.holders(root).size() + 1);
        hub = hub(models, hubAccess, pins);
        published = parts.add("published names", new PublishSide(node, members, this));
        pulls = new ContentPulls(
                images, name -> published.names().resolve(name), blobs, journal, privateImages::name, node.timeouts());
        signatures = signatures();

        FirstRead firstRead = new FirstRead(fetcher, store, privateNames, journal);
        urls = new UrlFiles(web, records, store, members.ring, firstRead, pulls);
        Damage damage = new Damage(store, fetcher, journal);
        reads = parts.add("read guard", new ReadGuard(store, damage, meters, System::nanoTime));
        verifier = parts.add("verifier", new Verifier(store, damage, meters));
        store.verifyUnindexed(ManifestType::of);
        names = parts.add("names", NameRecorder.start(store, clock));
        TenantPull.Services tenants = new TenantPull.Services(
                registries,
                attestations,
                gateways::usesGateway,
                privateImages,
                blobs,
                pulls,
                images,
                pinnedTags,
                tags.silent());
        catalog = new Catalog(
                new Catalog.Services(
                        store,
                        members.ring,
                        pulls,
                        hub,
                        urls,
                        shares,
                        () -> tenants,
                        signatures,
                        this::newHolderWait,
                        new PublishedPatterns(config.hub().published())),
                new Abbreviations(store, journal, names, published));
        live.follow(LiveConfig.Part.REGISTRIES, parts, next -> registries.prepare(next.registries()));
        live.follow(LiveConfig.Part.REGISTRIES, parts, next -> gateways.prepare(next.registries()));
        live.follow(
                LiveConfig.Part.HUB, parts, next -> models.prepare(next.hub().endpoints()));
        meters.problems().watch(Kind.ORIGIN, origin::problems);
        meters.problems().watch(Kind.ORIGIN, http.waiting()::problems);
        meters.problems().watch(Kind.ORIGIN, pauses::problems);
        meters.problems().watch(Kind.ORIGIN, registries::problems);
        for (String status : List.of("429", "5xx")) {
            meters.gauge("ringpull.origin.pauses", pauses, all -> all.count(status.equals("429")), status);
        }
        meters.problems().watch(Kind.ORIGIN, pins::problems);
        parts.add("origin checks", Periodic.virtual("origin-checks"))
                .start(node.timeouts().of(Wait.ORIGIN_RECHECK), () -> {
                    origin.recheck(pins::awaits, pins::answered);
                    registries.recheck();
                });
        meters.problems().watch(Kind.STORE, wrongHandoffs::problems);
    }

    /** Notes a client's request for a registry, and returns whether it is not mirrored. */
    boolean requestExcludes(String registry) {
        origin.requested(registry);
        return registries.isExcluded(registry);
    }

    private Duration newHolderWait() {
        return members.swarm.hasPeers() ? node.timeouts().of(Wait.NEW_HOLDER) : Duration.ZERO;
    }

    private boolean isInRing(ImageName name, Digest root, PinnedNames pins) throws InterruptedException {
        return pulls.isInRing(name, root, pins::isAvailable);
    }

    private SharedHub hub(HubOrigin models, HubAccess access, PinnedNames pins) {
        ManifestReader documents = new ManifestReader(fetcher, node.timeouts());
        HubRecords lists = new HubRecords(
                node.store(), records, documents, node.config().mirror().tagStaleMax(), pins, node.clock());
        return new SharedHub(models, access, tags, members.homes, documents, lists, fetcher::isHeld, node.timeouts());
    }

    private Optional<Signatures> signatures() {
        if (node.config().policies().isEmpty()) {
            return Optional.empty();
        }
        SignatureSources sources = new SignatureSources(images, tags.records(), blobs, privateImages, node.timeouts());
        return Optional.of(SignatureSide.start(node, sources, hub, pulls));
    }

    private static OciOrigin.Site site(
            Config.Mirror mirror,
            CertsDirectories certs,
            ClosedDirectories closed,
            TagRecords tags,
            InstantSource clock) {
        return new OciOrigin.Site(
                PrivateAddresses.areAllowed(mirror),
                registry -> mirror.excludes(registry) || closed.declines(registry),
                certs::hosts,
                new StoredGrantors(tags, clock));
    }

    /** Without TLS anyone can read what members send, so no password goes into the ID of a credential. */
    private RepositoryAccess access(boolean tls) {
        return new RepositoryAccess(
                new Verdicts(
                        node.store().tags(),
                        members.homes,
                        members.swarm::hasPeers,
                        repository -> new HomeAnswers.Reader(
                                registries.credentialId(repository, tls), registries.endpointsId(repository)),
                        node.clock()),
                registries::forgetTokens,
                node.timeouts());
    }

    private SharedTags tags(Config config) {
        RecordedTags recorded = new RecordedTags(
                access,
                records::isAnnounced,
                new ServedManifests(node.store(), node.store().tags())::isInIndex,
                config.mirror().tagStaleMax(),
                config.peer().certified());
        return node.parts().add("tags", new SharedTags(origin, recorded, System::nanoTime, node.timeouts()));
    }

    /** Whether this node has stored a blob as a manifest. */
    boolean isManifest(Digest digest) {
        return node.store()
                .find(digest)
                .filter(blob -> ManifestType.isExact(blob.mediaType()))
                .isPresent();
    }

    /** Members of a ring with a secret share private blobs. Other rings have no common key, so each node has its own. */
    static PrivateNames privateNames(Config config) throws IOException {
        Optional<Config.Secret> secret = config.peer().secret();
        if (secret.isEmpty()) {
            return NodeKey.names(config.node().state());
        }
        RingSecret first = RingSecret.read(secret.get().file()).getFirst();
        return new PrivateNames(first.key("private-names", config.ring().cluster(), PrivateNames.KEY_BYTES));
    }
}
