package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.NamesTest.APP;

import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Future;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;
import ringpull.Slow;
import ringpull.demo.LocalServer;
import ringpull.origin.hub.ModelHub;
import ringpull.transport.Await;

/** What a pinned tag or branch resolves to while its origin is down. */
@Slow
class PinnedNamesTest extends HubRingFixture {
    private static final String NEWER = "f".repeat(40);
    private static final Duration WEEK = Duration.ofDays(7);

    private KnownBlob push() {
        return ring.image("v1", List.of(ring.blob(20), ring.blob(100_000)));
    }

    /** Moves the tag and the branch, and has a node look at them. */
    private KnownBlob move(LocalNode looking) throws Exception {
        KnownBlob image = push();
        hub.commit(
                NEWER, "weights/model.safetensors", KnownBlob.random(1, 200_000).bytes());
        awaitVersions(looking, image, NEWER);
        return image;
    }

    /** A home repeats its last answer for a second. */
    private void stopOrigins() throws Exception {
        ring.registry().stop();
        hub.stop();
        ring.atOnce(
                ring.nodes(),
                node -> awaitAnswers(node, "the outage", PinnedNamesTest::isStale, PinnedNamesTest::isStale));
    }

    private static boolean isStale(HttpResponse<byte[]> answer) {
        return answer.statusCode() != 200 || !header(answer, "age").isEmpty();
    }

    private void awaitVersions(LocalNode node, KnownBlob image, String commit) throws Exception {
        awaitAnswers(
                node,
                image + " and " + commit,
                answer -> Arrays.equals(answer.body(), image.bytes()),
                answer -> text(answer).contains(commit));
    }

    private void awaitNoVersions(LocalNode node) throws Exception {
        awaitAnswers(node, "no versions", answer -> answer.statusCode() >= 400, answer -> answer.statusCode() >= 400);
    }

    /** Asks for the tag and the branch at the same time, because each request to a stopped origin is retried for seconds. */
    private LocalNode awaitAnswers(
            LocalNode node, String what, Predicate<HttpResponse<byte[]>> tag, Predicate<HttpResponse<byte[]>> branch)
            throws Exception {
        Future<LocalNode> image = ring.inBackground(() -> {
            Await.until(what + " for the tag on " + node, () -> tag.test(node.resolve("v1")));
            return node;
        });
        Await.until(what + " for the branch on " + node, () -> branch.test(node.send("GET", API + "/revision/main")));
        return LocalRing.outcomeOf(image);
    }

    @Test
    void aPinOnOneNodeKeepsTheNameForAllUntilItIsReleased() throws Exception {
        List<LocalNode> nodes = grow(2);
        KnownBlob image = push();
        nodes.getFirst().ringpull("pin", APP + ":v1", NAME);
        stopOrigins();
        ring.skip(WEEK);

        ring.atOnce(nodes, node -> {
            awaitVersions(node, image, ModelHub.COMMIT);
            snapshot(node);
            assertThat(node.run("status").toString()).doesNotContain("pinned version");
            return node;
        });
        nodes.getFirst().ringpull("unpin", APP + ":v1");
        nodes.getFirst().ringpull("unpin", NAME);
        for (LocalNode node : nodes) {
            awaitNoVersions(node);
        }
    }

    @Test
    void aVersionThatTheRingLacksDoesNotHideThePinEvenAfterADrain() throws Exception {
        LocalNode leaving = grow(1).getFirst();
        KnownBlob pinned = push();
        leaving.ringpull("pin", APP + ":v1", NAME);
        KnownBlob newer = move(leaving);
        assertThat(header(leaving.send("HEAD", FILES + "main/config.json"), "x-repo-commit"))
                .isEqualTo(NEWER);
        LocalNode staying = grow(1).getFirst();
        leaving.ringpull("drain");
        leaving.stop();
        staying.stop();
        LocalNode node = ring.start(staying.config().joining());
        stopOrigins();

        awaitVersions(node, pinned, ModelHub.COMMIT);
        assertThat(header(node.send("HEAD", FILES + "main/config.json"), "x-repo-commit"))
                .isEqualTo(ModelHub.COMMIT);
        node.ringpull("pull", NAME, "--to", temp.resolve("model").toString());
        assertThat(temp.resolve("model/weights/model.safetensors")).hasBinaryContent(WEIGHTS);
        assertThat(node.run("status").toString())
                .contains(APP + ":v1 resolves to its pinned version", NAME + "@main resolves to its pinned version");

        ring.registry().restart();
        awaitVersions(node, newer, ModelHub.COMMIT);
        assertThat(node.run("status").toString()).doesNotContain(APP + ":v1 resolves");
    }

