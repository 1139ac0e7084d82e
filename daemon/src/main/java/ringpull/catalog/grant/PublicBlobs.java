package ringpull.catalog.grant;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.time.Duration;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.catalog.tag.RepositoryAccess;
import ringpull.cluster.home.HomeAnswers;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.layer.Sink;
import ringpull.core.limits.Caches;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.manifest.ContentPart;
import ringpull.core.manifest.ManifestType;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.BlobSupplier;
import ringpull.fetch.Blobs;
import ringpull.fetch.Delivery;
import ringpull.fetch.FetchFailed;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.PublicContent;
import ringpull.origin.StreamThreads;
import ringpull.origin.hub.HubScope;
import ringpull.store.BlobStore;
import ringpull.store.PinOwner;
import ringpull.store.StoredBlob;

/**
 * The blobs that clients get without a grant: all but those of withdrawn repositories. Thread-safe.
 *
 * <p>A blob can be requested under any name or none, so the repositories through which this node served it before are checked as
 * well. If one of those is withdrawn, a trusted origin must confirm that a repository that is still open has the blob. A
 * client's own registry could confirm anything. A blob that a published version lists stays readable, because its publisher had the bytes.
 */
public final class PublicBlobs implements Blobs {
    private static final int CONFIRMATIONS_MAX = 16_384;

    /** Repositories that are asked about one blob. */
    private static final int CANDIDATES_MAX = 4;

    /** Delay before retrying a probe that was inconclusive. */
    private static final Duration RETRY = Duration.ofSeconds(5);

    private static final int BUFFER_BYTES = 64 << 10;

    /** The media type under which a hub's responses are stored. */
    private static final String HUB_ANSWER = "application/vnd.ringpull.hub.answer.v1";

    private final Blobs blobs;
    private final Timeouts timeouts;
    private final BlobStore store;
    private final Origin origin;
    private final RepositoryAccess access;
    private final Predicate<String> isConfigured;
    private final Map<Place, CompletableFuture<Optional<Boolean>>> probes;
    private final Map<Place, Boolean> answers;

    /** The same without expiry, for outages. */
    private final Map<Place, Boolean> lastAnswers = Caches.map(CONFIRMATIONS_MAX);

    /** Stored blobs that a published version is known to list. */
    private final Map<Digest, Boolean> published = Caches.map(CONFIRMATIONS_MAX);

    private record Place(Source repository, ContentKind kind, Digest digest) {}

    /** @param isConfigured whether a registry has a table in the configuration */
    public PublicBlobs(
            Blobs blobs,
            BlobStore store,
            Origin origin,
            RepositoryAccess access,
            Predicate<String> isConfigured,
            InstantSource clock,
            Timeouts timeouts) {
        this.timeouts = timeouts;
        this.blobs = blobs;
        this.store = store;
        this.origin = origin;
        this.access = access;
        this.isConfigured = isConfigured;
        this.probes = Caches.map(CONFIRMATIONS_MAX, RETRY, clock);
        this.answers = Caches.map(CONFIRMATIONS_MAX, AccessGrants.LASTS, clock);
    }

    @Override
    public Delivery deliver(BlobRequest request) throws InterruptedException {
        return unlessWithdrawn(request, blobs);
    }

    @Override
    public void startEarly(BlobRequest request) throws InterruptedException {
        if (withdrawnFrom(request).isEmpty()) {
            blobs.startEarly(request);
        }
    }

    @Override
    public Delivery peek(BlobRequest request) throws InterruptedException {
        return unlessWithdrawn(request, blobs::peek);
    }

    private Delivery unlessWithdrawn(BlobRequest request, BlobSupplier from) throws InterruptedException {
        Optional<Source> withdrawn = withdrawnFrom(request);
        if (withdrawn.isEmpty()) {
            return from.deliver(request);
        }
        String where = withdrawn.equals(request.source()) ? withdrawn.get().toString() : "the repository of this blob";
        return new Delivery.Nowhere(Reason.DENIED, "the origin no longer gives this node access to " + where);
    }

    @Override
    public Map<Digest, String> downloadBatch(Map<BlobRequest, Long> sizes) throws InterruptedException {
        for (BlobRequest request : sizes.keySet()) {
            if (withdrawnFrom(request).isPresent()) {
                return Map.of();
            }
        }
        return blobs.downloadBatch(sizes);
    }

    /** Keep-alive bytes belong to a response that is already allowed, and cannot wait for a check. */
    @Override
    public boolean read(BlobRequest request, long sizeBytes, ByteRange bytes, Need need, Sink sink)
            throws FetchFailed, IOException, InterruptedException {
        return (need == Need.KEEP_ALIVE || withdrawnFrom(request).isEmpty())
                && blobs.read(request, sizeBytes, bytes, need, sink);
    }

