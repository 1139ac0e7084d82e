package ringpull.transport.nvmeof;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Caches;
import ringpull.host.helper.HelperRequest;
import ringpull.transport.ChunkSource;
import ringpull.transport.TransferException;
import ringpull.transport.session.Session;

/**
 * The connection to one holder's NVMe target, and the disks opened on it. The first read establishes the connection.
 * Each disk is opened once, however many threads read it. Thread-safe.
 */
final class HolderConnection {
    /** How long to wait before requesting a blob again that the holder did not have, or was too busy to export. */
    private static final Duration DECLINED = Duration.ofSeconds(3);

    private static final int DECLINED_MAX = 4096;

    private final InetSocketAddress holder;
    private final DiskLeasing leasing;
    private final Targets targets;
    private final Executor blocking;
    private final DirectReads reads;
    private final Map<Digest, CompletableFuture<OpenDisk>> disks = new HashMap<>();
    private final Set<Digest> declined;
    private final LongSupplier nanoTime;
    private final long createdNanos;
    private final Object admitting = new Object();
    private final Object connecting = new Object();
    private @Nullable Session session;
    private @Nullable Connection connection;
    private boolean ended;
    private long lastUseNanos;

    /**
     * @param untilNanos when this node stops using the session, shortly before it expires at the holder
     */
    private record Connection(Session session, Targets.TargetConnection target, long untilNanos) {}

    /**
     * @param blocking runs tasks that block in native calls
     * @param nanoTime a monotonic clock, like {@link System#nanoTime}
     */
    HolderConnection(
            InetSocketAddress holder, DiskLeasing leasing, Targets targets, Executor blocking, LongSupplier nanoTime) {
        this.holder = holder;
        this.leasing = leasing;
        this.targets = targets;
        this.blocking = blocking;
        this.nanoTime = nanoTime;
        this.declined = Caches.set(DECLINED_MAX, DECLINED, nanoTime);
        this.createdNanos = nanoTime.getAsLong();
        this.lastUseNanos = createdNanos;
        this.reads = new DirectReads(holder.getHostString());
    }

    DirectReads reads() {
        return reads;
    }

    /** Returns the blob's disk, which the first call starts to open. Empty if this connection has ended. */
    synchronized Optional<CompletableFuture<OpenDisk>> disk(Digest blob) {
        if (ended) {
            return Optional.empty();
        }
        lastUseNanos = nanoTime.getAsLong();
        CompletableFuture<OpenDisk> known = disks.get(blob);
        if (known != null && !isOver(known)) {
            return Optional.of(known);
        }
        CompletableFuture<OpenDisk> opening = new CompletableFuture<>();
        disks.put(blob, opening);
        blocking.execute(() -> {
            try {
                opening.complete(open(blob));
            } catch (TransferException.NotHeld | ChunkSource.Busy e) {
                declined.add(blob);
                opening.completeExceptionally(e);
            } catch (TransferException | IOException | RuntimeException e) {
                opening.completeExceptionally(e);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                opening.completeExceptionally(new IOException("the transport was closed", e));
            }
        });
        return Optional.of(opening);
    }

    /** Whether the blob's disk is open or being opened. */
    synchronized boolean has(Digest blob) {
        CompletableFuture<OpenDisk> known = disks.get(blob);
        return known != null && !isOver(known);
    }

    /** Whether the holder recently declined to export the blob. */
    boolean declines(Digest blob) {
        return declined.contains(blob);
    }

    private static boolean isOver(CompletableFuture<OpenDisk> one) {
        return one.isDone() && (one.isCompletedExceptionally() || one.join().isEnded());
    }

