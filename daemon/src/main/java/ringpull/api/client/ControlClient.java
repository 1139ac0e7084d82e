package ringpull.api.client;

import com.google.common.collect.Iterators;
import com.google.protobuf.ByteString;
import io.grpc.Attributes;
import io.grpc.Channel;
import io.grpc.ClientTransportFilter;
import io.grpc.ConnectivityState;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioDomainSocketChannel;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.io.IOException;
import java.net.InetAddress;
import java.net.URI;
import java.net.UnixDomainSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.AccessMode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.core.config.Config;
import ringpull.core.config.HostAndPort;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.v1.AdminGrpc;
import ringpull.v1.CheckPortsReply;
import ringpull.v1.CheckPortsRequest;
import ringpull.v1.Contents;
import ringpull.v1.ControlGrpc;
import ringpull.v1.CopyReply;
import ringpull.v1.CopyRequest;
import ringpull.v1.CopyingGrpc;
import ringpull.v1.DrainEvent;
import ringpull.v1.DrainRequest;
import ringpull.v1.FetchRequest;
import ringpull.v1.ForgetReply;
import ringpull.v1.ForgetRequest;
import ringpull.v1.HoldersReply;
import ringpull.v1.HoldersRequest;
import ringpull.v1.ImagePullEvent;
import ringpull.v1.KeepRequest;
import ringpull.v1.LabelsRequest;
import ringpull.v1.LendReply;
import ringpull.v1.LendRequest;
import ringpull.v1.ListObjectsRequest;
import ringpull.v1.ListReply;
import ringpull.v1.ListRequest;
import ringpull.v1.MembersReply;
import ringpull.v1.MembersRequest;
import ringpull.v1.MountPinsGrpc;
import ringpull.v1.NameAddedRequest;
import ringpull.v1.NewestReply;
import ringpull.v1.NewestRequest;
import ringpull.v1.PauseReply;
import ringpull.v1.PauseRequest;
import ringpull.v1.PinReply;
import ringpull.v1.PinRequest;
import ringpull.v1.PublishReply;
import ringpull.v1.PublishRequest;
import ringpull.v1.PublishingGrpc;
import ringpull.v1.ReadRangeRequest;
import ringpull.v1.ReadRequest;
import ringpull.v1.ReleaseOnReply;
import ringpull.v1.ReleaseOnRequest;
import ringpull.v1.ReloadReply;
import ringpull.v1.ReloadRequest;
import ringpull.v1.RemoveReply;
import ringpull.v1.RemoveRequest;
import ringpull.v1.RenewUrlRequest;
import ringpull.v1.ResolveRequest;
import ringpull.v1.ResumeReply;
import ringpull.v1.ResumeRequest;
import ringpull.v1.RingOrderReply;
import ringpull.v1.RingOrderRequest;
import ringpull.v1.RolloutEvent;
import ringpull.v1.RolloutRequest;
import ringpull.v1.RolloutsGrpc;
import ringpull.v1.SavingsReply;
import ringpull.v1.SavingsRequest;
import ringpull.v1.SignatureCheckGrpc;
import ringpull.v1.SignatureReply;
import ringpull.v1.SignatureRequest;
import ringpull.v1.SpaceRequest;
import ringpull.v1.StatusReply;
import ringpull.v1.StatusRequest;
import ringpull.v1.TraceReply;
import ringpull.v1.TraceRequest;
import ringpull.v1.UnpackGrpc;
import ringpull.v1.UnpackReply;
import ringpull.v1.UnpackRequest;
import ringpull.v1.UnpinRequest;
import ringpull.v1.VerifyEvent;
import ringpull.v1.VerifyRequest;
import ringpull.v1.WrittenFiles;
import ringpull.v1.WrittenRequest;

/** The commands' client for the daemon on this node. Thread-safe. */
public final class ControlClient implements AutoCloseable {
    /** Linux's limit for the path of a socket, as in the daemon. */
    private static final int SOCKET_PATH_BYTES_MAX = 107;

    /** The list of a model may have 250,000 files with long paths. */
    private static final int REPLY_BYTES_MAX = 256 << 20;

    /** Timeout for a call. The daemon may have to fetch an image's manifests first. */
    private static final long ANSWER_SECONDS_MAX = 120;

    /** The wait for the release of the pins at the end. A daemon that misses it releases them when the connection closes. */
    private static final Duration RELEASE_TIMEOUT = Duration.ofSeconds(10);

