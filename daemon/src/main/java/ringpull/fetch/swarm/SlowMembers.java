package ringpull.fetch.swarm;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import ringpull.blob.ByteRange;
import ringpull.blob.Digest;
import ringpull.blob.Repository;
import ringpull.limits.Pace;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;

/**
 * Finds out whether members bring a blob so slowly that its origin would be much quicker: one of them may be ill, or want to
 * hold others up. Where an origin is slow, everybody is: this node sees it by its own reads, or by a small one for this
 * purpose. Used by the thread that waits for the blob.
 */
public final class SlowMembers {
    /** Members that bring so much a second are quick enough. */
    private static final long ENOUGH_BYTES_PER_SECOND = 1 << 20;

    /** Members that have brought so much a second since the start may just have many readers. */
    private static final long BUSY_BYTES_PER_SECOND = 256 << 10;

    /** Where so many bytes pass in a quarter of a second, the limit holds nobody up so much. */
    private static final int AMPLE_BYTES = 16 << 20;

    /** How many times as quick the origin has to be. */
    private static final int TIMES_QUICKER = 4;

    /** Twice as long after each look that finds the origin slow, but the first: a new connection may be slow by itself. */
    private static final long LOOK_NANOS = TimeUnit.SECONDS.toNanos(4);

    /** Whoever seems slow is looked at again after this: all are slow at first on a node whose CPUs are busy. */
    private static final long SECOND_LOOK_NANOS = TimeUnit.SECONDS.toNanos(2);

    private static final long ORIGIN_WAIT_NANOS = TimeUnit.SECONDS.toNanos(2);

    /** Read from the origin to see how quick it is. */
    private static final int PIECE_BYTES = 256 << 10;

    /** What this node reads from the origin as its part. */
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

        /** That have come so far. */
        long bytes();
    }

    private final Digest digest;
    private final Supplier<Optional<Repository>> repository;
    private final Origin origin;
    private final Pace download;
    private final ExecutorService threads;
    private final LongSupplier nanoTime;
    private final OwnReads own;
    private final long beganAtNanos;
    private long ownBytes;
    private long lookedAtNanos;
    private long broughtBytes;
    private long untilNextNanos = LOOK_NANOS;
    private boolean seemSlow;
    private boolean wasOriginSlow;

    /**
     * @param repository where the origin has the blob, once that is known
     * @param download what members may be read at: under a low limit nobody can say that they are slow
     * @param threads virtual ones
     */
    public SlowMembers(
            Digest digest,
            Supplier<Optional<Repository>> repository,
            Origin origin,
            Pace download,
            ExecutorService threads,
            LongSupplier nanoTime) {
        this(digest, repository, origin, download, threads, nanoTime, OwnReads.NONE);
    }

    SlowMembers(
            Digest digest,
            Supplier<Optional<Repository>> repository,
            Origin origin,
            Pace download,
            ExecutorService threads,
            LongSupplier nanoTime,
            OwnReads own) {
        this.digest = digest;
        this.repository = repository;
        this.origin = origin;
        this.download = download;
        this.threads = threads;
        this.nanoTime = nanoTime;
        this.own = own;
        this.beganAtNanos = nanoTime.getAsLong();
        this.lookedAtNanos = beganAtNanos;
    }

    /**
     * Now and then reads a small piece from the origin, if it is worth while; returns false at once at other times.
     *
     * @param bytes that members have brought so far
     */
    public boolean areFound(long bytes) throws InterruptedException {
        long tookNanos = nanoTime.getAsLong() - lookedAtNanos;
        if (tookNanos < (seemSlow ? SECOND_LOOK_NANOS : untilNextNanos) || download.piece(AMPLE_BYTES) < AMPLE_BYTES) {
            return false;
        }
        double perSecond = perSecond(bytes - broughtBytes, tookNanos);
        boolean areSlow =
                perSecond < ENOUGH_BYTES_PER_SECOND && originsBytesPerSecond(tookNanos) > TIMES_QUICKER * perSecond;
        if (perSecond < ENOUGH_BYTES_PER_SECOND && !areSlow) {
            untilNextNanos *= wasOriginSlow ? 2 : 1; // it is not to be asked often
            wasOriginSlow = true;
        }
        lookedAtNanos = nanoTime.getAsLong();
        broughtBytes = bytes;
        ownBytes = own.bytes();
        boolean areFound = seemSlow && areSlow;
        seemSlow = areSlow && !areFound;
        return areFound;
    }

    /**
     * Whether those who were found are to be avoided for other blobs, too. That is dear: a node that avoids a home reads all of its
     * blobs from the origin alone.
     */
    public boolean areToBlame() {
        return perSecond(broughtBytes, lookedAtNanos - beganAtNanos) < BUSY_BYTES_PER_SECOND;
    }

    private static double perSecond(long bytes, long nanos) {
        return (double) bytes * TimeUnit.SECONDS.toNanos(1) / Math.max(1, nanos);
    }

    /** 0 if it does not answer. */
    private double originsBytesPerSecond(long tookNanos) throws InterruptedException {
        if (own.areRunning()) {
            double perSecond = perSecond(own.bytes() - ownBytes, tookNanos);
            return perSecond < ENOUGH_BYTES_PER_SECOND ? 0 : perSecond; // a slow one's chunk may be half here
        }
        Optional<Repository> from = repository.get();
        if (from.isEmpty()) {
            return 0;
        }
        long start = nanoTime.getAsLong();
        Future<Integer> piece = threads.submit(() -> read(from.get()));
        try {
            int bytes = piece.get(ORIGIN_WAIT_NANOS, TimeUnit.NANOSECONDS);
            return perSecond(bytes, nanoTime.getAsLong() - start);
        } catch (ExecutionException | TimeoutException e) {
            return 0;
        } finally {
            piece.cancel(true);
        }
    }

    private int read(Repository from) throws OriginException, IOException, InterruptedException {
        try (OriginStream stream = origin.openRun(from, digest, new ByteRange(0, PIECE_BYTES))) {
            ByteBuffer piece = ByteBuffer.allocate(PIECE_BYTES);
            while (piece.hasRemaining() && stream.read(piece) >= 0) {
                // reads on
            }
            return piece.position();
        }
    }
}
