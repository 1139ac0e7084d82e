package ringpull.origin;

import ringpull.core.blob.Reason;

/** The meaning of an origin's reply to one request with one credential. {@link NextStep} decides what follows. */
public enum OriginReply {
    FOUND,

    /** The origin's own refusal: 401, 403, 404, 412 or 451. It withdraws an earlier answer. */
    REFUSED,

    /** A refusal or a limit that may not be the origin's own, such as a proxy's page. It withdraws nothing. */
    REJECTED,

    /** A 429, which applies only to this credential. */
    LIMITED,

    /** A fault that a client would meet too: no connection, silence, a server error or an expired certificate. */
    DOWN,

    /** One endpoint is down, and the others have refused. */
    PARTLY_DOWN,

    /** A fault that a client may not meet, such as an untrusted CA. */
    OWN_FAULT,

    /** A repetition cannot help: the response is malformed or too large, or this node's rules forbid the request. */
    INVALID;

    /** Classifies a failure of which only the reason is known. That never shows an outage. */
    public static OriginReply of(Reason reason) {
        return switch (reason) {
            case DENIED, NOT_FOUND, BUSY -> REJECTED;
            case TOO_LARGE, MALFORMED, FORBIDDEN, UNSIGNED -> INVALID;
            default -> OWN_FAULT;
        };
    }

    /** Whether a login that has not been tried gets its turn. */
    public boolean permitsLogin() {
        return NextStep.after(this, NextStep.Login.HERE, NextStep.Recorded.NONE) == NextStep.TRY_LOGIN;
    }

    /** Whether such a record takes the place of this reply, if no login is left. */
    public boolean permitsRecord(NextStep.Recorded recorded) {
        return NextStep.after(this, NextStep.Login.NONE, recorded) == NextStep.USE_RECORD;
    }

    public boolean isOutage() {
        return this == DOWN || this == PARTLY_DOWN;
    }
}