    private static final Metadata.Key<String> REASON =
            Metadata.Key.of(Reason.TRAILER, Metadata.ASCII_STRING_MARSHALLER);

    private final Path socket;
    private final EventLoopGroup eventLoop;
    private final ManagedChannel channel;
    private volatile boolean wasConnected;
    private volatile boolean hasOneConnection;
    private volatile boolean isAborted;
    private volatile boolean mayHavePins;
    private volatile RegistryLogins logins = new RegistryLogins(Map.of(), _ -> {});

    private ControlClient(Path socket) {
        this.socket = socket;
        this.eventLoop = new MultiThreadIoEventLoopGroup(
                1, new DefaultThreadFactory("control-client", true), NioIoHandler.newFactory());
        this.channel = NettyChannelBuilder.forAddress(UnixDomainSocketAddress.of(socket))
                .channelType(NioDomainSocketChannel.class)
                // gRPC sets it for TCP; null removes it, or Netty warns about it on standard error.
                .withOption(ChannelOption.SO_KEEPALIVE, null)
                .eventLoopGroup(eventLoop)
                .overrideAuthority("localhost")
                .usePlaintext()
                // Pins last as long as the connection. This value disables the timeout.
                .idleTimeout(30, TimeUnit.DAYS)
                .directExecutor()
                .addTransportFilter(new ClientTransportFilter() {
                    @Override
                    public Attributes transportReady(Attributes attributes) {
                        wasConnected = true;
                        return attributes;
                    }

                    @Override
                    public void transportTerminated(Attributes attributes) {
                        if (hasOneConnection && wasConnected) {
                            disconnect();
                        }
                    }
                })
                .maxInboundMessageSize(REPLY_BYTES_MAX)
                .build();
    }

    /** Checks the socket, and falls back to the one for ordinary users. The first call connects. */
    public static ControlClient open(Path socket) throws CommandFailed {
        if (socket.toString().getBytes(StandardCharsets.UTF_8).length > SOCKET_PATH_BYTES_MAX) {
            throw new CommandFailed(
                    ExitCode.WRONG_USAGE,
                    "the path of a socket has at most " + SOCKET_PATH_BYTES_MAX + " bytes; this one is too long: "
                            + socket);
        }
        try {
            socket.getFileSystem().provider().checkAccess(socket, AccessMode.WRITE);
        } catch (AccessDeniedException e) {
            if (Files.isWritable(Config.Users.socket(socket))) {
                return new ControlClient(Config.Users.socket(socket));
            }
            throw new CommandFailed(
                    ExitCode.FAILED,
                    "permission denied for the control socket " + socket
                            + ": run this command with sudo. An administrator can allow pull, status and holders for"
                            + " ordinary users with [users] groups in ringpull.toml");
        } catch (IOException e) {
            // A socket on a read-only mount accepts connections.
            if (!Files.exists(socket)) {
                throw noDaemon("there is no socket " + socket);
            }
        }
        return new ControlClient(socket);
    }

    /** Lets all calls fail once the connection is lost. Otherwise the next one connects again, without the pins and grants. */
    ControlClient withOneConnection() {
        hasOneConnection = true;
        return this;
    }

    private void disconnect() {
        channel.shutdownNow();
    }

    /** Asks whether the daemon that this client has reached is gone or going. That explains any failure. */
    public boolean hasStopped() {
        return wasConnected && !isAborted && probe() == Probe.GONE;
    }

    /** Fails if the daemon {@link #hasStopped}. */
    public void checkRunning() throws CommandFailed {
        if (hasStopped()) {
            throw stopped();
        }
    }

    /** A daemon reports its status only when all its ports are open. */
    boolean isReady() {
        return probe() == Probe.ANSWERED;
    }

    private enum Probe {
        ANSWERED,
        SILENT,
        GONE
    }

    private Probe probe() {
        try {
            var _ = ControlGrpc.newBlockingStub(channel)
                    .withDeadlineAfter(Timeouts.STANDARD.of(Wait.DAEMON_PROBE))
                    .status(StatusRequest.getDefaultInstance());
            return Probe.ANSWERED;
        } catch (StatusRuntimeException e) {
            CommandFailed failure = explain(e);
            if (failure.exitCode() == ExitCode.NO_DAEMON
                    || failure.is(Reason.STOPPED)
                    || e.getCause() instanceof IOException) {
                return Probe.GONE;
            }
            return e.getStatus().getCode() == Status.Code.DEADLINE_EXCEEDED ? Probe.SILENT : Probe.ANSWERED;
        }
    }

