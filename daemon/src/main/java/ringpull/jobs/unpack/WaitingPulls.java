package ringpull.jobs.unpack;

import java.util.HashSet;
import java.util.Set;

/**
 * Decides whether a held pull may wait for the layers of another. containerd shares three download slots among all pulls by default, and
 * each held config keeps one. So waiting pulls must leave a slot for the pull that they wait for. Thread-safe.
 */
final class WaitingPulls {
    private static final int WAITING_MAX = 2;

    /** A pull is known by its token. */
    private final Set<ClientToken> running = new HashSet<>();

    private final Set<ClientToken> waiting = new HashSet<>();

    synchronized void began(ClientToken pull) {
        running.add(pull);
    }

    /** False also while any pull needs a slot to bring a new token, because containerd may have been given fewer. */
    synchronized boolean mayWait(ClientToken pull) {
        if (waiting.size() < WAITING_MAX) {
            waiting.add(pull);
        }
        return waiting.contains(pull) && running.stream().noneMatch(ClientToken::isAwaited);
    }

    synchronized void stoppedWaiting(ClientToken pull) {
        waiting.remove(pull);
    }

    synchronized void ended(ClientToken pull) {
        running.remove(pull);
        waiting.remove(pull);
    }
}
