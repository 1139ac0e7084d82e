package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.NamesTest.assertEnds;

import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import ringpull.BesideOthers;
import ringpull.cli.Ran;
import ringpull.e2e.NeedsRoot;
import ringpull.origin.OriginContract;
import ringpull.origin.hub.ModelHub;

/** How mounts appear in {@code ls}, in the metrics and on the status page. */
@NeedsRoot
@BesideOthers
class MountsAreSeenTest extends MountFixture {
    private Ran mount(LocalNode node, String source, String folder) {
        return Ran.mount(
                node.socket(), Map.of("HOME", temp.toString(), "HF_TOKEN", HUB_TOKEN), source, temp + "/" + folder);
    }

    @Test
    void eachMountIsListedWithItsVersionAndCountsAsDelivered() throws Exception {
        LocalNode node = grow(1).getFirst();
        String commit = ModelHub.COMMIT.substring(0, 12);

        assertThat(mount(node, NAME, "one").exitCode()).isZero();
        assertThat(DeliveredBytesTest.deliveredMib(node)).isOne();
        assertThat(mount(node, NAME, "two").exitCode()).isZero();

        assertThat(DeliveredBytesTest.deliveredMib(node)).isEqualTo(2);
        assertThat(node.ringpull("ls", "--mounts").out().replaceAll(" +", " "))
                .contains(temp + "/one " + NAME + " " + commit, temp + "/two " + NAME + " " + commit);
        StatusPageTest.awaitText(node, commit + " 1.0 MiB mounted at " + temp + "/one, " + temp + "/two");
        assertThat(StatusPageTest.page(node, "", "Host: node.example"))
                .contains("Mounts and volumes: 2")
                .doesNotContain(ModelHub.MODEL, temp.toString());
    }

    @Test
    void thePageHidesTheNameAndTheFolderOfAPrivateMount() throws Exception {
        hub.gate();
        LocalNode node = grow(1).getFirst();

        assertThat(mount(node, NAME, "one").exitCode()).isZero();

        assertThat(StatusPageTest.awaitText(node, "(private) 1.0 MiB mounts: 1"))
                .doesNotContain(ModelHub.MODEL, temp + "/one");
    }

    @Test
    void aRefusedMountLeavesNoName() throws Exception {
        byte[] large = OriginContract.random(4 * LocalRing.MIB);
        hub.with("large", large);
        Stream.of(large, WEIGHTS, "{}".getBytes(UTF_8)).forEach(ring.registry()::add);
        ring.registry().tag("escapes", manifest(layer(WEIGHTS, "../w", false)));
        ring.registry().tag("large", manifest(layer(large, "w", false)));
        LocalNode node = ring.join(withHub(ring.config("n1").quota("3 MiB"), ""));
        String repository = LocalRing.REGISTRY + "/models/small:";

        assertEnds(mount(node, repository + "escapes", "m"), 1, "../w");
        assertEnds(mount(node, repository + "large", "m"), 1, "raise [store] quota, which is 3.0 MiB");
        assertEnds(mount(node, NAME, "m"), 1, "raise [store] quota, which is 3.0 MiB");

        assertThat(node.ringpull("ls", "--json").json().path("entries")).isEmpty();
    }
}
