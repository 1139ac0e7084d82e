package ringpull.api.pod;

import com.google.protobuf.Message;
import io.grpc.Attributes;
import io.grpc.ForwardingServerCall.SimpleForwardingServerCall;
import io.grpc.ForwardingServerCallListener.SimpleForwardingServerCallListener;
import io.grpc.HandlerRegistry;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerMethodDefinition;
import io.grpc.ServerServiceDefinition;
import io.grpc.Status;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import ringpull.api.control.ListedFields;
import ringpull.cluster.rpc.CallFailures;
import ringpull.v1.AdminGrpc;
import ringpull.v1.ControlGrpc;
import ringpull.v1.PublishingGrpc;

/**
 * Lists the calls and fields that a Pod may use, and refuses all others. So an addition to the protocol is closed to Pods until it is
 * listed here. The services behind it are those of the control socket.
 */
final class PodCalls extends HandlerRegistry {
    static final Attributes.Key<PodCommand> COMMAND = Attributes.Key.create("pod");

    private static final List<Rule<?, ?>> RULES = List.of(
            Rule.of(ControlGrpc.getMembersMethod(), (_, request) -> request),
            Rule.of(ControlGrpc.getUnpinMethod(), (_, request) -> request),
            Rule.of(PublishingGrpc.getPrepareMethod(), PodCommand::prepare),
            Rule.of(PublishingGrpc.getPublishMethod(), PodCommand::publish),
            new Rule<>(ControlGrpc.getResolveMethod(), PodCommand::resolve, (command, request, event) -> {
                if (event.hasContents()) {
                    command.resolved(request, event.getContents());
                }
                return PodReplies.event(event);
            }),
            new Rule<>(ControlGrpc.getFetchMethod(), PodCommand::fetch, (_, _, event) -> PodReplies.event(event)),
            new Rule<>(
                    AdminGrpc.getListMethod(),
                    PodCommand::list,
                    (command, request, reply) ->
                            Optional.of(PodReplies.list(command.namespace.rights(), request, reply))),
            new Rule<>(
                    PublishingGrpc.getVersionsMethod(),
                    PodCommand::versions,
                    (command, _, reply) -> Optional.of(PodReplies.versions(command.namespace.rights(), reply))),
            new Rule<>(
                    AdminGrpc.getRemoveMethod(),
                    PodCommand::remove,
                    (_, request, reply) -> Optional.of(PodReplies.remove(request, reply))));

    /** A request with any other field is refused. A reply loses its other fields. */
    static final Set<String> FIELDS = ListedFields.parse("""
        UnpinRequest closing
        PublishRequest name base size_bytes root keep copies samples
        PublishRequest.Sample size_bytes middle
        PublishReply base delta_bytes moved_bytes notes unconfirmed holders shortage
        PublishReply.DeltaBytesEntry key value
        ResolveRequest name
        Contents id name version note repository manifests
        Contents.ManifestsEntry key value
        FetchRequest id
        ImagePullEvent blob result queued contents
        ImagePullEvent.Blob digest size_bytes role state note reason
        ImagePullEvent.Result image root failed note
        ListRequest name everywhere
        ListReply entries total missed selected
        ListEntry name kind version size_bytes present_bytes blobs nodes complete holders lacking
        ListEntry pinned_by pins pinned_nodes unpinned
        ListEntry.Pins owner nodes
        MissedNode node reason detail
        VersionsRequest names prefix
        VersionsReply versions notes
        VersionsReply.Version name version current published_ms publisher pod copies wanted_copies
        RemoveRequest names everywhere dry_run
        RemoveReply dry_run nodes missed unknown left
        NodeRemoval node names freed_bytes refusals
        """);

    private final List<ServerServiceDefinition> services;

    private interface Check<Q> {
        Q apply(PodCommand command, Q request) throws IOException, InterruptedException;
    }

    private interface Filter<Q, R> {
        /** Returns empty to leave the reply out. The request is as the Pod has sent it. */
        Optional<R> apply(PodCommand command, Q request, R reply);
    }

    private record Rule<Q extends Message, R extends Message>(
            MethodDescriptor<Q, R> method, Check<Q> check, Filter<Q, R> filter) {
        static <Q extends Message, R extends Message> Rule<Q, R> of(MethodDescriptor<Q, R> method, Check<Q> check) {
            return new Rule<>(method, check, (_, _, reply) -> Optional.of(reply));
        }
    }

