package ringpull.catalog.hub;

import java.time.Duration;
import ringpull.core.blob.Reason;
import ringpull.origin.NextStep;
import ringpull.origin.NextStep.Login;
import ringpull.origin.NextStep.Recorded;
import ringpull.origin.OriginException;
import ringpull.origin.OriginReply;
import ringpull.origin.hub.HubPath;

/** Neither the hub nor a member provided an answer. */
public sealed class HubFailed extends Exception {

    private final Reason reason;
    private final Duration retryAfter;
    private final OriginReply reply;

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
        this(reason, detail, retryAfter, OriginReply.of(reason));
    }

    HubFailed(Reason reason, String detail, Duration retryAfter, OriginReply reply) {
        super(detail);
        this.reason = reason;
        this.retryAfter = retryAfter;
        this.reply = reply;
    }

    public HubFailed(OriginException why) {
        this(why.reason(), String.valueOf(why.getMessage()), why.retryAfter(), why.reply());
    }

    /** What follows this failure of a request for a path. */
    public NextStep next(HubPath path, Login login) {
        return NextStep.after(reply, login, path.isFixed() ? Recorded.FIXED : Recorded.NAME);
    }

    /** The same for a whole model, whose revision may be a branch. */
    public NextStep next(Login login) {
        return NextStep.after(reply, login, Recorded.NAME);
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
        return reply == OriginReply.INVALID;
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
