package ringpull.origin;

import com.google.common.base.Throwables;
import java.security.cert.CertificateException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.RejectedExecutionException;
import javax.net.ssl.SSLPeerUnverifiedException;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.OriginPause;
import ringpull.core.blob.Reason;

/** A failed request to an origin. The message names the endpoint and its response, and never contains a credential. */
public abstract sealed class OriginException extends Exception {
    private final Extent extent;

    // These are set before the exception is thrown.
    private Duration retryAfter = Duration.ZERO;
    private int status;
    private boolean isOutage;
    private transient Explanation explanation = new Explanation("", "");
    private transient @Nullable OriginPause sharedPause;

    /** The scope to which a {@link Denied} or {@link NotFound} applies. */
    public enum Extent {
        /** Nothing: the answer is not known to be the origin's own. */
        NONE,

        /** The tag or digest that was requested. */
        REFERENCE,

        /** The whole repository. */
        REPOSITORY
    }

    /**
     * What the body of a refusal said. It is no part of the message, because it may be meant only for this node's login.
     *
     * @param code an error code of the OCI distribution specification; may be empty, like the text
     */
    public record Explanation(String code, String text) {
        /** The text as an addition to a message. */
        public String inParentheses() {
            return text.isEmpty() ? "" : " (" + text + ")";
        }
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
            case Denied _ -> new Denied(String.valueOf(getMessage()), Extent.NONE).explained(explanation);
            case NotFound _ -> new NotFound(String.valueOf(getMessage()), Extent.NONE).explained(explanation);
            default -> this;
        };
    }

    public final OriginReply reply() {
        if (extent != Extent.NONE) {
            return OriginReply.REFUSED;
        }
        if (status == 429) {
            return OriginReply.LIMITED;
        }
        if (isOutage) {
            return this instanceof Unreachable ? OriginReply.DOWN : OriginReply.PARTLY_DOWN;
        }
        return OriginReply.of(reason());
    }

    /** Whether a client on this node would meet the fault too: no connection, a timeout, a 5xx or an expired certificate. */
    public final boolean isOutage() {
        return isOutage;
    }

    /** Sets {@link #isOutage}, which is otherwise true for {@link Unreachable} alone. */
    public final OriginException asOutage(boolean is) {
        isOutage = is;
        return this;
    }

    public final Explanation explanation() {
        return explanation;
    }

    public final OriginException explained(Explanation said) {
        explanation = said;
        return this;
    }

    public final Reason reason() {
        return switch (this) {
            case Unreachable _ -> Reason.UNREACHABLE;
            case NotFound _ -> Reason.NOT_FOUND;
            case Denied _ -> Reason.DENIED;
            case Busy _ -> Reason.BUSY;
            case Forbidden _ -> Reason.FORBIDDEN;
            case Malformed malformed -> malformed.isTooLarge ? Reason.TOO_LARGE : Reason.MALFORMED;
        };
    }

    /** The failure for a response of 429 or a server error, which pauses such requests. */
    public static OriginException ofStatus(int status, String message, Duration retryAfter) {
        OriginException failure = status == 429 ? new Busy(message, retryAfter) : new Unreachable(message, retryAfter);
        failure.status = status;
        return failure;
    }

    /** The failure of a request that is paused. */
    static OriginException of(OriginPause pause, boolean isShared) {
        OriginException failure = ofStatus(pause.status(), pause.message(), pause.remaining());
        failure.sharedPause = isShared ? pause : null;
        return failure;
    }

    /** Returns the same temporary failure with another message. */
    public final OriginException withMessage(String message) {
        OriginException failure = status == 0 ? new Unreachable(message, this) : ofStatus(status, message, retryAfter);
        failure.retryAfter = retryAfter;
        failure.isOutage = isOutage;
        failure.sharedPause = sharedPause;
        if (failure instanceof Unreachable copy) {
            copy.isUnanswered = isUnanswered();
        }
        return failure;
    }

    /** The rest of the pause of such requests, or the origin's Retry-After; zero if there is neither. */
    public final Duration retryAfter() {
        return retryAfter;
    }

    /** The HTTP status that has caused a pause; 0 for any other failure. */
    public final int status() {
        return status;
    }

    /** Whether the origin asks for fewer requests. */
    public final boolean isOverload() {
        return this instanceof Busy || status == 503 || (status != 0 && retryAfter.isPositive());
    }

    /** Whether a connection has failed in a way that may pass. That pauses nothing, because the cause may be this node's network. */
    public boolean isUnanswered() {
        return false;
    }

    /** The pause to pass on to members that wait for this request. */
    public final Optional<OriginPause> sharedPause() {
        return Optional.ofNullable(sharedPause);
    }

    /** No connection, a timeout or a 5xx. */
    public static final class Unreachable extends OriginException {
        private boolean isUnanswered;

        public Unreachable(String message) {
            this(message, Duration.ZERO);
        }

        public Unreachable(String message, Duration retryAfter) {
            super(message);
            super.isOutage = true;
            super.retryAfter = retryAfter;
        }

        public Unreachable(String message, Throwable cause) {
            super(message, cause);
            super.isOutage = true;
        }

        /** Marks this as {@link #isUnanswered}. */
        public Unreachable unanswered() {
            isUnanswered = true;
            return this;
        }

        @Override
        public boolean isUnanswered() {
            return isUnanswered;
        }

        /** Returns whether this node rejected the server's certificate. A retry does not change that. */
        public boolean isUntrusted() {
            return Throwables.getCausalChain(this).stream()
                    .anyMatch(cause ->
                            cause instanceof CertificateException || cause instanceof SSLPeerUnverifiedException);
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

    /** 401 or 403, a registry's 412 or 451, or this node's credentials cannot be used. */
    public static final class Denied extends OriginException {
        private boolean isOfLogin;

        public Denied(String message) {
            this(message, Extent.REPOSITORY);
        }

        public Denied(String message, Extent extent) {
            super(message, extent);
        }

        /** Marks this as {@link #isOfLogin}. */
        public Denied ofLogin() {
            isOfLogin = true;
            return this;
        }

        /** Whether the login after a challenge has failed, so that another request for the same content would fail too. */
        public boolean isOfLogin() {
            return isOfLogin;
        }
    }

    /** 429, or a limit of this node or a gateway. */
    public static final class Busy extends OriginException {
        public Busy(String message, Duration retryAfter) {
            super(message);
            super.retryAfter = retryAfter;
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
        private boolean isTooLarge;

        public Malformed(String message) {
            super(message);
        }

        /** Marks a response that may be valid, but exceeds a limit of this node. */
        public Malformed tooLarge() {
            isTooLarge = true;
            return this;
        }
    }

    /** The failure of a request that the daemon's stop has ended. */
    public static OriginException stopping(Throwable cause) {
        return new Unreachable("the daemon is stopping", cause).asOutage(false);
    }

    /** Converts the failure of a task on a pool of the daemon, which interrupts its tasks when it stops. */
    public static OriginException ofTask(Throwable failure) {
        return switch (failure) {
            case OriginException expected -> expected;
            case InterruptedException _, RejectedExecutionException _ -> stopping(failure);
            default -> throw new IllegalStateException(failure);
        };
    }
}
