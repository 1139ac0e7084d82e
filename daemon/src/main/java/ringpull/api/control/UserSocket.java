package ringpull.api.control;

import io.grpc.Attributes;
import io.grpc.Status;
import io.grpc.netty.GrpcHttp2ConnectionHandler;
import io.grpc.netty.InternalProtocolNegotiationEvent;
import io.grpc.netty.InternalProtocolNegotiator;
import io.grpc.netty.InternalProtocolNegotiators;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollDomainSocketChannel;
import io.netty.channel.unix.PeerCredentials;
import io.netty.util.AsciiString;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import ringpull.core.config.Config;
import ringpull.core.limits.Caches;
import ringpull.core.limits.ClientShare;
import ringpull.core.limits.Periodic;
import ringpull.core.metrics.PublicProblem;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.host.os.UnixGroups;

/**
 * The socket for ordinary users, beside the control socket. Everybody can connect to it, because the daemon cannot give a file to a
 * group that it is not in. The kernel reports each client's user and groups, and {@link UserCalls} limits what it can do.
 */
public final class UserSocket implements AutoCloseable {
    private static final int CONNECTIONS_MAX = 4 * User.CONNECTIONS_MAX;
    private static final int USERS_MAX = 4_096;

    /** Enough for a URL of 8,000 characters as both name and address. */
    private static final int REQUEST_BYTES_MAX = 24 << 10;

    /** Refused connections stay open for a moment, so that their commands can print the reason. */
    private static final int REFUSED_MAX = 64;

    private static final long REFUSED_SECONDS = 20;

    /** A directory service may be down at boot, or get the group later. */
    private static final Duration LOOKUP_PERIOD = Duration.ofSeconds(30);

    /** The fractions of the daemon's memory and downloads for all users, and of those for one. */
    private static final double ALL_USERS = 2 / 3.0;

    private static final double ONE_USER = 3 / 4.0;

    private final Config.Users config;
    private final ControlServer.Sources sources;
    private final Supplier<List<PublicProblem>> publicProblems;
    private final ClientShare share = ClientShare.ALL.share(ALL_USERS);
    private final Semaphore connections = new Semaphore(CONNECTIONS_MAX);
    private final User.Usage usage = User.Usage.ofAll();
    private final Semaphore refused = new Semaphore(REFUSED_MAX);
    private final Map<Integer, User> users = Caches.map(USERS_MAX);
    private final Periodic lookups = Periodic.platform("user-groups");
    private volatile Set<Integer> groups = Set.of();
    private volatile List<Problem> problems = List.of();
    private @Nullable ControlServer server;

    private UserSocket(
            Config.Users config, ControlServer.Sources sources, Supplier<List<PublicProblem>> publicProblems) {
        this.config = config;
        this.sources = sources;
        this.publicProblems = publicProblems;
    }

    /**
     * Listens if the configuration names a group. A failure is reported as a problem, and the daemon runs without this socket.
     *
     * @param controlSocket already bound by this daemon, so no other daemon uses the socket next to it
     */
    public static UserSocket start(
            Path controlSocket,
            Config.Users config,
            ControlServer.Sources sources,
            Supplier<List<PublicProblem>> problems) {
        UserSocket socket = new UserSocket(config, sources, problems);
        try {
            socket.listen(Config.Users.socket(controlSocket));
        } catch (IOException e) {
            socket.problems = List.of(new Problem(
                    ProblemType.USER_SOCKET,
                    "ordinary users cannot use this node (" + e.getMessage() + "): correct that, and restart"));
        }
        return socket;
    }

    private void listen(Path path) throws IOException {
        if (config.groups().isEmpty()) {
            Files.deleteIfExists(path); // left by a daemon that was killed
            return;
        }
        if (!Epoll.isAvailable()) {
            throw new IOException("the epoll library cannot be loaded: " + Epoll.unavailabilityCause());
        }
        findGroups();
        server = ControlServer.listen(
                path,
                "rw-rw-rw-",
                sources,
                true,
                (builder, threads) -> builder.protocolNegotiator(new Admission(threads))
                        .maxInboundMessageSize(REQUEST_BYTES_MAX)
                        .fallbackHandlerRegistry(new UserCalls()));
        lookups.start(LOOKUP_PERIOD, this::findGroups);
    }

