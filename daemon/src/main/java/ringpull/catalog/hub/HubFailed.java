package ringpull.catalog.hub;

import java.time.Duration;
import ringpull.core.blob.Reason;
import ringpull.origin.OriginException;

/** Neither the hub nor a member provided an answer. */
public sealed class HubFailed extends Exception {

    private final Reason reason;
    private final Duration retryAfter;
    private final boolean isOutage;

    /** The revision exists, but has no file that the name selects. */
    public static final class NoFile extends HubFailed {
        private final String commit;

        NoFile(String commit, String detail) {
            super(Reason.NOT_FOUND, detail);
            this.commit = commit;
        }

        public String commit() {
            return commit;
        }
    }

    /** The hub refuses the request. It answers alike for a private repository and for one that does not exist. */
    public static final class NeedsToken extends HubFailed {
        public NeedsToken(String detail) {
            super(Reason.NOT_FOUND, detail);
        }
    }

    public HubFailed(Reason reason, String detail) {
        this(reason, detail, Duration.ZERO);
    }

    public HubFailed(Reason reason, String detail, Duration retryAfter) {
        this(reason, detail, retryAfter, false);
    }

    HubFailed(Reason reason, String detail, Duration retryAfter, boolean isOutage) {
        super(detail);
        this.reason = reason;
        this.retryAfter = retryAfter;
        this.isOutage = isOutage;
    }

    public HubFailed(OriginException why) {
        this(why.reason(), String.valueOf(why.getMessage()), why.retryAfter(), why.isOutage() || why.status() == 429);
    }

    /** Whether a client with the same token, or lack of one, would meet this fault too. Only then may a record take the answer's place. */
    public boolean isOutage() {
        return isOutage;
    }

    /** The delay that the hub requested before a retry; zero if it stated none. */
    public Duration retryAfter() {
        return retryAfter;
    }

    public Reason reason() {
        return reason;
    }

    /** The reason that commands get. Unlike {@link #reason}, it tells whether a token may help. */
    public Reason reasonForCaller() {
        return this instanceof NeedsToken ? Reason.DENIED : reason;
    }

    /** Whether the hub is rate limiting requests. */
    public boolean isBusy() {
        return reason == Reason.BUSY;
    }

    /** Whether the hub reported that the content does not exist. */
    public boolean isNotFound() {
        return reason == Reason.NOT_FOUND;
    }

    /** Whether a retry cannot help: a limit was exceeded, or the hub's response is invalid. */
    public boolean isPermanent() {
        return reason == Reason.TOO_LARGE
                || reason == Reason.MALFORMED
                || reason == Reason.FORBIDDEN
                || reason == Reason.UNSIGNED;
    }

    /** The advice to print with this failure. */
    public String remedy() {
        if (reason == Reason.UNSIGNED) {
            return "see ringpull verify --signature";
        }
        if (reason == Reason.TOO_LARGE) {
            return "name fewer files, or use the hub's own client";
        }
        return isBusy() ? "try again later" : "check [hub] endpoints, and the network to them";
    }
}
