package ringpull.e2e.comparison;

import com.google.common.util.concurrent.Uninterruptibles;
import com.sun.net.httpserver.Filter;
import com.sun.net.httpserver.HttpExchange;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/** Disturbs the requests for one model, and records what they met. Thread-safe. */
final class OriginFaults extends Filter {
    private static final int STEP_BYTES = 16 << 10;
    private static final long STEP_MILLIS = 250;

    private final Set<String> agents = ConcurrentHashMap.newKeySet();
    private final AtomicLong sentBytes = new AtomicLong();
    private final AtomicInteger cuts = new AtomicInteger();
    private final AtomicReference<@Nullable Runnable> atRequest = new AtomicReference<>();
    private final AtomicReference<@Nullable Runnable> atStorage = new AtomicReference<>();
    private final Set<Effect> effects = ConcurrentHashMap.newKeySet();
    private final Semaphore slowLink = new Semaphore(1, true);
    private volatile long slowFromBytes = Long.MAX_VALUE;
    private volatile long pausedUntilNanos = System.nanoTime();
    private volatile long refusesUntilNanos = System.nanoTime();
    private volatile int refusal;
    private volatile long slowOffset = Long.MAX_VALUE;

    enum Effect {
        SLOWED,
        PAUSED,
        CUT,
        REFUSED,
        EXPIRED
    }

    /** A slow link keeps a download in mid-file until the others are there too, and trips no timeout. */
    void slowAfter(long bytes) {
        slowFromBytes = sentBytes.get() + bytes;
    }

    /** Like {@link #slowAfter}, by the position in the file, because a daemon reads several ranges at a time. */
    void slowFromOffset(long offset) {
        slowOffset = offset;
    }

    void fullSpeed() {
        slowOffset = Long.MAX_VALUE;
        slowFromBytes = Long.MAX_VALUE;
    }

    void atNextRequest(Runnable fault) {
        atRequest.set(fault);
    }

    void atNextStorageRequest(Runnable fault) {
        atStorage.set(fault);
    }

    void pause(Duration length) {
        pausedUntilNanos = System.nanoTime() + length.toNanos();
    }

    /** Closes the connections of all running requests. */
    void cut() {
        cuts.incrementAndGet();
    }

    void refuse(int status, Duration length) {
        refusal = status;
        refusesUntilNanos = System.nanoTime() + length.toNanos();
    }

    boolean isRefusing() {
        return refusesUntilNanos - System.nanoTime() > 0;
    }

    Set<Effect> effects() {
        return effects;
    }

    Set<String> agents() {
        return agents;
    }

    long sentBytes() {
        return sentBytes.get();
    }

    @Override
    public void doFilter(HttpExchange exchange, Chain chain) throws IOException {
        agents.add(String.valueOf(exchange.getRequestHeaders().getFirst("User-Agent")));
        int earlierCuts = cuts.get();
        Optional.ofNullable(atRequest.getAndSet(null)).ifPresent(Runnable::run);
        boolean isStorage = exchange.getRequestURI().toString().contains("?signature=");
        if (isRefusing()) {
            sendRefusal(exchange);
            return;
        }
        pass(earlierCuts);
        if (isStorage) {
            Optional.ofNullable(atStorage.getAndSet(null)).ifPresent(Runnable::run);
            exchange.setStreams(null, new Body(exchange.getResponseBody(), earlierCuts));
        }
        chain.doFilter(exchange);
        if (exchange.getResponseCode() == 403) {
            effects.add(Effect.EXPIRED);
        }
    }

    private void sendRefusal(HttpExchange exchange) throws IOException {
        try (exchange) {
            effects.add(Effect.REFUSED);
            if (refusal == 429) {
                long seconds = Math.max(1, Math.ceilDiv(refusesUntilNanos - System.nanoTime(), 1_000_000_000));
                exchange.getResponseHeaders().set("Retry-After", String.valueOf(seconds));
                exchange.getResponseHeaders().set("RateLimit", "\"resolvers\";r=0;t=" + seconds);
            }
            exchange.sendResponseHeaders(refusal, -1);
        }
    }

    private void pass(int earlierCuts) throws IOException {
        long pauseNanos = pausedUntilNanos - System.nanoTime();
        if (pauseNanos > 0) {
            effects.add(Effect.PAUSED);
            Uninterruptibles.sleepUninterruptibly(Duration.ofNanos(pauseNanos));
        }
        if (cuts.get() != earlierCuts) {
            effects.add(Effect.CUT);
            throw new IOException("the test cuts this connection");
        }
    }

    @Override
    public String description() {
        return "faults";
    }

    private final class Body extends FilterOutputStream {
        private final int earlierCuts;

        Body(OutputStream body, int earlierCuts) {
            super(body);
            this.earlierCuts = earlierCuts;
        }

        @Override
        public void write(byte[] bytes, int offset, int length) throws IOException {
            for (int done = 0; done < length; done += STEP_BYTES) {
                // The storage writes from an array with the whole file.
                if (sentBytes.get() >= slowFromBytes || offset + done >= slowOffset) {
                    effects.add(Effect.SLOWED);
                    slowLink.acquireUninterruptibly();
                    Uninterruptibles.sleepUninterruptibly(Duration.ofMillis(STEP_MILLIS));
                    slowLink.release();
                }
                pass(earlierCuts);
                int step = Math.min(STEP_BYTES, length - done);
                sentBytes.addAndGet(step);
                out.write(bytes, offset + done, step);
            }
        }
    }
}
