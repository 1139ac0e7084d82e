package ringpull.jobs.unpack;

import java.util.Optional;
import java.util.concurrent.FutureTask;
import ringpull.host.unpack.Outcome;
import ringpull.host.unpack.UnpackState.Decline;
import ringpull.host.unpack.UnpackerClient.Purpose;

/** One attempt to unpack and lease a stored image, on a thread of its own. Thread-safe. */
final class Attempt {
    private final FutureTask<Optional<Decline>> task;

    /** @param ended runs when the result is available */
    Attempt(Unpacking unpacking, StoredImage image, Purpose.Keep purpose, Runnable ended) {
        task = new FutureTask<>(() -> run(unpacking, image, purpose));
        Thread.ofVirtual().name("unpack-attempt").start(() -> {
            task.run();
            ended.run();
        });
    }

    private static Optional<Decline> run(Unpacking unpacking, StoredImage image, Purpose.Keep purpose)
            throws InterruptedException {
        Optional<Decline> declined = unpacking.isOn()
                ? unpacking.run(image, purpose).declined()
                : Optional.of(new Decline(Outcome.UNAVAILABLE, "no unpacker runs"));
        return declined.isEmpty()
                ? declined
                : Optional.of(new Decline(declined.get().outcome(), unpacking.explain(declined.get())));
    }

    boolean hasEnded() {
        return task.isDone();
    }

    /** Why an attempt that has ended left layers without a snapshot, with the fix. */
    Optional<Decline> failure() {
        return switch (task.state()) {
            case SUCCESS -> task.resultNow();
            case FAILED ->
                Optional.of(new Decline(Outcome.FAILED, task.exceptionNow().toString()));
            default -> Optional.of(new Decline(Outcome.CANCELLED, "it was cancelled"));
        };
    }

    void cancel() {
        task.cancel(true);
    }
}
