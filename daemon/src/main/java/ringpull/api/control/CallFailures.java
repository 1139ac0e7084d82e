package ringpull.api.control;

import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.catalog.image.PullFailed;
import ringpull.core.blob.Reason;
import ringpull.store.StoreFull;

/** Converts the failure of a call on the control socket to a gRPC status, with its {@link Reason} as a trailer. */
public final class CallFailures {
    private static final Logger log = LoggerFactory.getLogger(CallFailures.class);
    /** Limit for an error message, so that it fits into the call's trailers. */
    private static final int DESCRIPTION_CHARS_MAX = 2000;

    private static final Metadata.Key<String> REASON =
            Metadata.Key.of(Reason.TRAILER, Metadata.ASCII_STRING_MARSHALLER);

    private CallFailures() {}

    public static StatusRuntimeException of(Exception failure) {
        Status status = switch (failure) {
            case PullFailed e -> status(e).withDescription(e.getMessage());
            case StoreFull e -> Status.RESOURCE_EXHAUSTED.withDescription(e.getMessage());
            case StatusRuntimeException e -> e.getStatus();

            case InterruptedException e -> Status.ABORTED.withDescription("the daemon is stopping");
            case Exception e -> {
                log.error("a call from the command line failed unexpectedly", e);
                yield Status.INTERNAL.withDescription("an internal error in the daemon, see its log: " + e);
            }
        };
        String description = String.valueOf(status.getDescription());
        if (description.length() > DESCRIPTION_CHARS_MAX) {
            status = status.withDescription(description.substring(0, DESCRIPTION_CHARS_MAX) + "…");
        }
        Metadata trailers = new Metadata();
        reason(failure).ifPresent(reason -> trailers.put(REASON, reason.toString()));
        return status.asRuntimeException(trailers);
    }

    /** Commands of all releases derive their exit code from this. */
    private static Status status(PullFailed failure) {
        return switch (failure.reason()) {
            case UNSIGNED -> Status.PERMISSION_DENIED;
            case NAME_INVALID -> Status.INVALID_ARGUMENT;
            default -> failure.notFound() ? Status.NOT_FOUND : Status.FAILED_PRECONDITION;
        };
    }

    private static Optional<Reason> reason(Exception failure) {
        return switch (failure) {
            case PullFailed e -> Optional.of(e.reason());
            case StoreFull _ -> Optional.of(Reason.STORE_FULL);
            case InterruptedException _ -> Optional.of(Reason.STOPPED);
            default -> Optional.empty();
        };
    }
}
