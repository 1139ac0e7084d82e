package ringpull.fetch.service;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.blame.PendingEvidence;
import ringpull.cluster.blame.Suspects;
import ringpull.cluster.home.HomeAnswers;
import ringpull.cluster.ring.Holders.Holder;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.OriginReason;
import ringpull.core.blob.PrivateSource;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.blob.VerifiedBlob;
import ringpull.core.files.FileProblem;
import ringpull.core.layer.Sink;
import ringpull.core.limits.ClientShare;
import ringpull.core.limits.FoldedLog;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Timeouts;
import ringpull.core.manifest.ContentPart;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.BlobTrace;
import ringpull.core.trace.Journal;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Blobs;
import ringpull.fetch.Delivery;
import ringpull.fetch.Fetch;
import ringpull.fetch.FetchFailed;
import ringpull.fetch.Recipes;
import ringpull.fetch.RunningDownload;
import ringpull.fetch.Sources;
import ringpull.fetch.download.BlobFetch;
import ringpull.fetch.download.Downloads;
import ringpull.fetch.download.ProvisionalDownload;
import ringpull.fetch.download.SwarmServices;
import ringpull.fetch.download.WrongBytes;
import ringpull.fetch.origin.OriginRange;
import ringpull.fetch.range.BlobPart;
import ringpull.fetch.range.CachedPart;
import ringpull.fetch.range.Parts;
import ringpull.fetch.range.RangeCache;
import ringpull.fetch.range.Wanted;
import ringpull.fetch.source.ChunkedLayer;
import ringpull.fetch.source.HolderChoice;
import ringpull.fetch.source.ManifestSizes;
import ringpull.fetch.unstored.StoreBypass;
import ringpull.fetch.unstored.UnstoredBlobs;
import ringpull.store.BlobStore;
import ringpull.store.StoreFull;
import ringpull.store.StoredBlob;
import ringpull.store.WholeBlobs;

/**
 * Delivers blobs from the store, or through one download that all clients share. When the store is full or fails, data from an
 * authenticated origin is streamed without being stored.
 *
 * <p>Data received without TLS cannot be streamed that way, because it would not be verified in time. The client then gets 404
 * and asks the registry itself.
 */
public final class Fetcher implements Blobs, AutoCloseable {
    private static final FoldedLog log = FoldedLog.of(Fetcher.class);

    /** Limit on concurrent downloads. Clients beyond it are sent to the registry. */
    private static final int FETCHES_MAX = ClientShare.DOWNLOADS_MAX;

    private final BlobStore store;
    private final Timeouts timeouts;
    private final Sources sources;
    private final PendingEvidence cases;
    private final Suspects suspects;
    private final boolean early;
    private final Journal journal;
    private final Meters meters;
    private final StoreBypass bypass;
    private final WrongBytes wrongBytes;
    private final RefutedFiles refuted;
    private final ManifestSizes manifestSizes;
    private final Downloads downloads;
    private final Parts parts;
    private final BatchDownloads batches;
    private final UnstoredBlobs unstored;
    private final Map<Digest, BlobFetch> running = new ConcurrentHashMap<>();

    /**
     * @param cases assigns blame for failed verifications, and knows which members to avoid
     *
     * @param early whether data may be sent before the whole blob is verified: data from an authenticated origin, and data that
     *     two members on different hosts have signed
     * @param wrongBytesLeft called when a client has received corrupt data for a blob, to make the client discard it
     */
    public Fetcher(
            BlobStore store,
            Sources sources,
            PendingEvidence cases,
            SwarmServices swarm,
            boolean early,
            Consumer<Digest> wrongBytesLeft,
            Journal journal,
            Meters meters,
            Timeouts timeouts) {
        this.timeouts = timeouts;
        this.store = store;
        this.sources = sources;
        this.cases = cases;
        this.suspects = cases.suspects();
        this.early = early;
        this.journal = journal;
        this.meters = meters;
        this.bypass = new StoreBypass(store, timeouts.clock());
        this.refuted = new RefutedFiles(timeouts.clock());
        this.manifestSizes =
                new ManifestSizes(sources.origin(), swarm.swarmClient().homes());
        this.wrongBytes = new WrongBytes(journal, meters, wrongBytesLeft);
        this.parts = new Parts(
                sources.origin(),
                // Without signatures, any host could act as a home.
                swarm.swarmClient().statements().areSigned()
                        ? Optional.of(swarm.swarmClient().homes())
                        : Optional.empty(),
                sources.ladders(),
                sources.transport(),
                sources.download(),
                suspects,
                timeouts);
        this.unstored = new UnstoredBlobs(sources, bypass, this::choice, this::trace, timeouts);
        this.batches = new BatchDownloads(sources, this::choice, this::storeFromBatch, timeouts);
        this.downloads = new Downloads(store, sources, cases, swarm, manifestSizes, journal, meters, timeouts);
    }

