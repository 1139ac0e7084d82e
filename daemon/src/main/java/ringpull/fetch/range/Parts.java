package ringpull.fetch.range;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import ringpull.cluster.blame.Suspects;
import ringpull.cluster.home.HomeAnswers;
import ringpull.cluster.ring.Ladders;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.blob.OriginReason;
import ringpull.core.blob.Source;
import ringpull.core.hash.HashThreads;
import ringpull.core.limits.FoldedLog;
import ringpull.core.limits.Hedge;
import ringpull.core.limits.MemoryBudget;
import ringpull.core.limits.RateLimiter;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.trace.BlobTrace;
import ringpull.core.trace.OriginCause;
import ringpull.fetch.origin.OriginRange;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.StreamThreads;
import ringpull.transport.Transport;

/**
 * Serves range reads without downloading the whole blob: from members that have it, from its home, or from its origin. Ranges
 * are cached in memory. Unverified data is sent only if it came from the origin over TLS, or the client has a digest for it.
 * Thread-safe.
 */
public final class Parts implements AutoCloseable {
    private static final FoldedLog log = FoldedLog.of(Parts.class);

    /** A larger request downloads the whole blob. SOCI's readers request slightly more than 4 MiB. */
    private static final long PART_BYTES_MAX = 5L << 20;

    /** Buffers of reads that are in progress. Clients share these reads; what each client holds counts against its memory budget. */
    private static final int BUFFER_MIB_MAX = 24;

    /** Size limit of the cache, for all blobs together. */
    private static final long KEPT_BYTES_MAX = 16L << 20;

    private static final int BLOBS_MAX = 1024;

    /** A read is retried if the blob's size changes, or the data is evicted before it is used. */
    private static final int ATTEMPTS_MAX = 4;

    private final Origin origin;
    private final Timeouts timeouts;
    private final HomePieces home;
    private final NeighbourChunks neighbours;
    private final HashThreads hashing = new HashThreads("part");
    private final ExecutorService threads = Executors.newThreadPerTaskExecutor(
            Thread.ofVirtual().name("part-", 0).factory());
    private final Semaphore inFlight = new Semaphore(BUFFER_MIB_MAX);

    /** Least recently used first. */
    private final Map<Key, RangeCache> blobs = new LinkedHashMap<>(16, 0.75f, true);

    /** The cache key. Unverified data from an origin is served only to clients that named that origin. */
    private record Key(Digest digest, Optional<Source> source) {}

    /**
     * @param homes read ranges on behalf of other members; empty if they are not trusted
     * @param suspects records the members that sent corrupt data
     */
    public Parts(
            Origin origin,
            Optional<HomeAnswers> homes,
            Ladders ladders,
            Transport transport,
            RateLimiter download,
            Suspects suspects,
            Timeouts timeouts) {
        this.timeouts = timeouts;
        this.origin = origin;
        this.home = new HomePieces(homes, download);
        this.neighbours = new NeighbourChunks(ladders, transport, download, suspects, hashing, threads, timeouts);
    }

    /** Returns a range from the cache, or empty if it is not fully cached. The caller closes it. */
    public Optional<CachedPart> kept(Digest digest, Optional<Source> source, BlobPart part) {
        if (part.mostBytes() > PART_BYTES_MAX) {
            return Optional.empty();
        }
        Optional<MemoryBudget.Reservation> room = MemoryBudget.current().tryReserve(heldBytes(part));
        Optional<CachedPart> kept = room.flatMap(own -> kept(cache(new Key(digest, source)), part, own));
        if (kept.isEmpty()) {
            room.ifPresent(MemoryBudget.Reservation::close);
        }
        return kept;
    }

    /**
     * Reads a range, unless it is cached. Blocks on the network. The caller closes it.
     *
     * @return empty if the whole blob should be downloaded: clients have requested most of it, or the range cannot be verified
     *     otherwise
     */
    public Optional<CachedPart> read(Wanted wanted, BlobTrace trace) throws InterruptedException {
        if (wanted.part().mostBytes() > PART_BYTES_MAX) {
            return Optional.empty();
        }
        MemoryBudget.Reservation room;
        try {
            room = MemoryBudget.current().reserve(heldBytes(wanted.part()), timeouts.of(Wait.RANGE_BEGIN));
        } catch (MemoryBudget.Exhausted e) {
            return Optional.empty();
        }
        Optional<CachedPart> part = Optional.empty();
        try {
            RangeCache cache = cache(new Key(wanted.digest(), wanted.source()));
            boolean comes = true;
            for (int attempt = 0; comes && part.isEmpty() && attempt < ATTEMPTS_MAX; attempt++) {
                OptionalLong size = cache.size();
                part = kept(cache, wanted.part(), room);
                comes = part.isPresent()
                        || load(cache, wanted, trace)
                        || !cache.size().equals(size);
            }
        } finally {
            if (part.isEmpty()) {
                room.close();
            }
        }
        return part;
    }

