package ringpull.cluster.home;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import ringpull.cluster.ring.Address;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.Membership.MemberState;
import ringpull.cluster.ring.wire.ControlPort;
import ringpull.cluster.ring.wire.FixedBlobs;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.cluster.swarm.wire.SwarmNode;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.NameMark;
import ringpull.core.config.TestConfig;
import ringpull.core.limits.Timeouts;
import ringpull.transport.Await;
import ringpull.v1.SwarmGrpc;
import ringpull.v1.SwarmTag;
import ringpull.v1.SwarmTagAnswer;

/** In a ring in which not all are asked, the member is found that got an image as a file. */
class ImportedNamesTest {
    private static final int MEMBERS = 9;
    private static final Digest IMAGE = Digest.of(new byte[1]);

    private final List<AutoCloseable> open = new ArrayList<>();
    private final List<RingNode> ring = new ArrayList<>();

    /** The last member alone knows any tag. */
    private static final class Names extends SwarmGrpc.SwarmImplBase {
        private final boolean knows;

        Names(boolean knows) {
            this.knows = knows;
        }

        @Override
        public void recall(SwarmTag tag, StreamObserver<SwarmTagAnswer> asker) {
            if (!knows) {
                asker.onError(Status.NOT_FOUND.asRuntimeException());
                return;
            }
            asker.onNext(SwarmTagAnswer.newBuilder()
                    .setDigest(ByteString.copyFrom(IMAGE.bytes()))
                    .build());
            asker.onCompleted();
        }
    }

    private void join(boolean knows) throws IOException {
        ControlPort port = ControlPort.bind(
                new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), Optional.empty(), new Names(knows));
        open.add(port);
        MemberId id = MemberId.random(RandomGenerator.getDefault());
        Member self = new Member(
                id, 1, "node-" + id, List.of("127.0.0.1"), port.address().getPort(), 1, "", "", List.of("tcp"));
        String[] seeds = ring.isEmpty()
                ? new String[0]
                : new String[] {new Address("127.0.0.1", ring.getFirst().self().controlPort()).toString()};
        RingNode node = FixedBlobs.start(port, self, TestConfig.ring("test", seeds), Map.of(), Timeouts.STRETCHED);
        open.add(node);
        ring.add(node);
    }

    @AfterEach
    void close() throws Exception {
        for (AutoCloseable each : open.reversed()) {
            each.close();
        }
    }

    @Test
    void whoHoldsTheMarkIsAskedWhatTheNameMeans() throws Exception {
        for (int i = 1; i <= MEMBERS; i++) {
            join(i == MEMBERS);
        }
        RingNode asker = ring.getFirst();
        SwarmNode swarm = SwarmNode.start(asker, "test", effect -> {});
        HomeClient homes = new HomeClient(asker, swarm, "test", System::nanoTime);
        open.add(swarm);
        Await.until(
                "all to know the whole ring",
                () -> asker.members().stream().filter(MemberState::eligible).count() == MEMBERS);
        int number = 0;
        while (homes.recall(tag(number)).isPresent()) {
            number++;
        }
        ImageName tag = tag(number);

        ring.getLast().hold(NameMark.digest(tag), 1);

        Await.until(
                "the mark to be known",
                () -> !asker.holders(NameMark.digest(tag)).isEmpty());
        assertThat(homes.recall(tag).orElseThrow().tag().digest()).isEqualTo(IMAGE);
    }

    private static ImageName tag(int number) {
        return ImageName.parse("registry.test/app:v" + number);
    }
}
