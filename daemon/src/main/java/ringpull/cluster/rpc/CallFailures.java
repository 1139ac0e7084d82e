package ringpull.cluster.rpc;

import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.Status.Code;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.blob.ContentFailure;
import ringpull.core.blob.Reason;
import ringpull.core.files.FileProblem;
import ringpull.core.text.SafeText;
import ringpull.store.StoreFull;

/**
 * Converts the failure of a call to a gRPC status. The groups of services differ in a few codes, which must stay as they are, because
 * released peers and commands act on them. A new service uses {@link #ADMIN} if a command is waiting for it, and otherwise {@link #PEER}.
 */
public enum CallFailures {
    /** Pulls and queries on the control socket. These validate their arguments themselves, and send the {@link Reason} as a trailer. */
    CONTROL,
    /** The other commands, on this node or from another member. */
    ADMIN,
    /** Requests that another member makes for itself. */
    PEER,
    UNPACK,
    MOUNT_PINS;

    private static final Logger log = LoggerFactory.getLogger(CallFailures.class);

    /** A message must fit into the call's trailers. */
    private static final int DESCRIPTION_CHARS_MAX = 2000;

    private static final Metadata.Key<String> REASON =
            Metadata.Key.of(Reason.TRAILER, Metadata.ASCII_STRING_MARSHALLER);

    /** Ends a call with the result of the work, or with its failure. */
    public <T> void answer(StreamObserver<T> caller, Callable<T> work) {
        try {
            caller.onNext(work.call());
            caller.onCompleted();
        } catch (InterruptedException e) {
            caller.onError(of(e));
            Thread.currentThread().interrupt();
        } catch (Exception e) {
            caller.onError(of(e));
        }
    }

    public StatusRuntimeException of(Exception failure) {
        Status status = status(failure);
        String description = SafeText.shorten(String.valueOf(status.getDescription()), DESCRIPTION_CHARS_MAX, "…");
        Metadata trailers = new Metadata();
        if (this == CONTROL) {
            reason(failure).ifPresent(reason -> trailers.put(REASON, reason.toString()));
        } else if (failure instanceof StatusRuntimeException e && e.getTrailers() != null) {
            trailers.merge(e.getTrailers());
        }
        return status.withDescription(description).asRuntimeException(trailers);
    }

    private Status status(Exception failure) {
        if (failure instanceof StatusRuntimeException e) {
            return e.getStatus();
        }
        Code code = code(failure);
        if (code == Code.INTERNAL) {
            log.error("a call failed unexpectedly", failure);
            // The exception may name private content.
            return Status.INTERNAL.withDescription(
                    "an internal error in the daemon, see its log" + (this == PEER ? "" : ": " + failure));
        }
        return code.toStatus().withDescription(description(failure));
    }

    private Code code(Exception failure) {
        return switch (failure) {
            case ContentFailure e -> this == UNPACK ? Code.FAILED_PRECONDITION : codeOfContent(e);
            case StoreFull _ -> this == MOUNT_PINS ? Code.FAILED_PRECONDITION : Code.RESOURCE_EXHAUSTED;
            case IOException _, UncheckedIOException _ -> this == CONTROL ? Code.INTERNAL : Code.FAILED_PRECONDITION;
            case IllegalArgumentException _ ->
                switch (this) {
                    case CONTROL -> Code.INTERNAL;
                    case UNPACK -> Code.FAILED_PRECONDITION;
                    default -> Code.INVALID_ARGUMENT;
                };
            case InterruptedException _ ->
                switch (this) {
                    case PEER -> Code.UNAVAILABLE;
                    case UNPACK -> Code.CANCELLED;
                    default -> Code.ABORTED;
                };
            default -> Code.INTERNAL;
        };
    }

    /** Commands of all releases derive their exit code from this. */
    private static Code codeOfContent(ContentFailure failure) {
        return switch (failure.reason()) {
            case UNSIGNED -> Code.PERMISSION_DENIED;
            case NAME_INVALID -> Code.INVALID_ARGUMENT;
            default -> failure.notFound() ? Code.NOT_FOUND : Code.FAILED_PRECONDITION;
        };
    }

    private String description(Exception failure) {
        return switch (failure) {
            case InterruptedException _ -> "the daemon is stopping";
            case IOException _, UncheckedIOException _
            when this == ADMIN ->
                "the store cannot be read or written (" + FileProblem.describe(failure)
                        + "): check the disk of [node] state";
            default -> (this == MOUNT_PINS ? "cannot change the pin of the mount: " : "") + failure.getMessage();
        };
    }

    private static Optional<Reason> reason(Exception failure) {
        return switch (failure) {
            case ContentFailure e -> Optional.of(e.reason());
            case StoreFull _ -> Optional.of(Reason.STORE_FULL);
            case InterruptedException _ -> Optional.of(Reason.STOPPED);
            default -> Optional.empty();
        };
    }
}
