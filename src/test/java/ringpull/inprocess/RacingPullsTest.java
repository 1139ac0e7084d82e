package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import ringpull.Slow;
import ringpull.node.SlowLinks;

/**
 * Looks for races: all members pull each of many tiny images at nearly the same time, while their messages are delayed at random.
 * {@code -Dringpull.seed=N} changes the names, the start times and the delays, but does not fix the order of threads.
 */
@Slow
class RacingPullsTest extends LocalRingFixture {
    private static final long SEED = Long.getLong("ringpull.seed", 1);
    private static final int NODES = 4;
    private static final int IMAGES = 300;
    private static final int IMAGES_AT_ONCE = 6;
    private static final Duration DELAY_MAX = Duration.ofMillis(20);

    /** A member may begin just after another has finished. */
    private static final int START_MILLIS_MAX = 120;

    /** A blob of this size is downloaded by a swarm, whose home does not depend on the image's name. */
    private static final int SWARM_BYTES = 80 << 10;

    private static final String[] CONTAINERD = {"User-Agent", "containerd/v2.3.7"};

    private record Pull(LocalNode node, String name, int startMillis) {}

    /** @param parts the config, and then the layers */
    private record Image(KnownBlob manifest, List<KnownBlob> parts, List<Pull> pulls) {
        List<String> names() {
            return pulls.stream().map(Pull::name).distinct().toList();
        }
    }

    @Override
    LocalRing make(Path directory) throws IOException {
        return LocalRing.secure(directory);
    }

    /** Two in three images are pulled by one name, so that any second download is a fault. */
    private Image image(int number, Random random) {
        List<KnownBlob> parts = List.of(ring.blob(300), ring.blob(2_000), ring.blob(SWARM_BYTES));
        KnownBlob manifest = ring.image("a" + number, parts);
        ring.registry().tag("b" + number, manifest.bytes());
        List<String> names =
                List.of("a" + number, "b" + number, manifest.digest().toString());
        String common = names.get(random.nextInt(names.size()));
        List<Pull> pulls = ring.nodes().stream()
                .map(node -> new Pull(
                        node,
                        number % 3 == 0 ? names.get(random.nextInt(names.size())) : common,
                        random.nextBoolean() ? 0 : random.nextInt(START_MILLIS_MAX)))
                .toList();
        return new Image(manifest, parts, pulls);
    }

    /** Sends containerd's requests, in its order. */
    private Pull pull(Image image, Pull pull) throws IOException, InterruptedException {
        Thread.sleep(pull.startMillis);
        String path = "/v2/" + LocalRing.REPOSITORY + "/manifests/" + pull.name + "?ns=" + LocalRing.REGISTRY;
        assertThat(pull.node.send("HEAD", path, CONTAINERD).headers().firstValue("Docker-Content-Digest"))
                .as("%s with seed %d", pull, SEED)
                .hasValue(image.manifest.digest().toString());
        get(pull, image.manifest);
        get(pull, image.parts.getFirst());
        LocalRing.outcomesOf(image.parts.stream()
                .skip(1)
                .map(layer -> ring.inBackground(() -> get(pull, layer)))
                .toList());
        return pull;
    }

    private KnownBlob get(Pull pull, KnownBlob blob) throws IOException, InterruptedException {
        HttpResponse<byte[]> response = pull.node.get(blob, CONTAINERD);
        assertThat(response.statusCode())
                .as(() -> pull + " with seed " + SEED + ring.traces(blob))
                .isEqualTo(200);
        assertThat(response.body()).isEqualTo(blob.bytes());
        return blob;
    }

    private List<String> extraDownloads(Image image) {
        List<KnownBlob> blobs = new ArrayList<>(image.parts);
        blobs.add(image.manifest);
        List<String> extra = new ArrayList<>();
        for (KnownBlob blob : blobs) {
            int downloads = ring.registry().downloads(blob.digest()).size();
            if (blob.equals(image.manifest)) {
                downloads += image.names().stream()
                        .filter(name -> !name.startsWith("sha256:"))
                        .mapToInt(tag -> ring.registry().downloads(tag).size())
                        .sum();
            }
            assertThat(downloads).isPositive();
            if (downloads > (blob.sizeBytes() == SWARM_BYTES ? 1 : image.names().size())) {
                extra.add(downloads + " downloads of " + blob + " for " + image.pulls + ring.traces(blob));
            }
        }
        return extra;
    }

    @Test
    void noPullFailsAndEachNameCostsOneDownload() throws Exception {
        SlowLinks links = new SlowLinks(SEED, DELAY_MAX);
        ring.grow(NODES).forEach(node -> node.delayMessages(links));
        Random random = new Random(SEED);
        List<Image> images =
                IntStream.range(0, IMAGES).mapToObj(i -> image(i, random)).toList();

        List<String> extra = new ArrayList<>();
        for (int first = 0; first < IMAGES; first += IMAGES_AT_ONCE) {
            List<Image> some = images.subList(first, first + IMAGES_AT_ONCE);
            List<Future<Pull>> running = new ArrayList<>();
            some.forEach(image -> image.pulls.forEach(pull -> running.add(ring.inBackground(() -> pull(image, pull)))));
            LocalRing.outcomesOf(running);
            ring.awaitIdle();
            some.forEach(image -> extra.addAll(extraDownloads(image)));
        }

        assertThat(links.delays()).isGreaterThan(IMAGES * NODES);
        assertThat(extra).as("with seed " + SEED).isEmpty();
    }
}
