package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.NamesTest.assertEnds;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import ringpull.BesideOthers;
import ringpull.EndToEnd;
import ringpull.demo.NodeProcess;
import ringpull.transport.Await;

/** The target of the commands is a process, so that it has a log of its own. */
@BesideOthers
@EndToEnd
class RemoteCommandLogTest extends LocalRingFixture {
    @Override
    LocalRing make(Path directory) throws IOException {
        return LocalRing.withSecret(directory);
    }

    @Test
    void eachChangeIsLoggedWithItsNameAndItsCaller() throws Exception {
        LocalNode caller = ring.grow(1).getFirst();
        String isolation =
                "[helper]\nsocket = '" + temp.resolve("none") + "'\n[hub]\nendpoints = ['http://127.0.0.1:9']";
        try (NodeProcess target = NodeProcess.start(
                ring.seeded(ring.config("target").more(isolation)),
                List.of(),
                List.of("-Dringpull.timeouts=stretched"))) {
            caller.awaitEligible(2);
            String file = Files.writeString(temp.resolve("added"), "content").toString();
            caller.ringpull("add", "--copies", "2", file);
            for (String name : List.of("app:1", "app:2", "app:3")) {
                assertEnds(caller.run("unpin", "--on", "target", name), 5, "is not pinned");
            }
            String image = NamesTest.APP + ":v1";
            KnownBlob manifest = ring.image("v1", List.of(ring.blob(20)));
            caller.ringpull("pin", "--on", "target", image);
            assertEnds(caller.run("unpin", "--on", "target", "https://me:hush#1@files.test/a"), 5, "is not pinned");
            assertEnds(
                    caller.run("unpin", "--on", "target", "https://" + "hush".repeat(200) + "@files.test/a"),
                    5,
                    "is not pinned");
            assertEnds(caller.run("rm", "--on", "target", "--force", "https://files.test/a?key=hush"), 5, "is not on");

            Await.until("the last line", () -> Files.readString(target.log()).contains("0 refusals"));
            for (String what : List.of(
                    "with a pin [" + file + "]",
                    "pin [" + image + " (" + NamesTest.APP + "@" + manifest.digest() + ")]",
                    "unpin [app:1]",
                    "unpin [app:2]",
                    "unpin [app:3]",
                    "rm --force [https://files.test/a]")) {
                assertThat(target.log())
                        .content()
                        .contains(what + ", requested by node n1 (")
                        .doesNotContain("hush");
            }
        }
    }
}