    /** The withdrawn repository that rules out this request. */
    private Optional<Source> withdrawnFrom(BlobRequest request) throws InterruptedException {
        Source from = request.source().orElse(Source.RING_ONLY);
        boolean wasStored = store.summary(request.digest()).isPresent();
        Optional<StoredBlob> stored = store.find(request.digest());
        if (wasStored && stored.isEmpty() && store.summary(request.digest()).isPresent()) {
            return Optional.of(from); // its sources cannot be read
        }
        // For the hub, the caller has checked the client's access, and the hub has named the digest.
        if (from instanceof Source.Hub || stored.filter(PublicBlobs::isAdded).isPresent()) {
            return Optional.empty();
        }
        Optional<Source> named = request.source().filter(Repository.class::isInstance);
        List<Source> recorded = stored.map(this::sources).orElse(List.of());
        ContentKind kind = contentKind(stored, request.kind());
        List<Source> sources =
                Stream.concat(named.stream(), recorded.stream()).distinct().toList();
        Map<Source, RepositoryAccess.Probe> checks = new HashMap<>();
        sources.forEach(
                source -> checks.put(scope(source).orElseThrow(), () -> origin.probe(source, kind, request.digest())));
        Set<Source> withdrawn = access.withdrawn(
                checks,
                recorded.stream().flatMap(source -> scope(source).stream()).collect(Collectors.toSet()));
        if (withdrawn.isEmpty()) {
            return Optional.empty();
        }
        if (named.filter(withdrawn::contains).isPresent()) {
            return named;
        }
        if (named.isEmpty() && isPublished(request.digest())) {
            return Optional.empty();
        }
        List<Source> open = candidates(sources, recorded).limit(CANDIDATES_MAX).toList();
        boolean isPublic = isElsewhere(open, recorded, kind, request.digest())
                || (from instanceof Source.Url && stored.isPresent() && isAtUrl(from, stored.get()));
        return isPublic ? Optional.empty() : withdrawn.stream().findFirst();
    }

    /** Whether other members must not get a stored blob. The last answers count, as in an outage. Does not block. */
    public boolean isWithheld(Digest digest) {
        return isWithheld(digest, Optional.empty());
    }

    /** @param cachedFrom the source of a copy in memory */
    boolean isWithheld(Digest digest, Optional<Source> cachedFrom) {
        boolean isStored = store.summary(digest).isPresent();
        Optional<StoredBlob> stored = store.find(digest);
        if (isStored && stored.isEmpty()) {
            return true; // its sources cannot be read
        }
        // A hub's refusal is itself a blob of the refused repository, and members must be able to read it.
        if (stored.filter(blob -> isAdded(blob) || blob.mediaType().equals(HUB_ANSWER))
                .isPresent()) {
            return false;
        }
        List<Source> sources = stored.map(this::sources)
                .orElseGet(() -> cachedFrom.filter(source -> scope(source).isPresent()).stream()
                        .toList());
        ContentKind kind = contentKind(stored, ContentKind.BLOB);
        sources.forEach(
                source -> access.refresh(scope(source).orElseThrow(), () -> origin.probe(source, kind, digest)));
        return sources.stream().anyMatch(this::isWithdrawn)
                && candidates(sources, sources).noneMatch(source -> hadBlob(new Place(source, kind, digest), sources))
                && !isPublished(digest);
    }

    /** Takes note of the parts of a version that the record of a published name has. */
    public void notePublished(List<ContentPart> parts) {
        parts.stream().map(ContentPart::digest).filter(blobs::isStored).forEach(digest -> published.put(digest, true));
    }

    /** A holder serves members without resolving the name, so its pins count too. */
    private boolean isPublished(Digest digest) {
        if (!published.containsKey(digest)
                && store.pins().of(PinOwner.Kind.PUBLISHER).stream()
                        .flatMap(pin -> pin.content().parts().stream())
                        .anyMatch(part -> part.digest().equals(digest))) {
            published.put(digest, true);
        }
        return published.containsKey(digest);
    }

    /** The repositories from which an origin is known to have sent stored blobs to this node. */
    public static Set<Source> downloadedFrom(List<StoredBlob> blobs) {
        Set<Source> repositories = new HashSet<>();
        Map<String, Optional<Source>> parsed = new HashMap<>();
        for (StoredBlob blob : blobs) {
            // Clients can add sources, and members send a media type only with manifests and small blobs.
            boolean isFromOrigin = blob.sources().size() == 1
                    && blob.sizeBytes() > HomeAnswers.SMALL_BYTES
                    && blob.mediaType().endsWith("/octet-stream");
            boolean isFile = !isAdded(blob) && !blob.mediaType().equals(HUB_ANSWER);
            blob.sources().stream()
                    .flatMap(source -> parsed.computeIfAbsent(source, Source::ofWire).stream())
                    .forEach(source -> {
                        if (isFromOrigin && source instanceof Repository) {
                            repositories.add(source);
                        } else if (isFile) {
                            HubScope.ofFile(source).ifPresent(repositories::add);
                        }
                    });
        }
        return repositories;
    }

    private static boolean isAdded(StoredBlob blob) {
        return blob.sources().contains(StoredBlob.ADDED);
    }

    private static ContentKind contentKind(Optional<StoredBlob> stored, ContentKind requested) {
        return stored.filter(blob -> ManifestType.isExact(blob.mediaType())).isPresent()
                ? ContentKind.MANIFEST
                : requested;
    }

