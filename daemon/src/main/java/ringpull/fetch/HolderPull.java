package ringpull.fetch;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedByInterruptException;
import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.blame.Evidence;
import ringpull.cluster.ring.Holders;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.LadderProof;
import ringpull.core.limits.FoldedLog;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.BlobTrace;
import ringpull.fetch.swarm.SlowMembers;
import ringpull.fetch.verify.LadderVerifier;
import ringpull.store.PartialBlob;
import ringpull.transport.Landing;
import ringpull.transport.TransferException;

/**
 * Downloads the missing chunks of one blob from several holders in parallel, nearest first. When a request fails, the
 * rest of its range is requeued for any holder. A holder is replaced by the next one after {@value #FAILURES_MAX}
 * consecutive failures, or at once if it is busy, lacks the blob or contradicts a trusted ladder.
 */
final class HolderPull {
    private static final FoldedLog log = FoldedLog.of(HolderPull.class);

    /**
     * Bytes per request: large enough to hide the round trip, small enough to spread a blob evenly over its holders.
     */
    static final long RUN_BYTES = 8L << 20;

    /**
     * Bytes per request for large blobs, where each worker still gets several requests. This many chunks are hashed in
     * parallel.
     */
    private static final long LONG_RUN_BYTES = (long) LadderProof.LANES * Chunk.SIZE_BYTES;

    private static final long LARGE_BLOB_BYTES = 512L << 20;

    /** Maximum number of requests in flight to one holder and, below, to all holders of one blob. */
    static final int REQUESTS_PER_HOLDER = 3;

    static final int REQUESTS_MAX = 12;

    /** Minimum number of holders to start with, even if some are far away, because a single holder may be slow. */
    private static final int HOLDERS_MIN = 3;

    private static final int FAILURES_MAX = 2;
    private static final long LOOK_MILLIS = 500;

    private final Sources sources;
    private final Evidence evidence;
    private final ExecutorService threads;
    private final BlobTrace trace;
    private final Supplier<SlowMembers> slow;

    /**
     * @param threads virtual threads for the requests
     * @param slow creates, for each attempt, the detector for holders that are much slower than the origin
     */
    HolderPull(
            Sources sources, Evidence evidence, ExecutorService threads, BlobTrace trace, Supplier<SlowMembers> slow) {
        this.sources = sources;
        this.evidence = evidence;
        this.threads = threads;
        this.trace = trace;
        this.slow = slow;
    }

    /**
     * Downloads until every chunk is present, no holder is left, or the origin turns out to be much faster.
     *
     * @param holders nearest first
     * @param links checks chunks as they arrive; null if the blob is verified sequentially instead
     * @param wanted supplies the offset that is needed first
     * @param progress called when more chunks are present
     * @return the members that delivered any bytes
     * @throws IOException if writing to the local store fails
     */
    Set<MemberId> read(
            PartialBlob partial,
            List<Member> holders,
            @Nullable LadderVerifier links,
            LongSupplier wanted,
            Runnable progress)
            throws IOException, InterruptedException {
        return new Attempt(partial, holders, links, wanted, progress).read();
    }

    /** One attempt to complete one partial file. */
    private final class Attempt {
        private final PartialBlob partial;
        private final @Nullable LadderVerifier links;
        private final Runnable progress;
        private final MissingRuns missing;
        private final LongAdder arrivedBytes = new LongAdder();

        private final List<Holder> holders;

        /** The number of holders used so far, from the start of the list. */
        private int askedHolders;

        /**
         * Threads that are waiting for bytes; guarded by itself. Only these are interrupted, never a thread that is
         * checking chunks or recording the result.
         */
        private final Set<Thread> reading = new HashSet<>();

        private volatile @Nullable IOException landingFailure;
        private volatile boolean stopped;

        Attempt(
                PartialBlob partial,
                List<Member> members,
                @Nullable LadderVerifier links,
                LongSupplier wanted,
                Runnable progress) {
            this.partial = partial;
            this.holders =
                    members.stream().map(member -> new Holder(this, member)).toList();
            this.askedHolders = askedAtFirst();
            this.links = links;
            this.progress = progress;
            this.missing = new MissingRuns(
                    partial, partial.sizeBytes() < LARGE_BLOB_BYTES ? RUN_BYTES : LONG_RUN_BYTES, wanted);
        }

