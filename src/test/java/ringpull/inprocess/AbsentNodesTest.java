package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.NamesTest.APP;
import static ringpull.inprocess.NamesTest.assertEnds;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import ringpull.cli.Ran;
import ringpull.core.limits.Timeouts;
import ringpull.transport.Await;

/** Which absent nodes fail a command for all nodes. */
class AbsentNodesTest extends LocalRingFixture {
    private static final String IMAGE = APP + ":v1";

    @Override
    LocalRing make(Path directory) throws IOException {
        LocalRing made = LocalRing.withSecret(directory);
        made.useTimeouts(Timeouts.QUICK_RING);
        made.image("v1", List.of(made.blob(20), made.blob(5_000)));
        return made;
    }

    private void awaitAbsent(LocalNode absent) throws InterruptedException {
        for (LocalNode node : ring.nodes()) {
            Await.until(
                    node + " to miss " + absent,
                    () -> node.ring().members().stream()
                            .noneMatch(state -> state.status().counts()
                                    && state.member().name().equals(absent.name())));
        }
    }

    private LocalNode restart(LocalNode node) throws IOException, InterruptedException {
        node.stop();
        LocalNode again = ring.start(node.config());
        ring.awaitSettled();
        return again;
    }

    private static Ran remove(LocalNode caller) {
        caller.ringpull("pull", IMAGE);
        return caller.run("rm", "--everywhere", IMAGE);
    }

    @Test
    void aNodeThatIsSwitchedOffAfterItsDrainFailsNothingButIsNamed() throws Exception {
        List<LocalNode> nodes = ring.grow(2);
        LocalNode caller = nodes.getFirst();
        nodes.getLast().ringpull("drain");
        nodes.getLast().kill();
        awaitAbsent(nodes.getLast());

        caller.ringpull("pin", "--everywhere", IMAGE);
        caller.ringpull("status", "--everywhere");
        caller.ringpull(
                "add",
                "--name",
                "policy",
                Files.writeString(temp.resolve("step"), "1").toString());
        assertEnds(caller.run("unpin", "--everywhere", IMAGE), 0, "n2: not asked", "repeat this command if it returns");
        assertEnds(remove(restart(caller)), 0, "n2: not asked");
    }

    @Test
    void aNodeThatHasResumedIsMissedForADayAlsoAfterARestart() throws Exception {
        List<LocalNode> nodes = ring.grow(2);
        nodes.getLast().ringpull("drain");
        nodes.getLast().ringpull("resume");
        nodes.getLast().kill();

        LocalNode caller = restart(nodes.getFirst());

        assertEnds(remove(caller), 1, "n2: unreachable", "ringpull members --forget");
        ring.skip(Duration.ofDays(1));
        assertEnds(remove(caller), 0, "removed");
    }

    @Test
    void aNewNodeLearnsOfAnAbsentOneUntilAnOperatorForgetsIt() throws Exception {
        List<LocalNode> nodes = ring.grow(2);
        LocalNode first = nodes.getFirst();
        LocalNode absent = nodes.getLast();
        assertEnds(first.run("members", "--forget", "n2"), 1, "the ring still has n2");
        absent.stop();
        awaitAbsent(absent);
        LocalNode later = ring.grow(1).getFirst();
        assertEnds(first.run("members", "--forget", "n[2,9]"), 5, "does not know n9");
        assertEnds(remove(later), 1, "n2: unreachable");

        later.ringpull("members", "--forget", "n2");

        assertEnds(remove(first), 0, "removed");
        assertThat(restart(later).ringpull("members").out()).doesNotContain("n2");
        LocalNode returned = ring.join(absent.config());
        returned.stop();
        awaitAbsent(returned);
        assertEnds(remove(first), 1, "n2: unreachable");
    }
}
