package ringpull.origin.bucket;

import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import org.jspecify.annotations.Nullable;

/** Credentials that are requested on their first use, and again before they expire. Thread-safe. */
public final class Renewing<T> {
    private final Issuer<T> issuer;
    private final InstantSource clock;

    /** This and the following are guarded by the monitor. */
    private @Nullable Issued<T> current;

    private Instant renewal = Instant.MIN;
    private Instant expiry = Instant.MIN;
    private String problem = "";

    public record Issued<T>(T value, Duration lifetime) {}

    public interface Issuer<T> {
        Issued<T> issue() throws IOException;
    }

    public Renewing(Issuer<T> issuer, InstantSource clock) {
        this.issuer = issuer;
        this.clock = clock;
    }

    /** If the renewal fails, the previous credentials serve for as long as they are valid. */
    public synchronized T get() throws IOException {
        Instant now = clock.instant();
        if (current != null && now.isBefore(renewal)) {
            return current.value;
        }
        try {
            current = issuer.issue();
            expiry = now.plus(current.lifetime);
            problem = "";
        } catch (IOException e) {
            problem = String.valueOf(e.getMessage());
            if (current == null || !now.isBefore(expiry)) {
                throw e;
            }
        }
        renewal = now.plus(Duration.between(now, expiry).dividedBy(2));
        return current.value;
    }

    /** The next use renews these credentials, unless that has happened already. */
    public synchronized void refused(T used) {
        if (current != null && current.value.equals(used)) {
            renewal = Instant.MIN;
        }
    }

    /** Why the last renewal has failed; may be empty. */
    public synchronized String problem() {
        return problem;
    }
}
