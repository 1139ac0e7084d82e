package ringpull.cluster.home;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.grpc.BindableService;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.cluster.home.HomeAnswers.ImagePart.NotSent;
import ringpull.cluster.ring.Address;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.Membership.MemberState;
import ringpull.cluster.ring.wire.ControlPort;
import ringpull.cluster.ring.wire.FixedBlobs;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.cluster.swarm.wire.Ping;
import ringpull.cluster.swarm.wire.SwarmNode;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.config.TestConfig;
import ringpull.core.limits.Timeouts;
import ringpull.transport.Await;
import ringpull.v1.SwarmBytes;
import ringpull.v1.SwarmGrpc;
import ringpull.v1.SwarmPing;
import ringpull.v1.SwarmWish;

/** Homes that tell manifests, and no small blobs. */
class HomesTest {
    private static final Repository REPOSITORY = new Repository("registry.test", "team/app");

    private ControlPort otherPort;
    private ControlPort port;
    private RingNode other;
    private RingNode ring;
    private SwarmNode swarm;
    private HomeClient homes;

    private volatile Status small = Status.NOT_FOUND;

    private final class Manifests extends SwarmGrpc.SwarmImplBase {
        @Override
        public void ping(SwarmPing request, StreamObserver<SwarmPing> responses) {
            responses.onNext(request);
            responses.onCompleted();
        }

        @Override
        public void inline(SwarmWish request, StreamObserver<SwarmBytes> responses) {
            responses.onNext(SwarmBytes.newBuilder()
                    .setContent(ByteString.copyFromUtf8("a manifest"))
                    .build());
            responses.onCompleted();
        }

        @Override
        public void imagePart(SwarmWish request, StreamObserver<SwarmBytes> responses) {
            small(request, responses);
        }

        @Override
        public void small(SwarmWish request, StreamObserver<SwarmBytes> responses) {
            responses.onError(small.asRuntimeException());
        }
    }

    @BeforeEach
    void start() throws IOException {
        otherPort = bind(new Manifests());
        other = join(otherPort);
        // If the home fails, this node calls itself as the substitute.
        port = bind(new SwarmGrpc.SwarmImplBase() {
            @Override
            public void imagePart(SwarmWish request, StreamObserver<SwarmBytes> responses) {
                responses.onError(small.asRuntimeException());
            }
        });
        ring = join(port, new Address("127.0.0.1", otherPort.address().getPort()).toString());
        swarm = SwarmNode.start(ring, "test", effect -> {});
        homes = new HomeClient(ring, swarm, "test", System::nanoTime);
    }

    private static ControlPort bind(BindableService... services) throws IOException {
        return ControlPort.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), Optional.empty(), services);
    }

    private static RingNode join(ControlPort port, String... seeds) throws IOException {
        MemberId id = MemberId.random(RandomGenerator.getDefault());
        List<String> transports = List.of("tcp");
        Member self = new Member(
                id, 1, "node-" + id, List.of("127.0.0.1"), port.address().getPort(), 1, "", "", transports);
        return FixedBlobs.start(port, self, TestConfig.ring("test", seeds), Map.of(), Timeouts.STRETCHED);
    }

    @AfterEach
    void stop() {
        swarm.close();
        ring.close();
        port.close();
        other.close();
        otherPort.close();
    }

    private Digest ofTheOther() throws InterruptedException {
        // Whose home a member is may change until then.
        Await.until(
                "both to know the whole ring",
                () -> ring.members().stream().filter(MemberState::eligible).count() == 2);
        int number = 0;
        while (swarm.isHome(digest(number))) {
            number++;
        }
        return digest(number);
    }

    private static Digest digest(int number) {
        return Digest.parse(String.format("sha256:%064x", number));
    }

    @Test
    void oneThatLacksABlobIsAskedForAllElse() throws InterruptedException {
        Digest digest = ofTheOther();

        assertThat(homes.small(digest, REPOSITORY)).isEmpty();
        assertThat(homes.piece(digest, REPOSITORY, new ByteRange(5, 9))).isEmpty();
        assertThat(homes.manifest(digest, REPOSITORY)).isPresent();
    }

    @ParameterizedTest
    @CsvSource({"RESOURCE_EXHAUSTED, DECLINED", "NOT_FOUND, DECLINED", "DEADLINE_EXCEEDED, TIMED_OUT"})
    void anImagesHomeThatCannotHelpLeavesThePartsToTheirOwnHomes(Status.Code status, NotSent expected)
            throws InterruptedException {
        small = status.toStatus();
        Digest config = digest(-1);
        homes.noteParts(REPOSITORY, ofTheOther(), List.of(config));

        assertThat(homes.imagePart(config, ContentKind.BLOB, REPOSITORY)).isEqualTo(expected);
        assertThat(homes.imagePart(config, ContentKind.BLOB, new Repository("registry.test", "team/other")))
                .isEqualTo(NotSent.DECLINED);
    }

    @Test
    void aMemberAnswersAPingUntilItIsDown() {
        assertThat(Ping.isAnswered(ring.channel(other.self()), ring.timeouts())).isTrue();
        otherPort.close();
        assertThat(Ping.isAnswered(ring.channel(other.self()), ring.timeouts())).isFalse();
    }

    @Test
    void oneThatWaitsForASlowRegistryIsAskedForAllElse() throws InterruptedException {
        small = Status.DEADLINE_EXCEEDED;
        Digest digest = ofTheOther();

        assertThat(homes.small(digest, REPOSITORY)).isEmpty();
        assertThat(homes.manifest(digest, REPOSITORY)).isPresent();
    }
}
