package ringpull.jobs.prefetch;

import java.time.InstantSource;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import ringpull.core.config.Config;
import ringpull.core.limits.RateLimiter;

/** When the next blob may begin. Used by one thread. */
final class Turn {
    private static final long LOOK_SECONDS = 1;

    private final Optional<Config.Hours> hours;
    private final RateLimiter pace;
    private final Place place;
    private final BooleanSupplier busy;
    private final InstantSource clock;

    /**
     * @param place outside of its ring this node would read from registries what others have
     * @param busy whether clients wait for blobs
     */
    Turn(Config.Prefetch settings, Place place, BooleanSupplier busy, InstantSource clock) {
        this.hours = settings.hours();
        this.pace = new RateLimiter(settings.rate(), System::nanoTime);
        this.place = place;
        this.busy = busy;
        this.clock = clock;
    }

    /** Waits until registries may be asked. */
    void awaitRing(Consumer<String> why) throws InterruptedException {
        await(place::notJoined, why);
    }

    /**
     * Waits until so many bytes may come.
     *
     * @param why told what is waited for; empty: nothing any more
     */
    void await(long bytes, Consumer<String> why) throws InterruptedException {
        if (pace.isLimited()) {
            why.accept("it waits, as [prefetch] rate demands");
            pace.take(bytes, () -> {});
        }
        await(this::obstacle, why);
    }

    private static void await(Supplier<Optional<String>> obstacle, Consumer<String> why) throws InterruptedException {
        Optional<String> now = obstacle.get();
        while (now.isPresent()) {
            why.accept(now.get());
            TimeUnit.SECONDS.sleep(LOOK_SECONDS);
            now = obstacle.get();
        }
        why.accept("");
    }

    private Optional<String> obstacle() {
        LocalTime time = LocalTime.ofInstant(clock.instant(), ZoneId.systemDefault());
        if (hours.isPresent() && !hours.get().contains(time)) {
            return Optional.of("it waits until " + hours.get().from() + ", as [prefetch] hours demands");
        }
        return busy.getAsBoolean() ? Optional.of("it waits while clients pull") : place.notJoined();
    }
}
