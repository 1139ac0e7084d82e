package ringpull.host.containerd;

import static org.assertj.core.api.Assertions.assertThat;

import containerd.services.content.v1.Info;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.Digest;

class ContainerdContentTest {
    private static final Digest MANIFEST = Digest.of(new byte[] {1});
    private static final Digest CONFIG = Digest.of(new byte[] {2});
    private static final Digest LAYER = Digest.of(new byte[] {3});
    private static final Digest ROOT = Digest.of(new byte[] {4});

    private static Info info(Digest digest, Map<String, String> labels) {
        return Info.newBuilder()
                .setDigest(digest.toString())
                .putAllLabels(labels)
                .build();
    }

    /** As with discard_unpacked_layers: the manifest refers to its config alone. If we shared the file, our copy would go, too. */
    @Test
    void row27LayersThatContainerdDiscardsAreNotTakenFromIt() {
        List<Info> blobs = List.of(
                info(MANIFEST, Map.of("containerd.io/gc.ref.content.config", CONFIG.toString())),
                info(CONFIG, Map.of("containerd.io/gc.ref.snapshot.overlayfs", "sha256:" + "0".repeat(64))),
                info(LAYER, Map.of("containerd.io/distribution.source.docker.io", "library/debian")),
                info(ROOT, Map.of("containerd.io/gc.root", "2026-12-24T00:00:00Z")));

        List<ContainerdBlob> kept =
                ContainerdContent.kept(blobs, Map.of(MANIFEST.toString(), List.of("docker.io/library/debian:13")));

        assertThat(kept).extracting(ContainerdBlob::digest).containsExactly(MANIFEST, CONFIG, ROOT);
    }
}
