package ringpull.fetch;

import org.jspecify.annotations.Nullable;
import ringpull.core.blob.Reason;

/** Thrown when a download fails. */
public final class FetchFailed extends Exception {

    private final Reason reason;
    private final String detail;

    public FetchFailed(Reason reason, String detail) {
        this(reason, detail, null);
    }

    public FetchFailed(Reason reason, String detail, @Nullable Throwable cause) {
        super(reason + ": " + detail, cause, false, false);
        this.reason = reason;
        this.detail = detail;
    }

    public static FetchFailed notHeld() {
        return new FetchFailed(Reason.NOT_HELD, "no reachable node has the complete blob");
    }

    public Reason reason() {
        return reason;
    }

    public String detail() {
        return detail;
    }
}
