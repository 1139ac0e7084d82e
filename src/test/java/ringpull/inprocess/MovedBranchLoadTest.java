package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.util.concurrent.Uninterruptibles;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.Slow;
import ringpull.core.limits.Wait;

/** A load gets the commit that its branch has at the hub, on the branch's home and on other nodes. */
@Slow
class MovedBranchLoadTest extends HubRingFixture {
    private static final Duration FOR_FIXED_ANSWERS = Duration.ofSeconds(2);

    private String[] headers(boolean isPrivate) {
        if (isPrivate) {
            hub.gate();
        }
        return isPrivate ? TOKEN : new String[0];
    }

    private String push(int number) {
        String commit = Integer.toString(number).repeat(40);
        hub.push(commit, "config.json", commit.getBytes(UTF_8));
        return commit;
    }

    private static String file(LocalNode node, String... headers) throws IOException, InterruptedException {
        return text(node.send("GET", FILES + "main/config.json", headers));
    }

    private static String revision(LocalNode node, String... headers) throws IOException, InterruptedException {
        return text(node.send("GET", API + "/revision/main", headers));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aLoadJustAfterAPushGetsIt(boolean isPrivate) throws Exception {
        String[] headers = headers(isPrivate);
        List<LocalNode> nodes = grow(2);

        for (int number = 1; number <= 4; number++) {
            String commit = push(number);
            for (LocalNode node : number % 2 == 0 ? nodes : nodes.reversed()) {
                assertThat(file(node, headers)).isEqualTo(commit);
                assertThat(revision(node, headers)).contains(commit);
            }
        }
    }

    /** The hub is slower than all waits but the one for its silence. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aSlowHubGivesTheNewCommit(boolean isPrivate) throws Exception {
        ring.useTimeouts(ring.clock()
                .timeouts()
                .with(Wait.HUB, FOR_FIXED_ANSWERS)
                .with(Wait.HOME_ANSWER, FOR_FIXED_ANSWERS.dividedBy(2))
                .with(Wait.KNOWN_SILENCE, FOR_FIXED_ANSWERS.dividedBy(2)));
        String[] headers = headers(isPrivate);
        List<LocalNode> nodes = grow(2);
        String old = push(1);
        for (LocalNode node : nodes) {
            assertThat(file(node, headers)).isEqualTo(old);
            assertThat(revision(node, headers)).contains(old);
        }
        String commit = push(2);
        hub.rule(exchange -> {
            if (exchange.getRequestURI().getPath().contains("/main")) {
                Uninterruptibles.sleepUninterruptibly(FOR_FIXED_ANSWERS.plusMillis(500));
            }
            return false;
        });

        var files = ring.begin(nodes, node -> file(node, headers));
        var revisions = ring.begin(nodes, node -> revision(node, headers));

        assertThat(LocalRing.outcomesOf(files)).containsOnly(commit);
        assertThat(LocalRing.outcomesOf(revisions)).allMatch(answer -> answer.contains(commit));
    }
}