        Set<MemberId> read() throws IOException, InterruptedException {
            int first = askedHolders;
            int requests = first * Math.clamp(REQUESTS_MAX / Math.max(1, first), 1, REQUESTS_PER_HOLDER);
            CountDownLatch finished = new CountDownLatch(requests);
            for (int i = 0; i < requests; i++) {
                Holder holder = holders.get(i % first);
                threads.execute(() -> work(holder, finished));
            }
            SlowMembers pace = slow.get();
            try {
                while (!finished.await(LOOK_MILLIS, TimeUnit.MILLISECONDS)) {
                    if (!stopped && pace.areFound(arrivedBytes.sum())) {
                        trace.fallback("", "the registry is faster than the peers");
                        if (pace.areToBlame()) {
                            asked().forEach(holder -> evidence.slow(holder.member.id()));
                        }
                        stop();
                    }
                }
            } finally {
                stop();
                holders.forEach(Holder::account);
            }
            IOException failure = landingFailure;
            if (failure != null && !(failure instanceof ClosedByInterruptException)) { // caused by stop()
                throw failure;
            }
            return holders.stream()
                    .filter(holder -> holder.bytes() > 0)
                    .map(holder -> holder.member.id())
                    .collect(Collectors.toUnmodifiableSet());
        }

        /**
         * The number of holders to start with: all that are as near as the nearest, but at least {@code HOLDERS_MIN} if
         * available and at most {@code REQUESTS_MAX}.
         */
        private int askedAtFirst() {
            Holders ring = sources.ring();
            long near = holders.stream()
                    .takeWhile(holder -> ring.distance(holder.member) == ring.distance(holders.getFirst().member))
                    .count();
            return (int) Math.min(REQUESTS_MAX, Math.max(near, Math.min(HOLDERS_MIN, holders.size())));
        }

        private synchronized List<Holder> asked() {
            return holders.subList(0, askedHolders);
        }

        /**
         * Returns the replacement for a dropped holder. Null if none is left, or if so many have delivered nothing that
         * other sources are more promising.
         */
        private synchronized @Nullable Holder next() {
            long inVain = asked().stream().filter(holder -> holder.bytes() == 0).count();
            return inVain < REQUESTS_MAX && askedHolders < holders.size() ? holders.get(askedHolders++) : null;
        }

        /** Stops the workers, and interrupts the reads in progress. */
        private void stop() {
            stopped = true;
            synchronized (reading) {
                reading.forEach(Thread::interrupt);
            }
        }

        private void read(Holder holder, ByteRange run, Landing landing)
                throws TransferException, InterruptedException {
            synchronized (reading) {
                reading.add(Thread.currentThread());
            }
            try {
                if (stopped) {
                    throw new InterruptedException("switching to other sources");
                }
                sources.download().take(run.length(), () -> {});
                sources.transport().read(holder.member.dataAddress(), trace.digest(), run, landing);
            } finally {
                synchronized (reading) {
                    reading.remove(Thread.currentThread());
                    boolean _ = stopped && Thread.interrupted();
                }
            }
        }

        private void work(Holder first, CountDownLatch finished) {
            Holder holder = first;
            try {
                while (!stopped && landingFailure == null && holder != null) {
                    if (holder.isGone()) {
                        holder = next();
                        continue;
                    }
                    ByteRange run = missing.take().orElse(null);
                    if (run != null) {
                        holder.read(run);
                    } else if (!missing.awaitMore()) {
                        return;
                    }
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            } catch (RuntimeException | Error e) {
                log.error("internal error while downloading {} from a peer", trace.digest(), e);
            } finally {
                finished.countDown();
            }
        }
    }

    /** The state of one holder, shared by its workers. */
    private final class Holder {
        private final Attempt attempt;
        private final Member member;
        private int failuresInARow;
        private boolean gone;
        private long bytes;

        Holder(Attempt attempt, Member member) {
            this.attempt = attempt;
            this.member = member;
        }

