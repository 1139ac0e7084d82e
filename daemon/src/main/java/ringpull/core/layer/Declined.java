package ringpull.core.layer;

import java.io.IOException;

/** Ringpull does not unpack a layer, and leaves it to the container runtime. */
public final class Declined extends IOException {
    private static final long serialVersionUID = 1;

    private final Kind kind;

    public enum Kind {
        /** The layer may be valid, but uses something that Ringpull does not handle. */
        UNSUPPORTED,
        /** The archive or its compression is damaged, so that containerd refuses it too. */
        MALFORMED,
        /** The bytes do not match the diffID. */
        MISMATCH,
        /** The layer has too many entries or bytes, or too long a name. */
        LIMIT,
        /** The file system would become too full. */
        NO_SPACE,
        /** A system call or the extractor's process has failed. */
        FAILED
    }

    public Declined(Kind kind, String message) {
        super(message);
        this.kind = kind;
    }

    /** Returns the failure itself if it is a decline, or else a decline of this kind. */
    public static Declined of(Kind kind, Throwable failure) {
        if (failure instanceof Declined declined) {
            return declined;
        }
        boolean isExpected = failure instanceof IOException && failure.getMessage() != null;
        Declined declined = new Declined(kind, isExpected ? String.valueOf(failure.getMessage()) : failure.toString());
        declined.initCause(failure);
        return declined;
    }

    public Kind kind() {
        return kind;
    }
}