    /** Lets downloads try these recipes first. */
    public void rebuildWith(Recipes recipes) {
        downloads.rebuildWith(recipes);
    }

    /** Empty unless a recent manifest of this repository describes the blob as a zstd:chunked layer. */
    public Optional<ChunkedLayer> chunkedLayer(Repository repository, Digest digest) {
        return manifestSizes.chunked(repository, digest);
    }

    /** The small layers of the public image that has this config; empty unless a recent manifest of this repository lists it. */
    public List<ContentPart> smallLayers(Repository repository, Digest config) {
        return manifestSizes.smallLayers(repository, config);
    }

    /** Whether a recent index lists a manifest. */
    public boolean isListed(Digest index, Digest manifest) {
        return manifestSizes.lists(index, manifest);
    }

    /** The members from which ranges of a blob may be read, nearest first. */
    public List<Holder> trustedHolders(Digest digest) {
        BlobRequest request = new BlobRequest(digest, ContentKind.BLOB, Optional.empty());
        return choice(request).inGoodStanding();
    }

    @Override
    public Delivery deliver(BlobRequest asked) throws InterruptedException {
        BlobRequest request = asked.whole();
        Digest digest = request.digest();
        if (!isAllowed(digest, request.source())) {
            return new Delivery.Nowhere(
                    Reason.NOT_HELD, "private blobs are served only by their own digest, with credentials");
        }
        try {
            if (digest.canHave(0) && request.source().flatMap(Source::known).isEmpty()) {
                storeEmpty(digest);
            }
            Optional<BlobFile> here = store.open(digest);
            if (here.isPresent()) {
                request.source().ifPresent(source -> store.noteSource(digest, source.wireName()));
                if (ManifestSizes.isManifest(request)) {
                    manifestSizes.learn(here.get(), request.repository());
                }
                String mediaType = store.find(digest).map(StoredBlob::mediaType).orElse("");
                return new Delivery.Complete(here.get(), mediaType);
            }
        } catch (IOException e) {
            Tasks.throwIfInterrupted(e);
            log.warn("{} is in the store and cannot be read: {}", digest, e.toString());
            store.reportFault(e);
            return new Delivery.Nowhere(Reason.STORE_FAILED, FileProblem.describe(e));
        }
        Optional<CachedPart> part = part(asked);
        if (part.isPresent()) {
            return new Delivery.Part(part.get());
        }
        Optional<StoreBypass.Cause> cause = bypass.cause(digest);
        if (cause.isPresent() && (request.source().isPresent() || ManifestSizes.isManifest(request))) {
            return unstored.deliver(request, cause.get());
        }
        return download(request, true);
    }

    @Override
    public void startEarly(BlobRequest request) throws InterruptedException {
        Digest digest = request.digest();
        if (isAllowed(digest, request.source())
                && !isStored(digest)
                && !bypass.applies(digest)
                && download(request.whole(), false) instanceof Delivery.Arriving(Fetch fetch)) {
            fetch.willRead();
        }
    }

