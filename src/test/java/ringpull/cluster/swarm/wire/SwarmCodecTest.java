package ringpull.cluster.swarm.wire;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.swarm.ChunkRun;
import ringpull.cluster.swarm.OriginReading;
import ringpull.cluster.swarm.PullMessage;
import ringpull.cluster.swarm.PullMessage.Report;
import ringpull.cluster.swarm.PullerCounts;
import ringpull.cluster.swarm.RunLease;
import ringpull.cluster.swarm.Statement;
import ringpull.cluster.swarm.StreamDemand;
import ringpull.cluster.swarm.SwarmLimits;
import ringpull.core.blob.Digest;
import ringpull.core.blob.OriginPause;
import ringpull.v1.SwarmHave;
import ringpull.v1.SwarmMessage;
import ringpull.v1.SwarmReport;

class SwarmCodecTest {
    private static final OriginPause.Key PAUSED = new OriginPause.Key(OriginPause.Requests.BLOBS, "a/b", "c", "1");
    private static final Digest DIGEST = Digest.parse("sha256:" + "ab".repeat(32));
    private static final MemberId A = new MemberId("0".repeat(31) + "1");
    private static final MemberId B = new MemberId("f".repeat(32));
    private static final List<ChunkRun> RUNS =
            List.of(new ChunkRun(0, 1), new ChunkRun(3, 9), new ChunkRun(4_000_000, 4_194_304));
    private static final RunLease LEASE = new RunLease(-5, RunLease.Kind.CROSS_RACK, 3, 4, 9, 77);

    static Stream<PullMessage> messages() {
        return Stream.of(
                report(RUNS),
                new PullMessage.Grant(
                        DIGEST,
                        "z/r",
                        9,
                        -1,
                        List.of(LEASE),
                        List.of(A, B),
                        new PullerCounts(3, 0, 0),
                        5,
                        RUNS,
                        List.of(),
                        true,
                        List.of(new ChunkRun(3, 5), new ChunkRun(5, 9)),
                        PullMessage.OriginAdvice.USE,
                        Optional.of(new OriginPause(PAUSED, true, 429, "a answered 429", Duration.ofSeconds(1)))),
                new PullMessage.Bye(DIGEST, true),
                new PullMessage.Probe(A, B, -1),
                new PullMessage.Alive(A, B, Long.MIN_VALUE),
                new PullMessage.Need("registry.example:5000", DIGEST, 16, 240, 2, A),
                new PullMessage.Allow("registry.example", DIGEST, 0, 7));
    }

    @ParameterizedTest
    @EnumSource
    void troubleSurvivesRoundTrip(PullMessage.Trouble trouble) {
        messageSurvivesRoundTrip(report(RUNS, trouble));
    }

    private static Report report(List<ChunkRun> have) {
        return report(have, PullMessage.Trouble.BUSY);
    }

    private static Report report(List<ChunkRun> have, PullMessage.Trouble trouble) {
        return new Report(
                DIGEST,
                new Report.Route("", A, "z/r", 2),
                new Report.Registered(1L << 60, true, List.of(B)),
                new Report.Progress(1L << 42, 17, have),
                new Report.Leases(List.of(LEASE), List.of(-1L, 2L), 4, new StreamDemand(32, 10_000_000)),
                new Report.Upstream(
                        "registry.example/team/app",
                        trouble,
                        Optional.of(new OriginPause(PAUSED, true, 429, "a has failed", Duration.ofSeconds(1)))),
                new Report.Neighbours(20, List.of(A)));
    }

    @ParameterizedTest
    @MethodSource("messages")
    void messageSurvivesRoundTrip(PullMessage message) {
        assertThat(SwarmDecoder.decode(SwarmEncoder.encode(message))).isEqualTo(message);
    }