    /**
     * Reads a range for another member, as the blob's home, from the cache or the origin. Blocks on the network.
     *
     * @return empty if the blob has no such range, or the origin is not authenticated
     */
    public Optional<HomeAnswers.Piece> serve(Digest digest, Source source, ByteRange piece, BlobTrace trace)
            throws InterruptedException {
        RangeCache cache = cache(new Key(digest, Optional.of(source)));
        Wanted wanted = new Wanted(
                digest,
                new BlobPart.Bytes(piece.offset(), piece.end() - 1),
                Optional.of(source),
                List.of(),
                OptionalLong.empty(),
                false);
        Optional<List<ByteBuffer>> found = cache.take(piece);
        for (int attempt = 0; found.isEmpty() && attempt < ATTEMPTS_MAX; attempt++) {
            if (cache.isOriginUnauthenticated() || !load(cache, wanted, piece, trace)) {
                return Optional.empty();
            }
            found = cache.take(piece);
        }
        ByteBuffer bytes = ByteBuffer.allocate((int) piece.length());
        found.ifPresent(all -> all.forEach(bytes::put));
        return bytes.hasRemaining()
                ? Optional.empty()
                : Optional.of(new HomeAnswers.Piece(bytes.array(), cache.size().orElseThrow()));
    }

    /**
     * Lets a range be passed on from the origin, unless {@link #read} or a download serves it better.
     *
     * @param fits whether the blob can be downloaded into the store
     * @return the blob's cache, which the caller tells what it has passed on
     */
    public Optional<RangeCache> relay(Digest digest, Source source, long sizeBytes, ByteRange range, boolean fits) {
        RangeCache cache = cache(new Key(digest, Optional.of(source)));
        boolean hasBetterWay = fits && (range.length() <= PART_BYTES_MAX || cache.isMostlyRelayed(range, sizeBytes));
        return hasBetterWay || cache.isOriginUnauthenticated() ? Optional.empty() : Optional.of(cache);
    }

    private static long heldBytes(BlobPart part) {
        return (long) room(part.mostBytes()) * Chunk.SIZE_BYTES;
    }

    /** The buffer size in MiB. A chunk that the range overlaps may be read in full. */
    private static int room(long bytes) {
        return 1 + (int) Math.min(bytes, PART_BYTES_MAX) / Chunk.SIZE_BYTES;
    }

    private Optional<CachedPart> kept(RangeCache cache, BlobPart part, MemoryBudget.Reservation room) {
        OptionalLong size = cache.size();
        if (size.isEmpty()) {
            return Optional.empty();
        }
        ByteRange range = part.in(size.getAsLong());
        return cache.take(range).map(bytes -> new CachedPart(size.getAsLong(), bytes, room));
    }

    /** Loads the missing data of a part into the cache, or at least the blob's size. False on failure. */
    private boolean load(RangeCache cache, Wanted wanted, BlobTrace trace) throws InterruptedException {
        OptionalLong size = cache.size().isPresent() ? cache.size() : wanted.likelySize();
        if (size.isPresent()) {
            neighbours.hear(cache, wanted, size.getAsLong());
        }
        OfferedLadders claims = cache.claims();
        ByteRange range = wanted.range(size, claims);
        boolean wantsAll = wanted.isOfSmallBlob(size) || cache.isMostlyAsked(range, size.orElse(Long.MAX_VALUE));
        return !wantsAll && isReadable(cache, wanted, range, claims) && load(cache, wanted, range, trace);
    }

    /** Loads the missing data of a range from any source. False on failure. */
    private boolean load(RangeCache cache, Wanted wanted, ByteRange range, BlobTrace trace)
            throws InterruptedException {
        List<Run> begun = new ArrayList<>();
        // A run that another client began may have failed because of that client's credential.
        return load(cache, wanted, range, trace, begun)
                || (wanted.digest().isPrivate() && begun.isEmpty() && load(cache, wanted, range, trace, begun));
    }

