package ringpull.catalog.grant;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayInputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import ringpull.catalog.grant.HubGrants.Answer;
import ringpull.catalog.hub.Hub;
import ringpull.catalog.hub.HubFailed;
import ringpull.catalog.hub.ScriptedHub;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Timeouts;
import ringpull.origin.OriginException;
import ringpull.origin.hub.HubAnswer;
import ringpull.origin.hub.HubPath;
import ringpull.origin.hub.HubRead;
import ringpull.origin.hub.HubReply;

/** A gated model whose hub gives it to one token. */
class HubGrantsTest {
    private static final String COMMIT = "0123456789abcdef0123456789abcdef01234567";
    private static final HubPath FIXED = new HubPath("team/Model/resolve/" + COMMIT + "/weights");
    private static final HubPath MAIN = new HubPath("team/Model/resolve/main/weights");
    private static final HubAnswer FILE = new HubAnswer(
            200,
            new TreeMap<>(Map.of("x-repo-commit", COMMIT)),
            Optional.of(new HubAnswer.HubFile(Digest.of(new byte[] {1}), 1)),
            new byte[0]);

    private Instant now = Instant.parse("2026-01-01T00:00:00Z");
    private final ScriptedHub hub = new ScriptedHub();
    private final List<String> asked = new ArrayList<>();
    private final HubGrants grants = new HubGrants(hub, () -> now, Timeouts.STRETCHED);
    private String reader = "Bearer ours";
    private boolean gone;

    @BeforeEach
    void gate() {
        hub.answers(path -> {
            check();
            asked.add("anybody");
            return new Hub.Response(refusal(), Optional.empty());
        });
        hub.answersClients((path, authorization) -> {
            check();
            asked.add(authorization);
            if (path.isApi()) {
                return shardList();
            }
            return authorization.equals(reader) || path.text().endsWith(".png")
                    ? new HubReply(302, Map.of(), Optional.of(FILE))
                    : new HubReply(403, Map.of("x-error-code", "GatedRepo"), Optional.empty());
        });
    }

    /** The list is public, and so is the picture, which is its largest file. */
    private static HubReply shardList() {
        String entry = "{\"type\":\"file\",\"path\":\"%s\",\"size\":%d,\"oid\":\"" + COMMIT
                + "\",\"lfs\":{\"oid\":\"%064x\"}}";
        String json = IntStream.rangeClosed(1, 21)
                .mapToObj(i -> entry.formatted(i == 21 ? "card.png" : "weights" + i, i, i))
                .toList()
                .toString();
        return new HubReply(
                200, Map.of(), new ByteArrayInputStream(json.getBytes(StandardCharsets.UTF_8)), Optional.empty());
    }

    private Answer askShard(int number, String authorization) throws InterruptedException {
        return ask(new HubPath(FIXED.text() + number), authorization);
    }

    private void readTenShards() throws InterruptedException {
        for (int i = 1; i <= 10; i++) {
            assertThat(askShard(i, "Bearer ours")).isInstanceOf(Answer.Granted.class);
        }
    }

    private void check() throws HubFailed {
        if (gone) {
            throw new HubFailed(new OriginException.Unreachable("no hub"));
        }
    }

    private static HubAnswer refusal() {
        return new HubAnswer(401, new TreeMap<>(), Optional.empty(), new byte[0]);
    }

    private Answer ask(HubPath path, String authorization) throws InterruptedException {
        return grants.ask(new HubRead(path, true, Optional.of(authorization)));
    }

    @Test
    void theHubIsAskedOnceForWhatATokenMayRead() throws InterruptedException {
        assertThat(ask(FIXED, "Bearer ours")).isInstanceOf(Answer.Granted.class);
        now = now.plus(Duration.ofMinutes(14));
        assertThat(ask(FIXED, "Bearer ours")).isInstanceOf(Answer.Granted.class);
        assertThat(asked).containsExactly("anybody", "Bearer ours");

        reader = "nobody";
        now = now.plus(Duration.ofMinutes(1));
        assertThat(ask(FIXED, "Bearer ours"))
                .as("a right that was taken away")
                .isInstanceOfSatisfying(
                        Answer.Relayed.class,
                        answer -> assertThat(answer.reply().headers()).containsEntry("x-error-code", "GatedRepo"));
    }

