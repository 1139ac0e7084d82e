package ringpull.origin;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.origin.memory.MemoryOrigin;

class OriginsTest {
    private static final Source MODEL = new Source.Hub("team/model");
    private static final Repository IMAGE = new Repository("registry.test", "team/image");

    private final MemoryOrigin hub = new MemoryOrigin();
    private final MemoryOrigin registries = new MemoryOrigin();

    @Test
    void eachSourceIsAskedOfItsOrigin() throws Exception {
        Digest model = put(hub, MODEL, "model");
        Digest image = put(registries, IMAGE, "image");
        try (Origin origins = new Origins(registries, hub, new MemoryOrigin(), _ -> {})) {
            assertThat(origins.resolve(MODEL, "v1").digest()).isEqualTo(model);
            assertThat(origins.resolve(IMAGE, "v1").digest()).isEqualTo(image);
            try (OriginStream stream = origins.open(MODEL, ContentKind.MANIFEST, model, 2)) {
                assertThat(OriginContract.readAll(stream)).isEqualTo("del".getBytes(UTF_8));
            }
            try (OriginStream stream = origins.openRun(IMAGE, image, new ByteRange(1, 2))) {
                assertThat(OriginContract.readAll(stream)).isEqualTo("ma".getBytes(UTF_8));
            }
        }
    }

    @Test
    void whatNoOriginServesIsNotFound() {
        assertThatThrownBy(() -> new Origins(registries, hub, hub, _ -> {}).resolve(Source.RING_ONLY, "v1"))
                .isInstanceOf(OriginException.NotFound.class);
    }

    private static Digest put(MemoryOrigin origin, Source repository, String text) {
        Digest digest = origin.put(repository, ContentKind.MANIFEST, "text/plain", text.getBytes(UTF_8));
        origin.put(repository, ContentKind.BLOB, "text/plain", text.getBytes(UTF_8));
        origin.tag(repository, "v1", digest);
        return digest;
    }
}
