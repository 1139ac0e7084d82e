package ringpull.api.mirror;

import ringpull.core.blob.Reason;

/** Aborts a response in the middle of its body. The connection closes with FIN, so that the client resumes elsewhere. */
final class BreakOff extends Exception {
    private final Reason reason;

    BreakOff(Reason reason, String detail) {
        super(detail);
        this.reason = reason;
    }

    Reason reason() {
        return reason;
    }

    /** The client resumes a file of which it may have received wrong bytes. */
    static BreakOff unsafeResume() {
        return new BreakOff(
                Reason.ORIGIN_INCONSISTENT,
                "an earlier copy of this file failed verification, so the client must download it from the first byte");
    }
}