    public boolean isAdministrator() {
        return !Config.Users.isSocket(socket);
    }

    /** The control socket, also if this client uses the one for ordinary users. */
    public Path controlSocket() {
        return Config.Users.controlSocket(socket);
    }

    /** Sets the logins for images that a registry refuses otherwise. */
    public void logInWith(RegistryLogins own) {
        logins = own;
    }

    public StatusReply status() throws CommandFailed {
        return unary(stub -> stub.status(StatusRequest.getDefaultInstance()));
    }

    public MembersReply members() throws CommandFailed {
        return unary(stub -> stub.members(MembersRequest.getDefaultInstance()));
    }

    /** Returns why other members cannot connect to the daemon, or an empty string; nothing if no member made the check. */
    public Optional<String> checkPorts() throws CommandFailed {
        CheckPortsReply reply = unary(stub -> stub.checkPorts(CheckPortsRequest.getDefaultInstance()));
        return reply.hasProblem() ? Optional.of(reply.getProblem()) : Optional.empty();
    }

    public HoldersReply holders(String reference, String platform) throws CommandFailed {
        return holders(HoldersRequest.newBuilder()
                .setReference(reference)
                .setPlatform(platform)
                .build());
    }

    public HoldersReply holders(HoldersRequest request) throws CommandFailed {
        return unary(stub -> stub.holders(request));
    }

    public void listObjects(ListObjectsRequest request) throws CommandFailed {
        var _ = unary(_ -> ControlGrpc.newBlockingStub(channel).listObjects(request));
    }

    public RingOrderReply ringOrder(String digest, int limit) throws CommandFailed {
        RingOrderRequest request =
                RingOrderRequest.newBuilder().setDigest(digest).setLimit(limit).build();
        return unary(stub -> stub.ringOrder(request));
    }

    public TraceReply trace(String reference, String platform) throws CommandFailed {
        return trace(TraceRequest.newBuilder()
                .setReference(reference)
                .setPlatform(platform)
                .build());
    }

    public TraceReply trace(TraceRequest request) throws CommandFailed {
        return unary(stub -> stub.trace(request));
    }

    /** Resolves a name, which lets this client fetch and read its content. The listener also receives the result. */
    public Contents resolve(ResolveRequest request, Consumer<ImagePullEvent> listener) throws CommandFailed {
        if (!request.getUrl().isEmpty() || !request.getTenantDockerConfig().isEmpty()) {
            return resolve(request, "", false, listener);
        }
        return logins.resolve(request.getName(), (login, hasHelper) -> resolve(request, login, hasHelper, listener));
    }

    private Contents resolve(ResolveRequest request, String login, boolean hasHelper, Consumer<ImagePullEvent> listener)
            throws CommandFailed {
        ResolveRequest.Builder sent = request.toBuilder().setHasCredentialHelper(hasHelper);
        if (isAdministrator() && !request.hasTenantDockerConfig()) {
            sent.setDockerConfig(login);
        } else if (!login.isEmpty()) {
            sent.setTenantDockerConfig(login);
        }
        mayHavePins = true;
        try (PullStream call = new PullStream(
                () -> ControlGrpc.newBlockingStub(channel).resolve(sent.build()), listener, this::explain)) {
            return call.contents();
        }
    }

    /** Starts a download. Its blobs stay pinned until this client is closed. The listener is called as the result is read. */
    public PullStream fetch(FetchRequest request, Consumer<ImagePullEvent> listener) {
        mayHavePins = true;
        return new PullStream(() -> ControlGrpc.newBlockingStub(channel).fetch(request), listener, this::explain);
    }

    /** Starts to read a listed file that has been fetched. */
    public PullStream read(Digest digest) {
        ReadRequest request =
                ReadRequest.newBuilder().setDigest(digest.toString()).build();
        return new PullStream(() -> ControlGrpc.newBlockingStub(channel).read(request), _ -> {}, this::explain);
    }

    /** Borrows a blob that this client may read, with its ladder or else verified. Empty if the daemon cannot lend it. */
    public Optional<LendReply> lend(Digest digest, boolean wantsLadder) {
        LendRequest request = LendRequest.newBuilder()
                .setWantsLadder(wantsLadder)
                .setDigest(digest.toString())
                .build();
        try {
            return Optional.ofNullable(Iterators.getOnlyElement(
                    ControlGrpc.newBlockingStub(channel).lend(request)));
        } catch (StatusRuntimeException e) {
            return Optional.empty();
        }
    }

