package ringpull.cluster.home;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatNoException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;
import ringpull.UncaughtExceptions;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.wire.ControlPort;
import ringpull.cluster.ring.wire.FixedBlobs;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.cluster.swarm.Statement;
import ringpull.cluster.swarm.StatementFilter;
import ringpull.cluster.swarm.wire.SwarmEncoder;
import ringpull.cluster.swarm.wire.SwarmNode;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Source;
import ringpull.core.config.TestConfig;
import ringpull.core.limits.Timeouts;
import ringpull.transport.Await;
import ringpull.v1.SwarmBytes;
import ringpull.v1.SwarmGrpc;
import ringpull.v1.SwarmHeard;
import ringpull.v1.SwarmPieceWish;
import ringpull.v1.SwarmTag;
import ringpull.v1.SwarmTold;
import ringpull.v1.SwarmWish;

class HomeServiceTest {
    private static final MemberId ID = new MemberId("a".repeat(32));

    private interface Questions {
        void ask(SwarmGrpc.SwarmBlockingStub home);
    }

    /** Asks a ring's only member. */
    private static void ask(SilentHome answers, Questions questions) throws IOException, InterruptedException {
        ask(answers, (_, home) -> questions.ask(home));
    }

    private static void ask(SilentHome answers, BiConsumer<HomeService, SwarmGrpc.SwarmBlockingStub> questions)
            throws IOException, InterruptedException {
        InetSocketAddress anywhere = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
        ControlPort port = ControlPort.bind(anywhere, Optional.empty());
        Member self =
                new Member(ID, 1, "n", List.of("127.0.0.1"), port.address().getPort(), 1, "", "", List.of("tcp"));
        try (RingNode ring = FixedBlobs.start(port, self, TestConfig.ring("test"), Map.of(), Timeouts.STRETCHED);
                SwarmNode swarm = SwarmNode.start(ring, "test", effect -> {})) {
            HomeService service = new HomeService(
                    "test",
                    swarm,
                    new HomeClient(ring, swarm, "test", System::nanoTime),
                    new AcceptsAll(),
                    answers,
                    answers,
                    System::nanoTime);
            port.add(service);
            Await.until("it to be the home of all", () -> swarm.isHome(Digest.of(new byte[1])));
            questions.accept(
                    service, SwarmGrpc.newBlockingStub(ring.channel(self)).withDeadlineAfter(30, TimeUnit.SECONDS));
        }
    }

    private static void assertRefused(Status.Code why, ThrowingCallable question) {
        assertThatThrownBy(question)
                .isInstanceOfSatisfying(
                        StatusRuntimeException.class,
                        e -> assertThat(e.getStatus().getCode()).isEqualTo(why));
    }

    /** Else the asker would wait until its deadline. */
    @Test
    void aDefectIsAnswered() throws Exception {
        ask(new Defect(), home -> assertRefused(Status.Code.INTERNAL, () -> home.resolve(tagQuestion())));
    }

    private static SwarmTag tagQuestion() {
        return SwarmTag.newBuilder()
                .setCluster("test")
                .setSender(SwarmEncoder.bytes(ID))
                .setTag("registry.test/team/app:v1")
                .build();
    }

    @Test
    void onlyEnvelopesThatAreNotQuietAreAnswered() throws Exception {
        SwarmTold asking = SwarmTold.newBuilder()
                .setCluster("test")
                .setSender(SwarmEncoder.bytes(ID))
                .build();
        SwarmTold quiet = asking.toBuilder().setQuiet(true).build();
        List<SwarmHeard> answers = new ArrayList<>();

        ask(
                new Defect(),
                home -> assertThatNoException().isThrownBy(() -> {
                    var call = SwarmGrpc.newBlockingV2Stub(home.getChannel()).tell();
                    for (SwarmTold envelope : List.of(asking, quiet, quiet, asking)) {
                        call.write(envelope);
                    }
                    call.halfClose();
                    while (call.hasNext()) {
                        answers.add(call.read());
                    }
                }));

        assertThat(answers).hasSize(2);
    }

    /** More than may be on their way at a time. */
    @Test
    void pieceAfterPieceIsGiven() throws Exception {
        SwarmWish blob = SwarmWish.newBuilder()
                .setCluster("test")
                .setSender(SwarmEncoder.bytes(ID))
                .setDigest(SwarmEncoder.bytes(Digest.of(new byte[1])))
                .setRepository("registry.test/team/app")
                .build();
        SwarmPieceWish request = SwarmPieceWish.newBuilder()
                .setBlob(blob)
                .setOffset(7)
                .setLength(HomeAnswers.PIECE_BYTES)
                .build();

        ask(new Pieces(), home -> {
            for (int piece = 0; piece < 20; piece++) {
                assertThat(home.piece(request).getContent().size()).isEqualTo(HomeAnswers.PIECE_BYTES);
            }
            SwarmPieceWish tooLong =
                    request.toBuilder().setLength(HomeAnswers.PIECE_BYTES + 1).build();
            assertRefused(Status.Code.INVALID_ARGUMENT, () -> home.piece(tooLong));
        });
    }

    /** A thousand nodes ask for two small blobs each, while the registry is slow. */
    @Test
    void aCrowdsSmallBlobsLeaveRoomForManifests() throws Exception {
        SwarmWish blob = SwarmWish.newBuilder()
                .setCluster("test")
                .setSender(SwarmEncoder.bytes(ID))
                .setDigest(SwarmEncoder.bytes(Digest.of(new byte[1])))
                .setRepository("registry.test/team/app")
                .build();
        SwarmWish manifest = blob.toBuilder().setManifest(true).build();
        SlowBlobs registry = new SlowBlobs();

        ask(registry, (service, home) -> {
            try {
                // One connection carries too few calls for a crowd.
                for (int i = 0; i < 2_000; i++) {
                    service.imagePart(blob, new Unread());
                }
                assertRefused(Status.Code.RESOURCE_EXHAUSTED, () -> home.imagePart(blob));

                assertThat(home.imagePart(manifest).getFirst()).isTrue();
                assertThat(home.imagePart(manifest).getFirst()).isFalse();
            } finally {
                registry.end.countDown();
            }
        });
    }

    private static final class Unread implements StreamObserver<SwarmBytes> {
        @Override
        public void onNext(SwarmBytes bytes) {}

        @Override
        public void onError(Throwable failure) {}

        @Override
        public void onCompleted() {}
    }

    private static final class SlowBlobs extends SilentHome {
        final CountDownLatch end = new CountDownLatch(1);

        @Override
        public Optional<Inline> small(Digest digest, ContentKind kind, Source source) throws InterruptedException {
            if (kind == ContentKind.BLOB) {
                end.await();
            }
            return Optional.of(new Inline(new byte[1], ""));
        }
    }

    private static final class AcceptsAll implements StatementFilter {
        @Override
        public boolean accepts(MemberId member) {
            return true;
        }

        @Override
        public Optional<Statement> accepted(MemberId from, Digest digest, Statement statement) {
            return Optional.of(statement);
        }
    }

    private static final class Defect extends SilentHome {
        @Override
        public TagResolution lookUp(ImageName tag, OptionalLong since) {
            throw UncaughtExceptions.expected(new IllegalStateException("a defect, as the test wants it"));
        }
    }

    private static final class Pieces extends SilentHome {
        @Override
        public Optional<Piece> piece(Digest digest, Source repository, ByteRange piece) {
            return Optional.of(new Piece(new byte[(int) piece.length()], 1L << 30));
        }
    }
}
