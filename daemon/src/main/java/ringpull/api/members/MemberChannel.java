package ringpull.api.members;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.Deadline;
import io.grpc.MethodDescriptor;
import ringpull.cluster.ring.Member;

/** The channel that {@link OtherMembers} gives to a command. It limits the time of each call, and the size of its reply. */
final class MemberChannel extends Channel {
    private static final int REPLY_BYTES_MAX = 8 << 20;

    private final Member member;
    private final Channel connection;
    private final Deadline end;

    MemberChannel(Member member, Channel connection, Deadline end) {
        this.member = member;
        this.connection = connection;
        this.end = end;
    }

    /** Returns the member at the other end of a channel from {@link OtherMembers}. */
    static Member memberOf(Channel channel) {
        return ((MemberChannel) channel).member;
    }

    @Override
    public <Q, R> ClientCall<Q, R> newCall(MethodDescriptor<Q, R> method, CallOptions options) {
        Deadline own = options.getDeadline();
        return connection.newCall(
                method,
                options.withDeadline(own == null ? end : end.minimum(own)).withMaxInboundMessageSize(REPLY_BYTES_MAX));
    }

    @Override
    public String authority() {
        return connection.authority();
    }
}