    @Test
    void aTokenSaysNothingOfAnother() throws InterruptedException {
        assertThat(ask(FIXED, "Bearer ours")).isInstanceOf(Answer.Granted.class);

        assertThat(ask(FIXED, "Bearer wrong")).isInstanceOf(Answer.Relayed.class);
        assertThat(grants.ask(new HubRead(FIXED, true, Optional.empty()))).isInstanceOf(Answer.Open.class);
        assertThat(asked)
                .as("what is gated is asked for by token at once")
                .containsExactly("anybody", "Bearer ours", "Bearer wrong", "anybody");
    }

    @Test
    void whatTheHubSaysToEverybodyOfAGatedModelIsShared() throws InterruptedException {
        assertThat(ask(FIXED, "Bearer ours")).isInstanceOf(Answer.Granted.class);
        HubAnswer open = new HubAnswer(200, new TreeMap<>(), Optional.empty(), new byte[0]);
        hub.answers(_ -> new Hub.Response(open, Optional.empty()));

        assertThat(ask(new HubPath("api/models/team/Model/revision/main"), "Bearer ours"))
                .isInstanceOf(Answer.Open.class);
    }

    @Test
    void whatWasGrantedGoesOnWithoutTheHub() throws InterruptedException {
        assertThat(ask(MAIN, "Bearer ours")).isInstanceOf(Answer.Granted.class);
        gone = true;
        now = now.plus(Duration.ofMinutes(5));

        assertThat(ask(MAIN, "Bearer ours"))
                .isInstanceOfSatisfying(
                        Answer.Granted.class, answer -> assertThat(answer.age()).contains(Duration.ofMinutes(5)));
        assertThat(ask(MAIN, "Bearer new")).isInstanceOf(Answer.Failed.class);
    }

    @Test
    void aRefusalEndsTheGrantsOfThatTokenForTheWholeRepository() throws InterruptedException {
        HubPath otherModel = new HubPath("team/Other/resolve/" + COMMIT + "/weights");
        ask(FIXED, "Bearer ours");
        ask(otherModel, "Bearer ours");
        reader = "Bearer theirs";
        ask(FIXED, "Bearer theirs");

        assertThat(ask(new HubPath("TEAM/model/resolve/main/config.json"), "Bearer ours"))
                .isInstanceOf(Answer.Relayed.class);
        gone = true;

        assertThat(ask(FIXED, "Bearer ours")).isInstanceOf(Answer.Failed.class);
        assertThat(grants.earlier(FIXED, "Bearer ours")).isEmpty();
        assertThat(ask(otherModel, "Bearer ours")).isInstanceOf(Answer.Granted.class);
        assertThat(ask(FIXED, "Bearer theirs")).isInstanceOf(Answer.Granted.class);
        gone = false;
        reader = "Bearer ours";
        assertThat(ask(FIXED, "Bearer ours")).isInstanceOf(Answer.Granted.class);
    }

    @Test
    void aRevisionMeansWhatTheHubSaysNow() throws InterruptedException {
        assertThat(ask(MAIN, "Bearer ours")).isInstanceOf(Answer.Granted.class);
        reader = "nobody";
        now = now.plus(Duration.ofSeconds(5));

        assertThat(ask(MAIN, "Bearer ours")).isInstanceOf(Answer.Relayed.class);
        gone = true;
        assertThat(ask(MAIN, "Bearer ours")).as("the hub took it back").isInstanceOf(Answer.Failed.class);
    }

    @Test
    void oneCheckCoversAllShardsOfACommitForFifteenMinutes() throws InterruptedException {
        readTenShards();
        now = now.plus(Duration.ofMinutes(14));
        assertThat(askShard(11, "Bearer ours"))
                .isInstanceOfSatisfying(
                        Answer.Granted.class,
                        answer -> assertThat(answer.grant().digest().hex()).endsWith("000b"));
        assertThat(asked).filteredOn("Bearer ours"::equals).hasSize(4);

        reader = "nobody";
        now = now.plus(Duration.ofMinutes(1));
        assertThat(askShard(11, "Bearer ours")).isInstanceOf(Answer.Relayed.class);
    }

    @Test
    void refusalEndsTheCheckOfACommit() throws InterruptedException {
        readTenShards();
        reader = "nobody";
        ask(MAIN, "Bearer ours");

        assertThat(askShard(11, "Bearer ours")).isInstanceOf(Answer.Relayed.class);
    }

    @Test
    void publicListAndModelCardOpenNoShard() throws InterruptedException {
        readTenShards();
        for (int i = 0; i < 2; i++) {
            assertThat(ask(new HubPath(FIXED.text() + i + ".png"), "Bearer wrong"))
                    .isInstanceOf(Answer.Granted.class);
        }

        assertThat(askShard(1, "Bearer wrong")).isInstanceOf(Answer.Relayed.class);
    }
}
