package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.Status.Code;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import ringpull.BesideOthers;
import ringpull.cli.TestKubelet;
import ringpull.e2e.NeedsRoot;

/** Volumes of the models in {@code [hub] published}. */
@NeedsRoot
@BesideOthers
class PublishedVolumesTest extends CsiFixture {
    @Test
    void aPublishedModelNeedsAnEntryInTheAllowList() throws Exception {
        LocalNode node = ring.grow(1, config -> withHub(config, "published = ['acme/*']"))
                .getFirst();
        Path folder = Files.createDirectory(temp.resolve("step"));
        Files.write(folder.resolve("weights"), WEIGHTS);
        node.ringpull("add", folder.toString(), "--name", "acme/policy");
        node.ringpull("add", folder.toString(), "--name", "acme/other");
        drive(node, TestKubelet.NAMESPACE + "=ring://acme/policy", "elsewhere=ring://acme/*");

        publish(Code.OK, kubelet.volume("allowed", "hf://acme/policy"));

        assertThat(kubelet.target("allowed").resolve("weights")).hasBinaryContent(WEIGHTS);
        for (String source :
                new String[] {"hf://acme/other", "hf://ACME/policy", "https://huggingface.co/acme/other"}) {
            assertThat(kubelet.publish(kubelet.volume("refused" + source.length(), source))
                            .getDescription())
                    .as(source)
                    .contains("csi.allow");
        }
        assertThat(hub.requests()).isEmpty();
    }
}
