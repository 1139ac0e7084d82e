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

    /** The client resumes a file of which it may have received wrong bytes. */
    static Abort unsafeResume() {
        return new Abort(
                Reason.ORIGIN_INCONSISTENT,
                "an earlier copy of this file failed verification, so the client must download it from the first byte");
    }
}
