package ringpull;

import java.io.IOException;
import java.time.InstantSource;
import java.util.Optional;
import java.util.function.Predicate;
import ringpull.catalog.grant.Grants;
import ringpull.catalog.grant.PrivateImages;
import ringpull.catalog.grant.PublicBlobs;
import ringpull.catalog.grant.PublicHomeAnswers;
import ringpull.catalog.grant.TenantPull;
import ringpull.catalog.hub.Hub;
import ringpull.catalog.hub.HubAccess;
import ringpull.catalog.hub.HubRecords;
import ringpull.catalog.hub.HubStore;
import ringpull.catalog.hub.SharedHub;
import ringpull.catalog.image.Images;
import ringpull.catalog.image.LocalHomeAnswers;
import ringpull.catalog.image.ManifestReader;
import ringpull.catalog.name.NameRecorder;
import ringpull.catalog.signature.SignatureSources;
import ringpull.catalog.signature.Signatures;
import ringpull.catalog.tag.OriginTags;
import ringpull.catalog.tag.RecordedOrigin;
import ringpull.catalog.tag.RepositoryAccess;
import ringpull.catalog.tag.SharedTags;
import ringpull.catalog.tag.Verdicts;
import ringpull.catalog.url.FirstRead;
import ringpull.catalog.url.UrlDigests;
import ringpull.catalog.url.UrlFiles;
import ringpull.cluster.blame.PendingEvidence;
import ringpull.cluster.blame.Reputation;
import ringpull.cluster.home.HomeAnswers;
import ringpull.cluster.home.SmallBlobs;
import ringpull.cluster.peer.ChunkRereads;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.NameMark;
import ringpull.core.blob.PrivateNames;
import ringpull.core.config.Config;
import ringpull.core.config.PrivateAddresses;
import ringpull.core.limits.RateLimiter;
import ringpull.core.manifest.ManifestType;
import ringpull.core.metrics.Meters;
import ringpull.core.metrics.ProblemList;
import ringpull.core.metrics.ProblemList.Kind;
import ringpull.core.pki.RingSecret;
import ringpull.core.trace.Journal;
import ringpull.fetch.Fetcher;
import ringpull.fetch.Sources;
import ringpull.fetch.chunked.ChunkedLayers;
import ringpull.host.helper.WrongHandoffs;
import ringpull.host.setup.CertsDirectories;
import ringpull.jobs.content.ContentSharing;
import ringpull.jobs.local.Library;
import ringpull.jobs.prefetch.NodeLabels;
import ringpull.jobs.prefetch.Prefetch;
import ringpull.jobs.prefetch.StalledPrefetch;
import ringpull.jobs.scrub.Damage;
import ringpull.jobs.scrub.ReadGuard;
import ringpull.jobs.scrub.Scrubber;
import ringpull.jobs.scrub.Verifier;
import ringpull.origin.ClientLogins;
import ringpull.origin.Origin;
import ringpull.origin.Origins;
import ringpull.origin.RegistryLists;
import ringpull.origin.WatchedOrigin;
import ringpull.origin.http.HttpEnvironment;
import ringpull.origin.hub.HubOrigin;
import ringpull.origin.oci.OciOrigin;
import ringpull.origin.url.UrlOrigin;
import ringpull.store.NodeKey;
import ringpull.store.rocksdb.RocksBlobStore;

/** Wires the download side: origins, blobs, tags, images, and the jobs that maintain stored blobs. */
final class FetchSide {
    private final WatchedOrigin origin;
    private final Fetcher fetcher;
    private final RepositoryAccess access;
    private final PublicBlobs blobs;
    private final WrongHandoffs wrongHandoffs;
    private final SharedTags tags;
    private final OciOrigin lists;
    private final SharedHub hub;
    private final UrlFiles urls;
    private final NameRecorder names;
    private final PrivateImages privateImages;
    private final PublishSide published;
    private final Images images;
    private final Optional<Signatures> signatures;
    private final Verifier verifier;
    private final ReadGuard reads;
    private final ContentSharing content;
    private final Library library;
    private final Prefetch prefetch;
    private final NodeLabels labels;

