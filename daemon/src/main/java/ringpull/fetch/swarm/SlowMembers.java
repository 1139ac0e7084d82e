package ringpull.fetch.swarm;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Source;
import ringpull.core.limits.RateLimiter;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;

/**
 * Detects when members deliver a blob so slowly that its origin would be much faster, because one of them is unhealthy
 * or stalls deliberately. If the origin is slow, the members are slow too, so this node measures the origin's speed:
 * from its own reads, or with a small probe. Used by the download thread.
 */
final class SlowMembers {
    /** Members that deliver at least this rate are never considered slow. */
    private static final long ENOUGH_BYTES_PER_SECOND = 1 << 20;

    /**
     * Members that have averaged at least this rate since the start are not blamed: they may just have many readers.
     */
    private static final long BUSY_BYTES_PER_SECOND = 256 << 10;

    /**
     * Detection is disabled if the rate limit allows less than this per quarter of a second, because the limit itself
     * may then be the cause.
     */
    private static final int AMPLE_BYTES = 16 << 20;

    /** How many times faster than the members the origin must be. */
    private static final int TIMES_QUICKER = 4;

    /** The size of the probe that measures the origin's speed. */
    private static final int PIECE_BYTES = 256 << 10;

    /** This node's own reads from the origin, as its share in a swarm. */
    interface OwnReads {
        OwnReads NONE = new OwnReads() {
            @Override
            public boolean areRunning() {
                return false;
            }

            @Override
            public long bytes() {
                return 0;
            }
        };

        boolean areRunning();

        /** The number of bytes received so far. */
        long bytes();
    }

    private final Digest digest;
    private final Timeouts timeouts;
    private final Supplier<Optional<Source>> repository;
    private final Origin origin;
    private final RateLimiter download;
    private final ExecutorService threads;
    private final LongSupplier nanoTime;
    private final OwnReads own;
    private final long beganAtNanos;
    private long ownBytes;
    private long polledAtNanos;
    private long downloadedBytes;
    private long allBlobsBytes = -1;

    /**
     * The interval between checks. It doubles after each check that finds the origin slow too, except the first, because a
     * new connection may be slow in itself.
     */
    private long untilNextNanos;

    private boolean seemSlow;
    private boolean wasOriginSlow;

    /**
     * @param repository supplies the blob's repository at the origin, once it is known
     * @param download the rate limit for downloads from members; a low limit disables detection
     * @param threads virtual threads for the probe
     */
    SlowMembers(
            Digest digest,
            Supplier<Optional<Source>> repository,
            Origin origin,
            RateLimiter download,
            ExecutorService threads,
            Timeouts timeouts,
            OwnReads own) {
        this.timeouts = timeouts;
        this.digest = digest;
        this.repository = repository;
        this.origin = origin;
        this.download = download;
        this.threads = threads;
        this.nanoTime = timeouts.clock();
        this.own = own;
        this.untilNextNanos = timeouts.nanos(Wait.SLOW_CHECK);
        this.beganAtNanos = nanoTime.getAsLong();
        this.polledAtNanos = beganAtNanos;
    }

    /**
     * Returns true when two consecutive checks have found the members slow. A check may block while it probes the
     * origin; between checks, the method returns false at once.
     *
     * @param delivered supplies the total that members have delivered so far
     * @param downloads the number of downloads that share this node's link and, most likely, the members' links
     * @param allBytes the total that members have delivered to all downloads of this node
     */
    boolean areFound(LongSupplier delivered, int downloads, long allBytes) throws InterruptedException {
        if (allBlobsBytes < 0) {
            allBlobsBytes = allBytes;
        }
        long tookNanos = nanoTime.getAsLong() - polledAtNanos;
        if (tookNanos < (seemSlow ? timeouts.nanos(Wait.SLOW_RECHECK) : untilNextNanos)
                || download.piece(AMPLE_BYTES) < AMPLE_BYTES) {
            return false;
        }
        long bytes = delivered.getAsLong();
        double perSecond = perSecond(bytes - downloadedBytes, tookNanos) * Math.max(1, downloads);
        if (nanoTime.getAsLong() - beganAtNanos < timeouts.nanos(Wait.SLOW_TURN)) {
            perSecond = Math.max(perSecond, perSecond(allBytes - allBlobsBytes, tookNanos));
        }
        allBlobsBytes = allBytes;
        boolean areSlow =
                perSecond < ENOUGH_BYTES_PER_SECOND && originsBytesPerSecond(tookNanos) > TIMES_QUICKER * perSecond;
        if (perSecond < ENOUGH_BYTES_PER_SECOND && !areSlow) {
            untilNextNanos *= wasOriginSlow ? 2 : 1; // back off, to probe the origin less often
            wasOriginSlow = true;
        }
        // The members may have recovered during the probe.
        areSlow &= perSecond(delivered.getAsLong() - downloadedBytes, nanoTime.getAsLong() - polledAtNanos)
                < ENOUGH_BYTES_PER_SECOND;
        polledAtNanos = nanoTime.getAsLong();
        downloadedBytes = bytes;
        ownBytes = own.bytes();
        boolean areFound = seemSlow && areSlow;
        seemSlow = areSlow && !areFound;
        return areFound;
    }

    /**
     * Whether the slow members should be avoided for other blobs too. This is expensive: a node that avoids a home
     * downloads all of that home's blobs from the origin without a swarm.
     */
    boolean areToBlame() {
        return perSecond(downloadedBytes, polledAtNanos - beganAtNanos) < BUSY_BYTES_PER_SECOND;
    }

    private static double perSecond(long bytes, long nanos) {
        return (double) bytes * TimeUnit.SECONDS.toNanos(1) / Math.max(1, nanos);
    }

    /** Measures the origin's speed; 0 if the probe fails or times out, or if this node's own reads are slow too. */
    private double originsBytesPerSecond(long tookNanos) throws InterruptedException {
        if (own.areRunning()) {
            double perSecond = perSecond(own.bytes() - ownBytes, tookNanos);
            return perSecond < ENOUGH_BYTES_PER_SECOND ? 0 : perSecond; // a slow origin's chunk may be half received
        }
        Optional<Source> from = repository.get();
        if (from.isEmpty()) {
            return 0;
        }
        long start = nanoTime.getAsLong();
        Future<Integer> piece = threads.submit(() -> read(from.get()));
        try {
            int bytes =
                    Tasks.tryWithin(timeouts.of(Wait.SLOW_ORIGIN_PROBE), piece).orElse(0);
            return perSecond(bytes, nanoTime.getAsLong() - start);
        } finally {
            piece.cancel(true);
        }
    }

    private int read(Source from) throws OriginException, IOException, InterruptedException {
        try (OriginStream stream = origin.openRun(from, digest, new ByteRange(0, PIECE_BYTES))) {
            return stream.fill(ByteBuffer.allocate(PIECE_BYTES)).position();
        }
    }
}
