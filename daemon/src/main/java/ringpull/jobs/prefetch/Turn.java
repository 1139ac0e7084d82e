package ringpull.jobs.prefetch;

import java.time.Duration;
import java.time.InstantSource;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import ringpull.core.config.Hours;
import ringpull.core.config.PrefetchConfig;
import ringpull.core.limits.Background;
import ringpull.core.limits.RateLimiter;

/** Decides when the next download may start. Used by one thread. */
final class Turn {
    private static final long POLL_SECONDS = 1;

    private final Optional<Hours> hours;
    private final RateLimiter limiter;
    private final Place place;
    private final Background background;
    private final BooleanSupplier busy;
    private final InstantSource clock;

    /**
     * @param place downloads wait until this node has joined, because it would otherwise request blobs that members have from registries
     * @param busy whether clients wait for blobs
     */
    Turn(PrefetchConfig settings, Place place, Background background, BooleanSupplier busy, InstantSource clock) {
        this.hours = settings.hours();
        this.limiter = new RateLimiter(settings.rate(), System::nanoTime);
        this.place = place;
        this.background = background;
        this.busy = busy;
        this.clock = clock;
    }

    Turn with(PrefetchConfig settings) {
        return new Turn(settings, place, background, busy, clock);
    }

    /** Waits until registries may be asked. */
    void awaitRing(Consumer<String> why) throws InterruptedException {
        await(place::notJoined, why);
    }

    /** Spaces out the downloads of one image, model or folder. */
    final class Pace {
        private final Consumer<String> why;

        /** The time that pressure or a pause has delayed any of the files, so that the limit on it applies to all together. */
        private Duration delayed = Duration.ZERO;

        /** @param why receives the reason for waiting, and an empty string when the wait ends */
        Pace(Consumer<String> why) {
            this.why = why;
        }

        /** Waits until this many bytes may be downloaded. */
        void await(long bytes) throws InterruptedException {
            if (limiter.isLimited()) {
                why.accept("it waits because of [prefetch] rate");
                limiter.take(bytes, () -> {});
            }
            Turn.await(() -> poll(bytes), why);
        }

        private Optional<String> poll(long bytes) {
            Optional<String> clause = background.obstacle(bytes, delayed);
            if (clause.isEmpty()) {
                return obstacle();
            }
            delayed = delayed.plusSeconds(POLL_SECONDS);
            return Optional.of("it waits while " + clause.get());
        }
    }

    private static void await(Supplier<Optional<String>> obstacle, Consumer<String> why) throws InterruptedException {
        Optional<String> now = obstacle.get();
        while (now.isPresent()) {
            why.accept(now.get());
            TimeUnit.SECONDS.sleep(POLL_SECONDS);
            now = obstacle.get();
        }
        why.accept("");
    }

    private Optional<String> obstacle() {
        LocalTime time = LocalTime.ofInstant(clock.instant(), ZoneId.systemDefault());
        if (hours.isPresent() && !hours.get().contains(time)) {
            return Optional.of("it waits until " + hours.get().from() + " because of [prefetch] hours");
        }
        return busy.getAsBoolean() ? Optional.of("it waits while clients pull") : place.notJoined();
    }
}
