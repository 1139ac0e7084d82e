package ringpull.jobs.unpack;

import java.util.Optional;

/** The Authorization header of a held pull. Only the client can replace it, by requesting the config again. Thread-safe. */
final class ClientToken {
    private Optional<String> current;
    private boolean isRenewable;
    private boolean isAwaited;

    ClientToken(Optional<String> authorization, boolean isRenewable) {
        this.current = authorization;
        this.isRenewable = isRenewable;
    }

    synchronized Optional<String> current() {
        return current;
    }

    /** Waits for the successor of an expired token. Returns false if the client has none. */
    synchronized boolean awaitOtherThan(Optional<String> expired) throws InterruptedException {
        while (isRenewable && current.equals(expired)) {
            isAwaited = true;
            wait();
        }
        return !current.equals(expired);
    }

    synchronized boolean isAwaited() {
        return isAwaited;
    }

    synchronized void replace(Optional<String> authorization) {
        isRenewable = !authorization.equals(current);
        isAwaited = false;
        current = authorization;
        notifyAll();
    }
}
