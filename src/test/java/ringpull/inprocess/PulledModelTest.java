package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.common.util.concurrent.Uninterruptibles;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import ringpull.Slow;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.origin.OriginContract;
import ringpull.origin.hub.ModelHub;
import ringpull.transport.Await;

/** A model that the ring has loads while the hub is down, whatever the loader asks. */
@Slow
class PulledModelTest extends HubRingFixture {
    private static final List<String> BY_BRANCH = List.of(
            "200 " + API,
            "200 " + API + "/refs",
            "200 " + API + "/revision/main?blobs=true",
            "200 " + API + "/tree/main?recursive=False&expand=True",
            "404 " + API + "/tree/main/additional_chat_templates?recursive=false&expand=false",
            "200 " + FILES + "main/config.json",
            "200 " + FILES + "main/weights/model.safetensors",
            "404 " + FILES + "main/adapter_config.json");
    private static final List<String> BY_COMMIT = List.of(
            "200 " + API + "/revision/" + ModelHub.COMMIT,
            "200 " + API + "/tree/" + ModelHub.COMMIT + "/weights",
            "200 " + AT_COMMIT + "config.json",
            "200 " + AT_COMMIT + "weights/model.safetensors",
            "404 " + AT_COMMIT + "added_tokens.json");

    private void assertAnswers(LocalNode node, List<String> expected) throws InterruptedException {
        List<Future<String>> answers = expected.stream()
                .map(line -> line.substring(4))
                .map(path -> ring.inBackground(() -> node.send("GET", path).statusCode() + " " + path))
                .toList();
        assertThat(LocalRing.outcomesOf(answers)).isEqualTo(expected);
    }

    @Test
    void aSecondNodeDoesNotLookUpEachOfManySmallFiles() throws Exception {
        for (int i = 0; i < 60; i++) {
            hub.with("samples/" + i + ".json", ("sample " + i).getBytes(UTF_8));
        }
        LocalNode first = grow(1).getFirst();
        first.ringpull("pull", NAME);
        grow(1);
        LocalNode late = ring.nodes().getLast();
        for (byte[] file : hub.files().values()) {
            late.awaitHolder(first.name(), Digest.of(file));
        }
        int earlier = hub.requests().size();

        late.ringpull("pull", NAME, "--to", temp + "/copy");

        assertThat(hub.requests().stream().skip(earlier)).noneMatch(request -> request.contains("/samples/"));
        hub.files()
                .forEach((path, bytes) ->
                        assertThat(temp.resolve("copy/" + path)).hasBinaryContent(bytes));
    }

    @Test
    void aPublicReadmeOpensNoOtherFileOfAModelThatHasBecomeGated() throws Exception {
        hub.with("README.md", "the largest file".getBytes(UTF_8)).with("recipe.yaml", "gated".getBytes(UTF_8));
        LocalNode node = grow(1).getFirst();
        node.ringpull("pull", NAME);
        hub.rule(exchange -> {
            String path = exchange.getRequestURI().getPath();
            boolean isGated = path.contains("/resolve/") && !path.endsWith("README.md");
            if (isGated) {
                exchange.getResponseHeaders().set("X-Error-Code", "GatedRepo");
                exchange.sendResponseHeaders(401, -1);
            }
            return isGated;
        });
        assertThat(node.send("HEAD", FILES + "main/config.json").statusCode()).isEqualTo(401);

        Ran ran = node.run("pull", NAME, "--include=*.md", "--include=*.yaml", "--to", temp + "/copy");

        assertThat(ran.exitCode()).as("%s", ran).isNotZero();
        assertThat(temp.resolve("copy/recipe.yaml")).doesNotExist();
        node.ringpull("pull", NAME, "--include=README.md", "--to", temp + "/card");
        assertThat(temp.resolve("card/README.md")).hasContent("the largest file");
    }

    @Test
    void everyNodeAnswersFromTheList() throws Exception {
        hub.with("code/__init__.py", new byte[0]);
        LocalNode first = grow(1).getFirst();
        first.ringpull("pull", NAME);
        hub.stop();
        grow(1);
        LocalNode late = ring.nodes().getLast();
        late.awaitHolder(first.name(), Digest.of(WEIGHTS));

        for (LocalNode node : List.of(first, late)) {
            assertAnswers(node, BY_BRANCH);
            assertAnswers(node, BY_COMMIT);
            assertThat(node.send("GET", AT_COMMIT + "code/__init__.py").statusCode())
                    .isEqualTo(200);
        }
        HttpResponse<byte[]> head = late.send("HEAD", FILES + "main/config.json");
        assertThat(header(head, "etag")).isEqualTo('"' + ModelHub.gitName(CONFIG) + '"');
        assertThat(header(head, "x-repo-commit")).isEqualTo(ModelHub.COMMIT);
        assertThat(header(head, "age")).isNotEmpty();
        late.ringpull("pull", NAME + "/weights");
    }

    @Test
    void theListOutlastsARestart() throws Exception {
        LocalNode node = grow(1).getFirst();
        node.ringpull("pull", NAME);
        hub.stop();
        node.stop();

        LocalNode restarted = ring.start(node.config());

        assertAnswers(restarted, BY_COMMIT);
        assertAnswers(restarted, BY_BRANCH);
    }

