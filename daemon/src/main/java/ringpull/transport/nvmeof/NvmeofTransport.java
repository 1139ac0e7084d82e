package ringpull.transport.nvmeof;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.channels.ClosedByInterruptException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Caches;
import ringpull.core.limits.Periodic;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.transport.ChunkSource;
import ringpull.transport.ReadSink;
import ringpull.transport.TransferException;
import ringpull.transport.Transport;

/**
 * Reads blobs that holders export as NVMe-oF disks. The two kernels transfer the data, bypassing the holder's daemon.
 * Only complete blobs can be read this way. Several read requests are in the kernel at a time, and their buffers are
 * written to the {@link ReadSink} in order.
 */
public final class NvmeofTransport implements Transport {
    private static final int AVOIDED_MAX = 16_384;
    private static final Logger log = LoggerFactory.getLogger(NvmeofTransport.class);

    /**
     * The minimum range size for opening a disk. The lease and the open cost several round trips and milliseconds, so
     * shorter ranges use another transport. A download requests runs of 8 MiB or more where it can.
     */
    static final int WORTHWHILE_BYTES = 8 << 20;

    private final DiskLeasing leasing;
    private final Targets targets;
    private final Times times;
    private final LongSupplier nanoTime;
    private final Buffers buffers = new Buffers();
    /** Never shut down, because leases are still released after close. Its threads exit when they are idle. */
    private final ExecutorService blocking = Executors.newCachedThreadPool(
            Thread.ofPlatform().daemon().name("nvmeof-", 0).factory());

    private final Periodic sweeper = Periodic.platform("nvmeof-sweep");
    private final Map<InetSocketAddress, HolderConnection> connections = new HashMap<>();
    private final List<HolderConnection> retired = new ArrayList<>();
    private final Set<InetSocketAddress> avoided;
    private final Map<InetSocketAddress, Failures> failures;
    private boolean closed;

    /** The times that a holder was skipped since the last complete read from it, and the last cause. */
    private record Failures(int count, String cause) {}

    /**
     * Timeouts and intervals.
     *
     * @param open timeout for the holder to export the blob and for the disk to be opened here
     * @param stall timeout for reading one piece
     * @param avoid how long a holder is skipped after a failed read
     * @param diskIdle how long an unused disk is kept open
     * @param idle how long an unused connection is kept open
     */
    record Times(Duration open, Duration stall, Duration avoid, Duration diskIdle, Duration idle) {
        static Times of(Timeouts timeouts) {
            return new Times(
                    timeouts.of(Wait.DISK_OPEN),
                    timeouts.of(Wait.DISK_STALL),
                    Duration.ofSeconds(30),
                    Duration.ofSeconds(5),
                    Duration.ofSeconds(30));
        }
    }

    /**
     * @param nanoTime a monotonic clock, like {@link System#nanoTime}
     */
    public NvmeofTransport(Path helperSocket, DiskLeasing leasing, LongSupplier nanoTime, Timeouts timeouts) {
        this(leasing, new HelperTargets(helperSocket), Times.of(timeouts), nanoTime);
    }

    NvmeofTransport(DiskLeasing leasing, Targets targets, Times times, LongSupplier nanoTime) {
        this.leasing = leasing;
        this.targets = targets;
        this.times = times;
        this.nanoTime = nanoTime;
        this.avoided = Caches.set(AVOIDED_MAX, times.avoid(), nanoTime);
        this.failures = Caches.map(AVOIDED_MAX, Duration.ofMinutes(10), nanoTime);
        sweeper.start(times.diskIdle().dividedBy(2), this::sweep);
    }

    @Override
    public String name() {
        return "nvmeof";
    }

    /**
     * Whether to use NVMe-oF for a read. The holder must offer it and not have failed recently, and either the disk is
     * already open, or the range is large and the holder has not recently declined the blob.
     */
    public boolean fits(InetSocketAddress holder, Digest blob, ByteRange range) {
        synchronized (this) {
            if (closed || avoided.contains(holder)) {
                return false;
            }
            HolderConnection known = connections.get(holder);
            if (known != null && known.has(blob)) {
                return true;
            }
            if (known != null && known.declines(blob)) {
                return false;
            }
        }
        return range.length() >= WORTHWHILE_BYTES && leasing.offers(holder);
    }

