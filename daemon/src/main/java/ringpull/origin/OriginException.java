package ringpull.origin;

import com.google.common.base.Throwables;
import java.security.cert.CertificateException;
import java.time.Duration;
import java.util.concurrent.RejectedExecutionException;
import javax.net.ssl.SSLPeerUnverifiedException;
import ringpull.core.blob.Reason;

/** A failed request to an origin. The message names the endpoint and its response, and never contains a credential. */
public abstract sealed class OriginException extends Exception {
    private final Extent extent;

    /** The scope to which a {@link Denied} or {@link NotFound} applies. */
    public enum Extent {
        /** Nothing: the answer is not known to be the origin's own, so it counts as an outage. */
        NONE,

        /** The tag or digest that was requested. */
        REFERENCE,

        /** The whole repository. */
        REPOSITORY
    }

    private OriginException(String message) {
        this(message, Extent.NONE);
    }

    private OriginException(String message, Extent extent) {
        super(message);
        this.extent = extent;
    }

    private OriginException(String message, Throwable cause) {
        super(message, cause);
        this.extent = Extent.NONE;
    }

    public final Extent extent() {
        return extent;
    }

    /** The same failure, but one that withdraws nothing. */
    public final OriginException inconclusive() {
        return switch (this) {
            case Denied _ -> new Denied(String.valueOf(getMessage()), Extent.NONE);
            case NotFound _ -> new NotFound(String.valueOf(getMessage()), Extent.NONE);
            default -> this;
        };
    }

    public final Reason reason() {
        return switch (this) {
            case Unreachable _ -> Reason.UNREACHABLE;
            case NotFound _ -> Reason.NOT_FOUND;
            case Denied _ -> Reason.DENIED;
            case Busy _ -> Reason.BUSY;
            case Forbidden _ -> Reason.FORBIDDEN;
            case Malformed _ -> Reason.MALFORMED;
        };
    }

    /** The origin's Retry-After; zero if it sent none. */
    public Duration retryAfter() {
        return Duration.ZERO;
    }

    /** No connection, a timeout or a 5xx, after the retries. A recorded tag may be used instead. */
    public static final class Unreachable extends OriginException {
        private final Duration retryAfter;
        private final boolean isOverloaded;

        public Unreachable(String message) {
            this(message, Duration.ZERO);
        }

        public Unreachable(String message, Duration retryAfter) {
            this(message, retryAfter, false);
        }

        /** @param isOverloaded whether the origin answered 503 */
        public Unreachable(String message, Duration retryAfter, boolean isOverloaded) {
            super(message);
            this.retryAfter = retryAfter;
            this.isOverloaded = isOverloaded;
        }

        public Unreachable(String message, Throwable cause) {
            super(message, cause);
            this.retryAfter = Duration.ZERO;
            this.isOverloaded = false;
        }

        /** Returns the same failure with another message. */
        public Unreachable withMessage(String message) {
            return retryAfter.isPositive() || isOverloaded
                    ? new Unreachable(message, retryAfter, isOverloaded)
                    : new Unreachable(message, this);
        }

        /** Returns whether the origin answered 503, so that an immediate retry would add to its load. */
        public boolean isOverloaded() {
            return isOverloaded;
        }

        /** Returns whether this node rejected the server's certificate. A retry does not change that. */
        public boolean isUntrusted() {
            return Throwables.getCausalChain(this).stream()
                    .anyMatch(cause ->
                            cause instanceof CertificateException || cause instanceof SSLPeerUnverifiedException);
        }

        @Override
        public Duration retryAfter() {
            return retryAfter;
        }
    }

    /** 404: the origin answers and does not have it. */
    public static final class NotFound extends OriginException {
        public NotFound(String message) {
            this(message, Extent.REFERENCE);
        }

        private NotFound(String message, Extent extent) {
            super(message, extent);
        }
    }

    /** 401 or 403, or this node's credentials cannot be used. */
    public static final class Denied extends OriginException {
        public Denied(String message) {
            this(message, Extent.REPOSITORY);
        }

        public Denied(String message, Extent extent) {
            super(message, extent);
        }
    }

    /** 429 after the bounded retries. */
    public static final class Busy extends OriginException {
        private final Duration retryAfter;

        public Busy(String message, Duration retryAfter) {
            super(message);
            this.retryAfter = retryAfter;
        }

        @Override
        public Duration retryAfter() {
            return retryAfter;
        }
    }

    /** This node refuses to send the request, for example to a private address of a registry that is not configured. */
    public static final class Forbidden extends OriginException {
        public Forbidden(String message) {
            super(message);
        }
    }

    /** The response violates the protocol: an invalid digest, no length, or too large a body. */
    public static final class Malformed extends OriginException {
        public Malformed(String message) {
            super(message);
        }
    }

    /** Converts the failure of a task on a pool of the daemon, which interrupts its tasks when it stops. */
    public static OriginException ofTask(Throwable failure) {
        return switch (failure) {
            case OriginException expected -> expected;
            case InterruptedException _, RejectedExecutionException _ ->
                new Unreachable("the daemon is stopping", failure);
            default -> throw new IllegalStateException(failure);
        };
    }
}