    /** Reads from a blob that was granted to this client. Returns no bytes only at its end. */
    public ByteString read(Digest digest, long offset, int lengthMax) throws CommandFailed {
        ReadRangeRequest request = ReadRangeRequest.newBuilder()
                .setDigest(digest.toString())
                .setOffset(offset)
                .setLength(lengthMax)
                .build();
        return unary(stub -> stub.readRange(request)).getData();
    }

    /** Reads and verifies a small blob that was granted to this client. It waits for no download. */
    public byte[] readWhole(Digest digest, int bytesMax) throws CommandFailed {
        ByteString all = ByteString.EMPTY;
        for (ByteString more = read(digest, 0, bytesMax);
                !more.isEmpty() && all.size() <= bytesMax;
                more = read(digest, all.size(), bytesMax)) {
            all = all.concat(more);
        }
        byte[] bytes = all.toByteArray();
        if (!Digest.of(bytes).equals(digest)) {
            throw new CommandFailed(
                    ExitCode.FAILED,
                    Reason.DAMAGED.toString(),
                    digest + " is damaged in the store: run ringpull verify");
        }
        return bytes;
    }

    /** Returns how many more bytes this client can pin. Fails if those are fewer than it needs. */
    public long availableBytes(long neededBytes) throws CommandFailed {
        return unary(stub -> stub.space(
                        SpaceRequest.newBuilder().setNeededBytes(neededBytes).build()))
                .getAvailableBytes();
    }

    /** Checks or reserves disk space for unpacked files. */
    public void space(SpaceRequest request) throws CommandFailed {
        mayHavePins = true;
        var _ = unary(stub -> stub.withDeadline(null).space(request)); // no timeout: the daemon may evict many blobs
    }

    /** The mirror's URL for clients on this host. */
    public static URI mirror(StatusReply status) throws IOException {
        String address = status.getPortsList().stream()
                .filter(port -> port.getName().equals("mirror"))
                .map(StatusReply.Port::getAddress)
                .findFirst()
                .orElseThrow(() -> new IOException("the daemon does not report the address of its mirror"));
        URI url = URI.create("http://" + address);
        return HostAndPort.urlHere(InetAddress.getByName(url.getHost()).getHostAddress(), url.getPort());
    }

    /** Releases a blob that a pull has pinned. */
    public void unpin(Digest digest) {
        unpin(List.of(digest));
    }

    /** @param digests at least one */
    public void unpin(List<Digest> digests) {
        List<String> texts = digests.stream().map(Digest::toString).toList();
        try {
            var _ = unary(stub -> stub.unpin(UnpinRequest.newBuilder()
                    .setDigest(texts.getFirst())
                    .addAllMoreDigests(texts.subList(1, texts.size()))
                    .build()));
        } catch (CommandFailed e) {
            // A daemon that has stopped has no pins.
        }
    }

    /** Answers a pull's request for a new URL. */
    public void renewUrl(RenewUrlRequest request) {
        try {
            var _ = unary(stub -> stub.renewUrl(request));
        } catch (CommandFailed e) {
            // The pull reports the failure.
        }
    }

    /** Verifies a stored blob, or all if the digest is empty. The listener receives every event, including the result. */
    public void verify(String digest, Consumer<VerifyEvent> listener) throws CommandFailed {
        VerifyRequest request = VerifyRequest.newBuilder().setDigest(digest).build();
        try {
            Iterator<VerifyEvent> events = ControlGrpc.newBlockingStub(channel).verify(request);
            events.forEachRemaining(listener);
        } catch (StatusRuntimeException e) {
            throw explain(e);
        }
    }

    public SignatureReply signature(SignatureRequest request) throws CommandFailed {
        return unary(stub -> SignatureCheckGrpc.newBlockingStub(channel)
                .withDeadline(stub.getCallOptions().getDeadline())
                .check(request));
    }

    public ListReply list(ListRequest request) throws CommandFailed {
        return admin(stub -> stub.list(request));
    }

    public RemoveReply remove(RemoveRequest request) throws CommandFailed {
        return admin(stub -> stub.remove(request));
    }

    /** Has no timeout: the daemon syncs the blobs in this call. */
    public PinReply pin(PinRequest request) throws CommandFailed {
        return unary(_ -> AdminGrpc.newBlockingStub(channel).pin(request));
    }

    /** Releases the operator's pins of a name. */
    public PinReply release(PinRequest request) throws CommandFailed {
        return admin(stub -> stub.release(request));
    }

