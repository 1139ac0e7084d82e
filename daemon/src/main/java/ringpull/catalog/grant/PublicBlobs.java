package ringpull.catalog.grant;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;
import ringpull.catalog.tag.RepositoryAccess;
import ringpull.cluster.swarm.HomeAnswers.Piece;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.manifest.ManifestType;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Blobs;
import ringpull.fetch.Delivery;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.store.BlobStore;
import ringpull.store.StoredBlob;

/**
 * The blobs that clients get without a grant: all but those of withdrawn repositories. Thread-safe.
 *
 * <p>A blob can be requested under any name or none, so the repositories through which this node served it before are checked as
 * well. If one of those is withdrawn, the origin must confirm that a repository that is still open has the blob.
 */
public final class PublicBlobs implements Blobs {
    private static final int CONFIRMATIONS_MAX = 16_384;

    /** Repositories that are asked about one blob. */
    private static final int CANDIDATES_MAX = 4;

    private static final Duration WAIT = Duration.ofSeconds(2);

    /** The pause after a probe that brought no answer. */
    private static final Duration RETRY = Duration.ofSeconds(5);

    private final Blobs blobs;
    private final BlobStore store;
    private final Origin origin;
    private final RepositoryAccess access;
    private final Predicate<String> isCheckedByCaller;
    private final Function<Repository, Optional<Repository>> scopes;
    private final Recent<Place, CompletableFuture<Optional<Boolean>>> probes;
    private final Recent<Place, Boolean> answers;

    /** The same without expiry, for outages. */
    private final Recent<Place, Boolean> lastAnswers;

    private record Place(Repository repository, ContentKind kind, Digest digest) {}

    /**
     * @param isCheckedByCaller whether a registry's name stands for a model hub or a web server, which has just named the digest
     * @param scopes for a source that is no registry: the name under which access to it is recorded, if it is
     */
    public PublicBlobs(
            Blobs blobs,
            BlobStore store,
            Origin origin,
            RepositoryAccess access,
            Predicate<String> isCheckedByCaller,
            Function<Repository, Optional<Repository>> scopes,
            InstantSource clock) {
        this.blobs = blobs;
        this.store = store;
        this.origin = origin;
        this.access = access;
        this.isCheckedByCaller = isCheckedByCaller;
        this.scopes = scopes;
        this.probes = new Recent<>(CONFIRMATIONS_MAX, RETRY, clock);
        this.answers = new Recent<>(CONFIRMATIONS_MAX, Grants.LASTS, clock);
        this.lastAnswers = new Recent<>(CONFIRMATIONS_MAX, ChronoUnit.CENTURIES.getDuration(), clock);
    }

    @Override
    public Delivery deliver(BlobRequest request) throws InterruptedException {
        Optional<Repository> withdrawn = withdrawnFrom(request);
        if (withdrawn.isEmpty()) {
            return blobs.deliver(request);
        }
        String where =
                withdrawn.equals(request.repository()) ? withdrawn.get().toString() : "the repository of this blob";
        return new Delivery.Nowhere("denied", "the origin no longer gives this node access to " + where);
    }

    @Override
    public void stream(BlobRequest request, long sizeBytes, Sink sink) throws IOException, InterruptedException {
        if (withdrawnFrom(request).isPresent()) {
            throw new IOException("the origin no longer gives this node access to the repository of this blob");
        }
        blobs.stream(request, sizeBytes, sink);
    }

