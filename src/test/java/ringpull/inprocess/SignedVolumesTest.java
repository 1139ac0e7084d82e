package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.Status;
import org.junit.jupiter.api.Test;
import ringpull.BesideOthers;
import ringpull.cli.TestKubelet;
import ringpull.core.blob.Digest;
import ringpull.core.signature.TestSigner;
import ringpull.e2e.NeedsRoot;

/** Volumes under a signature policy, with real mounts. */
@NeedsRoot
@BesideOthers
class SignedVolumesTest extends MountFixture {
    @Test
    void aVolumeHasOnlySignedFilesAndNoUnsignedArtifact() throws Exception {
        TestSigner signer = new TestSigner();
        hub.with("model.sig", signer.bundle(TestSigner.statement(hub.files())))
                .with("added.py", "import os".getBytes(UTF_8));
        String policy = "[[policy]]\nimages = ['*']\nmodels = ['hf://*']\nkeys = ['"
                + signer.writePublicKey(temp.resolve("key.pub")) + "']";
        try (SignatureRegistry registry = new SignatureRegistry();
                TestKubelet kubelet = new TestKubelet(temp.resolve("k"))) {
            Digest good = registry.image("good");
            registry.attachBundle(good, signer.bundle(TestSigner.statement(good, TestSigner.COSIGN)));
            registry.image("bad");
            LocalNode node = ring.join(
                    ring.config("n1", registry.url()).more("[hub]\nendpoints = ['" + hub.url() + "']\n" + policy));
            String image = LocalRing.REGISTRY + "/" + LocalRing.REPOSITORY;
            try (var _ = kubelet.startDriver(node.socket(), state(node))) {
                assertThat(kubelet.publish(kubelet.volume("model", NAME))).returns(true, Status::isOk);
                assertThat(files(kubelet.target("model")))
                        .containsExactlyInAnyOrder(WEIGHTS_FILE, "config.json", "model.sig");
                assertThat(kubelet.publish(kubelet.volume("good", image + ":good")))
                        .returns(true, Status::isOk);
                assertThat(kubelet.publish(kubelet.volume("bad", image + ":bad"))
                                .getDescription())
                        .contains("it has no signature");
                assertThat(kubelet.target("bad")).doesNotExist();
                kubelet.unpublish("model");
                kubelet.unpublish("good");
            }
        }
    }
}
