package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.LocalRing.MIB;

import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Future;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import ringpull.Slow;
import ringpull.cluster.ring.Restriction;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.transport.Await;

/** While a home, a holder or an origin is silent, the next source is asked too. */
@Slow
class SilentSourcesTest extends LocalRingFixture {
    private int manifests;

    private SilentMember addSilent() throws Exception {
        SilentMember silent = new SilentMember(ring.nodes().getFirst().control());
        for (LocalNode node : ring.nodes()) {
            node.awaitEligible(ring.nodes().size() + 1);
        }
        return silent;
    }

    private boolean isHome(String member, Digest key) throws Exception {
        return ring.nodes().getFirst().view().home(key).equals(member);
    }

    private KnownBlob withHome(String member, Supplier<KnownBlob> blobs) throws Exception {
        KnownBlob blob = blobs.get();
        return isHome(member, blob.digest()) ? blob : withHome(member, blobs);
    }

    private String tagWithHome(String member) {
        for (int i = 0; ; i++) {
            String key = "tag " + LocalRing.REGISTRY + "/" + LocalRing.REPOSITORY + ":v" + i;
            if (ring
                    .nodes()
                    .getFirst()
                    .ring()
                    .orderOfEquals(Digest.of(key.getBytes(StandardCharsets.UTF_8)), 1)
                    .stream()
                    .allMatch(home -> home.name().equals(member))) {
                return "v" + i;
            }
        }
    }

    private KnownBlob manifest(KnownBlob config) {
        return ring.image("m" + ++manifests, List.of(config, ring.blob(10)));
    }

    /** Requests all blobs on all nodes at once. */
    private List<Future<KnownBlob>> beginAll(List<KnownBlob> blobs) {
        List<Future<KnownBlob>> pulls = new ArrayList<>();
        blobs.forEach(blob -> pulls.addAll(ring.begin(ring.nodes(), node -> node.pull(blob))));
        return pulls;
    }

    private void awaitAnnounced(SilentMember silent, List<KnownBlob> blobs) throws Exception {
        blobs.forEach(silent::announce);
        for (LocalNode node : ring.nodes()) {
            for (KnownBlob blob : blobs) {
                node.awaitHolder(SilentMember.NAME, blob.digest());
            }
        }
    }

    @Test
    void oneSubstituteAsksTheRegistryForASilentHome() throws Exception {
        List<LocalNode> nodes = ring.grow(3);
        try (SilentMember silent = addSilent()) {
            KnownBlob config = ring.blob(300);
            KnownBlob manifest = withHome(SilentMember.NAME, () -> manifest(ring.blob(10)));
            String tag = tagWithHome(SilentMember.NAME);
            ring.registry().tag(tag, manifest(config).bytes());

            List<Future<Integer>> resolved = ring.begin(
                    nodes,
                    node -> node.send(
                                    "HEAD",
                                    "/v2/" + LocalRing.REPOSITORY + "/manifests/" + tag + "?ns=" + LocalRing.REGISTRY)
                            .statusCode());
            List<Future<KnownBlob>> pulls = beginAll(List.of(manifest));
            silent.awaitRequests(nodes.size());
            assertThat(pulls).noneMatch(Future::isDone);
            ring.clock().advance(Wait.SILENCE);
            ring.whileTimePasses(() -> {
                LocalRing.outcomesOf(pulls);
                assertThat(LocalRing.outcomesOf(resolved)).containsOnly(200);

                ring.atOnce(nodes, node -> node.resolve(tag));
                return LocalRing.outcomesOf(beginAll(List.of(config))); // its home is the tag's
            });

            assertThat(ring.registry().downloads(manifest.digest())).hasSize(1);
            assertThat(ring.registry().downloads(config.digest())).hasSize(1);
        }
    }

    @Test
    void aHomeThatWaitsForTheRegistryIsNotReplaced() throws Exception {
        List<LocalNode> nodes = ring.grow(3);
        KnownBlob manifest = manifest(ring.blob(10));
        ring.atOnce(
                nodes, node -> node.send("HEAD", manifest.path(LocalRing.REPOSITORY) + "?ns=" + LocalRing.REGISTRY));
        ring.registry().valve().holdAnswers();
        List<Future<KnownBlob>> pulls = ring.begin(nodes, node -> node.pull(manifest));
        Await.until(
                "the home's request",
                () -> !ring.registry().downloads(manifest.digest()).isEmpty());
        Timeouts timeouts = ring.clock().timeouts();
        long endNanos = timeouts.clock().getAsLong() + timeouts.nanos(Wait.SILENCE) * 5 / 4;
        ring.clock().advanceUntil("the silence to pass", () -> timeouts.clock().getAsLong() - endNanos > 0);
        ring.registry().valve().open();

        LocalRing.outcomesOf(pulls);
        assertThat(ring.registry().downloads(manifest.digest())).hasSize(1);
    }

