package ringpull.bench;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import ringpull.core.blob.Digest;

/**
 * An image whose layers are random bytes, in the directory of a {@link CountedOrigin}.
 *
 * @param config the hex digits of its digest, as for the layers
 */
record CrowdImage(String tag, Digest manifest, String config, List<String> layers, long bytes) {
    static final String MANIFESTS = "v2/bench/blob/manifests/";
    static final String MEDIA_TYPE = "application/vnd.oci.image.manifest.v1+json";

    private static final int SHARDS = 24;
    private static final int SMALL_LAYERS = 52;
    private static final List<Integer> LARGE_LAYER_PERCENTS = List.of(35, 20, 15, 10, 8, 5, 4, 3);
    private static final int CONFIG_BYTES = 100;

    static List<Long> layerSizes(String shape, long bytes, long seed) throws IOException {
        return switch (shape) {
            case "one" -> List.of(bytes);
            case "shards" -> Collections.nCopies(SHARDS, bytes / SHARDS);
            case "image" -> mostlySmall(bytes, new Random(seed));
            default -> throw new IOException("unknown shape " + shape + ": use one, shards or image");
        };
    }

    /** The small layers have 100 bytes to 1 MB. */
    private static List<Long> mostlySmall(long bytes, Random random) throws IOException {
        List<Long> sizes = new ArrayList<>();
        random.doubles(SMALL_LAYERS, 2, 6).forEach(exponent -> sizes.add((long) Math.pow(10, exponent)));
        long rest = bytes - sum(sizes);
        if (rest <= 0) {
            throw new IOException("the small layers of an image need a larger --size");
        }
        LARGE_LAYER_PERCENTS.forEach(percent -> sizes.add(rest * percent / 100));
        Collections.shuffle(sizes, random);
        return sizes;
    }

    private static long sum(List<Long> sizes) {
        return sizes.stream().mapToLong(Long::longValue).sum();
    }

    static CrowdImage write(Path www, int number, List<Long> sizes) throws IOException {
        long seed = 1_000L * number;
        String config = RandomBlob.write(www, seed, CONFIG_BYTES);
        List<String> layers = new ArrayList<>();
        List<String> descriptors = new ArrayList<>();
        for (long size : sizes) {
            layers.add(RandomBlob.write(www, ++seed, size));
            descriptors.add(descriptor("layer.v1.tar", layers.getLast(), size));
        }
        byte[] json = Bench.format(
                        "{\"schemaVersion\":2,\"mediaType\":\"%s\",\"config\":%s,\"layers\":%s}",
                        MEDIA_TYPE, descriptor("config.v1+json", config, CONFIG_BYTES), descriptors)
                .getBytes(StandardCharsets.UTF_8);
        CrowdImage image = new CrowdImage("v" + number, Digest.of(json), config, layers, sum(sizes));
        Path manifests = Files.createDirectories(www.resolve(MANIFESTS));
        Files.write(manifests.resolve(image.tag), json);
        Files.write(manifests.resolve(image.manifest.toString()), json);
        Files.writeString(www.resolve("v2/index.html"), "{}");
        return image;
    }

    private static String descriptor(String type, String hex, long size) {
        return Bench.format(
                "{\"mediaType\":\"application/vnd.oci.image.%s\",\"digest\":\"sha256:%s\",\"size\":%d}",
                type, hex, size);
    }
}
