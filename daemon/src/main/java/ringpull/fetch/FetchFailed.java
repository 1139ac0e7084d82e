package ringpull.fetch;

import ringpull.core.blob.Reason;

/** Thrown when a download fails. */
final class FetchFailed extends Exception {

    private final Reason reason;
    private final String detail;

    FetchFailed(Reason reason, String detail) {
        super(reason + ": " + detail, null, false, false);
        this.reason = reason;
        this.detail = detail;
    }

    static FetchFailed notHeld() {
        return new FetchFailed(Reason.NOT_HELD, "no reachable node has the complete blob");
    }

    Reason reason() {
        return reason;
    }

    String detail() {
        return detail;
    }
}
