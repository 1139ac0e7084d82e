package ringpull.host.containerd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.entry;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.manifest.ImagePart;

class ContentLabelsTest {
    private static final String REFERENCE = "containerd.io/gc.ref.content.";
    private static final String SOURCE = "containerd.io/distribution.source.registry.test";
    private static final Repository FROM = new Repository("registry.test:5000", "team/app");

    @Test
    void aManifestNamesItsConfigAndLayersAndWhereItCameFrom() {
        ImagePart config = part(1, ImagePart.Role.CONFIG);
        ImagePart first = part(2, ImagePart.Role.LAYER);
        ImagePart second = part(3, ImagePart.Role.LAYER);

        assertThat(ContentLabels.missing(Map.of(), List.of(config, first, second, first), FROM))
                .containsExactly(
                        entry(REFERENCE + "config", config.digest().toString()),
                        entry(REFERENCE + "l.0", first.digest().toString()),
                        entry(REFERENCE + "l.1", second.digest().toString()),
                        entry(SOURCE, "team/app"));
    }

    /** Another platform's manifest was there before: its label must stay, or containerd collects it. */
    @Test
    void whatIsNamedAlreadyKeepsItsLabel() {
        ImagePart there = part(1, ImagePart.Role.MANIFEST);
        ImagePart another = part(2, ImagePart.Role.MANIFEST);
        Map<String, String> present = Map.of(REFERENCE + "m.0", there.digest().toString(), SOURCE, "a/copy,team/app");

        assertThat(ContentLabels.missing(present, List.of(another, there), FROM))
                .containsExactly(entry(REFERENCE + "m.1", another.digest().toString()));
    }

    @Test
    void severalRepositoriesMayHaveABlob() {
        assertThat(ContentLabels.missing(Map.of(SOURCE, "z/copy"), List.of(), FROM))
                .containsExactly(entry(SOURCE, "team/app,z/copy"));
        assertThat(ContentLabels.missing(Map.of(SOURCE, "x".repeat(4090)), List.of(), FROM))
                .as("containerd would refuse the label")
                .isEmpty();
    }

    private static ImagePart part(int number, ImagePart.Role role) {
        return new ImagePart(Digest.of(new byte[] {(byte) number}), 1, "", role, "", false);
    }
}
