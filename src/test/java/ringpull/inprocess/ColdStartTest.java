package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.LocalRing.MIB;

import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Future;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import ringpull.LongRun;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.demo.NodeConfig;
import ringpull.transport.Await;

/** Several daemons want the same blob at the same moment, and none of them has it. */
class ColdStartTest extends LocalRingFixture {
    private static final int NODES = 6;
    private static final int SIZE = 24 * MIB + 3;

    /**
     * What may be read twice. When a home moves the end of a lease to an idle member, the first reader may have begun the
     * next chunk already.
     */
    private static final int OVERLAP_BYTES = 2 * MIB;

    private static final Pattern PEERS = Pattern.compile("read from ([0-9]+) peers?");

    private Valve valve() {
        return ring.registry().valve();
    }

    private static long fromOrigin(List<LocalNode> nodes) throws IOException, InterruptedException {
        long bytes = 0;
        for (LocalNode node : nodes) {
            bytes += node.fromOrigin();
        }
        return bytes;
    }

    private void assertOneCopy(long bytes, KnownBlob blob) {
        assertThat(bytes)
                .as(() -> "bytes from the registry" + ring.traces(blob))
                .isBetween((long) blob.sizeBytes(), (long) blob.sizeBytes() + OVERLAP_BYTES);
    }

    @Test
    void theRegistrySendsOneCopyOfAnImage() throws Exception {
        List<LocalNode> nodes = ring.grow(NODES);
        KnownBlob large = ring.blob(SIZE);
        List<KnownBlob> blobs = List.of(ring.blob(300), ring.blob(2_000), ring.blob(5 * MIB + 1), large);
        KnownBlob manifest = ring.image("v1", blobs);

        ring.atOnce(nodes, node -> node.ringpull("pull", LocalRing.REGISTRY + "/" + LocalRing.REPOSITORY + ":v1"));

        long otherBytes = (long) manifest.sizeBytes() - large.sizeBytes();
        for (KnownBlob blob : blobs) {
            otherBytes += blob.sizeBytes();
            for (LocalNode node : nodes) {
                assertThat(node.storedFile(blob.digest())).hasSize(blob.sizeBytes());
            }
        }
        assertOneCopy(valve().sentBytes() - otherBytes, large);
    }

    @Test
    void aMemberThatIsNotYetEligibleSharesTheDownloadWithTheOnlyHome() throws Exception {
        LocalNode home = ring.grow(1).getFirst();
        NodeConfig config = ring.seeded(ring.config("late"));
        ring.useTimeouts(Timeouts.STRETCHED.with(Wait.ELIGIBLE_AFTER, Duration.ofHours(1)));
        List<LocalNode> nodes = List.of(home, ring.start(config));
        for (LocalNode node : nodes) {
            Await.until("two members, and a home", () -> {
                String members = node.ringpull("members", "--json").out();
                return members.contains("\"eligible\":true") && members.contains("\"eligible\":false");
            });
        }
        KnownBlob blob = ring.blob(SIZE);
        valve().holdAfter(4 * MIB);

        List<Future<KnownBlob>> pulls = ring.begin(nodes, node -> node.pull(blob));
        Await.until(
                "chunks from the other node",
                () -> nodes.getFirst().fromPeers() + nodes.getLast().fromPeers() > 0);
        valve().open();

        for (Future<KnownBlob> pull : pulls) {
            LocalRing.outcomeOf(pull);
        }
        assertOneCopy(valve().sentBytes(), blob);
    }

    @Test
    void thoseWhoFindTheOnlyHolderGoneShareTheWork() throws Exception {
        List<LocalNode> nodes = ring.grow(4);
        KnownBlob blob = ring.blob(SIZE);
        LocalNode holder = nodes.get(ring.home(blob.digest()) == nodes.getFirst() ? 1 : 0);
        holder.pull(blob);
        ring.awaitHolder(holder, blob);
        long before = valve().sentBytes();

        holder.kill();
        ring.atOnce(ring.nodes(), node -> node.pull(blob));

        assertOneCopy(valve().sentBytes() - before, blob);
    }

