package ringpull.api.control;

import io.grpc.Attributes;
import io.grpc.Context;
import io.grpc.Contexts;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.ServerTransportFilter;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import ringpull.catalog.name.CommandPins;
import ringpull.catalog.resolve.Permit;
import ringpull.core.blob.Digest;
import ringpull.store.BlobStore;
import ringpull.store.PinOwner;

/**
 * Gives each connection an owner of pins. A command uses one connection, and the kernel closes it however the command ends, so its
 * pins last exactly as long as it runs.
 */
public final class ConnectionPins extends ServerTransportFilter implements ServerInterceptor {
    private static final Attributes.Key<PinOwner> OF_CONNECTION = Attributes.Key.create("pins");

    private static final Attributes.Key<Granted> GRANTED_OF_CONNECTION = Attributes.Key.create("granted");
    private static final Context.Key<Granted> GRANTED_OF_CALL = Context.key("granted");

    private static final Context.Key<User> USER_OF_CALL = Context.key("user");

    private final BlobStore store;

    ConnectionPins(BlobStore store) {
        this.store = store;
    }

    /** The owner for the call that this thread has just received. */
    static PinOwner current() {
        return Objects.requireNonNull(CommandPins.OF_CALL.get());
    }

    /** What the names that this connection has resolved consist of. */
    static Granted granted() {
        return Objects.requireNonNull(GRANTED_OF_CALL.get());
    }

    /** See {@link Granted#permit}. */
    public static Permit permit(Set<Digest> digests) {
        return granted().permit(digests);
    }

    /** Empty if the caller is an administrator. */
    static Optional<User> user() {
        return Optional.ofNullable(USER_OF_CALL.get());
    }

    @Override
    public Attributes transportReady(Attributes attributes) {
        User user = attributes.get(User.OF_CONNECTION);
        Granted granted = new Granted();
        if (user != null) {
            user.connected(granted);
        }
        return attributes.toBuilder()
                .set(OF_CONNECTION, user == null ? store.pinOwner() : user.store.pinOwner())
                .set(GRANTED_OF_CONNECTION, granted)
                .build();
    }

    /** @param attributes null if the connection closed before it was ready */
    @Override
    public void transportTerminated(@Nullable Attributes attributes) {
        PinOwner owner = attributes == null ? null : attributes.get(OF_CONNECTION);
        Granted granted = attributes == null ? null : attributes.get(GRANTED_OF_CONNECTION);
        User user = attributes == null ? null : attributes.get(User.OF_CONNECTION);
        if (user != null && granted != null) {
            user.disconnected(granted);
        }
        if (owner != null && granted != null) {
            // Not on the event loop: closing waits for an eviction that is in progress.
            Thread.startVirtualThread(() -> {
                owner.close();
                granted.close();
            });
        }
    }

    @Override
    public <Q, A> ServerCall.Listener<Q> interceptCall(
            ServerCall<Q, A> call, Metadata headers, ServerCallHandler<Q, A> next) {
        Context context = Context.current()
                .withValue(USER_OF_CALL, call.getAttributes().get(User.OF_CONNECTION))
                .withValue(CommandPins.OF_CALL, call.getAttributes().get(OF_CONNECTION))
                .withValue(GRANTED_OF_CALL, call.getAttributes().get(GRANTED_OF_CONNECTION));
        return Contexts.interceptCall(context, call, headers, next);
    }
}
