package ringpull.cluster.ring.wire;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.util.concurrent.MoreExecutors;
import io.grpc.ManagedChannel;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import ringpull.cluster.ring.Address;
import ringpull.v1.RingGrpc;
import ringpull.v1.RingMessage;

class ChannelsTest {
    private static final int MEMBERS = 4;

    private final Channels channels = new Channels(null, Runnable::run);
    private final List<ServerSocket> silent = new ArrayList<>();
    private final List<ManagedChannel> used = new ArrayList<>();
    private final List<ManagedChannel> usedAfterFailure = new ArrayList<>();

    /** Members that take connections and never speak, so that calls wait for them. */
    @BeforeEach
    void callSilentMembers() throws IOException {
        for (int i = 0; i < MEMBERS; i++) {
            ServerSocket member = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
            silent.add(member);
            Address address = new Address("127.0.0.1", member.getLocalPort());
            ManagedChannel channel = channels.to(address);
            used.add(channel);
            RingGrpc.newStub(channel)
                    .withExecutor(MoreExecutors.directExecutor())
                    .exchange(RingMessage.getDefaultInstance(), new RingCaller(address, channel));
        }
    }

    @AfterEach
    void hangUp() throws IOException {
        used.forEach(ManagedChannel::shutdownNow);
        usedAfterFailure.forEach(ManagedChannel::shutdownNow);
        for (ServerSocket member : silent) {
            member.close();
        }
    }

    /** Gives its connection up when the call fails, and takes the next: on the thread that ended the call. */
    private final class RingCaller implements StreamObserver<RingMessage> {
        private final Address address;
        private final ManagedChannel channel;

        RingCaller(Address address, ManagedChannel channel) {
            this.address = address;
            this.channel = channel;
        }

        @Override
        public void onNext(RingMessage answer) {}

        @Override
        public void onError(Throwable failure) {
            channels.discard(address, channel);
            usedAfterFailure.add(channels.to(address));
        }

        @Override
        public void onCompleted() {}
    }

    @Test
    void closesAllWhileCallersGiveTheirsUp() {
        channels.close();

        assertThat(used).hasSize(MEMBERS).allMatch(ManagedChannel::isShutdown);
        assertThat(usedAfterFailure)
                .as("nobody would close them")
                .hasSize(MEMBERS)
                .allMatch(ManagedChannel::isShutdown);
    }

    @Test
    void callsToOtherMembersDoNotEvictARetainedConnection() {
        try (Channels cache = new Channels(null, Runnable::run)) {
            ManagedChannel retained = cache.retain(new Address("127.0.0.1", 1));
            List<ManagedChannel> others = IntStream.rangeClosed(0, Channels.CHANNELS_MAX)
                    .mapToObj(i -> cache.to(new Address("127.0.0.1", 2 + i)))
                    .toList();

            assertThat(retained.isShutdown()).isFalse();
            assertThat(others).filteredOn(ManagedChannel::isShutdown).containsExactly(others.getFirst());
        }
    }
}