    /**
     * Starts or joins a blob's download.
     *
     * @param isAwaited false if the download should end at its first failure
     */
    private Delivery download(BlobRequest request, boolean isAwaited) throws InterruptedException {
        Digest digest = request.digest();
        while (true) {
            BlobFetch fetch = running.get(digest);
            if (fetch == null) {
                if (request.source().isEmpty()
                        && sources.ring().find(digest, false).isEmpty()) {
                    return Delivery.Nowhere.NO_SOURCE;
                }
                Optional<String> pause = pause(request);
                if (pause.isPresent()) {
                    return new Delivery.Nowhere(Reason.ORIGIN_INCONSISTENT, pause.get());
                }
                if (running.size() >= FETCHES_MAX) {
                    return new Delivery.Nowhere(Reason.OVERLOADED, FETCHES_MAX + " downloads are already running");
                }
                BlobFetch own = newFetch(request);
                if (isAwaited) {
                    own.expectSubscriber();
                }
                fetch = startIfAbsent(request, own);
                if (fetch == null) {
                    return new Delivery.Nowhere(
                            Reason.OVERLOADED, "this client has too many downloads running already");
                }
                if (fetch.equals(own)) {
                    // It may have failed already, but another download would only ask the same origin again.
                    return new Delivery.Arriving(own);
                }
            }
            if (isAwaited) {
                fetch.expectSubscriber();
            }
            if (fetch.origins().join(request)) {
                return new Delivery.Arriving(fetch);
            }
            fetch.awaitFailed();
            running.remove(digest, fetch);
        }
    }

    /** Says why a file is not downloaded now. A holder has the right bytes, so it ends the pause. */
    private Optional<String> pause(BlobRequest request) {
        Optional<String> pause = refuted.pause(request);
        return pause.isEmpty() || isKnownAsHeld(request.digest()) ? Optional.empty() : pause;
    }

    /** Returns the download that runs now, or null if the client has no slot left for another one. */
    private @Nullable BlobFetch startIfAbsent(BlobRequest request, BlobFetch fetch) {
        return running.computeIfAbsent(
                request.digest(),
                _ -> ClientShare.current()
                        .tryAcquire(ClientShare.Work.DOWNLOAD)
                        .map(slot -> start(request, fetch, slot))
                        .orElse(null));
    }

    @Override
    public Delivery peek(BlobRequest request) throws InterruptedException {
        if (!isAllowed(request.digest(), request.source())) {
            return deliver(request); // refuses it
        }
        try {
            Optional<BlobFile> here = store.open(request.digest());
            return here.isPresent() ? new Delivery.Complete(here.get(), "") : unstored.peek(request);
        } catch (IOException e) {
            return new Delivery.Nowhere(Reason.STORE_FAILED, FileProblem.describe(e));
        }
    }

    /**
     * A private blob needs its content digest, which only a grant on this node provides. A public blob may not be
     * downloaded from a private source.
     */
    private static boolean isAllowed(Digest digest, Optional<Source> source) {
        return digest.isPrivate()
                ? digest.hasContent()
                : source.filter(PrivateSource.class::isInstance).isEmpty();
    }

    private boolean maySendEarly(Digest digest) {
        return early && !suspects.isNeverEarly(digest);
    }

    /** Empty if the client should use the download of the whole blob. */
    private Optional<CachedPart> part(BlobRequest request) throws InterruptedException {
        Digest digest = request.digest();
        BlobPart part = request.part().orElse(null);
        if (part == null || request.kind() != ContentKind.BLOB) {
            return Optional.empty();
        }
        if (!maySendEarly(digest) && !(part instanceof BlobPart.Size)) {
            return Optional.empty();
        }
        // A registry's client reads its range from a running download. A model loader would wait for the end.
        if (running.containsKey(digest)
                && (request.source().isEmpty() || request.repository().isPresent())) {
            return parts.kept(digest, request.source(), part);
        }
        List<Holder> holders = choice(request).search().inGoodStanding();
        return parts.read(
                new Wanted(
                        digest,
                        part,
                        request.source(),
                        holders,
                        manifestSizes.of(digest),
                        manifestSizes.hasTocDigest(digest)),
                trace(digest));
    }

