package ringpull.jobs.unpack;

import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.host.unpack.Outcome;
import ringpull.host.unpack.UnpackState.Decline;

/** A command that waits for {@link UnpackLoop} to unpack an image. */
final class WaitingCommand {
    final WantedImage image;
    final Instant since;

    /** Why the image is not unpacked; empty after a success. */
    final CompletableFuture<Optional<Decline>> result = new CompletableFuture<>();

    private final boolean hadUnpacker;
    private Optional<Long> firstFailureNanos = Optional.empty();

    /**
     * @param since when the command began to unpack its first image
     * @param hadUnpacker whether the unpacker's socket existed, which may be missing later while it restarts
     */
    WaitingCommand(WantedImage image, Instant since, boolean hadUnpacker) {
        this.image = image;
        this.since = since;
        this.hadUnpacker = hadUnpacker;
    }

    /** Ends the wait after an attempt, unless the unpacker is only busy or restarting. */
    void attempted(Timeouts timeouts) {
        long now = timeouts.clock().getAsLong();
        firstFailureNanos = Optional.of(firstFailureNanos.orElse(now));
        long timeoutNanos = switch (image.failure.map(Decline::outcome).orElse(Outcome.UNPACKED)) {
            case BUSY -> timeouts.nanos(Wait.UNPACK_STALL);
            case UNAVAILABLE -> hadUnpacker ? timeouts.nanos(Wait.UNPACK_RESTART) : 0;
            default -> 0;
        };
        if (now - firstFailureNanos.get() >= timeoutNanos) {
            result.complete(image.failure);
        }
    }
}
