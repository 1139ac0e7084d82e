package ringpull.inprocess;

import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.util.concurrent.TimeUnit;

/** Limits and counts what a server sends, over all its connections. It is open at first. Thread-safe. */
public final class Valve {
    private static final int STEP_BYTES = 64 << 10;

    private long allowedBytes = Long.MAX_VALUE;
    private long bytesPerSecond;
    private long freeAtNanos;
    private long sentBytes;
    private boolean answering = true;

    /** Bytes that were written to a socket, including those that a client never read because it hung up. */
    public synchronized long sentBytes() {
        return sentBytes;
    }

    /** Sends so many more bytes of bodies, and holds the rest. Headers are still sent. */
    public synchronized void holdAfter(long bytes) {
        allowedBytes = bytes;
        notifyAll();
    }

    /** Accepts new requests, but does not answer them. */
    public synchronized void holdAnswers() {
        answering = false;
    }

    /** Sends no faster than this. */
    public synchronized void limit(long perSecond) {
        bytesPerSecond = perSecond;
        freeAtNanos = System.nanoTime();
        notifyAll();
    }

    /** Removes all holds and limits. */
    public synchronized void open() {
        allowedBytes = Long.MAX_VALUE;
        bytesPerSecond = 0;
        answering = true;
        notifyAll();
    }

    synchronized void awaitAnswering() throws IOException {
        while (!answering) {
            await(Long.MAX_VALUE);
        }
    }

    /** Returns a stream that writes to the body through this valve. */
    OutputStream before(OutputStream body) {
        return new FilterOutputStream(body) {
            @Override
            public void write(byte[] bytes, int offset, int length) throws IOException {
                for (int sent = 0; sent < length; ) {
                    body.flush();
                    int step = take(Math.min(STEP_BYTES, length - sent));
                    body.write(bytes, offset + sent, step);
                    sent += step;
                }
            }
        };
    }

    private synchronized int take(int most) throws IOException {
        while (allowedBytes == 0 || (bytesPerSecond > 0 && freeAtNanos - System.nanoTime() > 0)) {
            await(allowedBytes == 0 ? Long.MAX_VALUE : freeAtNanos - System.nanoTime());
        }
        int step = (int) Math.min(most, allowedBytes);
        allowedBytes -= step;
        sentBytes += step;
        if (bytesPerSecond > 0) {
            long stepNanos = TimeUnit.SECONDS.toNanos(step) / bytesPerSecond;
            freeAtNanos = Math.max(freeAtNanos, System.nanoTime() - stepNanos) + stepNanos;
        }
        return step;
    }

    private void await(long nanos) throws InterruptedIOException {
        try {
            TimeUnit.NANOSECONDS.timedWait(this, nanos);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("the server is closing");
        }
    }
}