    @Test
    void theHomeAndTheOneThatReadsMostDie() throws Exception {
        ring.useTimeouts(Timeouts.QUICK_RING);
        List<LocalNode> nodes = ring.grow(NODES);
        KnownBlob blob = ring.blob(SIZE);
        LocalNode home = ring.home(blob.digest());
        valve().holdAfter(12 * MIB);
        List<Future<KnownBlob>> pulls = ring.begin(nodes, node -> node.pull(blob));
        Await.until("a part of the blob", () -> fromOrigin(nodes) >= 6 * MIB);
        List<LocalNode> others = nodes.stream().filter(node -> node != home).toList();
        List<Long> read = ring.atOnce(others, LocalNode::fromOrigin);

        home.kill();
        others.get(read.indexOf(Collections.max(read))).kill();
        valve().open();

        assertThat(ring.nodes()).hasSize(NODES - 2);
        for (LocalNode survivor : ring.nodes()) {
            LocalRing.outcomeOf(pulls.get(nodes.indexOf(survivor)));
        }
    }

    @Test
    void whoeverJoinsHalfWayGetsWhatIsThereFromMany() throws Exception {
        List<LocalNode> nodes = ring.grow(NODES);
        KnownBlob blob = ring.blob(2 * SIZE);
        valve().holdAfter(SIZE);
        List<Future<KnownBlob>> pulls = ring.begin(nodes, node -> node.pull(blob));
        Await.until("half of the blob", () -> valve().sentBytes() == SIZE);
        // Slow enough that the blob stays incomplete, and fast enough that no lease is revoked.
        valve().limit(4 * MIB);
        valve().holdAfter(SIZE - 2 * MIB);

        LocalNode late = ring.grow(1).getFirst();
        Future<KnownBlob> last = ring.inBackground(() -> late.pull(blob));
        Await.until("the new member to catch up", () -> late.fromPeers() >= 16 * MIB);
        valve().open();

        LocalRing.outcomesOf(pulls);
        LocalRing.outcomeOf(last);
        String trace = late.ringpull("trace", blob.digest().toString()).out();
        Matcher peers = PEERS.matcher(trace);
        assertThat(peers.find()).as(trace).isTrue();
        assertThat(Integer.parseInt(peers.group(1))).as(trace).isGreaterThanOrEqualTo(3);
        assertOneCopy(fromOrigin(ring.nodes()), blob);
    }

    @Test
    @LongRun
    void whoeverComesWhenAllAreDoneGetsItFromManyAndNothingFromTheRegistry() throws Exception {
        List<LocalNode> nodes = ring.grow(4);
        KnownBlob blob = ring.blob(32 * MIB);
        ring.atOnce(nodes, node -> node.pull(blob));
        LocalNode late = ring.grow(1).getFirst();
        for (LocalNode node : nodes) {
            late.awaitHolder(node.name(), blob.digest());
        }
        long sent = valve().sentBytes();
        assertOneCopy(sent, blob);
        List<Long> before = ring.atOnce(nodes, LocalNode::toPeers);

        late.pull(blob);

        List<Long> given = ring.atOnce(nodes, node -> node.toPeers() - before.get(nodes.indexOf(node)));
        assertThat(given).filteredOn(bytes -> bytes >= MIB).hasSizeGreaterThanOrEqualTo(2);
        assertThat(late.fromPeers()).isEqualTo(blob.sizeBytes());
        assertThat(valve().sentBytes()).isEqualTo(sent);
    }

    @ParameterizedTest
    @LongRun
    @EnumSource(FaultyRegistry.Illness.class)
    void aFaultyRegistryIsReadOnceToo(FaultyRegistry.Illness illness) throws Exception {
        try (FaultyRegistry faulty = new FaultyRegistry(illness)) {
            List<LocalNode> nodes = ring.grow(3, config -> ring.config(config.name(), faulty.url()));
            KnownBlob blob = faulty.add(KnownBlob.random(1, SIZE));

            ring.atOnce(nodes, node -> node.pull(blob));

            assertThat(faulty.failures()).isPositive();
            assertOneCopy(fromOrigin(nodes), blob);
            if (illness == FaultyRegistry.Illness.WHOLE) {
                // Each member that asks for a range hangs up on the whole blob, and leaves some megabytes in its
                // socket.
                assertThat(faulty.valve().sentBytes()).isLessThan(2L * SIZE);
            } else {
                assertOneCopy(faulty.valve().sentBytes(), blob);
            }
        }
    }

    @Test
    void nodesInZonesAndANodeWithoutOneShareADownload() throws Exception {
        for (String zone : List.of("a/", "b/")) {
            ring.grow(2, config -> config.rack(zone));
        }
        ring.grow(1);
        KnownBlob blob = ring.blob(SIZE);

        ring.atOnce(ring.nodes(), node -> node.pull(blob));

        assertOneCopy(valve().sentBytes(), blob);
    }
}