    /** @param begun receives the runs that this call starts */
    private boolean load(RangeCache cache, Wanted wanted, ByteRange range, BlobTrace trace, List<Run> begun)
            throws InterruptedException {
        OptionalLong size = cache.size().isPresent() ? cache.size() : wanted.likelySize();
        List<Run> runs = cache.cover(range, size.orElse(Long.MAX_VALUE), cache.claims()::canVerify, begun);
        begun.forEach(run -> threads.execute(() -> read(cache, wanted, run, trace)));
        boolean here = true;
        for (Run run : runs) {
            here = here && run.await(timeouts.nanos(Wait.RANGE_BEGIN));
        }
        trim(cache);
        return here;
    }

    /** Whether the range can be read from the origin, or verified by the ladders of peers. */
    private static boolean isReadable(RangeCache cache, Wanted wanted, ByteRange range, OfferedLadders claims) {
        return (wanted.source().isPresent() && !cache.isOriginUnauthenticated()) || claims.canVerify(range);
    }

    private void read(RangeCache cache, Wanted wanted, Run run, BlobTrace trace) {
        int room = room(run.range().length());
        inFlight.acquireUninterruptibly(room);
        try {
            List<Hedge.Attempt<byte[], IOException>> sources = new ArrayList<>();
            if (run.isFromNeighbours()) {
                sources.addAll(neighbours.attempts(cache, run.range(), trace));
            }
            if (wanted.checked()) {
                // A silent home is replaced by its substitute, not by the origin.
                sources.add(Hedge.Attempt.silentIf(() -> false, () -> home.read(cache, wanted, run, trace)));
            }
            wanted.source().ifPresent(source -> sources.add(() -> readOrigin(cache, source, run, trace)));
            Optional<byte[]> bytes = Hedge.first(sources, IOException.class, _ -> {}, timeouts.fixed());
            if (bytes.isPresent()) {
                cache.arrived(run, bytes.get());
                return;
            }
        } catch (IOException e) {
            trace.fallback("", "range read failed: " + e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt(); // the daemon stops
        } catch (RuntimeException e) {
            log.error("internal error while reading a range of {}", wanted.digest(), e);
        } finally {
            inFlight.release(room);
        }
        cache.failed(run);
    }

    /** Reads a run, truncated at the end of the blob. The size that the origin reports is recorded even without TLS. */
    private Optional<byte[]> readOrigin(RangeCache cache, Source source, Run run, BlobTrace trace)
            throws InterruptedException {
        ByteRange range = run.range();
        trace.originBecause(new OriginCause(OriginReason.RANGE));
        try (OriginRange stream = new OriginRange(origin, source, range, trace, timeouts)
                .onlyOverTls()
                .noted("origin", "range from byte " + range.offset())) {
            long sizeBytes = stream.open().sizeBytes();
            run.begun();
            if (acceptSize(cache, sizeBytes, trace)) {
                ByteBuffer bytes = ByteBuffer.allocate(Math.clamp(sizeBytes - range.offset(), 0, (int) range.length()));
                return Optional.of(
                        StreamThreads.call(stream, () -> stream.fill(bytes)).array());
            }
        } catch (OriginRange.NoTls e) {
            if (acceptSize(cache, e.sizeBytes(), trace)) {
                cache.markOriginUnauthenticated();
            }
        } catch (OriginException | IOException e) {
            trace.fallback("origin", "range read failed: " + e.getMessage());
        }
        return Optional.empty();
    }

    private static boolean acceptSize(RangeCache cache, long sizeBytes, BlobTrace trace) {
        if (!trace.digest().canHave(sizeBytes) || cache.size().orElse(sizeBytes) != sizeBytes) {
            trace.fallback("origin", "range read failed: the origin reports a size of " + sizeBytes + " bytes");
            return false;
        }
        cache.sizeIs(sizeBytes);
        return true;
    }

    private RangeCache cache(Key key) {
        synchronized (blobs) {
            RangeCache cache = blobs.computeIfAbsent(key, _ -> new RangeCache());
            if (blobs.size() > BLOBS_MAX) {
                Iterator<RangeCache> oldest = blobs.values().iterator();
                oldest.next();
                oldest.remove();
            }
            return cache;
        }
    }

    /** Evicts the least recently used ranges, and those of this blob last. */
    private void trim(RangeCache used) {
        synchronized (blobs) {
            long tooMany =
                    blobs.values().stream().mapToLong(RangeCache::heldBytes).sum() - KEPT_BYTES_MAX;
            for (RangeCache cache : blobs.values()) {
                if (tooMany > 0 && cache != used) {
                    tooMany -= cache.drop(tooMany);
                }
            }
            if (tooMany > 0) {
                used.drop(tooMany);
            }
        }
    }

    /** Cancels the running reads. */
    @Override
    public void close() {
        threads.shutdownNow();
        hashing.close();
    }
}
