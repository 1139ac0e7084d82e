package ringpull.fetch;

/**
 * Thrown when a download fails. Carries a one-word reason, which metrics use as a label, and a human-readable detail.
 */
final class FetchFailed extends Exception {
    private final String reason;
    private final String detail;

    FetchFailed(String reason, String detail) {
        super(reason + ": " + detail);
        this.reason = reason;
        this.detail = detail;
    }

    static FetchFailed notHeld() {
        return new FetchFailed("not_held", "no reachable node has the complete blob");
    }

    String reason() {
        return reason;
    }

    String detail() {
        return detail;
    }
}