    public ForgetReply forget(ForgetRequest request) throws CommandFailed {
        return admin(stub -> stub.forget(request));
    }

    public ReleaseOnReply release(ReleaseOnRequest request) throws CommandFailed {
        return admin(stub -> stub.releaseOn(request));
    }

    public Map<String, String> labels() throws CommandFailed {
        return admin(stub -> stub.labels(LabelsRequest.getDefaultInstance())).getLabelsMap();
    }

    /** Adds the login to each image of a rollout. Above the limit each login is sent once. */
    public RolloutRequest withLogins(RolloutRequest request, int bytesMax) {
        RolloutRequest.Builder result = request.toBuilder();
        for (RolloutRequest.Name.Builder name : result.getNamesBuilderList()) {
            if (!name.getIsStored()) {
                ResolveRequest trial = ResolveRequest.newBuilder()
                        .setName(name.getName())
                        .setPlatform(request.getOptions().getPlatform())
                        .build();
                name.setDockerConfig(
                        logins.after(name.getName(), (login, hasHelper) -> resolve(trial, login, hasHelper, _ -> {})));
            }
        }
        if (result.build().getSerializedSize() > bytesMax) {
            Map<String, Integer> positions = new HashMap<>();
            for (int i = 0; i < result.getNamesCount(); i++) {
                RolloutRequest.Name.Builder name = result.getNamesBuilder(i);
                Integer first = positions.putIfAbsent(name.getDockerConfig(), i + 1);
                if (first != null && !name.getDockerConfig().isEmpty()) {
                    name.clearDockerConfig().setLoginOf(first);
                }
            }
        }
        return result.build();
    }

    /** Returns the final event. The listener receives the others. */
    public RolloutEvent rollOut(RolloutRequest request, Consumer<RolloutEvent> listener) throws CommandFailed {
        return unary(_ -> {
            Iterator<RolloutEvent> events =
                    RolloutsGrpc.newBlockingStub(channel).run(request);
            RolloutEvent event = events.next();
            for (; !event.getFinal(); event = events.next()) {
                listener.accept(event);
            }
            return event;
        });
    }

    /** Has no timeout: the daemon syncs the files in this call. */
    public void nameAdded(NameAddedRequest request) throws CommandFailed {
        try {
            var _ = AdminGrpc.newBlockingStub(channel).nameAdded(request);
        } catch (StatusRuntimeException e) {
            throw explain(e);
        }
    }

    /** Empty if the daemon does not answer. */
    public Optional<SavingsReply> savings() {
        try {
            return Optional.of(admin(stub -> stub.savings(SavingsRequest.getDefaultInstance())));
        } catch (CommandFailed e) {
            return Optional.empty();
        }
    }

    /** The listener receives every event, including the final one. */
    public void drain(DrainRequest request, Consumer<DrainEvent> listener) throws CommandFailed {
        try {
            AdminGrpc.newBlockingStub(channel).drain(request).forEachRemaining(listener);
        } catch (StatusRuntimeException e) {
            throw explain(e);
        }
    }

    public PauseReply pause(PauseRequest request) throws CommandFailed {
        return admin(stub -> stub.pause(request));
    }

    public ReloadReply reload() throws CommandFailed {
        return admin(stub -> stub.reload(ReloadRequest.getDefaultInstance()));
    }

    public ResumeReply resume() throws CommandFailed {
        return admin(stub -> stub.resume(ResumeRequest.getDefaultInstance()));
    }

    /** Has no timeout: the daemon computes the deltas of all files in this call. */
    public PublishReply publish(PublishRequest request) throws CommandFailed {
        return unary(_ -> PublishingGrpc.newBlockingStub(channel).publish(request));
    }

    /** Has no timeout: other nodes download the files in this call. */
    public CopyReply copy(CopyRequest request) throws CommandFailed {
        return unary(_ -> CopyingGrpc.newBlockingStub(channel).copy(request));
    }

    public void prepare(PublishRequest request) throws CommandFailed {
        var _ = publishing(stub -> stub.prepare(request));
    }

    public NewestReply newest(NewestRequest request) throws CommandFailed {
        return publishing(stub -> stub.newest(request));
    }

    public WrittenFiles written(WrittenRequest request) throws CommandFailed {
        return publishing(stub -> stub.written(request));
    }

    /** Has no timeout, because the daemon gives up when the work stalls. */
    public UnpackReply unpack(UnpackRequest request) throws CommandFailed {
        return unary(_ -> UnpackGrpc.newBlockingStub(channel).image(request));
    }

