package ringpull.fetch;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.manifest.ImagePart;

class ReadAheadTest {
    private static final int MIB = 1 << 20;
    private static final Repository REPOSITORY = new Repository("registry.test", "team/image");
    private static final Digest MANIFEST = digest(100);

    private final ReadAhead readAhead = new ReadAhead(() -> 0);

    private static Digest digest(int number) {
        return Digest.of(new byte[number + 1]);
    }

    private static ImagePart layer(int number, int bytes) {
        return ImagePart.file(digest(number), bytes);
    }

    private void learn(int layers, int bytes) {
        readAhead.learn(
                REPOSITORY,
                MANIFEST,
                IntStream.range(0, layers).mapToObj(i -> layer(i, bytes)).toList());
    }

    private List<Digest> request(int number) {
        return readAhead.requested(REPOSITORY, digest(number), 100);
    }

    @Test
    void twelveMebibytesAboveTheLowestRequestedLayerAreChosenOnce() {
        learn(20, 4 * MIB);

        assertThat(request(5)).containsExactly(digest(6), digest(7), digest(8));
        assertThat(request(15)).isEmpty();
        assertThat(request(7)).containsExactly(digest(9));
    }

    @Test
    void theNumberOfLayersIsLimited() {
        learn(40, 100);

        assertThat(readAhead.requested(REPOSITORY, digest(0), 2)).containsExactly(digest(1), digest(2));
        assertThat(request(0)).hasSize(14).endsWith(digest(16));
    }

    @Test
    void largeForeignAndLazyLayersAreSkipped() {
        ImagePart foreign = new ImagePart(digest(2), 1, "", ImagePart.Role.LAYER, "", true, false);
        ImagePart lazy = new ImagePart(digest(3), 1, "", ImagePart.Role.LAYER, "", false, true);
        readAhead.learn(REPOSITORY, MANIFEST, List.of(layer(0, 1), layer(1, 13 * MIB), foreign, lazy, layer(4, 1)));

        assertThat(request(0)).containsExactly(digest(4));
    }

    @Test
    void aRepeatedLayerCountsAtItsLastPosition() {
        readAhead.learn(REPOSITORY, MANIFEST, List.of(layer(0, 1), layer(1, 1), layer(0, 1), layer(2, 1)));

        assertThat(request(0)).containsExactly(digest(2));
    }

    @Test
    void onlyTheLatestImageOfTheSameRepositoryCounts() {
        learn(2, 1);
        readAhead.learn(REPOSITORY, digest(101), List.of(layer(0, 1), layer(2, 1)));
        readAhead.requestedAgain(REPOSITORY, MANIFEST);
        readAhead.learn(new Repository("registry.test", "other"), digest(102), List.of(layer(0, 1), layer(3, 1)));

        assertThat(request(0)).containsExactly(digest(1));
    }
}