    @Test
    void blobsOfASilentHolderLeaveTheRegistryOnce() throws Exception {
        // A probe of the registry's speed would count as a request.
        ring.useTimeouts(ring.clock().timeouts().with(Wait.SLOW_CHECK, Duration.ofHours(1)));
        ring.grow(2);
        try (SilentMember silent = addSilent()) {
            List<KnownBlob> small = List.of(
                    withHome(SilentMember.NAME, () -> ring.blob(600)),
                    withHome("n1", () -> ring.blob(600)),
                    withHome("n2", () -> manifest(ring.blob(10))));
            KnownBlob medium = withHome("n1", () -> ring.blob(100_000));
            KnownBlob large = withHome("n2", () -> ring.blob(MIB));
            List<KnownBlob> all = new ArrayList<>(small);
            all.addAll(List.of(medium, large));
            awaitAnnounced(silent, all);

            ring.whileTimePasses(() -> LocalRing.outcomesOf(beginAll(all)));

            for (KnownBlob blob : small) {
                assertThat(ring.registry().downloads(blob.digest()))
                        .as(ring.traces(blob))
                        .hasSize(1);
            }
            assertThat(ring.traces(large))
                    .as("the registry was asked before the holder's timeouts had passed twice")
                    .doesNotContainPattern("(?s)n1:.*sent nothing.*sent nothing.*n2:");
        }
    }

    @Test
    void anotherHolderIsAskedBeforeTheRegistry() throws Exception {
        List<LocalNode> nodes = ring.grow(2);
        try (SilentMember silent = addSilent()) {
            KnownBlob blob = withHome("n1", () -> ring.blob(9 * MIB));
            nodes.getFirst().add(blob);
            ring.awaitHolder(nodes.getFirst(), blob);
            awaitAnnounced(silent, List.of(blob));

            ring.whileTimePasses(() -> nodes.getLast().pull(blob));

            assertThat(ring.registry().requests(blob.digest())).isEmpty();
            assertThat(ring.traces(blob)).doesNotContain("sent nothing");
        }
    }

    @Test
    void aPausedNodeAsksTheRegistryBesideASilentHolder() throws Exception {
        LocalNode node = ring.grow(1).getFirst();
        node.ringpull("pause");
        try (SilentMember silent = addSilent()) {
            KnownBlob blob = ring.blob(3 * MIB);
            awaitAnnounced(silent, List.of(blob));

            ring.whileTimePasses(() -> node.pull(blob));

            assertThat(ring.registry().requests(blob.digest())).hasSize(1);
            assertThat(ring.traces(blob)).doesNotContainPattern("(?s)sent nothing.*sent nothing");
        }
    }

    @Test
    void aPausedNodeReadsASparedOrLateHolderWhileTheRegistryHangs() throws Exception {
        List<LocalNode> nodes = ring.grow(2);
        LocalNode holder = nodes.getFirst();
        LocalNode reader = nodes.getLast();
        KnownBlob spared = ring.blob(3 * MIB);
        KnownBlob late = ring.blob(3 * MIB);
        holder.add(spared);
        ring.awaitHolder(holder, spared);
        nodes.forEach(node -> node.ringpull("pause"));
        Await.until(
                "both pauses",
                () -> reader.ring()
                        .with(Restriction.PAUSED)
                        .contains(holder.ring().self().id()));
        ring.registry().valve().holdAnswers();

        List<Future<KnownBlob>> pulls =
                List.of(ring.inBackground(() -> reader.pull(spared)), ring.inBackground(() -> reader.pull(late)));
        Await.until(
                "the request", () -> !ring.registry().requests(late.digest()).isEmpty());
        holder.add(late);

        ring.whileTimePasses(() -> LocalRing.outcomesOf(pulls));
        assertThat(reader.fromOrigin()).isZero();
        assertThat(ring.registry().requests(spared.digest())).hasSize(1);
    }

    @Test
    void theRegistryAnswersForASilentMirrorWhichIsThenAskedLast() throws Exception {
        try (BlobRegistry mirror = new BlobRegistry()) {
            mirror.valve().holdAnswers();
            URI registry = ring.registry().url();
            LocalNode node = ring.join(ring.config("n")
                    .more("[[registry]]\nname = 'two.test'\nendpoints = ['%s', '%s']\n"
                            .formatted(mirror.url(), registry)));
            KnownBlob first = ring.blob(2 * MIB);
            KnownBlob second = ring.blob(2 * MIB);

            Future<byte[]> waiting = ring.inBackground(
                    () -> GatewayFixture.get(node, "two.test", first).body());
            Await.until("the request", () -> !mirror.requests(first.digest()).isEmpty());
            assertThat(ring.registry().requests(first.digest())).isEmpty();
            ring.clock().advance(Wait.SILENCE);

            assertThat(LocalRing.outcomeOf(waiting)).isEqualTo(first.bytes());
            assertThat(GatewayFixture.get(node, "two.test", second).body()).isEqualTo(second.bytes());

            assertThat(mirror.requests(first.digest())).hasSize(1);
            assertThat(mirror.requests(second.digest())).isEmpty();
        }
    }
}
