package ringpull.core.layer;

import com.github.luben.zstd.util.Native;
import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ExecutorService;
import ringpull.core.blob.Chain;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Pools;

/** The threads and buffers that read layers, any number at once. The buffers have at most 148 MiB. Thread-safe. */
public final class LayerReader implements AutoCloseable {
    private static final int LANES_MAX = 16;

    /** Lanes that are full and wait to be read use no core. */
    private static final int SPARE_LANES = 3;

    /** The distance of restart points in the tar. They then have about 1.3 % of a gzip layer's size. */
    private static final int INTERVAL_BYTES = 8 << 20;

    final BlockingQueue<Lane> idle;
    final ExecutorService decoders;
    final ExecutorService writers;

    private final int intervalBytes;

    /**
     * Loads all native libraries, so that reading opens no file.
     *
     * @param workers the number of cores to use
     * @throws IOException if a library is missing
     */
    public LayerReader(int workers) throws IOException {
        this(workers, INTERVAL_BYTES, Isal.LIBRARY);
    }

    LayerReader(int workers, int intervalBytes, Optional<Isal.Functions> isal) throws IOException {
        try {
            new Zlib().close();
            Native.load();
            var _ = new Chain().finish();
        } catch (LinkageError e) {
            throw new IOException("zlib (libz.so.1) or the library for zstd does not load: " + e, e);
        }
        this.intervalBytes = intervalBytes;
        int lanes = Math.min(workers + SPARE_LANES, LANES_MAX);
        idle = new ArrayBlockingQueue<>(lanes, true);
        while (idle.remainingCapacity() > 0) {
            idle.add(new Lane(idle, isal));
        }
        decoders = Pools.platform("inflate", lanes);
        writers = Pools.platform("extract", workers);
    }

    /** Reads a layer as one stream. If it is a large gzip layer, its restart points are written to the sink, in order. */
    public LayerStream record(Input blob, Digest diffId, Sink points) throws IOException {
        var recorder = Optional.of(new Segment.Recorder(points, intervalBytes));
        return new LayerStream(this, new Segment.Layer(blob, Decoder.Format.of(blob), diffId, recorder), (_, _) -> 0);
    }

    /** Reads a gzip layer on all cores. After any failure, the points may be at fault: read the layer again with {@link #record}. */
    public LayerStream restart(Input blob, Digest diffId, Input points) {
        return new LayerStream(this, new Segment.Layer(blob, Decoder.Format.GZIP, diffId, Optional.empty()), points);
    }

    /** Close all streams first. */
    @Override
    public void close() {
        decoders.close();
        writers.close();
    }
}
