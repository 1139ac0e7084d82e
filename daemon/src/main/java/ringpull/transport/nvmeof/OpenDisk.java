package ringpull.transport.nvmeof;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.function.LongSupplier;

/** The open disk of a leased blob. It is closed after {@link #end}, when the last read has finished. Thread-safe. */
final class OpenDisk {
    private final DiskLease lease;
    private final Targets.Disk disk;
    private final Runnable closed;
    private final LongSupplier nanoTime;
    private int users;
    private boolean ended;
    private long lastUseNanos;
    private long renewalNanos;

    /**
     * @param closed run once, after the disk was closed
     * @param nanoTime a monotonic clock, like {@link System#nanoTime}
     */
    OpenDisk(DiskLease lease, Targets.Disk disk, Runnable closed, LongSupplier nanoTime) {
        this.lease = lease;
        this.disk = disk;
        this.closed = closed;
        this.nanoTime = nanoTime;
        this.lastUseNanos = nanoTime.getAsLong();
        renewed();
    }

    DiskLease lease() {
        return lease;
    }

    /** Acquires a reference for a read. Returns false if the disk has been ended. */
    synchronized boolean enter() {
        if (ended) {
            return false;
        }
        users++;
        lastUseNanos = nanoTime.getAsLong();
        return true;
    }

    /** Acquires another reference, for one piece of a read that has already called {@link #enter}. */
    synchronized void retain() {
        users++;
    }

    void release() {
        boolean last;
        synchronized (this) {
            users--;
            lastUseNanos = nanoTime.getAsLong();
            last = ended && users == 0;
        }
        if (last) {
            close();
        }
    }

    /** Rejects new reads, and closes the disk once it is no longer in use. */
    void end() {
        boolean last;
        synchronized (this) {
            last = !ended && users == 0;
            ended = true;
        }
        if (last) {
            close();
        }
    }

    private void close() {
        disk.close();
        closed.run();
    }

    synchronized boolean isEnded() {
        return ended;
    }

    synchronized boolean isIdleSince(long sinceNanos) {
        return users == 0 && lastUseNanos - sinceNanos <= 0;
    }

    /** Records that the lease was granted or renewed. The next renewal is due after a third of its lifetime. */
    synchronized void renewed() {
        renewalNanos = nanoTime.getAsLong() + lease.lifetime().toNanos() / 3;
    }

    /** Whether the lease is due for renewal. Only one caller gets true for each renewal. */
    synchronized boolean wantsRenewal() {
        if (nanoTime.getAsLong() - renewalNanos < 0) {
            return false;
        }
        renewed();
        return true;
    }

    int read(ByteBuffer direct, long offset) throws IOException {
        return disk.read(direct, offset);
    }
}
