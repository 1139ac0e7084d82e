package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.core.blob.Digest;
import ringpull.demo.LocalServer;
import ringpull.origin.OriginContract;
import ringpull.origin.hub.ModelHub;

/** A job that pushes through its node loads what it has pushed. */
class HubPushTest extends HubRingFixture {
    @ParameterizedTest
    @CsvSource({
        "true, /api/models/%s/commit/main",
        "false, /api/models/%s/commit/main",
        "true, /%s.git/git-receive-pack"
    })
    void aBranchIsResolvedAgainAfterAWrite(boolean isPrivate, String write) throws Exception {
        LocalNode node = grow(2).getFirst();
        if (isPrivate) {
            hub.gate();
        }
        byte[] pushed = OriginContract.random(LocalRing.MIB);
        hub.rule(exchange -> {
            if (!exchange.getRequestMethod().equals("POST")) {
                return false;
            }
            hub.commit("f".repeat(40), "weights/model.safetensors", pushed);
            LocalServer.send(exchange, 200, new byte[0]);
            return true;
        });
        String file = "/" + ModelHub.MODEL + "/resolve/main/weights/model.safetensors";
        assertThat(header(node.send("HEAD", file, TOKEN), "x-repo-commit")).isEqualTo(ModelHub.COMMIT);

        assertThat(node.send("POST", write.formatted(ModelHub.MODEL), TOKEN).statusCode())
                .isEqualTo(200);

        assertThat(Digest.of(node.send("GET", file, TOKEN).body())).isEqualTo(Digest.of(pushed));
    }
}
