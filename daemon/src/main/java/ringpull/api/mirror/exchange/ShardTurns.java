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
        Series series = all.computeIfAbsent(SHARD.matcher(path).replaceAll("-of-"), Series::new);
        Turn turn = series.turns.computeIfAbsent(path, _ -> new Turn(series, path));
        turn.clients++;
        return Optional.of(turn);
    }

    /** The requested shards of one model. */
    private final class Series {
        private final String name;
        private final SortedMap<String, Turn> turns = new TreeMap<>();
        private long limit = 1;
        private long sampleStartNanos = nanoTime.getAsLong();
        private long sampleBytes;
        private double bestRate;
        private double bestRateOfOne;

        Series(String name) {
            this.name = name;
        }

        void admit() {
            long running =
                    turns.values().stream().filter(turn -> turn.isRunning).count();
            long now = nanoTime.getAsLong();
            if (now - sampleStartNanos >= SAMPLE_NANOS) {
                turns.values().forEach(Turn::count);
                adjust((double) sampleBytes / (now - sampleStartNanos), Math.max(running, limit));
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

        /** Allows twice the downloads that this rate needs. So their number doubles until it no longer raises the rate. */
        private void adjust(double rate, long downloads) {
            if (rate < bestRate / 2) { // the link is not what limits these shards
                bestRate = 0;
                bestRateOfOne = 0;
            }
            bestRate = Math.max(bestRate, rate);
            bestRateOfOne = Math.max(bestRateOfOne, rate / downloads);
            limit = Math.clamp(
                    rate == 0 ? downloads + 1 : Math.round(2 * rate / bestRateOfOne), 2, Math.max(2, turns.size()));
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