    FetchSide(
            Config config,
            MemberSide members,
            RocksBlobStore store,
            PrivateNames privateNames,
            Reputation reputation,
            Journal journal,
            Meters meters,
            InstantSource clock,
            Closer parts)
            throws IOException {
        boolean tls = config.peer().certified();
        HttpEnvironment http = HttpEnvironment.real();
        OciOrigin registries = new OciOrigin(config.registries(), site(config.mirror(), clock), http);
        lists = registries;
        access = access(tls, members, store, registries, clock);
        HubAccess hubAccess = new HubAccess(access);
        HubOrigin models = new HubOrigin(config.hub().endpoints(), http, hubAccess, new HubStore(store));
        ClientLogins logins = new ClientLogins(clock);
        Grants grants = new Grants(registries, logins, access, clock);
        UrlOrigin web = new UrlOrigin(registries::pool, http);
        RateLimiter pace = new RateLimiter(config.limits().origin(), System::nanoTime);
        GatewaySide gateways = new GatewaySide(config, members, reputation, registries, models, pace, http);
        Origin recorded = new RecordedOrigin(gateways.serve(meters, parts).routed(registries), access);
        Origins origins = new Origins(recorded, gateways.routed(models), web, grants::refused);
        origin = parts.add("origin", new WatchedOrigin(origins, pace, registries, logins, clock));
        SmallBlobs smallBlobs = new SmallBlobs(store, origin, journal, meters);
        wrongHandoffs = wrongHandoffs(config, store, journal, clock);
        Sources sources = sources(config, members);
        fetcher = parts.add(
                "fetcher",
                new Fetcher(
                        store,
                        sources,
                        new PendingEvidence(reputation, new ChunkRereads(members.ring(), tls), journal),
                        members.swarmClient(smallBlobs),
                        config.handoff().mode() != Config.HandoffMode.VERIFIED,
                        digest -> wrongHandoffs.add(digest.content()),
                        journal,
                        meters,
                        System::nanoTime));
        fetcher.rebuildWith(new ChunkedLayers(new ChunkedLayers.Node(
                fetcher, store, sources, members.homes(), privateNames, clock, System::nanoTime)));
        privateImages = new PrivateImages(grants, privateNames, fetcher, System::nanoTime);
        parts.add("wrong handoffs", wrongHandoffs);
        tags = tags(config, members, access, parts);
        blobs = new PublicBlobs(fetcher, store, origin, access, registries::isConfigured, clock);
        var home = new LocalHomeAnswers(tags, fetcher, smallBlobs, store, meters, members.upload(), System::nanoTime);
        members.answer(new PublicHomeAnswers(home, blobs), blobs::isWithheld, reputation);
        hub = hub(config, members, store, models, hubAccess, clock);
        published = parts.add("published names", new PublishSide(config, members, store, this, reputation, clock));
        images = new Images(published.and(tags), blobs, journal, privateImages::name, System::nanoTime);
        signatures = signatures(config, members, store, journal, meters, clock);
        UrlDigests pins = new UrlDigests(store, members.ring(), tls ? members.homes() : HomeAnswers.NONE, clock);
        urls = new UrlFiles(web, pins, new FirstRead(origin, store, journal, meters), images);
        Damage damage = new Damage(store, fetcher, journal);
        reads = parts.add("read guard", new ReadGuard(store, damage, meters, System::nanoTime));
        verifier = parts.add("verifier", new Verifier(store, damage, meters));
        store.verifyUnindexed(ManifestType::of);
        names = parts.add("names", NameRecorder.start(store, clock));
        members.serve(published.memberService());
        content = parts.add("containerd's content", sharing(config, store, registries, names, journal, clock));
        library = parts.add("library", Library.start(config, store, journal));
        prefetch = parts.add(
                "prefetch", Prefetch.start(config.prefetch(), images, hub, store, members, fetcher::isBusy, clock));
        labels = parts.add("node labels", NodeLabels.start(config.prefetch().labels(), prefetch::state, clock));
        scrub(config, store, parts);
        watch(meters.problems(), new StalledPrefetch(config.prefetch().hours(), prefetch::state, clock));
    }

    private void watch(ProblemList problems, StalledPrefetch stalled) {
        problems.watch(Kind.ORIGIN, origin::problems);
        problems.watch(Kind.STORE, wrongHandoffs::problems);
        problems.watch(Kind.SHARING, content::problems);
        problems.watch(Kind.SHARING, library::problems);
        problems.watch(Kind.PREFETCH, prefetch::problems);
        problems.watch(Kind.PREFETCH, stalled::problems);
        problems.watch(Kind.PREFETCH, labels::problems);
    }

