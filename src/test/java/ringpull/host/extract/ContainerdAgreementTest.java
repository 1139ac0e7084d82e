package ringpull.host.extract;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import com.github.luben.zstd.Zstd;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.LongStream;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import ringpull.core.blob.Digest;
import ringpull.core.layer.Declined;
import ringpull.core.layer.TestLayers;
import ringpull.core.tar.TestTar;
import ringpull.demo.Containerd;
import ringpull.demo.Programs;
import ringpull.e2e.NeedsPrograms;
import ringpull.e2e.NeedsRoot;
import ringpull.host.extract.RandomLayers.Style;

/**
 * Generates images, and extracts the layers of each until one is declined. containerd must unpack all the accepted ones, and its
 * snapshots must equal them. It must refuse those that were declined as malformed.
 * {@code RINGPULL_TEST_SCALE} is the number of seeds, and {@code -Dringpull.seed} is the first.
 */
@NeedsRoot
@NeedsPrograms({"containerd", "ctr"})
class ContainerdAgreementTest {
    private static final int IMAGES = 90;
    private static final int LAYERS = 3;
    private static final String OCI = "application/vnd.oci.image.";
    private static final Pattern SNAPSHOT = Pattern.compile("/[^\":=,]*/snapshots/\\d+/fs");

    @TempDir
    Path directory;

    private TestTar archive = new TestTar();
    private final Set<Digest> archived = new HashSet<>();
    private final List<byte[]> malformed = new ArrayList<>();

    /** @param folders the top one first */
    private record Image(String name, List<Digest> diffIds, List<String> layers, List<Path> folders) {}

    static LongStream seeds() {
        double scale = Double.parseDouble(System.getenv().getOrDefault("RINGPULL_TEST_SCALE", "1"));
        return LongStream.iterate(Long.getLong("ringpull.seed", 1), seed -> seed + 1)
                .limit(Math.max(1, Math.round(scale)));
    }

    @ParameterizedTest(name = "seed {0}")
    @MethodSource("seeds")
    void acceptedLayersEqualTheSnapshotsOfContainerd(long seed) throws Exception {
        Path outside = Files.createDirectory(directory.resolve("outside"));
        Files.writeString(outside.resolve("f"), "unchanged");
        List<String> before = Trees.describe(outside);
        try (Extractor extractor = Extractor.start(directory.resolve("staging"), 0);
                Containerd containerd = Containerd.start(directory.resolve("c"))) {
            Random random = new Random(seed);
            List<Image> images = new ArrayList<>();
            for (int number = 0; number < IMAGES; number++) {
                Style style = List.of(Style.ORDINARY, Style.ODD, Style.ODD, Style.MALFORMED, Style.MALFORMED)
                        .get(number % 5);
                images.add(extract(extractor, "test/seed" + seed + ":" + style + number, style, random, outside));
            }
            assertThat(Trees.describe(outside)).isEqualTo(before);
            assertThat(images.stream().mapToInt(image -> image.layers.size()).sum())
                    .as("accepted layers")
                    .isBetween(IMAGES, IMAGES * LAYERS - 10);
            images.removeIf(image -> image.layers.isEmpty());
            ctr(
                    containerd,
                    "images",
                    "import",
                    "--snapshotter",
                    "overlayfs",
                    write(images).toString());
            for (Image image : images) {
                List<Path> snapshots = snapshots(containerd, image);
                assertThat(snapshots).hasSameSizeAs(image.folders);
                for (int layer = snapshots.size() - 1; layer >= 0; layer--) {
                    assertThat(Trees.describe(image.folders.get(layer)))
                            .as("%s, layer %d from the top", image.name, layer)
                            .containsExactlyElementsOf(Trees.describe(snapshots.get(layer)));
                }
            }
            for (byte[] tar : malformed) {
                assertRefuses(containerd, tar);
            }
        }
    }

    private void assertRefuses(Containerd containerd, byte[] tar) throws IOException, InterruptedException {
        archive = new TestTar();
        archived.clear();
        Image image = new Image(
                "test/malformed:v1", List.of(Digest.of(tar)), List.of(add("layer.v1.tar", tar, "")), List.of());
        String file = write(List.of(image)).toString();
        assertThat(containerd
                        .ctr(Duration.ofMinutes(5), "images", "import", "--snapshotter", "overlayfs", file)
                        .output())
                .contains("failed to extract layer");
    }

