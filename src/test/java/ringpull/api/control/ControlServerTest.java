package ringpull.api.control;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.collect.Lists;
import io.grpc.Context;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.v1.Contents;
import ringpull.v1.FetchRequest;
import ringpull.v1.HoldersRequest;
import ringpull.v1.ImagePullEvent;
import ringpull.v1.ReadRequest;
import ringpull.v1.ResolveRequest;
import ringpull.v1.StatusRequest;

@Timeout(60)
@Isolated("reads the log of the whole JVM")
class ControlServerTest {
    @TempDir
    Path directory;

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void answersOverEpollAndNio(boolean epoll) throws IOException {
        try (TestDaemon daemon = new TestDaemon(directory, epoll);
                TestClient client = new TestClient(daemon.socket)) {
            assertThat(client.stub().status(StatusRequest.getDefaultInstance()).getVersion())
                    .isEqualTo("1.2.3");
        }
    }

    @Test
    void ownerAndGroupMayUseTheSocketAndNobodyElse() throws IOException {
        try (TestDaemon daemon = new TestDaemon(directory)) {
            assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(daemon.socket)))
                    .isEqualTo("rw-rw----");
        }
    }

    @Test
    void closingTakesTheSocketAway() throws IOException {
        TestDaemon daemon = new TestDaemon(directory);
        daemon.close();

        assertThat(daemon.socket).doesNotExist();
    }

    @Test
    void socketThatNobodyAnswersOnIsReplaced() throws IOException {
        Path socket = Files.createDirectories(directory.resolve("run")).resolve("control.sock");
        try (ServerSocketChannel dead = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
            dead.bind(UnixDomainSocketAddress.of(socket));
        }
        assertThat(socket).exists();

        try (TestDaemon daemon = new TestDaemon(directory);
                TestClient client = new TestClient(daemon.socket)) {
            assertThat(client.stub().status(StatusRequest.getDefaultInstance()).getVersion())
                    .isNotEmpty();
        }
    }

    @Test
    void socketOfALivingDaemonIsLeftAlone() throws IOException {
        try (TestDaemon daemon = new TestDaemon(directory);
                TestClient client = new TestClient(daemon.socket)) {
            assertThatThrownBy(() -> new TestDaemon(directory))
                    .isInstanceOf(IOException.class)
                    .hasMessageContaining("another daemon answers on the control socket " + daemon.socket)
                    .hasMessageContaining("[node] control_socket");

            assertThat(client.stub().status(StatusRequest.getDefaultInstance()).getVersion())
                    .isNotEmpty();
        }
    }

    @Test
    void fileInTheSocketsPlaceIsLeftAlone() throws IOException {
        Path file = Files.createDirectories(directory.resolve("run")).resolve("control.sock");
        Files.writeString(file, "precious");

        assertThatThrownBy(() -> new TestDaemon(directory))
                .isInstanceOf(IOException.class)
                .hasMessageContaining("not a socket");
        assertThat(file).hasContent("precious");
    }

    @Test
    void tooLongAPathNamesTheKeyToChange() {
        assertThatThrownBy(() -> new TestDaemon(directory.resolve("x".repeat(108))))
                .isInstanceOf(IOException.class)
                .hasMessageContaining("at most 107")
                .hasMessageContaining("[node] control_socket");
    }

    @Test
    void aLayerIsFetchedOnlyOnTheConnectionThatResolvedItsImage() throws IOException {
        byte[] layer = TestImages.bytes(100, 1);
        try (TestDaemon daemon = new TestDaemon(directory);
                TestClient first = new TestClient(daemon.socket);
                TestClient other = new TestClient(daemon.socket)) {
            daemon.publish("tag", TestImages.manifest(TestImages.bytes(20, 2), layer));
            String digest = daemon.publish(layer).toString();
            FetchRequest fetch = FetchRequest.newBuilder()
                    .setBlob(FetchRequest.Blob.newBuilder()
                            .setRepository(resolve(first, TestDaemon.REPOSITORY + ":tag", true)
                                    .getRepository())
                            .setDigest(digest))
                    .build();

            assertIsForbidden(other.stub().fetch(fetch));
            assertIsForbidden(
                    first.stub().read(ReadRequest.newBuilder().setDigest(digest).build()));
            assertThat(daemon.store.find(Digest.of(layer))).isEmpty();
            first.stub().fetch(fetch).forEachRemaining(_ -> {});
            assertThat(daemon.store.find(Digest.of(layer))).isPresent();
        }
    }

    private static Contents resolve(TestClient client, String name, boolean copy) {
        return Lists.newArrayList(client.stub()
                        .resolve(ResolveRequest.newBuilder()
                                .setName(name)
                                .setCopy(copy)
                                .build()))
                .getLast()
                .getContents();
    }

    private static FetchRequest all(Contents contents) {
        return FetchRequest.newBuilder().setId(contents.getId()).build();
    }

    @Test
    void fetchAcceptsOnlyWhatWasResolvedOnItsConnection() throws IOException {
        byte[] config = TestImages.bytes(20, 2);
        byte[] layer = TestImages.bytes(100, 1);
        try (TestDaemon daemon = new TestDaemon(directory);
                TestClient first = new TestClient(daemon.socket);
                TestClient other = new TestClient(daemon.socket)) {
            daemon.publish(config);
            daemon.publish("tag", TestImages.manifest(config, layer));
            Digest digest = daemon.publish(layer);
            Contents oldest = resolve(first, TestDaemon.REPOSITORY + ":tag", false);
            Contents contents = oldest;
            for (int i = 0; i < Granted.NAMES_MAX; i++) {
                contents = resolve(first, TestDaemon.REPOSITORY + ":tag", false);
            }
            FetchRequest whole = all(contents);
            FetchRequest.Blob.Builder blob = FetchRequest.Blob.newBuilder().setRepository(contents.getRepository());
            FetchRequest one = FetchRequest.newBuilder()
                    .setBlob(blob.setDigest(digest.toString()))
                    .build();
            FetchRequest unlisted = FetchRequest.newBuilder()
                    .setBlob(blob.setDigest(daemon.publish(new byte[3]).toString()))
                    .build();

            assertIsForbidden(other.stub().fetch(whole));
            assertIsForbidden(other.stub().fetch(one));
            assertIsForbidden(first.stub().fetch(unlisted));
            assertIsForbidden(first.stub().fetch(all(oldest)));
            assertThat(daemon.store.find(digest)).isEmpty();

            first.stub().fetch(one).forEachRemaining(_ -> {});
            assertThat(daemon.store.find(digest)).isPresent();
            assertThat(daemon.store.find(Digest.of(config))).isEmpty();
            first.stub().fetch(whole).forEachRemaining(_ -> {});
            assertThat(daemon.store.find(Digest.of(config))).isPresent();
            assertIsForbidden(other.stub()
                    .read(ReadRequest.newBuilder().setDigest(digest.toString()).build()));
        }
    }

    private static void assertIsForbidden(Iterator<ImagePullEvent> call) {
        Metadata.Key<String> reason = Metadata.Key.of(Reason.TRAILER, Metadata.ASCII_STRING_MARSHALLER);
        assertThatThrownBy(() -> call.forEachRemaining(_ -> {}))
                .isInstanceOfSatisfying(
                        StatusRuntimeException.class,
                        e -> assertThat(Objects.requireNonNull(e.getTrailers()).get(reason))
                                .isEqualTo("forbidden"));
    }

    @Test
    void overlongReferenceIsRefusedWithoutRepeatingIt() throws IOException {
        try (TestDaemon daemon = new TestDaemon(directory);
                TestClient client = new TestClient(daemon.socket)) {
            HoldersRequest request =
                    HoldersRequest.newBuilder().setReference("a".repeat(10_000)).build();

            assertThatThrownBy(() -> client.stub().holders(request))
                    .isInstanceOfSatisfying(StatusRuntimeException.class, e -> {
                        assertThat(e.getStatus().getCode()).isEqualTo(Status.Code.INVALID_ARGUMENT);
                        assertThat(e.getStatus().getDescription()).hasSizeLessThan(200);
                    });
        }
    }

    @Test
    void overlargeRequestIsRefused() throws IOException {
        try (TestDaemon daemon = new TestDaemon(directory);
                TestClient client = new TestClient(daemon.socket)) {
            HoldersRequest request = HoldersRequest.newBuilder()
                    .setReference("a".repeat(100_000))
                    .build();

            assertThatThrownBy(() -> client.stub().holders(request))
                    .isInstanceOfSatisfying(
                            StatusRuntimeException.class,
                            e -> assertThat(e.getStatus().getCode()).isEqualTo(Status.Code.RESOURCE_EXHAUSTED));
        }
    }

    @Test
    void excessPullIsQueuedAndNotifiedAndStartsWhenAnotherEnds() throws IOException, InterruptedException {
        try (TestDaemon daemon = new TestDaemon(directory)) {
            byte[] layer = TestImages.bytes(3 << 20, 1);
            daemon.publish(layer);
            byte[] config = TestImages.bytes(10, 2);
            daemon.publish(config);
            daemon.publish("latest", TestImages.manifest(config, layer));
            daemon.origin.holdFrom(1 << 20);
            try (TestClient client = new TestClient(daemon.socket)) {
                Iterator<FetchRequest> requests = Stream.generate(
                                () -> all(resolve(client, "registry.example/team/image", false)))
                        .limit(ControlService.PULLS_MAX + 2)
                        .toList()
                        .iterator();
                List<Context.CancellableContext> callers = new ArrayList<>();
                for (int i = 0; i < ControlService.PULLS_MAX; i++) {
                    Context.CancellableContext caller = Context.current().withCancellation();
                    callers.add(caller);
                    Iterator<ImagePullEvent> events = caller.wrap(
                                    () -> client.stub().fetch(requests.next()))
                            .call();
                    assertThat(events.hasNext()).isTrue();
                }
                Iterator<ImagePullEvent> next = client.stub().fetch(requests.next());
                assertThat(next.next().getQueued().getAhead()).isZero();
                assertThat(client.stub()
                                .fetch(requests.next())
                                .next()
                                .getQueued()
                                .getAhead())
                        .isEqualTo(1);

                callers.getFirst().cancel(null);
                assertThat(next.next().hasBlob()).isTrue();
            } catch (Exception e) {
                throw new AssertionError(e);
            } finally {
                daemon.origin.holdFrom(Long.MAX_VALUE);
            }
        }
    }

    /** Whoever pulls hears of the end, and the log has no stack trace of it. */
    @Test
    void closesWhilePullsRun() throws IOException {
        PrintStream standardError = System.err;
        ByteArrayOutputStream log = new ByteArrayOutputStream();
        System.setErr(new PrintStream(log, true, StandardCharsets.UTF_8));
        try {
            TestDaemon daemon = new TestDaemon(directory);
            daemon.publish("latest", TestImages.manifest(TestImages.bytes(10, 2), TestImages.bytes(3 << 20, 1)));
            daemon.publish(TestImages.bytes(3 << 20, 1));
            daemon.origin.holdFrom(1 << 20);
            try (TestClient client = new TestClient(daemon.socket)) {
                FetchRequest request = all(resolve(client, "registry.example/team/image", false));
                Iterator<ImagePullEvent> events = client.stub().fetch(request);
                assertThat(events.hasNext()).isTrue();

                daemon.close();

                assertThatThrownBy(() -> events.forEachRemaining(event -> {}))
                        .isInstanceOf(StatusRuntimeException.class);
            }
        } finally {
            System.setErr(standardError);
        }

        assertThat(log.toString(StandardCharsets.UTF_8)).doesNotContain("RejectedExecutionException");
    }
}
