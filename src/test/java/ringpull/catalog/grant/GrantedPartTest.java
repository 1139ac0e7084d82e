package ringpull.catalog.grant;

import static org.assertj.core.api.Assertions.assertThat;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.nio.ByteBuffer;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.Journal;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Delivery;
import ringpull.fetch.Fetcher;
import ringpull.fetch.Sources;
import ringpull.fetch.TestHolders;
import ringpull.fetch.range.BlobPart;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.memory.MemoryOrigin;
import ringpull.store.memory.MemoryBlobStore;
import ringpull.transport.memory.MemoryTransport;

/** Parts of private layers, for clients that read them piece by piece. */
class GrantedPartTest {
    private static final Repository REPOSITORY = new Repository("registry.test", "team/app");
    private static final int LAYER_BYTES = 5 << 20;

    @Test
    void aPartCostsNoMoreThanItself() throws Exception {
        byte[] layer = new byte[LAYER_BYTES];
        new Random(1).nextBytes(layer);
        MemoryOrigin registry = new MemoryOrigin();
        Digest digest = registry.put(REPOSITORY, ContentKind.BLOB, "", layer);
        ScriptedAccess access = new ScriptedAccess() {
            @Override
            public OriginStream openRun(
                    Repository repository, ContentKind kind, Digest asked, ByteRange run, String authorization)
                    throws OriginException {
                return registry.openRun(repository, asked, run);
            }
        };
        PrivateOrigin origin = new PrivateOrigin(_ -> access);
        Grant grant = new Grant(
                REPOSITORY, ContentKind.BLOB, new Origin.TagAnswer(digest, "a/layer", LAYER_BYTES), "Bearer ours");
        Digest name = ScriptedAccess.NAMES.name(REPOSITORY.registry(), digest);
        try (MemoryBlobStore store = MemoryBlobStore.create();
                Fetcher fetcher = new Fetcher(
                        store,
                        Sources.of(new TestHolders(), new MemoryTransport(), origin),
                        new Journal(InstantSource.system()),
                        new Meters(new SimpleMeterRegistry()),
                        System::nanoTime);
                GrantedBlob granted = new GrantedBlob(grant, name, fetcher, origin)) {
            BlobRequest request = new BlobRequest(digest, ContentKind.BLOB, Optional.of(REPOSITORY));
            Delivery delivery = granted.deliver(request.only(new BlobPart.End(500)));

            assertThat(delivery).isInstanceOf(Delivery.PassThrough.class);
            try (OriginStream part = ((Delivery.PassThrough) delivery).stream()) {
                assertThat(part.sizeBytes()).isEqualTo(LAYER_BYTES);
                ByteBuffer bytes = ByteBuffer.allocate(1_000);
                while (part.read(bytes) >= 0) {}
                assertThat(Arrays.copyOf(bytes.array(), bytes.position()))
                        .isEqualTo(Arrays.copyOfRange(layer, LAYER_BYTES - 500, LAYER_BYTES));
            }
            assertThat(registry.bytesRead()).isEqualTo(500);
        }
    }
}