    private OpenDisk open(Digest blob) throws TransferException, IOException, InterruptedException {
        Session admitted = admitted();
        DiskLease lease = leasing.lease(holder, admitted, blob)
                .orElseThrow(() -> new TransferException.NotHeld(holder + " does not have all of " + blob));
        Runnable release = () -> blocking.execute(() -> leasing.release(holder, admitted, lease.namespace()));
        try {
            Targets.Disk disk = connected(admitted, lease).target.open(lease.namespace());
            OpenDisk opened = new OpenDisk(lease, disk, release, nanoTime);
            synchronized (this) {
                if (ended) {
                    opened.end();
                }
            }
            return opened;
        } catch (IOException | RuntimeException e) {
            release.run();
            throw e;
        }
    }

    /**
     * Returns the session, requesting it on first use. All blobs share it, even those opened concurrently, because the
     * holder's kernel identifies the connection by its session.
     */
    private Session admitted() throws IOException, InterruptedException {
        synchronized (admitting) {
            Session known = session;
            if (known == null) {
                known = leasing.admit(holder);
                session = known;
            }
            return known;
        }
    }

    /** Connects on first use. The lease must come first: the target admits a reader only after an export to it. */
    private Connection connected(Session admitted, DiskLease lease) throws IOException {
        synchronized (connecting) {
            synchronized (this) {
                if (connection != null) {
                    return connection;
                }
            }
            HelperRequest.Session name = new HelperRequest.Session(admitted.id());
            Targets.TargetConnection target = targets.connect(lease.endpoint(), name, DerivedKey.of(admitted.secret()));
            synchronized (this) {
                long lifetimeNanos = admitted.lifetime().toNanos();
                Connection made = new Connection(admitted, target, createdNanos + lifetimeNanos - lifetimeNanos / 8);
                connection = made;
                if (ended) {
                    target.close();
                }
                return made;
            }
        }
    }

    /** Renews the lease on a blob in the background. Ends the disk if that fails. */
    void renew(Digest blob, OpenDisk disk) {
        Connection current;
        synchronized (this) {
            current = connection;
        }
        if (current == null) {
            return;
        }
        blocking.execute(() -> {
            try {
                if (leasing.lease(holder, current.session, blob)
                        .filter(lease -> lease.namespace().equals(disk.lease().namespace()))
                        .isEmpty()) {
                    disk.end();
                }
            } catch (IOException e) {
                disk.end();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        });
    }

    /** Whether this connection must be replaced, because it has ended or its session is about to expire. */
    synchronized boolean isOver() {
        return ended || (connection != null && nanoTime.getAsLong() - connection.untilNanos >= 0);
    }

    /**
     * Closes idle disks, and ends the connection if it has no disks and has been idle for {@code idleNanos}.
     *
     * @return whether the connection has ended
     */
    boolean sweep(long diskIdleNanos, long idleNanos) {
        long nowNanos = nanoTime.getAsLong();
        List<CompletableFuture<OpenDisk>> idle;
        synchronized (this) {
            idle = new ArrayList<>();
            disks.values().removeIf(one -> {
                boolean unused = isOver(one) || (one.isDone() && one.join().isIdleSince(nowNanos - diskIdleNanos));
                if (unused) {
                    idle.add(one);
                }
                return unused;
            });
        }
        idle.stream()
                .filter(one -> !one.isCompletedExceptionally())
                .forEach(one -> one.join().end());
        synchronized (this) {
            if (!ended && (!disks.isEmpty() || nowNanos - lastUseNanos < idleNanos)) {
                return false;
            }
        }
        end();
        return true;
    }

    /** Disconnects. Reads in progress fail. */
    void end() {
        List<CompletableFuture<OpenDisk>> all;
        Connection current;
        synchronized (this) {
            ended = true;
            all = List.copyOf(disks.values());
            disks.clear();
            current = connection;
        }
        if (current != null) {
            current.target.close();
        }
        for (CompletableFuture<OpenDisk> one : all) {
            var _ = one.thenAccept(OpenDisk::end);
        }
        reads.close();
    }

    @Override
    public String toString() {
        return holder + " over NVMe-oF, for " + TimeUnit.NANOSECONDS.toSeconds(nanoTime.getAsLong() - createdNanos)
                + " s";
    }
}