    @Test
    void aLoadThatHasBegunWithANewerCommitGetsNoFilesOfThePinnedOne() throws Exception {
        LocalNode node = grow(1).getFirst();
        node.ringpull("pin", NAME);
        hub.commit(
                NEWER, "weights/model.safetensors", KnownBlob.random(1, 200_000).bytes());
        assertThat(header(node.send("GET", FILES + "main/config.json"), "x-repo-commit"))
                .isEqualTo(NEWER);
        hub.stop();

        assertThat(node.send("GET", FILES + "main/weights/model.safetensors").statusCode())
                .isGreaterThanOrEqualTo(400);

        ring.skip(Duration.ofMinutes(11));
        for (String file : hub.files().keySet()) {
            assertThat(header(node.send("GET", FILES + "main/" + file), "x-repo-commit"))
                    .isEqualTo(ModelHub.COMMIT);
        }
        assertThat(node.run("status").toString()).contains("resolves to its pinned version");
    }

    @Test
    void aLaterPinOfOneFileDoesNotHideAWholeVersion() throws Exception {
        List<LocalNode> nodes = grow(3);
        KnownBlob image = push();
        nodes.get(0).ringpull("pin", APP + ":v1", NAME);
        move(nodes.get(1));
        nodes.get(1).ringpull("pin", "--include", "config.json", NAME);
        stopOrigins();

        awaitVersions(nodes.get(2), image, ModelHub.COMMIT);
    }

    @Test
    void aNewerVersionThatTheRingHasWholeWins() throws Exception {
        List<LocalNode> nodes = grow(2);
        push();
        nodes.getFirst().ringpull("pin", APP + ":v1", NAME);
        KnownBlob newer = move(nodes.getLast());
        nodes.getLast().ringpull("pull", APP + ":v1", NAME);
        stopOrigins();
        ring.skip(WEEK);

        awaitVersions(nodes.getFirst(), newer, NEWER);
    }

    @Test
    void aNewerVersionDoesNotWinOnANodeThatHasNoSpaceForIt() throws Exception {
        List<LocalNode> nodes = grow(2);
        LocalNode full = nodes.getFirst();
        KnownBlob pinned = push();
        full.ringpull("pin", APP + ":v1", NAME);
        move(nodes.getLast());
        nodes.getLast().ringpull("pull", APP + ":v1", NAME);
        full.awaitHolder(nodes.getLast().name(), KnownBlob.random(1, 200_000).digest());
        LocalNode.write(full.config().quota("1200 KiB"));
        full.ringpull("reload");
        stopOrigins();

        awaitVersions(full, pinned, ModelHub.COMMIT);
    }

    @Test
    void aPinSaysThatThereIsNoSpaceForTheFileList() throws Exception {
        byte[] weights = KnownBlob.random(1, 1_500_000).bytes();
        hub.with("weights/model.safetensors", weights);
        LocalNode full = grow(1).getFirst();
        full.ringpull("pin", NAME);
        hub.push(NEWER, "weights/model.safetensors", weights);
        full.ringpull("pull", NAME + "@" + NEWER);
        LocalNode.write(full.config().quota("1 MiB"));
        full.ringpull("reload");
        full.evict();

        assertThat(full.run("pin", NAME + "@" + NEWER).err()).contains("not enough space");
    }

    @Test
    void aConfiguredLimitAppliesToPinsToo() throws Exception {
        LocalNode node = ring.join(
                ring.config("n").more("[hub]\nendpoints = ['" + hub.url() + "']\nmirror.tag_stale_max = '24 h'\n"));
        KnownBlob image = push();
        node.ringpull("pin", APP + ":v1", NAME);
        stopOrigins();
        awaitVersions(node, image, ModelHub.COMMIT);

        ring.skip(WEEK);

        awaitNoVersions(node);
    }

    @Test
    void aPinByDigestOrCommitDoesNotDecideWhatTheNameMeans() throws Exception {
        LocalNode node = grow(1).getFirst();
        node.ringpull("pin", APP + "@" + push().digest(), NAME + "@" + ModelHub.COMMIT);
        stopOrigins();

        awaitNoVersions(node);
    }

    @Test
    void aDeletionEndsAPinnedName() throws Exception {
        LocalNode node = grow(1).getFirst();
        push();
        node.ringpull("pin", APP + ":v1", NAME);
        ring.registry().clear();
        hub.rule(exchange -> {
            exchange.getResponseHeaders().set("X-Error-Code", "RevisionNotFound");
            LocalServer.send(exchange, 404, new byte[0]);
            return true;
        });
        awaitNoVersions(node);
        stopOrigins();
        ring.skip(WEEK);

        awaitNoVersions(node);
    }

    @Test
    void aPinDoesNotOpenAModelThatHasBecomeGated() throws Exception {
        LocalNode node = grow(1).getFirst();
        node.ringpull("pin", NAME);
        hub.gate();
        awaitNoVersions(node);
        stopOrigins();
        ring.skip(WEEK);

        assertThat(node.send("GET", FILES + "main/config.json").statusCode()).isEqualTo(401);
    }
}