    @Test
    void aSnapshotAlsoRecordsTheListAndLaterLoadsAskOnlyForTheBranch() throws Exception {
        LocalNode node = grow(1).getFirst();
        snapshot(node);
        AtomicInteger attempts = new AtomicInteger();
        Await.until("a missing file is answered without the hub", () -> {
            hub.requests().clear();
            return node.send("HEAD", AT_COMMIT + attempts.incrementAndGet()).statusCode() == 404
                    && hub.requests().isEmpty();
        });

        snapshot(node);

        assertThat(hub.requests()).containsExactly("GET " + API.substring("/hf".length()) + "/revision/main");
        hub.stop();
        assertAnswers(node, BY_BRANCH);
    }

    @Test
    void anOlderAnswerForAFileDoesNotMixTwoCommits() throws Exception {
        LocalNode node = grow(1).getFirst();
        assertThat(node.send("GET", FILES + "main/config.json").body()).isEqualTo(CONFIG);
        byte[] newer = "{\"hidden_size\": 16}".getBytes(UTF_8);
        hub.commit("f".repeat(40), "config.json", newer);
        node.ringpull("pull", NAME);
        hub.stop();

        assertThat(node.send("GET", FILES + "main/config.json").body()).isEqualTo(newer);
    }

    @Test
    void aSilentHubIsNotWaitedFor() throws Exception {
        ring.useTimeouts(Timeouts.STRETCHED
                .withStandard(Wait.HUB, Wait.KNOWN_SILENCE)
                .with(Wait.HUB_SILENCE, Duration.ofSeconds(4))
                .with(Wait.REGISTRY_SILENCE, Duration.ofSeconds(4)));
        LocalNode node = grow(1).getFirst();
        node.ringpull("pull", NAME);
        Semaphore silence = new Semaphore(0);
        hub.rule(_ -> {
            silence.acquireUninterruptibly();
            return true;
        });
        try {
            assertAnswers(node, BY_BRANCH);
        } finally {
            silence.release(1_000);
        }
    }

    @Test
    void aBranchIsAwaitedForLongerThanAFile() throws Exception {
        ring.useTimeouts(Timeouts.STRETCHED.with(Wait.HUB_SILENCE, Duration.ofMillis(100)));
        LocalNode node = grow(1).getFirst();
        node.ringpull("pull", NAME);
        String commit = "2".repeat(40);
        hub.push(commit, "config.json", new byte[2]);
        hub.rule(_ -> {
            Uninterruptibles.sleepUninterruptibly(Duration.ofMillis(400));
            return false;
        });

        assertThat(text(node.send("GET", API + "/revision/main"))).contains(commit);
    }

    @Test
    void aListOpensNoFileThatBecameGated() throws Exception {
        LocalNode node = grow(1).getFirst();
        node.ringpull("pull", NAME);
        hub.gateFiles();
        assertThat(node.send("HEAD", FILES + "main/config.json").statusCode()).isEqualTo(401);
        hub.stop();

        assertAnswers(
                node, List.of("401 " + AT_COMMIT + "weights/model.safetensors", "401 " + FILES + "main/config.json"));
    }

    /** Follows the links, and returns the number of entries. */
    private static int countEntries(LocalNode node, String firstPage) throws Exception {
        int entries = 0;
        for (String path = firstPage; !path.isEmpty(); ) {
            HttpResponse<byte[]> page = node.send("GET", path);
            assertThat(page.statusCode()).as("%s: %s", path, text(page)).isEqualTo(200);
            entries += new ObjectMapper().readTree(page.body()).size();
            path = header(page, "link").replaceFirst("<http://[^/]+([^>]+)>.*", "$1");
        }
        return entries;
    }

    @Test
    void aLongListIsPagedFromTheRecordOfAnotherNode() throws Exception {
        for (int i = 0; i < 1_100; i++) {
            hub.with("row-" + i, CONFIG);
        }
        List<LocalNode> nodes = grow(2);
        LocalNode first = nodes.getFirst();
        first.send("GET", AT_COMMIT + "config.json");
        // Older loaders spell the query differently, so the ring has no record of the pages that newer ones request.
        int entries = countEntries(first, TREE.replace("true", "True"));
        Await.until("the list is recorded", () -> {
            hub.requests().clear();
            first.send("HEAD", AT_COMMIT + System.nanoTime());
            return hub.requests().isEmpty();
        });
        hub.stop();
        Await.until(
                "the other node finds the list",
                () -> nodes.getLast().send("GET", TREE).statusCode() == 200);

        assertThat(countEntries(nodes.getLast(), TREE)).isEqualTo(entries).isGreaterThan(1_100);
    }

    @Test
    void aStoredFileIsOfferedWithXetAsVerified() throws Exception {
        hub.with("large", OriginContract.random(17 * LocalRing.MIB));
        LocalNode node = grow(1).getFirst();
        node.ringpull("pull", NAME);

        HttpResponse<byte[]> head = node.send("HEAD", AT_COMMIT + "large", "User-Agent", "hf_hub/2.5.0");

        assertThat(header(head, "x-xet-refresh-route")).contains("/token/verified/");
    }
}
