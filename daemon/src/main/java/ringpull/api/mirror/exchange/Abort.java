package ringpull.api.mirror.exchange;

import ringpull.core.blob.Reason;

/** Aborts a response in the middle of its body. The connection closes with FIN, so that the client resumes elsewhere. */
public final class Abort extends Exception {
    private final Reason reason;

    public Abort(Reason reason, String detail) {
        super(detail);
        this.reason = reason;
    }

    public Reason reason() {
        return reason;
    }
}
