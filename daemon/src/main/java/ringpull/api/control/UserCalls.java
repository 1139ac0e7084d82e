package ringpull.api.control;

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
import io.grpc.Status;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import ringpull.v1.ControlGrpc;

/**
 * Lists the calls and fields that ordinary users may use, and refuses all others. So an addition to the protocol is for administrators
 * until it is listed here.
 */
final class UserCalls extends HandlerRegistry {
    /** Why a connection without a {@link User} is refused. */
    static final Attributes.Key<Status> REFUSAL = Attributes.Key.create("refusal");

    static final List<MethodDescriptor<?, ?>> METHODS = List.of(
            ControlGrpc.getStatusMethod(),
            ControlGrpc.getHoldersMethod(),
            ControlGrpc.getResolveMethod(),
            ControlGrpc.getFetchMethod(),
            ControlGrpc.getReadMethod(),
            ControlGrpc.getLendMethod(),
            ControlGrpc.getReadRangeMethod(),
            ControlGrpc.getSpaceMethod(),
            ControlGrpc.getUnpinMethod(),
            ControlGrpc.getRenewUrlMethod());

    /** A request with any other field is refused. A reply loses its other fields. */
    static final Set<String> FIELDS = ListedFields.parse("""
        StatusReply version ready_since_ms ports last_client_request_age_ms hasher problems
        StatusReply store_used_bytes store_reserved_bytes store_quota_bytes store_directory blobs_complete blobs_partial
        StatusReply members_alive members_suspect members_dead unpacker
        StatusReply.Unpacker unpacked declined
        StatusReply.Port name address
        HoldersRequest reference platform
        HoldersReply image root note blobs nodes_total nodes_complete lacking
        HoldersReply.Lacking member state missing_blobs missing_bytes
        HoldersReply.Blob digest size_bytes role platform note holders holders_total file
        HoldersReply.Holder member id rack zone size_bytes present_bytes complete self
        ResolveRequest name platform url digest renews include exclude hub_token tenant_docker_config copy
        ResolveRequest wants_url_version bearer private_url is_small lacks_checksum_file has_credential_helper will_read
        Contents id name version note files repository manifests available_bytes url_version
        Contents.UrlVersion size_bytes validator
        Contents.ManifestsEntry key value
        Contents.File path digest size_bytes reason note
        FetchRequest id blob may_bypass_store more_digests objects
        ResolveRequest listed_version
        ImagePullEvent object
        ImagePullEvent.StoredObject index blob private_file version
        FetchRequest.Blob repository digest
        ReadRequest digest
        LendRequest digest wants_ladder
        LendReply file ticket ladder_pages
        ReadRangeRequest digest offset length
        ReadRangeReply data
        SpaceRequest needed_bytes
        SpaceReply available_bytes
        UnpinRequest digest closing more_digests
        RenewUrlRequest id url bearer private_url
        ImagePullEvent blob result queued unstored data expired private_file contents file
        ImagePullEvent.Blob digest size_bytes received_bytes role platform state source note reason
        ImagePullEvent.Blob peer_bytes origin_bytes reused_bytes
        ImagePullEvent.Result image root failed note
        ImagePullEvent.Queued ahead reader
        ImagePullEvent.Unstored digest size_bytes
        """);

    /** Replies up to this size are not counted. */
    private static final int SMALL_REPLY_BYTES = 16 << 10;

    private static final Status FOR_ADMINISTRATORS = Status.PERMISSION_DENIED.withDescription(
            "this is for administrators: run it with sudo. Ordinary users can run only pull, status and holders");

    @Override
    @SuppressWarnings("unchecked") // all requests and replies are protobuf messages
    public ServerMethodDefinition<?, ?> lookupMethod(String name, @Nullable String authority) {
        for (MethodDescriptor<?, ?> method : METHODS) {
            if (method.getFullMethodName().equals(name)) {
                return ServerMethodDefinition.create((MethodDescriptor<Message, Message>) method, UserCalls::start);
            }
        }
        return ServerMethodDefinition.create(
                ControlGrpc.getStatusMethod().toBuilder()
                        .setFullMethodName(name)
                        .build(),
                (call, _) -> refuse(call, FOR_ADMINISTRATORS));
    }

    private static <Q> ServerCall.Listener<Q> refuse(ServerCall<Q, ?> call, Status why) {
        call.close(why, new Metadata());
        return new ServerCall.Listener<>() {};
    }

    @SuppressWarnings("unchecked")
    private static ServerCall.Listener<Message> start(ServerCall<Message, Message> call, Metadata headers) {
        User user = call.getAttributes().get(User.OF_CONNECTION);
        if (user == null) {
            return refuse(call, Objects.requireNonNull(call.getAttributes().get(REFUSAL)));
        }
        if (!user.beginCall()) {
            return refuse(
                    call,
                    Status.RESOURCE_EXHAUSTED.withDescription("too many calls are open (at most " + User.CALLS_MAX
                            + " for each user): try again when some have ended"));
        }
        ServerCallHandler<Message, Message> handler = (ServerCallHandler<Message, Message>) Objects.requireNonNull(
                        user.service.getMethod(call.getMethodDescriptor().getFullMethodName()))
                .getServerCallHandler();
        Replies replies = new Replies(call, user);
        return new Requests(handler.startCall(replies, headers), replies);
    }

    /** Returns the message without the fields that are not listed. */
    static Message openPart(Message message) {
        return ListedFields.part(message, FIELDS);
    }

    private static final class Requests extends SimpleForwardingServerCallListener<Message> {
        private final Replies call;
        private Optional<Status> refusal = Optional.empty();

        Requests(ServerCall.Listener<Message> service, Replies call) {
            super(service);
            this.call = call;
        }

        @Override
        public void onMessage(Message request) {
            if (openPart(request).equals(request)) {
                super.onMessage(request);
            } else {
                refusal = Optional.of(FOR_ADMINISTRATORS.withDescription(
                        "the request has an option that is for administrators, or that this daemon does not know"));
            }
        }

        @Override
        public void onHalfClose() {
            refusal.ifPresentOrElse(why -> call.close(why, new Metadata()), super::onHalfClose);
        }

        @Override
        public void onCancel() {
            call.release();
            super.onCancel();
        }

        @Override
        public void onComplete() {
            call.release();
            super.onComplete();
        }
    }

    private static final class Replies extends SimpleForwardingServerCall<Message, Message> {
        private final User user;

        /** This and the next are guarded by the monitor. */
        private long largestBytes;

        private boolean isReleased;

        Replies(ServerCall<Message, Message> call, User user) {
            super(call);
            this.user = user;
        }

        @Override
        public void sendMessage(Message reply) {
            Message open = openPart(reply);
            count(open.getSerializedSize());
            super.sendMessage(open);
        }

        private synchronized void count(int bytes) {
            if (isReleased || bytes <= Math.max(SMALL_REPLY_BYTES, largestBytes)) {
                return;
            }
            boolean fits = user.addReply(bytes - largestBytes, bytes);
            largestBytes = bytes;
            if (!fits) {
                throw Status.RESOURCE_EXHAUSTED
                        .withDescription(
                                "other commands have not read their replies: resume or end yours, and try again")
                        .asRuntimeException();
            }
        }

        synchronized void release() {
            isReleased = true;
            user.endCall(largestBytes);
        }
    }
}