    private Image extract(Extractor extractor, String name, Style style, Random random, Path outside)
            throws IOException, InterruptedException {
        Image image = new Image(name, new ArrayList<>(), new ArrayList<>(), new ArrayList<>());
        RandomLayers layers = new RandomLayers(random, style, outside).withDevices();
        for (int attempt = 0; attempt < LAYERS; attempt++) {
            boolean isBottom = image.folders.isEmpty();
            byte[] tar = layers.next(isBottom);
            String suffix = List.of("", "+zstd", "+gzip", "+gzip").get(random.nextInt(4));
            byte[] blob = switch (suffix) {
                case "+zstd" -> Zstd.compress(tar);
                case "+gzip" -> TestLayers.gzip(tar, random.nextInt(10), random.nextBoolean() ? 3_000 : 1 << 30);
                default -> tar;
            };
            try {
                ExtractedLayer layer = Trees.extract(extractor, directory, blob, tar, isBottom);
                layer.complete(image.folders);
                image.folders.addFirst(layer.folder());
                image.diffIds.add(Digest.of(tar));
                image.layers.add(add("layer.v1.tar" + suffix, blob, ""));
            } catch (Declined e) {
                assertThat(style).as("%s is declined: %s", name, e).isNotEqualTo(Style.ORDINARY);
                if (e.kind() == Declined.Kind.MALFORMED) {
                    malformed.add(tar);
                }
            }
        }
        return image;
    }

    /** Adds a blob to the archive, and returns its descriptor. */
    private String add(String type, byte[] blob, String more) {
        Digest digest = Digest.of(blob);
        if (archived.add(digest)) {
            archive.file("blobs/sha256/" + digest.hex(), new String(blob, ISO_8859_1));
        }
        return "{\"mediaType\":\"%s\",\"digest\":\"%s\",\"size\":%d%s}"
                .formatted(OCI + type, digest, blob.length, more);
    }

    private Path write(List<Image> images) throws IOException {
        String architecture = System.getProperty("os.arch").replace("aarch64", "arm64");
        List<String> manifests = new ArrayList<>();
        for (Image image : images) {
            String config =
                    "{\"architecture\":\"%s\",\"os\":\"linux\",\"rootfs\":{\"type\":\"layers\",\"diff_ids\":[%s]}}"
                            .formatted(
                                    architecture,
                                    image.diffIds.stream()
                                            .map(id -> "\"" + id + "\"")
                                            .collect(joining(",")));
            String manifest = "{\"schemaVersion\":2,\"config\":%s,\"layers\":[%s]}"
                    .formatted(add("config.v1+json", config.getBytes(UTF_8), ""), String.join(",", image.layers));
            String name = ",\"annotations\":{\"io.containerd.image.name\":\"registry.test/" + image.name + "\"}";
            manifests.add(add("manifest.v1+json", manifest.getBytes(UTF_8), name));
        }
        archive.file("oci-layout", "{\"imageLayoutVersion\":\"1.0.0\"}")
                .file("index.json", "{\"schemaVersion\":2,\"manifests\":[" + String.join(",", manifests) + "]}");
        return Files.write(directory.resolve("images.tar"), archive.bytes());
    }

    private static List<Path> snapshots(Containerd containerd, Image image) throws IOException, InterruptedException {
        Digest chainId = image.diffIds.stream()
                .reduce((below, layer) -> Digest.of((below + " " + layer).getBytes(UTF_8)))
                .orElseThrow();
        String mounts = ctr(
                containerd,
                "snapshots",
                "--snapshotter",
                "overlayfs",
                "view",
                "--mounts",
                image.name,
                chainId.toString());
        return SNAPSHOT.matcher(mounts)
                .results()
                .map(found -> Path.of(found.group()))
                .toList();
    }

    private static String ctr(Containerd containerd, String... arguments) throws IOException, InterruptedException {
        Programs.Outcome outcome = containerd.ctr(Duration.ofMinutes(5), arguments);
        assertThat(outcome.exit()).as(outcome.output()).isZero();
        return outcome.output();
    }
}
