package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.LocalRing.MIB;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.LongRun;
import ringpull.transport.Await;

/** Members that sign false chunks of a blob that all want at once, because their registry sent them wrong bytes. */
class SignedLiesTest extends LocalRingFixture {
    private static final int SIZE = 24 * MIB + 5;

    /** Seven runs, for three readers of each of three holders: each holder is asked, however quick the others are. */
    private static final int SIZE_FOR_ALL = 48 * MIB + 5;

    private final Map<LocalNode, LyingRegistry> liars = new LinkedHashMap<>();

    @Override
    LocalRing make(Path directory) throws IOException {
        return LocalRing.secure(directory);
    }

    @AfterEach
    void closeRegistries() {
        liars.values().forEach(LyingRegistry::close);
    }

    private void addLiar(String name, KnownBlob blob) throws IOException, InterruptedException {
        LyingRegistry registry = new LyingRegistry(ring.registry().certificate());
        registry.add(blob);
        liars.put(ring.join(ring.config(name, registry.url())), registry);
    }

    /**
     * Returns when each victim has read false chunks of every liar, and its client has the right blob nevertheless. The
     * honest registry is held until then, so all chunks that members have are false.
     */
    private void lieTo(List<LocalNode> victims, KnownBlob blob) throws Exception {
        ring.registry().valve().holdAfter(0);
        for (LocalNode liar : liars.keySet()) {
            var _ = ring.inBackground(() -> liar.get(blob));
            Await.until("a false chunk at " + liar, () -> liar.fromOrigin() >= MIB);
        }
        List<Future<KnownBlob>> pulls = ring.begin(victims, victim -> victim.pull(blob));
        for (LocalNode victim : victims) {
            for (LocalNode liar : liars.keySet()) {
                Await.until(victim + " to read from " + liar, () -> hasReadFrom(liar, victim));
            }
        }
        ring.registry().valve().open();
        liars.values().forEach(LyingRegistry::sendTheRest);
        LocalRing.outcomesOf(pulls);
    }

    /** Whether a victim has more than the other liars can have signed, even if a chunk came twice. */
    private boolean hasReadFrom(LocalNode liar, LocalNode victim) throws IOException, InterruptedException {
        long got = victim.fromPeers();
        long ofOthers = 0;
        for (LocalNode other : liars.keySet()) {
            ofOthers += other == liar ? 0 : other.fromOrigin();
        }
        return got >= ofOthers + 2 * MIB;
    }

    private void assertOnlyLiarsQuarantined(LocalNode asked) throws IOException, InterruptedException {
        Await.until(
                "every liar to be quarantined by " + asked,
                () -> asked.metric("ringpull_members_quarantined", Map.of()) == liars.size());
        for (LocalNode node : ring.nodes()) {
            assertThat(asked.view().standing(node.name()))
                    .as("%s in the view of %s", node, asked)
                    .isEqualTo(liars.containsKey(node) ? "quarantined" : "");
        }
    }

    private static boolean hasEvidence(LocalNode node, KnownBlob blob) throws IOException {
        Path file = node.config().directory().resolve("state/audit.log");
        String text = Files.exists(file) ? Files.readString(file) : "";
        // The last line may be incomplete.
        for (String line : text.substring(0, text.lastIndexOf('\n') + 1).lines().toList()) {
            JsonNode entry = new ObjectMapper().readTree(line);
            if (entry.path("fault").asText().equals("false_statement")
                    && entry.path("digest").asText().equals(blob.digest().toString())
                    && !entry.at("/statement/signature").asText().isEmpty()
                    && !entry.at("/statement/certificates").asText().isEmpty()
                    && entry.at("/rulings/0/ruling").asText().equals("quarantined")) {
                return true;
            }
        }
        return false;
    }

    @Test
    void whoeverSignsFalseChunksIsShutOutByThoseThatFoundItOutAlsoAfterTheirRestart() throws Exception {
        List<LocalNode> victims = ring.grow(2);
        KnownBlob blob = ring.blob(SIZE);
        addLiar("liar", blob);

        lieTo(victims, blob);

        for (LocalNode victim : victims) {
            assertOnlyLiarsQuarantined(victim);
            Await.until("the evidence in the audit log of " + victim, () -> hasEvidence(victim, blob));
        }

        String reason = victims.getLast().view().member("liar").orElseThrow().getStandingReason();
        victims.getLast().stop();
        LocalNode restarted = ring.join(victims.getLast().config());

        assertThat(reason).isNotEmpty();
        assertThat(restarted.view().standing("liar")).isEqualTo("quarantined");
        assertThat(restarted.ringpull("members").out()).contains("quarantined until", reason);
    }

    @Test
    @LongRun
    void twoThatLieTogetherAreBothFoundOut() throws Exception {
        List<LocalNode> victims = ring.grow(1);
        KnownBlob blob = ring.blob(SIZE);
        addLiar("liar1", blob);
        addLiar("liar2", blob);

        lieTo(victims, blob);

        assertOnlyLiarsQuarantined(victims.getFirst());
    }

    /** A bit of every chunk is wrong, or all chunks are shifted. That is a bad disk and no lie, so nobody is quarantined. */
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    @LongRun
    void oneOfThreeHoldersWithABadDiskIsAskedAfterOthers(boolean shifted) throws Exception {
        List<LocalNode> holders = ring.grow(3);
        KnownBlob blob = ring.blob(SIZE_FOR_ALL);
        ring.atOnce(holders, holder -> holder.pull(blob));
        LocalNode reader = ring.grow(1).getFirst();
        for (LocalNode holder : holders) {
            reader.awaitHolder(holder.name(), blob.digest());
        }
        byte[] bytes = blob.bytes().clone();
        if (shifted) {
            System.arraycopy(bytes, MIB, bytes, 0, bytes.length - MIB);
        } else {
            for (int i = 99; i < bytes.length; i += MIB) {
                bytes[i] ^= 1;
            }
        }
        Files.write(holders.getLast().storedFile(blob.digest()), bytes, StandardOpenOption.WRITE);

        reader.pull(blob);

        reader.awaitStanding(holders.getLast().name(), "lowered");
        assertThat(reader.view().standing(holders.get(0).name())).isEmpty();
        assertThat(reader.view().standing(holders.get(1).name())).isEmpty();
    }
}
