package ringpull.cluster.ring.wire;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.config.Config;
import ringpull.core.config.TestConfig;
import ringpull.core.tls.PeerTls;
import ringpull.core.tls.TestCertificates;
import ringpull.v1.AdmitReply;
import ringpull.v1.LadderPart;
import ringpull.v1.LadderRequest;
import ringpull.v1.LaddersGrpc;

/** Who gets a session from whom over the control port. */
class AdmissionTest extends ClosingFixture {
    private static final AdmitReply REPLY = AdmitReply.newBuilder()
            .setSession(ByteString.copyFromUtf8("0123456789abcdef"))
            .setSecret(ByteString.copyFromUtf8("0123456789abcdef0123456789abcdef"))
            .setLifetimeMillis(1_000)
            .build();

    @TempDir
    Path directory;

    @Test
    void aMemberIsAdmittedUnderItsCertificatesName() throws Exception {
        TestCertificates ring = new TestCertificates(directory, "ring");
        Config.Tls two = ring.member("two");
        ControlPort asked = bind(Optional.of(ring.member("one")));
        List<String> callers = new ArrayList<>();
        asked.admit(member -> {
            callers.add(member);
            return REPLY;
        });

        assertThat(node(bind(Optional.of(two))).askForSession(member(asked))).isEqualTo(REPLY);

        assertThat(callers)
                .containsExactly(
                        PeerTls.of(two, InstantSource.system()).identity().memberId());
    }

    @Test
    void aMemberWhoseDataPortNeedsNoneRefuses() throws Exception {
        TestCertificates ring = new TestCertificates(directory, "ring");
        ControlPort asked = bind(Optional.of(ring.member("one")));
        RingNode asker = node(bind(Optional.of(ring.member("two"))));

        assertThatThrownBy(() -> asker.askForSession(member(asked)))
                .isInstanceOf(IOException.class)
                .hasMessageContaining(String.valueOf(asked.address().getPort()))
                .hasMessageContaining("does not use sessions");
    }

    @Test
    void aStrangersCertificateGetsNothing() throws Exception {
        TestCertificates ring = new TestCertificates(directory, "ring");
        Config.Tls stranger = new TestCertificates(directory, "elsewhere").member("stranger");
        ControlPort asked = bind(Optional.of(ring.member("one")));
        asked.admit(member -> REPLY);
        // It trusts the asked, so that the refusal is the asked one's own.
        Path both = directory.resolve("both.pem");
        Files.writeString(both, Files.readString(ring.ca()) + Files.readString(stranger.ca()));
        RingNode asker = node(bind(Optional.of(TestConfig.tls(stranger.cert(), stranger.key(), both))));

        assertThatThrownBy(() -> asker.askForSession(member(asked))).isInstanceOf(IOException.class);
    }

    @Test
    void withoutCertificatesNobodyIsAdmitted() throws Exception {
        ControlPort asked = bind(Optional.empty());
        asked.admit(member -> REPLY);
        RingNode asker = node(bind(Optional.empty()));

        assertThatThrownBy(() -> asker.askForSession(member(asked)))
                .isInstanceOf(IOException.class)
                .hasMessageContaining("requires a client certificate");
    }

    /** Its disk may be slow, or the ladder long. */
    @Test
    void whoIsSlowWithALadderIsAskedForASessionAllTheSame() throws Exception {
        TestCertificates ring = new TestCertificates(directory, "ring");
        ControlPort asked = bind(Optional.of(ring.member("one")));
        asked.admit(member -> REPLY);
        asked.add(new LaddersGrpc.LaddersImplBase() {
            @Override
            public void read(LadderRequest request, StreamObserver<LadderPart> asker) {
                asker.onError(Status.DEADLINE_EXCEEDED.asRuntimeException());
            }
        });
        RingNode asker = node(bind(Optional.of(ring.member("two"))));

        assertThat(asker.ladders().of(member(asked), Digest.of(new byte[0]), 2L * Chunk.SIZE_BYTES))
                .isEmpty();
        assertThat(asker.askForSession(member(asked))).isEqualTo(REPLY);
    }

    private ControlPort bind(Optional<Config.Tls> files) throws IOException {
        Optional<PeerTls> tls =
                files.isPresent() ? Optional.of(PeerTls.of(files.get(), InstantSource.system())) : Optional.empty();
        return closing(ControlPort.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), tls));
    }

    private RingNode node(ControlPort port) throws IOException {
        return closing(FixedBlobs.start(port, member(port), TestConfig.ring("test"), Map.of()));
    }

    private static Member member(ControlPort port) {
        return new Member(
                MemberId.random(RandomGenerator.getDefault()),
                1,
                "node",
                List.of("127.0.0.1"),
                port.address().getPort(),
                1,
                "",
                "",
                List.of("tcp-plain"));
    }
}
