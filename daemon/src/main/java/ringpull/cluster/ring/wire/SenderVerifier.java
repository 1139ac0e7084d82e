package ringpull.cluster.ring.wire;

import io.grpc.Attributes;
import io.grpc.ClientCall;
import io.grpc.Context;
import io.grpc.Contexts;
import io.grpc.Grpc;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.ServerTransportFilter;
import io.grpc.netty.NettyServerBuilder;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSession;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.cluster.ring.GossipMessage;
import ringpull.cluster.ring.MemberId;
import ringpull.core.tls.PeerIdentity;

/**
 * Prevents impersonation in a ring with certificates: the sender of a message must be the member named by the
 * connection's certificate. Thread-safe.
 */
final class SenderVerifier {
    /** Maximum number of distinct impostors logged. Further ones are only counted. */
    private static final int LOGGED_MAX = 256;

    private static final Logger log = LoggerFactory.getLogger(SenderVerifier.class);
    private static final Attributes.Key<PeerIdentity> PEER = Attributes.Key.create("ringpull.peer");
    private static final Context.Key<Optional<PeerIdentity>> CALLER = Context.keyWithDefault("peer", Optional.empty());

    private final boolean certified;
    private final AtomicLong refused = new AtomicLong();
    private final Set<String> logged = ConcurrentHashMap.newKeySet();

    /** @param certified whether connections carry certificates; if not, the stated sender is trusted */
    SenderVerifier(boolean certified) {
        this.certified = certified;
    }

    /** Thrown if a message's sender is not the member at the other end of the connection. */
    static final class Impostor extends Exception {
        private static final long serialVersionUID = 1;

        private Impostor(String message) {
            super(message);
        }
    }

    /** Installs the hooks that make the caller's identity available to {@link #check(GossipMessage)}. */
    void install(NettyServerBuilder server) {
        server.addTransportFilter(new ServerTransportFilter() {
            @Override
            public Attributes transportReady(Attributes connection) {
                return identity(connection)
                        .map(peer -> connection.toBuilder().set(PEER, peer).build())
                        .orElse(connection);
            }
        });
        server.intercept(new ServerInterceptor() {
            @Override
            public <Q, A> ServerCall.Listener<Q> interceptCall(
                    ServerCall<Q, A> call, Metadata headers, ServerCallHandler<Q, A> next) {
                Optional<PeerIdentity> peer =
                        Optional.ofNullable(call.getAttributes().get(PEER));
                return Contexts.interceptCall(Context.current().withValue(CALLER, peer), call, headers, next);
            }
        });
    }

    /** Returns the caller's identity, or empty if it has no certificate. Call it on the request's gRPC thread. */
    Optional<PeerIdentity> caller() {
        return currentCaller();
    }

    static Optional<PeerIdentity> currentCaller() {
        return CALLER.get();
    }

    /** Verifies the sender of a request. Call it on the request's gRPC thread. */
    void check(GossipMessage question) throws Impostor {
        check(CALLER.get(), question);
    }

    /** Whether the caller of the current gRPC request may act as this member. */
    static boolean isCaller(MemberId member) {
        return CALLER.get().map(peer -> peer.memberId().equals(member.hex())).orElse(true);
    }

    /** Whether this member answered the call. Always true in a ring without certificates. */
    boolean isOf(ClientCall<?, ?> call, MemberId member) {
        return !certified
                || identity(call.getAttributes())
                        .filter(peer -> peer.memberId().equals(member.hex()))
                        .isPresent();
    }

    /** Verifies the sender of the response to a call. */
    void check(ClientCall<?, ?> call, GossipMessage answer) throws Impostor {
        check(identity(call.getAttributes()), answer);
    }

    private void check(Optional<PeerIdentity> peer, GossipMessage message) throws Impostor {
        if (!certified) {
            return;
        }
        MemberId sender = message.sender().member().id();
        if (peer.isPresent() && peer.get().memberId().equals(sender.hex())) {
            return;
        }
        refused.incrementAndGet();
        String who = peer.map(PeerIdentity::text).orElse("a connection without a certificate");
        if (logged.size() < LOGGED_MAX && logged.add(who)) {
            log.warn("refused a message from {}, which claims to be member {}", who, sender.hex());
        }
        throw new Impostor("the sender is member " + sender + ", but the connection has another member's certificate");
    }

    private static Optional<PeerIdentity> identity(@Nullable Attributes connection) {
        SSLSession session = connection == null ? null : connection.get(Grpc.TRANSPORT_ATTR_SSL_SESSION);
        if (session == null) {
            return Optional.empty();
        }
        try {
            return Optional.of(PeerIdentity.of(session));
        } catch (SSLPeerUnverifiedException e) {
            return Optional.empty();
        }
    }

    /** Returns the number of messages rejected because of their sender. */
    long refused() {
        return refused.get();
    }
}
