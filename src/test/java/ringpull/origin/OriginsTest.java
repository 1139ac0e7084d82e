package ringpull.origin;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.limits.RateLimiter;
import ringpull.origin.memory.MemoryOrigin;

class OriginsTest {
    private static final Repository MODEL = new Repository("hub.test", "team/model");
    private static final Repository IMAGE = new Repository("registry.test", "team/image");

    private final MemoryOrigin hub = new MemoryOrigin();
    private final MemoryOrigin registries = new MemoryOrigin();

    @Test
    void eachRepositoryIsAskedOfTheOriginThatServesIt() throws Exception {
        Digest model = put(hub, MODEL, "model");
        Digest image = put(registries, IMAGE, "image");
        try (Origin origins = new Origins(new RateLimitedOrigin(new OfHub(hub), RateLimiter.NONE), registries)) {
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
        assertThatThrownBy(() -> new Origins(new OfHub(hub)).resolve(IMAGE, "v1"))
                .isInstanceOf(OriginException.NotFound.class)
                .hasMessageContaining("registry.test");
    }

    private static Digest put(MemoryOrigin origin, Repository repository, String text) {
        Digest digest = origin.put(repository, ContentKind.MANIFEST, "text/plain", text.getBytes(UTF_8));
        origin.put(repository, ContentKind.BLOB, "text/plain", text.getBytes(UTF_8));
        origin.tag(repository, "v1", digest);
        return digest;
    }

    /** Serves one name only. */
    private record OfHub(Origin origin) implements Origin {
        @Override
        public boolean serves(String registry) {
            return registry.equals(MODEL.registry());
        }

        @Override
        public TagAnswer resolve(Repository repository, String tag) throws OriginException, InterruptedException {
            return origin.resolve(repository, tag);
        }

        @Override
        public OriginStream open(Repository repository, ContentKind kind, Digest digest, long offsetBytes)
                throws OriginException, InterruptedException {
            return origin.open(repository, kind, digest, offsetBytes);
        }

        @Override
        public OriginStream openRun(Repository repository, Digest digest, ByteRange run)
                throws OriginException, InterruptedException {
            return origin.openRun(repository, digest, run);
        }

        @Override
        public void close() {
            origin.close();
        }
    }
}