        synchronized long bytes() {
            return bytes;
        }

        void account() {
            if (bytes() > 0) {
                trace.note("peer", member.name(), bytes(), "");
            }
        }

        synchronized boolean isGone() {
            return gone;
        }

        void read(ByteRange run) throws InterruptedException {
            RunLanding landing = new RunLanding(attempt.partial, run, attempt.arrivedBytes);
            try {
                attempt.read(this, run, landing);
                succeeded(run.length());
            } catch (TransferException e) {
                landed(landing.landedBytes);
                failed(e);
            } catch (InterruptedException e) {
                landed(landing.landedBytes);
                throw e;
            } finally {
                // Also after an interrupt, because another worker may be waiting for this run.
                settle(run, landing.landedBytes);
            }
        }

        private void settle(ByteRange run, long landedBytes) throws InterruptedException {
            List<ByteRange> absent = List.of(run);
            try {
                int first = Chunk.count(run.offset());
                evidence.delivered(first, first + Chunk.count(landedBytes), member);
                absent = new LandedRun(attempt.partial, run, landedBytes)
                        .take(attempt.links, this::repaired, this::contradicts);
            } catch (IOException e) {
                attempt.landingFailure = e;
            } finally {
                attempt.missing.giveBack(absent);
            }
            attempt.progress.run();
        }

        /**
         * Reads a mismatched chunk again over TLS, in case it was corrupted in transit. Returns whether it now matches.
         */
        private boolean repaired(LadderVerifier proof, int chunk) throws IOException, InterruptedException {
            BitSet one = new BitSet();
            one.set(chunk);
            boolean repaired = evidence.readAgain(chunk, member, again -> {
                if (again.length
                        != Chunk.range(chunk, attempt.partial.sizeBytes()).length()) {
                    return false;
                }
                attempt.partial.write((long) chunk * Chunk.SIZE_BYTES, ByteBuffer.wrap(again));
                return proof.check(one).isEmpty();
            });
            if (repaired) {
                sources.transport().reportCorruption(member.dataAddress());
            }
            return repaired;
        }

        /**
         * Records that a chunk from this holder does not match the ladder, and drops the holder if the ladder is still
         * trusted.
         */
        private synchronized void contradicts(LadderVerifier proof, int chunk) {
            proof.contradicted(chunk, member);
            gone |= proof.credible();
            trace.fallback(member.name(), "chunk " + chunk + " does not match the ladder");
        }

        private synchronized void succeeded(long length) {
            failuresInARow = 0;
            landed(length);
        }

        private synchronized void landed(long length) {
            bytes += length;
            trace.received(Meters.Source.PEER, length);
        }

        private synchronized void failed(TransferException failure) {
            switch (failure) {
                case TransferException.Busy _ -> gone = true;
                case TransferException.Unreachable e -> {
                    failuresInARow++;
                    gone |= failuresInARow >= FAILURES_MAX;
                    trace.fallback(member.name(), String.valueOf(e.getMessage()));
                }
                case TransferException.NotHeld e -> {
                    gone = true;
                    sources.ring().disown(member.id(), trace.digest());
                    trace.fallback(member.name(), String.valueOf(e.getMessage()));
                }
                case TransferException.LandingFailed e -> {
                    gone = true;
                    attempt.landingFailure = e.getCause() instanceof IOException io ? io : new IOException(e);
                }
            }
        }
    }

    /** Writes the bytes of one run to the partial blob and counts them. Not thread-safe. */
    private static final class RunLanding implements Landing {
        private final PartialBlob partial;
        private final ByteRange run;
        private final LongAdder arrivedBytes;
        private volatile long landedBytes;

        /** @param arrivedBytes the total over all runs, updated on every write */
        RunLanding(PartialBlob partial, ByteRange run, LongAdder arrivedBytes) {
            this.partial = partial;
            this.run = run;
            this.arrivedBytes = arrivedBytes;
        }

        @Override
        public void write(long offset, ByteBuffer bytes) throws IOException {
            int length = bytes.remaining();
            partial.write(offset, bytes);
            landedBytes = offset + length - run.offset();
            arrivedBytes.add(length);
        }
    }
}