    /** The withdrawn repository that rules out this request. */
    private Optional<Repository> withdrawnFrom(BlobRequest request) throws InterruptedException {
        Optional<Repository> named = request.repository().filter(RepositoryAccess::isRegistry);
        if (request.repository()
                .map(Repository::registry)
                .filter(isCheckedByCaller)
                .isPresent()) {
            return Optional.empty();
        }
        Optional<StoredBlob> stored = store.find(request.digest());
        Set<String> recorded = stored.map(StoredBlob::sources).orElse(Set.of());
        if (recorded.contains(StoredBlob.ADDED)) {
            return Optional.empty();
        }
        ContentKind kind = stored.filter(blob -> ManifestType.isExact(blob.mediaType()))
                .map(_ -> ContentKind.MANIFEST)
                .orElse(request.kind());
        List<Repository> sources = Stream.concat(
                        named.stream(), recorded.stream().sorted().flatMap(source -> parse(source).stream()))
                .distinct()
                .filter(source -> scope(source).isPresent())
                .toList();
        Map<Repository, RepositoryAccess.Probe> checks = new HashMap<>();
        sources.forEach(
                source -> checks.put(scope(source).orElseThrow(), () -> origin.probe(source, kind, request.digest())));
        Set<Repository> withdrawn = access.withdrawn(checks);
        if (withdrawn.isEmpty()) {
            return Optional.empty();
        }
        if (named.filter(withdrawn::contains).isPresent()) {
            return named;
        }
        List<Repository> open = sources.stream()
                .filter(source -> !access.status(scope(source).orElseThrow()).isRefusal())
                .limit(CANDIDATES_MAX)
                .toList();
        return isElsewhere(open, recorded, kind, request.digest())
                ? Optional.empty()
                : withdrawn.stream().findFirst();
    }

    private Optional<Repository> scope(Repository source) {
        return RepositoryAccess.isRegistry(source) ? Optional.of(source) : scopes.apply(source);
    }

    private static Optional<Repository> parse(String source) {
        int slash = source.indexOf('/');
        try {
            return slash < 0
                    ? Optional.empty()
                    : Optional.of(new Repository(source.substring(0, slash), source.substring(slash + 1)));
        } catch (IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    /** During an outage, the last answer counts. Without one, a repository through which the blob was served before is believed. */
    private boolean isElsewhere(List<Repository> open, Set<String> recorded, ContentKind kind, Digest digest)
            throws InterruptedException {
        long untilNanos = System.nanoTime() + WAIT.toNanos();
        for (Repository repository : open) {
            Place place = new Place(repository, kind, digest);
            Optional<Boolean> has = answers.find(place);
            if (has.isEmpty()) {
                has = await(probe(place), untilNanos).or(() -> lastAnswers.find(place));
            }
            if (has.orElseGet(() -> recorded.contains(repository.toString())
                    && access.status(scope(repository).orElseThrow()) == RepositoryAccess.Status.ALLOWED)) {
                return true;
            }
        }
        return false;
    }

    private static Optional<Boolean> await(CompletableFuture<Optional<Boolean>> probe, long untilNanos)
            throws InterruptedException {
        try {
            return probe.get(untilNanos - System.nanoTime(), TimeUnit.NANOSECONDS);
        } catch (TimeoutException e) {
            return Optional.empty();
        } catch (ExecutionException e) {
            throw new IllegalStateException("probing for a blob", e.getCause());
        }
    }

    /** Whether the repository has the blob; empty if the origin does not answer. All callers share one request. */
    private synchronized CompletableFuture<Optional<Boolean>> probe(Place place) {
        return probes.find(place).orElseGet(() -> {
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
        } catch (OriginException.Unreachable | OriginException.Busy e) {
            return Optional.empty();
        } catch (OriginException e) {
            answers.put(place, false);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        answers.find(place).ifPresent(has -> lastAnswers.put(place, has));
        return answers.find(place);
    }

    @Override
    public Optional<ByteBuffer> originPiece(BlobRequest request, long sizeBytes, long offset)
            throws IOException, InterruptedException {
        return blobs.originPiece(request, sizeBytes, offset);
    }

    @Override
    public Optional<Piece> piece(Digest digest, Repository repository, ByteRange piece) throws InterruptedException {
        return blobs.piece(digest, repository, piece);
    }

    @Override
    public boolean isHeld(Digest digest) {
        return blobs.isHeld(digest);
    }

    @Override
    public boolean isRefuted(Digest digest) {
        return blobs.isRefuted(digest);
    }

    @Override
    public void wrongBytesLeft(Digest digest, String why) {
        blobs.wrongBytesLeft(digest, why);
    }
}
