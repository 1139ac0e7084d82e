package ringpull.volume.pull;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Consumer;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.PullStream;
import ringpull.v1.ImagePullEvent;
import ringpull.v1.ResolveRequest;

/** A listed file that is being downloaded before its turn. One thread adds its events, and another waits for them. */
final class DownloadAhead {
    final PullTarget target;

    /** Ends with an empty element. */
    private final BlockingQueue<Optional<ImagePullEvent>> events = new LinkedBlockingQueue<>();

    private volatile boolean hasArrived;
    private volatile boolean hasTurn;

    DownloadAhead(PullTarget target) {
        this.target = target;
    }

    /** Whether the daemon has given a volume its turn for this file. */
    boolean hasTurn() {
        return hasTurn;
    }

    /** Downloads it in calls of its own. This needs a thread, because the daemon may ask for a new URL at any time. */
    void run(ControlClient daemon, ResolveRequest options) {
        List<ImagePullEvent> outcome = new ArrayList<>();
        Consumer<ImagePullEvent> listener = event -> {
            if (event.hasTurn()) {
                hasTurn = true;
                events.add(Optional.of(event));
            } else if (!event.hasQueued() && event.getBlob().getState() != ImagePullEvent.State.RUNNING) {
                outcome.add(event);
            } else if (events.isEmpty()) {
                events.add(Optional.of(event));
            }
        };
        try (PullStream call = target.fetch(daemon, target.resolve(daemon, options, listener), false, listener)) {
            call.checkArrived();
            arrive(outcome);
        } catch (CommandFailed e) {
            // The file is pulled again.
        } finally {
            end();
        }
    }

    void arrive(List<ImagePullEvent> outcome) {
        outcome.forEach(event -> events.add(Optional.of(event)));
        hasArrived = true;
        end();
    }

    /** Only the first call counts. */
    void end() {
        hasTurn = false;
        events.add(Optional.empty());
    }

    /** Passes on its events, and returns whether it is in the store. */
    boolean await(Consumer<ImagePullEvent> listener) throws InterruptedException {
        events.removeIf(event -> event.filter(ImagePullEvent::hasQueued).isPresent()); // outdated
        for (Optional<ImagePullEvent> event = events.take(); event.isPresent(); event = events.take()) {
            listener.accept(event.get());
        }
        return hasArrived;
    }
}
