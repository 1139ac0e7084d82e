package ringpull.core.limits;

import java.time.Duration;
import java.util.Optional;

/** Tells background jobs when to wait. They ask between steps, so they hold nothing that a client's pull needs. */
@FunctionalInterface
public interface Background {
    long LIGHT_BYTES = 32 << 20;

    Background ALWAYS = _ -> Optional.empty();

    /**
     * Returns why the next step should wait, as a clause such as "this node is paused". Does not block.
     *
     * @param waited how long the step has waited. Pressure delays a step only for a limited time
     */
    Optional<String> obstacle(Duration waited);

    /** As above, for a step of this size. A small one adds little to the pressure, and waits only during a pause. */
    default Optional<String> obstacle(long bytes, Duration waited) {
        return obstacle(bytes < LIGHT_BYTES ? Duration.ofDays(1) : waited);
    }

    /** For jobs that are too light or too important to wait for the end of pressure. */
    default boolean isPaused() {
        return obstacle(0, Duration.ZERO).isPresent();
    }
}