    /** Reads a range from the origin for other members. Empty if no authenticated origin serves it. */
    public Optional<HomeAnswers.Piece> piece(Digest digest, Source source, ByteRange piece)
            throws InterruptedException {
        return isAllowed(digest, Optional.of(source))
                ? parts.serve(digest, source, piece, trace(digest))
                : Optional.empty();
    }

    private HolderChoice choice(BlobRequest request) {
        return new HolderChoice(request, sources.ring(), cases, manifestSizes, timeouts);
    }

    @Override
    public Map<Digest, String> downloadBatch(Map<BlobRequest, Long> sizes) throws InterruptedException {
        return batches.run(
                sizes,
                request -> isAllowed(request.digest(), request.source())
                        && !isStored(request.digest())
                        && !running.containsKey(request.digest())
                        && !bypass.applies(request.digest()));
    }

    /** Counts as a download while it writes, so that no other opens the file. A client that comes meanwhile waits for its end. */
    private boolean storeFromBatch(BlobRequest request, VerifiedBlob verified, ByteBuffer bytes, String holder) {
        Digest digest = request.digest();
        BlobTrace trace = trace(digest);
        trace.received(Meters.Source.PEER, holder, bytes.remaining());
        meters.carried("inline", "", bytes.remaining());
        BlobFetch fetch = new BlobFetch(digest, store, false);
        fetch.origins().end();
        if (running.putIfAbsent(digest, fetch) != null) {
            return false;
        }
        try {
            boolean isStored = WholeBlobs.put(
                    store,
                    verified,
                    bytes,
                    "",
                    request.source().map(Source::wireName).orElse(""));
            if (isStored) {
                trace.note("peer", holder, verified.sizeBytes(), "in a batch");
                trace.note("proof", "", verified.sizeBytes(), "verified and stored");
            }
            return isStored;
        } catch (StoreFull | IOException e) {
            return false; // its ordinary download reports the cause
        } finally {
            running.remove(digest, fetch);
            fetch.failed(FetchFailed.notHeld());
        }
    }

    private BlobFetch newFetch(BlobRequest request) {
        Digest digest = request.digest();
        BlobFetch fetch = new BlobFetch(digest, store, maySendEarly(digest));
        fetch.origins().join(request);
        fetch.listedSizeBytes(manifestSizes.of(digest));
        if (ManifestSizes.isManifest(request)) {
            fetch.markAsManifest();
        }
        return fetch;
    }

    private BlobFetch start(BlobRequest request, BlobFetch fetch, ClientShare.Slot slot) {
        downloads.begin(request, fetch, bypass, wrongBytes, () -> refuted.add(request), () -> {
            running.remove(request.digest(), fetch);
            slot.close();
        });
        return fetch;
    }

    @Override
    public boolean read(BlobRequest request, long sizeBytes, ByteRange bytes, Need need, Sink sink)
            throws FetchFailed, IOException, InterruptedException {
        if (!isAllowed(request.digest(), request.source())) {
            return false;
        }
        return switch (need) {
            case UNVERIFIED -> {
                unstored.read(request, sizeBytes, bytes, true, sink);
                yield true;
            }
            case VERIFIED -> readVerified(request, sizeBytes, bytes, sink);
            case RANGE, EVERY_RANGE -> relay(request, sizeBytes, bytes, need == Need.RANGE, sink);
            case KEEP_ALIVE -> keepAlive(request, sizeBytes, bytes, sink);
        };
    }

    private boolean readVerified(BlobRequest request, long sizeBytes, ByteRange bytes, Sink sink)
            throws FetchFailed, IOException, InterruptedException {
        if (!bypass.applies(request.digest()) || isStored(request.digest())) {
            return false;
        }
        Optional<String> pause = pause(request);
        if (pause.isPresent()) {
            throw new FetchFailed(Reason.ORIGIN_INCONSISTENT, pause.get());
        }
        unstored.readVerified(request, sizeBytes, bytes, sink, () -> refuted.add(request));
        return true;
    }

