package ringpull.core.layer;

import com.github.luben.zstd.util.Native;
import java.io.IOException;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.atomic.AtomicLong;
import ringpull.core.blob.Chain;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Pools;

/** The threads and buffers that read layers, any number at once. The buffers have at most 160 MiB. Thread-safe. */
public final class LayerReader implements AutoCloseable {
    private static final int LANES_MAX = 8;

    /** Lanes that are full and wait to be read use no core. */
    private static final int SPARE_LANES = 3;

    /** Five inflate faster than one core hashes, while the output of the sixth is read. */
    private static final int GUESSERS_MAX = 6;

    private static final int GUESS_BYTES = 18 << 20;

    final BlockingQueue<Lane> idle;
    final ExecutorService decoders;
    final ExecutorService hashers;
    final ExecutorService writers;
    final ExecutorService guessers = Pools.platform("inflate-ahead", GUESSERS_MAX);
    final Queue<Guesser> idleGuessers = new ConcurrentLinkedQueue<>();
    final int guessBytes;

    /**
     * Loads all native libraries, so that reading opens no file.
     *
     * @param workers the number of cores to use
     * @throws IOException if a library is missing
     */
    public LayerReader(int workers) throws IOException {
        this(workers, GUESS_BYTES, Isal.LIBRARY);
    }

    LayerReader(int workers, int guessBytes, Optional<Isal.Functions> isal) throws IOException {
        try {
            new Zlib().close();
            Native.load();
            var _ = new Chain().finish();
        } catch (LinkageError e) {
            throw new IOException("zlib or the library for zstd does not load: " + e, e);
        }
        this.guessBytes = guessBytes;
        while (isal.isPresent() && idleGuessers.size() < Math.min(workers - 1, GUESSERS_MAX)) {
            idleGuessers.add(new Guesser(new Isal(isal.get()), guessBytes));
        }
        int lanes = Math.min(workers + SPARE_LANES, LANES_MAX);
        idle = new ArrayBlockingQueue<>(lanes, true);
        while (idle.remainingCapacity() > 0) {
            idle.add(new Lane(idle, isal));
        }
        decoders = Pools.platform("inflate", lanes);
        hashers = Pools.platform("hash", lanes);
        writers = Pools.platform("extract", workers);
    }

    /** @param mayGuess whether gzip may be inflated in parallel, which reads the blob out of order. See {@link LayerStream#mayBeMisguessed} */
    public LayerStream open(Input blob, Digest diffId, boolean mayGuess) throws IOException {
        AtomicLong guessedBytes = new AtomicLong();
        Decoder.Format format = Decoder.Format.of(blob);
        Pipeline.Decoding decoding = lane -> switch (format) {
            case PLAIN -> new Decoder.Plain(blob);
            case ZSTD -> new Decoder.Zstd(blob, lane.input);
            case GZIP ->
                new Gzip(
                        blob,
                        lane.input,
                        lane.isal.isPresent() ? lane.isal.get() : new Zlib(),
                        mayGuess && lane.isal.isPresent()
                                ? new Guesses(this, blob, lane.isal.get(), guessedBytes)
                                : null,
                        true);
        };
        return new LayerStream(this, decoding, diffId, guessedBytes);
    }

    /** Close all streams first. */
    @Override
    public void close() {
        decoders.close();
        guessers.close();
        hashers.close();
        writers.close();
    }
}