    /** The blob's sources whose access is recorded. */
    private List<Source> sources(StoredBlob blob) {
        return blob.sources().stream()
                .sorted()
                .flatMap(source -> Source.ofWire(source).stream())
                .filter(source -> scope(source).isPresent())
                .toList();
    }

    /** The sources that are not refused, and whose origin is trusted to confirm that it has the blob. */
    private Stream<Source> candidates(List<Source> sources, List<Source> recorded) {
        // Only a registry that all withdrawn sources share counts, because a client can withdraw a source of its own.
        List<String> own = recorded.stream()
                .filter(this::isWithdrawn)
                .map(Source::wireHost)
                .distinct()
                .toList();
        return sources.stream()
                .filter(source -> !status(source).isRefusal())
                .filter(source -> !(source instanceof Repository)
                        || isTrusted(source.wireHost())
                        || own.equals(List.of(source.wireHost())));
    }

    /** Whether the registry confirms only blobs that it has. */
    boolean isTrusted(String registry) {
        return isConfigured.test(registry) || PublicContent.WELL_KNOWN.contains(registry);
    }

    /** Downloads the whole file to verify that the URL has it. From then on it is shared like an added file. */
    private boolean isAtUrl(Source url, StoredBlob blob) throws InterruptedException {
        try (OriginStream stream = origin.open(url, ContentKind.BLOB, blob.digest(), 0)) {
            boolean matches = stream.sizeBytes() == blob.sizeBytes()
                    && StreamThreads.call(stream, () -> hash(stream)).equals(blob.digest());
            if (matches) {
                store.noteSource(blob.digest(), StoredBlob.ADDED);
            }
            return matches;
        } catch (OriginException | IOException e) {
            return false;
        }
    }

    private static Digest hash(OriginStream stream) throws IOException {
        MessageDigest sha256 = Digest.hasher();
        ByteBuffer buffer = ByteBuffer.allocate(BUFFER_BYTES);
        while (stream.read(buffer.clear()) >= 0) {
            sha256.update(buffer.flip());
        }
        return Digest.ofBytes(sha256.digest());
    }

    private RepositoryAccess.Status status(Source source) {
        return access.status(scope(source).orElseThrow());
    }

    private boolean isWithdrawn(Source source) {
        return status(source) == RepositoryAccess.Status.WITHDRAWN;
    }

    private Optional<Source> scope(Source source) {
        return source instanceof Repository ? Optional.of(source) : HubScope.ofFile(source);
    }

    private boolean isElsewhere(List<Source> open, List<Source> recorded, ContentKind kind, Digest digest)
            throws InterruptedException {
        long untilNanos = System.nanoTime() + timeouts.nanos(Wait.ACCESS_CHECK);
        for (Source repository : open) {
            Place place = new Place(repository, kind, digest);
            Optional<Boolean> has = Optional.ofNullable(answers.get(place));
            if (has.isEmpty()) {
                has = await(probe(place), untilNanos);
            }
            if (has.orElseGet(() -> hadBlob(place, recorded))) {
                return true;
            }
        }
        return false;
    }

    /** The origin's last answer. Without one, a readable repository through which the blob was served before is assumed to have it. */
    private boolean hadBlob(Place place, List<Source> recorded) {
        return Optional.ofNullable(lastAnswers.get(place))
                .orElseGet(() -> recorded.contains(place.repository)
                        && status(place.repository) == RepositoryAccess.Status.ALLOWED);
    }

    private static Optional<Boolean> await(CompletableFuture<Optional<Boolean>> probe, long untilNanos)
            throws InterruptedException {
        return Tasks.within(
                        Duration.ofNanos(untilNanos - System.nanoTime()),
                        probe,
                        e -> new IllegalStateException("probing for a blob", e))
                .flatMap(answer -> answer);
    }

    /** Whether the repository has the blob; empty if the origin does not answer. All callers share one request. */
    private synchronized CompletableFuture<Optional<Boolean>> probe(Place place) {
        return Optional.ofNullable(probes.get(place)).orElseGet(() -> {
            CompletableFuture<Optional<Boolean>> probe = CompletableFuture.supplyAsync(
                    () -> ask(place), Thread.ofVirtual().name("probe")::start);
            probes.put(place, probe);
            return probe;
        });
    }

    private Optional<Boolean> ask(Place place) {
        try {
            origin.probe(place.repository, place.kind, place.digest);
            answers.put(place, true);
        } catch (OriginException e) {
            if (e.extent() == OriginException.Extent.NONE) {
                return Optional.empty();
            }
            answers.put(place, false);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        Optional<Boolean> answer = Optional.ofNullable(answers.get(place));
        answer.ifPresent(has -> lastAnswers.put(place, has));
        return answer;
    }

    @Override
    public boolean isHeld(Digest digest) {
        return blobs.isHeld(digest);
    }

    @Override
    public boolean isStored(Digest digest) {
        return blobs.isStored(digest);
    }

    @Override
    public void wrongBytesLeft(Digest digest, String why) {
        blobs.wrongBytesLeft(digest, why);
    }
}