    /** Has no timeout, because it lasts as long as the unpacking. */
    public UnpackReply keepUnpacked(KeepRequest request) throws CommandFailed {
        return unary(_ -> UnpackGrpc.newBlockingStub(channel).keep(request));
    }

    /** Runs calls of any service on the control socket, without a timeout. */
    public <T> T call(Function<Channel, T> calls) throws CommandFailed {
        return unary(_ -> calls.apply(channel));
    }

    private <T> T publishing(Function<PublishingGrpc.PublishingBlockingStub, T> call) throws CommandFailed {
        return unary(stub -> call.apply(PublishingGrpc.newBlockingStub(channel)
                .withDeadline(stub.getCallOptions().getDeadline())));
    }

    public <T> T mounts(Function<MountPinsGrpc.MountPinsBlockingStub, T> call) throws CommandFailed {
        return unary(stub -> call.apply(MountPinsGrpc.newBlockingStub(channel)
                .withDeadline(stub.getCallOptions().getDeadline())));
    }

    private <T> T admin(Function<AdminGrpc.AdminBlockingStub, T> call) throws CommandFailed {
        return unary(stub -> call.apply(AdminGrpc.newBlockingStub(channel)
                .withDeadline(stub.getCallOptions().getDeadline())));
    }

    private <T> T unary(Function<ControlGrpc.ControlBlockingStub, T> call) throws CommandFailed {
        try {
            return call.apply(
                    ControlGrpc.newBlockingStub(channel).withDeadlineAfter(ANSWER_SECONDS_MAX, TimeUnit.SECONDS));
        } catch (StatusRuntimeException e) {
            throw explain(e);
        }
    }

    private CommandFailed explain(StatusRuntimeException e) {
        Status status = e.getStatus();
        String message = status.getDescription() == null ? status.getCode().toString() : status.getDescription();
        String reason = Optional.ofNullable(e.getTrailers())
                .map(trailers -> trailers.get(REASON))
                .orElse("");
        return switch (status.getCode()) {
            case INVALID_ARGUMENT -> new CommandFailed(ExitCode.WRONG_USAGE, reason, message);
            case NOT_FOUND -> new CommandFailed(ExitCode.NOT_FOUND, reason, message);
            case UNAVAILABLE -> {
                if (!reason.isEmpty()) {
                    yield new CommandFailed(ExitCode.NO_DAEMON, message);
                }
                yield wasConnected ? stopped() : noDaemon("nothing answers on " + socket + " (" + message + ")");
            }
            // A daemon that stops resets the calls that are still running. A local failure has a cause.
            case CANCELLED -> status.getCause() == null ? stopped() : new CommandFailed(ExitCode.FAILED, message);
            case UNIMPLEMENTED ->
                new CommandFailed(
                        ExitCode.FAILED,
                        "the running daemon does not know this command because it is of another version: restart it");
            case DEADLINE_EXCEEDED ->
                new CommandFailed(
                        ExitCode.FAILED,
                        "the daemon did not answer within " + ANSWER_SECONDS_MAX
                                + " s: see its log and ringpull status");
            default -> new CommandFailed(ExitCode.FAILED, reason, message);
        };
    }

    private static CommandFailed stopped() {
        return new CommandFailed(
                ExitCode.NO_DAEMON,
                "the daemon has stopped: run the command again when it is back (see systemctl status ringpull)");
    }

    private static CommandFailed noDaemon(String why) {
        return new CommandFailed(
                ExitCode.NO_DAEMON,
                "no daemon: " + why
                        + ". Check it with: systemctl status ringpull. If the daemon uses another socket, name it"
                        + " with --socket or RINGPULL_SOCKET");
    }

    /** Waits until the daemon has released this client's pins, so that the next command finds their blobs unused. */
    @Override
    public void close() {
        try {
            if (mayHavePins && channel.getState(false) == ConnectivityState.READY) {
                var _ = ControlGrpc.newBlockingStub(channel)
                        .withDeadlineAfter(RELEASE_TIMEOUT)
                        .unpin(UnpinRequest.newBuilder().setClosing(true).build());
            }
        } catch (StatusRuntimeException e) {
            // Closing the connection releases them too, a moment later.
        } finally {
            abort();
        }
    }

    /** Closes the connection without waiting for the daemon, which ends all calls. */
    public void abort() {
        isAborted = true;
        disconnect();
        var _ = eventLoop.shutdownGracefully(0, 1, TimeUnit.SECONDS);
    }
}
