package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static ringpull.inprocess.LocalRing.MIB;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import ringpull.Slow;
import ringpull.cluster.swarm.wire.SwarmEncoder;
import ringpull.core.blob.Digest;
import ringpull.core.blob.PrivateNames;
import ringpull.core.delta.Checkpoints;
import ringpull.v1.MemberNamesGrpc;
import ringpull.v1.NameQuery;
import ringpull.v1.NameUpdate;
import ringpull.v1.PublishedVersion;

/** Whatever is wrong with a delta or its base, the pull ends with the right bytes. */
@Slow
class DeltaFaultsTest extends LocalRingFixture {
    private static final String NAME = "ring://policy";

    private final Random random = new Random(1);
    private byte[] weights = Checkpoints.random(random, 3 * MIB);
    private LocalNode trainer;
    private LocalNode node;
    private int pulls;

    @Override
    LocalRing make(Path directory) throws IOException {
        return LocalRing.withSecret(directory);
    }

    @BeforeEach
    void bothHaveTheFirstVersion() throws Exception {
        List<LocalNode> nodes = ring.grow(2);
        trainer = nodes.get(0);
        node = nodes.get(1);
        publish();
        pull();
    }

    /** Returns the record, as another member gets it. */
    private PublishedVersion publish() throws IOException {
        weights = Checkpoints.step(random, weights);
        trainer.ringpull("add", Files.write(temp.resolve("weights"), weights).toString(), "--name", NAME, "--copies=1");
        return asTrainer()
                .get(NameQuery.newBuilder()
                        .setCluster(LocalRing.CLUSTER)
                        .setSender(SwarmEncoder.bytes(trainer.ring().self().id()))
                        .setName(NAME)
                        .build())
                .getNewer();
    }

    private MemberNamesGrpc.MemberNamesBlockingStub asTrainer() {
        return MemberNamesGrpc.newBlockingStub(
                trainer.ring().channel(node.ring().self()));
    }

    private void send(PublishedVersion.Builder version) {
        var _ = asTrainer()
                .put(NameUpdate.newBuilder()
                        .setCluster(LocalRing.CLUSTER)
                        .setSender(SwarmEncoder.bytes(trainer.ring().self().id()))
                        .setVersion(version)
                        .build());
    }

    private void lie(PublishedVersion version, Consumer<PublishedVersion.Delta.Builder> change) {
        PublishedVersion.Builder forged = version.toBuilder().setStamp(version.getStamp() + 1);
        change.accept(forged.getDeltasBuilder(0));
        send(forged);
    }

    /** Returns the reused bytes. */
    private long pull() {
        Path folder = temp.resolve("pull" + pulls++);
        JsonNode pulled =
                node.ringpull("pull", NAME, "--to", folder.toString(), "--json").json();
        assertThat(folder.resolve("weights")).hasBinaryContent(weights);
        return pulled.path("bytes_reused").asLong();
    }

    private void assertFallsBack() {
        assertThat(pull()).isZero();
        assertThat(node.trace(Digest.of(weights)).toString()).contains("downloading the whole blob");
    }

    private static void damage(Path file) throws IOException {
        try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
            channel.write(ByteBuffer.wrap(new byte[] {1, 2, 3, 4, 5, 6, 7, 8}), channel.size() / 2);
        }
    }

    @Test
    void aDamagedBaseOrDeltaEndsInAWholeDownload() throws Exception {
        damage(node.storedFile(Digest.parse(publish().getDeltas(0).getBaseDigest())));
        assertFallsBack();

        damage(trainer.storedFile(Digest.parse(publish().getDeltas(0).getDeltaDigest())));
        assertFallsBack();

        publish();
        assertThat(pull()).isGreaterThan(2 * MIB);
    }

    @Test
    void aMemberThatLiesAboutADeltaCausesAWholeDownload() throws Exception {
        PublishedVersion.Delta first = publish().getDeltas(0);
        pull();
        KnownBlob noise = KnownBlob.random(7, 100_000);
        trainer.add(noise);

        lie(publish(), delta -> delta.setBaseDigest(first.getBaseDigest()));
        assertFallsBack();
        lie(publish(), delta -> delta.setDeltaDigest(first.getDeltaDigest()).setDeltaBytes(first.getDeltaBytes()));
        assertFallsBack();
        lie(publish(), delta -> delta.setDeltaDigest(noise.digest().toString()).setDeltaBytes(noise.sizeBytes()));
        assertFallsBack();
        lie(publish(), delta -> delta.setFileBytes(delta.getFileBytes() + MIB));
        assertThat(pull()).isZero();
        assertThat(node.trace(Digest.of(weights)).toString()).doesNotContain("fallback");
        lie(publish(), delta -> delta.setDeltaDigest(delta.getFileDigest()));
        assertThat(pull()).isZero();
    }

    @Test
    void recordsThatNameAPrivateBlobOrBlockTheNameAreRefused() throws Exception {
        PublishedVersion version = publish();
        String secret = new PrivateNames(new byte[PrivateNames.KEY_BYTES])
                .name(LocalRing.REGISTRY, Digest.of(weights))
                .encode();

        assertThatThrownBy(() -> lie(version, delta -> delta.setBaseDigest(secret)))
                .hasMessageStartingWith("INVALID_ARGUMENT");
        assertThatThrownBy(() -> lie(version, delta -> delta.setDeltaBytes(delta.getFileBytes())))
                .hasMessageStartingWith("INVALID_ARGUMENT");
        assertThatThrownBy(() -> send(version.toBuilder().setStamp(Long.MAX_VALUE)))
                .hasMessageStartingWith("INVALID_ARGUMENT");
        assertThatThrownBy(() -> asTrainer()
                        .put(NameUpdate.newBuilder()
                                .setCluster(LocalRing.CLUSTER)
                                .setSender(SwarmEncoder.bytes(node.ring().self().id()))
                                .setVersion(version)
                                .build()))
                .hasMessageStartingWith("FAILED_PRECONDITION");

        // A node whose clock is an hour ahead does not keep others from moving the name.
        send(version.toBuilder().setStamp(version.getStamp() + TimeUnit.HOURS.toMicros(1)));
        pull();
        publish();
        assertThat(pull()).isPositive();
    }
}
