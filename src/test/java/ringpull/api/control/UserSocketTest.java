package ringpull.api.control;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors;
import com.google.protobuf.UnknownFieldSet;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.stub.ClientCalls;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.core.config.Config;
import ringpull.inprocess.KnownBlob;
import ringpull.inprocess.LocalNode;
import ringpull.inprocess.LocalRing;
import ringpull.transport.Await;
import ringpull.v1.AdminGrpc;
import ringpull.v1.ControlGrpc;
import ringpull.v1.ControlProto;
import ringpull.v1.CopyingGrpc;
import ringpull.v1.FetchRequest;
import ringpull.v1.MountPinsGrpc;
import ringpull.v1.PublishingGrpc;
import ringpull.v1.ReadRequest;
import ringpull.v1.ResolveRequest;
import ringpull.v1.SignatureCheckGrpc;
import ringpull.v1.StatusReply;
import ringpull.v1.StatusRequest;
import ringpull.v1.UnpinRequest;

/** The socket for ordinary users, with requests that no command sends. */
class UserSocketTest {
    @TempDir
    Path temp;

    private LocalRing ring;

    @SuppressWarnings("NullAway.Init") // each test starts the node
    private LocalNode node;

    @SuppressWarnings("NullAway.Init") // each test starts the node
    private Path socket;

    private final List<AutoCloseable> clients = new ArrayList<>();

    @BeforeEach
    void openRing() throws IOException {
        ring = LocalRing.plain(temp);
    }

    @AfterEach
    void closeRing() throws Exception {
        for (AutoCloseable client : clients) {
            client.close();
        }
        ring.close();
    }

    private TestClient start(String groups) throws IOException {
        node = ring.start(ring.config("n1").more("[users]\ngroups = [" + groups + "]"));
        socket = Config.Users.socket(node.socket());
        return connect();
    }

    private TestClient connect() {
        TestClient client = new TestClient(socket);
        clients.add(client);
        return client;
    }

    private static Status.Code status(TestClient client) {
        try {
            var _ = client.stub().status(StatusRequest.getDefaultInstance());
            return Status.Code.OK;
        } catch (RuntimeException e) {
            return Status.fromThrowable(e).getCode();
        }
    }

    @Test
    void onlyTheCallsOfPullStatusAndHoldersAreOpen() throws IOException {
        TestClient client = start("'*'");

        Stream<String> open = Stream.of(
                        ControlGrpc.getServiceDescriptor(),
                        AdminGrpc.getServiceDescriptor(),
                        CopyingGrpc.getServiceDescriptor(),
                        PublishingGrpc.getServiceDescriptor(),
                        MountPinsGrpc.getServiceDescriptor(),
                        SignatureCheckGrpc.getServiceDescriptor())
                .flatMap(service -> service.getMethods().stream())
                .filter(method -> !isRefused(client, method))
                .map(MethodDescriptor::getBareMethodName);

        assertThat(open)
                .containsExactlyInAnyOrder(
                        "Status",
                        "Holders",
                        "Resolve",
                        "Fetch",
                        "Read",
                        "Lend",
                        "ReadRange",
                        "Space",
                        "Unpin",
                        "RenewUrl");
    }

    /** Sends an empty request. */
    private static <Q, A> boolean isRefused(TestClient client, MethodDescriptor<Q, A> method) {
        try {
            ClientCalls.blockingServerStreamingCall(
                            client.channel(),
                            method,
                            CallOptions.DEFAULT,
                            method.parseRequest(ByteString.EMPTY.newInput()))
                    .forEachRemaining(_ -> {});
            return false;
        } catch (RuntimeException e) {
            return Status.fromThrowable(e).getCode() == Status.Code.PERMISSION_DENIED;
        }
    }

    @Test
    void aFieldThatIsNotListedIsRefusedInARequestAndRemovedFromAReply() throws IOException {
        TestClient client = start("'*'");
        UnknownFieldSet added = UnknownFieldSet.newBuilder()
                .addField(999, UnknownFieldSet.Field.newBuilder().addVarint(1).build())
                .build();
        FetchRequest nested = FetchRequest.newBuilder()
                .setBlob(FetchRequest.Blob.newBuilder().setUnknownFields(added))
                .build();
        StatusReply open = StatusReply.newBuilder().setVersion("1").build();

        assertThatThrownBy(() -> client.stub().fetch(nested).next()).hasMessageStartingWith("PERMISSION_DENIED");
        assertThat(UserCalls.openPart(open.toBuilder()
                        .addPrefetch(StatusReply.Prefetched.newBuilder().setName("hf://org/gated"))
                        .addPolicies(StatusReply.Policy.newBuilder().addCovers("registry.test/secret/*"))
                        .build()))
                .isEqualTo(open);
        assertThat(ControlProto.getDescriptor().getMessageTypes().stream().flatMap(UserSocketTest::fields))
                .containsAll(UserCalls.FIELDS);
    }

    private static Stream<String> fields(Descriptors.Descriptor message) {
        return Stream.concat(
                message.getFields().stream().map(Descriptors.FieldDescriptor::getFullName),
                message.getNestedTypes().stream().flatMap(UserSocketTest::fields));
    }

