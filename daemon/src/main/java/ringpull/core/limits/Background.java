package ringpull.core.limits;

import java.time.Duration;
import java.util.Optional;

/** Tells background jobs when to wait. They ask between steps, so they hold nothing that a client's pull needs. */
@FunctionalInterface
public interface Background {
    Background ALWAYS = _ -> Optional.empty();

    /**
     * Returns why the next step should wait, as a clause such as "this node is paused". Does not block.
     *
     * @param waited how long the step has waited. Pressure delays a step only for a limited time
     */
    Optional<String> obstacle(Duration waited);

    /** For jobs that are too light or too important to wait for the end of pressure. */
    default boolean isPaused() {
        return obstacle(Duration.ofDays(1)).isPresent();
    }
}
