package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import ringpull.api.client.CommandFailed;
import ringpull.cli.Ran;
import ringpull.core.limits.Wait;
import ringpull.inprocess.ChangingRegistry.Fault;
import ringpull.inprocess.ChangingRegistry.Image;
import ringpull.transport.Await;

/** What a Pod's volume and a command with a login resolve to while the registry fails, on a node that has a login of its own. */
class TenantOutagesTest extends ChangingRegistryFixture {
    private static final Image FIRST = Image.of(1, false);
    private static final Image SECOND = Image.of(2, false);

    private final CountDownLatch end = new CountDownLatch(1);

    private static String forPod(LocalNode node, String reference) throws IOException {
        return forPod(node, false, APP + reference);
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

    @AfterEach
    void endSilence() {
        end.countDown();
    }

    @Test
    void aPodWaitsForASilentRegistryOnce() throws Exception {
        ring.useTimeouts(shortRetries(ring).with(Wait.KNOWN_SILENCE, Duration.ofMillis(200)));
        LocalNode node = start();

        AtomicBoolean isAsked = new AtomicBoolean();
        registry.rule((_, _) -> {
            isAsked.set(true);
            end.await();
            return false;
        });
        Future<String> root = ring.inBackground(() -> forPod(node, ":v1"));
        Await.until("the Pod's lookup", isAsked::get);

        ring.clock().advance(Wait.REGISTRY_SILENCE);

        assertThat(LocalRing.outcomeOf(root)).isEqualTo(FIRST.root());
        assertThat(forPod(node, "@" + FIRST.root())).isEqualTo(FIRST.root());
    }

    @Test
    void aPodGetsNoRecordIfAnotherMemberReachesTheRegistry() throws Exception {
        LocalNode node = start();
        var _ = ring.join(ring.config("n2").more(registry.table(ChangingRegistry.robot("n2"))));
        ring.awaitSettled();
        registry.push(APP, "v1", SECOND);
        registry.rule((exchange, token) -> {
            boolean fails = !token.login().isEmpty() && !token.host().equals("n2");
            if (fails) {
                registry.refuse(exchange, 503, "UNAVAILABLE", "busy");
            }
            return fails;
        });

        assertThatThrownBy(() -> forPod(node, ":v1")).isInstanceOf(CommandFailed.class);
    }

    @Test
    void aLimitOfOnlyThePodsLookupDoesNotBypassABlockedManifest() throws Exception {
        LocalNode node = start();
        Image index = registry.push(APP, "v2", Image.of(3, true));
        assertThat(forPod(node, ":v2")).isEqualTo(index.root());
        registry.fail(Fault.LIMIT_FOR_ANONYMOUS);
        assertThat(forPod(node, ":v2")).isEqualTo(index.root());

        registry.blocked.add(APP + "@" + index.manifests().getLast().digest());

        assertThatThrownBy(() -> forPod(node, ":v2")).hasMessageContaining("412");
    }
}