    private SharedHub hub(
            Config config,
            MemberSide members,
            RocksBlobStore store,
            HubOrigin models,
            HubAccess access,
            InstantSource clock) {
        ManifestReader documents = new ManifestReader(fetcher, System::nanoTime);
        HomeAnswers trusted = config.peer().certified() ? members.homes() : HomeAnswers.NONE;
        HubRecords records = new HubRecords(
                store, store.tags(), trusted, documents, config.mirror().tagStaleMax(), clock);
        return new SharedHub(models, access, tags, members.homes(), documents, records, fetcher::isHeld);
    }

    private Optional<Signatures> signatures(
            Config config,
            MemberSide members,
            RocksBlobStore store,
            Journal journal,
            Meters meters,
            InstantSource clock) {
        if (config.policies().isEmpty()) {
            return Optional.empty();
        }
        SignatureSources sources = new SignatureSources(tags, blobs, privateImages, members.swarm()::hasPeers);
        return Optional.of(SignatureSide.start(config, sources, hub, images, store, journal, meters, clock));
    }

    private static ContentSharing sharing(
            Config config,
            RocksBlobStore store,
            OciOrigin registries,
            NameRecorder names,
            Journal journal,
            InstantSource clock) {
        return ContentSharing.start(
                config, store, registries, new CertsDirectories(config.mirror(), clock)::registries, names, journal);
    }

    private static OciOrigin.Site site(Config.Mirror mirror, InstantSource clock) {
        return new OciOrigin.Site(
                PrivateAddresses.areAllowed(mirror), mirror::excludes, new CertsDirectories(mirror, clock)::hosts);
    }

    private static WrongHandoffs wrongHandoffs(
            Config config, RocksBlobStore store, Journal journal, InstantSource clock) {
        return new WrongHandoffs(
                config.helper().socket(), digest -> store.find(digest).map(_ -> store.fileOf(digest)), journal, clock);
    }

    private Sources sources(Config config, MemberSide members) {
        RateLimiter download = new RateLimiter(config.limits().download(), System::nanoTime);
        return new Sources(members.ring(), members.ring().ladders(), members.transport(), download, origin);
    }

    /** Without TLS anyone can read what members send, so no password goes into the ID of a credential. */
    private static RepositoryAccess access(
            boolean tls, MemberSide members, RocksBlobStore store, OciOrigin registries, InstantSource clock) {
        RepositoryAccess access = new RepositoryAccess(
                new Verdicts(
                        store.tags(),
                        members.homes(),
                        members.swarm()::hasPeers,
                        repository -> registries.credentialId(repository, tls),
                        clock),
                registries::forgetTokens);
        access.upgrade(tag -> store.find(NameMark.digest(tag)).isPresent(), PublicBlobs.downloadedFrom(store.list()));
        return access;
    }

    private SharedTags tags(Config config, MemberSide members, RepositoryAccess access, Closer parts) {
        Predicate<ImageName> isImported = tag -> fetcher.isHeld(NameMark.digest(tag));
        OriginTags own = parts.add(
                "tags",
                new OriginTags(origin, access, isImported, config.mirror().tagStaleMax()));
        return new SharedTags(
                own, members.homes(), members.swarm()::hasPeers, config.peer().certified(), System::nanoTime);
    }

    private void scrub(Config config, RocksBlobStore store, Closer parts) {
        if (config.store().scrub().isPositive()) {
            parts.add(
                    "scrubber",
                    Scrubber.start(
                            store,
                            verifier,
                            config.node().state().resolve("scrubbed"),
                            config.store().scrub()));
        }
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

    Fetcher fetcher() {
        return fetcher;
    }

    /** The blobs that clients get without a grant. */
    RepositoryAccess access() {
        return access;
    }

    PublicBlobs blobs() {
        return blobs;
    }

    SharedTags tags() {
        return tags;
    }

    RegistryLists lists() {
        return lists;
    }

    Hub hub() {
        return hub;
    }

    NameRecorder names() {
        return names;
    }

    UrlFiles urls() {
        return urls;
    }

    PrivateImages privateImages() {
        return privateImages;
    }

    PublishSide published() {
        return published;
    }

    Images images() {
        return images;
    }

    TenantPull.Services tenants() {
        return new TenantPull.Services(lists, privateImages, blobs, images);
    }

    Optional<Signatures> signatures() {
        return signatures;
    }

    Verifier verifier() {
        return verifier;
    }

    ReadGuard reads() {
        return reads;
    }

    Prefetch prefetch() {
        return prefetch;
    }

    WrongHandoffs wrongHandoffs() {
        return wrongHandoffs;
    }
}
