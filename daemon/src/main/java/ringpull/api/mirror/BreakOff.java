package ringpull.api.mirror;

/** Aborts a response in the middle of its body. The connection closes with FIN, so that the client resumes elsewhere. */
final class BreakOff extends Exception {
    private final String reason;

    /** @param reason one word, for metrics */
    BreakOff(String reason, String detail) {
        super(detail);
        this.reason = reason;
    }

    String reason() {
        return reason;
    }

    /** The client resumes a file of which it may have received wrong bytes. */
    static BreakOff unsafeResume() {
        return new BreakOff(
                "origin_inconsistent",
                "an earlier copy of this file failed verification, so the client must download it from the first byte");
    }
}