    private void findGroups() {
        Set<Integer> found = new HashSet<>();
        List<Problem> unknown = new ArrayList<>();
        for (String group : config.admitsEverybody() ? List.<String>of() : config.groups()) {
            UnixGroups.find(group)
                    .ifPresentOrElse(
                            found::add,
                            () -> unknown.add(new Problem(
                                    ProblemType.UNKNOWN_GROUP,
                                    group,
                                    "[users] groups names the unknown group " + group
                                            + ": create it, correct the name, or write its number")));
        }
        groups = found;
        problems = unknown;
    }

    public List<Problem> problems() {
        return problems;
    }

    /** Gives each connection its user or its refusal, before gRPC reads from it. Runs on the event loop. */
    private final class Admission implements InternalProtocolNegotiator.ProtocolNegotiator {
        private final InternalProtocolNegotiator.ProtocolNegotiator plain =
                InternalProtocolNegotiators.serverPlaintext();
        private final ExecutorService threads;

        Admission(ExecutorService threads) {
            this.threads = threads;
        }

        @Override
        public ChannelHandler newHandler(GrpcHttp2ConnectionHandler grpc) {
            return new InternalProtocolNegotiators.ProtocolNegotiationHandler(
                    plain.newHandler(grpc), grpc.getNegotiationLogger()) {
                @Override
                protected void protocolNegotiationEventTriggered(ChannelHandlerContext context) {
                    Attributes attributes = admit((EpollDomainSocketChannel) context.channel());
                    replaceProtocolNegotiationEvent(
                            InternalProtocolNegotiationEvent.withAttributes(getProtocolNegotiationEvent(), attributes));
                    fireProtocolNegotiationEvent(context);
                }
            };
        }

        private Attributes admit(EpollDomainSocketChannel channel) {
            int uid;
            try {
                PeerCredentials peer = channel.peerCredentials();
                uid = peer.uid();
                if (!config.admitsEverybody()
                        && !groups.contains(peer.gids()[0])
                        && Collections.disjoint(
                                groups, UnixGroups.ofPeer(channel.fd().intValue()))) {
                    return refuse(
                            channel,
                            Status.PERMISSION_DENIED.withDescription(
                                    "permission denied: you are in none of the groups that may use this node ("
                                            + String.join(", ", config.groups())
                                            + "). Ask an administrator to add you, and log in again"));
                }
            } catch (IOException e) {
                return refuse(channel, Status.PERMISSION_DENIED.withDescription(e.getMessage()));
            }
            User user = users.computeIfAbsent(uid, _ -> newUser());
            if (!hold(user.connections, channel) || !hold(connections, channel)) {
                return refuse(
                        channel,
                        Status.RESOURCE_EXHAUSTED.withDescription("too many commands are running (at most "
                                + User.CONNECTIONS_MAX + " for each user, and " + CONNECTIONS_MAX
                                + " for all): try again when some have ended"));
            }
            return Attributes.newBuilder().set(User.OF_CONNECTION, user).build();
        }

        private User newUser() {
            return new User(
                    usage,
                    new ControlService(sources, threads).bindService(),
                    share.share(ONE_USER),
                    sources.store()
                            .userShare(() ->
                                    config.share().of(sources.store().usage().cacheBytes())),
                    publicProblems);
        }

        private Attributes refuse(EpollDomainSocketChannel channel, Status why) {
            // The pipeline's close would wait for the client's open calls.
            Runnable close = () -> channel.unsafe().close(channel.voidPromise());
            Future<?> timeout =
                    channel.eventLoop().schedule(close, hold(refused, channel) ? REFUSED_SECONDS : 0, TimeUnit.SECONDS);
            var _ = channel.closeFuture().addListener(_ -> timeout.cancel(false));
            return Attributes.newBuilder().set(UserCalls.REFUSAL, why).build();
        }

        /** Takes a permit until the connection closes. */
        private static boolean hold(Semaphore permits, EpollDomainSocketChannel channel) {
            boolean isFree = permits.tryAcquire();
            if (isFree) {
                var _ = channel.closeFuture().addListener(_ -> permits.release());
            }
            return isFree;
        }

        @Override
        public AsciiString scheme() {
            return plain.scheme();
        }

        @Override
        public void close() {
            plain.close();
        }
    }

    @Override
    public void close() {
        lookups.close();
        if (server != null) {
            server.close();
        }
    }
}