    PodCalls(List<ServerServiceDefinition> services) {
        this.services = services;
    }

    @Override
    public ServerMethodDefinition<?, ?> lookupMethod(String name, @Nullable String authority) {
        for (Rule<?, ?> rule : RULES) {
            if (rule.method.getFullMethodName().equals(name)) {
                return guard(rule);
            }
        }
        return ServerMethodDefinition.create(
                ControlGrpc.getStatusMethod().toBuilder()
                        .setFullMethodName(name)
                        .build(),
                (call, _) -> refuse(
                        call,
                        Status.PERMISSION_DENIED.withDescription("a Pod can run only add --name, tag, ls and rm, and"
                                + " only with the command of the daemon's release")));
    }

    private static <Q> ServerCall.Listener<Q> refuse(ServerCall<Q, ?> call, Status why) {
        call.close(why, new Metadata());
        return new ServerCall.Listener<>() {};
    }

    @SuppressWarnings("unchecked") // the service's method has the same name, and so the same types
    private <Q extends Message, R extends Message> ServerMethodDefinition<Q, R> guard(Rule<Q, R> rule) {
        ServerCallHandler<Q, R> service = (ServerCallHandler<Q, R>) services.stream()
                .map(one -> one.getMethod(rule.method.getFullMethodName()))
                .filter(Objects::nonNull)
                .findAny()
                .orElseThrow()
                .getServerCallHandler();
        return ServerMethodDefinition.create(rule.method, (call, headers) -> {
            PodCommand command = Objects.requireNonNull(call.getAttributes().get(COMMAND));
            if (!command.namespace.calls.tryAcquire()) {
                return refuse(
                        call,
                        Status.RESOURCE_EXHAUSTED.withDescription(Namespace.CALLS_MAX
                                + " commands of this namespace are running on this node: try again when some"
                                + " have ended"));
            }
            Replies<Q, R> replies = new Replies<>(call, rule, command);
            return new Requests<>(service.startCall(replies, headers), call, replies);
        });
    }

    /** Holds the request back until it has passed the checks. gRPC runs its methods one at a time. */
    private static final class Requests<Q extends Message, R extends Message>
            extends SimpleForwardingServerCallListener<Q> {
        private final ServerCall<Q, R> call;
        private final Replies<Q, R> replies;

        Requests(ServerCall.Listener<Q> service, ServerCall<Q, R> call, Replies<Q, R> replies) {
            super(service);
            this.call = call;
            this.replies = replies;
        }

        @Override
        public void onMessage(Q request) {
            replies.request = request;
        }

        @Override
        public void onHalfClose() {
            Q request = replies.request;
            Q checked;
            try {
                if (request == null || !ListedFields.part(request, FIELDS).equals(request)) {
                    throw Rights.denied(
                            "this command or option is closed to Pods, or is of a later release than the daemon. A Pod"
                                    + " can run only add --name, tag, ls and rm, without --pin, --force, --on or"
                                    + " --mounts");
                }
                checked = replies.rule.check.apply(replies.command, request);
            } catch (IOException | InterruptedException | RuntimeException e) {
                call.close(CallFailures.ADMIN.of(e).getStatus(), new Metadata());
                return;
            }
            super.onMessage(checked);
            super.onHalfClose();
        }

        @Override
        public void onCancel() {
            replies.release();
            super.onCancel();
        }

        @Override
        public void onComplete() {
            replies.release();
            super.onComplete();
        }
    }

    private static final class Replies<Q extends Message, R extends Message> extends SimpleForwardingServerCall<Q, R> {
        final Rule<Q, R> rule;
        final PodCommand command;
        volatile @Nullable Q request;

        Replies(ServerCall<Q, R> call, Rule<Q, R> rule, PodCommand command) {
            super(call);
            this.rule = rule;
            this.command = command;
        }

        @Override
        @SuppressWarnings("unchecked") // a part of a message has its type
        public void sendMessage(R reply) {
            rule.filter
                    .apply(command, Objects.requireNonNull(request), reply)
                    .ifPresent(shown -> super.sendMessage((R) ListedFields.part(shown, FIELDS)));
        }

        @Override
        public void close(Status status, Metadata trailers) {
            boolean isFull = status.getCode() == Status.Code.RESOURCE_EXHAUSTED;
            super.close(isFull ? status.withDescription(PodUploads.STORE_FULL) : status, trailers);
        }

        void release() {
            command.namespace.calls.release();
        }
    }
}
