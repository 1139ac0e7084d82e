package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.LocalRing.MIB;

import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** What counts as the use of a blob, and what full stores evict. */
class FullStoreTest extends LocalRingFixture {
    private List<KnownBlob> fill(LocalNode node, int count) throws IOException, InterruptedException {
        List<KnownBlob> blobs = new ArrayList<>();
        while (blobs.size() < count) {
            blobs.add(ring.blob(2 * MIB));
            node.pull(blobs.getLast());
            ring.awaitHolder(node, blobs.getLast()); // its first use is dated when it is stored
        }
        return blobs;
    }

    @Test
    void theRegistrySendsPopularLayersOnce() throws Exception {
        List<LocalNode> nodes = ring.grow(2, config -> config.quota("9 MiB"));
        for (LocalNode node : nodes) {
            fill(node, 4);
        }
        List<KnownBlob> popular = List.of(ring.blob(2 * MIB), ring.blob(2 * MIB));
        long before = ring.registry().valve().sentBytes();

        for (int round = 0; round < 3; round++) {
            for (KnownBlob blob : popular) {
                for (LocalNode node : nodes) {
                    node.pull(blob);
                    ring.awaitHolder(node, blob);
                }
            }
        }

        assertThat(ring.registry().valve().sentBytes() - before).isLessThan(5L * MIB);
    }

    @Test
    void storesWithSpaceForOneImageKeepTheOneThatTheyPulledLast() throws Exception {
        List<LocalNode> nodes = ring.grow(2, config -> config.quota("5 MiB"));
        List<KnownBlob> first = List.of(ring.blob(2 * MIB), ring.blob(2 * MIB));
        List<KnownBlob> second = List.of(ring.blob(2 * MIB), ring.blob(2 * MIB));

        for (List<KnownBlob> image : List.of(first, second, first)) {
            for (LocalNode node : nodes) {
                for (KnownBlob layer : image) {
                    node.pull(layer);
                    ring.awaitHolder(node, layer);
                }
                assertThat(image).allMatch(layer -> Files.exists(node.storedFile(layer.digest())));
            }
        }
    }

    @Test
    void aPeersReadIsAUseAndScrubbingAndListingAreNot() throws Exception {
        LocalNode holder = ring.grow(1, config -> config.quota("9 MiB")).getFirst();
        LocalNode reader = ring.grow(1).getLast();
        KnownBlob small = ring.blob(600);
        holder.pull(small);
        ring.awaitHolder(holder, small);
        List<KnownBlob> blobs = fill(holder, 4);

        reader.pull(small);
        reader.pull(blobs.get(0));
        assertThat(reader.get(blobs.get(1), "Range", "bytes=10-19").statusCode())
                .isEqualTo(206);
        holder.ringpull("verify", "--all");
        holder.ringpull("ls", "--unnamed");
        fill(holder, 2);

        assertThat(holder.storedFile(small.digest())).exists();
        assertThat(blobs.stream().map(blob -> Files.exists(holder.storedFile(blob.digest()))))
                .containsExactly(true, true, false, false);
    }
}
