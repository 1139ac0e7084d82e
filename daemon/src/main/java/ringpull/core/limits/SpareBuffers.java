package ringpull.core.limits;

import java.lang.ref.WeakReference;
import java.nio.ByteBuffer;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;

/** Heap buffers of one size that are used again, because each collection stops all threads. The collector frees those that are idle. Thread-safe. */
public final class SpareBuffers {
    private static final int SPARE_MAX = 64;

    private final int sizeBytes;
    private final BlockingQueue<WeakReference<ByteBuffer>> spare = new ArrayBlockingQueue<>(SPARE_MAX);

    public SpareBuffers(int sizeBytes) {
        this.sizeBytes = sizeBytes;
    }

    /** It may have old bytes. */
    public ByteBuffer take() {
        for (WeakReference<ByteBuffer> next = spare.poll(); next != null; next = spare.poll()) {
            ByteBuffer buffer = next.get();
            if (buffer != null) {
                return buffer.clear();
            }
        }
        return ByteBuffer.allocate(sizeBytes);
    }

    /** No thread may use the buffer afterwards. One of another size is ignored. */
    public void release(ByteBuffer buffer) {
        if (buffer.capacity() == sizeBytes) {
            var _ = spare.offer(new WeakReference<>(buffer));
        }
    }
}