    private boolean relay(BlobRequest request, long sizeBytes, ByteRange bytes, boolean fits, Sink sink)
            throws FetchFailed, IOException, InterruptedException {
        Digest digest = request.digest();
        RangeCache cache = request.source()
                .filter(_ -> maySendEarly(digest) && !isHeld(digest))
                .flatMap(source -> parts.relay(digest, source, sizeBytes, bytes, fits && !bypass.didNotFit(digest)))
                .orElse(null);
        if (cache == null) {
            return false;
        }
        try (var _ = ClientShare.current().acquire(ClientShare.Work.ORIGIN_CONNECTION)) {
            unstored.readOverTls(request, sizeBytes, bytes, OriginReason.RANGE, (piece, endpoint, _) -> {
                cache.relayed(piece.remaining());
                sink.accept(piece, endpoint, false);
            });
            return true;
        } catch (FetchFailed e) {
            if (e.getCause() instanceof OriginRange.NoTls) {
                cache.markOriginUnauthenticated();
            }
            throw e;
        }
    }

    /** A client that has named no origin gets the bytes from the one that the download uses. */
    private boolean keepAlive(BlobRequest request, long sizeBytes, ByteRange bytes, Sink sink)
            throws FetchFailed, IOException, InterruptedException {
        BlobFetch fetch = running.get(request.digest());
        BlobRequest named = request.source().isPresent() || fetch == null
                ? request
                : fetch.origins().get(0).orElse(request);
        long lastChunk = Chunk.lastOffset(sizeBytes);
        if (bytes.offset() >= lastChunk
                || named.kind() != ContentKind.BLOB
                || named.source().isEmpty()) {
            return false;
        }
        ByteRange early = bytes.upTo(lastChunk);
        unstored.readOverTls(named, sizeBytes, early, OriginReason.KEEP_ALIVE, sink);
        meters.keptAlive(early.length());
        return true;
    }

    /**
     * Starts to download a file whose digest is not known yet. No client can join this download. The caller closes it.
     *
     * @param name a {@link Digest#isProvisional provisional} name
     * @param source must refuse every other version of the file
     */
    public ProvisionalDownload begin(Digest name, Source source, long sizeBytes, ProvisionalDownload.Role role) {
        return downloads.begin(new BlobRequest(name, ContentKind.BLOB, Optional.of(source)), sizeBytes, role);
    }

    public List<RunningDownload> downloads() {
        return running.values().stream()
                .map(fetch -> new RunningDownload(
                        fetch,
                        fetch.origins().get(0).flatMap(BlobRequest::source).orElse(Source.RING_ONLY)))
                .toList();
    }

    /** Cancels a blob's download, unless a client or a command waits for it. Returns its thread, which ends soon. */
    public Optional<Thread> cancelIfUnused(Digest digest) {
        return Optional.ofNullable(running.get(digest)).flatMap(BlobFetch::cancelIfUnused);
    }

    /** Whether any download is running. */
    public boolean isBusy() {
        return !running.isEmpty();
    }

    private BlobTrace trace(Digest digest) {
        return new BlobTrace(digest, journal, meters);
    }

    @Override
    public boolean isHeld(Digest digest) {
        return isStored(digest) || !sources.ring().find(digest, true).isEmpty();
    }

    /** Like {@link #isHeld}, but asks no member. */
    public boolean isKnownAsHeld(Digest digest) {
        return isStored(digest) || !sources.ring().holders(digest).isEmpty();
    }

    @Override
    public boolean isStored(Digest digest) {
        return store.summary(digest).isPresent();
    }

    @Override
    public void wrongBytesLeft(Digest digest, String why) {
        suspects.neverEarly(digest);
        wrongBytes.left(digest, why);
    }

    /** Cancels all downloads. Received chunks are kept for the next start. */
    @Override
    public void close() {
        parts.close();
        downloads.close();
    }

    /** Pins, copies and drains leave out the empty blob, so no member may have it. */
    private void storeEmpty(Digest digest) throws IOException {
        try {
            WholeBlobs.put(store, digest, ByteBuffer.allocate(0), "", "");
        } catch (StoreFull | DigestMismatch e) {
            log.warn("cannot store the empty blob: {}", e.getMessage());
        }
    }
}