    @Test
    void aManifestThatNamesAStoredBlobDoesNotOpenIt() throws IOException {
        TestClient client = start("'*'");
        KnownBlob added = KnownBlob.random(99, 1_000);
        node.add(added);
        ring.image("v1", List.of(ring.blob(2), added));
        String repository = LocalRing.REGISTRY + "/" + LocalRing.REPOSITORY;
        String digest = added.digest().toString();

        client.stub()
                .resolve(ResolveRequest.newBuilder()
                        .setName(repository + ":v1")
                        .setCopy(true)
                        .build())
                .forEachRemaining(_ -> {});

        FetchRequest fetch = FetchRequest.newBuilder()
                .setBlob(
                        FetchRequest.Blob.newBuilder().setRepository(repository).setDigest(digest))
                .build();
        assertThatThrownBy(() -> client.stub().fetch(fetch).forEachRemaining(_ -> {}))
                .hasMessageStartingWith("NOT_FOUND");
        assertThatThrownBy(() -> client.stub()
                        .read(ReadRequest.newBuilder().setDigest(digest).build())
                        .forEachRemaining(_ -> {}))
                .hasMessageContaining("belongs to no name");
    }

    @Test
    void aUsersPinsAreReleasedBeforeTheConnectionCloses() throws IOException {
        TestClient client = start("'*'");
        ring.image("v1", List.of(ring.blob(2), ring.blob(100)));
        String image = LocalRing.REGISTRY + "/" + LocalRing.REPOSITORY + ":v1";
        client.stub()
                .resolve(
                        ResolveRequest.newBuilder().setName(image).setCopy(true).build())
                .forEachRemaining(_ -> {});
        assertThat(node.run("rm", "--dry-run", image).err()).contains("running");

        var _ = client.stub().unpin(UnpinRequest.newBuilder().setClosing(true).build());

        assertThat(node.run("rm", image).exitCode()).isZero();
    }

    @Test
    void resolvedNamesCannotFillTheHeap() throws IOException {
        start("'*'");
        ResolveRequest large = ResolveRequest.newBuilder()
                .setName("https://files.test/a")
                .setUrl("https://files.test/a")
                .setHubToken("x".repeat(23_000))
                .build();

        assertThatThrownBy(() -> {
                    for (int i = 0; i < 12; i++) {
                        TestClient client = connect();
                        for (int name = 0; name < Granted.NAMES_MAX; name++) {
                            client.stub().resolve(large).forEachRemaining(_ -> {});
                        }
                    }
                })
                .hasMessageContaining("too many names");
    }

    @Test
    void theKernelSaysWhetherTheClientIsInAGroup() throws Exception {
        assertThat(status(start("'4000000000', 'no-such-group'"))).isEqualTo(Status.Code.PERMISSION_DENIED);
        assertThat(node.run("status").out()).contains("unknown group no-such-group");
        node.stop();

        assertThat(status(start("'" + Files.getAttribute(temp, "unix:gid") + "'")))
                .isEqualTo(Status.Code.OK);
    }

    @Test
    void theRoleIsOffByDefault() throws IOException {
        start("");

        assertThat(socket).doesNotExist();
    }

    @Test
    void connectionsAreLimitedForEachUser() throws Exception {
        TestClient first = start("'*'");
        assertThat(status(first)).isEqualTo(Status.Code.OK);
        for (int i = 1; i < User.CONNECTIONS_MAX; i++) {
            SocketChannel idle = SocketChannel.open(UnixDomainSocketAddress.of(socket));
            clients.add(idle);
            idle.read(ByteBuffer.allocate(1)); // the server's settings follow the admission
        }

        assertThat(status(connect())).isEqualTo(Status.Code.RESOURCE_EXHAUSTED);
        node.ringpull("ls");

        clients.get(1).close();
        Await.until("a free connection", () -> {
            try (TestClient next = new TestClient(socket)) {
                return status(next) == Status.Code.OK;
            }
        });
    }

    @Test
    void callsAreLimitedForEachUser() throws Exception {
        TestClient last = start("'*'");
        List<ClientCall<?, ?>> open = new ArrayList<>();
        TestClient client = last;
        for (int i = 0; i < User.CALLS_MAX; i++) {
            client = i % 16 == 0 ? connect() : client;
            open.add(withoutRequest(client));
        }

        // A query that overtakes one of those calls takes its permit, so that one is replaced.
        List<TestClient> spares = new ArrayList<>();
        Await.until("a refusal", () -> {
            if (open.size() % 16 == 0) {
                spares.add(connect());
            }
            open.add(withoutRequest(spares.getLast()));
            return status(last) == Status.Code.RESOURCE_EXHAUSTED;
        });
        node.ringpull("ls");

        open.forEach(call -> call.cancel("", null));
        Await.until("a free call", () -> status(last) == Status.Code.OK);
    }

    /** The method is changed to a streaming one, so that the client sends the headers without waiting for a request. */
    private static ClientCall<?, ?> withoutRequest(TestClient client) {
        ClientCall<StatusRequest, StatusReply> call = client.channel()
                .newCall(
                        ControlGrpc.getStatusMethod().toBuilder()
                                .setType(MethodDescriptor.MethodType.BIDI_STREAMING)
                                .build(),
                        CallOptions.DEFAULT);
        call.start(new ClientCall.Listener<>() {}, new Metadata());
        return call;
    }
}