    @Test
    void statementsAreCarriedAndSharedCertificatesOnce() {
        byte[] certificates = new byte[1_000];
        Statement first = new Statement(
                new OriginReading(B, 9, 8 << 20, new ChunkRun(7, 9), List.of(DIGEST, DIGEST), "https://origin", true),
                certificates,
                new byte[] {1, 2});
        Statement second = new Statement(
                new OriginReading(B, 9, 8 << 20, new ChunkRun(3, 4), List.of(DIGEST), "http://origin", false),
                certificates.clone(),
                new byte[] {3});
        PullMessage.Have have = new PullMessage.Have(DIGEST, RUNS, List.of(first, second), 0);

        SwarmMessage encoded = SwarmEncoder.encode(have);
        PullMessage.Have decoded = (PullMessage.Have) SwarmDecoder.decode(encoded);

        assertThat(encoded.getSerializedSize()).isBetween(1_000, 1_500);
        assertThat(decoded.runs()).isEqualTo(RUNS);
        assertThat(decoded.statements())
                .extracting(Statement::reading)
                .containsExactly(first.reading(), second.reading());
        assertThat(decoded.statements())
                .extracting(Statement::certificates)
                .containsExactly(certificates, certificates);
        assertThat(decoded.statements())
                .extracting(Statement::signature)
                .containsExactly(new byte[] {1, 2}, new byte[] {3});
    }

    @Test
    void whatIsBeyondTheLimitsIsRefused() {
        List<ChunkRun> many = Collections.nCopies(SwarmLimits.RUNS_PER_REPORT + 1, new ChunkRun(0, 1));
        SwarmReport report = SwarmEncoder.encode(report(RUNS)).getReport();

        refused(SwarmEncoder.encode(report(many)));
        refused(message().setReport(report.toBuilder().setSizeBytes(-1)));
        refused(message().setReport(report.toBuilder().setPuller(ByteString.EMPTY)));
        refused(message().setReport(report.toBuilder().setSource("\n")));
        refused(message().setReport(report.toBuilder().addAllEnded(Collections.nCopies(65, 1L))));
        refused(message().setHave(SwarmHave.newBuilder().addRuns(1)));
        refused(message().setHave(SwarmHave.newBuilder().addRuns(5).addRuns(0)));
        refused(message().setHave(SwarmHave.newBuilder().addRuns(-1).addRuns(1)));
        refused(message()
                .setHave(SwarmHave.newBuilder().addRuns(Integer.MAX_VALUE).addRuns(1)));
        refused(message().clearDigest().setHave(SwarmHave.getDefaultInstance()));
    }

    private static SwarmMessage.Builder message() {
        return SwarmMessage.newBuilder().setDigest(SwarmEncoder.bytes(DIGEST));
    }

    private static void refused(SwarmMessage.Builder message) {
        refused(message.build());
    }

    private static void refused(SwarmMessage message) {
        assertThatThrownBy(() -> SwarmDecoder.decode(message)).isInstanceOf(IllegalArgumentException.class);
    }

    @Test
    void mutilatedMessagesAreRefusedAndNothingElse() {
        SplittableRandom random = new SplittableRandom(4);
        List<byte[]> whole = messages()
                .map(message -> SwarmEncoder.encode(message).toByteArray())
                .toList();
        int accepted = 0;
        int refused = 0;
        for (int i = 0; i < 100_000; i++) {
            byte[] bytes = whole.get(random.nextInt(whole.size())).clone();
            for (int change = random.nextInt(4); change >= 0; change--) {
                bytes[random.nextInt(bytes.length)] = (byte) random.nextInt(256);
            }
            try {
                SwarmMessage message = SwarmMessage.parseFrom(bytes);
                if (message.getBodyCase() != SwarmMessage.BodyCase.BODY_NOT_SET) {
                    SwarmDecoder.decode(message);
                    accepted++;
                }
            } catch (InvalidProtocolBufferException | IllegalArgumentException e) {
                refused++;
            }
        }
        assertThat(accepted).isPositive();
        assertThat(refused).isPositive();
    }
}
