package ringpull.api.mirror.exchange;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.Source;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Fetch;

/**
 * Starts the downloads of a model's shards in order. A loader asks for eight at a time. If they shared the link, they would all end
 * late and together, and the link would idle while the loader copies them. Thread-safe.
 */
final class ShardTurns {
    private static final Pattern SHARD = Pattern.compile("-[0-9]{1,9}-of-(?=[0-9])");

    /** The time of a smaller download is mostly latency. */
    private static final long BYTES_MIN = 8 << 20;

    private static final long SAMPLE_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** While the rate still rises, a sample ends with this part of a shard for each download, so that small shards need not wait. */
    private static final int SAMPLE_ONE_IN = 8;

    private static final long SAMPLE_MIN_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /** Rates, relative to the best so far. */
    private static final double RISE = 1.4;

    private static final double BUSY = 0.8;

    private final LongSupplier nanoTime;
    private final Map<String, Series> all = new HashMap<>();

    ShardTurns(LongSupplier nanoTime) {
        this.nanoTime = nanoTime;
    }

    /** Returns a place in the queue, which the caller closes; empty if the file is no shard. */
    synchronized Optional<Turn> join(BlobRequest blob, long sizeBytes) {
        if (sizeBytes < BYTES_MIN
                || !(blob.source().orElse(null) instanceof Source.Hub(String path))
                || !SHARD.matcher(path).find()) {
            return Optional.empty();
        }
        Series series =
                all.computeIfAbsent(SHARD.matcher(path).replaceAll("-of-"), name -> new Series(name, sizeBytes));
        Turn turn = series.turns.computeIfAbsent(path, _ -> new Turn(series, path));
        turn.clients++;
        return Optional.of(turn);
    }

    /** The requested shards of one model. */
    private final class Series {
        private final String name;
        private final long shardBytes;
        private final SortedMap<String, Turn> turns = new TreeMap<>();
        private long limit = 1;
        private long sampleStartNanos = nanoTime.getAsLong();
        private long sampleBytes;
        private double bestRate;
        private boolean hasBegun;
        private boolean isRising = true;

        Series(String name, long shardBytes) {
            this.shardBytes = shardBytes;
            this.name = name;
        }

        void admit() {
            long running =
                    turns.values().stream().filter(turn -> turn.isRunning).count();
            long now = nanoTime.getAsLong();
            turns.values().forEach(Turn::count);
            boolean isFirstByte = !hasBegun && sampleBytes > 0;
            boolean isEnough = isRising
                    && now - sampleStartNanos >= SAMPLE_MIN_NANOS
                    && sampleBytes >= limit * shardBytes / SAMPLE_ONE_IN;
            if (isFirstByte || isEnough || now - sampleStartNanos >= SAMPLE_NANOS) {
                hasBegun |= isFirstByte;
                if (!isFirstByte) { // the wait for it says nothing about the rate
                    limit = Math.clamp(
                            nextLimit((double) sampleBytes / (now - sampleStartNanos), running),
                            2,
                            Math.max(2, turns.size()));
                }
                sampleStartNanos = now;
                sampleBytes = 0;
            }
            for (Turn turn : turns.values()) {
                if (!turn.isRunning && running++ < limit) {
                    turn.isRunning = true;
                    ShardTurns.this.notifyAll();
                }
            }
        }

        /** Doubles the downloads while that raises the rate. Then it tries one fewer while the link stays busy, and else one more. */
        private long nextLimit(double rate, long running) {
            double before = bestRate;
            bestRate = Math.max(before, rate);
            isRising = rate > RISE * before;
            if (isRising) {
                return 2 * Math.max(running, limit);
            }
            return rate > BUSY * before ? limit - 1 : Math.max(running, limit) + 1;
        }
    }

    /** One shard, which all its clients share. */
    final class Turn implements AutoCloseable {
        private final Series series;
        private final String path;
        private int clients;
        private boolean isRunning;
        private @Nullable Fetch download;
        private long countedBytes;

        private Turn(Series series, String path) {
            this.series = series;
            this.path = path;
        }

        /** Returns whether the download may start. May return before the timeout. */
        boolean await(Duration timeout) throws InterruptedException {
            synchronized (ShardTurns.this) {
                series.admit();
                if (!isRunning) {
                    TimeUnit.NANOSECONDS.timedWait(ShardTurns.this, timeout.toNanos());
                }
                return isRunning;
            }
        }

        void started(Fetch fetch) {
            synchronized (ShardTurns.this) {
                count();
                isRunning = true;
                download = fetch;
                countedBytes = fetch.receivedBytes();
            }
        }

        private void count() {
            long receivedBytes = download == null ? 0 : download.receivedBytes();
            series.sampleBytes += Math.max(0, receivedBytes - countedBytes);
            countedBytes = receivedBytes;
        }

        @Override
        public void close() {
            synchronized (ShardTurns.this) {
                if (--clients > 0) {
                    return;
                }
                count();
                series.turns.remove(path);
                if (series.turns.isEmpty()) {
                    all.remove(series.name);
                }
                series.admit();
            }
        }
    }
}
