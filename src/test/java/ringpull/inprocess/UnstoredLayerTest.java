package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Tasks;
import ringpull.transport.Await;

/** A registry's client reads a layer that does not fit into the store. */
class UnstoredLayerTest extends LocalRingFixture {
    @Override
    LocalRing make(Path directory) throws IOException {
        return LocalRing.secure(directory);
    }

    @Test
    void oneResponseOutlastsARestartOfTheRegistry() throws Exception {
        LocalNode node = ring.grow(1, config -> config.quota("9 MiB")).getFirst();
        KnownBlob layer = node.pull(ring.blob(12 * LocalRing.MIB));
        double before = node.fromOrigin();
        ring.registry().valve().holdAfter(3L * LocalRing.MIB);

        Future<HttpResponse<byte[]>> response = Tasks.start("client", () -> node.get(layer));
        Await.until("the first bytes", () -> node.fromOrigin() >= before + 2 * LocalRing.MIB);
        ring.registry().stop();
        ring.registry().valve().open();
        ring.registry().restart();

        assertThat(Digest.of(response.get().body())).isEqualTo(layer.digest());
        assertThat(ring.registry().downloads(layer.digest()).getLast().range()).matches("bytes=[1-9][0-9]+-");
        assertThat(node.fromOrigin() - before).isEqualTo(layer.sizeBytes());
    }
}
