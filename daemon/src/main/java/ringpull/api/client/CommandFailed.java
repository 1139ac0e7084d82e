package ringpull.api.client;

import java.io.IOException;
import ringpull.core.blob.Reason;

/** A failure that ends a command with a message on standard error and an exit code of its own. */
public final class CommandFailed extends IOException {
    private final int exitCode;
    private final String reason;

    public CommandFailed(int exitCode, String message) {
        this(exitCode, "", message);
    }

    /** @param reason the daemon's label of a {@link Reason}; may be empty */
    public CommandFailed(int exitCode, String reason, String message) {
        super(message);
        this.exitCode = exitCode;
        this.reason = reason;
    }

    /** Whether the daemon has reported this reason. */
    public boolean is(Reason wanted) {
        return reason.equals(wanted.toString());
    }

    /** The same failure, with more text at the end of its message. */
    public CommandFailed with(String advice) {
        return new CommandFailed(exitCode, reason, getMessage() + advice);
    }

    public int exitCode() {
        return exitCode;
    }
}
