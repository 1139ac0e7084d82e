package ringpull.host.containerd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.entry;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.manifest.ContentPart;

class ContentLabelsTest {
    private static final String REFERENCE = "containerd.io/gc.ref.content.";
    private static final String SOURCE = "containerd.io/distribution.source.registry.test";
    private static final Repository FROM = new Repository("registry.test:5000", "team/app");

    @Test
    void aManifestNamesItsConfigAndLayersAndWhereItCameFrom() {
        ContentPart config = part(1, ContentPart.Role.CONFIG);
        ContentPart first = part(2, ContentPart.Role.LAYER);
        ContentPart second = part(3, ContentPart.Role.LAYER);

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
        ContentPart there = part(1, ContentPart.Role.MANIFEST);
        ContentPart another = part(2, ContentPart.Role.MANIFEST);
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

    private static ContentPart part(int number, ContentPart.Role role) {
        return new ContentPart(Digest.of(new byte[] {(byte) number}), 1, "", role, "", false);
    }
}
