package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.transport.Await;

/** Members that skip a registry because it kept them waiting use it again as soon as it answers. */
class OriginIsBackTest {
    /** Each member sends this to the registry itself. */
    private static final String TAGS = "/v2/" + LocalRing.REPOSITORY + "/tags/list?ns=" + LocalRing.REGISTRY;

    @Test
    void aNewBlobArrivesAtTheFirstAttemptAfterAnOutage(@TempDir Path temp) throws Exception {
        try (LocalRing ring = LocalRing.plain(temp)) {
            List<LocalNode> nodes = ring.grow(2);
            BlobRegistry registry = ring.registry();
            registry.valve().holdAnswers();
            List<Future<HttpResponse<byte[]>>> lists = ring.begin(nodes, node -> node.send("GET", TAGS));
            Await.until("all members wait", () -> registry.requests("list").size() >= nodes.size());
            assertThatThrownBy(() -> lists.getFirst().get(2_200, TimeUnit.MILLISECONDS))
                    .isInstanceOf(TimeoutException.class);
            registry.stop();
            assertThat(LocalRing.outcomesOf(lists)).noneMatch(answer -> answer.statusCode() == 200);

            registry.valve().open();
            registry.restart();
            KnownBlob blob = ring.blob(2_000);

            ring.atOnce(nodes, node -> node.pull(blob));
        }
    }
}
