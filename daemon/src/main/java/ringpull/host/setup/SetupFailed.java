package ringpull.host.setup;

/** The setup failed, and the message says what to do. No existing configuration is lost. */
public final class SetupFailed extends Exception {
    private static final long serialVersionUID = 1;

    SetupFailed(String message) {
        super(message);
    }

    SetupFailed(String message, Throwable cause) {
        super(message, cause);
    }
}
