package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.cli.Ran;
import ringpull.core.limits.Wait;
import ringpull.inprocess.ChangingRegistry.Fault;
import ringpull.inprocess.ChangingRegistry.Image;
import ringpull.v1.ResolveRequest;

/** What a Pod's volume and a command with a login resolve to while the registry fails, on a node that has a login of its own. */
class TenantOutagesTest extends ChangingRegistryFixture {
    private static final Image FIRST = Image.of(1, false);
    private static final Image SECOND = Image.of(2, false);

    /** Resolves a name as the CSI driver does for a Pod without a secret. */
    private static String forPod(LocalNode node, String reference) throws IOException {
        try (ControlClient daemon = ControlClient.open(node.socket())) {
            ResolveRequest request = ResolveRequest.newBuilder()
                    .setName(ChangingRegistry.NAME + "/" + APP + reference)
                    .setTenantDockerConfig("")
                    .build();
            return daemon.resolve(request, _ -> {}).getVersion();
        }
    }

    /** Starts a node on which a Pod has got the tag's first version. */
    private LocalNode start() throws IOException, InterruptedException {
        registry.push(APP, "v1", FIRST);
        LocalNode node = grow(1, ChangingRegistry.robot("n1")).getFirst();
        assertThat(forPod(node, ":v1")).isEqualTo(FIRST.root());
        return node;
    }

    private void pullSecondAsNode(LocalNode node) throws IOException, InterruptedException {
        registry.push(APP, "v1", SECOND);
        ring.skip(Duration.ofSeconds(10));
        assertThat(pull(node, APP, "v1")).contains(SECOND.root());
    }

    @ParameterizedTest
    @EnumSource(names = {"ERROR_503", "LIMIT_FOR_ALL"})
    void aPodGetsTheLastAnonymousAnswerIfTheNodeKnowsNoOther(Fault fault) throws Exception {
        LocalNode node = start();
        ring.skip(Duration.ofSeconds(10));
        assertThat(pull(node, APP, "v1")).contains(FIRST.root());
        registry.fail(fault);

        assertThat(forPod(node, ":v1")).isEqualTo(FIRST.root());
    }

    @ParameterizedTest
    @EnumSource(names = {"ERROR_503", "LIMIT_FOR_ALL"})
    void onlyARestoredVolumeGetsAVersionThatIsKnownToBeReplaced(Fault fault) throws Exception {
        LocalNode node = start();
        pullSecondAsNode(node);
        registry.fail(fault);

        assertThatThrownBy(() -> forPod(node, ":v1")).isInstanceOf(CommandFailed.class);
        assertThat(forPod(node, "@" + FIRST.root())).isEqualTo(FIRST.root());
    }

    @Test
    void aCommandWhoseLoginIsLimitedTooGetsTheNodesRecordWithoutWaiting() throws Exception {
        ring.useTimeouts(shortRetries(ring).with(Wait.ORIGIN_FAULT, Duration.ofHours(1)));
        LocalNode node = start();
        pullSecondAsNode(node);
        registry.fail(Fault.LIMIT_FOR_ALL);

        Ran ran = LocalRing.outcomeOf(ring.inBackground(() -> command(node, true, APP + ":v1")));

        assertThat(ran.json().path("root").asText()).as(ran.toString()).isEqualTo(SECOND.root());
    }
}