    @Override
    public void read(InetSocketAddress holder, Digest blob, ByteRange range, ReadSink sink)
            throws TransferException, InterruptedException {
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
        HolderConnection connection = null;
        try {
            while (true) {
                connection = connection(holder);
                Optional<CompletableFuture<OpenDisk>> opening = connection.disk(blob);
                OpenDisk disk = opening.isEmpty() ? null : RangeRead.await(opening.get(), times.open());
                if (disk != null && disk.enter()) {
                    read(connection, disk, blob, range, sink);
                    failures.remove(holder);
                    return;
                }
            }
        } catch (ChunkSource.Busy e) {
            throw new TransferException.Busy(holder + ": " + e.getMessage());
        } catch (ClosedByInterruptException e) {
            Thread.interrupted();
            throw new InterruptedException();
        } catch (IOException e) {
            avoid(holder, connection, e);
            throw new TransferException.Unreachable(holder + " (nvmeof): " + e.getMessage(), e);
        }
    }

    private void read(HolderConnection connection, OpenDisk disk, Digest blob, ByteRange range, ReadSink sink)
            throws TransferException, IOException, InterruptedException {
        boolean done = false;
        try {
            if (range.end() > disk.lease().sizeBytes()) {
                throw new TransferException.Unreachable("the holder has only "
                        + disk.lease().sizeBytes() + " bytes of " + blob + ", not " + range.end());
            }
            if (disk.wantsRenewal()) {
                connection.renew(blob, disk);
            }
            new RangeRead(buffers, connection.reads(), disk, range, sink, times.stall()).run();
            done = true;
        } catch (TransferException e) {
            done = true; // the disk did not fail, so keep it open
            throw e;
        } finally {
            if (!done && !Thread.currentThread().isInterrupted()) {
                disk.end();
            }
            disk.release();
        }
    }

    private synchronized HolderConnection connection(InetSocketAddress holder) throws TransferException {
        if (closed || avoided.contains(holder)) {
            throw new TransferException.Unreachable(holder + " (nvmeof): "
                    + (closed ? "the transport was closed" : "skipped because it failed a moment ago"));
        }
        HolderConnection known = connections.get(holder);
        if (known != null && known.isOver()) {
            retired.add(known);
            connections.remove(holder);
            known = null;
        }
        if (known == null) {
            known = new HolderConnection(holder, leasing, targets, blocking, nanoTime);
            connections.put(holder, known);
        }
        return known;
    }

    /**
     * Skips this holder for a while, so that other transports take over. Other reads on the same connection are not
     * aborted; they succeed or fail on their own.
     */
    private void avoid(InetSocketAddress holder, @Nullable HolderConnection failed, IOException why) {
        synchronized (this) {
            if (closed) {
                return;
            }
            if (avoided.add(holder)) {
                failures.merge(
                        holder,
                        new Failures(1, String.valueOf(why.getMessage())),
                        (old, last) -> new Failures(old.count + 1, last.cause));
            }
            if (failed != null && connections.remove(holder, failed)) {
                retired.add(failed);
            }
        }
        log.info(
                "{} is not read over NVMe-oF for {} s: {}",
                holder,
                times.avoid().toSeconds(),
                why.getMessage());
    }

    /** Skips this holder for a while, because the host that wrote to the exported disk may do so again. */
    @Override
    public void reportCorruption(InetSocketAddress holder) {
        HolderConnection known;
        synchronized (this) {
            known = connections.get(holder);
        }
        if (known != null) {
            avoid(holder, known, new IOException("the data read from its disk was corrupt"));
        }
    }

    @Override
    public Map<InetSocketAddress, String> faults() {
        return failures.entrySet().stream()
                .filter(each -> each.getValue().count > 1)
                .collect(Collectors.toMap(Map.Entry::getKey, each -> each.getValue().cause));
    }

    private void sweep() {
        List<HolderConnection> all;
        synchronized (this) {
            all = new ArrayList<>(connections.values());
            all.addAll(retired);
        }
        long diskIdleNanos = times.diskIdle().toNanos();
        for (HolderConnection each : all) {
            boolean last;
            synchronized (this) {
                last = retired.contains(each);
            }
            try {
                if (each.sweep(diskIdleNanos, last ? 0 : times.idle().toNanos())) {
                    synchronized (this) {
                        connections.values().remove(each);
                        retired.remove(each);
                    }
                }
            } catch (RuntimeException e) { // The other connections still need their sweep.
                log.error("internal error while maintaining the connection to {}", each, e);
            }
        }
    }

    @Override
    public void close() {
        List<HolderConnection> all;
        synchronized (this) {
            closed = true;
            all = new ArrayList<>(connections.values());
            all.addAll(retired);
            connections.clear();
            retired.clear();
        }
        sweeper.close();
        all.forEach(HolderConnection::end);
    }
}
