package ringpull.inprocess;

import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.wire.ControlPort;
import ringpull.cluster.ring.wire.FixedBlobs;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.core.config.TestConfig;
import ringpull.core.limits.Timeouts;
import ringpull.transport.Await;
import ringpull.v1.SwarmBytes;
import ringpull.v1.SwarmGrpc;
import ringpull.v1.SwarmHeard;
import ringpull.v1.SwarmPing;
import ringpull.v1.SwarmTag;
import ringpull.v1.SwarmTagAnswer;
import ringpull.v1.SwarmTold;
import ringpull.v1.SwarmWish;

/** A member that is frozen but not yet declared dead: it stays in the ring, and answers nothing as a home or a holder. */
final class SilentMember implements AutoCloseable {
    static final String NAME = "silent";

    private final ServerSocket data = new ServerSocket(0, 256, InetAddress.getLoopbackAddress());
    private final ControlPort control;
    private final RingNode ring;
    private final AtomicInteger requests = new AtomicInteger();

    /** @param seed the control port of a member of a ring without certificates */
    SilentMember(String seed) throws IOException {
        control = ControlPort.bind(
                new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), Optional.empty(), new Unanswered());
        Member self = new Member(
                new MemberId("5".repeat(32)),
                1,
                NAME,
                List.of("127.0.0.1"),
                control.address().getPort(),
                data.getLocalPort(),
                "",
                "",
                List.of("tcp"));
        ring = FixedBlobs.start(control, self, TestConfig.ring(LocalRing.CLUSTER, seed), Map.of(), Timeouts.STRETCHED);
    }

    void announce(KnownBlob blob) {
        ring.hold(blob.digest(), blob.sizeBytes());
    }

    /** Waits until so many requests for tags and small blobs have arrived. */
    void awaitRequests(int count) throws InterruptedException {
        Await.until(() -> count + " requests, not " + requests, () -> requests.get() >= count);
    }

    private final class Unanswered extends SwarmGrpc.SwarmImplBase {
        @Override
        public StreamObserver<SwarmTold> tell(StreamObserver<SwarmHeard> sender) {
            return new StreamObserver<>() {
                @Override
                public void onNext(SwarmTold message) {}

                @Override
                public void onError(Throwable why) {}

                @Override
                public void onCompleted() {}
            };
        }

        @Override
        public void resolve(SwarmTag question, StreamObserver<SwarmTagAnswer> responses) {
            requests.incrementAndGet();
        }

        @Override
        public void inline(SwarmWish request, StreamObserver<SwarmBytes> responses) {
            requests.incrementAndGet();
        }

        @Override
        public void small(SwarmWish request, StreamObserver<SwarmBytes> responses) {
            requests.incrementAndGet();
        }

        @Override
        public void imagePart(SwarmWish request, StreamObserver<SwarmBytes> responses) {
            requests.incrementAndGet();
        }

        @Override
        public void substitute(SwarmWish request, StreamObserver<SwarmBytes> responses) {
            requests.incrementAndGet();
        }

        @Override
        public void ping(SwarmPing ping, StreamObserver<SwarmPing> responses) {}
    }

    @Override
    public void close() throws IOException {
        ring.close();
        control.close();
        data.close();
    }
}
